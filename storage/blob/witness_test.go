package blob

import (
	"bytes"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"ringbin/storage"
)

// TestWhichDrivesHaveWitnesses (invariant I13): other nodes erase their copies on the word of a witness.
func TestWhichDrivesHaveWitnesses(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		change func(*twoFiles)
		counts bool
	}{
		"in service":    {func(*twoFiles) {}, true},
		"being removed": {func(f *twoFiles) { must(f.t, f.s.RemoveDrive(f.home.Path())) }, true},
		"unlisted":      {(*twoFiles).unlistHome, false},
		"failed":        {(*twoFiles).failHome, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newTwoFiles(t)
			tt.change(f)
			if _, counts, err := f.s.CheckWitness(f.cid); counts != tt.counts || err != nil {
				t.Errorf("counts: %t, %v", counts, err)
			}
		})
	}
}

// TestSmallBlobIsAWitnessOnlyAfterItsSync: Pebble shows the rows earlier, when a power cut would still lose them.
func TestSmallBlobIsAWitnessOnlyAfterItsSync(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		synced := make(chan struct{})
		s := openWatched(t, vfs.NewMem(), nil, func(op errorfs.Op) error {
			if isSync(op) {
				<-synced
			}
			return nil
		})
		b := content(1, 90)
		cid := storage.SumCID(b)

		var wg sync.WaitGroup
		wg.Go(func() {
			if _, err := s.Put(t.Context(), cid, bytes.NewReader(b), Mark{}); err != nil {
				t.Error(err)
			}
		})
		synctest.Wait()

		var counts atomic.Bool
		wg.Go(func() {
			_, ok, err := s.CheckWitness(cid)
			counts.Store(ok && err == nil)
		})
		synctest.Wait()
		before := counts.Load()

		close(synced)
		wg.Wait()
		if before || !counts.Load() {
			t.Errorf("it counts before its sync: %t, and after it: %t", before, counts.Load())
		}
	})
}
