package meta

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"strings"

	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// Rename gives a file a new name. If From ends with a slash, so does To, and all names in that folder change.
type Rename struct{ From, To string }

// IsFolder reports whether the rename is that of a folder.
func (r Rename) IsFolder() bool { return strings.HasSuffix(r.From, "/") }

// Selects reports whether the rename changes a name.
func (r Rename) Selects(name string) bool {
	return name == r.From || r.IsFolder() && strings.HasPrefix(name, r.From)
}

// NewName returns what becomes of a name that the rename selects.
func (r Rename) NewName(name string) string { return r.To + name[len(r.From):] }

// rows returns the common prefix of the rows with the selected names, in a table whose keys continue with a name.
func (r Rename) rows(prefix keyBuilder) keyBuilder {
	if r.IsFolder() {
		return prefix.raw([]byte(r.From))
	}
	return prefix.str(r.From)
}

// Renames is a list that is sorted by From, and in which no two select the same name.
type Renames []Rename

// Find returns the rename that selects a name. If there is none, `at` is the position of the next one.
func (all Renames) Find(name string) (at int, found bool) {
	at, found = slices.BinarySearchFunc(all, name, func(r Rename, name string) int { return cmp.Compare(r.From, name) })
	if !found && at > 0 && all[at-1].Selects(name) {
		return at - 1, true
	}
	return at, found
}

// MoveQuery asks for a page of the moves that carry out renames.
type MoveQuery struct {
	Bucket  string
	Renames Renames
	After   string // the Last of the previous page
	Now     int64  // in Unix milliseconds
	// WithRecords is needed for a command. A check can save the search for displaced records.
	WithRecords bool
}

// MovePage has moves that Apply would accept now, in the order in which they must be proposed.
type MovePage struct {
	Moves []ObjectMove
	Count MoveCount

	More bool
	Last string // it does not advance while the page's names have too many displaced records
}

// Limits of a [MovePage].
const (
	MovePageMax     = 1000 // objects
	MoveRecordsMax  = 4000 // displaced records
	moveRecordsEach = 20   // displaced records in one [ObjectMove], so that it fits into a command
)

// PlanMoves returns the next page of a move, or the error with which [MoveObjects] would refuse a part of that page.
func (f *FSM) PlanMoves(c Client, q MoveQuery) (page MovePage, err error) {
	settled := f.Times().Settled
	err = f.viewSnapshot("PlanMoves", func(r table.Reader) {
		b, found := buckets.Get(r, q.Bucket)
		refuseIf(!found, storage.KindNotFound, errcode.NoSuchBucket)
		b.requireNoTransfer()

		p := movePlanner{mover: mover{r: r, client: c, bucket: b, date: q.Now, settled: settled}, query: q}
		p.addObjects()
		if q.WithRecords {
			p.addRecords()
		}
		page = p.page
	})
	return page, err
}

type movePlanner struct {
	mover

	query MoveQuery
	page  MovePage
}

func (p *movePlanner) addObjects() {
	objects := func() keyBuilder { return bucketObjectsPrefix(p.bucket.Number) }
	resume := table.PrefixEnd(objects().str(p.query.After))
	first, _ := p.query.Renames.Find(p.query.After)
	read := 0

	for _, rename := range p.query.Renames[first:] {
		rows := rename.rows(objects())
		from, to := slices.MaxFunc([][]byte{rows, resume}, bytes.Compare), table.PrefixEnd(rows)
		if p.page.More || bytes.Compare(from, to) >= 0 {
			continue
		}

		table.ScanRange(p.r, from, to, func(k, v []byte) bool {
			o := table.Decode[Object](k, v)
			o.Key = nameFromObjectRow(k)
			if p.bucket.isObjectExpired(o, p.date) {
				return true
			}
			if read == MovePageMax {
				p.page.More = true
				return false
			}
			read++

			m := ObjectMove{From: o.Key, To: rename.NewName(o.Key), ETag: o.ETag, Modified: o.Modified}
			refuseNameIf(len(m.To) > ObjectKeyMax, storage.KindInvalid, errcode.KeyTooLong, o.Key)
			_, movesAgain := p.query.Renames.Find(m.To)
			refuseNameIf(movesAgain, storage.KindConflict, errcode.MovesAgain, o.Key)
			p.page.Count.Add(p.check(o, m.To))
			p.page.Moves, p.page.Last = append(p.page.Moves, m), o.Key
			return true
		})
	}
}

// followingRecord is a displaced record of a name that is being moved.
type followingRecord struct {
	what      displacement
	row       []byte
	etag      string
	nextETag  string // of what has overwritten it
	file      int64
	isVersion bool
}

