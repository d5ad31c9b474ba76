package testcluster

import (
	"fmt"
	"path"
	"slices"

	"ringbin/storage"
	"ringbin/storage/drive"
	"ringbin/testcluster/internal/simdisk"
)

// describeUnsettledDrive describes a working drive that a running node does not use yet, or whose files differ from the
// node's index. It returns "" if there is none.
func (c *Cluster) describeUnsettledDrive(i int) string {
	for d, volume := range c.Drives(i) {
		faults, listed := volume.Faults(), slices.Contains(c.Config(i).Drives, c.DrivePath(i, d))
		if faults.Pulled || faults.Broken || faults.Hung || !listed {
			continue
		}
		status, why := c.DriveStatus(i, d), ""
		switch status.State {
		case storage.DriveOK, storage.DriveRemoved:
			why = describeIndexMismatch(volume, status)
		case storage.DriveForeign:
		case storage.DriveWaiting:
			if c.Config(i).Level == nil { // otherwise the test may keep the cluster level too low for drives
				why = "it is waiting"
			}
		case storage.DriveMissing, storage.DriveFailed, storage.DriveRemoving:
			why = fmt.Sprintf("%+v", status)
		default:
			if !c.isDriveInService(i, c.DrivePath(i, d)) { // otherwise the node has not noticed that it was exchanged
				why = fmt.Sprintf("it is not among %+v", c.Node(i).Drives())
			}
		}
		if why != "" {
			return fmt.Sprintf("drive %d of node %d: %s", d, i, why)
		}
	}
	return ""
}

// isDriveInService reports whether a node counts on a drive at a path.
func (c *Cluster) isDriveInService(i int, dir string) bool {
	return slices.ContainsFunc(c.Node(i).Drives(), func(s storage.DriveStatus) bool { return s.Path == dir && s.State.InService() })
}

// describeIndexMismatch describes how the files of a drive differ from what the index places there, or returns "".
// A missing file is a copy that the node wrongly counts on (invariant I17). Any other file is leaked (invariant I13).
func describeIndexMismatch(volume *simdisk.Drive, status storage.DriveStatus) string {
	var blobs, bytes int64
	for name := range volume.Files() {
		cid, isBlob := cidOfFile(name)
		switch {
		case isBlob:
			blobs++
			bytes += cid.Size()
		case path.Base(path.Dir(name)) == "staging":
			return "it has the unfinished file " + name
		case path.Dir(name) != "/" && path.Base(name) != drive.LockFile: // the top directory has the marker and its lock
			return "it has the unknown file " + name
		}
	}
	if blobs != status.Blobs || bytes != status.Bytes {
		return fmt.Sprintf("it has %d blobs of %d bytes, but the node reports %+v", blobs, bytes, status)
	}
	return ""
}

// checkMountPoints fails the test if a node has written to the path of a drive that was not mounted.
func (c *Cluster) checkMountPoints() {
	c.tb.Helper()
	for i, m := range c.nodes {
		if strays := m.mounts.Strays(); len(strays) > 0 {
			c.tb.Errorf("node %d has written to a path without a drive: %q", i, strays)
		}
	}
}
