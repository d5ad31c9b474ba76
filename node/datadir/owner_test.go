package datadir

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

var serviceUser = Owner{UID: 4321, GID: 4321}

// ownedTree returns a directory of serviceUser. Each entry's name says whose and what it is.
func ownedTree(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.Chown(dir, serviceUser.UID, serviceUser.GID); err != nil || os.Geteuid() != 0 {
		t.Skip("only root can give files to another user")
	}

	root, err := os.OpenRoot(dir)
	must(t, err)
	for _, name := range []string{"root-dir", "root-volume/lost+found", "root-full/a", "root-sticky", "user-dir", "other-dir"} {
		must(t, root.MkdirAll(name, 0o700))
	}
	must(t, root.Chmod("root-sticky", 0o777|fs.ModeSticky))

	must(t, root.WriteFile("root-file", nil, 0o600))
	for _, name := range []string{"root-hardlink", "user-hardlink"} {
		must(t, root.WriteFile(name, nil, 0o600))
		must(t, root.Link(name, name+"2"))
	}
	for name, target := range map[string]string{"root-to-root": "root-dir", "user-to-root": "root-dir", "user-to-user": "user-dir"} {
		must(t, root.Symlink(target, name))
	}

	for _, name := range []string{"user-dir", "user-hardlink", "user-to-root", "user-to-user"} {
		must(t, root.Lchown(name, serviceUser.UID, serviceUser.GID))
	}
	must(t, root.Chown("other-dir", serviceUser.UID+1, -1))
	must(t, root.Close())
	return dir
}

func TestThroughWhichLinksRootWrites(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]bool{
		"root-file":     true,
		"root-to-root":  true,
		"user-to-user":  true,
		"user-hardlink": true,
		"user-to-root":  false,
		"root-hardlink": false,
	} {
		dir := ownedTree(t)
		path := filepath.Join(dir, Ballast)
		must(t, os.Rename(filepath.Join(dir, name), path))

		for _, err := range []error{CheckLink(path), serviceUser.CheckLinks(dir)} {
			if (err == nil) != want {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}

func TestWhatRootGivesAway(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ inherited, fresh bool }{
		"root-dir":         {true, true},
		"root-volume":      {true, true},
		"root-full":        {true, false},
		"root-sticky":      {true, false},
		"root-file":        {true, false},
		"root-hardlink":    {false, false},
		"other-dir":        {false, false},
		"root-to-root":     {false, true},
		"user-to-root":     {false, false},
		"root-dir/new":     {false, true},
		"user-to-root/new": {false, false},
	} {
		path := filepath.Join(ownedTree(t), name)
		err := InheritOwner(path)
		if (OwnerOf(path) == serviceUser) != c.inherited {
			t.Errorf("InheritOwner leaves %s to %v: %v", name, OwnerOf(path), err)
		}

		path = filepath.Join(ownedTree(t), name)
		undo, err := serviceUser.GiveFresh(path)
		if (OwnerOf(path) == serviceUser) != c.fresh {
			t.Errorf("GiveFresh leaves %s to %v: %v", name, OwnerOf(path), err)
		}
		undo()
	}
}

func TestWhichNamesRootGivesAway(t *testing.T) {
	t.Parallel()
	dir := ownedTree(t)
	for name, want := range map[string]bool{
		IdentityFile:     true,
		"node.json.tmp":  true,
		"raft.forgotten": true,
		"lost-blobs.txt": true,
		SecretFile:       false,
		"node.json.bak":  false,
		"notes.tmp":      false,
	} {
		path := filepath.Join(dir, name)
		must(t, os.WriteFile(path, nil, 0o600))
		must(t, serviceUser.GiveFiles(dir))
		if (OwnerOf(path) == serviceUser) != want {
			t.Errorf("%s belongs to %v", name, OwnerOf(path))
		}
	}
}
