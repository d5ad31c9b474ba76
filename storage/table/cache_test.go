package table

import "testing"

// TestRecentKeepsNothingOlder checks that a value is not cached if something was
// removed since it was read. It may be out of date.
func TestRecentKeepsNothingOlder(t *testing.T) {
	t.Parallel()
	var r Recent[string, int]
	_, _, drops := r.Get("a")
	r.Invalidate([]string{"a"})
	r.Put("a", 1, drops)
	if v, found, _ := r.Get("a"); found {
		t.Errorf("kept %d, which was read before a drop", v)
	}
	_, _, drops = r.Get("a")
	r.Clear()
	r.Put("a", 1, drops)
	if v, found, _ := r.Get("a"); found {
		t.Errorf("kept %d, which was read before all was dropped", v)
	}
}

func TestRecentReplacesOnlyWhatItHas(t *testing.T) {
	t.Parallel()
	var r Recent[string, int]
	r.Put("old", 1, 0)
	r.old, r.young = r.young, nil
	r.Put("young", 1, 0)
	_, _, drops := r.Get("being read")
	for _, k := range []string{"old", "young", "being read"} {
		r.Replace(k, 2)
	}
	r.Put("being read", 1, drops)
	for k, want := range map[string]int{"old": 2, "young": 2, "being read": 0} {
		if got, _, _ := r.Get(k); got != want {
			t.Errorf("%s: %d, want %d", k, got, want)
		}
	}
}

func TestRecentIsBounded(t *testing.T) {
	t.Parallel()
	var r Recent[int, int]
	for i := range 5 * recentMax {
		r.Put(i, i, 0)
		if v, found, _ := r.Get(0); !found || v != 0 { // it is used all the time, so it stays
			t.Fatalf("after %d others, the one in use is gone", i)
		}
	}
	if n := len(r.young) + len(r.old); n > 2*recentMax {
		t.Errorf("%d are kept, more than %d", n, 2*recentMax)
	}
	if _, found, _ := r.Get(1); found {
		t.Error("what nobody asked for is kept still")
	}
}
