package datadir

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/gofrs/flock"

	"ringbin/storage"
)

const memberFiles = "meta/ACTIVE meta/db-1/a raft/raft.db raft/raft.journal raft/snapshots/1-2-3/meta.json raft/archive/1-2.entries blobs/db/a"

var member = Identity{Format: FormatJournal, Node: "old", Incarnation: 1, Cluster: "c"}

// TestResetSurvivesPowerLoss loses power before each write. No node may start with a part of its old files.
func TestResetSurvivesPowerLoss(t *testing.T) {
	t.Parallel()
	mem := vfs.NewCrashableMem()
	addEntries(t, mem, memberFiles)
	must(t, WriteIdentity(mem, "data", member))
	var clones []*vfs.MemFS
	d := openDir(t, errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind.ReadOrWrite() == errorfs.OpIsWrite {
			clones = append(clones, mem.CrashClone(vfs.CrashCloneCfg{}))
		}
		return nil
	})))
	must(t, d.ResetMembership())

	refused := 0
	for i, clone := range append(clones, mem.CrashClone(vfs.CrashCloneCfg{})) {
		d, err := Open(clone, "data")
		if strings.Contains(fmt.Sprint(err), "cluster rejoin") {
			refused++
			d, err = &Dir{fs: clone, path: "data"}, nil
			must(t, d.ResetMembership())
		}
		must(t, err)

		isOld := d.Identity().Node == member.Node
		for name := range strings.FieldsSeq(memberFiles) {
			if want := isOld || strings.HasPrefix(name, Blobs); d.Exists(name) != want {
				t.Errorf("power loss %d: the node is its old self: %t, and has %s: %t", i, isOld, name, !want)
			}
		}
	}
	if refused == 0 {
		t.Error("no start was refused")
	}
}

// linkedMember returns a data directory with a folder that is a link, and where that leads.
func linkedMember(t *testing.T, folder string) (dir, target string) {
	t.Helper()
	dir, target = t.TempDir(), filepath.Join(t.TempDir(), "volume")
	for name := range strings.FieldsSeq(memberFiles + " " + folder + "/notes.txt") {
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
		must(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
	}
	must(t, WriteIdentity(vfs.Default, dir, member))
	must(t, os.Rename(filepath.Join(dir, folder), target))
	must(t, os.Symlink(target, filepath.Join(dir, folder)))
	return dir, target
}

func reset(t *testing.T, dir string) error {
	t.Helper()
	d, err := OpenForReset(dir)
	must(t, err)
	defer func() { must(t, d.Close()) }()
	return d.ResetMembership()
}

func TestResetKeepsLinksAndOtherFiles(t *testing.T) {
	t.Parallel()
	for _, folder := range membershipFolders {
		dir, _ := linkedMember(t, folder)
		must(t, reset(t, dir))
		left, err := os.ReadDir(filepath.Join(dir, folder))
		if err != nil || len(left) != 1 || left[0].Name() != "notes.txt" {
			t.Errorf("%s has %v: %v", folder, left, err)
		}
	}
}

func TestResetRefusesAnAbsentOrUsedFolder(t *testing.T) {
	t.Parallel()
	dir, target := linkedMember(t, Raft)
	lock := flock.New(filepath.Join(target, "raft.db"))
	must(t, lock.Lock())
	inUse := reset(t, dir)
	must(t, lock.Close())
	must(t, os.Rename(target, target+".unmounted"))
	absent := reset(t, dir)

	if !strings.Contains(fmt.Sprint(inUse), "in use") || !strings.Contains(fmt.Sprint(absent), "mount its volume") {
		t.Errorf("in use: %v; absent: %v", inUse, absent)
	}
	if _, err := os.Stat(filepath.Join(dir, "meta/ACTIVE")); err != nil || PeekIdentity(dir).Format != member.Format {
		t.Errorf("the directory has changed: %v", err)
	}
}

func TestSingleNodeKeepsItsMetadataWithoutALog(t *testing.T) {
	t.Parallel()
	alone := member
	alone.Peers = map[storage.NodeID]string{alone.Node: "127.0.0.1:8081"}
	d := openDir(t, directoryWith(t, alone, "meta/db-1/a"))
	if !d.Exists("meta/db-1/a") || d.Identity().Node != alone.Node {
		t.Errorf("the node has become %+v", d.Identity())
	}
}
