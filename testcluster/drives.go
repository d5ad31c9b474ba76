package testcluster

import (
	"fmt"
	"math/rand/v2"
	"path"
	"path/filepath"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage"
	"ringbin/storage/drive"
	"ringbin/testcluster/internal/simdisk"
	"ringbin/testcluster/wait"
)

// This file has what operators and hardware do to drives. Drive d of node i is the drive at the node's
// mount point number d. A node does not poll its drives, so it notices a fault only at its next access.

// newMounts returns the mount points of node i. Their paths are in a real directory, so that fsck can get copies there.
func (c *Cluster) newMounts(i int) *simdisk.Mounts {
	return simdisk.NewMounts(filepath.Join(c.dir, fmt.Sprintf("drives%d", i)))
}

// addDrives gives node i the drives that Options.Drives asks for.
func (c *Cluster) addDrives(i int) {
	c.tb.Helper()
	if c.opts.Drives != nil {
		for _, size := range c.opts.Drives(i) {
			c.AddDrive(i, size)
		}
	}
}

// AddDrive gives a node that is down one more drive, with a size in bytes. It returns the drive's number.
// The cluster must run in a simulation, or have Options.Disks or Options.Drives.
func (c *Cluster) AddDrive(i int, size int64) int {
	c.tb.Helper()
	c.requireMemoryDisk(i, "AddDrive")
	c.requireDown(i)
	c.require(size > 0, "a drive needs a size above 0 bytes, and got %d", size)
	m := c.nodes[i]
	d, err := m.mounts.Add(c.newDrive(size))
	if err != nil {
		c.tb.Fatal(err)
	}
	m.cfg.Drives = append(slices.Clone(m.cfg.Drives), m.mounts.Path(d))
	return d
}

// newDrive returns an empty drive as "ringbin drive add" leaves it.
func (c *Cluster) newDrive(size int64) *simdisk.Drive {
	c.tb.Helper()
	d := simdisk.NewDrive(size)
	if _, err := drive.Add(d.Contents(), "/", drive.AddOptions{}); err != nil {
		c.tb.Fatal(err)
	}
	return d
}

// Drives returns the drives of a node by their numbers, including those that are pulled.
func (c *Cluster) Drives(i int) []*simdisk.Drive {
	c.tb.Helper()
	c.requireNodes(i)
	return c.nodes[i].mounts.Drives()
}

// DrivePath returns the path of a node's mount point number d.
func (c *Cluster) DrivePath(i, d int) string {
	c.tb.Helper()
	c.requireNodes(i)
	return c.nodes[i].mounts.Path(d)
}

// PullDrive unplugs a drive. Its open files fail, and its path becomes an empty directory.
func (c *Cluster) PullDrive(i, d int) {
	c.tb.Helper()
	c.faults.addCall("PullDrive(%d, %d)", i, d)
	c.requireDrive(i, d).ChangeFaults(func(f *simdisk.DriveFaults) { f.Pulled = true })
}

// ReturnDrive mounts a pulled drive again.
func (c *Cluster) ReturnDrive(i, d int) {
	c.tb.Helper()
	c.faults.addCall("ReturnDrive(%d, %d)", i, d)
	c.requireDrive(i, d).ChangeFaults(func(f *simdisk.DriveFaults) { f.Pulled = false })
}

// BreakDrive makes every operation on a drive fail with EIO, until [Cluster.HealDrives].
func (c *Cluster) BreakDrive(i, d int) {
	c.tb.Helper()
	c.faults.addCall("BreakDrive(%d, %d)", i, d)
	c.requireDrive(i, d).ChangeFaults(func(f *simdisk.DriveFaults) { f.Broken = true })
}

// HangDrive makes every operation on a drive block, until [Cluster.HealDrives].
func (c *Cluster) HangDrive(i, d int) {
	c.tb.Helper()
	c.faults.addCall("HangDrive(%d, %d)", i, d)
	c.requireDrive(i, d).ChangeFaults(func(f *simdisk.DriveFaults) { f.Hung = true })
}

// FillDrive takes all free space of a drive, as another program could, until [Cluster.HealDrives].
func (c *Cluster) FillDrive(i, d int) {
	c.tb.Helper()
	c.faults.addCall("FillDrive(%d, %d)", i, d)
	c.requireDrive(i, d).ChangeFaults(func(f *simdisk.DriveFaults) { f.Full = true })
}

// HealDrives returns a node's pulled drives, and ends the effects of BreakDrive, HangDrive, FillDrive,
// RemountDriveReadOnly, ExhaustInodes and ReownDrive.
func (c *Cluster) HealDrives(i int) {
	c.tb.Helper()
	c.faults.addCall("HealDrives(%d)", i)
	for _, d := range c.Drives(i) {
		d.ChangeFaults(func(f *simdisk.DriveFaults) { *f = simdisk.DriveFaults{} })
		d.RestoreOwner()
	}
}

// SwapDrives exchanges the paths of two drives of a node.
func (c *Cluster) SwapDrives(i, a, b int) {
	c.tb.Helper()
	c.requireDrive(i, a)
	c.requireDrive(i, b)
	c.faults.addCall("SwapDrives(%d, %d, %d)", i, a, b)
	c.nodes[i].mounts.Swap(a, b)
}

