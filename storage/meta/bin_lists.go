package meta

import (
	"bytes"
	"slices"
	"strconv"

	"ringbin/storage/table"
)

// BinList is a request for one page of an account's bins.
type BinList struct {
	Account    string
	Collection string // empty: the bins that are in no collection
	Ascending  bool   // list the oldest bins first
	After      string // begin after this id, whether or not there is such a bin; empty: at the beginning
	Skip       int    // number of bins to leave out first
	Limit      int
}

// BinsOf lists bins by id, which is the order of their creation. It returns KindInvalid with the
// field "after" if the account never had a bin with the id l.After.
func (f *FSM) BinsOf(l BinList) (bins []Bin, err error) {
	err = f.viewSnapshot("BinsOf", func(r table.Reader) {
		bins = readBins(r, l)
	})
	return bins, err
}

// readBins returns the bins that l selects. To list the bins without a collection, it merges their
// own index with the indexes of deleted collections whose bins have not been moved yet.
func readBins(r table.Reader, l BinList) (bins []Bin) {
	prefixes := [][]byte{collectionBinsPrefix(l.Account, l.Collection)}
	a, _ := table.Get[binAccount](r, binAccountKey(l.Account))
	l.checkCursor(r, a)
	if l.Collection == "" {
		for _, gone := range a.Leaving {
			prefixes = append(prefixes, collectionBinsPrefix(l.Account, gone))
		}
	}
	ids := mergeIDLists(r, prefixes, l)
	for _, id := range ids {
		b, ok := readBin(r, id)
		abortDamagedIf(!ok, "list of a bin that is not there")
		bins = append(bins, b)
	}
	return bins
}

// idTimeDigits is how many hexadecimal digits of an id are the time of its creation.
const idTimeDigits = 12

// checkCursor refuses the paging cursor l.After if it can't be the id of one of the account's bins. That bin may have
// been deleted, so the check uses the timestamp with which every id begins. The timestamp must lie between the creation
// of the account and that of its newest record, unless the account has imported records.
func (l BinList) checkCursor(r table.Reader, has binAccount) {
	if l.After == "" {
		return
	}
	owner, _ := table.Get[Account](r, key(tableAccounts).str(l.Account))
	created, malformed := strconv.ParseInt(l.After[:min(len(l.After), idTimeDigits)], 16, 64)
	b, known := bins.Get(r, l.After)
	unknown := malformed != nil || !has.Imported && (created < owner.Created || created > has.Created) || known && b.Account != l.Account
	refuseInvalidIf(unknown, "after", "the id of the last bin on the page before")
}

// mergeIDLists merges several sorted lists of bin ids, and returns the part that l
// selects.
func mergeIDLists(r table.Reader, prefixes [][]byte, l BinList) (ids []string) {
	var all []*idList
	defer func() {
		for _, one := range all {
			one.it.Close()
		}
	}()
	for _, p := range prefixes {
		all = append(all, openIDList(r, p, l))
	}
	for skip := l.Skip; len(ids) < l.Limit; {
		var next *idList
		for _, one := range all {
			if one.ok && (next == nil || one.id < next.id == l.Ascending) {
				next = one
			}
		}
		if next == nil {
			break
		}
		if skip > 0 {
			skip--
		} else {
			ids = append(ids, next.id)
		}
		next.advance()
	}
	return ids
}

// idList iterates over one list of bins.
type idList struct {
	it        *table.Iterator
	prefix    int // length of the part of each key before the id
	ascending bool
	ok        bool
	id        string
}

// openIDList opens the list under prefix at the first row that l selects.
func openIDList(r table.Reader, prefix []byte, l BinList) *idList {
	from, to := prefix, table.PrefixEnd(prefix)
	if l.After != "" {
		at := keyBuilder(slices.Clip(prefix)).str(l.After)
		if l.Ascending {
			from = table.PrefixEnd(at)
		} else {
			to = at
		}
	}
	one := &idList{it: table.Iterate(r, from, to), prefix: len(prefix), ascending: l.Ascending}
	if l.Ascending {
		one.syncWithIterator(one.it.First())
	} else {
		one.syncWithIterator(one.it.Last())
	}
	return one
}

func (l *idList) advance() {
	if l.ascending {
		l.syncWithIterator(l.it.Next())
	} else {
		l.syncWithIterator(l.it.Prev())
	}
}

// syncWithIterator updates l.ok and l.id after the iterator has moved. ok is false if the iterator is exhausted.
func (l *idList) syncWithIterator(ok bool) {
	if l.ok = ok; ok {
		k := l.it.Key()
		l.id = string(k[l.prefix : len(k)-1])
	}
}

// ListBinsIn calls `each` for every bin of an account that is in a collection, or in any or none if `collection` is "".
// It reads only the index, and leaves out extra-large (XL) bins. The bins of each collection come newest first.
func (f *FSM) ListBinsIn(account, collection string, each func(Listed)) error {
	ofAccount := key(tableBinsOf).str(account)
	prefix := ofAccount
	if collection != "" {
		prefix = collectionBinsPrefix(account, collection)
	}

	return f.view("ListBinsIn", func(r table.Reader) {
		it := table.Iterate(r, prefix, table.PrefixEnd(prefix))
		defer it.Close()

		for ok := it.Last(); ok; ok = it.Prev() {
			row := it.Key()
			in, id, _ := bytes.Cut(row[len(ofAccount):len(row)-1], []byte{0})
			if string(in) != xlBins {
				each(Listed{ID: id})
			}
		}
	})
}
