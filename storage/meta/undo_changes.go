package meta

import (
	"cmp"
	"slices"

	"ringbin/storage/table"
)

// Change sums up what one author has displaced in one place, without a pause of more than about undoSlotMillis.
type Change struct {
	Kind   PlaceKind
	Bucket string // with InBucket, and the deleted bucket with InBuckets
	By     Author

	Since, Until         int64 // times of the first and the last displacement, in Unix milliseconds
	Deleted, Overwritten int64 // with InBuckets, Deleted counts the objects that were deleted with the bucket

	Example string // one of the names
	Folder  string // the longest prefix that all names have in common
	Size    int64  // of the displaced content, if the selection is one file

	Restrictions BucketRestrictions // with InBuckets
}

// ChangePage is the newest part of a list of changes.
type ChangePage struct {
	Changes []Change
	More    bool // there are older changes
	// OlderUntil is the end of the newest change that is left out.
	OlderUntil int64
	// IncompleteUntil is not 0 if the cap has dropped changes up to this time, although their bytes are still kept.
	IncompleteUntil int64
}

// Changes lists about `limit` changes that a client may undo, the newest first. It reads only the rows of those changes.
func (f *FSM) Changes(c Client, q Selection, limit int) (page ChangePage, err error) {
	settings, now := f.Settings(), f.Now()
	err = f.viewSnapshot("Changes", func(r table.Reader) {
		s, found := newSelector(r, c, q)
		if !found || !settings.Undo {
			return
		}

		l := changeList{selector: s, limit: limit, open: map[changeSource]int{}}
		s.eachGroup(nil, l.add)
		slices.SortStableFunc(l.changes, func(a, b Change) int { return cmp.Compare(b.Until, a.Until) })
		page.Changes, page.More, page.OlderUntil = l.changes, l.omittedUntil != 0, l.omittedUntil

		log, _ := undoLogs.Get(r, s.owner)
		if log.IncompleteUntil >= max(q.Since, now-settings.deletionGraceMillis()) {
			page.IncompleteUntil = log.IncompleteUntil
		}
	})
	return page, err
}

type changeSource struct {
	place  place
	author Author
}

// changeList joins groups, which it gets the newest first, into changes.
type changeList struct {
	selector *selector
	limit    int

	changes      []Change
	open         map[changeSource]int // the index of each source's oldest change
	lastBegun    int64                // the slot of the last change that was added
	oldestSlot   int64                // of all changes
	omittedUntil int64                // the end of the newest change for which there was no room
}

// add adds a group, and reports whether older ones can still change the list.
func (l *changeList) add(g changeGroup, it *table.Iterator) bool {
	mayJoin := g.slot >= l.oldestSlot-1
	mayBeginNextPage := g.slot >= l.omittedUntil/undoSlotMillis // a slot is not sorted by time
	if !mayJoin && !mayBeginNextPage {
		return false
	}
	switch {
	case g.place.kind == InBuckets:
		l.addBuckets(g, it)
		return true
	case l.selector.isOneFile():
		l.addHistory(g, it)
		return true
	}

	c := l.sum(g, it)
	if c.Deleted+c.Overwritten == 0 {
		return true
	}
	source := changeSource{g.place, g.author}
	at, isOpen := l.open[source]
	if isOpen && l.changes[at].Since/undoSlotMillis == g.slot+1 {
		l.changes[at].join(c)
		l.oldestSlot = g.slot
	} else if l.begin(g, c) {
		l.open[source] = len(l.changes) - 1
	}
	return true
}

// begin adds a change, unless the list is full. The groups of a slot are not sorted by time, so the list ends only
// between slots. Otherwise the next page could be the same one.
func (l *changeList) begin(g changeGroup, c Change) (added bool) {
	if len(l.changes) >= l.limit && g.slot != l.lastBegun {
		l.omittedUntil = max(l.omittedUntil, c.Until)
		return false
	}
	l.lastBegun = g.slot
	l.changes = append(l.changes, c)
	l.oldestSlot = g.slot
	return true
}

