package meta

import (
	"strings"

	"ringbin/storage"
	"ringbin/storage/table"
)

// A bucket's lifecycle rules set how many days after its last write an object expires. The expiry is rounded up to
// midnight (UTC), so one scan a day finds all expired objects. At that midnight:
//
//   1. Reads, listings and preconditions begin to treat the object as absent.
//   2. The leader scans the bucket, and proposes an ExpireObjects command for each page of expired objects.
//   3. Apply checks each object again, using the settled date, which ignores brief clock jumps. It keeps an
//      object that was rewritten since the scan, or that has not expired under changed rules.
//
// A change of the rules starts a scan at once.

// ExpiryRule is a lifecycle rule: it sets when objects whose names begin with Prefix expire. If
// several rules apply to an object, the earliest expiry counts.
type ExpiryRule struct {
	ID         string `cbor:"1,keyasint"`
	Prefix     string `cbor:"2,keyasint,omitempty"`
	Disabled   bool   `cbor:"3,keyasint,omitempty"` // stored for its owner, without any effect
	Days       int64  `cbor:"4,keyasint,omitempty"` // 0: objects do not expire
	UploadDays int64  `cbor:"5,keyasint,omitempty"` // after which unfinished uploads end; 0: only [S3Settings].UploadDays counts
	// Filter is true if the client's XML had the prefix inside a <Filter> element, and false if directly in <Rule>. The
	// rule is returned to the client in the same form.
	Filter bool `cbor:"6,keyasint,omitempty"`

	// OldDays is how many days a version is kept after a newer one has replaced it; 0 means for ever. OldKept is how
	// many of an object's most recent old versions are kept regardless of their age.
	OldDays int64 `cbor:"7,keyasint,omitempty"`
	OldKept int64 `cbor:"8,keyasint,omitempty"`
	Markers bool  `cbor:"9,keyasint,omitempty"` // remove delete markers that hide no version
}

func (r ExpiryRule) needsVersions() bool { return r.OldDays != 0 || r.OldKept != 0 || r.Markers }

// Limits of a bucket's rules. The bucket's record is rewritten with every write of an object, so it must stay small.
const (
	RulesMax     = 100
	RulesTextMax = 4096 // bytes of all ids and prefixes
	OldKeptMax   = 100  // [ExpiryRule].OldKept
)

const (
	searchRowsMax = 10_000   // rows that one page of a search reads
	expireTextMax = 48 << 10 // bytes of names in one ExpireObjects, which is shorter than [CommandMax]
)

// ExpireObjects deletes the listed objects and ends the listed uploads if they have expired. It
// skips those that have not. Applying it returns nothing.
type ExpireObjects struct {
	Bucket  string   `cbor:"1,keyasint"`
	Keys    []string `cbor:"2,keyasint,omitempty"`
	Uploads []string `cbor:"3,keyasint,omitempty"`
	// Search and Began are set only in the last command of a scan for expired objects, to schedule the next scan. Began
	// is when the scan began. Search is the value that [Bucket].Search had then; if that value has changed, Apply
	// leaves the schedule as it is.
	Search int64 `cbor:"4,keyasint,omitempty"`
	Began  int64 `cbor:"5,keyasint,omitempty"`

	Versions []OldVersion `cbor:"6,keyasint,omitempty"` // old versions and delete markers to delete for good
}

// OldVersion identifies a noncurrent version of an object, or a delete marker.
type OldVersion struct {
	Key      string `cbor:"1,keyasint"`
	Sequence int64  `cbor:"2,keyasint,omitempty"`
}

func (c ExpireObjects) needs() Level { return levelIf(len(c.Versions) > 0) }

// checkRules refuses the command if a bucket's lifecycle rules are invalid or exceed the limits.
func checkRules(rules []ExpiryRule) {
	text := 0
	for _, r := range rules {
		text += len(r.ID) + len(r.Prefix)
		for _, days := range []int64{r.Days, r.UploadDays, r.OldDays} {
			invalidIf(days < 0 || days > daysAheadMax, "days", "0 to 36500")
		}
		invalidIf(r.OldKept < 0 || r.OldKept > OldKeptMax, "kept", "0 to 100")
	}
	invalidIf(len(rules) > RulesMax || text > RulesTextMax, "rules", "at most 100, with 4096 bytes of ids and prefixes")
}

// midnightAfter returns the first midnight (UTC) after a time.
func midnightAfter(ms int64) int64 { return (ms/dayMillis + 1) * dayMillis }

// expiry returns when the bucket's lifecycle rules expire an object or upload, and the id of the deciding rule. It
// returns 0 if no rule applies. `key` is the object's name, and `since` is when it was written or the upload began.
// `days` extracts the relevant lifetime from a rule.
func (b Bucket) expiry(key string, since int64, days func(ExpiryRule) int64) (at int64, rule string) {
	for _, r := range b.Rules {
		n := days(r)
		if r.Disabled || n == 0 || !strings.HasPrefix(key, r.Prefix) {
			continue
		}
		if end := midnightAfter(since + n*dayMillis); at == 0 || end < at {
			at, rule = end, r.ID
		}
	}
	return at, rule
}

