package meta

import (
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"

	"ringbin/storage"
	"ringbin/storage/table"
)

func problemsOf(t *testing.T, f *FSM) []string {
	t.Helper()
	var all []string
	if err := f.Check(t.Context(), func(p string) { all = append(all, p) }); err != nil {
		t.Fatal(err)
	}
	return all
}

// checkedWorld has a row in every table that Check reads.
func checkedWorld(t *testing.T) *world {
	t.Helper()
	w := newCluster(t)
	w.must(CreateKey{ID: "key", Account: "ann", API: "hashbin", Name: "k", Hash: [32]byte{1}, Days: 30})
	w.mustUpload(w.upload("ann", sized(1<<20, 1), 30))
	w.mustUpload(w.upload("ann", sized(5, 2), 30))
	w.must(w.paste("paste", "ann", sized(1<<20, 1)))
	w.must(w.link("link", "ann"))
	w.must(w.link("gone", "ann"))
	for _, id := range []string{"link", "gone"} {
		w.must(AddCounts{Clicks: []ClickCount{{
			ID: id, Day: epochDay(testStart), N: 2, Visitors: visitors(1, 2), Browsers: map[string]int64{"curl": 1, "Firefox": 1},
		}}})
	}
	w.must(DeleteLink{ID: "gone"}) // a sweep has yet to remove its clicks
	w.must(SetSalt{Day: epochDay(testStart), Salt: [32]byte{1}})
	w.must(w.request("bob@example.org", 1))
	return w
}

// TestCheckFindsWhatIsPlanted checks that Check reports nothing for a sound
// state, and each row that is missing.
func TestCheckFindsWhatIsPlanted(t *testing.T) {
	t.Parallel()
	if got := problemsOf(t, checkedWorld(t).f); len(got) != 0 {
		t.Fatalf("a good state has problems: %q", got)
	}
	for letter, want := range map[byte]string{
		tableAccounts: "account", tableEmails: "the address of account ann is missing", tableKeys: "the index of key hashes has 1 rows",
		tableKeyHashes: "the row of key key in the index of key hashes", tableKeysOf: "the row of key key in the index of keys by account", tableRefs: "references", tableRefsOf: "row of index references by account",
		tableRefsUploaded: "row of index references by upload", tableRefsExpiring: "row of index references by expiry", tableExpiry: "row of index expiry",
		tableBlobs: "which the catalogue does not have", tableEntries: "of an account's history is missing", tableEntriesOf: "the index of ledger entries by account",
		tableDeposits: "the index of deposits", tableRequests: ", which has an answer", tableResults: "the index of requests by id",
		tablePastes: "paste paste, which holds a reference", tablePastesOf: "paste paste among those of account", tableLinks: "account ann counts 1 pastes and 1 short links",
		tableLinksOf: "the row of short link link in the index of short links by account", tableClicks: "of a day that is not there",
		tableVisitors: "day 19675 of short link link counts 2 visitors and has 1", tablePending: "schedules the removal of a record that does not exist",
		tablePendingOf: "in the index of key requests by address is missing", tableDue: "the table of clicks has 6 rows, want 3",
	} {
		w := checkedWorld(t)
		// Remove a row behind the back of the state machine. Only its index, or the
		// record of an index, can reveal that.
		w.poke(func(tx *tx) {
			// Skip rows that nothing refers to: those of a deleted link, and the
			// first blob, which would go with its only reference.
			tx.Del(rowOf(t, tx, letter, map[byte]int{tableBlobs: 1, tableClicks: 3, tableVisitors: 2}[letter]))
		})
		if all := strings.Join(problemsOf(t, w.f), "\n"); !strings.Contains(all, want) {
			t.Errorf("a row of table 0x%02x is gone; told:\n%s\nwant %s", letter, all, want)
		}
	}
}

// plantRef writes a reference that its holder does not have.
func plantRef(x *tx, id refID, r refRecord) {
	b, _ := readBlobRecord(x, id.cid)
	x.putRef(&b, id, r, nil)
	x.putBlob(id.cid, b)
}

// rowOf returns the key of the nth row in a table.
func rowOf(t *testing.T, tx *tx, letter byte, n int) []byte {
	t.Helper()
	all := table.Keys(tx, []byte{letter}, []byte{letter + 1}, n+1)
	if len(all) <= n {
		t.Fatalf("table 0x%02x has no row", letter)
	}
	return all[n]
}

