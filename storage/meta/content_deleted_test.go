package meta

import (
	"fmt"
	"testing"

	"ringbin/storage"
	"ringbin/testcluster/testenv"
)

// churn stores and deletes each content in turn.
func (w *world) churn(account string, cids ...storage.CID) {
	for _, cid := range cids {
		w.must(DeletePaste{ID: w.mustPaste(w.free(account, cid)).ID})
	}
}

func excessOf(t *testing.T, f *FSM, account string) (cids []storage.CID) {
	t.Helper()
	if err := f.Check(t.Context(), func(problem string) { t.Error(problem) }); err != nil {
		t.Fatal(err)
	}
	for at := new(DeletedCursor); ; {
		page, err := f.ExcessDeleted(account, at)
		if err != nil {
			t.Fatal(err)
		}
		if len(page) == 0 {
			return cids
		}
		for _, b := range page {
			cids = append(cids, b.CID)
		}
	}
}

// TestCondemnEarly checks that only the oldest deleted content of the account goes, whatever the command lists.
func TestCondemnEarly(t *testing.T) {
	t.Parallel()
	for _, account := range []string{"ann", anonymous} {
		w := newLimited(t, SettingsPatch{FreeQuotaBytes: new(int64(8000)), AnonymousQuotaBytes: new(int64(8000))})
		w.must(w.raise(Level5))
		w.must(CreateAccount{ID: "bob", Email: "bob@example.org"})
		shared, revived, bobs, takenDown := sized(100, 1), sized(100, 2), sized(100, 3), sized(100, 4)
		w.must(w.free("bob", shared))
		w.churn(account, shared, revived, bobs)
		w.must(w.free("bob", revived))
		w.churn("bob", bobs)
		w.must(w.free(account, takenDown))
		w.must(BlockContent{CID: takenDown, Block: true, Reason: "reported"})
		deleted := []storage.CID{sized(2000, 9), sized(2000, 5), sized(2000, 8), sized(2000, 6), sized(2000, 7)}
		w.churn(account, deleted...)

		again := w.free(account, deleted[0])
		equal(t, "account", w.refused(Header{}, again, storage.KindFull, "insufficient_storage")[DetailExcessAccount], account)
		equal(t, "account of a write that never fits", w.refused(Header{}, w.free(account, sized(8000, 1)), storage.KindFull, "insufficient_storage")[DetailExcessAccount], nil)
		equal(t, "oldest first", excessOf(t, w.f, account), deleted)
		equal(t, "other content", w.must(CondemnEarly{Account: account, CIDs: []storage.CID{shared, revived, bobs, takenDown, sized(100, 5)}}), CondemnResult{})
		equal(t, "an account within its quota", w.must(CondemnEarly{Account: "bob", CIDs: []storage.CID{bobs}}), CondemnResult{})
		equal(t, "down to three quarters", w.must(CondemnEarly{Account: account, CIDs: deleted}), CondemnResult{Condemned: 2})
		equal(t, "excess", len(excessOf(t, w.f, account)), 0)
		w.refused(Header{}, again, storage.KindUnavailable, "not_enough_replicas")
		w.must(w.free(account, deleted[0]))

		w.now += receiptMaxAge
		equal(t, "while receipts are valid", w.must(DropCondemned{Limit: 10}), DropResult{})
		w.now += receiptMaxAge
		equal(t, "afterwards", w.must(DropCondemned{Limit: 10}), DropResult{Dropped: 1})
	}
}

// TestExcessDeletedAcrossLevels lists several pages of content that was deleted before and after the level rose.
func TestExcessDeletedAcrossLevels(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	w := newLimited(t, SettingsPatch{})
	w.must(CreateAccount{ID: "bob", Email: "bob@example.org"})
	const each = DeletedPageMax + 1
	for _, level := range []Level{Level4, Level5} {
		w.must(w.raise(level))
		w.churn("bob", sized(100, byte(level)))
		for i := range each {
			w.churn("ann", storage.SumCID(fmt.Append(nil, level, i)))
		}
	}
	w.must(UpdateAccount{ID: "ann", QuotaBytes: new(int64(4 * referenceBytes))})
	restored := newWorld(t)
	if err := restore(restored.f, snapshotOf(t, w.f)); err != nil {
		t.Fatal(err)
	}
	cids := excessOf(t, restored.f, "ann")
	equal(t, "listed", len(cids), 2*each)
	w.must(CondemnEarly{Account: "ann", CIDs: cids[:DeletedPageMax]})
	w.must(CondemnEarly{Account: "ann", CIDs: cids[DeletedPageMax : 2*DeletedPageMax]})
	equal(t, "left", w.account("ann").Free, Usage{Deleted: 3})
	equal(t, "excess", len(excessOf(t, w.f, "ann")), 0)
}

// TestAnonymousWritersCondemnOnlyTheirOwn checks that updates of a public bin end no grace period of the owner's content.
func TestAnonymousWritersCondemnOnlyTheirOwn(t *testing.T) {
	t.Parallel()
	w := newLimited(t, SettingsPatch{FreeQuotaBytes: new(int64(20_000))})
	w.must(w.raise(Level5))
	w.churn("ann", sized(5000, 1))
	b := w.newBin(0)
	b.Private = false
	id := mustBe[Bin](w, b).ID
	for n := range byte(60) {
		u := w.update(id, 1+n)
		u.Keyless = true
		if w.do(Header{}, u).Err != nil {
			owners := w.account("ann").Free
			w.must(CondemnEarly{Account: "ann", CIDs: excessOf(t, w.f, "ann")})
			equal(t, "the owner's", w.account("ann").Free, owners)
			w.must(u)
			return
		}
	}
	t.Error("the deleted content has no limit")
}
