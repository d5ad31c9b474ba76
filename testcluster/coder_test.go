package testcluster_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/storage"
	"ringbin/storage/drive"
	"ringbin/storage/replica"
	"ringbin/testcluster"
	"ringbin/testcluster/internal/simdisk"
	"ringbin/testcluster/wait"
)

// coderTotals adds up the tallies of the running nodes' coders, and joins their obstacles.
func (c *codedRig) coderTotals() (due, recent, converted int64, obstacles string) {
	for _, i := range c.running() {
		st := c.Node(i).Coding()
		due, recent, converted = due+st.Due.Contents, recent+st.Recent.Contents, converted+st.Converted.Contents
		obstacles += st.Obstacle
	}
	return due, recent, converted, obstacles
}

func (c *codedRig) countCoded() (coded int) {
	for _, cid := range c.cids {
		if c.Shards(cid) != nil {
			coded++
		}
	}
	return coded
}

func TestSimOnlyOldLargeContentIsCoded(t *testing.T) {
	withCoded(t, 3, storage.Replicated, testcluster.Options{}, func(c *codedRig) {
		const grace = 20 * time.Second
		small := content(100, storage.CodedMin-1)
		c.upload(small)
		c.Configure(`{"erasure_coding":"4+2","deletion_grace_seconds":20}`)
		c.WaitFor("the count of recent content", func() bool { _, recent, _, _ := c.coderTotals(); return recent == 6 })

		// Ticks and passes each delay the coder by up to a quarter of the grace period. The second upload comes late
		// enough for the content to be coded too early if only the first one counted.
		time.Sleep(grace * 3 / 4)
		uploaded := time.Now()
		c.upload(small) // a replica gets the running time of the last applied entry, which this makes current
		for _, i := range c.running() {
			if err := c.CatchUp(c.t.Context(), i); err != nil {
				c.t.Fatal(err)
			}
		}
		c.upload(c.contents[c.cids[0]])
		c.WaitFor("the coding of the repeated upload", func() bool { return c.Shards(c.cids[0]) != nil })
		if waited := time.Since(uploaded); waited < grace {
			c.t.Errorf("content was coded %v after its last upload, which is less than the grace period", waited)
		}

		c.WaitFor("six coded contents", func() bool { return c.countCoded() == 6 })
		c.WaitCoded(storage.Scheme42)
		if due, recent, converted, obstacles := c.coderTotals(); due+recent != 0 || converted != 6 || obstacles != "" || c.Shards(storage.SumCID(small)) != nil {
			c.t.Errorf("%d are due, %d recent and %d converted: %s", due, recent, converted, obstacles)
		}
		c.readEverywhere()
	})
}

func TestSimCoderPausesWhileTheClusterIsDegraded(t *testing.T) {
	for obstacle, fault := range map[string]func(c *codedRig) (heal func()){
		"is not responding":     func(c *codedRig) func() { c.Kill(3); return func() { c.Restart(3) } },
		"rebalancing is paused": func(c *codedRig) func() { c.HoldRebalancing(0, true); return func() { c.HoldRebalancing(0, false) } },
		"has a drive that is": func(c *codedRig) func() {
			c.Stop(3)
			c.PullDrive(3, 0)
			c.Restart(3)
			return func() { c.ReturnDrive(3, 0) }
		},
	} {
		t.Run(obstacle, func(t *testing.T) {
			t.Parallel()
			withCoded(t, 4, storage.Scheme42, testcluster.Options{}, func(c *codedRig) {
				heal := fault(c)
				c.WaitLeader()
				time.Sleep(10 * time.Second) // the members learn of the fault from their health checks
				c.Configure(`{"erasure_coding":"3+3","deletion_grace_seconds":2}`)
				c.WaitFor("the obstacle", func() bool { _, _, _, got := c.coderTotals(); return strings.Contains(got, obstacle) })
				c.passGracePeriods(2)
				for _, cid := range c.cids {
					if scheme := c.Shards(cid)[0].Scheme(); scheme != storage.Scheme42 {
						c.t.Errorf("content was converted to %v", scheme)
					}
				}
				heal()
				c.WaitReady()
				c.WaitCoded(storage.Scheme33)
				c.readEverywhere()
			})
		})
	}
}

