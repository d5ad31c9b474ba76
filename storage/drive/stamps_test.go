package drive

import (
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"ringbin/storage/durable"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestAgeOf(t *testing.T) {
	t.Parallel()
	stamps, err := LoadStamps(vfs.NewMem(), "")
	must(t, err)
	must(t, stamps.save(1, []Stamp{{Token: 6, Count: 5}, {Token: 7, Count: 3}, {Token: 8, Count: 5}}))
	must(t, stamps.Disown(Marker{ID: 1, Stamp: Stamp{Token: 6, Count: 1}}))
	stamps, err = LoadStamps(stamps.fs, "")
	must(t, err)

	for name, tt := range map[string]struct {
		id     ID
		stamp  Stamp
		age    Age
		issued bool
	}{
		"the last stamp":    {1, Stamp{Token: 8, Count: 5}, Age{}, true},
		"an earlier one":    {1, Stamp{Token: 8, Count: 4}, Age{Counts: 1}, true},
		"an earlier period": {1, Stamp{Token: 7, Count: 3}, Age{Periods: 1}, true},
		"no stamp":          {1, Stamp{}, Age{Periods: 2}, true},
		"a later stamp":     {1, Stamp{Token: 8, Count: 6}, Age{}, false},
		"an unknown period": {1, Stamp{Token: 9, Count: 5}, Age{}, false},
		"a disowned period": {1, Stamp{Token: 6, Count: 5}, Age{}, false},
		"another drive":     {2, Stamp{Token: 8, Count: 5}, Age{}, false},
	} {
		if age, issued := stamps.AgeOf(Marker{ID: tt.id, Stamp: tt.stamp}); age != tt.age || issued != tt.issued {
			t.Errorf("%s: %+v, %t", name, age, issued)
		}
	}
}

// failOn returns a file system on which one kind of operation fails for one path.
func failOn(mem vfs.FS, kind errorfs.OpKind, name string) vfs.FS {
	return errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == kind && op.Path == name {
			return syscall.EIO
		}
		return nil
	}))
}

func TestFindOtherOwner(t *testing.T) {
	t.Parallel()
	const stampsPath, lockPath = "data/" + StampsFile, "data/" + LockFile
	lock := func(d *Drive) {
		_, err := d.fs.Lock(lockPath)
		must(t, err)
	}
	for name, tt := range map[string]struct {
		asker  string
		change func(*Drive)
		want   Owner
	}{
		"the owner itself":  {"data", lock, NoOtherOwner},
		"no owner is named": {"copy", func(d *Drive) { d.marker.DataDir = "" }, NoOtherOwner},
		"no lock file":      {"copy", func(*Drive) {}, OwnerStopped},
		"unlocked":          {"copy", func(d *Drive) { must(t, durable.WriteFile(d.fs, lockPath, nil)) }, OwnerStopped},
		"unreadable":        {"copy", func(d *Drive) { d.fs = failOn(d.fs, errorfs.OpOpen, stampsPath) }, OwnerStopped},
		"locked":            {"copy", lock, OwnerRunning},
		"gone":              {"copy", func(d *Drive) { must(t, d.fs.RemoveAll("data")) }, OwnerAbsent},
	} {
		mem, _ := newDrive(t)
		must(t, mem.MkdirAll("data", dirMode))
		stamps, err := LoadStamps(mem, "data")
		must(t, err)
		d := load(t, mem)
		must(t, stamps.Apply(d, nil))

		tt.change(d)
		if got, err := d.FindOtherOwner(tt.asker); got != tt.want || err != nil {
			t.Errorf("%s: %d, %v; want %d", name, got, err, tt.want)
		}
	}
}

// TestOwnerUnderAnotherName uses real directories, because only those have an identity.
func TestOwnerUnderAnotherName(t *testing.T) {
	t.Parallel()
	own := t.TempDir()
	d := New(testPath, Options{FS: vfs.Default})
	for named, isOwn := range map[string]bool{own + "/.": true, t.TempDir(): false, own + "/missing": false} {
		d.marker.DataDir = named
		if got, err := d.FindOtherOwner(own); (got == NoOtherOwner) != isOwn || err != nil {
			t.Errorf("%s: %d, %v", named, got, err)
		}
	}
}
