package offline

import (
	"os"
	"path/filepath"
	"strings"

	"ringbin/node/internal/disk"
)

// fstabPath is the system's table of mount points.
const fstabPath = "/etc/fstab"

// mountPointOf returns the directory at which the volume with an existing path is mounted.
func mountPointOf(path string) string {
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		path = resolved
	}
	for parent := filepath.Dir(path); parent != path && disk.SameVolume(path, parent); parent = filepath.Dir(path) {
		path = parent
	}
	return path
}

// unmountedParent returns the mount point in an fstab file that is path or contains it, if no volume is mounted
// there. Otherwise it returns "".
func unmountedParent(fstab, path string) string {
	table, _ := os.ReadFile(fstab) // a system without the file expects no mounts
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		path = resolved
	}
	for line := range strings.Lines(string(table)) {
		fields := strings.Fields(line)
		// A bind mount can be on its parent's volume.
		if len(fields) < 4 || strings.HasPrefix(fields[0], "#") || strings.Contains(fields[3], "bind") {
			continue
		}
		point, err := filepath.EvalSymlinks(strings.ReplaceAll(fields[1], `\040`, " "))
		if err == nil && filepath.IsAbs(point) && strings.HasPrefix(path+"/", point+"/") && mountPointOf(point) != point {
			return point
		}
	}
	return ""
}
