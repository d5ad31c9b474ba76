package drive

import (
	"errors"
	"fmt"
	"io/fs"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"ringbin/storage"
	"ringbin/storage/durable"
	"ringbin/storage/internal/directfile"
)

func TestRemoveConfirmsOwner(t *testing.T) {
	t.Parallel()
	cid := storage.SumCID(make([]byte, 100))
	for name, tt := range map[string]struct {
		change  func(d *Drive, onDisk *Marker)
		removed bool
	}{
		"unchanged":              {func(*Drive, *Marker) {}, true},
		"new minimum":            {func(_ *Drive, m *Marker) { m.MinFree++ }, true},
		"read-only":              {func(d *Drive, _ *Marker) { d.opts.ReadOnly = true }, false},
		"closed":                 {func(d *Drive, _ *Marker) { d.Abort() }, false},
		"newer format":           {func(_ *Drive, m *Marker) { m.Format++ }, false},
		"another drive":          {func(_ *Drive, m *Marker) { m.ID++ }, false},
		"another cluster":        {func(_ *Drive, m *Marker) { m.Cluster = "b" }, false},
		"another node":           {func(_ *Drive, m *Marker) { m.Node = "n2" }, false},
		"taken over":             {func(_ *Drive, m *Marker) { m.FormerNode = "n1" }, false},
		"stamped":                {func(_ *Drive, m *Marker) { m.Stamp = Stamp{Token: 1, Count: 1} }, false},
		"another data directory": {func(_ *Drive, m *Marker) { m.DataDir = "copy" }, false},
		"being removed":          {func(_ *Drive, m *Marker) { m.Removal = RemovalStarted }, false},
		"protected":              {func(_ *Drive, m *Marker) { m.ProtectedFor = "cluster b" }, false},
	} {
		mem, m := newDrive(t)
		d := load(t, mem)
		must(t, durable.WriteFile(mem, d.BlobPath(cid), nil))
		tt.change(d, &m)
		must(t, writeMarker(mem, testPath, m))

		err := d.Remove(d.BlobPath(cid))
		if removed := !exists(mem, d.BlobPath(cid)); removed != tt.removed || (err == nil) != tt.removed {
			t.Errorf("%s: removed: %t, %v", name, removed, err)
		}
	}
}

func exists(mem vfs.FS, name string) bool {
	_, err := mem.Stat(name)
	return err == nil
}

// TestIsEmpty: an empty drive gets no protection for its former owner.
func TestIsEmpty(t *testing.T) {
	t.Parallel()
	addBlob := func(shard int) func(*Drive) {
		for i := 0; ; i++ {
			if cid := storage.SumCID(fmt.Appendf(nil, "%100d", i)); shardOf(cid) == shard {
				return func(d *Drive) { must(t, durable.WriteFile(d.fs, d.BlobPath(cid), nil)) }
			}
		}
	}
	for name, tt := range map[string]struct {
		change func(*Drive)
		want   bool
	}{
		"new":                     {func(*Drive) {}, true},
		"a missing directory":     {func(d *Drive) { must(t, d.fs.Remove(d.shardPath(7))) }, true},
		"an unreadable directory": {func(d *Drive) { d.fs = failOn(d.fs, errorfs.OpList, d.shardPath(7)) }, false},
		"a blob in the first":     {addBlob(0), false},
		"a blob in the last":      {addBlob(Shards - 1), false},
	} {
		mem, _ := newDrive(t)
		d := load(t, mem)
		tt.change(d)
		if got := d.IsEmpty(); got != tt.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

func TestPrepareEmptiesStaging(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		opts   Options
		suffix string
		stays  bool
	}{
		"unfinished file":           {Options{KeepPartial: true}, "", false},
		"read-only":                 {Options{KeepPartial: true, ReadOnly: true}, "", true},
		"resumable":                 {Options{KeepPartial: true}, PartialSuffix, true},
		"resumable, but not wanted": {Options{}, PartialSuffix, false},
	} {
		mem, _ := newDrive(t)
		tt.opts.FS = mem
		d := load(t, mem).Reopen(tt.opts)
		file := d.newStagingPath() + tt.suffix
		must(t, durable.WriteFile(mem, file, nil))
		must(t, d.Prepare())
		if stays := exists(mem, file); stays != tt.stays {
			t.Errorf("%s: stays: %t", name, stays)
		}
	}
}

// createStaged returns a staged file on a new drive.
func createStaged(t *testing.T) *stagedFile {
	t.Helper()
	mem, _ := newDrive(t)
	d := load(t, mem)
	must(t, mem.MkdirAll(mem.PathJoin(d.blobDir(), stagingDir), dirMode))
	file, _, err := d.CreateStaged()
	must(t, err)
	staged, ok := file.(*stagedFile)
	if !ok {
		t.Fatalf("a staged file has the type %T", file)
	}
	return staged
}

func TestWriteBackOfAClosedFile(t *testing.T) {
	t.Parallel()
	f := createStaged(t)
	must(t, f.Close())
	if err := directfile.New(f, 0).WriteBack(); !errors.Is(err, fs.ErrClosed) {
		t.Errorf("a closed descriptor is used: %v", err)
	}
}

func TestFailedWriteBackFailsTheDrive(t *testing.T) {
	t.Parallel()
	f := createStaged(t)
	err := f.UseDescriptor(func(uintptr) error { return syscall.EIO })
	if !errors.Is(err, syscall.EIO) || f.drive.Err() == nil {
		t.Errorf("the call returns %v, and the drive's error is %v", err, f.drive.Err())
	}
}

func TestHangingWriteBackKeepsItsDescriptor(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := createStaged(t)
		release := make(chan struct{})
		err := f.UseDescriptor(func(uintptr) error {
			<-release
			return nil
		})
		if !errors.Is(err, errHanging) {
			t.Errorf("the call returns %v", err)
		}

		_ = f.Close() // it returns the drive's error
		synctest.Wait()
		if f.drive.running.Load() != 2 { // the call, and the Close that waits for it
			t.Error("the descriptor is closed while it is in use")
		}
		close(release)
		synctest.Wait()
		if !f.closed {
			t.Error("the descriptor stays open")
		}
	})
}
