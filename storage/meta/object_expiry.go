package meta

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"ringbin/storage/table"
)

// A bucket's lifecycle rules set on which date, or how many days after its last write, an object expires. The expiry is
// always a midnight (UTC), so one scan a day finds all expired objects. At that midnight:
//
//   1. Reads, listings and preconditions begin to treat the object as absent.
//   2. The leader scans the bucket, and proposes an ExpireObjects command for each page of expired objects.
//   3. Apply checks each object again, using the settled date, which ignores brief clock jumps. It keeps an
//      object that was rewritten or retagged since the scan, or that has not expired under changed rules.
//
// A change of the rules starts a scan at once.

// ExpiryRule is a lifecycle rule: it sets when the objects expire whose names begin with Prefix, and that meet its
// conditions on tags and size. If several rules apply to an object, the earliest expiry counts.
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
	// many of an object's most recent old versions are kept regardless of their age. From Level5 on it can be set without
	// OldDays, and the other old versions then expire at the first midnight after they were replaced.
	OldDays int64 `cbor:"7,keyasint,omitempty"`
	OldKept int64 `cbor:"8,keyasint,omitempty"`
	Markers bool  `cbor:"9,keyasint,omitempty"` // remove delete markers that hide no version

	// The fields below are set from Level5 on. Rules that were stored earlier have none of them.

	Date       int64      `cbor:"10,keyasint,omitempty"` // the midnight at which objects expire, instead of Days; 0: none
	Tags       []Tag      `cbor:"11,keyasint,omitempty"` // the object must have all of them
	MinBytes   int64      `cbor:"12,keyasint,omitempty"` // its size must be at least this
	BelowBytes int64      `cbor:"13,keyasint,omitempty"` // its size must be less than this; 0: no limit
	Syntax     RuleSyntax `cbor:"14,keyasint,omitzero"`
}

// RuleSyntax records how a client wrote a lifecycle rule, because tools compare what they read back with what they sent.
// It never changes what the rule does.
type RuleSyntax struct {
	NoPrefix     bool `cbor:"1,keyasint,omitempty"` // there was no Prefix element
	And          bool `cbor:"2,keyasint,omitempty"` // the conditions were inside an And element
	MarkersFalse bool `cbor:"3,keyasint,omitempty"` // ExpiredObjectDeleteMarker was false
}

// Equal reports whether two rules are the same, including their syntax.
func (r ExpiryRule) Equal(other ExpiryRule) bool {
	sameTags := slices.Equal(r.Tags, other.Tags)
	r.Tags, other.Tags = nil, nil // an empty list is stored as none
	return sameTags && reflect.DeepEqual(r, other)
}

func (r ExpiryRule) requiredLevel() Level {
	if r.HasConditions() || r.Date != 0 || r.OldKept != 0 && r.OldDays == 0 || r.Syntax != (RuleSyntax{}) {
		return Level5
	}
	return level3If(r.OldDays != 0 || r.OldKept != 0 || r.Markers)
}

// HasConditions reports whether the rule selects objects by their tags or size.
func (r ExpiryRule) HasConditions() bool {
	return len(r.Tags) > 0 || r.MinBytes != 0 || r.BelowBytes != 0
}

// Selects reports whether the rule is enabled and applies to a version. A delete marker has neither tags nor a size, so
// it meets no condition on them.
func (r ExpiryRule) Selects(o Object) bool {
	if r.Disabled || !strings.HasPrefix(o.Key, r.Prefix) {
		return false
	}
	if o.Marker {
		return !r.HasConditions()
	}
	lacks := func(tag Tag) bool { return !slices.Contains(o.Properties.Tags, tag) }
	return o.Size >= r.MinBytes && (r.BelowBytes == 0 || o.Size < r.BelowBytes) && !slices.ContainsFunc(r.Tags, lacks)
}

// textBytes returns the length of the rule's id, prefix and tags.
func (r ExpiryRule) textBytes() int {
	return len(r.ID) + len(r.Prefix) + ObjectProperties{Tags: r.Tags}.tagBytes()
}

