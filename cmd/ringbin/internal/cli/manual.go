package cli

import (
	"os"
	"path/filepath"
)

// ManualLocationHint returns a sentence that names the folder of the manual.
func ManualLocationHint() string {
	program, err := os.Executable()
	if err == nil {
		program, err = filepath.EvalSymlinks(program)
	}

	if dir := findManualDir(program); err == nil && dir != "" {
		return "The manual is in " + dir
	}
	return "The manual is in the docs directory of the source, or in /usr/share/doc/ringbin/docs if you installed a package"
}

// findManualDir returns the folder of the manual for the executable at the path `program`, or "".
// It expects the executable in the bin folder of an installation or a Git clone.
func findManualDir(program string) string {
	prefix := filepath.Dir(filepath.Dir(program))
	for _, dir := range []string{filepath.Join(prefix, "share", "doc", "ringbin", "docs"), filepath.Join(prefix, "docs")} {
		if _, err := os.Stat(filepath.Join(dir, "operate", "troubleshooting.md")); err == nil { //nolint:gosec // it only looks for the manual
			return dir
		}
	}
	return ""
}
