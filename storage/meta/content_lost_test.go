package meta

import (
	"testing"

	"ringbin/storage"
	"ringbin/testcluster/testenv"
)

// newLostUpload returns a cluster in which ann has paid half of her balance for a GiB, which is lost and has expired.
func newLostUpload(t *testing.T) (*world, storage.CID) {
	t.Helper()
	w, cid := newRenewingCluster(t), sized(gib, 1)
	w.must(w.raise(Level8))
	w.putFile("a", gib)
	w.must(KeepLostUpload{Account: "ann", CID: cid})
	for range 2 {
		w.passTime(40 * dayMillis)
		w.renewDue()
		w.sweepAll()
	}
	return w, cid
}

func TestLostUploadIsKept(t *testing.T) {
	t.Parallel()
	type outcome struct {
		kept     bool
		daysLeft int64
		balance  int64
	}
	cid := sized(gib, 1)
	found := RetryRenewal{Account: "ann", CID: cid, EntryID: "found"}
	for name, c := range map[string]struct {
		then []Command
		want outcome
	}{
		"still lost":      {[]Command{RetryRenewal{Account: "ann", CID: cid, EntryID: "lost", Lost: true}}, outcome{true, -50, 500}},
		"refused again":   {[]Command{KeepLostUpload{Account: "ann", CID: cid}}, outcome{true, -50, 500}},
		"renewal revoked": {[]Command{SetRenewal{Account: "ann", CID: cid}}, outcome{true, -50, 500}},
		"disabled":        {[]Command{UpdateAccount{ID: "ann", Disabled: new(true)}, found}, outcome{true, -50, 500}},
		"a copy returns":  {[]Command{found}, outcome{false, 30, 500}},
		"extended":        {[]Command{Extend{Account: "ann", CID: cid, Days: 30, EntryID: "more"}}, outcome{false, 30, 0}},
		"renewal chosen":  {[]Command{SetRenewal{Account: "ann", CID: cid, Days: 30}, found}, outcome{false, 30, 0}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w, _ := newLostUpload(t)
			for _, command := range c.then {
				w.must(command)
			}
			u := w.byExpiry("ann", true)[0]
			equal(t, "outcome", outcome{u.KeptWhileLost, (u.Expires - w.f.Now()) / dayMillis, w.account("ann").BalanceCents}, c.want)
			equal(t, "filename", u.Filename, "a")
			equal(t, "maintained", w.blob(cid).Alive, true)
			w.sound(t)
		})
	}
}

func TestKeepLostUploadNeedsAMaintainedUpload(t *testing.T) {
	t.Parallel()
	w, cid := newLostUpload(t)
	w.must(DeleteReference{Account: "ann", CID: cid})
	w.refused(Header{}, KeepLostUpload{Account: "ann", CID: cid}, storage.KindNotFound, "not_found")

	w.putFile("b", 1)
	w.passTime(30*dayMillis + minute)
	w.refused(Header{}, KeepLostUpload{Account: "ann", CID: sized(1, 1)}, storage.KindNotFound, "not_found")
	w.sound(t)
}

func TestRestoreLeavesLostUploadKept(t *testing.T) {
	t.Parallel()
	w, _ := newLostUpload(t)
	past := newWorld(t)
	equal(t, "restore", restore(past.f, snapshotOf(t, w.f)), nil)

	found, err := past.f.KeepProtections(w.f)
	equal(t, "error", err, nil)
	equal(t, "corrections", len(found), 0)

	w.must(UpdateAccount{ID: "ann", Disabled: new(true)})
	equal(t, "error", w.f.UnlockAccount("ann"), nil)
	equal(t, "kept", w.byExpiry("ann", true)[0].KeptWhileLost, true)
}

func TestPowerLossWhileLostUploadIsKept(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	w, cid := newLostUpload(t)
	w.must(RetryRenewal{Account: "ann", CID: cid, EntryID: "found"})
	chronicleOf(t, w).losePowerAtEveryWrite(t, 100)
}
