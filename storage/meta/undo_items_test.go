package meta

import (
	"testing"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

var (
	inUploads = Selection{Kind: InUploads}
	inPastes  = Selection{Kind: InPastes}
	inNotes   = Selection{Kind: InNotes}
	inBins    = Selection{Kind: InBins}
)

func TestUndoRestoresUploadsWithoutCharge(t *testing.T) {
	t.Parallel()
	w := newUndoWorld(t)
	twice, bare, taken := sized(gib, 1), sized(1000, 2), sized(2000, 3)
	w.must(w.named("ann", "a", twice))
	w.must(w.named("ann", "b", twice))
	w.must(w.named("ann", "c", taken))
	w.must(w.upload("ann", bare, 90))
	uploads := func() (all []Reference) {
		for _, cid := range []storage.CID{twice, bare} {
			ref, _, _ := w.f.Reference("ann", cid, w.now)
			all = append(all, ref)
		}
		return all
	}
	before, paid := uploads(), w.account("ann").Paid

	w.wait(minute)
	w.mustAs(asAnn, DeleteReference{Account: "ann", CID: twice})
	w.mustAs(asAnn, DeleteReference{Account: "ann", CID: bare})
	w.mustAs(asAnn, DeleteReference{Account: "ann", CID: taken, Filename: "c"})
	w.must(w.named("ann", "c", sized(2000, 4)))
	balance, entries := w.account("ann").BalanceCents, w.rows(tableEntries)

	equal(t, "by CID", w.prospects(asAnn, Selection{Kind: InUploads, Prefix: twice.String(), Exact: true}), "a restorable, b restorable")
	equal(t, "restored", w.undo(asAnn, inUploads), 3)
	equal(t, "uploads", uploads(), before)
	equal(t, "files", w.files("ann", ""), "a=1073741824 b=1073741824 c=2000")
	equal(t, "money", []any{w.account("ann").BalanceCents, w.rows(tableEntries)}, []any{balance, entries})
	equal(t, "paid bytes", w.account("ann").Paid.Bytes, paid.Bytes)
	equal(t, "repeated", w.undo(asAnn, inUploads), 0)

	newer := w.onlyRestoration(asAnn, Selection{Kind: InUploads, Prefix: "c", Exact: true})
	equal(t, "a name in use", newer.Prospect, Newer)
	w.refused(asAnn, RestoreItem{Record: newer.Record, Receipts: w.proof(taken)}, storage.KindPrecondition, "precondition_failed")
	w.mustAs(asAnn, w.restoration(asAnn, inUploads, newer))
	w.sound(t)
}

func TestUndoRestoresPastesAndNotes(t *testing.T) {
	t.Parallel()
	w := newUndoWorld(t)
	paste := w.mustPaste(w.paste("p1", "ann", sized(1000, 1)))
	protected := w.note("n1", "ann", sized(1000, 2))
	protected.Password, protected.Privacy = "phc", PrivacyUnlisted
	w.must(protected)
	note := w.noteNow("n1")

	w.mustAs(asAnn, DeletePaste{ID: "p1"})
	w.mustAs(asAnn, DeleteNote{Hash: "n1", Account: "ann"})
	restoring := w.restoration(asAnn, inPastes, w.onlyRestoration(asAnn, inPastes))
	w.refused(asBob, restoring, storage.KindNotFound, errcode.NotRestorable)
	w.mustAs(asAnn, restoring)
	w.undo(asAnn, inNotes)

	got, _ := w.shown("p1")
	equal(t, "paste", got, paste)
	byCode, _, _ := w.f.NoteByCode(note.Code)
	equal(t, "note", byCode, note)
	equal(t, "listed", w.pasteIDs("ann"), []string{"p1"})
	equal(t, "rows", w.undoRows(), 0)
	w.sound(t)

	w.mustAs(asAnn, DeleteNote{Hash: "n1", Account: "ann"})
	w.wait(60 * minute)
	expired := w.onlyRestoration(asAnn, inNotes)
	equal(t, "after its expiry", expired.Prospect, ExpiredMeanwhile)
	w.refused(asAnn, w.restoration(asAnn, inNotes, expired), storage.KindGone, errcode.ExpiredMeanwhile)
}

func TestWhatStaysGone(t *testing.T) {
	t.Parallel()
	cid := sized(1000, 1)
	for name, remove := range map[string]func(*world){
		"burned":                 func(w *world) { w.mustAs(asAnn, BurnNote{Hash: "burning", Revision: 1}) },
		"would burn":             func(w *world) { w.mustAs(asAnn, DeleteNote{Hash: "burning", Account: "ann"}) },
		"anonymous":              func(w *world) { w.must(DeletePaste{ID: "anonymous"}) },
		"delete link":            func(w *world) { w.mustAs(asAnn, DeletePaste{ID: "paste", Final: true}) },
		"by another":             func(w *world) { w.mustAs(asBob, DeletePaste{ID: "paste"}) },
		"operator":               func(w *world) { w.must(DeleteReference{Account: "ann", CID: cid}) },
		"administrator":          func(w *world) { w.mustAs(asBob, DeleteNote{Hash: "note", Account: "bob", Admin: true}) },
		"bucket by the operator": func(w *world) { w.must(DeleteBucket{Name: "one"}) },
		"reported": func(w *world) {
			w.must(AddReport{Item: Item{ItemPaste, "paste"}, From: [16]byte{1}, Reason: "r"})
			w.mustAs(asAnn, DeletePaste{ID: "paste"})
		},
		"setting is off": func(w *world) {
			w.must(SetSettings{Patch: SettingsPatch{Undo: new(false)}})
			w.mustAs(asAnn, DeletePaste{ID: "paste"})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newUndoWorld(t)
			w.must(w.burning("burning", "ann", sized(1000, 2)))
			w.must(w.note("note", "ann", cid))
			w.must(w.paste("paste", "ann", cid))
			w.must(w.paste("anonymous", "", cid))
			w.must(w.upload("ann", cid, 30))
			remove(w)
			equal(t, "rows", w.undoRows(), 0)
		})
	}
}

