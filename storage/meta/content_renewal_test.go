package meta

import (
	"fmt"
	"strings"
	"testing"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
	"ringbin/testcluster/testenv"
)

// newRenewingCluster returns a cluster at Level7, in which a GiB costs half of ann's balance for a month.
func newRenewingCluster(t *testing.T) *world {
	t.Helper()
	w := newCluster(t)
	w.must(w.raise(Level7))
	w.must(SetSettings{Patch: SettingsPatch{PriceCentsPerGiB: new(int64(500))}})
	return w
}

func (w *world) passTime(millis int64) {
	w.now += millis
	w.must(Tick{})
}

func (w *world) deposit(account string, cents int64) {
	id := fmt.Sprint("deposit-", w.ids)
	w.must(Deposit{EntryID: id, Account: account, AmountCents: cents, Reference: id})
}

func (w *world) renewDue() (tried int) {
	var c RenewDue
	for i := range 10 {
		c.EntryIDs = append(c.EntryIDs, fmt.Sprint("renewal-", w.ids, "-", i))
	}
	return mustBe[int](w, c)
}

func (w *world) uploadWithRenewal(cid storage.CID) {
	const account = "ann"
	w.must(w.named(account, fmt.Sprint(w.ids), cid))
	w.must(SetRenewal{Account: account, CID: cid, Days: 30})
}

func (w *world) lateExtension(cid storage.CID) Extend {
	return Extend{Account: "ann", CID: cid, Days: 30, EntryID: fmt.Sprint("late-", w.ids), Receipts: new(w.receipts(cid, "n1", "n2"))}
}

// byExpiry reads an account's uploads, two on a page.
func (w *world) byExpiry(account string, expired bool) (all []Reference) {
	w.t.Helper()
	q := UploadQuery{Limit: 2, Expired: expired}
	for {
		page, next, err := w.f.UploadsByExpiry(account, q, w.f.Now())
		if err != nil {
			w.t.Fatal(err)
		}
		all = append(all, page...)
		if next == "" {
			return all
		}
		q.Cursor = next
	}
}

func TestUploadsByExpiryBelowLevel7(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	for _, days := range []int{3, 1, 5, 2, 4} {
		w.must(w.upload("ann", sized(int64(days), 1), days))
	}
	w.must(w.paste("p", "ann", sized(3, 1)))
	w.must(Extend{Account: "ann", CID: sized(2, 1), Days: 30})
	w.must(w.raise(Level6))
	w.passTime(dayMillis)

	for _, index := range []string{"maintained", "rebuilt"} {
		var sizes []int64
		for _, u := range w.byExpiry("ann", true) {
			sizes = append(sizes, u.CID.Size())
		}
		equal(t, index, sizes, []int64{3, 4, 5, 2})
		equal(t, "restore", restore(w.f, snapshotOf(t, w.f)), nil)
	}
	w.refused(Header{}, Extend{Account: "ann", CID: sized(1, 1), Days: 30}, storage.KindNotFound, "not_found")
	w.refused(Header{}, SetRenewal{Account: "ann", CID: sized(2, 1), Days: 30}, storage.KindUnavailable, errcode.UpgradeUnfinished)
	w.sound(t)
}

