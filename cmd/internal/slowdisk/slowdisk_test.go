package slowdisk

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"ringbin/testcluster/testenv"
)

func TestSyncReachesTheDisk(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	if err := Check(); err != nil {
		t.Skip(err)
	}
	dir := t.TempDir()
	d, err := Mount(t.Context(), filepath.Join(dir, "disk"), filepath.Join(dir, "work"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := d.Close(); err != nil {
			t.Error(err)
		}
	}()

	const size = 1 << 20
	d.SetSpeed(Speed{Flush: 50 * time.Millisecond, BytesPerSecond: 10 * size})
	before, began := d.Counts(), time.Now()
	f, err := os.Create(filepath.Join(dir, "disk", "file"))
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
