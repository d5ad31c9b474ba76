package testcluster

import (
	"errors"
	"fmt"
	"slices"

	"ringbin/storage"
	"ringbin/testcluster/client"
	"ringbin/testcluster/wait"
)

// largeUploads is the number of large uploads that follow each fault of a drive, so that the fault is met.
const largeUploads = 4

// driveFaults are the faults that need Options.Drives.
var driveFaults = []Fault{
	driveFault("drive pulled", (*Cluster).PullDrive),
	driveFault("drive fails", (*Cluster).BreakDrive),
	driveFault("drive hangs", (*Cluster).HangDrive),
	driveFault("drives full", func(c *Cluster, i, _ int) {
		for d := range c.Drives(i) {
			c.FillDrive(i, d)
		}
	}),
	driveFault("drives swapped", func(c *Cluster, i, d int) { c.SwapDrives(i, d, (d+1)%len(c.Drives(i))) }),
	{Name: "drive corrupt", Drive: true, Whole: true, do: (*faultSite).corruptDrive},
	{Name: "drive replaced", Drive: true, Whole: true, do: (*faultSite).replaceDrive},
}

// driveFault returns a fault that destroys nothing.
func driveFault(name string, inject func(c *Cluster, i, d int)) Fault {
	return Fault{Name: name, Drive: true, do: func(f *faultSite) func() {
		inject(f.c, f.i, f.anyDrive())
		f.w.UploadLarge(largeUploads)
		return func() { f.c.HealDrives(f.i) }
	}}
}

func (f *faultSite) anyDrive() int { return f.r.IntN(len(f.c.Drives(f.i))) }

// awaitDriveWithBlob returns a random drive once it has a blob.
func (f *faultSite) awaitDriveWithBlob() int {
	d := f.anyDrive()
	f.c.WaitFor("blob on a drive", func() bool {
		used := len(f.c.BlobsOnDrive(f.i, d)) > 0
		if !used {
			f.w.UploadLarge(1)
		}
		return used
	})
	return d
}

// corruptDrive damages blobs and reads them through their node. Healing undoes the damage that no read has
// met, because the final fsck would report it, and because later faults could hit the other copies of these blobs.
func (f *faultSite) corruptDrive() (mend func()) {
	const damagedMax = 8
	const partBytes = 5 << 20 // clients delete such parts of S3 objects, and repair skips deleted content
	d := f.awaitDriveWithBlob()
	cids := slices.DeleteFunc(f.c.BlobsOnDrive(f.i, d), func(cid storage.CID) bool { return cid.ContentSize() >= partBytes })
	for _, cid := range f.c.CorruptDrive(f.i, d, sampleCIDs(cids, damagedMax)...) {
		if form, err := f.c.Node(f.i).Form(cid); err == nil {
			cid = form.Content // clients cannot name a shard
		}
		if _, err := f.c.Client(f.i, "").Get(cid); errors.Is(err, client.ErrWrongContent) {
			f.c.tb.Errorf("a corrupt drive of node %d: %v", f.i, err)
		}
	}
	return f.c.Drives(f.i)[d].RestoreBits
}

// replaceDrive destroys a drive. Healing uploads large blobs until the node has noticed that, and uses the new drive.
func (f *faultSite) replaceDrive() (mend func()) {
	d := f.awaitDriveWithBlob()
	f.c.ReplaceDrive(f.i, d)
	return func() {
		wait.Until(f.c.tb, convergeWait, "use of a new drive", func() string {
			if f.c.DriveStatus(f.i, d).State == storage.DriveOK {
				return ""
			}
			if f.c.isDriveInService(f.i, f.c.DrivePath(f.i, d)) {
				f.w.UploadLarge(1)
			}
			return fmt.Sprintf("%+v", f.c.Node(f.i).Drives())
		})
	}
}

// hasDrives reports whether any node has a drive.
func (c *Cluster) hasDrives() bool {
	return slices.ContainsFunc(c.nodes, func(m *member) bool { return len(m.mounts.Drives()) > 0 })
}

// nextNodeWithDrives returns i if node i has drives, and otherwise the next node that has some.
func (c *Cluster) nextNodeWithDrives(i int) int {
	c.tb.Helper()
	if !c.hasDrives() {
		c.tb.Fatal("a fault of a drive needs Options.Drives")
	}
	for len(c.Drives(i)) == 0 || c.isGone(i) {
		i = (i + 1) % c.Len()
	}
	return i
}