func TestSimCoderKeepsToTheRateAndThenLeavesDrivesAlone(t *testing.T) {
	const rate = 2 << 20
	limit := func(_ int, cfg *node.Config) { cfg.RebalanceRate = rate }
	withCoded(t, 3, storage.Replicated, testcluster.Options{Configure: limit}, func(c *codedRig) {
		c.SetGrace(2 * time.Second)
		c.Configure(`{"erasure_coding":"4+2"}`)
		var read [3]int64
		for second := 0; c.countCoded() < len(c.cids) && second < 60; second++ {
			time.Sleep(time.Second)
			for i := range read {
				before := read[i]
				if read[i] = c.Node(i).Coding().BytesRead; read[i]-before > rate+3*storage.PieceBytes { // a burst, and a piece that waits
					c.t.Errorf("node %d read %d bytes in a second", i, read[i]-before)
				}
			}
		}
		c.WaitCoded(storage.Scheme42)
		if sum := read[0] + read[1] + read[2]; sum < 4*codedBytes*int64(len(c.cids)) {
			c.t.Errorf("only %d bytes count as read", sum)
		}
		accesses := func() (sum int64) {
			for _, p := range c.places() {
				sum += c.Drives(p.node)[p.drive].Accesses()
			}
			return sum
		}
		time.Sleep(2 * time.Minute) // a node looks at a drive once more after it has written to it
		before := accesses()
		time.Sleep(time.Minute)
		if n := accesses() - before; n > 0 {
			c.t.Errorf("%d accesses to drives in a minute without work", n)
		}
	})
}

// TestSimTooFewZonesMeanReplicas removes one of three nodes for good, and later adds another.
func TestSimTooFewZonesMeanReplicas(t *testing.T) {
	withCoded(t, 3, storage.Scheme42, testcluster.Options{Later: 1}, func(c *codedRig) {
		c.SetGrace(2 * time.Second)
		c.Lose(2)
		c.WaitLeader()
		c.Remove(2, 0)
		c.WaitCoded(storage.Replicated)
		c.readEverywhere()
		c.Join(3)
		c.WaitReady()
		c.WaitCoded(storage.Scheme42)
		c.readEverywhere()
		c.Code(storage.Replicated)
		c.WaitFor("a ring without places for shards", func() bool { ring, _ := c.Node(0).Rings(); return ring.Shards == nil })
	})
}

// TestSimNewMemberRescuesARemovalThatDoesNotFit removes a dead node of three although the others have no room for its shards.
func TestSimNewMemberRescuesARemovalThatDoesNotFit(t *testing.T) {
	withCoded(t, 3, storage.Scheme42, testcluster.Options{Later: 1}, func(c *codedRig) {
		c.Lose(2)
		for _, p := range c.places() {
			c.FillDrive(p.node, p.drive)
		}
		c.WaitLeader()
		c.Remove(2, 0)
		before := c.storedBytes()
		c.passGracePeriods(3)
		if _, next := c.Node(0).Rings(); next == nil || c.storedBytes() != before {
			c.t.Fatalf("the nodes store %d bytes instead of %d, or the rebalance has finished", c.storedBytes(), before)
		}
		c.readEverywhere()
		c.Join(3)
		c.WaitReady()
		c.waitSpread()
		c.readEverywhere()
	})
}

// mountDriveWithFloor replaces the first drive of node i by one with a size and a minimum free space.
func (c *codedRig) mountDriveWithFloor(i int, size, floor int64) {
	c.t.Helper()
	d := simdisk.NewDrive(size)
	if _, err := drive.Add(d.Contents(), "/", drive.AddOptions{MinFree: floor}); err != nil {
		c.t.Fatal(err)
	}
	c.Stop(i)
	c.MountDrive(i, 0, d)
	c.Restart(i)
	c.WaitReady()
}

// TestSimDecodingLeavesRoomForUploads removes a node of three while the drives are nearly full. The shards of the dead node
// fit, but replicas would take the space that is left for uploads.
func TestSimDecodingLeavesRoomForUploads(t *testing.T) {
	o := testcluster.Options{Drives: func(int) []int64 { return []int64{46 << 20} }}
	withCoded(t, 3, storage.Scheme42, o, func(c *codedRig) {
		for i := range 2 {
			c.mountDriveWithFloor(i, 46<<20, 12<<20)
			c.WaitFor("the shards on the new drive", func() bool { return len(c.BlobsOnDrive(i, 0)) == 2*len(c.cids) })
		}
		for range 8 {
			c.upload(content(uint64(len(c.cids)), storage.CodedMin-1))
		}
		c.WaitConverged()
		c.Lose(2)
		c.WaitLeader()
		c.Remove(2, 0)
		c.WaitFor("a lack of room", func() bool { _, _, _, obstacles := c.coderTotals(); return strings.Contains(obstacles, "free") })
		before := c.storedBytes()
		c.passGracePeriods(3)
		if c.countCoded() != 6 || c.storedBytes() != before {
			c.t.Errorf("%d contents are still coded, and the nodes store %d bytes instead of %d", c.countCoded(), c.storedBytes(), before)
		}
		c.upload(content(100, codedBytes))
		c.readEverywhere()
	})
}

