package pebbledb

import (
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"ringbin/storage/pebbledb/manifest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func manifestOptions(fs vfs.FS) *pebble.Options {
	o := walOptions(fs, 64<<10)
	o.DisableAutomaticCompactions = true
	return o
}

// extendManifest makes a database append to its manifest, and sync it.
func extendManifest(t *testing.T, db *pebble.DB) {
	t.Helper()
	must(t, db.Set([]byte("key"), []byte("value"), pebble.Sync))
	must(t, db.Flush())
}

// TestDatabaseInUseIsNotCorrupt: the check precedes Pebble's lock, and a copy of a data directory can have a link to a
// running node's database. A node sets a corrupt database aside.
func TestDatabaseInUseIsNotCorrupt(t *testing.T) {
	t.Parallel()
	mem := vfs.NewMem()
	db, err := pebble.Open("db", manifestOptions(mem))
	must(t, err)

	writes := 0
	busy := errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpOpen {
			extendManifest(t, db)
			writes++
		}
		return nil
	}))
	if err := manifest.Check(busy, "db"); err != nil || writes < 2 {
		t.Errorf("after %d writes: %v", writes, err)
	}
	must(t, db.Close())
}

// TestSyncedLengthSurvivesPowerLossAndRollback also opens each crashed database as 1.4.0 does, which leaves the record
// of the length as it is.
func TestSyncedLengthSurvivesPowerLossAndRollback(t *testing.T) {
	t.Parallel()
	mem := vfs.NewCrashableMem()
	must(t, Create(mem, "db", manifestOptions(mem)))

	var mu sync.Mutex // protects random and crashed
	var crashed []*vfs.MemFS
	random := rand.New(rand.NewPCG(1, 2))
	crashing := errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind.ReadOrWrite() == errorfs.OpIsRead || strings.HasSuffix(op.Path, ".sst") {
			return nil
		}
		kept := []int{0, 50, 100}
		if op.Kind == errorfs.OpFileSync && strings.Contains(op.Path, "MANIFEST-") {
			kept = slices.Repeat(kept, 10) // few of them keep the length, but not the bytes
		}

		mu.Lock()
		defer mu.Unlock()
		for _, percent := range kept {
			crashed = append(crashed, mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: random}))
		}
		return nil
	}))
	openAndExtend := func(o *pebble.Options) {
		db, err := Open(o.FS, "db", o)
		must(t, err)
		extendManifest(t, db)
		must(t, db.Close())
	}
	openAndExtend(manifestOptions(crashing))
	if len(crashed) == 0 {
		t.Fatal("there was no power loss")
	}

	for _, disk := range crashed {
		released := manifestOptions(disk)
		released.FS = disk
		openAndExtend(released)
		must(t, manifest.Check(disk, "db"))
	}
}