// Expiry returns when the object `key`, last written at the time `modified`, expires, and the id of the lifecycle rule
// that expires it. It returns 0 if the object never expires.
func (b Bucket) Expiry(key string, modified int64) (at int64, rule string) {
	return b.expiry(key, modified, func(r ExpiryRule) int64 { return r.Days })
}

func (b Bucket) expired(o Object, now int64) bool {
	at, _ := b.Expiry(o.Key, o.Modified)
	return at != 0 && at <= now
}

func (b Bucket) uploadExpired(u Upload, now int64) bool {
	at, _ := b.expiry(u.Key, u.Begun, func(r ExpiryRule) int64 { return r.UploadDays })
	return at != 0 && at <= now
}

// visible returns o, or nil if the object has expired. A command can still overwrite or delete an expired object, but
// its preconditions must treat the object as absent.
func (t *tx) visible(b Bucket, o *Object) *Object {
	if o == nil || b.expired(*o, t.now.Date) {
		return nil
	}
	return o
}

// oldExpired reports whether a lifecycle rule has expired an old version or a delete marker. A locked
// version does not expire until its lock ends.
func (b Bucket) oldExpired(r table.Reader, o Object, now int64) bool {
	if o.Traits.Lock.keeps(now) && !storage.BugEnabled(storage.BugRulesUnlock) {
		return false
	}
	over := func(days, since int64) bool { return days > 0 && midnightAfter(since+days*dayMillis) <= now }
	for _, rule := range b.Rules {
		if rule.Disabled || !strings.HasPrefix(o.Key, rule.Prefix) {
			continue
		}
		// Most versions are too young for any rule. Skip those without reading the other versions of the name.
		if !over(rule.OldDays, o.Modified) && (!o.Marker || !rule.Markers && !over(rule.Days, o.Modified)) {
			continue
		}
		age, days := o.Modified, rule.OldDays
		switch next, newer, last := b.placeOf(r, o, int(rule.OldKept)); {
		case next != nil: // o became an old version when next was written
			age = next.Modified
			if newer < int(rule.OldKept) {
				continue
			}
		case !last: // a marker that hides versions
			continue
		case rule.Markers:
			return true
		default:
			days = rule.Days
		}
		if over(days, age) {
			return true
		}
	}
	return false
}

// placeOf locates o among the versions of its name. `next` is the next newer version, or nil if o is the newest.
// `newer` counts the old versions that are newer than o, up to limit. `last` is true if o is the oldest.
func (b Bucket) placeOf(r table.Reader, o Object, limit int) (next *Object, newer int, last bool) {
	of := oldVersionsOf(b.Number).str(o.Key)
	it := table.Iterate(r, of, table.Past(of))
	defer table.Close(it)
	own := versionKey(b.Number, o.Key, o.Sequence)
	last = !it.SeekGE(table.Past(own))
	current := currentVersion(r, b, o.Key)
	for ok := it.SeekLT(own); ok && (next == nil || newer < limit); ok = it.Prev() {
		if next == nil {
			next = oldVersion(it.Key(), it.Value())
		}
		newer++
	}
	if current == nil && newer > 0 && !it.Valid() {
		newer-- // the newest row is the marker that hides the name, and not an old version
	}
	if next == nil {
		next = current
	}
	return next, newer, last
}

func searchKey(at int64, bucket string) []byte { return key(tableExpirySearch).time(at).str(bucket) }

func (t *tx) expireObjects(_ Header, c ExpireObjects) none {
	invalidIf(len(c.Keys)+len(c.Uploads)+len(c.Versions) > deletionsMax, "keys", "at most 1000")
	b, ok := buckets.Get(t, c.Bucket)
	if !ok { // the bucket was deleted since the search
		return none{}
	}
	for _, k := range c.Keys {
		o := currentVersion(t, b, k)
		switch {
		case o == nil || !b.expired(*o, t.now.Settled):
		case b.Versioning == VersionsNever:
			t.eraseVersion(&b, *o)
		default:
			t.hideObject(&b, k, o)
		}
	}
	for _, v := range c.Versions {
		o, ok := table.Get[Object](t, versionKey(b.Number, v.Key, v.Sequence))
		o.Key = v.Key
		if ok && b.oldExpired(t, o, t.now.Settled) {
			t.eraseVersion(&b, o)
		}
	}
	for _, id := range c.Uploads {
		u, ok := table.Get[Upload](t, uploadKey(id))
		if ok && u.Number == b.Number && u.Ends > t.now.Settled && b.uploadExpired(u, t.now.Settled) {
			b.Uploads--
			t.endUploadNow(u)
		}
	}
	if c.Search != 0 && c.Search == b.Search {
		b.Search = midnightAfter(c.Began)
	}
	buckets.put(t, b)
	return none{}
}