func TestLateExtension(t *testing.T) {
	t.Parallel()
	cid := sized(gib, 1)
	only := []storage.CID{cid}
	smallQuota := UpdateAccount{ID: "ann", QuotaBytes: new(gib / 2)}
	for name, c := range map[string]struct {
		after func(*world, *Extend)
		code  string
	}{
		"in time":          {func(*world, *Extend) {}, ""},
		"at the price":     {func(_ *world, e *Extend) { e.CostMax, e.IfExpires = new(int64(500)), testStart+30*dayMillis }, ""},
		"above the price":  {func(_ *world, e *Extend) { e.CostMax = new(int64(499)) }, "max_cost_exceeded"},
		"another expiry":   {func(_ *world, e *Extend) { e.IfExpires = testStart }, "expiry_changed"},
		"one replica":      {func(_ *world, e *Extend) { e.Receipts = new(e.receipts()[:1]) }, "not_enough_replicas"},
		"another account":  {func(_ *world, e *Extend) { e.Account = "bob" }, "not_found"},
		"taken down":       {func(w *world, _ *Extend) { w.must(BlockContent{CID: cid, Block: true}) }, "not_found"},
		"account deleted":  {func(w *world, _ *Extend) { w.must(DeleteAccount{ID: "ann"}) }, errcode.AccountDeleted},
		"beyond the quota": {func(w *world, _ *Extend) { w.must(smallQuota) }, "insufficient_storage"},
		"condemned": {func(w *world, _ *Extend) {
			w.passTime(dayMillis)
			w.must(Condemn{CIDs: only})
		}, "not_found"},
		"condemned early": {func(w *world, _ *Extend) {
			w.must(smallQuota)
			w.must(CondemnEarly{Account: "ann", CIDs: only})
		}, "not_found"},
		"uploaded again and deleted": {func(w *world, _ *Extend) {
			w.must(w.upload("ann", cid, 30))
			w.must(DeleteReference{Account: "ann", CID: cid})
		}, "not_found"},
		"too late for shared content": {func(w *world, _ *Extend) {
			w.must(CreateAccount{ID: "bob", Email: "bob", BalanceCents: 500, EntryID: "bob"})
			w.must(w.upload("bob", cid, 30))
			w.passTime(dayMillis)
			w.sweepAll()
		}, "not_found"},
		"after a jump has settled": {func(w *world, e *Extend) {
			w.must(SetSettings{Patch: SettingsPatch{ClockProofSeconds: new(int64(1))}})
			w.ahead = 365 * dayMillis
			w.passTime(0)
			w.passTime(minute)
			w.sweepAll()
			*e = w.lateExtension(cid)
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newRenewingCluster(t)
			for i := range filenamesAtOnce + 2 {
				w.must(w.named("ann", fmt.Sprint(i), cid))
			}
			files := w.files("ann", "")
			w.passTime(30*dayMillis + minute)
			w.sweepAll()
			equal(t, "files after the expiry", w.files("ann", ""), "")
			equal(t, "uploads after the expiry", len(w.byExpiry("ann", false)), 0)

			extension := w.lateExtension(cid)
			c.after(w, &extension)
			r := w.do(Header{}, extension)
			w.sound(t)
			if r.Err != nil {
				equal(t, "refusal", r.Err.Code, c.code)
				return
			}
			equal(t, "refusal", "", c.code)
			equal(t, "result", r.Value, ExtendResult{CID: cid, CostCents: 500, Expires: w.f.Now() + 30*dayMillis, Days: 30})
			equal(t, "files", w.files("ann", ""), files)
			equal(t, "type", w.blob(cid).ContentType, "text/plain")
			equal(t, "waits for erasure", w.standing(cid).Waiting, false)

			summary, err := SummarizeEntry(w.log[len(w.log)-1].Data)
			equal(t, "error", err, nil)
			equal(t, "what followers fetch", summary.Blobs, only)
		})
	}
}

// withAllRenewalStates returns a cluster in which ann has no money, and uploads of 1 byte (scheduled), 2 bytes (paused),
// and half a GiB and one and a half (unpaid and lapsed).
func withAllRenewalStates(t *testing.T) *world {
	t.Helper()
	w := newRenewingCluster(t)
	for _, size := range []int64{1, 2, gib / 2, 3 * gib / 2} {
		w.uploadWithRenewal(sized(size, 1))
	}
	w.passTime(30 * dayMillis)
	w.must(BlockContent{CID: sized(2, 1), Block: true})
	equal(t, "tried", w.renewDue(), 4)
	equal(t, "tried again", w.renewDue(), 0)
	w.sweepAll()
	w.sound(t)
	return w
}

func TestSearchFindsOnlyPossibleRenewals(t *testing.T) {
	t.Parallel()
	w := withAllRenewalStates(t)
	expect := func(when string, want ...int64) {
		t.Helper()
		accounts, _, err := w.f.AccountsAbleToRenew("")
		equal(t, "error", err, nil)
		var sizes []int64
		for _, account := range accounts {
			page, _, err := w.f.RenewalsToRetry(account, nil, 10)
			equal(t, "error", err, nil)
			for _, waiting := range page {
				sizes = append(sizes, waiting.CID.Size())
			}
		}
		equal(t, when, sizes, want)
	}

	expect("without money")
	w.deposit("ann", 249)
	expect("a cent short")
	w.deposit("ann", 750)
	expect("money for either", gib/2, 3*gib/2)
	w.must(SetSettings{Patch: SettingsPatch{PriceCentsPerGiB: new(int64(1))}})
	expect("at a lower price", gib/2, 3*gib/2)

	_, next, _ := w.f.RenewalsToRetry("ann", nil, 1)
	rest, _, _ := w.f.RenewalsToRetry("ann", next, 1)
	equal(t, "second page", rest, []WaitingRenewal{{CID: sized(3*gib/2, 1), Position: next}})

	w.must(UpdateAccount{ID: "ann", QuotaBytes: new(gib)})
	w.must(BlockContent{CID: sized(2, 1)})
	expect("with a quota, after the takedown", 2, gib/2)
	w.must(UpdateAccount{ID: "ann", Disabled: new(true)})
	expect("disabled")
}