// TestSimShardsAreReadBeforeReplicasGo damages too many shards during the grace period, while nothing reads them.
func TestSimShardsAreReadBeforeReplicasGo(t *testing.T) {
	withCoded(t, 3, storage.Replicated, testcluster.Options{}, func(c *codedRig) {
		c.Configure(`{"erasure_coding":"4+2","deletion_grace_seconds":15}`)
		c.WaitFor("coded content", func() bool { return c.countCoded() == len(c.cids) })
		for i, cid := range c.cids {
			for _, shard := range c.Shards(cid)[i/2:][:3] {
				p := c.placesOf(shard)[0]
				c.CorruptDrive(p.node, p.drive, shard)
			}
		}
		c.SetGrace(2 * time.Second)
		c.WaitCoded(storage.Scheme42)
		c.readEverywhere()
	})
}

// TestSimCodingIsUndoneOnFullDrives turns coding off when both forms exist, and the drives have no room for a conversion.
func TestSimCodingIsUndoneOnFullDrives(t *testing.T) {
	const size, floor = 64 << 20, 12 << 20 // one round codes everything, even if one coder has all the work
	const floorFactor = 2                  // a conversion leaves this many times the floor free
	o := testcluster.Options{Drives: func(int) []int64 { return []int64{driveBytes} }}
	withCoded(t, 3, storage.Replicated, o, func(c *codedRig) {
		for i := range 3 {
			c.mountDriveWithFloor(i, size, floor)
			c.waitOnDrives(i, 0)
		}
		c.Configure(`{"erasure_coding":"4+2","deletion_grace_seconds":20}`)
		c.WaitFor("coded content", func() bool { return c.countCoded() == len(c.cids) })

		// With less than twice the floor, the nodes would be short of space, and erase the replicas early.
		const left = floorFactor*floor + codedBytes/2
		for i := range 3 {
			d := c.Drives(i)[0]
			d.Resize(size - int64(d.Usage().AvailBytes) + left)
			c.Node(i).ProbeDrives(c.t.Context())
		}
		time.Sleep(8 * time.Second) // the members learn of each other's free space from their health checks
		for i := range 3 {
			if free := c.Drives(i)[0].Usage().AvailBytes; free >= floorFactor*floor+codedBytes {
				c.t.Fatalf("node %d has %d bytes free, which is room for another replica", i, free)
			}
		}
		for _, cid := range c.cids {
			if replicas := len(c.placesOf(cid)); replicas != 3 {
				c.t.Fatalf("only %d replicas of %s are left", replicas, cid)
			}
		}

		c.Configure(`{"erasure_coding":"off","deletion_grace_seconds":2}`)
		c.WaitCoded(storage.Replicated)
		c.readEverywhere()
	})
}

func TestSimCodingWorksAtTheLowestRate(t *testing.T) {
	o := testcluster.Options{Configure: func(_ int, cfg *node.Config) { cfg.RebalanceRate = replica.RateMin }}
	o.Drives = func(int) []int64 { return []int64{driveBytes} }
	withDrives(t, 3, o, func(rig *driveRig) {
		c := &codedRig{driveRig: rig, contents: map[storage.CID][]byte{}}
		c.upload(content(1, 3<<20)) // reading it takes longer than a peer waits for the next byte
		c.Configure(`{"erasure_coding":"4+2","deletion_grace_seconds":20}`)
		wait.Until(c.t, 6*time.Minute, "coded content", func() string {
			if _, _, converted, obstacles := c.coderTotals(); converted == 0 {
				time.Sleep(5 * time.Second)
				return "none is converted: " + obstacles
			}
			return ""
		})
	})
}

// TestSimCodingOfAFullClusterLeavesRoomForUploads turns coding on when the shards would just fit beside the replicas.
func TestSimCodingOfAFullClusterLeavesRoomForUploads(t *testing.T) {
	const size = 51 << 20
	o := testcluster.Options{Drives: func(int) []int64 { return []int64{size} }}
	withCoded(t, 3, storage.Replicated, o, func(c *codedRig) {
		for range 12 {
			c.upload(content(uint64(len(c.cids)), codedBytes))
		}
		c.SetGrace(time.Minute)
		time.Sleep(2 * time.Minute)
		free := func() int64 { return int64(c.Drives(0)[0].Usage().AvailBytes) }
		before, least := free(), free()
		c.Configure(`{"erasure_coding":"4+2"}`)
		waited := false
		wait.Until(c.t, time.Hour, "the conversion", func() string {
			time.Sleep(time.Second)
			least = min(least, free())
			for _, i := range c.running() {
				if st := c.Node(i).Coding(); strings.Contains(st.Obstacle, "kept for uploads") {
					waited = st.StalledSince.IsZero()
				}
			}
			if c.countCoded() < len(c.cids) {
				return fmt.Sprint(c.coderTotals())
			}
			return ""
		})
		if least < before/2 || !waited {
			c.t.Errorf("%d of %d free bytes were left; the coders waited without a stall: %t", least, before, waited)
		}
		c.readEverywhere()
	})
}
