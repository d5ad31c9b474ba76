package blob

import (
	"bytes"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"ringbin/storage"
)

// TestConcurrentPutsShareOneSync also cuts the power after each put, which must have been synced by then.
func TestConcurrentPutsShareOneSync(t *testing.T) {
	t.Parallel()
	type cut struct {
		disk  *vfs.MemFS
		acked []byte
	}
	const writers, rounds = 4, 20
	var cuts []cut
	var syncs atomic.Int64
	synctest.Test(t, func(t *testing.T) {
		var slow atomic.Bool
		mem := vfs.NewCrashableMem()
		s := openTest(t, testOptions(errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
			if slow.Load() && slices.Contains([]errorfs.OpKind{errorfs.OpFileSync, errorfs.OpFileSyncData}, op.Kind) {
				syncs.Add(1)
				time.Sleep(8 * time.Millisecond) // in the bubble's time
			}
			return nil
		}))))

		slow.Store(true)
		var mu sync.Mutex // protects cuts
		for round := range rounds {
			var wg sync.WaitGroup
			for w := range writers {
				wg.Go(func() {
					time.Sleep(time.Duration(w) * time.Millisecond)
					b := content(uint64(round*writers+w), 70)
					if _, err := s.Put(t.Context(), storage.SumCID(b), bytes.NewReader(b), Mark{}); err != nil {
						t.Error(err)
					}
					mu.Lock()
					defer mu.Unlock()
					cuts = append(cuts, cut{mem.CrashClone(vfs.CrashCloneCfg{}), b})
				})
			}
			wg.Wait()
		}
		slow.Store(false)
	})
	if n := syncs.Load(); n > rounds+3 {
		t.Errorf("%d syncs for %d rounds of concurrent puts", n, rounds)
	}

	for i, c := range cuts {
		s, err := Open(testDir, testOptions(c.disk))
		if err != nil {
			t.Fatal(err)
		}
		if _, held, err := s.Stat(storage.SumCID(c.acked)); err != nil || !held {
			t.Errorf("put %d was acknowledged before its sync: %v", i, err)
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