// ExpirySearch is the progress of a search for expired objects in a bucket. The zero
// value begins a search.
type ExpirySearch struct {
	bucket        string
	number        int64
	search, began int64
	after         string
	old           string // the last row of tableVersions that was read; empty while the search is among the objects
}

// ExpiredObjects scans the next page of a bucket and returns a command that deletes the objects which have expired at
// `now`, in Unix milliseconds. An empty command need not be proposed. Each call advances the cursor s to the next page
// or bucket. `due` is false if no bucket needs a scan.
func (f *FSM) ExpiredObjects(s *ExpirySearch, now int64) (c ExpireObjects, due bool, err error) {
	err = f.viewAtOnce("ExpiredObjects", func(r table.Reader) {
		if s.bucket == "" {
			keys := table.Keys(r, []byte{tableExpirySearch}, key(tableExpirySearch).time(now+1), 1)
			if len(keys) == 0 {
				return
			}
			s.bucket = string(keys[0][1+8 : len(keys[0])-1])
		}
		due = true
		b, ok := buckets.Get(r, s.bucket)
		if s.began == 0 {
			s.number, s.search, s.began = b.Number, b.Search, now
		}
		if !ok || b.Number != s.number || b.Search != s.search { // deleted, or new rules: begin again
			*s = ExpirySearch{}
			return
		}
		c = s.page(r, b, now)
	})
	return c, due, err
}

// page scans the next page of a bucket for expired objects and uploads, and advances s. It returns the
// command that removes them.
func (s *ExpirySearch) page(r table.Reader, b Bucket, now int64) ExpireObjects {
	c, text := ExpireObjects{Bucket: b.Name}, 0
	full := func() bool {
		return len(c.Keys)+len(c.Uploads)+len(c.Versions) == deletionsMax || text > expireTextMax-ObjectKeyMax
	}
	if s.old != "" {
		s.oldPage(r, b, now, &c, &text, full)
		return c
	}
	if s.after == "" {
		table.Scan(r, key(tableUploadsOf).u64(uint64(b.Number)), func(k, _ []byte) bool {
			u, ok := table.Get[Upload](r, uploadKey(uploadOfRow(k)))
			damagedIf(!ok, "list of an upload that is not there")
			if u.Ends > now && b.uploadExpired(u, now) {
				c.Uploads = append(c.Uploads, u.ID)
				text += len(u.ID)
			}
			return !full()
		})
		if full() {
			return c // the next call rescans the uploads; by then c has removed these
		}
	}
	names := objectsOf(b.Number)
	from, rows, more := []byte(names), 0, false
	if s.after != "" {
		from = table.Past(objectsOf(b.Number).str(s.after))
	}
	table.ScanRange(r, from, table.Past(names), func(k, v []byte) bool {
		if more = rows == searchRowsMax || full(); more {
			return false
		}
		rows++
		o := Object{Key: string(k[len(names) : len(k)-1])}
		if err := table.Unmarshal(v, &o); err != nil {
			table.Damaged("key %x: %w", k, err)
		}
		if s.after = o.Key; b.expired(o, now) {
			c.Keys = append(c.Keys, o.Key)
			text += len(o.Key)
		}
		return true
	})
	switch {
	case more:
	case b.Versions > 0:
		s.old = string(oldVersionsOf(b.Number))
	default:
		s.end(&c)
	}
	return c
}

// end marks c as the last command of this scan for expired objects, and resets s for the next scan.
func (s *ExpirySearch) end(c *ExpireObjects) {
	c.Search, c.Began = s.search, s.began
	*s = ExpirySearch{}
}

// oldPage scans the next page of old versions and delete markers, adds the expired ones to c, and advances s.
func (s *ExpirySearch) oldPage(r table.Reader, b Bucket, now int64, c *ExpireObjects, text *int, full func() bool) {
	rows, more := 0, false
	table.ScanRange(r, []byte(s.old+"\x00"), table.Past(oldVersionsOf(b.Number)), func(k, v []byte) bool {
		if more = rows == searchRowsMax || full(); more {
			return false
		}
		rows++
		s.old = string(k)
		if o := oldVersion(k, v); b.oldExpired(r, *o, now) {
			c.Versions = append(c.Versions, OldVersion{Key: o.Key, Sequence: o.Sequence})
			*text += len(o.Key)
		}
		return true
	})
	if !more {
		s.end(c)
	}
}

// Empty reports whether the command would change nothing.
func (c ExpireObjects) Empty() bool {
	return len(c.Keys)+len(c.Uploads)+len(c.Versions) == 0 && c.Search == 0
}
