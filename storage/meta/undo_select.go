package meta

import (
	"bytes"
	"math"

	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/table"
)

// Selection selects displaced records.
type Selection struct {
	Kind   PlaceKind // 0: all places of the client's own account, which only [FSM.Changes] accepts
	Bucket string    // with InBucket
	// Deleted is the record of a deleted bucket, or nil. The selection then reads that bucket as it would return under
	// the name Bucket.
	Deleted *RecordID

	Prefix string // of the names
	Exact  bool   // Prefix is a whole name; a CID also selects all filenames of that upload

	Since int64   // in Unix milliseconds, inclusive
	Until int64   // inclusive; 0: no limit
	By    *Author // nil: anybody; otherwise the selection is a listed change, see [selector.prefersLast]
}

// selector finds the rows of a Selection that a client may see.
type selector struct {
	Selection

	r      table.Reader
	client Client
	owner  string
	only   place             // zero if Kind is 0
	known  map[place]*Bucket // the buckets whose rows it selects

	content      *storage.CID // replaces the names
	withErased   bool         // it also selects the erased versions that their bucket does not offer
	withoutUndos bool         // it omits what undos have displaced
}

// newSelector returns false if there is no such bucket.
func newSelector(r table.Reader, c Client, q Selection) (s *selector, found bool) {
	if q.Until == 0 {
		q.Until = math.MaxInt64
	}
	s = &selector{Selection: q, r: r, client: c, owner: c.Account, only: place{kind: q.Kind}, known: map[place]*Bucket{}}

	switch q.Kind { //nolint:exhaustive // the other kinds need no bucket
	case InUploads:
		if cid, err := storage.ParseCID(q.Prefix); err == nil && q.Exact {
			s.content = &cid
		}
	case InBucket:
		b, found := q.findBucket(r)
		if !found {
			return nil, false
		}
		s.owner, s.only = b.Account, b.undoPlace()
		s.known[s.only] = &b
	case 0:
		for _, b := range buckets.ListByIndex(r, accountBucketsPrefix(c.Account)) {
			s.known[b.undoPlace()] = &b
		}
	}
	return s, true
}

func (q Selection) findBucket(r table.Reader) (b Bucket, found bool) {
	if q.Deleted == nil {
		return buckets.Get(r, q.Bucket)
	}

	record, found := findRecord(r, *q.Deleted)
	if !found || record.Bucket == nil {
		return Bucket{}, false
	}
	// No bucket has the number 0, so this one is empty.
	return Bucket{Name: q.Bucket, Account: q.Deleted.Owner, Undo: BucketUndo{Scope: record.Bucket.Scope, Emptied: record.Bucket.Emptied}}, true
}

// eachGroup visits the selected groups that sort before the key `before`, the newest first, until visit returns
// false. If `before` is nil, it visits all. visit may move the iterator.
func (s *selector) eachGroup(before []byte, visit func(changeGroup, *table.Iterator) bool) {
	from := displacedPrefix(s.owner).time(max(s.Since, 0) / undoSlotMillis)
	to := []byte(displacedPrefix(s.owner).time(max(s.Until, 0)/undoSlotMillis + 1))
	if before == nil || bytes.Compare(before, to) > 0 {
		before = to
	}
	if bytes.Compare(from, before) >= 0 {
		return
	}

	it := table.Iterate(s.r, from, to)
	defer it.Close()
	for it.SeekLT(before) {
		g := splitDisplacedKey(it.Key()).group
		before = s.nextPosition(g)
		if s.selects(g) && !visit(g, it) {
			return
		}
	}
}

// nextPosition returns the key before which the walk continues after a group. It skips the other places of a slot.
func (s *selector) nextPosition(g changeGroup) []byte {
	if s.Kind == 0 || g.place == s.only {
		return g.prefix()
	}
	wanted := changeGroup{owner: g.owner, slot: g.slot, place: s.only}.placePrefix()
	if bytes.Compare(g.placePrefix(), wanted) > 0 {
		return table.PrefixEnd(wanted)
	}
	return g.slotPrefix()
}

func (s *selector) selects(g changeGroup) bool {
	inPlace := s.Kind == 0 || g.place == s.only
	isAbandoned := g.place.kind == InBucket && s.known[g.place] == nil
	byAuthor := s.By == nil || *s.By == g.author
	if s.withoutUndos && g.author.Undo {
		return false
	}
	return inPlace && !isAbandoned && byAuthor && g.isShownTo(s.client.Account)
}

// eachRow visits the selected rows of a group whose names sort after `after`, until visit returns false. The name and
// the iterator's row are valid only during the call.
func (s *selector) eachRow(g changeGroup, it *table.Iterator, after string, visit func(name []byte, o rowOrder) bool) {
	b := s.known[g.place]
	s.eachStoredRow(g, it, after, func(name []byte, o rowOrder) bool {
		isSelected := s.shows(b, name, o) || s.showsAsLost(b, it, name, o)
		return !isSelected || visit(name, o)
	})
}

// showsAsLost reports whether the iterator's row has what a name had at the beginning of the period, and a client has
// deleted by its id. That is final, but an undo of the period must not claim to be complete.
func (s *selector) showsAsLost(b *Bucket, it *table.Iterator, name []byte, o rowOrder) bool {
	if o.what != wasErased || s.Since <= 0 || b.Undo.Off || !s.client.mayRestore(b, name) {
		return false
	}
	return table.Decode[displaced](it.Key(), it.Value()).Object.wasCurrentAt(s.r, *b, string(name), s.Since)
}

// eachStoredRow is like [selector.eachRow], and also visits the rows that the client does not see.
func (s *selector) eachStoredRow(g changeGroup, it *table.Iterator, after string, visit func(name []byte, o rowOrder) bool) {
	group := g.prefix()
	names := g.prefix().raw([]byte(s.Prefix))
	switch {
	case s.content != nil:
		names = group
	case s.Exact:
		names = names.byte(0)
	}
	start := names
	if resume := g.prefix().raw([]byte(after)).byte(1); after != "" && bytes.Compare(resume, start) > 0 {
		start = resume
	}

	for ok := it.SeekGE(start); ok && bytes.HasPrefix(it.Key(), names); ok = it.Next() {
		head, o := splitRowOrder(it.Key())
		name := head[len(group):]
		inPeriod := s.Since <= o.time && o.time <= s.Until
		if inPeriod && s.hasContent(it, name) && !visit(name, o) {
			return
		}
	}
}

// hasContent reports whether the iterator's row has the selected content, if there is such a selection. A filename can
// look like a CID too.
func (s *selector) hasContent(it *table.Iterator, name []byte) bool {
	if s.content == nil || string(name) == s.Prefix {
		return true
	}
	cid, _ := table.Decode[displaced](it.Key(), it.Value()).itemContent()
	return cid == *s.content
}

// shows reports whether the client sees a row. b is nil unless that is an object.
func (s *selector) shows(b *Bucket, name []byte, o rowOrder) bool {
	if b == nil {
		return true
	}
	isOffered := s.withErased || b.Undo.offers(o)
	return isOffered && (s.client.isRefilling(b, o) || s.client.mayRestore(b, name))
}

// mayRestore reports whether a client may now read and write a name in a bucket.
func (c *Client) mayRestore(b *Bucket, name []byte) bool {
	if c.InPerson && c.Account == b.Account && len(b.Policy) == 0 {
		return true // saves two decisions for each row
	}
	q := access.Request{Actions: access.GetObject, Bucket: b.Name, Name: string(name), Encryption: access.NotChosen}
	return c.InPerson && c.Decide(b, q).Allowed && c.Decide(b, q.For(access.PutObject)).Allowed
}
