package meta

import "testing"

// TestWrongClockPurgesNoLockedVersion: a purge that runs while all clocks are past the end of a retention keeps the
// version, because the clocks may be wrong.
func TestWrongClockPurgesNoLockedVersion(t *testing.T) {
	t.Parallel()
	w := newDeletionWorld(t)
	w.ahead = 1
	until := w.now + 30*dayMillis
	put := w.object("locked", 1000)
	put.Bucket, put.Properties.Lock = "ann-versions", ObjectLock{Mode: LockCompliance, Until: until}
	version := mustBe[ObjectWritten](w, put).Version
	w.must(DeleteAccount{ID: "ann"})

	w.ahead = 40 * dayMillis
	w.wait(2 * minute)
	w.sweep(sweepMax)
	equal(t, "the date is past the retention", w.f.Times().Date > until, true)
	s, err := w.f.Object("ann-versions", "locked", version, w.now)
	if !s.Found || err != nil {
		t.Fatalf("the purge has erased a locked version (%v)", err)
	}
	equal(t, "locks that the purge has found", w.account("ann").Deletion.Locked, Locks{Versions: 1, Until: until})
}
