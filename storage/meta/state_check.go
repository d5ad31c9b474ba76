package meta

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ringbin/storage"
	"ringbin/storage/table"
)

// CheckEntry returns an error of KindCorrupt if Apply could not read the data of
// a log entry.
func CheckEntry(data []byte) error {
	_, commands, err := table.DecodeEntry(data)
	if err != nil {
		return storage.E("meta.CheckEntry", storage.KindCorrupt, err)
	}
	for _, c := range commands {
		if _, err := decodeCommand(c); err != nil {
			return storage.E("meta.CheckEntry", storage.KindCorrupt, err)
		}
	}
	return nil
}

// checkProblemsMax is the most problems that one Check reports. More problems mean that the whole
// database is damaged, so listing single records would not help.
const checkProblemsMax = 1000

var errTooManyProblems = errors.New("too many problems")

// check holds the state of one run of [FSM.Check], the consistency check of the metadata.
type check struct {
	r        table.Reader
	reported int
	problem  func(string)

	rows map[byte]int64 // rows in each table
	refs map[storage.CID]int64

	waiting map[string]bool // rows of tableDue, without their times
	objects objectCheck

	deletedAccounts int64 // rows of tableAccounts that Counts omits
}

// Check compares each table with its hash, each index with its records, and the ledger with the
// balances. Unlike Audit it continues after a problem. It passes each problem as one line to the
// callback, and still returns nil. It returns KindCorrupt if it cannot continue to read, and
// KindUnavailable when ctx ends.
func (f *FSM) Check(ctx context.Context, problem func(string)) error {
	const op = "meta.Check"
	err := f.db.ViewSnapshot(func(r table.Reader) {
		c := &check{r: r, problem: problem, refs: map[storage.CID]int64{}}
		for _, step := range []func(){
			c.checkHashes, c.loadScheduledRemovals, c.checkAccounts, c.checkReferences, c.checkBlobs, c.checkForms, c.checkLedger, c.checkStoredResults, c.checkMembers, c.checkCounts,
			c.checkPastes, c.checkListIndex, c.checkClicks, c.checkRemovals, c.checkBucketObjects, c.checkDeclaredTables, c.checkVersions, c.checkBinAccounts,
			c.checkNotes, c.checkTokens, c.checkAccountNumbers, c.checkReports, c.checkUploads, c.checkStoredS3Results, c.checkEvents, c.checkFilenames,
			c.checkDisplaced,
		} {
			table.AbortOnError(ctx.Err())
			c.runAndReportDamage(step)
			if c.rows == nil { // the first step could not read all rows, and the others rely on its counts
				return
			}
		}
	})
	switch {
	case err == nil || errors.Is(err, errTooManyProblems):
		return nil
	case ctx.Err() != nil:
		return storage.E(op, storage.KindUnavailable, err)
	}
	return storage.E(op, storage.KindCorrupt, err)
}

// reportProblem reports a problem. After checkProblemsMax problems it ends the check.
func (c *check) reportProblem(format string, args ...any) {
	if c.reported++; c.reported > checkProblemsMax {
		c.problem(fmt.Sprintf("metadata: more than %d problems, further ones are not listed", checkProblemsMax))
		table.AbortOnError(errTooManyProblems)
	}
	c.problem("metadata: " + fmt.Sprintf(format, args...))
}

// runAndReportDamage calls `visit`. If that finds damaged data, runAndReportDamage reports the problem and the check
// continues.
func (c *check) runAndReportDamage(visit func()) {
	if err := table.Try(visit); errors.Is(err, table.ErrDamaged) {
		c.reportProblem("%v", err)
	} else {
		table.AbortOnError(err)
	}
}

// expectRow reports a problem if a key is missing or does not have the expected value. If
// value is nil, expectRow only checks that the key exists.
func (c *check) expectRow(k, value []byte, format string, args ...any) {
	v, found := table.Value(c.r, k)
	switch {
	case !found:
		c.reportProblem("%s is missing", fmt.Sprintf(format, args...))
	case value != nil && !bytes.Equal(v, value):
		c.reportProblem("%s names another one", fmt.Sprintf(format, args...))
	}
}

// expectRowCount reports a problem unless a table has `want` rows. The caller has already checked that
// every required row exists, so a different number means surplus rows.
func (c *check) expectRowCount(letter byte, want int64, what string) {
	if got := c.rows[letter]; got != want {
		c.reportProblem("%s has %d rows, want %d", what, got, want)
	}
}

// checkHashes recomputes the hash of each table and counts its rows.
func (c *check) checkHashes() {
	var wrong []byte
	c.rows, wrong = table.Rehash(c.r, func() error { return nil })
	for _, letter := range wrong {
		c.reportProblem("table 0x%02x does not match its hash", letter)
	}
}

// scanTable calls `visit` for each row of a table. It reports and skips a damaged row.
func (c *check) scanTable(letter byte, visit func(k, v []byte)) {
	table.Scan(c.r, []byte{letter}, func(k, v []byte) bool {
		c.runAndReportDamage(func() { visit(k, v) })
		return true
	})
}

