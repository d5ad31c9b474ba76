package meta

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"hash/crc64"

	"ringbin/storage/table"
)

// The replicated indexes tablePastesOf and tableLinksOf contain only ids, and notes have no such index. To sort or
// count an account's pastes with them, a node would have to read up to ownedMax records. So each node also keeps a
// local, unreplicated index, whose rows contain everything that a listing needs:
//
//	key    the record's table, account, creation time (newest first), id
//	value  expiry, size, views or clicks, checksum of the CID or link target (to detect takedowns), file name

// lists declares the local index that is used to list pastes, notes, short links and uploads, and by [liveKeys].
var lists = &table.Derived{
	What: "the index for lists of pastes, notes, short links, keys and uploads", Format: 5, // format 2 added notes, 3 keys, 4 uploads, 5 counters
	Tables: []byte{tablePastes, tableNotes, tableLinks, tableKeys, tableLapsed}, Row: listIndexRow,
	Ranges: expiringKeys, Key: uploadListKeyOf, Counters: accountCounters,
}

// listedBytes is the size of a value in the index that lists pastes, notes and links, not counting the file name.
const listedBytes = 4 * 8

// Listed is one entry in a list of pastes, notes, short links or objects. ID and Filename are valid
// only until the callback that receives the entry returns.
type Listed struct {
	ID       []byte
	Expires  int64  // Unix milliseconds; math.MaxInt64: never
	Size     int64  // bytes of a paste or note
	Uses     int64  // views of a paste or note, or clicks on a short link
	Filename []byte // title of a note; title and target of a short link
	Modified int64  // of an object, in Unix milliseconds
}

func listIndexPrefix(letter byte, account string) keyBuilder {
	return append(make(keyBuilder, 0, 128), table.DerivedPrefix...).byte(letter).str(account)
}

// listIndexRow returns the row of the index for a record of one of the tables in lists.Tables. The key is
// nil for records that are in no list: pastes without an owner, and notes without content.
func listIndexRow(letter byte, record []byte) (k, v []byte) {
	switch letter {
	case tableKeys:
		return liveKeyRow(table.Decode[Key](nil, record)), nil
	case tableLapsed:
		l := table.Decode[lapsedUpload](nil, record)
		return uploadListKey(uploadRef(l.CID, l.Account), l.Ref.Expires, tableLapsed), nil
	case tableLinks:
		l := table.Decode[Link](nil, record)
		k = listIndexPrefix(letter, l.Account).timeDesc(l.Created).u64(^l.Index).str(l.ID)
		return k, encodeListValue(l.Expires, 0, l.Clicks, destinationKey(l.Destination)[1:], l.Title+" "+l.Destination)
	case tableNotes:
		if n := table.Decode[Note](nil, record); n.HasContent() {
			k = listIndexPrefix(letter, n.Account).timeDesc(n.Created).u64(0).str(n.Hash)
			return k, encodeListValue(n.Expires, n.CID.Size(), n.Views, key(tableBlobs).cid(n.CID)[1:], n.Title)
		}
	case tablePastes:
		if p := table.Decode[Paste](nil, record); p.Account != anonymous {
			k = listIndexPrefix(letter, p.Account).timeDesc(p.Created).u64(^p.Index).str(p.ID)
			return k, encodeListValue(p.Expires, p.CID.Size(), p.Views, key(tableBlobs).cid(p.CID)[1:], p.Filename)
		}
	}
	return nil, nil
}

// encodeListValue encodes the value of a row of the list index. `content` is the key by which the item can
// be taken down: the CID of a paste or note, or the hash of a short link's destination.
func encodeListValue(expires, size, uses int64, content []byte, filename string) []byte {
	expires = cmp.Or(expires, never)
	v := make([]byte, 0, listedBytes+len(filename))
	for _, n := range []uint64{uint64(expires), uint64(size), uint64(uses), takedownChecksum(content)} {
		v = binary.BigEndian.AppendUint64(v, n)
	}
	return append(v, filename...)
}

var takedownTable = crc64.MakeTable(crc64.ECMA)

// takedownChecksum returns a 64-bit checksum of a CID, or of the hash of a link's destination. Listings compare these
// checksums to find the entries that may have been taken down.
func takedownChecksum(content []byte) uint64 { return crc64.Checksum(content, takedownTable) }

