package drive

import (
	"errors"
	"io/fs"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage"
	"ringbin/storage/durable"
)

const testPath = "drive"

func load(t *testing.T, mem vfs.FS) *Drive {
	t.Helper()
	d := New(testPath, Options{FS: mem})
	if err := d.LoadMarker(); err != nil {
		t.Fatal(err)
	}
	return d
}

// newDrive returns a file system with an unclaimed drive.
func newDrive(t *testing.T) (vfs.FS, Marker) {
	t.Helper()
	mem := vfs.NewMem()
	if err := mem.MkdirAll(testPath, dirMode); err != nil {
		t.Fatal(err)
	}
	m, err := Add(mem, testPath, AddOptions{MinFree: 5})
	if err != nil {
		t.Fatal(err)
	}
	return mem, m
}

func TestAddKeepsTheDriveAndItsOwner(t *testing.T) {
	t.Parallel()
	const markerPath = testPath + "/" + MarkerFile
	update := func(change func(*Marker)) func(vfs.FS) error {
		return func(mem vfs.FS) error {
			d := New(testPath, Options{FS: mem})
			return errors.Join(d.LoadMarker(), d.UpdateMarker(change))
		}
	}
	claim := update(func(m *Marker) { m.Node = "n1" })
	damage := func(mem vfs.FS) error { return durable.WriteFile(mem, markerPath, []byte(`{"format": 1, "id": "x`)) }
	for name, tt := range map[string]struct {
		before   func(vfs.FS) error
		takeOver bool
		want     string // part of the error; "": success
	}{
		"unclaimed":                {func(vfs.FS) error { return nil }, false, ""},
		"claimed":                  {claim, false, "already a drive of node n1"},
		"taken over":               {claim, true, ""},
		"removed":                  {update(func(m *Marker) { m.Node, m.Removal = "n1", RemovalFinished }), false, ""},
		"being removed":            {update(func(m *Marker) { m.Node, m.Removal = "n1", RemovalStarted }), false, "already a drive"},
		"lost marker":              {func(mem vfs.FS) error { return mem.Remove(markerPath) }, false, ""},
		"damaged marker":           {damage, false, "--take-over"},
		"damaged marker, replaced": {damage, true, ""},
		"no directory":             {func(mem vfs.FS) error { return mem.RemoveAll(testPath) }, false, "mount the drive"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			mem, first := newDrive(t)
			if err := tt.before(mem); err != nil {
				t.Fatal(err)
			}
			_, err := Add(mem, testPath, AddOptions{TakeOver: tt.takeOver})
			if tt.want != "" {
				if err == nil || !strings.Contains(err.Error(), tt.want) {
					t.Fatalf("got %v, want %q", err, tt.want)
				}
				return
			}
			if m := load(t, mem).Marker(); err != nil || m.ID != first.ID || m.Node != "" || m.Removal != "" {
				t.Errorf("got %+v and %v after %+v", m, err, first)
			}
		})
	}
}

func TestOnlyOneNodeClaimsADrive(t *testing.T) {
	t.Parallel()
	mem, _ := newDrive(t)
	first, second := load(t, mem), load(t, mem)
	if err := first.UpdateMarker(func(m *Marker) { m.Node = "n1" }); err != nil {
		t.Fatal(err)
	}
	if err := second.UpdateMarker(func(m *Marker) { m.Node = "n2" }); err == nil || load(t, mem).Marker().Node != "n1" {
		t.Errorf("the second claim: %v", err)
	}
}

func TestMarkerWithAnotherIDIsNotUsed(t *testing.T) {
	t.Parallel()
	mem, m := newDrive(t)
	m.ID ^= 1 << 20
	if err := writeMarker(mem, testPath, m); err != nil {
		t.Fatal(err)
	}
	if err := load(t, mem).Prepare(); err == nil || !strings.Contains(err.Error(), "damaged") {
		t.Errorf("Prepare: %v", err)
	}
}

