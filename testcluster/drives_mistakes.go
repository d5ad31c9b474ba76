package testcluster

import (
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node"
	"ringbin/storage/drive"
	"ringbin/testcluster/internal/simdisk"
)

// This file has the mistakes that operators make with drives. Others are combinations of the verbs in drives.go:
// PullDrive unmounts a drive, SwapDrives confuses two mount points, and MountDrive with an earlier [simdisk.Drive.Clone]
// rolls a drive back.

// RemountDriveReadOnly makes every change of a drive fail with EROFS, until [Cluster.HealDrives].
func (c *Cluster) RemountDriveReadOnly(i, d int) {
	c.tb.Helper()
	c.faults.addCall("RemountDriveReadOnly(%d, %d)", i, d)
	c.requireDrive(i, d).ChangeFaults(func(f *simdisk.DriveFaults) { f.ReadOnly = true })
}

// ExhaustInodes makes the creation of files on a drive fail with ENOSPC, until [Cluster.HealDrives].
// The drive still reports free space.
func (c *Cluster) ExhaustInodes(i, d int) {
	c.tb.Helper()
	c.faults.addCall("ExhaustInodes(%d, %d)", i, d)
	c.requireDrive(i, d).ChangeFaults(func(f *simdisk.DriveFaults) { f.NoInodes = true })
}

// ReownDrive gives files or directories of a drive to another user, until [Cluster.HealDrives]. The node then gets
// EACCES. The names are paths as in [simdisk.Drive.Files], and "/" is the whole drive.
func (c *Cluster) ReownDrive(i, d int, names ...string) {
	c.tb.Helper()
	c.faults.addCall("ReownDrive(%d, %d)", i, d)
	c.requireDrive(i, d).Reown(names...)
}

// CopyDrivePartly returns an unfinished copy of a drive, which is not mounted. It has the marker and all directories.
// For the file of each blob, portion gets the path and size, and returns how many bytes were copied, or a negative
// number if none were. [simdisk.Drive.CopyFrom] can finish the copy.
func (c *Cluster) CopyDrivePartly(i, d int, portion func(name string, size int64) int64) *simdisk.Drive {
	c.tb.Helper()
	source := c.requireDrive(i, d)
	c.require(portion != nil, "CopyDrivePartly needs a function that returns the copied bytes of each file")
	partial := simdisk.NewDrive(source.Size())
	err := partial.CopyFrom(source.Clone(), func(name string, size int64) int64 { // a clone does not change during the copy
		if _, isBlob := cidOfFile(name); isBlob {
			return portion(name, size)
		}
		return size
	})
	if err != nil {
		c.tb.Fatal(err)
	}
	return partial
}

// MountAnotherDrive mounts a drive, as it is, at a new mount point of node i, and returns its number. The node's
// options do not list the path until [Cluster.ListDrive].
func (c *Cluster) MountAnotherDrive(i int, other *simdisk.Drive) int {
	c.tb.Helper()
	c.requireMemoryDisk(i, "MountAnotherDrive")
	c.require(other != nil, "MountAnotherDrive needs a drive, such as the result of Drive.Clone")
	d, err := c.nodes[i].mounts.Add(other)
	if err != nil {
		c.tb.Fatal(err)
	}
	return d
}

// ListDrive appends a mount point to the options of a node that is down, unless they list it already.
func (c *Cluster) ListDrive(i, d int) {
	c.tb.Helper()
	c.requireDrive(i, d)
	c.Reconfigure(i, func(cfg *node.Config) {
		if path := c.DrivePath(i, d); !slices.Contains(cfg.Drives, path) {
			cfg.Drives = append(slices.Clone(cfg.Drives), path)
		}
	})
}

// UnlistDrive drops a mount point from the options of a node that is down. The drive stays mounted.
func (c *Cluster) UnlistDrive(i, d int) {
	c.tb.Helper()
	c.requireDrive(i, d)
	c.Reconfigure(i, func(cfg *node.Config) {
		cfg.Drives = slices.DeleteFunc(slices.Clone(cfg.Drives), func(path string) bool { return path == c.DrivePath(i, d) })
	})
}

// TakeOverDrive runs "ringbin drive add --take-over" on a mount point.
func (c *Cluster) TakeOverDrive(i, d int) error {
	c.tb.Helper()
	c.requireDrive(i, d)
	_, err := drive.Add(c.MachineFS(i), c.DrivePath(i, d), drive.AddOptions{TakeOver: true})
	return err
}

// MachineFS returns the file system that a process on the machine of node i sees now: the simulated disk, and the
// drives with their faults. It is valid until the machine crashes.
func (c *Cluster) MachineFS(i int) vfs.FS {
	c.tb.Helper()
	c.requireMemoryDisk(i, "MachineFS")
	return c.fsWithDrives(i, c.memoryFS(i))
}

// LosePowerAtWrite calls `during`, and cuts the power of node i just before its drives would get write or sync
// number n, counted from 0. If there are fewer, it cuts the power when `during` returns. That function runs in another
// goroutine, and may send requests or call [Cluster.TryRestart]. The cluster must run in a simulation.
func (c *Cluster) LosePowerAtWrite(i, n int, during func()) {
	c.tb.Helper()
	c.simulatedMachine(i)
	c.require(during != nil, "LosePowerAtWrite needs a function that causes the writes")
	c.faults.addCall("LosePowerAtWrite(%d, %d)", i, n)
	reached, returned := c.nodes[i].mounts.BlockWritesAfter(n), make(chan struct{})
	go func() {
		defer close(returned)
		during()
	}()
	select {
	case <-reached:
	case <-returned:
	}
	c.crashProcessOrMachine(i, powerLost)
	<-returned
	c.stop(cancelledContext(), i)
}
