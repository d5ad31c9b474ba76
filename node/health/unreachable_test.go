package health

import (
	"slices"
	"testing"
	"time"

	"ringbin/storage"
)

// TestUnreachableMembers checks that a member counts as dead only for the time in
// which one leader has watched it without a break.
func TestUnreachableMembers(t *testing.T) {
	t.Parallel()
	var s Unreachable
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	gossips, otherSecret := false, false
	check := func(after time.Duration, term uint64, heard ...storage.NodeID) {
		now = now.Add(after)
		s.RecordCheck(now, term, []storage.NodeID{"a", "b"}, func(id storage.NodeID) bool { return slices.Contains(heard, id) },
			func(storage.NodeID) bool { return gossips }, func(storage.NodeID) bool { return otherSecret })
	}
	want := func(what string, id storage.NodeID, term uint64, d time.Duration) {
		t.Helper()
		if got := s.DowntimeInTerm(id, term); got != d {
			t.Errorf("%s: dead for %v, want %v", what, got, d)
		}
	}
	check(0, 1, "b")
	first := now
	want("noticed just now", "a", 1, 0)
	check(5*time.Second, 1)
	want("one look later", "a", 1, 5*time.Second)
	want("the other one, noticed now", "b", 1, 0)
	check(time.Hour, 1, "b")
	want("after an hour without a look", "a", 1, 5*time.Second+passedMax)
	want("it was heard", "b", 1, 0)
	want("asked for another term", "a", 2, 0)
	check(5*time.Second, 2)
	want("a new term", "a", 2, 0)
	check(5*time.Second, 0)
	check(5*time.Second, 0)
	want("nobody's leader", "a", 0, 0)
	check(5*time.Second, 3)
	check(5*time.Second, 3)
	want("leader again", "a", 3, 5*time.Second)
	gossips = true
	check(5*time.Second, 3)
	want("it gossips", "a", 3, 0)
	if since, silent := s.Since("a"); !silent || !since.Equal(first) {
		t.Errorf("silent since %v, want %v", since, first)
	}
	otherSecret = true
	check(5*time.Second, 3)
	otherSecret = false
	check(5*time.Second, 3)
	if !s.HadOtherSecret("a") {
		t.Error("a member that had another secret and ended is only down")
	}
	check(5*time.Second, 3, "a")
	want("it came back", "a", 3, 0)
	check(5*time.Second, 3)
	if s.HadOtherSecret("a") {
		t.Error("a member that answered since then still has another secret")
	}
}
