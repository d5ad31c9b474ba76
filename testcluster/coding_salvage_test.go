package testcluster_test

import (
	"errors"
	"path"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/minio/minio-go/v7/pkg/encrypt"

	"ringbin/cluster/peer"
	"ringbin/node"
	"ringbin/storage"
	"ringbin/testcluster"
	"ringbin/testcluster/internal/simdisk"
)

// damageChunk flips a bit in one chunk of a blob's file.
func damageChunk(t *testing.T, fs vfs.FS, file string, chunk int) {
	t.Helper()
	f, err := fs.OpenReadWrite(file, vfs.WriteCategoryUnspecified)
	if err != nil {
		t.Fatal(err)
	}
	b, at := make([]byte, 1), int64(chunk)*storage.PieceBytes+1000
	if _, err = f.ReadAt(b, at); err == nil {
		_, err = f.WriteAt([]byte{b[0] ^ 1}, at)
	}
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		t.Fatal(err)
	}
}

// damage flips a bit in one chunk of a blob on a simulated drive.
func (c *codedRig) damage(p place, name storage.CID, chunk int) {
	c.t.Helper()
	for file := range c.Drives(p.node)[p.drive].Files() {
		if path.Base(file) == name.String() {
			damageChunk(c.t, c.MachineFS(p.node), path.Join(c.DrivePath(p.node, p.drive), file), chunk)
		}
	}
}

// mustHaveLostNothing reads all content, waits until repair has finished, and reads it again without each node.
func (c *codedRig) mustHaveLostNothing() {
	c.t.Helper()
	c.readEverywhere()
	if lost := c.listLost(c.running()[0]); len(lost) > 0 {
		c.t.Errorf("listed as lost: %v", lost)
	}
	c.WaitConverged()
	for _, i := range c.running() {
		c.Stop(i)
		c.readAll(c.running()[0])
		c.Restart(i)
		c.WaitReady()
	}
}

func TestSimShardsOutliveARollbackOfTheMetadata(t *testing.T) {
	withCoded(t, 3, storage.Replicated, testcluster.Options{}, func(c *codedRig) {
		all := c.running()
		whileDown := func(do func(i int)) {
			for _, i := range all {
				c.Stop(i)
			}
			for _, i := range all {
				do(i)
				c.Restart(i)
			}
			c.WaitReady()
		}
		whileDown(func(i int) { c.CopyDataDir(i, "/snapshot") })
		c.Code(storage.Scheme42)
		shards := c.Shards(c.cids[0])
		whileDown(func(i int) {
			c.MoveDataDir(i, c.DataDir(i), "/newer")
			c.MoveDataDir(i, "/snapshot", c.DataDir(i))
		})
		if c.Shards(c.cids[0]) != nil {
			c.t.Fatal("the record still names the shards")
		}

		// While three shards are away, collection must keep the others, although no record names them.
		var pulled []place
		for _, shard := range shards[:3] {
			pulled = append(pulled, c.placesOf(shard)...)
		}
		for _, p := range pulled {
			c.PullDrive(p.node, p.drive)
		}
		for _, p := range c.places() {
			if !slices.Contains(pulled, p) {
				c.reclaim(p)
			}
		}
		c.passGracePeriods(3)
		for _, p := range pulled {
			c.ReturnDrive(p.node, p.drive)
			c.reclaim(p)
		}
		for _, p := range c.places() { // each takeover protects the node's other drives again, which would keep erased shards' files
			c.endProtection(p)
		}
		c.mustHaveLostNothing()
		for _, cid := range c.cids {
			if places := c.placesOf(cid); len(places) != 3 {
				c.t.Errorf("replicas are on %v", places)
			}
		}
	})
}

// reclaim takes a drive over, and lets its node erase files there.
func (c *codedRig) reclaim(p place) {
	c.t.Helper()
	if err := c.TakeOverDrive(p.node, p.drive); err != nil {
		c.t.Fatal(err)
	}
	c.endProtection(p)
}

func (c *codedRig) endProtection(p place) {
	c.t.Helper()
	c.WaitFor("the end of a drive's protection", func() bool {
		c.Node(p.node).ProbeDrives(c.t.Context())
		_, err := c.Node(p.node).Service().Operations.ReclaimOwnDrive(c.t.Context(), peer.ReclaimDriveRequest{Path: c.DrivePath(p.node, p.drive), Confirm: true})
		return err == nil
	})
}