// ReplaceDrive mounts a new drive of the same size instead of drive d, and runs "ringbin drive add" on it.
// It returns the old drive.
func (c *Cluster) ReplaceDrive(i, d int) *simdisk.Drive {
	c.tb.Helper()
	return c.MountDrive(i, d, c.newDrive(c.requireDrive(i, d).Size()))
}

// MountDrive mounts a drive, as it is, instead of drive d. It returns the old drive.
func (c *Cluster) MountDrive(i, d int, other *simdisk.Drive) *simdisk.Drive {
	c.tb.Helper()
	c.faults.addCall("MountDrive(%d, %d)", i, d)
	old := c.requireDrive(i, d)
	c.require(other != nil, "MountDrive needs a drive, such as the result of Drive.Clone")
	c.nodes[i].mounts.Replace(d, other)
	return old
}

// CorruptDrive flips a bit in each of the given blobs that is on a drive. It returns the blobs that it has damaged.
func (c *Cluster) CorruptDrive(i, d int, cids ...storage.CID) (damaged []storage.CID) {
	c.tb.Helper()
	c.faults.addCall("CorruptDrive(%d, %d)", i, d)
	volume := c.requireDrive(i, d)
	files := blobFiles(volume)
	for _, cid := range cids {
		if name, ok := files[cid]; ok && volume.FlipBit(name) == nil { // the node may have just erased it
			damaged = append(damaged, cid)
		}
	}
	return damaged
}

// BlobsOnDrive returns the sorted CIDs of the blobs whose files are on a drive, even if the drive has a fault.
func (c *Cluster) BlobsOnDrive(i, d int) (cids []storage.CID) {
	c.tb.Helper()
	for cid := range blobFiles(c.requireDrive(i, d)) {
		cids = append(cids, cid)
	}
	slices.SortFunc(cids, storage.CID.Compare)
	return cids
}

// blobFiles returns the paths of the blobs on a drive.
func blobFiles(d *simdisk.Drive) map[storage.CID]string {
	files := map[storage.CID]string{}
	for name := range d.Files() {
		if cid, ok := cidOfFile(name); ok {
			files[cid] = name
		}
	}
	return files
}

// cidOfFile returns the CID of a file on a drive, or false if the file is not a finished blob.
func cidOfFile(name string) (storage.CID, bool) {
	cid, err := storage.ParseBlobName(path.Base(name))
	return cid, err == nil && path.Base(path.Dir(name)) != "staging"
}

// DriveStatus returns what a running node reports about the drive that is now at mount point d. If the node does
// not know that drive, the result has no state.
func (c *Cluster) DriveStatus(i, d int) storage.DriveStatus {
	c.tb.Helper()
	marker, _ := drive.ReadMarker(c.requireDrive(i, d).Contents(), "/") // a drive without a marker has no id
	var found storage.DriveStatus
	for _, s := range c.Node(i).Drives() {
		switch {
		case s.ID != "" && s.ID == marker.ID.String():
			return s
		case s.Path == c.DrivePath(i, d) && (s.ID == "" || s.State == storage.DriveForeign):
			found = s
		}
	}
	return found
}

// WaitDrive waits until [Cluster.DriveStatus] has one of the given states.
func (c *Cluster) WaitDrive(i, d int, states ...storage.DriveState) {
	c.tb.Helper()
	c.requireDrive(i, d)
	c.require(len(states) > 0, "WaitDrive needs at least one state, such as storage.DriveOK")
	wait.Until(c.tb, convergeWait, fmt.Sprintf("state %q of drive %d of node %d", states, d, i), func() string {
		if slices.Contains(states, c.DriveStatus(i, d).State) {
			return ""
		}
		return fmt.Sprintf("%+v", c.Node(i).Drives())
	})
}

// fsWithDrives returns the file system of node i, given that of its disk.
func (c *Cluster) fsWithDrives(i int, disk vfs.FS) vfs.FS {
	if len(c.Drives(i)) == 0 {
		return disk
	}
	return c.nodes[i].mounts.FS(disk)
}

// unblockStalledDisk unblocks a node's stalled disk by cutting the machine's power.
func (c *Cluster) unblockStalledDisk(i int) {
	c.environment.crashNode(i, powerLost)
	c.nodes[i].mounts.LosePower(100, rand.New(rand.NewPCG(0, 0)), c.nodes[i].disk.Release)
}

// crashProcessOrMachine crashes the process or the machine of node i. The drives share the fate of the disk: a
// simulation restarts the node from a copy of its own disk, whereas a [Disk] changes only in [Cluster.LosePower].
func (c *Cluster) crashProcessOrMachine(i int, how stopMode) {
	m, sim := c.nodes[i], c.Sim()
	defer c.crashSecondProcess(i, how)()
	if sim == nil || m.disk != nil || len(c.Drives(i)) == 0 {
		c.environment.crashNode(i, how)
		m.mounts.EndProcess()
		return
	}
	kept := 100
	if how == powerLost {
		kept = sim.Rand(101)
	}
	m.mounts.LosePower(kept, rand.New(rand.NewPCG(uint64(sim.Rand(1<<30)), 4)), func() { sim.crashNode(i, how) })
}