// addRecords adds the displaced records of the page's names. Those that do not fit into the move of their object precede
// all objects, so that none is left behind once a folder is empty.
func (p *movePlanner) addRecords() {
	byName, isComplete := p.readRecords()
	objects := p.page.Moves
	if !isComplete {
		objects = nil
		p.page = MovePage{More: true, Last: p.query.After}
	}

	var early []ObjectMove
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		at, _ := p.query.Renames.Find(name)
		rename, records := p.query.Renames[at], byName[name]
		at, hasObject := slices.BinarySearchFunc(objects, name, func(m ObjectMove, name string) int { return cmp.Compare(m.From, name) })
		if hasObject {
			records = recordsOfFile(records, *currentVersion(p.r, p.bucket, name), rename.IsFolder())
		} else if isComplete {
			records = slices.DeleteFunc(records, func(r followingRecord) bool { return r.isVersion || !rename.IsFolder() })
		}

		var rows [][]byte
		for _, r := range records {
			rows = append(rows, r.row)
		}
		if hasObject {
			n := min(len(rows), moveRecordsEach)
			objects[at].Records, rows = rows[:n], rows[n:]
		}
		for chunk := range slices.Chunk(rows, moveRecordsEach) {
			early = append(early, ObjectMove{From: name, To: rename.NewName(name), Records: chunk})
		}
	}
	p.page.Moves = append(early, objects...)
}

// recordsOfFile omits the records of other files that had the same name, which their owner may still want to undo
// there. In a folder that moves, those follow too, unless they point to a version.
func recordsOfFile(records []followingRecord, o Object, inFolder bool) []followingRecord {
	contents := contentsBefore(records, o.ETag)
	return slices.DeleteFunc(records, func(r followingRecord) bool {
		followsFolder := inFolder && !r.isVersion
		isOwn := contents[r.etag] || r.file != 0 && r.file == o.File
		return !isOwn && !followsFolder
	})
}

// contentsBefore returns an ETag, and those of all contents that a chain of overwrites has replaced by it.
func contentsBefore(records []followingRecord, etag string) map[string]bool {
	overwritten := map[string][]string{}
	for _, r := range records {
		if r.what == wasOverwritten {
			overwritten[r.nextETag] = append(overwritten[r.nextETag], r.etag)
		}
	}

	contents := map[string]bool{}
	for pending := []string{etag}; len(pending) > 0; pending = pending[1:] {
		if next := pending[0]; !contents[next] {
			contents[next] = true
			pending = append(pending, overwritten[next]...)
		}
	}
	return contents
}

// readRecords reads the records of the selected names in the page's range, as far as the client may move those names.
func (p *movePlanner) readRecords() (byName map[string][]followingRecord, isComplete bool) {
	owner := Client{Principal: access.Principal{Account: p.bucket.Account}}
	s, _ := newSelector(p.r, owner, Selection{Kind: InBucket, Bucket: p.bucket.Name})
	byName, left := map[string][]followingRecord{}, MoveRecordsMax

	s.eachGroup(nil, func(g changeGroup, it *table.Iterator) bool {
		p.eachSelectedRow(g, it, func(rename Rename, name string, o rowOrder) bool {
			mayMove := byName[name] != nil || p.mayMoveRecords(name, rename.NewName(name))
			if o.what == wasErased || !mayMove {
				return true
			}
			d := table.Decode[displaced](it.Key(), it.Value()).Object
			byName[name] = append(byName[name], followingRecord{o.what, recordIDOf(g.owner, it.Key()).Row, d.Was.ETag, d.NextETag, d.Was.File, d.IsVersion})
			left--
			return left > 0
		})
		return left > 0
	})
	return byName, left > 0
}

func (p *movePlanner) mayMoveRecords(from, to string) bool {
	if _, movesAgain := p.query.Renames.Find(to); movesAgain {
		return false
	}
	err := table.Try(func() { p.checkNames(Object{Key: from}, to) })
	if storage.CodeOf(err) == "" {
		table.AbortOnError(err)
	}
	return err == nil
}

// eachSelectedRow visits a group's rows of the selected names in the page's range. It seeks past all other names.
func (p *movePlanner) eachSelectedRow(g changeGroup, it *table.Iterator, visit func(Rename, string, rowOrder) bool) {
	group, renames := g.prefix(), p.query.Renames
	ok := it.SeekGE(table.PrefixEnd(g.prefix().str(p.query.After)))

	for ok && bytes.HasPrefix(it.Key(), group) {
		head, o := splitRowOrder(it.Key())
		name := string(head[len(group):])
		at, isSelected := renames.Find(name)
		switch {
		case p.page.More && name > p.page.Last, at == len(renames):
			return
		case !isSelected:
			ok = it.SeekGE(renames[at].rows(g.prefix()))
		default:
			ok = visit(renames[at], name, o) && it.Next()
		}
	}
}
