package standby

import (
	"context"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"ringbin/node/datadir"
	"ringbin/storage"
)

func TestSpaceThatIsLowOrLacking(t *testing.T) {
	t.Parallel()
	drive := func(state storage.DriveState, volume string, room int64) storage.DriveStatus {
		return storage.DriveStatus{State: state, Volume: volume, FreeBytes: room + 100, FloorBytes: 100, TotalBytes: 1100}
	}
	space := func(room int64, drives ...storage.DriveStatus) Space {
		return Space{FreeBytes: room + 100, FloorBytes: 100, TotalBytes: 1100, Drives: drives}
	}
	const ok = storage.DriveOK
	unlisted := drive(ok, "x", 900)
	unlisted.Unlisted = true

	for name, c := range map[string]struct {
		space Space
		lack  lack
		low   bool
	}{
		"exact fit":         {space: space(550)},
		"unknown size":      {},
		"a tenth is free":   {space: space(100), lack: lack{dataDir: 450}},
		"less is free":      {space: space(99), lack: lack{dataDir: 451}, low: true},
		"below the minimum": {space: space(-30, drive(ok, "x", 500)), lack: lack{dataDir: 80}, low: true},
		"two drives":        {space: space(100, drive(ok, "x", 250), drive(ok, "y", 250))},
		"one volume":        {space: space(100, drive(ok, "x", 250), drive(ok, "x", 250)), lack: lack{drives: 250}},
		"one drive is full": {space: space(100, drive(ok, "x", -50), drive(ok, "y", 500))},
		"drives are low":    {space: space(900, drive(ok, "x", 20)), lack: lack{drives: 480}, low: true},
		"new drive":         {space: space(100, drive(storage.DriveWaiting, "x", 500))},
		"missing drive":     {space: space(900, drive(storage.DriveMissing, "x", 900)), lack: lack{drives: 500}},
		"unlisted drive":    {space: space(500, unlisted), lack: lack{dataDir: 50}},
	} {
		if got := c.space.lackFor(demand{small: 50, large: 500}); got != c.lack {
			t.Errorf("%s: lacks %+v, want %+v", name, got, c.lack)
		}
		if got := c.space.describeLow(); (got != "") != c.low {
			t.Errorf("%s: warning %q", name, got)
		}
	}
}

func TestNothingIsOpenedOnAFullDisk(t *testing.T) {
	t.Parallel()
	o := Options{DataDir: "/data", FS: vfs.NewMem()}
	must(t, withSite(t.Context(), o, func(_ context.Context, s *site) error { return s.becomeStandby(datadir.Link{}, datadir.StandbyState{}) }))
	o.FS = errorfs.Wrap(o.FS, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileWrite {
			return syscall.ENOSPC
		}
		return nil
	}))

	err := withSite(t.Context(), o, func(context.Context, *site) error { return nil })
	if storage.KindOf(err) != storage.KindFull {
		t.Errorf("on a full disk: %v", err)
	}
}