// ListPastes calls each for every paste of an account, newest first. It leaves out pastes that have
// expired at the time now, in Unix milliseconds, or are taken down.
func (f *FSM) ListPastes(account string, now int64, each func(Listed)) error {
	return f.scanList("ListPastes", listIndexPrefix(tablePastes, account), now, each, func(r table.Reader, id string) bool {
		_, found := readPaste(r, id, now)
		return found
	})
}

// ListLinks is like ListPastes, for short links.
func (f *FSM) ListLinks(account string, now int64, each func(Listed)) error {
	return f.scanList("ListLinks", listIndexPrefix(tableLinks, account), now, each, func(r table.Reader, id string) bool {
		_, found := readLink(r, id, now)
		return found
	})
}

// ListNotes is like ListPastes, for notes with content.
func (f *FSM) ListNotes(account string, now int64, each func(Listed)) error {
	return f.scanList("ListNotes", listIndexPrefix(tableNotes, account), now, each, func(r table.Reader, id string) bool {
		n, found := readNote(r, id)
		return found && n.HasContent()
	})
}

func (f *FSM) scanList(op string, prefix []byte, now int64, each func(Listed), find func(r table.Reader, id string) bool) error {
	return f.viewSnapshot(op, func(r table.Reader) {
		takenDown := takedownChecksums(r)
		table.Scan(r, prefix, func(k, v []byte) bool {
			if len(v) < listedBytes {
				table.AbortDamaged("key %x", k)
			}
			number := func(i int) int64 { return int64(binary.BigEndian.Uint64(v[8*i:])) }
			l := Listed{ID: listedID(k, prefix), Expires: number(0), Size: number(1), Uses: number(2), Filename: v[listedBytes:]}
			if l.Expires <= now {
				return true
			}
			tag := uint64(number(3))
			shown, some := takenDown[tag]
			if some && shown == nil { // not known yet: the takedown may have been lifted
				shown = new(find(r, string(l.ID)))
				takenDown[tag] = shown
			}
			if !some || *shown {
				each(l)
			}
			return true
		})
	})
}

// listedID returns the id in a key of the list index.
func listedID(k, prefix []byte) []byte {
	if len(k) <= len(prefix)+2*8 {
		table.AbortDamaged("key %x", k)
	}
	return k[len(prefix)+2*8 : len(k)-1]
}

// takedownChecksums returns a map with one key, a checksum from takedownChecksum, for each CID or link target that was
// ever taken down. The values are nil; the caller uses them to cache whether the takedown was lifted.
func takedownChecksums(r table.Reader) map[uint64]*bool {
	tags := map[uint64]*bool{}
	table.Scan(r, []byte{tableTakedowns}, func(k, _ []byte) bool {
		if len(k) < 1+8 {
			table.AbortDamaged("key %x", k)
		}
		tags[takedownChecksum(k[1+8:])] = nil
		return true
	})
	return tags
}

// checkListIndex checks that the local list index matches the records.
func (c *check) checkListIndex() {
	if !lists.IsUpToDate(c.r) {
		return // the node will build it
	}
	want := 0
	for _, letter := range lists.Tables {
		c.scanTable(letter, func(k, record []byte) {
			if at, v := listIndexRow(letter, record); at != nil {
				want++
				c.expectRow(at, v, "entry of %s in the index for lists", printableID(string(bytes.TrimSuffix(k[1:], []byte{0}))))
			}
		})
	}
	for _, span := range lists.Ranges {
		table.ScanRange(c.r, []byte(span.From), []byte(span.To), func(k, _ []byte) bool {
			if at := lists.Key(k); at != nil {
				want++
				c.expectRow(at, nil, "entry of %x in the index for lists", k)
			}
			return true
		})
	}
	got := -1 // do not count the one row whose key is the bare prefix
	table.ScanRange(c.r, table.DerivedPrefix, table.CounterPrefix, func(_, _ []byte) bool {
		got++
		return true
	})
	if got != want {
		c.reportProblem("the index for lists has %d entries, want %d", got, want)
	}
	if !lists.Counters.MatchRecords(c.r) {
		c.reportProblem("the counters in the index for lists do not match the records")
	}
}
