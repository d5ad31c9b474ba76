package datadir

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"ringbin/storage"
)

func beAlone(id *Identity) {
	id.Cluster, id.Peers = "c", map[storage.NodeID]string{id.Node: "127.0.0.1:8081"}
}

func TestCopyOfIdentityIsNeverOutdated(t *testing.T) {
	t.Parallel()
	mem := vfs.NewCrashableMem()
	random := rand.New(rand.NewPCG(1, 2))
	var clones []*vfs.MemFS
	d := openDir(t, errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind.ReadOrWrite() == errorfs.OpIsWrite {
			clones = append(clones, mem.CrashClone(vfs.CrashCloneCfg{}), mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 50, RNG: random}))
		}
		return nil
	})))
	must(t, d.UpdateIdentity(beAlone))
	must(t, d.UpdateIdentity(func(id *Identity) { id.Incarnation++ }))
	must(t, d.UpdateIdentity(func(id *Identity) { id.Peers = map[storage.NodeID]string{"other": "127.0.0.1:8082"} }))
	if d.Exists(IdentityCopy) {
		t.Error("a node with a peer has a copy")
	}

	copies := 0
	for i, clone := range clones {
		crashed := &Dir{fs: clone, path: "data"}
		saved, err := crashed.ReadFile(IdentityCopy)
		if isNotExist(err) {
			continue
		}
		copies++
		if current, _ := crashed.ReadFile(IdentityFile); !bytes.Equal(saved, current) {
			t.Errorf("power loss %d: the copy has %s, node.json has %s", i, saved, current)
		}
	}
	if copies == 0 {
		t.Error("there never was a copy")
	}
}

func TestLostIdentityIsNotReplaced(t *testing.T) {
	t.Parallel()
	for advice, lost := range map[string][]string{
		"cp -p":     {IdentityFile},
		"--replace": {IdentityFile, IdentityCopy},
	} {
		dir, _ := linkedMember(t, Raft)
		must(t, os.WriteFile(filepath.Join(dir, Meta, databaseMarker+"1"), nil, 0o600))
		d, err := Open(vfs.Default, dir)
		must(t, err)
		must(t, d.UpdateIdentity(beAlone))
		must(t, d.Close())
		for _, name := range lost {
			must(t, os.Remove(d.Path(name)))
		}

		_, serving := Open(vfs.Default, dir)
		_, checking := OpenExisting(dir)
		for _, err := range []error{serving, checking} {
			if storage.CodeOf(err) != "identity_damaged" || !strings.Contains(fmt.Sprint(err), advice) {
				t.Errorf("without %q: %v", lost, err)
			}
		}
		if d.Exists(IdentityFile) {
			t.Errorf("without %q, the node got a new identity", lost)
		}
	}
}

func TestAdviceForLostIdentityRunsInShell(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "bob's data")
	alone := member
	beAlone(&alone)
	must(t, os.Mkdir(dir, 0o700))
	must(t, WriteIdentity(vfs.Default, dir, alone))
	must(t, os.Remove(filepath.Join(dir, IdentityFile)))

	_, err := OpenExisting(dir)
	advice := regexp.MustCompile(`cp -p [^"]+`).FindString(fmt.Sprint(err))
	if out, err := exec.Command("sh", "-c", advice).CombinedOutput(); err != nil || PeekIdentity(dir).Node != alone.Node {
		t.Errorf("%q: %v: %s", advice, err, out)
	}
}

func TestStartRestoresTheCopyOfIdentity(t *testing.T) {
	t.Parallel()
	fs := vfs.NewMem()
	addEntries(t, fs, memberFiles)
	alone := member
	beAlone(&alone)
	must(t, WriteIdentity(fs, "data", alone))
	d := openDir(t, fs)

	must(t, d.WriteFile(IdentityCopy, []byte("damaged")))
	d = reopen(t, fs, d)
	if saved, err := d.ReadFile(IdentityCopy); !isIntactIdentity(saved) {
		t.Errorf("the copy has %q: %v", saved, err)
	}
}

func TestUnmountedFolderIsNotLost(t *testing.T) {
	t.Parallel()
	for _, folder := range []string{Raft, Meta, Blobs} {
		dir, target := linkedMember(t, folder)
		must(t, os.Rename(target, target+".unmounted"))

		_, err := Open(vfs.Default, dir)
		if !strings.Contains(fmt.Sprint(err), folder+" is a link to a folder that does not exist") {
			t.Errorf("%s: %v", folder, err)
		}
		if id := PeekIdentity(dir); id.Node != member.Node || id.Incarnation != member.Incarnation {
			t.Errorf("%s: the identity has become %+v", folder, id)
		}
	}
}