func TestPurgeRemovesRenewals(t *testing.T) {
	t.Parallel()
	w := withAllRenewalStates(t)
	w.must(SetSettings{Patch: SettingsPatch{DeletionGraceSeconds: new(int64(60))}})
	w.must(DeleteAccount{ID: "ann"})
	w.passTime(minute)
	w.sweepAll()
	for k := range w.content() {
		switch k[0] {
		case tableLapsed, tableRenewals, tableRenewalsWaiting, tableFilenames:
			t.Errorf("the row %x remains", k)
		}
	}
	w.sound(t)
}

func TestCheckFindsMissingRenewalRows(t *testing.T) {
	t.Parallel()
	for letter, want := range map[byte]string{
		tableLapsed: "but no such upload", tableRenewals: "row of index renewals", tableRenewalsWaiting: "row of index waiting renewals",
	} {
		w := withAllRenewalStates(t)
		w.poke(func(x *tx) { x.Del(rowOf(t, x, letter, 0)) })
		if all := strings.Join(problemsOf(t, w.f), "\n"); !strings.Contains(all, want) {
			t.Errorf("a row of table 0x%02x is gone; told:\n%s\nwant %s", letter, all, want)
		}
	}

	w := withAllRenewalStates(t)
	w.poke(func(x *tx) {
		l, _ := table.Get[lapsedUpload](x, rowOf(t, x, tableLapsed, 0))
		plantRef(x, uploadRef(l.CID, l.Account), refRecord{Expires: never})
	})
	equal(t, "lapsed with a reference", strings.Contains(fmt.Sprint(problemsOf(t, w.f)), "still has a reference"), true)
}

func TestPowerLossDuringRenewals(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	w := withAllRenewalStates(t)
	cid := sized(gib/2, 1)
	w.deposit("ann", 500)
	w.must(RetryRenewal{Account: "ann", CID: cid, EntryID: "retry", Receipts: w.receipts(cid, "n1", "n2")})
	w.passTime(29 * dayMillis)
	w.renewDue()
	w.sweepAll()
	equal(t, "balance after two renewals", w.account("ann").BalanceCents, int64(0))

	chronicleOf(t, w).losePowerAtEveryWrite(t, 100)
}

func TestLostContentIsKeptWithoutCharge(t *testing.T) {
	t.Parallel()
	w := newRenewingCluster(t)
	early, late := sized(gib, 1), sized(gib, 2)
	w.uploadWithRenewal(early)
	w.uploadWithRenewal(late)
	w.passTime(29*dayMillis + minute)
	w.must(RenewDue{EntryIDs: []string{"a", "b"}, Lost: []storage.CID{early}})
	w.deposit("ann", 1000)
	w.must(RetryRenewal{Account: "ann", CID: late, EntryID: "c", Lost: true})

	for range 2 {
		w.passTime(10 * dayMillis)
		w.sweepAll()
	}
	equal(t, "balance", w.account("ann").BalanceCents, int64(1000))
	equal(t, "kept uploads", len(w.byExpiry("ann", true)), 2)
	w.sound(t)
}

func TestRestoreKeepsRevokedRenewals(t *testing.T) {
	t.Parallel()
	w, past := withAllRenewalStates(t), newWorld(t)
	equal(t, "restore", restore(past.f, snapshotOf(t, w.f)), nil)
	w.passTime(30 * dayMillis)
	w.renewDue()
	w.must(SetRenewal{Account: "ann", CID: sized(1, 1)})
	w.must(DeleteReference{Account: "ann", CID: sized(gib/2, 1)})

	found, err := past.f.KeepProtections(w.f)
	if err != nil || len(found) != 2 || !found[0].Changed || !strings.Contains(found[1].Text, "on again for 1 of") {
		t.Errorf("corrections: %v, %v", found, err)
	}
	past.sound(t)
	equal(t, "the upload, with the time that it was renewed for", past.uploadOfAnn(sized(1, 1)), w.uploadOfAnn(sized(1, 1)))
}

func TestUnlockedAccountReadsPausedUploads(t *testing.T) {
	t.Parallel()
	w := newRenewingCluster(t)
	w.uploadWithRenewal(sized(gib, 1))
	w.must(UpdateAccount{ID: "ann", Disabled: new(true)})
	w.passTime(31 * dayMillis)
	w.renewDue()
	equal(t, "uploads while disabled", len(w.byExpiry("ann", false)), 0)

	equal(t, "error", w.f.UnlockAccount("ann"), nil)
	equal(t, "uploads", len(w.byExpiry("ann", false)), 1)
	equal(t, "problems", len(problemsOf(t, w.f)), 0)
}
