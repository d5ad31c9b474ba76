package meta

import (
	"fmt"
	"testing"

	"ringbin/storage"
	"ringbin/testcluster/testenv"
)

// newRenewedFile returns a cluster in which ann's file "a" has content of one byte, and is renewed for 60 days.
func newRenewedFile(t *testing.T, level Level) *world {
	t.Helper()
	w := newRenewingCluster(t)
	w.must(w.raise(level))
	w.putFile("a", 1)
	w.must(SetRenewal{Account: "ann", CID: sized(1, 1), Days: 60})
	return w
}

func (w *world) putFile(name string, size int64) { w.must(w.named("ann", name, sized(size, 1))) }

// renewalsBySize returns the periods of ann's renewed uploads.
func (w *world) renewalsBySize() string {
	days := map[int64]int{}
	for _, u := range w.byExpiry("ann", true) {
		if u.RenewDays != 0 {
			days[u.CID.Size()] = u.RenewDays
		}
	}
	return fmt.Sprint(days)
}

func TestRenewalMovesWithFilename(t *testing.T) {
	t.Parallel()
	nothing := func(*world) {}
	renewSecond := func(w *world) {
		w.putFile("b", 2)
		w.must(SetRenewal{Account: "ann", CID: sized(2, 1), Days: 90})
	}
	for name, c := range map[string]struct {
		level         Level
		before, after func(*world) // the file "a" gets content of two bytes in between
		want          string
	}{
		"a changed file":          {Level8, nothing, nothing, "map[2:60]"},
		"below the level":         {Level7, nothing, nothing, "map[1:60]"},
		"another name":            {Level8, func(w *world) { w.putFile("twin", 1) }, nothing, "map[1:60 2:60]"},
		"also without a name":     {Level8, func(w *world) { w.must(w.upload("ann", sized(1, 1), 30)) }, nothing, "map[1:60 2:60]"},
		"a period of its own":     {Level8, renewSecond, nothing, "map[2:90]"},
		"swapped files":           {Level8, renewSecond, func(w *world) { w.putFile("b", 1) }, "map[1:60 2:90]"},
		"changed back":            {Level8, nothing, func(w *world) { w.putFile("a", 1) }, "map[1:60]"},
		"renamed in the same run": {Level8, nothing, func(w *world) { w.putFile("a.old", 1) }, "map[1:60 2:60]"},
		"named again much later": {Level8, nothing, func(w *world) {
			w.passTime(renameWindowMillis + minute)
			w.putFile("a.old", 1)
		}, "map[2:60]"},
		"revoked before the new name": {Level8, nothing, func(w *world) {
			w.must(SetRenewal{Account: "ann", CID: sized(1, 1)})
			w.putFile("a.old", 1)
		}, "map[2:60]"},
		"revoked, and changed back": {Level8, nothing, func(w *world) {
			w.must(SetRenewal{Account: "ann", CID: sized(2, 1)})
			w.putFile("a", 1)
		}, "map[]"},
		"the name of a deleted upload": {Level8, func(w *world) {
			for i := range filenamesAtOnce {
				w.putFile(fmt.Sprint(i), 1)
			}
			w.must(DeleteReference{Account: "ann", CID: sized(1, 1)})
			w.putFile("c", 1)
			w.must(SetRenewal{Account: "ann", CID: sized(1, 1), Days: 30})
		}, nothing, "map[1:30]"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newRenewedFile(t, c.level)
			c.before(w)
			w.putFile("a", 2)
			c.after(w)
			equal(t, "renewals", w.renewalsBySize(), c.want)
			w.sound(t)
		})
	}
}

func TestUnpaidRenewalMovesWithFilename(t *testing.T) {
	t.Parallel()
	w := newRenewedFile(t, Level8)
	w.putFile("a", 2*gib)
	w.passTime(30*dayMillis + minute)
	w.renewDue()
	w.sweepAll()

	w.putFile("a", 3)
	equal(t, "renewals", w.renewalsBySize(), "map[3:60]")
	w.sound(t)
}

func TestReplacedContentKeepsItsPaidTime(t *testing.T) {
	t.Parallel()
	w := newRenewedFile(t, Level8)
	w.putFile("a", 2)
	served := func() (cids []storage.CID) {
		w.renewDue()
		w.sweepAll()
		for _, u := range w.byExpiry("ann", false) {
			cids = append(cids, u.CID)
		}
		return cids
	}

	w.passTime(30*dayMillis - minute)
	equal(t, "before the expiry", served(), []storage.CID{sized(1, 1), sized(2, 1)})
	w.passTime(2 * minute)
	equal(t, "after the expiry", served(), []storage.CID{sized(2, 1)})
}

func TestRenewalMovesWithRestoredFilename(t *testing.T) {
	t.Parallel()
	w := newUndoWorld(t)
	w.must(w.raise(Level8))
	w.putFile("a", 1000)
	w.mustAs(asAnn, DeleteReference{Account: "ann", CID: sized(1000, 1), Filename: "a"})
	w.putFile("a", 2000)
	w.must(SetRenewal{Account: "ann", CID: sized(2000, 1), Days: 60})

	deleted := w.onlyRestoration(asAnn, inUploads)
	w.mustAs(asAnn, w.restoration(asAnn, inUploads, deleted))
	equal(t, "renewals", w.renewalsBySize(), "map[1000:60]")
	w.sound(t)
}

func TestPowerLossWhileRenewalMoves(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	w := newRenewedFile(t, Level8)
	w.putFile("a", 2)
	w.putFile("a.old", 1)
	chronicleOf(t, w).losePowerAtEveryWrite(t, 100)
}
