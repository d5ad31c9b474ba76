package meta

import (
	"bytes"
	"maps"
	"slices"

	"ringbin/storage/table"
)

// Limits of the search for expired objects.
const (
	searchRowsMax = 2000     // objects or versions that one page reads
	expireTextMax = 48 << 10 // bytes of names in one ExpireObjects, which is shorter than [CommandMax]
	// scansMax limits the buckets whose scans are in progress. Beyond it, a bucket gets only its first page in each
	// round, until another scan has finished.
	scansMax = 10_000
)

// ExpirySearch is the leader's progress in the search for expired objects. The search goes in rounds, in which each
// bucket that is due gets one page, so a large bucket does not delay the others. The zero value begins a search.
type ExpirySearch struct {
	round int64  // counts the rounds
	due   int64  // the round covers the buckets that were due at this time, so changing rules cannot prolong it
	after []byte // the row of tableExpirySearch that had the last turn; nil between rounds
	scans map[string]bucketScan
}

// bucketScan is the progress of the search in one bucket.
type bucketScan struct {
	number, search int64 // of the [Bucket] when the scan began
	began          int64
	round          int64  // of its last page
	after          string // the last name that was read
	old            string // the last row of tableVersions that was read; empty while the scan is among the objects
}

// Restart makes the scan of a bucket begin again. Call it if the command of a page was not committed.
func (s *ExpirySearch) Restart(bucket string) { delete(s.scans, bucket) }

// ExpiredObjects scans one page of the next bucket, and returns a command that deletes the objects which have expired
// at `now`, in Unix milliseconds. An empty command need not be proposed. `due` is false if no bucket needs a scan.
func (f *FSM) ExpiredObjects(s *ExpirySearch, now int64) (c ExpireObjects, due bool, err error) {
	err = f.viewSnapshot("ExpiredObjects", func(r table.Reader) {
		var b Bucket
		if b, due = s.nextBucket(r, now); !due {
			return
		}
		scan := s.scans[b.Name]
		if scan.number != b.Number || scan.search != b.Search { // no scan yet, another bucket of that name, or new rules
			scan = bucketScan{number: b.Number, search: b.Search, began: now}
		}
		delete(s.scans, b.Name)
		page := expiryPage{ExpireObjects: ExpireObjects{Bucket: b.Name}, r: r, bucket: b, now: now}
		if !scan.fillPage(&page) {
			page.Search, page.Began = scan.search, scan.began
		} else if len(s.scans) < scansMax {
			scan.round = s.round
			s.scans[b.Name] = scan
		}
		c = page.ExpireObjects
	})
	return c, due, err
}

// nextBucket returns the bucket whose turn it is, and begins a new round if the last one is over.
func (s *ExpirySearch) nextBucket(r table.Reader, now int64) (b Bucket, found bool) {
	var rows [][]byte
	if s.after != nil {
		rows = table.Keys(r, table.PrefixEnd(s.after), key(tableExpirySearch).time(s.due+1), 1)
	}
	if len(rows) == 0 {
		if s.scans == nil {
			s.scans = map[string]bucketScan{}
		}
		maps.DeleteFunc(s.scans, func(_ string, scan bucketScan) bool { return scan.round != s.round }) // no longer due
		s.round, s.due, s.after = s.round+1, now, nil
		rows = table.Keys(r, []byte{tableExpirySearch}, key(tableExpirySearch).time(now+1), 1)
	}
	if len(rows) == 0 {
		return b, false
	}
	s.after = rows[0]
	return buckets.MustGet(r, string(s.after[1+8:len(s.after)-1])), true
}

// expiryPage collects the command for one page of a bucket.
type expiryPage struct {
	ExpireObjects

	r      table.Reader
	bucket Bucket
	now    int64
	rows   int // objects and versions that were read
	text   int // bytes of the names in the command
}

func (p *expiryPage) isFull() bool {
	return p.rows == searchRowsMax || len(p.Keys)+len(p.Uploads)+len(p.Versions) == deletionsMax || p.text > expireTextMax-ObjectKeyMax
}