// Limits of a bucket's rules. The bucket's record is rewritten with every write of an object, so it must stay small.
const (
	RulesMax     = 100
	RulesTextMax = 4096 // bytes of all ids, prefixes and tags
	RuleTagsMax  = 10   // as many as an object can have
	OldKeptMax   = 100  // [ExpiryRule].OldKept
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

func (c ExpireObjects) requiredLevel() Level { return level3If(len(c.Versions) > 0) }

// CheckLifecycleRules returns the error with which Apply would refuse a bucket's lifecycle rules, or nil.
func CheckLifecycleRules(rules []ExpiryRule) error {
	return table.Try(func() { checkLifecycleRules(rules) })
}

// checkLifecycleRules refuses the command if a bucket's lifecycle rules are invalid or exceed the limits.
func checkLifecycleRules(rules []ExpiryRule) {
	text := 0
	for _, r := range rules {
		text += r.textBytes()
		for _, days := range []int64{r.Days, r.UploadDays, r.OldDays} {
			refuseInvalidIf(days < 0 || days > daysAheadMax, "days", "0 to 36500")
		}
		refuseInvalidIf(r.OldKept < 0 || r.OldKept > OldKeptMax, "kept", "0 to 100")
		refuseInvalidIf(r.Date < 0 || r.Date%dayMillis != 0 || r.Date != 0 && r.Days != 0, "date", "a midnight, without days")
		refuseInvalidIf(len(r.Tags) > RuleTagsMax, "tags", "at most 10")
		refuseInvalidIf(r.MinBytes < 0 || r.BelowBytes < 0, "size", "not negative")
		refuseInvalidIf(r.HasConditions() && (r.UploadDays != 0 || r.Markers), "rules", "no tags or sizes for uploads and delete markers")
	}
	refuseInvalidIf(len(rules) > RulesMax || text > RulesTextMax, "rules", "at most 100, with 4096 bytes of ids and prefixes")
}

// midnightAfter returns the first midnight (UTC) after a time.
func midnightAfter(ms int64) int64 { return (ms/dayMillis + 1) * dayMillis }

// expiryAfterDays returns the midnight at which a lifetime of `days` ends, or 0 if days is 0.
func expiryAfterDays(since, days int64) int64 {
	if days == 0 {
		return 0
	}
	return midnightAfter(since + days*dayMillis)
}

// Expiry returns when a current version expires, and the id of the lifecycle rule that expires it. It returns 0 if the
// object never expires. o must have its key, size, tags and time of modification.
func (b Bucket) Expiry(o Object) (at int64, rule string) {
	for _, r := range b.Rules {
		expires := cmp.Or(r.Date, expiryAfterDays(o.Modified, r.Days))
		if r.Date != 0 && o.Modified >= b.DatesSet { // an acknowledged write must not be absent immediately
			expires = max(r.Date, midnightAfter(o.Modified))
		}
		if expires != 0 && (at == 0 || expires < at) && r.Selects(o) {
			at, rule = expires, r.ID
		}
	}
	return at, rule
}

// HasExpiry reports whether an enabled lifecycle rule deletes objects or their old versions.
func (b Bucket) HasExpiry() bool {
	return slices.ContainsFunc(b.Rules, ExpiryRule.expires)
}

func (r ExpiryRule) expires() bool { return !r.Disabled && r.Days+r.Date+r.OldDays+r.OldKept > 0 }

func (b Bucket) isObjectExpired(o Object, now int64) bool {
	at, _ := b.Expiry(o)
	return at != 0 && at <= now
}

func (b Bucket) isUploadExpired(u Upload, now int64) bool {
	return slices.ContainsFunc(b.Rules, func(r ExpiryRule) bool {
		return !r.Disabled && r.UploadDays > 0 && strings.HasPrefix(u.Key, r.Prefix) && expiryAfterDays(u.Begun, r.UploadDays) <= now
	})
}

// objectUnlessExpired returns o, or nil if the object has expired. A command can still overwrite or delete an expired
// object, but its preconditions must treat the object as absent.
func (t *tx) objectUnlessExpired(b Bucket, o *Object) *Object {
	if o == nil || b.isObjectExpired(*o, t.now.Date) {
		return nil
	}
	return o
}

// isNoncurrentExpired reports whether a lifecycle rule has expired an old version or a delete marker. A locked version
// does not expire until its lock ends. `locate` returns the place of o, and is called at most once.
func (b Bucket) isNoncurrentExpired(o Object, now int64, locate func() versionPosition) bool {
	if o.Properties.Lock.isInForce(now) {
		return false
	}
	var position versionPosition
	located := false
	for _, rule := range b.Rules {
		// Most versions are too young for any rule. Skip those without reading the other versions of the name.
		if !rule.Selects(o) || !rule.expiresOld(o.Modified, now) && !rule.removesMarker(o, now) {
			continue
		}
		if !located {
			position, located = locate(), true
		}
		// o became an old version when position.next was written.
		if position.next != nil && position.newer >= rule.OldKept && rule.expiresOld(position.next.Modified, now) {
			return true
		}
		if position.alone && rule.removesMarker(o, now) {
			return true
		}
	}
	return false
}

// expiresOld reports whether a version that was replaced at the time `since` is old enough for the rule.
func (r ExpiryRule) expiresOld(since, now int64) bool {
	return r.OldDays+r.OldKept > 0 && midnightAfter(since+r.OldDays*dayMillis) <= now
}

// removesMarker reports whether o is a delete marker that the rule removes if it hides no version.
func (r ExpiryRule) removesMarker(o Object, now int64) bool {
	return o.Marker && (r.Markers || r.Days > 0 && expiryAfterDays(o.Modified, r.Days) <= now)
}

// versionPosition is the position of a row of tableVersions among the versions of its name.
type versionPosition struct {
	next  *Object // the next newer version; nil if the row is the newest, which only a marker can be
	newer int64   // old versions that are newer; counting may stop once it satisfies every rule's OldKept
	alone bool    // the name has no other version
}

// nextPosition returns the place of the row that follows o, whose place is p.
func (p versionPosition) nextPosition(o *Object) versionPosition {
	if p.next == nil { // o is the marker that hides the name, and not an old version
		return versionPosition{next: o}
	}
	return versionPosition{next: o, newer: p.newer + 1}
}

// locateVersion locates o among the versions of its name. It reads at most [OldKeptMax] rows.
func (b Bucket) locateVersion(r table.Reader, o Object) (p versionPosition) {
	limit := int64(1)
	for _, rule := range b.Rules {
		limit = max(limit, rule.OldKept)
	}
	of := noncurrentVersionsPrefix(b.Number).str(o.Key)
	it := table.Iterate(r, of, table.PrefixEnd(of))
	defer it.Close()
	own := versionKey(b.Number, o.Key, o.Sequence)
	current := currentVersion(r, b, o.Key)
	if !it.SeekLT(own) {
		return versionPosition{next: current, alone: current == nil && !it.SeekGE(table.PrefixEnd(own))}
	}
	p.next = decodeNoncurrentVersion(it.Key(), it.Value())
	for ok := true; ok && p.newer < limit; ok = it.Prev() {
		p.newer++
	}
	if current == nil && !it.Valid() {
		p.newer-- // the newest row is the marker that hides the name, and not an old version
	}
	return p
}

func expirySearchKey(at int64, bucket string) []byte {
	return key(tableExpirySearch).time(at).str(bucket)
}

func (t *tx) expireObjects(_ Header, c ExpireObjects) none {
	refuseInvalidIf(len(c.Keys)+len(c.Uploads)+len(c.Versions) > deletionsMax, "keys", "at most 1000")
	b, ok := buckets.Get(t, c.Bucket)
	if !ok { // the bucket was deleted since the search
		return none{}
	}
	for _, k := range c.Keys {
		o := currentVersion(t, b, k)
		switch {
		case o == nil || !b.isObjectExpired(*o, t.now.Settled):
		case b.Versioning == VersionsNever:
			t.rememberDeleted(&b, o)
			t.eraseVersion(&b, *o)
		default:
			t.rememberDeleted(&b, o)
			t.addDeleteMarker(&b, k, o, b.expiryImport(o))
		}
	}
	for _, v := range c.Versions {
		o, ok := table.Get[Object](t, versionKey(b.Number, v.Key, v.Sequence))
		o.Key = v.Key
		if ok && b.isNoncurrentExpired(o, t.now.Settled, func() versionPosition { return b.locateVersion(t, o) }) {
			t.eraseVersion(&b, o)
		}
	}
	for _, id := range c.Uploads {
		u, ok := table.Get[Upload](t, uploadKey(id))
		if ok && b.rulesAbort(u, t.now.Settled) {
			b.uncountUpload(u)
			t.abortUploadNow(u)
		}
	}
	if c.Search != 0 && c.Search == b.Search {
		b.Search = midnightAfter(c.Began)
	}
	buckets.put(t, b)
	return none{}
}

// rulesAbort reports whether u is an unfinished upload of this bucket that a lifecycle rule has expired.
func (b Bucket) rulesAbort(u Upload, settled int64) bool {
	isUnfinished := u.Expires > settled
	return u.Number == b.Number && isUnfinished && b.isUploadExpired(u, settled)
}

// IsEmpty reports whether the command would change nothing.
func (c ExpireObjects) IsEmpty() bool {
	return len(c.Keys)+len(c.Uploads)+len(c.Versions) == 0 && c.Search == 0
}
