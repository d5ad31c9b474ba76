package datadir

import (
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"ringbin/storage/drive"
)

func TestWhichDrivesRootGivesAway(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		dir    string
		marker drive.Marker
		want   bool
	}{
		"prepared by root":      {"root-dir", drive.Marker{Format: 1, ID: 1}, true},
		"claimed":               {"root-dir", drive.Marker{Format: 1, ID: 1, Node: "n"}, false},
		"removed from its node": {"root-dir", drive.Marker{Format: 1, ID: 1, Node: "n", Removal: drive.RemovalFinished}, true},
		"an invalid marker":     {"root-dir", drive.Marker{}, false},
		"another user's":        {"other-dir", drive.Marker{Format: 1, ID: 1}, false},
	} {
		dir := filepath.Join(ownedTree(t), c.dir)
		marker := filepath.Join(dir, drive.MarkerFile)
		text, err := json.Marshal(c.marker)
		must(t, err)
		must(t, os.WriteFile(marker, text, 0o600))

		must(t, serviceUser.GiveUnclaimedDrive(dir))
		for _, path := range []string{dir, marker} {
			if (OwnerOf(path) == serviceUser) != c.want {
				t.Errorf("%s: %s belongs to %v", name, path, OwnerOf(path))
			}
		}
	}
}

func TestWhichSecretFilesRootGivesAway(t *testing.T) {
	t.Parallel()
	tree := ownedTree(t)
	for name, c := range map[string]struct {
		dir       string
		mode      fs.FileMode
		uid, want int
	}{
		"only root reads it":   {"user-dir", 0o600, 0, serviceUser.UID},
		"its group reads it":   {"user-dir", 0o640, 0, 0},
		"other users read it":  {"user-dir", 0o604, 0, 0},
		"another user's":       {"user-dir", 0o600, 99, 99},
		"for root's directory": {"root-dir", 0o600, 0, 0},
	} {
		f, err := os.CreateTemp(tree, "secret")
		must(t, err)
		must(t, f.Chmod(c.mode))
		must(t, f.Chown(c.uid, -1))

		must(t, giveToOwnerOf(f, filepath.Join(tree, c.dir)))
		must(t, f.Close())
		if got := OwnerOf(f.Name()).UID; got != c.want {
			t.Errorf("%s: it belongs to %d, want %d", name, got, c.want)
		}
	}
}

func TestWhichLinkedDirectoriesRootEnters(t *testing.T) {
	t.Parallel()
	tree := ownedTree(t)
	for name, c := range map[string]struct {
		owner  Owner
		target string
		want   bool
	}{
		"the user's":        {serviceUser, "user-dir", true},
		"root's":            {serviceUser, "root-dir", false},
		"another user's":    {serviceUser, "other-dir", false},
		"a file":            {serviceUser, "user-hardlink", false},
		"missing":           {serviceUser, "missing", false},
		"the owner is root": {Owner{}, "root-dir", false},
	} {
		link := filepath.Join(tree, name+".link")
		must(t, os.Symlink(c.target, link))

		dir := c.owner.openOwnDirectory(link)
		if (dir != nil) != c.want {
			t.Errorf("%s: want %t", name, c.want)
		}
		if dir != nil {
			must(t, dir.Close())
		}
	}
}
