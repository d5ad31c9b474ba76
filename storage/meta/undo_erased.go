package meta

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"ringbin/storage/access"
	"ringbin/storage/table"
)

// ErasedFiles has the contents of files that were deleted permanently, and finds the displaced records that are left of them.
// A record belongs to a file if it is one of its versions, has one of its contents under the same name, or was overwritten by
// one. All other records of the name are of other files.
type ErasedFiles struct {
	bucket   string
	contents map[string]map[string]bool // ETags by name
	files    map[int64]bool             // see [Object].File
	before   []byte                     // the groups from this key on were read
}

// NewErasedFiles returns the ErasedFiles for objects and versions that were deleted from a bucket.
func NewErasedFiles(bucket string, deleted []FileVersion) *ErasedFiles {
	e := &ErasedFiles{bucket: bucket, contents: map[string]map[string]bool{}, files: map[int64]bool{}}
	for _, v := range deleted {
		for _, name := range []string{v.Key, v.name} { // a move leaves the versions behind, but takes the records along
			if e.contents[name] == nil {
				e.contents[name] = map[string]bool{}
			}
			e.contents[name][v.ETag] = true
		}
		if v.file != 0 {
			e.files[v.file] = true
		}
	}
	return e
}

// Limits of forgetting erased files.
const (
	erasedRecordsMax  = 4000     // a page ends with the time slot in which it reaches this many records
	forgottenBytesMax = 48 << 10 // of the rows in one command
)

// PlanForgetting returns the next commands that drop the records of erased files, the newest first.
func (f *FSM) PlanForgetting(c Client, e *ErasedFiles) (commands []ForgetDisplaced, more bool, err error) {
	level := f.Level()
	err = f.viewSnapshot("PlanForgetting", func(r table.Reader) {
		b, found := buckets.Get(r, e.bucket)
		if !found {
			return
		}

		var records []displacedID
		records, more = e.nextRecords(r, b)
		records = slices.DeleteFunc(records, func(id displacedID) bool { return !id.group.isShownTo(c.Account) })
		if level < Level8 {
			commands = forgetByTime(b, records)
		} else {
			commands = forgetByRows(b, records, min(forgetWorkMax, 1+c.NamesPerCommand(b)/forgetDecisionsEach))
		}
	})
	return commands, more, err
}

// nextRecords reads as the bucket's owner, because a file's earlier contents may be linked by the changes of others.
func (e *ErasedFiles) nextRecords(r table.Reader, b Bucket) (own []displacedID, more bool) {
	s, _ := newSelector(r, Client{Principal: access.Principal{Account: b.Account}}, Selection{Kind: InBucket, Bucket: b.Name})
	names := slices.Sorted(maps.Keys(e.contents))

	var slot []storedRecord // its groups are not sorted by time
	s.eachGroup(e.before, func(g changeGroup, it *table.Iterator) bool {
		if len(slot) > 0 && slot[0].id.group.slot != g.slot {
			own, slot = append(own, e.claim(r, b, slot)...), nil
		}
		if more = len(own) >= erasedRecordsMax; more {
			return false
		}

		slot = append(slot, readRecordsOf(g, it, names)...)
		e.before = g.prefix()
		return true
	})
	return append(own, e.claim(r, b, slot)...), more
}

// readRecordsOf returns a group's records of some sorted names. It seeks past all other names.
func readRecordsOf(g changeGroup, it *table.Iterator, names []string) (all []storedRecord) {
	group := g.prefix()
	for ok := it.SeekGE(group); ok && bytes.HasPrefix(it.Key(), group); {
		id := splitDisplacedKey(it.Key())
		at, isSelected := slices.BinarySearch(names, id.name)
		switch {
		case isSelected:
			all = append(all, storedRecord{id: id, displaced: table.Decode[displaced](it.Key(), it.Value())})
			ok = it.Next()
		case at == len(names):
			return all
		default:
			ok = it.SeekGE(g.prefix().str(names[at]))
		}
	}
	return all
}

// claim returns the records that belong to the erased files, and adds their contents. It must get newer records first.
func (e *ErasedFiles) claim(r table.Reader, b Bucket, records []storedRecord) (own []displacedID) {
	slices.SortFunc(records, func(a, b storedRecord) int { return cmp.Compare(b.id.sequence, a.id.sequence) })
	for _, s := range records {
		d, contents := s.Object, e.contents[s.id.name]
		isOwn := e.files[d.Was.File] || contents[d.Was.ETag] || s.id.what == wasOverwritten && contents[d.NextETag]
		pointsToKeptVersion := d.IsVersion && d.version(r, b, s.id.name) != nil
		if isOwn && !pointsToKeptVersion {
			contents[d.Was.ETag] = true
			own = append(own, s.id)
		}
	}
	return own
}

func forgetByRows(b Bucket, records []displacedID, rowsMax int) (commands []ForgetDisplaced) {
	size := 0
	for _, id := range records {
		row := recordIDOf(b.Account, id.key()).Row
		if n := len(commands); n == 0 || len(commands[n-1].Rows) == rowsMax || size+len(row) > forgottenBytesMax {
			commands = append(commands, ForgetDisplaced{Kind: InBucket, Bucket: b.Name, Prefix: id.name, Exact: true})
			size = 0
		}

		c := &commands[len(commands)-1]
		if c.Prefix != id.name { // the audit log shows it
			c.Prefix, c.Exact = commonFolder(c.Prefix, id.name), false
		}
		c.Rows = append(c.Rows, row)
		size += len(row)
	}
	return commands
}

// commonFolder returns the deepest folder that has two names.
func commonFolder(a, b string) string {
	common := []byte(a[:commonPrefixLength(a, []byte(b))])
	return string(common[:bytes.LastIndexByte(common, '/')+1])
}

// forgetByTime needs a command for each record, because one cannot list rows below Level8.
func forgetByTime(b Bucket, records []displacedID) (commands []ForgetDisplaced) {
	for _, id := range records {
		commands = append(commands, ForgetDisplaced{
			Kind: InBucket, Bucket: b.Name, Prefix: id.name, Exact: true, Since: id.time, Until: id.time, By: &id.group.author,
		})
	}
	return commands
}