// forEachRecord is like check.scanTable, but decodes each row into a record of type T.
func forEachRecord[T any](c *check, letter byte, visit func(k []byte, v T)) {
	c.scanTable(letter, func(k, v []byte) { visit(k, table.Decode[T](k, v)) })
}

func (c *check) checkDeclaredTables() {
	for _, d := range declaredRecords {
		d.check(c)
	}
}

func (c *check) checkAccounts() {
	var n int64
	forEachRecord(c, tableAccounts, func(_ []byte, a Account) {
		c.checkDeletion(a)
		if a.Email == "" {
			return
		}
		n++
		c.expectRow(emailKey(a.Email), []byte(a.ID), "the address of account %s", a.ID)
	})
	c.expectRowCount(tableEmails, n, "the index of addresses")
}

func (c *check) checkReferences() {
	rows := map[byte]int64{tableRenewalsWaiting: c.checkLapsedUploads()}
	must := func(id refID, indexes [][]byte) {
		for _, index := range indexes {
			rows[index[0]]++
			c.expectRow(index, nil, "row of index %s for the reference of %q to %s", refIndexNames[index[0]], id.holder, id.cid)
		}
	}
	forEachRecord(c, tableRefs, func(k []byte, r refRecord) {
		id := splitRefID(k[1:])
		c.refs[id.cid]++
		must(id, id.indexKeys(r))
		must(id, id.contentIndexKeys(r))
		c.checkHolder(id)
	})
	forEachRecord(c, tableBlobs, func(k []byte, b blobRecord) {
		cid, err := storage.CIDFromBinary(k[1:])
		if err != nil || b.Only.Kind == 0 {
			return // check.checkBlobs reports an invalid key
		}
		id := b.Only.id(cid)
		c.refs[cid]++
		c.rows[tableRefs]++ // not a row of tableRefs, but Counts.References includes it
		must(id, id.indexKeys(b.Only.Ref))
		c.checkHolder(id)
	})
	for _, letter := range slices.Sorted(maps.Keys(refIndexNames)) {
		c.expectRowCount(letter, rows[letter], "index "+refIndexNames[letter])
	}
}

// expectReference reports a problem if the reference `id` is not stored. If r is not nil, the stored reference must
// also equal *r, ignoring the field Class.
func (c *check) expectReference(id refID, r *refRecord, format string, args ...any) {
	b, _ := readBlobRecord(c.r, id.cid)
	got, found := b.findReference(c.r, id)
	got.Class = classNone
	switch {
	case !found:
		c.reportProblem("%s is missing", fmt.Sprintf(format, args...))
		return
	case r != nil && got != *r:
		c.reportProblem("%s names another one", fmt.Sprintf(format, args...))
	}
}

// checkHolder reports a problem if the paste, bin, note or object to which a reference belongs
// does not exist or has other content.
func (c *check) checkHolder(id refID) {
	switch id.kind {
	case refPaste:
		c.expectRow(pasteKey(id.holder), nil, "paste %s, which holds a reference to %s", id.holder, id.cid)
		return
	case refBin:
		c.checkBinHolder(id)
		return
	case refNote:
		c.checkNoteHolder(id)
		return
	case refObject:
		c.checkObjectHolder(id)
	}
}

var refIndexNames = map[byte]string{
	tableRefsOf: "references by account", tableRefsUploaded: "references by upload",
	tableRefsExpiring: "references by expiry", tableExpiry: "expiry",
	tableRenewals: "renewals", tableRenewalsWaiting: "waiting renewals",
}

func (c *check) checkBlobs() {
	var unreferenced, condemned, deleted int64
	forEachRecord(c, tableBlobs, func(k []byte, b blobRecord) {
		cid, err := storage.CIDFromBinary(k[1:])
		if err != nil {
			c.reportProblem("key %x: %v", k, err)
			return
		}
		got := c.refs[cid]
		delete(c.refs, cid)
		if got != b.References {
			c.reportProblem("%s counts %d references and has %d", cid, b.References, got)
			return
		}
		switch {
		case got == 0 && b.Unreferenced == 0 && b.Condemned == 0:
			c.reportProblem("%s has no reference, and its removal is not scheduled", cid)
			return
		case got > 0 && b.Unreferenced != 0 && !b.Blocked:
			c.reportProblem("%s has %d references and is unreferenced since %d", cid, got, b.Unreferenced)
			return
		case b.Deleted.Class != classNone && (got > 0 || b.Unreferenced == 0):
			c.reportProblem("%s counts as deleted by account %q, and does not wait for its Condemn", cid, b.Deleted.Account)
			return
		}
		if b.Deleted.Index != 0 {
			deleted++
			c.expectRow(b.Deleted.indexKey(cid), nil, "row of deleted blobs by account for %s", cid)
		}
		for _, q := range []struct {
			table byte
			since int64
			count *int64
			what  string
		}{{tableUnreferenced, b.Unreferenced, &unreferenced, "unreferenced blobs"}, {tableCondemned, b.CondemnedAt, &condemned, "condemned blobs"}} {
			if q.since == 0 {
				continue
			}
			*q.count++
			c.expectRow(key(q.table).time(q.since).cid(cid), nil, "row of %s for %s", q.what, cid)
		}
	})
	for _, cid := range slices.SortedFunc(maps.Keys(c.refs), storage.CID.Compare) {
		c.reportProblem("reference to %s, which the catalogue does not have", cid)
	}
	c.expectRowCount(tableUnreferenced, unreferenced, "the queue of unreferenced blobs")
	c.expectRowCount(tableCondemned, condemned, "the queue of condemned blobs")
	c.expectRowCount(tableDeletedOf, deleted, "the index of deleted blobs by account")
}

