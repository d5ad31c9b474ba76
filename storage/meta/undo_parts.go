package meta

import (
	"strconv"

	"ringbin/storage/table"
)

// The parts of a multipart object and the versions of a bin are too many for one command, so sweeps remove them later.
// While a displaced record needs such a list, the sweep moves its rows to tableKeptParts, where they hold no reference.
// Until then a part is still in its own table, and readers look in both.

// partList counts the displaced records that need a list. The copies of an object share one.
type partList struct {
	Records int64 `cbor:"1,keyasint"`
	// StagedUntil is when a sweep removes the versions that an unfinished restore of the bin has added, or 0.
	StagedUntil int64 `cbor:"2,keyasint,omitempty"`
}

func partListKey(list string) []byte { return key(tablePartLists).str(list) }

func keptPartsPrefix(list string) keyBuilder { return key(tableKeptParts).str(list) }

func keptPartKey(list string, number int64) []byte { return keptPartsPrefix(list).u64(uint64(number)) }

func uploadPartList(upload string) string { return string(holderPart) + upload }

func binPartList(bin string, clearing uint64) string {
	return string(holderVersion) + bin + "." + strconv.FormatUint(clearing, 10)
}

// partList returns the id and the length of the list that the record needs, or "".
func (d displaced) partList() (list string, parts int64) {
	switch {
	case d.Object != nil && d.Object.Was.Upload != "":
		return uploadPartList(d.Object.Was.Upload), d.Object.Was.Parts
	case d.Bin != nil && d.Bin.Versions > 0:
		return binPartList(d.Bin.ID, d.Bin.Clearings), d.Bin.Versions
	}
	return "", 0
}

func (t *tx) retainPartList(d displaced) {
	list, _ := d.partList()
	if list == "" {
		return
	}
	l, _ := table.Get[partList](t, partListKey(list))
	l.Records++
	table.Put(t, partListKey(list), l)
}

func (t *tx) releasePartList(d displaced) {
	list, _ := d.partList()
	if list == "" {
		return
	}
	l, found := table.Get[partList](t, partListKey(list))
	abortDamagedIf(!found, "displaced record without its list of parts")

	l.Records--
	if l.Records > 0 {
		table.Put(t, partListKey(list), l)
		return
	}
	t.Del(partListKey(list))
	t.scheduleRemoval(t.now.Settled, dueKeptParts, []byte(list))
}

// keepPart keeps a part or a version that a sweep removes, if a displaced record needs it.
func (t *tx) keepPart(list string, p Part) {
	if t.level() >= Level7 && table.Has(t, partListKey(list)) {
		table.Put(t, keptPartKey(list, p.Number), p)
	}
}

// part returns a part of a displaced object, or a version of a displaced bin.
func (d displaced) part(r table.Reader, number int64) (p Part, found bool) {
	list, _ := d.partList()
	p, found = table.Get[Part](r, keptPartKey(list, number))
	switch {
	case found:
	case d.Object != nil:
		p, found = table.Get[Part](r, partKey(d.Object.Was.Upload, number))
	case d.Bin != nil && number <= d.Bin.Versions:
		var v versionRecord
		v, found = table.Get[versionRecord](r, d.Bin.versionID(number).key())
		p = Part{CID: v.CID, TakenDown: v.TakenDown}
	}
	p.Number = number
	return p, found
}

// parts returns the parts or versions of a record in their order. `complete` is false if one is missing.
func (d displaced) parts(r table.Reader) (all []Part, complete bool) {
	_, count := d.partList()
	highest := count
	if d.Object != nil {
		highest = PartsMax // the numbers of an object's parts may have gaps
	}
	for number := int64(1); number <= highest && int64(len(all)) < count; number++ {
		if p, found := d.part(r, number); found {
			all = append(all, p)
		}
	}
	return all, int64(len(all)) == count
}

// checkPartLists checks the lists of parts. `users` has the number of displaced records that need each.
func (c *check) checkPartLists(users map[string]int64) {
	forEachRecord(c, tablePartLists, func(k []byte, l partList) {
		if list := string(k[1 : len(k)-1]); l.Records != users[list] {
			c.reportProblem("the list of parts %s counts %d displaced records, and has %d", list, l.Records, users[list])
		}
	})
	c.expectRowCount(tablePartLists, int64(len(users)), "the table of kept lists of parts")

	c.scanTable(tableKeptParts, func(k, _ []byte) {
		list := string(k[1 : len(k)-8-1])
		if users[list] == 0 && !c.isRemovalScheduled(dueKeptParts, []byte(list)) {
			c.reportProblem("no displaced record needs the kept parts of %s, and their removal is not scheduled", list)
		}
	})
}
