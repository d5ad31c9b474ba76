package standby

import "testing"

func TestPartialFileHasOneUser(t *testing.T) {
	t.Parallel()
	var p partials
	cid, _ := randomBlob(1, 100)
	expect := func(what string, got, want bool) {
		t.Helper()
		if got != want {
			t.Fatalf("%s: %t", what, got)
		}
	}

	expect("the first download", p.acquire(cid), true)
	expect("a concurrent download", p.acquire(cid), false)
	expect("pruning during a download", p.beginPruning(), false)
	p.release(cid, false)

	expect("pruning after a start", p.beginPruning(), true)
	expect("a download during pruning", p.acquire(cid), false)
	p.endPruning(true)
	expect("pruning without files", p.beginPruning(), false)

	expect("a later download", p.acquire(cid), true)
	p.release(cid, true)
	expect("pruning after a failure", p.beginPruning(), true)
}