// TestCheckFindsWhatDisagrees checks that Check reports a paste, a short link or
// a key request that disagrees with other records.
func TestCheckFindsWhatDisagrees(t *testing.T) {
	t.Parallel()
	today := epochDay(testStart)
	v := visitor(9)
	for want, plant := range map[string]func(*tx){
		"the reference of paste paste names another one": func(x *tx) {
			p, _ := x.findLivePaste("paste")
			p.Expires = 0
			table.Put(x, pasteKey(p.ID), p)
		},
		"the reference of paste other is missing": func(x *tx) {
			p, _ := x.findLivePaste("paste")
			p.ID = "other"
			table.Put(x, pasteKey(p.ID), p)
		},
		"the id of paste paste among those issued is missing": func(x *tx) { x.Del(key(tableIssued).str("paste")) },
		"account eve of paste paste is missing": func(x *tx) {
			p, _ := x.findLivePaste("paste")
			p.Account = "eve"
			table.Put(x, pasteKey(p.ID), p)
		},
		"the index of pastes by account has 2 rows, want 1":      func(x *tx) { x.Set(key(tablePastesOf).str("ann").timeDesc(1).str("x"), nil) },
		"the index of short links by account has 2 rows, want 1": func(x *tx) { x.Set(key(tableLinksOf).str("ann").timeDesc(1).str("x"), nil) },
		"the end of short link link is missing":                  func(x *tx) { x.cancelRemoval(testStart+dayMillis, dueLink, []byte("link")) },
		"short link link counts 3 clicks, its days 2": func(x *tx) {
			l, _ := x.findLiveLink("link")
			l.Clicks++
			table.Put(x, linkKey(l.ID), l)
		},
		"day 19675 of short link link counts 2 visitors and has 3": func(x *tx) {
			x.Set(key(tableVisitors).day(today).str("link").raw(v[:]), nil)
		},
		"day 19676 of short link link, which has visitors is missing": func(x *tx) {
			x.Set(key(tableVisitors).day(today+1).str("link").raw(v[:]), nil)
		},
		"the end of a day with visitors is missing": func(x *tx) { x.cancelRemoval(visitorErasureTime(today), dueDay, dayID(today)) },
		"the end of a day with a salt is missing":   func(x *tx) { table.Put(x, saltKey(today+1), Salt{Day: today + 1}) },
		"counts 2 names of sort b and has 3": func(x *tx) {
			table.Put(x, linkDayKey("link", today).byte(nameBrowser).raw([]byte("w3m")), int64(1))
		},
		"short link link: state can't be read":   func(x *tx) { table.Put(x, linkDayKey("link", today).byte('?').raw([]byte("w3m")), int64(1)) },
		"the table of clicks has 7 rows, want 6": func(x *tx) { table.Put(x, linkDayKey("never", today), dayRecord{}) },
		"the end of key request 01": func(x *tx) {
			token := [32]byte{1}
			x.cancelRemoval(testStart+dayMillis, dueKeyRequest, token[:])
		},
		"the index of key requests by address has 2 rows":       func(x *tx) { x.Set(pendingRequestsPrefix("x"), nil) },
		"schedules the removal of a record that does not exist": func(x *tx) { x.scheduleRemoval(testStart, dueLink, []byte("link")) },
		"0 pastes are counted and 1 there": func(x *tx) {
			x.counts.Pastes--
			table.Put(x, singletonKey(singleCounts), x.counts)
			x.storeClockAndCounts()
		},
		"account ann counts 2 pastes and 1 short links, and has 1 and 1": func(x *tx) {
			a, _ := x.getAccount("ann")
			a.Pastes++
			x.putAccount(a)
		},
	} {
		w := checkedWorld(t)
		w.poke(plant)
		if all := strings.Join(problemsOf(t, w.f), "\n"); !strings.Contains(all, want) {
			t.Errorf("told:\n%s\nwant %s", all, want)
		}
	}
}

// TestAuditOfPastes checks that an audit stops at a wrong account, reference or
// paste.
func TestAuditOfPastes(t *testing.T) {
	t.Parallel()
	for name, plant := range map[string]func(*tx){
		"no paste": func(x *tx) { x.Del(pasteKey("paste")) },
		"pastes counted": func(x *tx) {
			a, _ := x.getAccount("ann")
			a.Pastes++
			x.putAccount(a)
		},
		"links counted": func(x *tx) {
			a, _ := x.getAccount("ann")
			a.Links--
			x.putAccount(a)
		},
		"owner changed": func(x *tx) {
			p, _ := x.findLivePaste("paste")
			p.Account = anonymous
			table.Put(x, pasteKey(p.ID), p)
		},
	} {
		w := checkedWorld(t)
		if _, err := w.f.Audit(t.Context()); err != nil {
			t.Fatal(err)
		}
		w.poke(plant)
		if _, err := w.f.Audit(t.Context()); storage.KindOf(err) != storage.KindCorrupt {
			t.Errorf("%s: the audit finds %v", name, err)
		}
	}
}

// TestCheckFindsChangedValues checks that Check names the table whose rows do not
// match its hash.
func TestCheckFindsChangedValues(t *testing.T) {
	t.Parallel()
	w := checkedWorld(t)
	k := key(tableAccounts).str("ann")
	a := w.account("ann")
	a.BalanceCents++
	changed, err := table.Marshal(a)
	if err != nil {
		t.Fatal(err)
	}
	if err := w.f.db.Pebble().Set(k, changed, pebble.NoSync); err != nil {
		t.Fatal(err)
	}
	all := strings.Join(problemsOf(t, w.f), "\n")
	for _, want := range []string{"table 0x01 does not match its hash", "account ann has"} {
		if !strings.Contains(all, want) {
			t.Errorf("told:\n%s\nwant %s", all, want)
		}
	}
}

// TestReadOnly checks that opening metadata with ReadOnly does not change it.
func TestReadOnly(t *testing.T) {
	t.Parallel()
	w := checkedWorld(t)
	before := stateHash(t, w.f)
	if err := w.f.CopyTo("elsewhere"); err != nil {
		t.Fatal(err)
	}
	o := w.f.opts
	o.ReadOnly = true
	f, err := Open("elsewhere", o)
	if err != nil {
		t.Fatal(err)
	}
	equal(t, "state hash", stateHash(t, f), before)
	if got := problemsOf(t, f); len(got) != 0 {
		t.Errorf("problems: %q", got)
	}
	if err := f.Close(); err != nil {
		t.Error(err)
	}
	if _, err := Open("nowhere", o); err == nil {
		t.Error("metadata that is not there opens")
	}
}
