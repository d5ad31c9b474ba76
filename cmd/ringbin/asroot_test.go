package main

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/spf13/cobra"

	"ringbin/node/datadir"
)

const serviceUID = 4321

// newServiceMachine returns a machine whose node in @/data runs as another user.
func newServiceMachine(t *testing.T) packagedMachine {
	t.Helper()
	m := newPackagedMachine(t, configWithBackup)
	m.write("@/data/node.json", "")
	if err := os.Chown(m.expand("@/data"), serviceUID, serviceUID); err != nil || os.Geteuid() != 0 {
		t.Skip("only root can give files to another user")
	}
	m.giveAway("@/data/node.json")
	return m
}

func (m packagedMachine) giveAway(path string) {
	m.t.Helper()
	m.check(os.Lchown(m.expand(path), serviceUID, serviceUID))
}

func (m packagedMachine) wantOwner(uid int, paths ...string) {
	m.t.Helper()
	for _, path := range paths {
		_, err := os.Stat(m.expand(path))
		if got := datadir.OwnerOf(m.expand(path)).UID; err != nil || got != uid {
			m.t.Errorf("%s belongs to %d, want %d: %v", path, got, uid, err)
		}
	}
}

var errAfterWriting = errors.New("the command has failed")

// writeAndFail runs a command line whose work is to write some files, and then to fail.
func (m packagedMachine) writeAndFail(line string, paths ...string) {
	m.t.Helper()
	err := m.run(line, func(*cobra.Command, []string) error {
		for _, path := range paths {
			m.write(path, "")
		}
		return errAfterWriting
	})
	if !errors.Is(err, errAfterWriting) {
		m.t.Fatalf("%s: %v", line, err)
	}
}

func TestRootLeavesFilesToTheService(t *testing.T) {
	t.Parallel()
	for _, line := range []string{
		"fsck --data-dir", "cluster recover --data-dir", "cluster rejoin --data-dir", "backup restore @/x --data-dir", "backup refill",
		"standby follow --data-dir", "standby promote --data-dir", "standby reclaim --data-dir", "bucket import b --from-backup",
	} {
		m := newServiceMachine(t)
		m.write("@/data/notes", "")
		m.write("@/data/blobs/db/old", "")
		m.giveAway("@/data/blobs/db")
		m.write("@/ssd/old", "")
		m.giveAway("@/ssd")
		m.check(os.Symlink(m.expand("@/ssd"), m.expand("@/data/meta")))

		written := []string{"@/data/raft/snapshots/1", "@/data/blobs/db/new", "@/data/blobs/0a/new", "@/data/meta/new", "@/data/lost-blobs.txt"}
		m.writeAndFail(line+" @/data", written...)
		m.wantOwner(serviceUID, append(written, "@/data/raft")...)
		m.wantOwner(0, "@/data/notes")
	}
}

func TestRootGivesAwayOnlyTheVolumeItUses(t *testing.T) {
	t.Parallel()
	m := newServiceMachine(t)
	m.giveAway("@/etc/key")
	m.write("@/volume/lost+found/1", "")
	m.write("@/foreign/logs/1", "")

	m.writeAndFail("backup restore --data-dir @/volume")
	m.writeAndFail("backup restore --data-dir @/foreign", "@/foreign/node.json")
	m.writeAndFail("backup restore @/x --data-dir @/private", "@/private/node.json")
	m.check(os.Mkdir(m.expand("@/empty"), 0o700))
	m.check(os.Symlink(m.expand("@/empty"), m.expand("@/planted")))
	m.giveAway("@/planted")
	m.writeAndFail("backup restore --data-dir @/planted", "@/planted/node.json")
	m.wantOwner(0, "@/empty", "@/volume", "@/foreign", "@/foreign/logs", "@/private")

	m.writeAndFail("backup restore --data-dir @/volume", "@/volume/node.json")
	m.writeAndFail("backup restore --data-dir @/new/data", "@/new/data/node.json")
	m.writeAndFail("backup create", "@/saved/LOCK")
	m.wantOwner(serviceUID, "@/volume", "@/volume/node.json", "@/new/data", "@/saved")
	m.wantOwner(0, "@/volume/lost+found", "@/new")
}

func TestRootIsNotRedirectedByLinks(t *testing.T) {
	t.Parallel()
	symlink := func(from, to string) error {
		return errors.Join(os.Symlink(from, to), os.Lchown(to, serviceUID, serviceUID))
	}
	for _, link := range []func(from, to string) error{os.Link, symlink} {
		m := newServiceMachine(t)
		m.write("@/private/file", "kept")
		m.check(m.run("fsck --data-dir @/data", func(*cobra.Command, []string) error { // after the check
			return errors.Join(
				link(m.expand("@/private/file"), m.expand("@/data/LOCK")), datadir.InheritOwner(m.expand("@/data/LOCK")),
				symlink(m.expand("@/private"), m.expand("@/data/raft")), datadir.InheritOwner(m.expand("@/data/raft/file")))
		}))
		m.check(os.Remove(m.expand("@/data/raft")))

		for _, line := range []string{"cluster rejoin --yes --data-dir @/data", "secret --force -o @/data/LOCK"} {
			if err := m.run(line, nil); err == nil || !strings.Contains(err.Error(), "is a link") {
				t.Errorf("%s: %v", line, err)
			}
		}
		m.wantOwner(0, "@/private", "@/private/file")
		if text, err := os.ReadFile(m.expand("@/private/file")); string(text) != "kept" {
			t.Errorf("the file behind the link has %q: %v", text, err)
		}
	}
}

func TestRootWritesSecretsForTheService(t *testing.T) {
	t.Parallel()
	m := newServiceMachine(t)
	for _, line := range []string{
		"secret -o @/etc/secret", "secret --force -o @/etc/secret", "backup key -o @/etc/new", "backup key -o @/private",
		"backup token --cluster-secret-file @/etc/secret -o @/etc/token",
	} {
		m.check(m.run(line, nil))
	}
	m.wantOwner(serviceUID, "@/etc/secret", "@/etc/new", "@/etc/token")
	m.wantOwner(0, "@/private")
}

// A process that is killed has no chance to give its files away afterwards.
func TestRootGivesFilesAsItCreatesThem(t *testing.T) {
	t.Parallel()
	m, files := newServiceMachine(t), datadir.InheritingFS(vfs.Default)
	m.check(files.MkdirAll(m.expand("@/data/blobs/0a"), 0o700))
	f, err := files.Create(m.expand("@/data/blobs/0a/1"), vfs.WriteCategoryUnspecified)
	m.check(err)
	lock, err := files.Lock(m.expand("@/data/LOCK"))
	m.check(err)
	m.wantOwner(serviceUID, "@/data/blobs", "@/data/blobs/0a/1", "@/data/LOCK")
	m.check(errors.Join(f.Close(), lock.Close()))
}
