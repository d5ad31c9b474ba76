package slowdisk

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"ringbin/testcluster/testenv"
)

// mountForTest returns a disk and its mount point. It skips the test if the machine cannot simulate the disk.
func mountForTest(t *testing.T, o Options) (*Disk, string) {
	t.Helper()
	if err := Check(o.FileSystem); err != nil {
		t.Skip(err)
	}

	at := filepath.Join(t.TempDir(), "disk")
	d, err := Mount(t.Context(), at, t.TempDir(), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := d.Close(); err != nil {
			t.Error(err)
		}
	})
	return d, at
}

func TestSyncReachesTheDisk(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	d, dir := mountForTest(t, Options{FileSystem: Ext4})

	const size = 1 << 20
	d.SetSpeed(Speed{Flush: 50 * time.Millisecond, BytesPerSecond: 10 * size})
	before, began := d.Counts(), time.Now()
	f, err := os.Create(filepath.Join(dir, "file"))
	if err != nil {
		t.Fatal(err)
	}
	_, err = f.Write(make([]byte, size))
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		t.Fatal(err)
	}

	after, took := d.Counts(), time.Since(began)
	if after.Written-before.Written < size || after.Flushes == before.Flushes || took < 150*time.Millisecond {
		t.Errorf("from %+v to %+v in %v", before, after, took)
	}
}

// TestPowerCutDuringSync overwrites a synced file. The new data has reached the disk when its flush stalls.
func TestPowerCutDuringSync(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for _, kind := range []FileSystem{Ext4, XFS} {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			d, dir := mountForTest(t, Options{FileSystem: kind, Volatile: true})
			file := filepath.Join(dir, "file")
			if err := overwrite(file, "synced"); err != nil {
				t.Fatal(err)
			}

			stalled := d.StallFlushes()
			result := make(chan error)
			go func() { result <- overwrite(file, "is cut") }()
			<-stalled
			if lost, err := d.CutPower(1, testenv.Rand(t)); lost == 0 || err != nil {
				t.Errorf("%d sectors were lost: %v", lost, err)
			}
			if err := <-result; err == nil {
				t.Error("the sync has succeeded without power")
			}

			if err := d.PowerOn(t.Context()); err != nil {
				t.Fatal(err)
			}
			if got, err := os.ReadFile(file); string(got) != "synced" {
				t.Errorf("got %q, %v", got, err)
			}
		})
	}
}

func overwrite(file, text string) error {
	f, err := os.OpenFile(file, os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	return errors.Join(err, f.Sync(), f.Close())
}

func TestCutTearsOnlyUnflushedWrites(t *testing.T) {
	t.Parallel()
	const size = 256 * sectorBytes
	path := filepath.Join(t.TempDir(), "image")
	image, err := os.Create(path)
	if err := errors.Join(err, image.Truncate(size)); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = image.Close() }()

	c := newWriteCache(image, true)
	fill := func(version byte) {
		if _, err := c.write(bytes.Repeat([]byte{version}, size), 0); err != nil {
			t.Fatal(err)
		}
	}
	fill('a')
	if err := c.flush(func() { fill('b') }); err != nil { // a flush does not cover a write that arrives during it
		t.Fatal(err)
	}
	fill('c')
	if _, err := c.cut(0.5, testenv.Rand(t)); err != nil {
		t.Fatal(err)
	}

	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var versions []byte
	for sector := range slices.Chunk(data, sectorBytes) {
		if bytes.Count(sector, sector[:1]) != sectorBytes {
			t.Fatalf("a sector is torn: %q", sector)
		}
		versions = append(versions, sector[0])
	}
	slices.Sort(versions)
	if got := string(slices.Compact(versions)); got != "abc" {
		t.Errorf("the sectors have the versions %q", got)
	}
}