// fillPage reads the next page, advances s, and reports whether further pages follow.
func (s *bucketScan) fillPage(p *expiryPage) (more bool) {
	if s.old != "" {
		return s.addVersions(p)
	}
	if s.after == "" && p.addUploads() {
		return true // the next page reads the uploads again; by then the command has removed these
	}
	if s.addObjects(p) {
		return true
	}
	// Versions get a page of their own, after Apply has turned the expired objects into old versions.
	s.old = string(noncurrentVersionsPrefix(p.bucket.Number))
	return p.bucket.Versions > 0
}

// addUploads adds expired uploads, of which a bucket has at most uploadsMax, and reports whether the page is full.
func (p *expiryPage) addUploads() bool {
	table.Scan(p.r, key(tableUploadsOf).u64(uint64(p.bucket.Number)), func(k, _ []byte) bool {
		u, ok := table.Get[Upload](p.r, uploadKey(uploadIDFromListKey(k)))
		abortDamagedIf(!ok, "list of an upload that is not there")
		if u.Expires > p.now && p.bucket.isUploadExpired(u, p.now) {
			p.Uploads = append(p.Uploads, u.ID)
			p.text += len(u.ID)
		}
		return !p.isFull()
	})
	return p.isFull()
}

// scanSelected is like [table.ScanRange] for the bucket's rows of one table, from the key `from` on. It reads only the
// names below the prefixes of the enabled rules that `applies` accepts.
func (p *expiryPage) scanSelected(rows keyBuilder, from []byte, applies func(ExpiryRule) bool, each func(k, v []byte) bool) {
	var prefixes []string
	for _, r := range p.bucket.Rules {
		if !r.Disabled && applies(r) {
			prefixes = append(prefixes, r.Prefix)
		}
	}
	slices.Sort(prefixes)
	more := true
	for _, prefix := range prefixes {
		begin := []byte(slices.Clip(rows).raw([]byte(prefix)))
		if end := table.PrefixEnd(begin); more && bytes.Compare(from, end) < 0 {
			table.ScanRange(p.r, slices.MaxFunc([][]byte{from, begin}, bytes.Compare), end, func(k, v []byte) bool {
				more = each(k, v)
				return more
			})
			from = end
		}
	}
}

// addObjects adds expired objects, and reports whether the page ended before the last object.
func (s *bucketScan) addObjects(p *expiryPage) (more bool) {
	names := bucketObjectsPrefix(p.bucket.Number)
	from := []byte(names)
	if s.after != "" {
		from = table.PrefixEnd(p.bucket.objectKey(s.after))
	}
	p.scanSelected(names, from, func(r ExpiryRule) bool { return r.Days+r.Date > 0 }, func(k, v []byte) bool {
		if more = p.isFull(); more {
			return false
		}
		p.rows++
		o := table.Decode[Object](k, v)
		o.Key = string(k[len(names) : len(k)-1])
		if s.after = o.Key; p.bucket.isObjectExpired(o, p.now) {
			p.Keys = append(p.Keys, o.Key)
			p.text += len(o.Key)
		}
		return true
	})
	return more
}

// addVersions adds expired old versions and delete markers, and reports whether the page ended before the last one.
// It looks up the place of at most one row of each name, and derives the places of the following rows from it.
func (s *bucketScan) addVersions(p *expiryPage) (more bool) {
	var located *Object // the last row whose place is known
	var position versionPosition
	applies := func(r ExpiryRule) bool { return r.OldDays+r.OldKept+r.Days > 0 || r.Markers } // Days also removes markers
	p.scanSelected(noncurrentVersionsPrefix(p.bucket.Number), []byte(s.old+"\x00"), applies, func(k, v []byte) bool {
		if more = p.isFull(); more {
			return false
		}
		p.rows++
		s.old = string(k)
		o := decodeNoncurrentVersion(k, v)
		if located != nil && located.Key == o.Key {
			position, located = position.nextPosition(located), o
		}
		locate := func() versionPosition {
			if located != o {
				position, located = p.bucket.locateVersion(p.r, *o), o
			}
			return position
		}
		if p.bucket.isNoncurrentExpired(*o, p.now, locate) {
			p.Versions = append(p.Versions, OldVersion{Key: o.Key, Sequence: o.Sequence})
			p.text += len(o.Key)
		}
		return true
	})
	return more
}
