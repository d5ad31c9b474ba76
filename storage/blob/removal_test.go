package blob

import (
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"ringbin/storage"
)

// TestDrainReleasesDrive: the operator discards a drive once it counts as removed.
func TestDrainReleasesDrive(t *testing.T) {
	t.Parallel()
	failTarget := func(f *twoFiles) { f.m.setFault(f.other.Path(), rejectWrites) }
	for name, tt := range map[string]struct {
		change         func(*twoFiles)
		force, removed bool
	}{
		"all blobs have moved":      {change: func(*twoFiles) {}, removed: true},
		"a write is in progress":    {change: func(f *twoFiles) { f.home.Reserve(1) }},
		"a scan is due":             {change: func(f *twoFiles) { f.s.RequestScan(f.home.ID()) }},
		"a file is damaged":         {change: (*twoFiles).damageHome},
		"a file is damaged, forced": {change: (*twoFiles).damageHome, force: true, removed: true},
		"a move fails":              {change: failTarget},
		"a move fails, forced":      {change: failTarget, force: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newTwoFiles(t)
			must(t, f.s.removeDrive(f.home.Path(), tt.force))
			tt.change(f)
			err := f.s.drainDrive(t.Context(), f.home)
			if removed := statusAt(f.s, f.home.Path()).State == storage.DriveRemoved; removed != tt.removed {
				t.Errorf("removed: %t, %v", removed, err)
			}
		})
	}
}

// TestMoveKeepsNewestMark (invariant I13): a receipt that was given during a move still protects the copy.
func TestMoveKeepsNewestMark(t *testing.T) {
	t.Parallel()
	f := newTwoFiles(t)
	must(t, f.s.RemoveDrive(f.home.Path()))
	newer := Mark{Generation: 9, Time: 90}
	confirm := sync.OnceValue(func() error {
		_, _, err := f.s.Confirm(f.cid, newer)
		return err
	})
	f.m.setFault(f.other.Path(), func(errorfs.Op) error { return confirm() })

	must(t, f.s.moveBlob(t.Context(), f.cid, f.home.ID()))
	c, _, err := f.s.readCopyState(f.cid)
	if err != nil || c.place != f.other.ID() || c.mark() != newer {
		t.Errorf("got %+v, %v", c, err)
	}
}

func TestForgetAbsentCopy(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		change    func(*twoFiles)
		forgotten bool
	}{
		"out of service": {(*twoFiles).failHome, true},
		"in service":     {func(*twoFiles) {}, false},
		"in quarantine":  {(*twoFiles).quarantineHome, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newTwoFiles(t)
			tt.change(f)
			must(t, f.s.ForgetAbsentCopy(t.Context(), f.cid))
			if forgotten := f.s.indexLacksFile(f.cid, f.home.ID()); forgotten != tt.forgotten {
				t.Errorf("forgotten: %t", forgotten)
			}
		})
	}
}