func TestSimShardsOfTheFormerSchemeRestoreContent(t *testing.T) {
	o := testcluster.Options{Drives: func(int) []int64 { return []int64{driveBytes, driveBytes} }}
	// A shorter grace period takes effect at the next regular collection.
	o.Configure = func(_ int, cfg *node.Config) { cfg.CollectEvery = 10 * time.Second }
	withCoded(t, 3, storage.Scheme33, o, func(c *codedRig) {
		c.Configure(`{"erasure_coding":"4+2","deletion_grace_seconds":86400}`)
		c.WaitFor("the new scheme", func() bool {
			return !slices.ContainsFunc(c.cids, func(cid storage.CID) bool { return c.Shards(cid)[0].Scheme() != storage.Scheme42 })
		})
		c.WaitConverged()
		c.Kill(2)
		c.ReplaceDrive(1, 0)
		c.readEverywhere()
		c.ReplaceDrive(2, 0)
		c.ReplaceDrive(2, 1)
		c.Restart(2)
		c.WaitReady()
		c.mustHaveLostNothing()
		c.Code(storage.Scheme42) // erases the shards of 3+3
		c.readEverywhere()
	})
}

// The node that gets the files owns nothing, so only its peers know that content is lost.
func TestSimFilesCopiedToAnyNodeRestoreLostContent(t *testing.T) {
	o := testcluster.Options{Later: 1, Drives: func(int) []int64 { return []int64{driveBytes} }}
	withCoded(t, 3, storage.Replicated, o, func(c *codedRig) {
		const bystander = 3
		replicas, from := c.Drives(0)[0].Clone(), "/"+c.DriveStatus(0, 0).ID
		c.Code(storage.Scheme42)
		c.Reconfigure(bystander, func(cfg *node.Config) { cfg.NoContent = true })
		c.Join(bystander)
		c.WaitReady()
		c.WaitDrive(bystander, 0, storage.DriveOK)
		c.WaitConverged()

		c.PullDrive(0, 0)
		c.PullDrive(1, 0)
		if lost := c.listLost(0); len(lost) != len(c.cids) {
			c.t.Fatalf("%d of %d contents are lost", len(lost), len(c.cids))
		}
		to := path.Join(c.DrivePath(bystander, 0), c.DriveStatus(bystander, 0).ID)
		if err := simdisk.CopyTree(replicas.Contents(), from, c.MachineFS(bystander), to, nil); err != nil {
			c.t.Fatal(err)
		}
		c.WaitFor("discovery of the files", func() bool {
			time.Sleep(3 * time.Second) // each search scans the drives
			return len(c.listLost(0)) == 0
		})
		c.readAll(2)
		c.ReturnDrive(0, 0)
		c.ReturnDrive(1, 0)
	})
}

func TestSimDamageInDifferentChunksLosesNothing(t *testing.T) {
	for _, scheme := range []storage.Scheme{storage.Scheme42, storage.Replicated} {
		t.Run(scheme.String(), func(t *testing.T) {
			t.Parallel()
			withCoded(t, 3, scheme, testcluster.Options{}, func(c *codedRig) {
				for i := range c.Len() {
					c.Stop(i)
				}
				for i := range c.Len() {
					c.Restart(i) // empties the caches
				}
				c.WaitReady()
				c.WaitConverged()
				for _, cid := range c.cids {
					names, damaged := c.Shards(cid), 0
					if names == nil {
						names = []storage.CID{cid}
					}
					for _, name := range names[:min(len(names), 4)] {
						for _, p := range c.placesOf(name) {
							c.damage(p, name, damaged%2)
							damaged++
						}
					}
				}
				c.mustHaveLostNothing()
			})
		})
	}
}

func TestEncryptedObjectSurvivesDamageInDifferentStripes(t *testing.T) {
	v, drives := startVault(t)
	v.succeed(v.put(0, "o", encrypt.NewSSE(), 3<<20))
	v.Code(storage.Scheme42)
	_, records := v.records()
	for chunk, shard := range v.Shards(records["o"].Object.CID)[:3] {
		for _, dir := range drives {
			for _, file := range filesUnder(t, dir, shard.String()) {
				damageChunk(t, vfs.Default, file, chunk)
			}
		}
	}
	v.readObjects()
	v.WaitConverged()
	v.Stop(2)
	v.readObjects()
}
