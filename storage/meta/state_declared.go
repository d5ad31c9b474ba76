package meta

import (
	"encoding/hex"
	"strings"
	"unicode"

	"ringbin/storage/table"
)

// records describes how the records of one type are stored, counted and expired. To add a type, define its table byte
// in state_tables.go, declare a records value, and list that value in declaredRecords. If the records expire, also add
// an due constant. If they are counted, add a field to [Counts].
type records[T any] struct {
	table.Table[T]

	count   func(*Counts) *int64 // nil: they are not counted
	removal byte                 // kind of their removal in tableDue; 0: they do not expire
	expiry  func(T) int64        // when a record expires; 0: never

	removed    func(*tx, T)    // cleans up after a record was removed; may be nil
	extraCheck func(*check, T) // runs further checks on a record; may be nil
}

// declared is the non-generic interface of records[T]. It lets expiry and consistency checks
// treat all record types alike.
type declared interface {
	dueKind() byte
	remove(t *tx, id string)
	existsWithExpiry(r table.Reader, at int64, id string) bool
	check(c *check)
}

// declaredRecords lists every record type that is described by a records[T] value.
var declaredRecords = []declared{
	keys, keyRequests, sessions, identities, links, bins, collections, schemaDocs, buckets, bucketTexts, webhooks, activities, purges, keptQuotas,
	groups, memberships, digests,
}

// recordTypeForRemovalKind returns the record type whose scheduled removals are of the kind `kind`, an due constant. It
// returns nil if there is none.
func recordTypeForRemovalKind(kind byte) declared {
	for _, d := range declaredRecords {
		if d.dueKind() == kind {
			return d
		}
	}
	return nil
}

func declareTable[T any](d records[T]) *records[T] {
	if rows := d.Rows; d.removal != 0 {
		d.Rows = func(v T) []table.Row {
			if at := d.expiry(v); at != 0 {
				return append(rows(v), table.Row{Key: scheduledRemovalKey(at, d.removal, []byte(d.ID(v)))})
			}
			return rows(v)
		}
	}
	return &d
}

func (d *records[T]) dueKind() byte { return d.removal }

// put stores a record, replacing any record with the same id.
func (d *records[T]) put(t *tx, v T) {
	if d.Set(t, v) && d.count != nil {
		*d.count(&t.counts)++
	}
}

// remove removes a record that must exist.
func (d *records[T]) remove(t *tx, id string) {
	v := d.Delete(t, id)
	if d.count != nil {
		*d.count(&t.counts)--
	}
	if d.removed != nil {
		d.removed(t, v)
	}
}

// existsWithExpiry reports whether the record with this id exists and expires exactly at the time `at`.
func (d *records[T]) existsWithExpiry(r table.Reader, at int64, id string) bool {
	v, ok := d.Get(r, id)
	return ok && d.expiry(v) == at
}

// check verifies the index rows and scheduled removal of each record, and the number of records in [Counts].
func (d *records[T]) check(c *check) {
	indexed := map[byte]int64{}
	forEachRecord(c, d.Letter, func(_ []byte, v T) {
		for _, row := range d.Rows(v) {
			letter := row.Key[0]
			indexed[letter]++
			if letter == tableDue {
				c.expectRow(row.Key, row.Value, "the end of %s %s", d.Name, printableID(d.ID(v)))
				continue
			}
			c.expectRow(row.Key, row.Value, "the row of %s %s in the index of %s", d.Name, printableID(d.ID(v)), d.Indexes[letter])
		}
		if d.extraCheck != nil {
			d.extraCheck(c, v)
		}
	})
	for letter, what := range d.Indexes {
		c.expectRowCount(letter, indexed[letter], "the index of "+what)
	}
	if d.count != nil {
		counts, _ := table.Get[Counts](c.r, singletonKey(singleCounts))
		if n := *d.count(&counts); n != c.rows[d.Letter] {
			c.reportProblem("%d records of the type %s are counted and %d there", n, d.Name, c.rows[d.Letter])
		}
	}
}

// accountIndexRow returns the index row that lists the record `id` under its account. `letter` identifies the index
// table.
func accountIndexRow(letter byte, account, id string) []table.Row {
	return []table.Row{{Key: key(letter).str(account).str(id)}}
}

// printableID returns an id in printable form for messages. Binary ids, such as hashes, are shown in hexadecimal.
func printableID(id string) string {
	if strings.ContainsFunc(id, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return hex.EncodeToString([]byte(id))
	}
	return id
}
