package offline

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node/datadir"
	"ringbin/node/internal/disk"
	"ringbin/node/pathcheck"
	"ringbin/storage"
	"ringbin/storage/drive"
)

// AddDriveOptions are the options of [AddDrive].
type AddDriveOptions struct {
	Path     string
	DataDir  string // of the node that will use the drive; it may be empty, or not exist yet
	MinFree  int64  // 0: the default, or the drive's previous value
	TakeOver bool   // accept a drive that belongs to a node
	// SameVolume accepts a path on the volume of the root directory or of DataDir. Such a path is usually
	// a mount point on which nothing is mounted.
	SameVolume bool
	// Owner is the name or id of the user that runs the node. By default it is the owner of
	// DataDir or, if that is missing or a new volume, DefaultOwner or the owner of Path.
	Owner, DefaultOwner string
}

// AddedDrive describes a drive that is ready for a node to claim.
type AddedDrive struct {
	Path       string `json:"path"`
	ID         string `json:"id"`
	Owner      string `json:"owner,omitempty"` // empty on systems without user ids
	FreeBytes  int64  `json:"free_bytes"`
	TotalBytes int64  `json:"total_bytes"`
	// Blobs and Bytes count what the drive holds from earlier use, and FormerCluster is whose they are, if known.
	Blobs         int64  `json:"blobs,omitempty"`
	Bytes         int64  `json:"bytes,omitempty"`
	FormerCluster string `json:"former_cluster_id,omitempty"`
	// InUse is true if the drive belongs to a node, and only its minimum free space was changed.
	InUse bool `json:"in_use,omitempty"`
	// MountPoint is where the drive's volume is mounted, unless that is Path, SameVolume was set, or it was a drive before.
	MountPoint string `json:"mount_point,omitempty"`
}

// AddDrive prepares an empty directory as a drive, and makes it private to the node's user. The node may be running.
// If the drive belongs to a node and o.MinFree is set, it changes only that, unless o.TakeOver is set.
func AddDrive(o AddDriveOptions) (AddedDrive, error) {
	const op = "offline.AddDrive"
	added := AddedDrive{Path: o.Path}
	if err := checkNewDrive(o); err != nil {
		return added, err
	}
	if err := datadir.OwnerOf(o.Path).CheckLinks(o.Path); err != nil {
		return added, err
	}
	before := drive.New(o.Path, drive.Options{FS: vfs.Default, ReadOnly: true})
	claimed := before.LoadMarker() == nil && before.Marker().Claimed()
	if added.InUse = claimed && o.MinFree > 0 && !o.TakeOver; added.InUse {
		o.DataDir, o.DefaultOwner = o.Path, "" // it keeps its user
	} else if claimed && o.TakeOver {
		if err := checkOwnerIsStopped(before, o.DataDir); err != nil {
			return added, err
		}
	}
	owner, known, err := driveOwner(o)
	if err != nil {
		return added, err
	}
	marker := before.Marker()
	if added.InUse {
		err = drive.SetMinFree(datadir.InheritingFS(vfs.Default), o.Path, o.MinFree)
	} else {
		marker, err = drive.Add(datadir.InheritingFS(vfs.Default), o.Path, drive.AddOptions{MinFree: o.MinFree, TakeOver: o.TakeOver})
	}
	if errors.Is(err, fs.ErrPermission) {
		return added, &storage.Error{Op: op, Kind: storage.KindForbidden, Text: "this user cannot write to " + o.Path + ": run the command as root"}
	} else if err != nil {
		return added, err
	}
	added.ID = marker.ID.String()
	if known {
		added.Owner = userName(owner)
		if err := (datadir.Owner{UID: owner, GID: -1}).GiveDrive(o.Path); err != nil {
			text := fmt.Sprintf("%s is marked as a drive, but could not be made private to user %s: run the command again as root", o.Path, added.Owner)
			return added, &storage.Error{Op: op, Kind: storage.KindForbidden, Text: text, Err: err}
		}
	}
	added.measure(marker, o.SameVolume || before.ID() != 0)
	return added, nil
}

// measure fills in what is on the drive and its volume. `intended` is true if the operator has accepted that volume.
func (added *AddedDrive) measure(marker drive.Marker, intended bool) {
	if use, err := vfs.Default.GetDiskUsage(added.Path); err == nil {
		added.FreeBytes, added.TotalBytes = int64(use.AvailBytes), int64(use.TotalBytes)
	}
	if added.InUse {
		return
	}
	if d := drive.New(added.Path, drive.Options{FS: vfs.Default, ReadOnly: true}); d.LoadMarker() == nil {
		c := d.MeasureContents()
		added.Blobs, added.Bytes, added.FormerCluster = c.Blobs, c.Bytes, marker.Cluster
	}
	resolved, _ := filepath.EvalSymlinks(added.Path) // it exists
	if point := pathcheck.MountPoint(added.Path); point != resolved && !intended {
		added.MountPoint = point
	}
}

// checkOwnerIsStopped returns an error if a process on this machine is using a drive, unless that is the node in dataDir.
func checkOwnerIsStopped(d *drive.Drive, dataDir string) error {
	if dataDir != "" {
		dataDir = datadir.PathForMarkers(vfs.Default, dataDir)
	}
	owner, err := d.FindOtherOwner(dataDir)
	if err != nil {
		return err
	}
	own := owner == drive.NoOtherOwner && hasIssuedStamp(dataDir, d.Marker())
	if owner != drive.OwnerRunning && (own || !d.IsLocked()) {
		return nil
	}
	holder := "a running node"
	if dir := d.Marker().DataDir; dir != "" {
		holder = "the running node with the data directory " + dir
	}
	return &storage.Error{
		Op: "offline.checkOwnerIsStopped", Kind: storage.KindConflict,
		Text: fmt.Sprintf("%s is in use by %s: stop that node before you take over its drive", d.Path(), holder),
	}
}