// TestEmptyMountPointIsNeverWritten uses real files, because a file system in memory may create what a real one would not.
func TestEmptyMountPointIsNeverWritten(t *testing.T) {
	t.Parallel()
	cid := storage.SumCID(make([]byte, 100))
	for name, op := range map[string]func(*Drive) error{
		"create": func(d *Drive) error { _, _, err := d.CreateStaged(); return err },
		"marker": func(d *Drive) error { return d.UpdateMarker(func(m *Marker) { m.Node = "n1" }) },
		"check":  func(d *Drive) error { return d.CheckBlobFileSize(cid, 1) },
		"remove": func(d *Drive) error { return d.Remove(d.BlobPath(cid)) },
		"probe":  (*Drive).Probe,
		"lock":   (*Drive).Lock,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			path := t.TempDir()
			_, err := Add(vfs.Default, path, AddOptions{})
			d := New(path, Options{FS: vfs.Default})
			if err := errors.Join(err, d.LoadMarker(), vfs.Default.RemoveAll(path), vfs.Default.MkdirAll(path, dirMode)); err != nil {
				t.Fatal(err)
			}
			err = op(d)
			if names, _ := vfs.Default.List(path); !errors.Is(err, fs.ErrNotExist) || d.Err() == nil || len(names) > 0 {
				t.Errorf("got %v; the drive's error is %v; the mount point has %q", err, d.Err(), names)
			}
		})
	}
}

// TestExchangedDriveIsNoticed: another drive at the path must fail the Drive. Otherwise all blobs would be
// quarantined as missing files.
func TestExchangedDriveIsNoticed(t *testing.T) {
	t.Parallel()
	for _, readOnly := range []bool{false, true} {
		mem, m := newDrive(t)
		d := load(t, mem).Reopen(Options{FS: mem, ReadOnly: readOnly})
		m.ID ^= 1 << 20
		if err := writeMarker(mem, testPath, m); err != nil {
			t.Fatal(err)
		}
		err := d.CheckBlobFileSize(storage.SumCID(make([]byte, 100)), 1)
		if errors.Is(err, ErrBadFile) || d.Err() == nil || !strings.Contains(d.Err().Error(), "the path now has drive") {
			t.Errorf("read-only %t: got %v; the drive's error is %v", readOnly, err, d.Err())
		}
	}
}

// TestTakenDriveIsNotChanged: after another process has stamped or taken over the drive, each change fails.
func TestTakenDriveIsNotChanged(t *testing.T) {
	t.Parallel()
	cid := storage.SumCID(make([]byte, 100))
	for name, op := range map[string]func(*Drive) error{
		"create": func(d *Drive) error { _, _, err := d.CreateStaged(); return err },
		"commit": func(d *Drive) error { return d.RenameStaged(d.BlobPath(cid), storage.SumCID(make([]byte, 101))) },
		"remove": func(d *Drive) error { return d.Remove(d.BlobPath(cid)) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			mem, _ := newDrive(t)
			d := load(t, mem)
			stamps, err := LoadStamps(mem, "")
			if err := errors.Join(err, durable.WriteFile(mem, d.BlobPath(cid), nil), stamps.Apply(load(t, mem), nil)); err != nil {
				t.Fatal(err)
			}
			err = op(d)
			if _, gone := mem.Stat(d.BlobPath(cid)); !errors.Is(err, errMarkerChanged) || gone != nil {
				t.Errorf("got %v; the file: %v", err, gone)
			}
		})
	}
}

func TestMinFreeChangesWhileInUse(t *testing.T) {
	t.Parallel()
	mem, _ := newDrive(t)
	d := load(t, mem)
	err := errors.Join(d.UpdateMarker(func(m *Marker) { m.Node = "n1" }), SetMinFree(mem, testPath, 77), d.Probe())
	if _, _, floor := d.Usage(); err != nil || floor != 77 {
		t.Errorf("the minimum is %d: %v", floor, err)
	}
	if err := d.UpdateMarker(func(m *Marker) { m.Removal = RemovalStarted }); err != nil || load(t, mem).Marker().MinFree != 77 {
		t.Errorf("the next change of the marker: %v", err)
	}
}

// TestStampOfTheMarkerIsKept: stamps that never reach the marker, as in a crash loop, do not push out the one that it has.
func TestStampOfTheMarkerIsKept(t *testing.T) {
	t.Parallel()
	mem, _ := newDrive(t)
	stamps, err := LoadStamps(mem, "")
	if err := errors.Join(err, stamps.Apply(load(t, mem), nil)); err != nil {
		t.Fatal(err)
	}
	for range 2 * stampsKept {
		if _, err := stamps.issue(load(t, mem)); err != nil {
			t.Fatal(err)
		}
	}
	m := load(t, mem).Marker()
	if _, issued := stamps.AgeOf(m); !issued || len(stamps.issued[m.ID]) > stampsKept+1 {
		t.Errorf("issued: %t, with %d stamps", issued, len(stamps.issued[m.ID]))
	}
}
