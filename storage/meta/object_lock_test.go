package meta

import "testing"

// TestRulesSpareLocks checks that a rule leaves an old version that is locked, and deletes it when its lock has ended.
func TestRulesSpareLocks(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(w.raise(LevelNewest))
	w.must(CreateBucket{Name: "one", Account: "ann", Lock: true})
	w.must(UpdateBucket{Name: "one", Rules: &[]ExpiryRule{{ID: "old", OldDays: 1}}})
	locked := w.object("a", 100)
	locked.Properties.Lock = ObjectLock{Mode: LockGovernance, Until: w.now + 10*dayMillis}
	id := valueOf[ObjectWritten](t, w.must(locked)).Version
	free := valueOf[ObjectWritten](t, w.must(w.object("a", 100))).Version
	w.must(w.object("a", 100))
	there := func(id string) bool {
		s, err := w.f.Object("one", "a", id, w.now)
		if err != nil {
			t.Fatal(err)
		}
		return s.Found
	}
	for range 5 {
		w.atMidnight(1)
		w.expire()
	}
	if !there(id) {
		t.Error("a rule has deleted a locked version")
	}
	if there(free) {
		t.Error("the rule has not deleted the version without a lock")
	}
	for range 10 {
		w.atMidnight(1)
		w.expire()
	}
	if there(id) {
		t.Error("the version is still there after its lock")
	}
	w.sound(t)
}
