package datadir

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// modeOf returns the permissions of a path.
func modeOf(t *testing.T, path string) fs.FileMode {
	t.Helper()
	st, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	return st.Mode().Perm()
}

// TestModesArePutRight checks that each start takes the rights of others away, and
// leaves stricter modes alone.
func TestModesArePutRight(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ dir, secret, wantDir, wantSecret fs.FileMode }{
		{0o755, 0o644, 0o700, 0o600},
		{0o777, 0o666, 0o700, 0o600},
		{0o750, 0o640, 0o700, 0o600},
		{0o700, 0o444, 0o700, 0o600},
		{0o700, 0o400, 0o700, 0o400},
	} {
		path := filepath.Join(t.TempDir(), "data")
		secret := filepath.Join(path, SecretFile)
		d, err := Open(vfs.Default, path)
		if err != nil {
			t.Fatal(err)
		}
		if err := d.WriteSecret([]byte("s")); err != nil {
			t.Fatal(err)
		}
		if dir, file := modeOf(t, path), modeOf(t, secret); dir != 0o700 || file != 0o600 {
			t.Errorf("a new directory is %o, its secret %o", dir, file)
		}
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
		for path, mode := range map[string]fs.FileMode{path: c.dir, secret: c.secret} {
			if err := os.Chmod(path, mode); err != nil {
				t.Fatal(err)
			}
		}
		if d, err = Open(vfs.Default, path); err != nil {
			t.Fatal(err)
		}
		if dir, file := modeOf(t, path), modeOf(t, secret); dir != c.wantDir || file != c.wantSecret {
			t.Errorf("%o and %o became %o and %o", c.dir, c.secret, dir, file)
		}
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// TestSharedDirectoryStaysShared checks that a node in a directory like /tmp starts,
// and does not lock the others out of it.
func TestSharedDirectoryStaysShared(t *testing.T) {
	t.Parallel()
	path := t.TempDir()
	if err := os.Chmod(path, 0o777|fs.ModeSticky); err != nil {
		t.Fatal(err)
	}
	d, err := Open(vfs.Default, path)
	if err != nil {
		t.Fatal(err)
	}
	if err := d.RestrictPermissions(); err == nil || modeOf(t, path) != 0o777 {
		t.Errorf("%o, %v", modeOf(t, path), err)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
}
