package testenv

import (
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

// newAllocator returns an allocator that stands for another process.
func newAllocator(t *testing.T) *portAllocator {
	t.Helper()
	a := &portAllocator{}
	t.Cleanup(func() {
		for _, b := range a.owned {
			_ = b.guard.Close() // it carried no data
		}
	})
	return a
}

// TestAllocatorsShareNoPort: a port stays reserved although nothing listens on it.
func TestAllocatorsShareNoPort(t *testing.T) {
	both, given := []*portAllocator{newAllocator(t), newAllocator(t)}, map[int]bool{}
	for i := range 40 {
		n := 1 + i
		first, ok := both[i%2].take(n)
		if !ok {
			t.Fatalf("no %d ports", n)
		}
		for port := first; port < first+n; port++ {
			if given[port] || port%blockPorts == 0 {
				t.Fatalf("port %d is given out twice, or guards a block", port)
			}
			given[port] = true
		}
	}
}

func TestAllocatorSkipsPortInUse(t *testing.T) {
	a := newAllocator(t)
	first, _ := a.take(1)
	ln, err := net.Listen("tcp", loopback(first+2))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = ln.Close() }()
	if next, ok := a.take(2); !ok || next == first+1 || next == first+2 {
		t.Errorf("got the ports from %d (%t), although %d is in use", next, ok, first+2)
	}
}

func TestAllocatorReusesItsBlocks(t *testing.T) {
	a := newAllocator(t)
	for range ownBlocksMax + 2 {
		a.used = blockPorts
		if _, ok := a.take(1); !ok || len(a.owned) > ownBlocksMax {
			t.Fatalf("got a port: %t, with %d blocks", ok, len(a.owned))
		}
	}
}

func TestScaleSparesVirtualTime(t *testing.T) {
	usual := factor
	defer func() { factor = usual }()
	factor = func() float64 { return 2.5 }
	if got := Scale(2 * time.Second); got != 5*time.Second {
		t.Errorf("in real time: %v", got)
	}
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Hour)
		if got := Scale(2 * time.Second); got != 2*time.Second {
			t.Errorf("in virtual time: %v", got)
		}
	})
}

func TestRaftMultiplierFor(t *testing.T) {
	usual := factor
	defer func() { factor = usual }()
	factor = func() float64 {
		f, _ := parseFactor(os.Getenv(scaleVariable), true) // every row is valid
		return f
	}

	for _, c := range []struct {
		name, variable string
		nodes, want    int
	}{
		{"the race detector's default", "", 2, 1},
		{"a single node", "3", 1, 1},
		{"a cluster", "2.5", 2, 2},
		{"a very slow machine", "10", 3, raftMultiplierMax},
	} {
		t.Setenv(scaleVariable, c.variable)
		if got := RaftMultiplierFor(c.nodes); got != c.want {
			t.Errorf("%s: got %d, want %d", c.name, got, c.want)
		}
		synctest.Test(t, func(t *testing.T) {
			if got := RaftMultiplierFor(c.nodes); got != 1 {
				t.Errorf("%s in virtual time: got %d", c.name, got)
			}
		})
	}
}

func TestParseFactor(t *testing.T) {
	for _, c := range []struct {
		text string
		race bool
		want float64 // 0: an error
	}{{"", false, 1}, {"", true, raceFactor}, {"1.5", true, 1.5}, {"0", false, 0}, {"NaN", false, 0}, {"slow", false, 0}} {
		if got, err := parseFactor(c.text, c.race); got != c.want || (err != nil) != (c.want == 0) {
			t.Errorf("%+v: got %v, %v", c, got, err)
		}
	}
}

func TestSubtestsShareTheSeed(t *testing.T) {
	t.Setenv("RINGBIN_CHAOS_SEED", "")
	seed := Seed(t)
	t.Run("inner", func(t *testing.T) {
		if got := Seed(t); got != seed {
			t.Errorf("got %d, want %d", got, seed)
		}
	})
}

func TestSeedRepeatsARun(t *testing.T) {
	t.Setenv("RINGBIN_CHAOS_SEED", "7")
	if seed, a, b := Seed(t), Rand(t).Uint64(), Rand(t).Uint64(); seed != 7 || a != b {
		t.Errorf("seed %d draws %d and %d", seed, a, b)
	}
}
