// Package lists finds one page of a list of pastes, notes, short links or objects, in any
// order, without reading all records.
package lists

import (
	"cmp"
	"context"
	"slices"

	"ringbin/node/fairshare"
	"ringbin/node/search"
	"ringbin/storage/meta"
)

// Order selects a page of a list, and the sort order. Sort may be expires_at, size, filename, views,
// clicks or modified, all ascending. Any other value selects the default: by name for S3 objects, and
// otherwise by created_at, newest first.
type Order struct {
	Page, Limit int // Page counts from 1
	Sort        string
	Reverse     bool
	Search      string // only entries with this text in their name, see [search.Query]; "": all
	SearchIDs   bool   // look for Search in the entries' ids instead; the id of an S3 object is its whole path
}

// pageMax caps the page number that a client asks for. No list has that many pages.
const pageMax = 1 << 32

// SortKey returns the value by which an entry is sorted: a number, or else a text.
type SortKey func(meta.Listed) (number int64, text []byte)

// Pastes, Links and Objects map each value of Order.Sort to its sort key, for one type of list each. Lists of notes use
// Pastes, too. The maps have no entry for the default order.
var (
	Pastes  = map[string]SortKey{"expires_at": expirySortKey, "size": sizeSortKey, "filename": filenameSortKey, "views": usesSortKey}
	Links   = map[string]SortKey{"expires_at": expirySortKey, "clicks": usesSortKey}
	Objects = map[string]SortKey{"size": sizeSortKey, "modified": modifiedSortKey}
)

func expirySortKey(l meta.Listed) (int64, []byte)   { return l.Expires, nil }
func sizeSortKey(l meta.Listed) (int64, []byte)     { return l.Size, nil }
func modifiedSortKey(l meta.Listed) (int64, []byte) { return l.Modified, nil }
func usesSortKey(l meta.Listed) (int64, []byte)     { return l.Uses, nil }
func filenameSortKey(l meta.Listed) (int64, []byte) { return 0, l.Filename }

// selection finds one page of a sorted list without keeping the whole list in memory. It receives all entries, newest
// first, and drops those that sort after the page.
type selection struct {
	key         SortKey // nil: created_at
	query       search.Query
	searchIDs   bool
	reverse     bool
	skip        int64 // entries before the page; only for a list that is sorted already
	first, last int64 // positions of the page in the sorted list; last is exclusive
	total       int
	best        []listed // sorted up to the last call of sort
	full        bool     // best has `last` entries, so entries that sort after them can be dropped

	meter        *fairshare.Meter
	memory, peak int64 // bytes in best: now, and the most that were counted in meter
}

// listed is an entry with its sort key. The field `at` is its position in newest-first order.
type listed struct {
	id     string
	number int64
	text   string
	at     int
}

func (e listed) memory() int64 { return int64(selectedMemory + len(e.id) + len(e.text)) }

func newSelection(o Order, sorts map[string]SortKey, m *fairshare.Meter) *selection {
	limit := int64(max(o.Limit, 1))
	first := int64(min(max(o.Page, 1), pageMax)-1) * limit
	s := &selection{key: sorts[o.Sort], query: search.For(o.Search), searchIDs: o.SearchIDs, reverse: o.Reverse, first: first, last: first + limit, meter: m}
	if s.key == nil && !s.reverse {
		s.skip, s.first, s.last = first, 0, limit
	}
	return s
}

// compare orders two entries by their sort key. Ties are sorted newest first, even if the order is reversed.
func (s *selection) compare(a, b listed) int {
	if s.key == nil && s.reverse {
		return cmp.Compare(b.at, a.at)
	}
	by := cmp.Or(cmp.Compare(a.number, b.number), cmp.Compare(a.text, b.text))
	if s.reverse {
		by = -by
	}
	return cmp.Or(by, cmp.Compare(a.at, b.at))
}

func (s *selection) matches(l meta.Listed) bool {
	switch {
	case s.query.IsEmpty():
		return true
	case s.searchIDs:
		return s.query.Matches(string(l.ID))
	}
	return s.query.Matches(string(l.Filename))
}

// add offers the list's next entry to the selection, which drops it if it can't be on the requested page.
func (s *selection) add(l meta.Listed) {
	if !s.matches(l) {
		return
	}
	e := listed{at: s.total}
	s.total++
	if s.skip > 0 {
		s.skip--
		return
	}
	if s.key != nil {
		number, text := s.key(l)
		e.number, e.text = number, string(text)
	}
	if s.full && s.compare(e, s.best[s.last-1]) > 0 {
		return
	}
	e.id = string(l.ID)
	if s.memory += e.memory(); !s.meter.Add(max(0, s.memory-s.peak)) {
		return
	}
	s.peak = max(s.peak, s.memory)
	s.best = append(s.best, e)
	if int64(len(s.best)) >= 2*s.last {
		s.sort()
	}
}

// sort sorts s.best and drops the entries that come after the page.
func (s *selection) sort() {
	slices.SortFunc(s.best, s.compare)
	if int64(len(s.best)) >= s.last {
		for _, e := range s.best[s.last:] {
			s.memory -= e.memory()
		}
		s.best, s.full = s.best[:s.last], true
	}
}

// SelectPage returns a page of a list, and the number of entries on all pages. The argument `scan` must
// call its callback for every entry, newest first. The argument `fetch` returns the record of an
// entry. SelectPage leaves out entries that have expired or were deleted since the list was read.
// It reserves memory like [Read], also for the entries that sort before the page.
func SelectPage[T any](
	ctx context.Context, o Order, sorts map[string]SortKey,
	scan func(each func(meta.Listed)) error, fetch func(id string) (T, bool, error), textBytes func(T) int,
) (page []T, total int, err error) {
	page, err = fairshare.Load(ctx, "lists.SelectPage", func(m *fairshare.Meter) ([]T, error) {
		s := newSelection(o, sorts, m)
		if err := scan(s.add); err != nil {
			return nil, err
		}
		s.sort()
		total = s.total
		page := []T{}
		for _, l := range s.best[min(s.first, int64(len(s.best))):] {
			v, found, err := fetch(l.id)
			if err != nil {
				return nil, err
			}
			if !found {
				continue
			}
			size := entryMemory + textBytes(v)
			if len(page) < shownMax {
				size = 2 * (entryMemory + textCopies*textBytes(v)) // Paste69 sends each entry twice
			}
			if !m.Add(int64(size)) {
				break
			}
			page = append(page, v)
		}
		return page, nil
	})
	return page, total, err
}