// addBuckets lists each deleted bucket as a change of its own.
func (l *changeList) addBuckets(g changeGroup, it *table.Iterator) {
	l.selector.eachRow(g, it, "", func(name []byte, o rowOrder) bool {
		d := table.Decode[displaced](it.Key(), it.Value())
		abortDamagedIf(d.Bucket == nil, "displaced bucket without its record")
		emptied := d.Bucket.Emptied
		since := min(cmp.Or(emptied.Since, o.time), o.time)
		l.begin(g, Change{
			Kind: InBuckets, Bucket: string(name), By: g.author, Since: since, Until: o.time, Deleted: emptied.Count, Restrictions: d.Bucket.restrictions(),
		})
		return true
	})
}

// isOneFile reports whether the selection is a single name that can be overwritten.
func (s *selector) isOneFile() bool {
	return s.Exact && (s.Kind == InBucket || s.Kind == InUploads && s.content == nil)
}

// addHistory lists each record of a single file as a change of its own, so that each of them can be restored.
func (l *changeList) addHistory(g changeGroup, it *table.Iterator) {
	l.selector.eachRow(g, it, "", func(name []byte, o rowOrder) bool {
		c := Change{Kind: g.place.kind, Bucket: l.selector.Bucket, By: g.author, Since: o.time, Example: string(name), Folder: string(name)}
		c.Size = l.selector.sizeOf(table.Decode[displaced](it.Key(), it.Value()))
		c.count(o)
		l.begin(g, c)
		return true
	})
}

// sizeOf returns the size of a record of the one selected file, or 0 if its version was deleted.
func (s *selector) sizeOf(d displaced) int64 {
	if cid, isItem := d.itemContent(); isItem {
		return cid.Size()
	}
	if o := d.Object.object(s.r, *s.known[s.only], s.Prefix); o != nil {
		return o.Size
	}
	return 0
}

func (l *changeList) sum(g changeGroup, it *table.Iterator) Change {
	c := Change{Kind: g.place.kind, By: g.author}
	if b := l.selector.known[g.place]; b != nil {
		c.Bucket = b.Name
	}

	l.selector.eachRow(g, it, "", func(name []byte, o rowOrder) bool {
		if c.Example == "" {
			c.Example, c.Folder, c.Since = string(name), string(name), o.time
			c.Example = cmp.Or(table.Decode[displaced](it.Key(), it.Value()).title(), c.Example)
		}
		c.Folder = c.Folder[:commonPrefixLength(c.Folder, name)]
		c.count(o)
		return true
	})
	return c
}

func (c *Change) count(o rowOrder) {
	c.Since = min(c.Since, o.time)
	c.Until = max(c.Until, o.time)
	if o.what == wasOverwritten {
		c.Overwritten++
	} else {
		c.Deleted++
	}
}

func (c *Change) join(older Change) {
	c.Since = older.Since
	c.Deleted += older.Deleted
	c.Overwritten += older.Overwritten
	c.Folder = c.Folder[:commonPrefixLength(c.Folder, []byte(older.Folder))]
}

// DeletedNoteHash returns the hash of the client's deleted note that has `id` as its hash or as the code of its short
// link. Without such a note, it returns id.
func (f *FSM) DeletedNoteHash(c Client, id string) (hash string, err error) {
	err = f.viewSnapshot("DeletedNoteHash", func(r table.Reader) {
		s, _ := newSelector(r, c, Selection{Kind: InNotes})
		s.eachGroup(nil, func(g changeGroup, it *table.Iterator) bool {
			s.eachRow(g, it, "", func(name []byte, _ rowOrder) bool {
				if string(name) == id || table.Decode[displaced](it.Key(), it.Value()).Note.Code == id {
					hash = string(name)
				}
				return hash == ""
			})
			return hash == ""
		})
	})
	return cmp.Or(hash, id), err
}

func commonPrefixLength(a string, b []byte) (n int) {
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return n
}

// title returns the name that its owner gave to an item whose address is an id, or "".
func (d displaced) title() string {
	switch {
	case d.Paste != nil:
		return d.Paste.Filename
	case d.Note != nil:
		return d.Note.Title
	case d.Bin != nil:
		return d.Bin.Name
	}
	return ""
}
