package meta

import (
	"bytes"
	"strings"
	"testing"

	"ringbin/storage"
	"ringbin/storage/table"
	"ringbin/testcluster/testenv"
)

// binWorld has a row in every table of JSONBin, and rows that wait for a sweep.
func binWorld(t *testing.T) (w *world, bin, gone Bin) {
	t.Helper()
	w = newCluster(t)
	w.must(SetMasterKey{Account: "ann", Random: w.random(), Hash: secret(1)})
	w.must(w.newAccessKey(2))
	kept, left := w.collection("kept"), w.collection("left")
	doc := w.schemaDoc(1)
	w.must(AttachSchema{Account: "ann", Collection: kept.ID, SchemaDoc: doc.ID})
	fill := func(collection string) string {
		c := w.newBin(2)
		if c.Collection = collection; collection == kept.ID {
			c.SchemaDoc, c.SchemaRevision = doc.ID, 1
		}
		id := mustBe[Bin](w, c).ID
		for n := range byte(2) {
			u := w.update(id, 3+n)
			u.Versioning, u.SchemaDoc, u.SchemaRevision = new(true), c.SchemaDoc, c.SchemaRevision
			w.must(u)
		}
		return id
	}
	bin, gone = w.bin(fill(kept.ID)), w.bin(fill(left.ID))
	fill(left.ID)
	w.must(ClearVersions{ID: gone.ID})
	w.must(DeleteCollection{Account: "ann", ID: left.ID})
	return w, bin, gone
}

func reportOf(t *testing.T, w *world) string {
	t.Helper()
	return strings.Join(problemsOf(t, w.f), "\n")
}

// TestCheckFindsMissingBinRows checks that Check reports each missing row of
// JSONBin.
func TestCheckFindsMissingBinRows(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	good, _, _ := binWorld(t)
	good.sound(t)
	for letter, want := range map[byte]string{
		tableBins: "the index of bins by collection has", tableBinsOf: "in the index of bins by collection is missing", tableBinVersions: "has not 2 versions",
		tableBinAccounts: "JSONBin's record of account ann", tableCollections: "which is not there", tableCollectionsOf: "in the index of collections by account",
		tableSchemaDocs: "schema doc", tableRefs: "the reference of", tableKeysOf: "in the index of keys by account", tableDue: "is not scheduled",
	} {
		var rows [][]byte
		for k := range good.content() {
			if k[0] == letter {
				rows = append(rows, []byte(k))
			}
		}
		if len(rows) == 0 {
			t.Errorf("table 0x%02x has no row", letter)
		}
		all := ""
		for _, row := range rows {
			w, _, _ := binWorld(t)
			w.poke(func(x *tx) { x.Del(row) })
			problems := reportOf(t, w)
			if problems == "" {
				t.Errorf("row %x is gone, and nothing is told", row)
			}
			all += problems + "\n"
		}
		if !strings.Contains(all, want) {
			t.Errorf("rows of table 0x%02x are gone; told:\n%s\nwant %s", letter, all, want)
		}
	}
}

