package testcluster_test

import (
	"maps"
	"net/http"
	"slices"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/storage"
	"ringbin/storage/drive"
	"ringbin/testcluster"
	"ringbin/testcluster/internal/simdisk"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

const (
	driveBlobBytes = 512 << 10 // the smallest blob that is stored on a drive
	driveBytes     = 1 << 30
)

// outOfService are the states of a drive whose fault its node has noticed.
var outOfService = []storage.DriveState{storage.DriveMissing, storage.DriveFailed}

// driveRig is a simulated cluster with large blobs on its drives.
type driveRig struct {
	*testcluster.Cluster

	t    *testing.T
	key  string
	cids []storage.CID // of all uploads so far
}

// withDrives runs a long test in virtual time. Unless o says otherwise, each node has two drives.
func withDrives(t *testing.T, nodes int, o testcluster.Options, test func(c *driveRig)) {
	t.Helper()
	testenv.Long(t)
	if o.Drives == nil {
		o.Drives = func(int) []int64 { return []int64{driveBytes, driveBytes} }
	}
	inVirtualTime(t, func(t *testing.T) {
		t.Helper()
		c := &driveRig{Cluster: testcluster.Start(t, nodes, o), t: t}
		c.Configure(`{"rate_limit_ip_per_minute":0,"rate_limit_key_per_minute":0}`)
		_, c.key = c.Account(simOpening)
		test(c)
	})
}

// uploadThrough uploads one new large blob. It has one try, because no fault of a single drive may fail a request.
func (c *driveRig) uploadThrough(i int) storage.CID {
	c.t.Helper()
	b := content(uint64(len(c.cids)), driveBlobBytes)
	cl := c.Client(i, c.key)
	cl.Patience = 2 * time.Minute // longer than the node waits for a drive
	if _, a, err := cl.Put(b, 30); err != nil {
		c.t.Fatalf("upload through node %d: %v, %d %s", i, err, a.Status, a.Body)
	}
	c.cids = append(c.cids, storage.SumCID(b))
	return storage.SumCID(b)
}

// uploadUntil uploads large blobs through node i until a condition holds.
func (c *driveRig) uploadUntil(i int, what string, holds func() bool) {
	c.t.Helper()
	const uploadsMax = 200 // placement is random, so a miss is possible but has a chance of less than 1 in 10^20
	for range uploadsMax {
		if holds() {
			return
		}
		c.uploadThrough(i)
		time.Sleep(100 * time.Millisecond)
	}
	c.t.Fatalf("no %s after %d uploads: %+v", what, uploadsMax, c.Node(i).Drives())
}

// seedDrives uploads until each drive of node i has two blobs, and waits until all copies exist.
func (c *driveRig) seedDrives(i int) {
	c.t.Helper()
	for d := range c.Drives(i) {
		c.uploadUntil(i, "blobs on a drive", func() bool { return len(c.BlobsOnDrive(i, d)) >= 2 })
	}
	c.WaitConverged()
}

// uploadUntilAccessed uploads until node i has tried to use drive d, which has a fault.
func (c *driveRig) uploadUntilAccessed(i, d int) {
	c.t.Helper()
	before := c.Drives(i)[d].Accesses()
	c.uploadUntil(i, "access to a drive", func() bool {
		return c.Drives(i)[d].Accesses() > before || !c.DriveStatus(i, d).State.InService()
	})
}

// uploadUntilNoticed uploads until node i meets the fault of drive d, and waits until it has taken the drive out of service.
func (c *driveRig) uploadUntilNoticed(i, d int) {
	c.t.Helper()
	c.uploadUntilAccessed(i, d)
	c.WaitDrive(i, d, outOfService...)
}

// waitOnDrives waits until the given drives of node i have every upload exactly once, and the cluster has converged.
func (c *driveRig) waitOnDrives(i int, drives ...int) {
	c.t.Helper()
	want := slices.SortedFunc(slices.Values(c.cids), storage.CID.Compare)
	c.WaitFor("one file for each upload", func() bool {
		var got []storage.CID
		for _, d := range drives {
			got = append(got, c.BlobsOnDrive(i, d)...)
		}
		slices.SortFunc(got, storage.CID.Compare)
		return slices.Equal(got, want)
	})
	c.WaitConverged()
}

// fetched returns the bytes that node i has fetched from other nodes since its start.
func (c *driveRig) fetched(i int) int64 {
	c.t.Helper()
	m, _ := row(c.Cluster, i, c.ID(i))
	return m.PulledBytes
}

// wantFetched fails the test unless node i has fetched exactly so many large blobs since its start.
func (c *driveRig) wantFetched(i, blobs int) {
	c.t.Helper()
	if got := c.fetched(i); got != int64(blobs)*driveBlobBytes {
		c.t.Errorf("node %d has fetched %d bytes, want %d blobs of %d", i, got, blobs, driveBlobBytes)
	}
}

// restart stops and starts a node. That empties its cache, so that reads reach the drives.
func (c *driveRig) restart(i int) {
	c.t.Helper()
	c.Stop(i)
	c.Restart(i)
	c.WaitReady()
	c.WaitConverged()
}

// readAll reads every upload through node i.
func (c *driveRig) readAll(i int) {
	c.t.Helper()
	cl := c.Client(i, "")
	cl.Patience = 2 * time.Minute
	for _, cid := range c.cids {
		if _, err := cl.Get(cid); err != nil {
			c.t.Errorf("read through node %d: %v", i, err)
		}
	}
}

// readAlone reads every upload through node i while it can reach no other node.
func (c *driveRig) readAlone(i int) {
	c.t.Helper()
	c.Isolate(i)
	c.readAll(i)
	c.Heal()
}

// driveOutages are the faults that take a drive out of service without destroying it.
var driveOutages = map[string]func(c *testcluster.Cluster, i, d int){
	"pulled": (*testcluster.Cluster).PullDrive, "broken": (*testcluster.Cluster).BreakDrive, "hung": (*testcluster.Cluster).HangDrive,
}

// eachOutage runs a test once for each of driveOutages.
func eachOutage(t *testing.T, nodes int, o testcluster.Options, test func(c *driveRig, takeOut func(i, d int))) {
	t.Helper()
	for _, name := range slices.Sorted(maps.Keys(driveOutages)) {
		t.Run(name, func(t *testing.T) {
			withDrives(t, nodes, o, func(c *driveRig) { test(c, func(i, d int) { driveOutages[name](c.Cluster, i, d) }) })
		})
	}
}

// TestSimDriveOutageDuringUploads: no request fails, the ring stays, and repair puts the drive's blobs on the other one.
// When the drive returns, the duplicates are deleted.
func TestSimDriveOutageDuringUploads(t *testing.T) {
	eachOutage(t, 3, testcluster.Options{}, func(c *driveRig, takeOut func(i, d int)) {
		c.seedDrives(0)
		ring, _ := c.Node(0).Rings()
		takeOut(0, 0)
		c.uploadUntilNoticed(0, 0)
		for i := range c.Len() {
			c.uploadThrough(i)
		}
		c.readAll(0)
		c.waitOnDrives(0, 1)
		c.readAlone(0)
		if cur, next := c.Node(0).Rings(); cur.Version != ring.Version || next != nil {
			c.t.Error("I11: the fault of a drive has changed the ring")
		}
		c.HealDrives(0)
		c.WaitDrive(0, 0, storage.DriveOK)
		c.waitOnDrives(0, 0, 1)
		c.readAlone(0)
	})
}

// TestSimDriveOutageDuringReads: reads are served from other nodes, and repair fetches exactly the drive's blobs.
func TestSimDriveOutageDuringReads(t *testing.T) {
	eachOutage(t, 3, testcluster.Options{}, func(c *driveRig, takeOut func(i, d int)) {
		c.seedDrives(0)
		c.restart(0)
		takeOut(0, 0)
		c.readAll(0)
		c.WaitDrive(0, 0, outOfService...)
		c.waitOnDrives(0, 1)
		c.wantFetched(0, len(c.BlobsOnDrive(0, 0)))
	})
}

// TestSimLostDriveGivesNoReceipt uploads content again that node 0 has on a lost drive, of which it knows nothing yet. Only
// node 1 is up beside it, so success means that node 0 has stored a new copy (invariant I3).
func TestSimLostDriveGivesNoReceipt(t *testing.T) {
	eachOutage(t, 3, testcluster.Options{}, func(c *driveRig, takeOut func(i, d int)) {
		c.seedDrives(0)
		cid := c.BlobsOnDrive(0, 0)[0]
		_, key := c.Account(simOpening)
		c.Stop(2)
		takeOut(0, 0)
		if _, err := c.PutUntil(c.t.Context(), 1, key, content(uint64(slices.Index(c.cids, cid)), driveBlobBytes), 30); err != nil {
			c.t.Fatal(err)
		}
		if !slices.Contains(c.BlobsOnDrive(0, 1), cid) {
			c.t.Error("I3: an upload was acknowledged with a receipt for a copy on a lost drive")
		}
	})
}

// TestSimDriveOutageDuringJoin takes a drive out of the joining node and one out of a former owner. The ring change completes,
// and each owner has its copies on the drives that are left (invariant I12).
func TestSimDriveOutageDuringJoin(t *testing.T) {
	eachOutage(t, 3, testcluster.Options{Later: 1, Configure: slowly}, func(c *driveRig, takeOut func(i, d int)) {
		for range 8 {
			c.uploadThrough(0)
		}
		c.WaitConverged()
		c.Join(3)
		c.WaitFor("a copy on the new node", func() bool { return len(c.BlobsOnDrive(3, 0))+len(c.BlobsOnDrive(3, 1)) > 0 })
		used := 0
		if len(c.BlobsOnDrive(3, 0)) == 0 {
			used = 1
		}
		takeOut(3, used)
		c.uploadUntilNoticed(3, used) // two owners with unnoticed faults could fail an upload
		takeOut(1, 0)
		c.uploadUntilNoticed(1, 0)
		c.waitOwned(3, 1-used)
		c.waitOwned(1, 1)
		c.readAll(3)
	})
}

// waitOwned waits until no ring change is pending and drive d has every upload that node i owns.
func (c *driveRig) waitOwned(i, d int) {
	c.t.Helper()
	wait.For(c.t, 10*time.Minute, "owned blobs on the remaining drive", func() bool {
		ring, _ := c.Node(i).Rings()
		if !c.Node(i).Placed() {
			return false
		}
		held := c.BlobsOnDrive(i, d)
		return !slices.ContainsFunc(c.cids, func(cid storage.CID) bool { return ring.Owns(c.ID(i), cid) && !slices.Contains(held, cid) })
	})
	c.WaitConverged()
}

// TestSimLeaveWaitsForDrives lets a member leave while the only drive of a new owner is out. That owner must not count as
// complete, so the member stays until the drive is back (invariant I12).
func TestSimLeaveWaitsForDrives(t *testing.T) {
	oneEach := testcluster.Options{Drives: func(int) []int64 { return []int64{driveBytes} }}
	eachOutage(t, 4, oneEach, func(c *driveRig, takeOut func(i, d int)) {
		c.uploadUntil(0, "blob that node 0 does not own", func() bool {
			ring, _ := c.Node(0).Rings()
			return len(c.cids) >= 4 && slices.ContainsFunc(c.cids, func(cid storage.CID) bool { return !ring.Owns(c.ID(0), cid) })
		})
		c.WaitConverged()
		takeOut(0, 0)
		c.AskToLeave(3, 1, false)
		c.WaitDrive(0, 0, outOfService...)
		time.Sleep(30 * time.Second)
		if _, member := row(c.Cluster, 1, c.ID(3)); !member {
			c.t.Fatal("I12: a member has left although a new owner lacks its content")
		}
		c.HealDrives(0)
		c.WaitDrive(0, 0, storage.DriveOK)
		wait.For(c.t, 10*time.Minute, "end of the ring change", c.Node(0).Placed)
		c.WaitLeft(3)
		c.waitOnDrives(0, 0)
		c.readAlone(0)
	})
}

// TestSimNodeWithDriveOutageLeaves: the new owners fetch what the leaving node can't read from the other owners.
func TestSimNodeWithDriveOutageLeaves(t *testing.T) {
	eachOutage(t, 4, testcluster.Options{}, func(c *driveRig, takeOut func(i, d int)) {
		c.seedDrives(3)
		c.restart(3)
		takeOut(3, 0)
		c.Leave(3, false)
		for i := range 3 {
			c.waitOnDrives(i, 0, 1)
		}
	})
}

// TestSimRestartDuringDriveOutage stops a node before it has given up on its drive, and starts it without the drive.
func TestSimRestartDuringDriveOutage(t *testing.T) {
	eachOutage(t, 3, testcluster.Options{}, func(c *driveRig, takeOut func(i, d int)) {
		c.seedDrives(0)
		takeOut(0, 0)
		c.uploadUntilAccessed(0, 0)
		c.Stop(0) // fails the test unless the node closes in time
		c.Restart(0)
		c.WaitReady()
		c.WaitDrive(0, 0, outOfService...)
		c.waitOnDrives(0, 1)
	})
}

// TestSimReturnedDriveNeedsNoFetch takes out the only drive of a node. Large blobs must not go to the data directory
// meanwhile, and afterwards the node fetches only what it has missed.
func TestSimReturnedDriveNeedsNoFetch(t *testing.T) {
	oneEach := testcluster.Options{Drives: func(int) []int64 { return []int64{driveBytes} }}
	eachOutage(t, 3, oneEach, func(c *driveRig, takeOut func(i, d int)) {
		c.seedDrives(0)
		before, had := c.fetched(0), len(c.cids)
		takeOut(0, 0)
		c.uploadUntilNoticed(0, 0)
		c.uploadThrough(0)
		time.Sleep(30 * time.Second)
		if held, err := c.Node(0).Held(nil, 100); err != nil || len(held) > 0 || c.Node(0).Settled() {
			c.t.Errorf("without its drive, the node lists %d blobs and reports %+v: %v", len(held), c.Node(0).Replication(), err)
		}
		c.HealDrives(0)
		c.waitOnDrives(0, 0)
		if got, missed := c.fetched(0)-before, len(c.cids)-had; got > int64(missed)*driveBlobBytes {
			c.t.Errorf("the node has fetched %d bytes, and has missed only %d blobs of %d", got, missed, driveBlobBytes)
		}
	})
}

// TestSimReturnedDriveKeepsTheGoodFile damages the copies that repair has made while a drive was away. When the drive returns,
// its own files are the only good ones on the node, and no peer is reachable (invariant I13).
func TestSimReturnedDriveKeepsTheGoodFile(t *testing.T) {
	withDrives(t, 3, testcluster.Options{}, func(c *driveRig) {
		c.seedDrives(0)
		c.PullDrive(0, 0)
		c.restart(0)
		c.waitOnDrives(0, 1)
		c.restart(0)
		c.CorruptDrive(0, 1, c.BlobsOnDrive(0, 0)...)
		good := c.BlobsOnDrive(0, 0)
		c.Isolate(0)
		c.ReturnDrive(0, 0)
		c.WaitDrive(0, 0, storage.DriveOK)
		time.Sleep(10 * time.Second)
		if left := c.BlobsOnDrive(0, 0); !slices.Equal(left, good) {
			c.t.Errorf("I13: %d of %d good files are left", len(left), len(good))
		}
		c.Heal()
		c.waitOnDrives(0, 0, 1)
		c.readAlone(0)
	})
}

// TestSimDriveIsReplacedWithoutRestart replaces both drives of a node, one after the other.
func TestSimDriveIsReplacedWithoutRestart(t *testing.T) {
	withDrives(t, 3, testcluster.Options{}, func(c *driveRig) {
		c.seedDrives(0)
		for d := range 2 {
			c.PullDrive(0, d)
			c.uploadUntilNoticed(0, d)
			c.ReplaceDrive(0, d)
			c.WaitDrive(0, d, storage.DriveOK)
			c.waitOnDrives(0, 0, 1)
		}
		c.readAlone(0)
		if drives := c.Node(0).Drives(); len(drives) != 2 {
			c.t.Errorf("the node still reports its old drives: %+v", drives)
		}
	})
}

// TestSimDrivesSwapPaths swaps two drives of a lone node while it is down, and again while it runs.
func TestSimDrivesSwapPaths(t *testing.T) {
	withDrives(t, 1, testcluster.Options{}, func(c *driveRig) {
		c.seedDrives(0)
		c.Stop(0)
		c.SwapDrives(0, 0, 1)
		c.restart(0)
		c.readAll(0)
		c.restart(0)
		c.SwapDrives(0, 0, 1)
		c.WaitFor("reads from the swapped drives", func() bool {
			return !slices.ContainsFunc(c.cids, func(cid storage.CID) bool { _, err := c.Client(0, "").Get(cid); return err != nil })
		})
		for d := range 2 {
			if s := c.DriveStatus(0, d); s.Path != c.DrivePath(0, d) || s.State != storage.DriveOK {
				c.t.Errorf("drive %d: %+v", d, s)
			}
		}
		c.uploadThrough(0)
		c.waitOnDrives(0, 0, 1)
	})
}

// TestSimForeignDriveIsLeftAlone mounts drives of another member and of another cluster. Their content is
// deleted in this cluster, so a node that adopted them would erase them (invariant I13).
func TestSimForeignDriveIsLeftAlone(t *testing.T) {
	var stranger *simdisk.Drive
	withDrives(t, 1, testcluster.Options{}, func(c *driveRig) {
		c.seedDrives(0)
		stranger = c.Drives(0)[0]
	})
	three := testcluster.Options{
		Drives:    func(int) []int64 { return []int64{driveBytes, driveBytes, driveBytes} },
		Configure: func(_ int, cfg *node.Config) { cfg.CollectEvery = 10 * time.Second },
	}
	withDrives(t, 3, three, func(c *driveRig) {
		c.SetGrace(time.Second)
		c.seedDrives(1)
		c.Stop(0)
		c.Stop(1)
		foreign := []*simdisk.Drive{c.ReplaceDrive(1, 0), stranger.Clone()}
		var files []map[string]int64
		var markers []drive.Marker
		for d, volume := range foreign {
			c.MountDrive(0, d, volume)
			files, markers = append(files, volume.Files()), append(markers, markerOf(c.t, volume))
		}
		c.Restart(1)
		c.restart(0)
		c.waitOnDrives(0, 2)
		for _, cid := range c.cids {
			if err := c.Client(0, c.key).Delete(cid); err != nil {
				c.t.Fatal(err)
			}
			c.Forget(c.key, cid)
		}
		c.WaitCollected(c.uploadThrough(0))
		for d, volume := range foreign {
			if s := c.DriveStatus(0, d); s.State != storage.DriveForeign || !maps.Equal(volume.Files(), files[d]) || markerOf(c.t, volume) != markers[d] {
				c.t.Errorf("I13: foreign drive %d is %+v and has %v, want %v", d, s, volume.Files(), files[d])
			}
		}
	})
}

func markerOf(t *testing.T, d *simdisk.Drive) drive.Marker {
	t.Helper()
	m, err := drive.ReadMarker(d.Contents(), "/")
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// TestSimDrivesOutliveTheDatabase destroys what a node keeps on its SSD. It must find its large blobs on the drives again.
func TestSimDrivesOutliveTheDatabase(t *testing.T) {
	for name, destroy := range map[string]func(c *testcluster.Cluster, i int){
		"flipped bit in the manifest": (*testcluster.Cluster).RotManifest,
		"lost SSD":                    (*testcluster.Cluster).Wipe,
	} {
		t.Run(name, func(t *testing.T) {
			withDrives(t, 3, testcluster.Options{}, func(c *driveRig) {
				c.seedDrives(2)
				small := store(c.t, c.Cluster, c.key, content(1<<20, 1000))
				c.WaitConverged()
				c.Stop(2)
				destroy(c.Cluster, 2)
				c.Restart(2)
				c.WaitReady()
				c.WaitDrive(2, 0, storage.DriveOK)
				c.WaitDrive(2, 1, storage.DriveOK)
				c.waitOnDrives(2, 0, 1)
				if got := c.fetched(2); got != small[0].Size() {
					c.t.Errorf("the node has fetched %d bytes, want only the small blob", got)
				}
				c.readAlone(2)
			})
		})
	}
}

// TestSimDrivesAreAddedAndRemoved moves the blobs of a lone node from Pebble to two drives and back, with power losses.
func TestSimDrivesAreAddedAndRemoved(t *testing.T) {
	withDrives(t, 1, testcluster.Options{Drives: func(int) []int64 { return nil }}, func(c *driveRig) {
		for range 8 {
			c.uploadThrough(0)
		}
		c.Stop(0)
		c.AddDrive(0, driveBytes)
		c.AddDrive(0, driveBytes)
		c.restart(0)
		c.waitOnDrives(0, 0, 1)
		c.seedDrives(0)
		for d := range 2 {
			if err := c.Node(0).RemoveDrive(c.DrivePath(0, d)); err != nil {
				c.t.Fatal(err)
			}
			c.PowerLoss(0)
			c.restart(0)
			c.WaitDrive(0, d, storage.DriveRemoved)
			c.uploadThrough(0)
			if left := c.BlobsOnDrive(0, d); len(left) > 0 {
				c.t.Errorf("removed drive %d has %d blobs", d, len(left))
			}
			c.Stop(0)
			c.PullDrive(0, d)
			c.Reconfigure(0, func(cfg *node.Config) { cfg.Drives = cfg.Drives[1:] })
			c.restart(0)
			c.readAll(0)
		}
	})
}

// TestSimFullDrives fills one drive of a lone node and then the other. Uploads resume when there is room again.
func TestSimFullDrives(t *testing.T) {
	withDrives(t, 1, testcluster.Options{}, func(c *driveRig) {
		c.seedDrives(0)
		c.FillDrive(0, 0)
		time.Sleep(2 * time.Second) // the node caches the free space for a second
		for range 8 {
			c.uploadThrough(0)
		}
		c.FillDrive(0, 1)
		time.Sleep(2 * time.Second)
		c.WaitFor("a response", func() bool { // a client that is still sending can miss an early response
			_, a, _ := c.Client(0, c.key).Put(content(1<<20, driveBlobBytes), 30)
			if a.Status != 0 && a.Status != http.StatusInsufficientStorage {
				c.t.Errorf("upload to full drives: %d %s", a.Status, a.Body)
			}
			return a.Status != 0
		})
		store(c.t, c.Cluster, c.key, content(1<<21, 1000))
		c.restart(0)
		c.readAll(0)
		c.HealDrives(0)
		time.Sleep(2 * time.Second)
		c.uploadThrough(0)
		c.waitOnDrives(0, 0, 1)
	})
}

// TestSimCorruptBlobsOnDrive: a read or the scrub finds each damaged blob, and the drive stays in service.
func TestSimCorruptBlobsOnDrive(t *testing.T) {
	const scrubEvery = time.Minute
	o := testcluster.Options{Configure: func(_ int, cfg *node.Config) { cfg.ScrubEvery = scrubEvery }}
	withDrives(t, 3, o, func(c *driveRig) {
		c.seedDrives(0)
		c.restart(0)
		since := c.DriveStatus(0, 0).Since
		damaged := c.CorruptDrive(0, 0, c.cids...)
		mustRead(c.t, c.Cluster, 0, damaged[:1])
		time.Sleep(2 * scrubEvery)
		c.waitOnDrives(0, 0, 1)
		c.wantFetched(0, len(damaged))
		if s := c.DriveStatus(0, 0); s.State != storage.DriveOK || !s.Since.Equal(since) || s.Scrubbed.IsZero() {
			c.t.Errorf("the drive: %+v", s)
		}
		c.restart(0)
		c.readAlone(0)
	})
}

// TestSimIdleDrivesAreLeftAlone: repair, garbage collection, monitoring and small uploads cause no access to a drive.
func TestSimIdleDrivesAreLeftAlone(t *testing.T) {
	withDrives(t, 3, testcluster.Options{}, func(c *driveRig) {
		c.seedDrives(0)
		time.Sleep(time.Minute)
		accesses := func() (all []int64) {
			for i := range c.Len() {
				all = append(all, c.Drives(i)[0].Accesses(), c.Drives(i)[1].Accesses())
			}
			return all
		}
		before := accesses()
		monitor := &http.Client{Transport: c.Transport()}
		for round := range 5 { // longer than two passes of repair and of garbage collection
			time.Sleep(5 * time.Minute)
			i := round % c.Len()
			c.Status(i)
			store(c.t, c.Cluster, c.key, content(uint64(1<<20+round), 1000))
			for _, path := range []string{"/metrics", "/healthz"} {
				resp, err := monitor.Get("http://" + c.Node(i).Addresses().Admin + path)
				if err != nil {
					c.t.Fatal(err)
				}
				_ = resp.Body.Close()
			}
			if now := accesses(); !slices.Equal(now, before) {
				c.t.Fatalf("after %d minutes, the accesses to the drives have gone from %v to %v", 5*(round+1), before, now)
			}
		}
	})
}
