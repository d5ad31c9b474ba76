package pathcheck

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"ringbin/node/internal/disk"
)

// linksMax limits the symbolic links that are followed for one path, as Linux does.
const linksMax = 40

// Mounted returns an error if /etc/fstab expects a volume at or above a path, and that volume is not mounted. Files
// would then go to the disk underneath, where the next mount hides them. The path need not exist.
func Mounted(path string) error {
	fstab, _ := fs.ReadFile(os.DirFS("/etc"), "fstab") // a system without the file expects no mounts
	point := findUnmounted(string(fstab), readMountTable(), path)
	if point == "" {
		return nil
	}
	return fmt.Errorf("cannot use %s: /etc/fstab lists %s, but nothing is mounted there: mount it, or remove that entry", path, point)
}

// findUnmounted returns a mount point of fstab that contains a path, although the path is on a volume above it, or "".
func findUnmounted(fstab, mountTable, path string) string {
	path = RealPath(path)
	for line := range strings.Lines(fstab) {
		entry, ok := parseFstabLine(line)
		if !ok {
			continue
		}

		point := entry.point
		if findMount(mountTable, point).point != point { // a mounted volume is no link, and may hang
			point = RealPath(point)
		}
		if !contains(point, path) {
			continue
		}

		// A bind mount can be on its parent's volume. For other entries the table of mounts proves nothing, because
		// systemd binds a service's directories onto themselves.
		actual := MountPoint(nearestExisting(path))
		if entry.isBind {
			actual = findMount(mountTable, path).point
		}
		if actual != "" && !contains(point, actual) {
			return point
		}
	}
	return ""
}

// fstabEntry is a line of fstab(5).
type fstabEntry struct {
	point  string
	isBind bool
}

// unescapeMountPoint decodes the characters that fstab and mountinfo write in octal.
var unescapeMountPoint = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`).Replace

// parseFstabLine returns false for a line without a mount point, such as a comment or swap space.
func parseFstabLine(line string) (fstabEntry, bool) {
	fields := strings.Fields(line)
	if len(fields) < 3 || strings.HasPrefix(fields[0], "#") || fields[2] == "swap" || !filepath.IsAbs(fields[1]) {
		return fstabEntry{}, false
	}

	entry := fstabEntry{point: filepath.Clean(unescapeMountPoint(fields[1]))}
	if len(fields) > 3 {
		options := strings.Split(fields[3], ",")
		entry.isBind = slices.Contains(options, "bind") || slices.Contains(options, "rbind")
	}
	return entry, true
}

// MountPoint returns the directory at which the volume with an existing path is mounted.
func MountPoint(path string) string {
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		path = resolved
	}
	for parent := filepath.Dir(path); parent != path && disk.SameVolume(path, parent); parent = filepath.Dir(path) {
		path = parent
	}
	return path
}

// RealPath returns an absolute path without symbolic links. The path, and the targets of its links, need not exist.
func RealPath(path string) string {
	path, rest := filepath.Clean(path), ""
	if cwd, err := os.Getwd(); err == nil && !filepath.IsAbs(path) {
		path = filepath.Join(RealPath(cwd), path)
	}
	for links := 0; path != filepath.Dir(path); {
		if resolved, err := filepath.EvalSymlinks(path); err == nil {
			return filepath.Join(resolved, rest)
		}
		target, err := os.Readlink(path)
		switch {
		case err != nil || links == linksMax:
			path, rest = filepath.Dir(path), filepath.Join(filepath.Base(path), rest)
		case filepath.IsAbs(target):
			path, links = filepath.Clean(target), links+1
		default:
			path, links = filepath.Join(RealPath(filepath.Dir(path)), target), links+1
		}
	}
	return filepath.Join(path, rest)
}

// contains reports whether a path is a directory or is below it.
func contains(dir, path string) bool {
	return strings.HasPrefix(path+"/", strings.TrimSuffix(dir, "/")+"/")
}