func TestUndoRestoresBinWithoutItsFirstRecord(t *testing.T) {
	t.Parallel()
	for _, isTakenDownFirst := range []bool{true, false} {
		w := newUndoWorld(t)
		w.must(w.raise(Level8))
		public := w.newBin(1)
		public.Private = false
		id := mustBe[Bin](w, public).ID
		w.must(w.update(id, 2))
		takedown := BlockContent{CID: record(1), Block: true, Reason: "r"}

		if isTakenDownFirst {
			w.must(takedown)
			w.wait(2 * w.f.Settings().deletionGraceMillis())
			w.sweepAll()
		}
		w.mustAs(asAnn, DeleteBin{ID: id})
		w.must(takedown)
		w.undo(asAnn, inBins)

		first, _ := w.version(id, 0)
		second, _ := w.version(id, 1)
		equal(t, "the first record is taken down", first.Blocked, true)
		equal(t, "the second record", second.CID, record(2))
		equal(t, "the second record is taken down", second.Blocked, false)
		w.sound(t)
	}
}

func TestUndoRestoresBinWithVersions(t *testing.T) {
	t.Parallel()
	w := newUndoWorld(t)
	public := w.newBin(1)
	public.Private, public.Collection = false, w.collection("c").ID
	id := mustBe[Bin](w, public).ID
	for n := range byte(3) {
		w.must(w.update(id, 2+n))
	}
	before := w.reads(id, 3)

	w.mustAs(asAnn, DeleteBin{ID: id})
	w.must(Sweep{Limit: 2})
	w.must(DeleteCollection{Account: "ann", ID: public.Collection})
	p := w.onlyRestoration(asAnn, inBins)
	interrupted := w.restoration(asAnn, inBins, p)
	w.sound(t)

	w.wait(stagedMillis)
	w.sweepAll()
	equal(t, "used after an interrupted undo", w.account("ann").UsedBytes, int64(0))
	w.refused(asAnn, RestoreItem{Record: p.Record, Receipts: w.proof(p.Content)}, storage.KindConflict, errcode.VersionsMissing)
	w.refused(asAnn, interrupted, storage.KindUnavailable, "not_enough_replicas")

	w.must(BlockContent{CID: record(3), Block: true, Reason: "r"})
	w.undo(asAnn, inBins)
	w.wait(stagedMillis)
	w.sweepAll()
	equal(t, "versions", w.reads(id, 3), before)
	blocked, _ := w.version(id, 2)
	equal(t, "the version that was taken down", blocked.Blocked, true)
	equal(t, "rows", w.undoRows(), 0)
	w.sound(t)
}