// hasIssuedStamp reports whether a data directory is known to have issued a marker's stamp.
func hasIssuedStamp(dataDir string, m drive.Marker) bool {
	stamps, err := drive.LoadStamps(vfs.Default, dataDir)
	if err != nil || dataDir == "" {
		return false
	}
	_, issued := stamps.AgeOf(m)
	return issued
}

// checkNewDrive returns an error unless the path is a drive already, or an empty directory on a volume of its own.
func checkNewDrive(o AddDriveOptions) error {
	refuse := func(format string, args ...any) error {
		return &storage.Error{Op: "offline.checkNewDrive", Kind: storage.KindInvalid, Text: fmt.Sprintf(format, args...)}
	}
	if o.MinFree < 0 {
		return refuse("min-free: expected a positive size, or 0 for the default")
	}
	if fault := datadir.InvalidDrivePathsReason(o.DataDir, []string{o.Path}); fault != "" {
		return refuse("%s", fault)
	}
	if err := pathcheck.Mounted(o.Path); err != nil {
		return refuse("%v", err)
	}
	entries, err := os.ReadDir(o.Path)
	if errors.Is(err, fs.ErrNotExist) {
		return refuse("%s does not exist: mount the drive there, or create the directory on a mounted drive", o.Path)
	} else if err != nil {
		return refuse("cannot use %s as a drive: %v", o.Path, err)
	}
	if use, err := vfs.Default.GetDiskUsage(o.Path); err == nil && use.TotalBytes > 0 && uint64(o.MinFree) >= use.TotalBytes {
		return refuse("min-free: %d bytes leave no usable space on %s, whose volume has %d", o.MinFree, o.Path, use.TotalBytes)
	}
	if slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == drive.MarkerFile }) {
		return nil
	}
	if shared := pathOnSameVolume(o.Path, o.DataDir); shared != "" && !o.SameVolume {
		return refuse("%s is on the same file system as %s, so no drive is mounted there: mount it first. If that is intended, use --same-volume", o.Path, shared)
	}
	// The directory changes its owner and mode, which must not lock other programs out of their files.
	if i := slices.IndexFunc(entries, isForeignFile); i >= 0 {
		return refuse("%s is not empty (it contains %q): create an empty directory on the drive, and add that", o.Path, entries[i].Name())
	}
	return nil
}

// isForeignFile reports whether a directory entry belongs neither to an empty file system nor to a drive that has lost
// its marker.
func isForeignFile(e fs.DirEntry) bool {
	system := []string{"lost+found", ".zfs", ".snapshots", ".fseventsd", ".Spotlight-V100", ".Trashes", "System Volume Information", "$RECYCLE.BIN"}
	var id drive.ID
	return !slices.Contains(system, e.Name()) && !isMarkerFile(e.Name()) && id.UnmarshalText([]byte(e.Name())) != nil
}

// isMarkerFile reports whether a name is that of a drive's marker, or of its lock or temporary file.
func isMarkerFile(name string) bool {
	return strings.HasPrefix(name, strings.TrimSuffix(drive.MarkerFile, "json"))
}

// pathOnSameVolume returns the root directory or dataDir if path is an ordinary directory on its volume, and otherwise
// "".
func pathOnSameVolume(path, dataDir string) string {
	resolved, err := filepath.EvalSymlinks(path)
	if err != nil || !disk.SameVolume(resolved, filepath.Dir(resolved)) {
		return ""
	}
	for _, other := range []string{"/", dataDir} {
		if disk.SameVolume(resolved, other) {
			return other
		}
	}
	return ""
}

// driveOwner returns the id of the user that must own the drive; known is false on systems without user ids.
func driveOwner(o AddDriveOptions) (uid int, known bool, err error) {
	const op = "offline.driveOwner"
	isNewVolume := datadir.IsFresh(o.DataDir) && datadir.OwnerOf(o.DataDir).IsRoot()
	if _, err := os.Stat(o.DataDir); err != nil || isNewVolume {
		o.Owner = cmp.Or(o.Owner, o.DefaultOwner)
	}
	if o.Owner != "" {
		id := o.Owner
		if u, err := user.Lookup(o.Owner); err == nil {
			id = u.Uid
		}
		if uid, err = strconv.Atoi(id); err != nil || uid < 0 {
			return 0, false, &storage.Error{Op: op, Kind: storage.KindInvalid, Text: fmt.Sprintf("owner: there is no user %q", o.Owner)}
		}
		return uid, true, nil
	}
	if self := os.Geteuid(); self != 0 {
		return self, self > 0, nil // only root can give files away
	}
	info, err := os.Stat(o.DataDir)
	if err != nil {
		if info, err = os.Stat(o.Path); err != nil {
			return 0, false, storage.E(op, storage.KindInternal, err)
		}
	}
	uid, known = disk.FileOwner(info)
	return uid, known, nil
}

// userName returns the name of a user, or its id if it has no name.
func userName(uid int) string {
	if u, err := user.LookupId(strconv.Itoa(uid)); err == nil {
		return u.Username
	}
	return strconv.Itoa(uid)
}
