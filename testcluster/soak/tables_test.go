package soak

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"ringbin/testcluster/client"
)

// The tables of the replicated state that keep rows for ever by design. The numbers are those of
// storage/meta/state_tables.go, and are part of the stored format.
const (
	tableEntries   = 0x0c
	tableEntriesOf = 0x0d
	tableDeposits  = 0x0e
	tableRemoved   = 0x14
	tableIssued    = 0x34
	tableNotes     = 0x50
	tableNoteCodes = 0x51
)

const tableBlobs = 0x0b

// keptForEver describes the tables that keep rows for ever.
var keptForEver = map[byte]string{
	tableEntries: "ledger entries", tableEntriesOf: "ledger entries by account", tableDeposits: "references of deposits",
	tableRemoved: "removed members", tableIssued: "ids that were issued", tableNotes: "burned pastes", tableNoteCodes: "codes of burned pastes",
}

// census has the size of each table of the replicated state, by the first byte of its keys.
type census map[byte]tableSize

type tableSize struct{ rows, bytes int }

// takeCensus downloads a snapshot of the replicated state, as a backup does, and counts its rows.
func takeCensus(operator *client.Client) (census, error) {
	a, err := operator.Do(http.MethodGet, "/api/admin/backup/snapshot", nil, nil)
	if err != nil || a.Status != http.StatusOK {
		return nil, fmt.Errorf("snapshot: %w %d %.200s", err, a.Status, a.Body)
	}
	_, rest, _ := bytes.Cut(a.Body, []byte("\n")) // the format is described in storage/table/snapshot.go
	next := func() (field []byte, ok bool) {
		length, n := binary.Uvarint(rest)
		if n <= 0 || length > uint64(len(rest)-n) {
			return nil, false
		}
		field, rest = rest[n:][:length], rest[n:][length:]
		return field, true
	}
	c := census{}
	for {
		key, keyOK := next()
		if keyOK && len(key) == 0 {
			return c, nil
		}
		value, valueOK := next()
		if !keyOK || !valueOK {
			return nil, errors.New("the snapshot ends in the middle of a row")
		}
		c[key[0]] = tableSize{c[key[0]].rows + 1, c[key[0]].bytes + len(key) + len(value)}
	}
}

// sizes returns the total size of the tables that are kept for ever, and of all others.
func (c census) sizes() (kept, others tableSize) {
	for table, size := range c {
		sum := &others
		if keptForEver[table] != "" {
			sum = &kept
		}
		sum.rows, sum.bytes = sum.rows+size.rows, sum.bytes+size.bytes
	}
	return kept, others
}

// strayRows is the allowance of each table for accounts, keys and members, and for the few items that a retried
// request has created twice.
const strayRows = 50

// contentTables are the tables with rows for each permanent object or content: references, expiries, blobs and objects.
var contentTables = []byte{0x06, 0x07, 0x08, 0x09, 0x0a, tableBlobs, 0x72}

// leftovers describes the tables that have more rows than an idle cluster needs for `permanent` contents.
// The argument `kept` has the most rows that the clients can have caused in each table of keptForEver.
func (c census) leftovers(permanent int, kept map[byte]int) (found []string) {
	for _, table := range slices.Sorted(maps.Keys(c)) {
		maximum := strayRows + kept[table]
		if slices.Contains(contentTables, table) {
			maximum += permanent
		}
		if c[table].rows > maximum {
			found = append(found, fmt.Sprintf("table %#02x has %d rows, want at most %d", table, c[table].rows, maximum))
		}
	}
	return found
}