// TestCheckFindsWrongBins checks that Check reports records with wrong contents,
// and rows that nothing needs.
func TestCheckFindsWrongBins(t *testing.T) {
	t.Parallel()
	alter := func(change func(*Bin)) func(*tx, Bin, Bin) {
		return func(x *tx, b, _ Bin) {
			change(&b)
			table.Put(x, binKey(b.ID), b)
		}
	}
	for name, c := range map[string]struct {
		damage func(x *tx, b, gone Bin)
		want   string
	}{
		"one version too many": {alter(func(b *Bin) { b.Versions++ }), "has not 3 versions"},
		"one version unknown":  {alter(func(b *Bin) { b.Versions-- }), "does not belong to the bin, and its removal is not scheduled"},
		"a clearing":           {alter(func(b *Bin) { b.Clearings++ }), "does not belong to the bin"},
		"another base":         {alter(func(b *Bin) { b.Base = record(4) }), "the reference of"},
		"a base taken":         {alter(func(b *Bin) { b.BaseTakenDown = true }), "has a reference to"},
		"another collection":   {alter(func(b *Bin) { b.Collection = "x" }), "in the index of bins by collection"},
		"another account":      {alter(func(b *Bin) { b.Account = "bob" }), "account bob"},
		"another version's record": {func(x *tx, b, _ Bin) {
			table.Put(x, b.versionID(1).key(), versionRecord{CID: record(9)})
		}, "the reference of"},
		"a version of a bin that is not": {func(x *tx, b, _ Bin) {
			b.ID = "x"
			table.Put(x, b.versionID(1).key(), versionRecord{CID: record(9), TakenDown: true})
		}, "version 1 of bin x does not belong to the bin"},
		"a reference of nobody": {func(x *tx, _, _ Bin) {
			h := heldContent{kind: refBin, holder: "bx", account: "ann", cid: record(2)}
			plantRef(x, h.refID(), h.toRefRecord())
		}, `"bx" has a reference to`},
		"a reference for another account": {func(x *tx, b, _ Bin) {
			h := b.baseContent()
			h.account = "bob"
			table.Put(x, h.refID().key(), h.toRefRecord())
		}, "names another one"},
		"counts": {func(x *tx, _, _ Bin) {
			a := x.binAccount("ann")
			a.Bins++
			x.putBinAccount("ann", a)
		}, "account ann counts 4 bins"},
		"a collection that is there is gone": {func(x *tx, b, _ Bin) {
			a := x.binAccount("ann")
			a.Leaving = append(a.Leaving, b.Collection)
			x.putBinAccount("ann", a)
		}, "is noted as gone"},
		"the end of versions that are there": {func(x *tx, b, _ Bin) {
			x.scheduleRemoval(1, dueVersions, versionCleanupJobID(b.ID, b.Clearings))
		}, "schedules the removal of a record that does not exist"},
		"the end of a collection that is there": {func(x *tx, b, _ Bin) {
			x.scheduleRemoval(1, dueCollection, collectionCleanupJobID("ann", b.Collection))
		}, "schedules the removal of a record that does not exist"},
		"a schema doc of none": {func(x *tx, b, _ Bin) {
			modifyRecord(x, collectionKey(b.Collection), func(c *Collection) { c.SchemaDoc = "x" })
		}, "schema doc x of collection"},
	} {
		w, b, gone := binWorld(t)
		w.poke(func(x *tx) { c.damage(x, b, gone) })
		if all := reportOf(t, w); !strings.Contains(all, c.want) {
			t.Errorf("%s; told:\n%s\nwant %s", name, all, c.want)
		}
	}
}

// TestAuditOfBins checks that an audit finds accounts with wrong counters.
func TestAuditOfBins(t *testing.T) {
	t.Parallel()
	for _, change := range []func(*binAccount){
		func(a *binAccount) { a.Bins-- }, func(a *binAccount) { a.Collections++ }, func(a *binAccount) { a.SchemaDocs++ },
	} {
		w, _, _ := binWorld(t)
		w.poke(func(x *tx) {
			a := x.binAccount("ann")
			change(&a)
			x.putBinAccount("ann", a)
		})
		if _, err := w.f.Audit(t.Context()); storage.KindOf(err) != storage.KindCorrupt {
			t.Error(err)
		}
	}
}

// TestBinSnapshot checks that a snapshot contains everything of JSONBin, and that
// sweeps go on after a restore.
func TestBinSnapshot(t *testing.T) {
	t.Parallel()
	w, _, _ := binWorld(t)
	b := snapshotOf(t, w.f)
	other := newWorld(t)
	if err := restore(other.f, b); err != nil {
		t.Fatal(err)
	}
	other.log, other.now, other.ids = w.log, w.now, w.ids
	equal(t, "state hash", stateHash(t, other.f), stateHash(t, w.f))
	equal(t, "counts", other.f.RecordCounts(), w.f.RecordCounts())
	equal(t, "again", bytes.Equal(snapshotOf(t, other.f), b), true)
	w.sweep(2)
	other.sweep(2)
	equal(t, "state hash", stateHash(t, other.f), stateHash(t, w.f))
	other.sound(t)
}
