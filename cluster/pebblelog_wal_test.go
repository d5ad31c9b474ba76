package cluster

import (
	"errors"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"ringbin/storage/durable"
	"ringbin/storage/pebbledb"
)

func deleteLogWALs(t *testing.T, fs vfs.FS) {
	t.Helper()
	dir := fs.PathJoin("raft", pebbleLogDir)
	names, err := fs.List(dir)
	for _, name := range slices.DeleteFunc(names, func(name string) bool { return !pebbledb.IsWAL(name) }) {
		err = errors.Join(err, fs.Remove(fs.PathJoin(dir, name)))
	}
	if err = errors.Join(err, durable.SyncDir(fs, dir)); err != nil {
		t.Fatal(err)
	}
}

func TestPebbleLogSavesDeletedWALs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewCrashableMem()
		p := mustPebbleLog(t, fs)
		err := p.StoreLogs(entries(1, 3))
		synctest.Wait() // Pebble removes an obsolete WAL
		deleteLogWALs(t, fs)
		err = errors.Join(err, p.StoreLogs(entries(4, 6)))
		synctest.Wait()

		restarted := mustPebbleLog(t, fs.CrashClone(vfs.CrashCloneCfg{}))
		for _, e := range entries(1, 6) {
			err = errors.Join(err, restarted.GetLog(e.Index, new(raft.Log)))
		}
		if err = errors.Join(err, p.Close(), restarted.Close()); err != nil {
			t.Fatal(err)
		}
	})
}

// TestPebbleLogWithoutWALsIsDamaged (invariant I15): the tables alone look like an intact log with an older term.
func TestPebbleLogWithoutWALsIsDamaged(t *testing.T) {
	t.Parallel()
	o := LogOptions{FS: vfs.NewMem(), Dir: "raft", Kind: LogPebble, Logger: slog.New(slog.DiscardHandler)}
	for term := range uint64(2) {
		l, err := OpenLog(o)
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(l.stable.SetUint64(keyCurrentTerm, term+1), l.Close()); err != nil {
			t.Fatal(err)
		}
		o.IsMember = true
	}

	deleteLogWALs(t, o.FS)
	if _, err := OpenLog(o); !IsDamage(err) || !errors.Is(err, errNoWAL) {
		t.Errorf("opening the log: %v", err)
	}
}
