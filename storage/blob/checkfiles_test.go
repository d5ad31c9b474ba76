package blob

import (
	"bytes"
	"fmt"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"ringbin/storage"
)

func TestStrayTablesAreNoticed(t *testing.T) {
	t.Parallel()
	fs := vfs.NewCrashableMem()
	addStray := func(fs vfs.FS) {
		f, err := fs.Create(fs.PathJoin(testDir, storeDBDir, "009999.sst"), vfs.WriteCategoryUnspecified)
		must(t, err)
		must(t, f.Close())
	}

	s := openAt(t, fs, testDir)
	put(t, s, content(1, 300), Mark{Generation: 1})
	mustClose(t, s)
	must(t, CheckFiles(fs, testDir))

	s = openAt(t, fs, testDir)
	crashed := fs.CrashClone(vfs.CrashCloneCfg{})
	addStray(crashed) // as an interrupted compaction does
	must(t, CheckFiles(crashed, testDir))

	addStray(fs)
	mustClose(t, s)
	if got := fmt.Sprint(CheckFiles(fs, testDir)); !strings.Contains(got, "has 1 files of another database, which a start would delete: 009999.sst") {
		t.Errorf("with a stray table: %s", got)
	}
}

func TestTablesOfAFailedIngestAreNoStrays(t *testing.T) {
	t.Parallel()
	var failsOnce atomic.Bool
	mem := vfs.NewMem()
	s := openAt(t, errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if isSync(op) && mem.PathBase(op.Path) == storeDBDir && failsOnce.Swap(false) {
			return syscall.ENOSPC
		}
		return nil
	})), testDir)

	failsOnce.Store(true)
	large := largeBlobs(1)[0]
	if _, err := s.Put(t.Context(), storage.SumCID(large), bytes.NewReader(large), Mark{Generation: 1}); err == nil {
		t.Fatal("the ingest did not fail")
	}
	mustClose(t, s)
	must(t, CheckFiles(mem, testDir))
}
