package backup

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"ringbin/node/datadir"
	"ringbin/storage"
)

func TestTargetInDataDirectory(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	at := func(name string) string { return filepath.Join(root, name) }
	err := errors.Join(
		os.MkdirAll(at("used/"+datadir.Raft), 0o700), os.WriteFile(at("used/"+datadir.IdentityFile), nil, 0o600), os.Mkdir(at("disk"), 0o700),
		os.Symlink(at("used/"+datadir.Raft), at("to-used")), os.Symlink("new/backups", at("to-new")), os.Symlink(".", at("alias")),
		os.Symlink("../disk", at("used/out")), os.Symlink("loop", at("loop")),
	)
	if err != nil {
		t.Fatal(err)
	}
	for target, inside := range map[string]bool{
		"used": true, "used/a/b": true, "to-used/a": true, "new": true, "new/a": true, "to-new/a": true, "alias/new/a": true,
		"newer": false, "disk": false, "used/out/a": false, "loop/a": false, ".": false,
	} {
		for _, dataDir := range []string{"new", "alias/new"} {
			if fault := InvalidTargetReason(at(target), at(dataDir)); (fault != "") != inside {
				t.Errorf("%s with the data directory %s: %q", target, dataDir, fault)
			}
		}
	}
	if _, err := Create(t.Context(), CreateOptions{Dir: at("to-used/a"), Source: sourceAt(t, 10, 0)}); storage.KindOf(err) != storage.KindInvalid {
		t.Errorf("a backup into a data directory: %v", err)
	}
}
