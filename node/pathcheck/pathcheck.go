// Package pathcheck tests configured paths as this process sees them. Under systemd that differs from what the operator
// sees, because the service has another user, a read-only view of most directories, and its own temporary ones.
package pathcheck

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
)

// ImageVolumeVariable is set in ringbin's container image, to the path of its volume.
const ImageVolumeVariable = "RINGBIN_IMAGE_VOLUME"

// Modes of access(2).
const (
	mayRead  = 4
	mayWrite = 2
)

// entriesMax is how many entries of a directory are tested, for those that a command of root has left there.
const entriesMax = 64

// Readable returns the cause and the remedy if the process cannot read a file.
func Readable(path string) error { return explain(path, path, access(path, mayRead)) }

// Writable returns the cause and the remedy if the process can neither change a file or directory nor create it.
func Writable(path string) error {
	at := nearestExisting(path)
	if _, err := os.Stat(path); errors.Is(err, fs.ErrPermission) {
		return explain(path, at, err)
	}
	denied := access(at, mayWrite)
	if denied != nil && mountOf(at).readOnlyView { // the kernel reports the owner first
		denied = syscall.EROFS
	}
	if err := explain(path, at, denied); err != nil || at != filepath.Clean(path) {
		return err
	}
	entries, _ := os.ReadDir(path) // a file has none
	for _, e := range entries[:min(len(entries), entriesMax)] {
		if inner := filepath.Join(path, e.Name()); e.Name() != "lost+found" && errors.Is(access(inner, mayRead), fs.ErrPermission) {
			return explain(path, inner, fs.ErrPermission)
		}
	}
	return nil
}

// Lasting returns an error if a restart of the systemd service, or of its machine, erases a directory.
func Lasting(path string) error {
	switch m := mountOf(path); {
	case m.isPrivateTemporary():
		return fmt.Errorf("%s is in the service's private temporary directory (PrivateTmp=), which every restart erases: choose another directory", path)
	case m.kind == "tmpfs" && !m.isHidden() && os.Getenv("CREDENTIALS_DIRECTORY") != "":
		return fmt.Errorf("%s is in memory (tmpfs), so a restart of the machine erases it: choose another directory", path)
	}
	return nil
}

// OutlivesContainer returns an error if a directory can be lost when this process's container is replaced.
func OutlivesContainer(path string) error {
	if place := mountOf(path).disposablePlace(); place != "" {
		return fmt.Errorf("%s is in %s, which can be lost with the container: use a named volume or a bind mount", path, place)
	}
	return nil
}

// nearestExisting returns the path or, if it is missing or out of reach, its closest ancestor that is not.
func nearestExisting(path string) string {
	for path = filepath.Clean(path); path != filepath.Dir(path); path = filepath.Dir(path) {
		if _, err := os.Stat(path); err == nil {
			break
		}
	}
	return path
}

// explain describes an error that occurred at the path `at` while `path` was tested.
func explain(path, at string, err error) error {
	if err == nil {
		return nil
	}
	if cause := Mounted(path); cause != nil { // any other advice would prepare the wrong disk
		return cause
	}
	if cause := mountOf(at).explain(path, err); cause != nil {
		return cause
	}
	if errors.Is(err, syscall.EROFS) {
		return fmt.Errorf("%s: %w: check the disk, and mount it writable", path, err)
	}
	if !errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%s: %w", path, err)
	}
	at, own := nearestExisting(at), userName(os.Geteuid())
	cause := fmt.Sprintf("the node's user %s may not use %s, which belongs to %s", own, at, ownerOf(at))

	asRoot, owner := "", own+":"
	if os.Getenv(ImageVolumeVariable) != "" { // the host has other paths and users, and a container's user may have no name
		asRoot, owner = "docker exec -u 0 CONTAINER ", fmt.Sprintf("%d:%d", os.Geteuid(), os.Getegid())
	}
	switch _, err := os.Stat(path); {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf(`%s: create %s, and run "%schown %s %[2]s"`, cause, path, asRoot, owner)
	case err != nil:
		return fmt.Errorf(`%s: let it enter that directory with "%schmod o+x %s", or move %s`, cause, asRoot, at, path)
	}
	return fmt.Errorf(`%s: unless other programs use it, run "%schown -R %s %s"`, cause, asRoot, owner, BehindLink(path))
}

// BehindLink returns where a symbolic link leads, or any other path unchanged. "chown -R" would change only the link.
func BehindLink(path string) string {
	if _, err := os.Readlink(path); err != nil {
		return path
	}
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	return path
}

func userName(id int) string {
	if u, err := user.LookupId(strconv.Itoa(id)); err == nil {
		return u.Username
	}
	return strconv.Itoa(id)
}

// mount is a line of /proc/self/mountinfo. The zero value means that nothing is known.
type mount struct {
	root, point, kind string
	// readOnlyView is set if the mount is read-only, although its file system is writable.
	readOnlyView bool
}

func (m mount) isPrivateTemporary() bool { return strings.Contains(m.root, "/systemd-private-") }

func (m mount) isHidden() bool { return strings.Contains(m.root, "/inaccessible/") }

// anonymousVolume matches the directory of a volume for which Docker or Podman has drawn a name.
var anonymousVolume = regexp.MustCompile(`/[0-9a-f]{64}/_data$`)

// disposablePlace describes a mount that belongs to one container or pod, and returns "" for any other.
func (m mount) disposablePlace() string {
	switch {
	case m.point == "/":
		return "the container's writable layer"
	case m.kind == "tmpfs" && m.root == "/": // with another root, it is a directory of the host
		return "memory (tmpfs)"
	case anonymousVolume.MatchString(m.root):
		return "an anonymous volume"
	case strings.Contains(m.root, "/kubernetes.io~empty-dir/"):
		return "an emptyDir volume"
	}
	return ""
}

// explain returns nil unless the service's unit is the cause of an error.
func (m mount) explain(path string, err error) error {
	switch {
	case m.isHidden(), m.isPrivateTemporary() && errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("the service cannot see %s, because its unit hides %s (ProtectHome=, PrivateTmp=): choose another path", path, m.point)
	case m.readOnlyView && errors.Is(err, syscall.EROFS):
		absolute, _ := filepath.Abs(path) // a mount was found, so this has worked before
		entry := "-" + absolute
		if strings.ContainsAny(entry, ` "'`) {
			entry = strconv.Quote(entry)
		}
		return fmt.Errorf(`%s is read-only for the service: create it for the node's user, run "systemctl edit ringbin" (or ringbin-standby), and add ReadWritePaths=%s under [Service]`, absolute, entry)
	}
	return nil
}

func mountOf(path string) mount {
	path, _ = filepath.Abs(nearestExisting(path)) // without a working directory, no mount is found
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		path = resolved
	}
	return findMount(readMountTable(), path)
}

// readMountTable returns "" outside Linux.
func readMountTable() string {
	table, _ := fs.ReadFile(os.DirFS("/proc/self"), "mountinfo")
	return string(table)
}

// findMount returns the topmost mount that contains a path; see proc_pid_mountinfo(5).
func findMount(table, path string) (found mount) {
	for line := range strings.Lines(table) {
		before, after, _ := strings.Cut(line, " - ")
		own, system := strings.Fields(before), strings.Fields(after)
		if len(own) < 6 || len(system) < 3 {
			continue
		}
		point := unescapeMountPoint(own[4])
		if len(point) >= len(found.point) && contains(point, path) {
			found = mount{own[3], point, system[0], strings.HasPrefix(own[5], "ro") && strings.HasPrefix(system[2], "rw")}
		}
	}
	return found
}