// checkLedger checks the ledger's indexes, and runs the steps of [FSM.Audit]: balances and counters must
// match their records, and debits must equal credits.
func (c *check) checkLedger() {
	var sides, deposits int64
	forEachRecord(c, tableEntries, func(_ []byte, e Entry) {
		if e.isPayment() {
			deposits++
		}
		for _, side := range []string{e.Debit, e.Credit} {
			if id, ok := strings.CutPrefix(side, customerLedgerAccount("")); ok {
				sides++
				c.expectRow(key(tableAccounts).str(id), nil, "account %s of ledger entry %s", id, e.ID)
			}
		}
	})
	c.expectRowCount(tableEntriesOf, sides, "the index of ledger entries by account")
	c.expectRowCount(tableDeposits, deposits, "the index of deposits")
	table.Scan(c.r, []byte{tableEntriesOf}, func(_, v []byte) bool {
		c.expectRow(key(tableEntries).str(string(v)), nil, "ledger entry %s of an account's history", v)
		return true
	})
	a := newAudit()
	if problem := table.Try(func() {
		for _, step := range a.steps() {
			step(c.r)
		}
	}); problem != nil {
		c.reportProblem("%v", problem)
		return
	}
	if a.report.DebitCents != a.report.CreditCents {
		c.reportProblem("debits are %d cents, credits %d", a.report.DebitCents, a.report.CreditCents)
	}
}

// checkStoredResults checks the command results that are stored for retries. Each must be indexed by its request id,
// and each result under an Idempotency-Key must be in the index that expires it.
func (c *check) checkStoredResults() {
	var requests int64
	table.Scan(c.r, []byte{tableResults}, func(k, v []byte) bool {
		_, results := table.DecodeResults(v)
		if len(k) != 1+8 {
			table.AbortDamaged("answers %x", k)
		}
		for i, a := range results {
			requests++
			at := table.ResultPosition{Index: binary.BigEndian.Uint64(k[1:]), N: uint32(i)}
			c.expectRow(requestKey(a.ID), at.Bytes(), "request %x, which has an answer", a.ID)
		}
		return true
	})
	forEachRecord(c, tableIdem, func(k []byte, s storedResult) {
		c.expectRow(key(tableIdemAge).time(s.Forget).raw(k[1:]), nil, "the age of Idempotency-Key %x", k[1:])
	})
	c.expectRowCount(tableRequests, requests, "the index of requests by id")
	c.expectRowCount(tableIdemAge, c.rows[tableIdem], "the index of Idempotency-Keys by age")
}

// checkMembers checks that no member of the cluster is also marked as removed, and that the placement rings are valid.
func (c *check) checkMembers() {
	forEachRecord(c, tableNodes, func(_ []byte, n Node) {
		_, gone := table.Get[int64](c.r, key(tableRemoved).str(string(n.ID)))
		if gone {
			c.reportProblem("node %s is a member, and was removed", n.ID)
		}
	})

	validateCurrent := (*storage.Ring).Validate
	if status, _ := table.Get[ringStatus](c.r, singletonKey(singleRingStatus)); status.Mixed {
		validateCurrent = (*storage.Ring).ValidatePlaces
	}
	c.checkRing(singleRing, validateCurrent)
	c.checkRing(singleNextRing, (*storage.Ring).Validate)
}

func (c *check) checkRing(name string, validate func(*storage.Ring) error) {
	if r, ok := table.Get[storage.Ring](c.r, singletonKey(name)); ok {
		if err := validate(&r); err != nil {
			c.reportProblem("%s: %v", name, err)
		}
	}
}

func (c *check) checkCounts() {
	counts, _ := table.Get[Counts](c.r, singletonKey(singleCounts))
	for _, t := range []struct {
		what  string
		count int64
		table byte
	}{
		{"accounts", counts.Accounts + c.deletedAccounts, tableAccounts},
		{"references", counts.References, tableRefs},
		{"ledger entries", counts.Entries, tableEntries},
		{"blobs", counts.Blobs, tableBlobs},
		{"pastes", counts.Pastes, tablePastes},
		{"notes", counts.Notes, tableNotes},
		{"objects", counts.Objects, tableObjects},
	} {
		if got := c.rows[t.table]; got != t.count {
			c.reportProblem("%d %s are counted and %d there", t.count, t.what, got)
		}
	}
}
