package cli

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// linksMax limits a chain of symbolic links, as Linux does.
const linksMax = 40

// FollowSymlinks returns the path of the file that a write to name would change, even if that file does not exist yet.
// Renaming a new file to that path keeps the symbolic links that lead to it.
func FollowSymlinks(name string) (string, error) {
	for range linksMax {
		// Resolve the directory first, because ".." in a link's target refers to the real parent.
		dir, file := filepath.Split(name)
		dir, err := filepath.EvalSymlinks(dir + ".")
		if err != nil {
			return "", err
		}
		name = filepath.Join(dir, file)

		if info, err := os.Lstat(name); err != nil || info.Mode()&fs.ModeSymlink == 0 {
			return name, nil //nolint:nilerr // the caller creates the file, or reports why it can't
		}

		if name, err = os.Readlink(name); err != nil {
			return "", err
		}
		if !filepath.IsAbs(name) {
			name = dir + string(filepath.Separator) + name
		}
	}
	return "", fmt.Errorf("%s: too many levels of symbolic links", name)
}

// ResolveSymlinkTarget returns the file that path leads to through symbolic links. It rejects a device or a pipe, which
// must be neither replaced nor deleted.
func ResolveSymlinkTarget(path string) (string, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return "", fmt.Errorf("%s is not a regular file", path)
	}
	return FollowSymlinks(path)
}
