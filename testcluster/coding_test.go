package testcluster_test

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"ringbin/storage"
	"ringbin/testcluster"
)

// codedBytes is the size of the test content. It is not divisible by 3 or 4, so the last data shard is padded.
const codedBytes = storage.CodedMin + 1

// codedRig is a simulated cluster with content that is large enough to be coded.
type codedRig struct {
	*driveRig

	contents map[storage.CID][]byte
}

// withCoded runs a long test in virtual time, after some content has been coded with a scheme. Unless o says otherwise,
// each node has three drives.
func withCoded(t *testing.T, nodes int, scheme storage.Scheme, o testcluster.Options, test func(c *codedRig)) {
	t.Helper()
	if o.Drives == nil {
		o.Drives = func(int) []int64 { return []int64{driveBytes, driveBytes, driveBytes} }
	}
	withDrives(t, nodes, o, func(rig *driveRig) {
		c := &codedRig{driveRig: rig, contents: map[storage.CID][]byte{}}
		for range 6 {
			c.upload(content(uint64(len(c.cids)), codedBytes))
		}
		c.Code(scheme)
		test(c)
	})
}

func (c *codedRig) upload(b []byte) {
	c.t.Helper()
	if _, a, err := c.Client(c.running()[0], c.key).Put(b, 30); err != nil {
		c.t.Fatalf("upload: %v, %d %s", err, a.Status, a.Body)
	}
	if cid := storage.SumCID(b); c.contents[cid] == nil {
		c.cids, c.contents[cid] = append(c.cids, cid), b
	}
}

func (c *codedRig) running() (nodes []int) {
	for i := range c.Len() {
		if c.Running(i) != nil {
			nodes = append(nodes, i)
		}
	}
	return nodes
}

// readEverywhere reads all content through each running node: whole, and a range across the border of two shards.
func (c *codedRig) readEverywhere() {
	c.t.Helper()
	const from, to = codedBytes/4 - 100, codedBytes/3 + 100
	for _, i := range c.running() {
		c.readAll(i)
		for cid, b := range c.contents {
			a, err := c.Client(i, "").Do(http.MethodGet, "/"+cid.String(), map[string]string{"Range": fmt.Sprintf("bytes=%d-%d", from, to)}, nil)
			if err != nil || a.Status != http.StatusPartialContent || !bytes.Equal(a.Body, b[from:to+1]) {
				c.t.Errorf("range through node %d: %v, %d with %d bytes", i, err, a.Status, len(a.Body))
			}
		}
	}
}

// place is a drive of a node.
type place struct{ node, drive int }

// places returns the drives of the running nodes.
func (c *codedRig) places() (all []place) {
	for _, i := range c.running() {
		for d := range c.Drives(i) {
			all = append(all, place{i, d})
		}
	}
	return all
}

// placesOf returns the drives of running nodes that have a blob's file.
func (c *codedRig) placesOf(name storage.CID) []place {
	return slices.DeleteFunc(c.places(), func(p place) bool { return !slices.Contains(c.BlobsOnDrive(p.node, p.drive), name) })
}

// waitSpread waits until each shard is on its owner, and no two shards of one content share a drive there.
func (c *codedRig) waitSpread() {
	c.t.Helper()
	c.WaitConverged()
	c.WaitFor("each shard on a drive of its own", func() bool {
		ring, _ := c.Node(c.running()[0]).Rings()
		for _, cid := range c.cids {
			used := map[place]bool{}
			for _, shard := range c.Shards(cid) {
				for _, p := range c.placesOf(shard) {
					if ring.Owns(c.ID(p.node), shard) && c.DriveStatus(p.node, p.drive).State.InService() {
						used[p] = true
					}
				}
			}
			if len(used) != storage.ShardCount {
				return false
			}
		}
		return true
	})
}

// storedBytes returns the size of all blobs on the running nodes.
func (c *codedRig) storedBytes() (sum int64) {
	for _, i := range c.running() {
		sum += c.Node(i).StoreStats().Bytes
	}
	return sum
}

// passGracePeriods lets several short grace periods pass, with a garbage collection on each running node after each.
func (c *codedRig) passGracePeriods(n int) {
	c.t.Helper()
	const grace = 4 * time.Second
	c.SetGrace(grace)
	for range n {
		time.Sleep(grace + time.Second)
		for _, i := range c.running() {
			if err := c.Collect(i); err != nil {
				c.t.Fatal(err)
			}
		}
	}
}

func TestSimCodedContentSurvivesWhatItsSchemePromises(t *testing.T) {
	for _, tc := range []struct {
		nodes  int
		scheme storage.Scheme
		down   []int
		broken []place
	}{
		{3, storage.Scheme42, []int{1}, nil},
		{3, storage.Scheme42, nil, []place{{0, 0}, {2, 1}}},
		{3, storage.Scheme33, []int{0}, []place{{1, 2}}},
		{6, storage.Scheme42, []int{2, 5}, nil},
	} {
		t.Run(fmt.Sprintf("%v on %d nodes without %v and %v", tc.scheme, tc.nodes, tc.down, tc.broken), func(t *testing.T) {
			t.Parallel()
			withCoded(t, tc.nodes, tc.scheme, testcluster.Options{}, func(c *codedRig) {
				c.waitSpread()
				if got, want := c.storedBytes(), int64(len(c.cids))*storage.ShardCount*tc.scheme.ShardSize(codedBytes); got != want {
					t.Errorf("the nodes store %d bytes, want %d", got, want)
				}
				for _, i := range tc.down {
					c.Kill(i)
				}
				for _, p := range tc.broken {
					c.BreakDrive(p.node, p.drive)
				}
				c.WaitLeader()
				c.readEverywhere()
				for _, p := range tc.broken {
					c.ReplaceDrive(p.node, p.drive)
				}
				ring, _ := c.Node(c.running()[0]).Rings()
				for _, i := range tc.down {
					c.Wipe(i)
					for d := range c.Drives(i) {
						c.ReplaceDrive(i, d)
					}
					c.Restart(i)
				}
				c.WaitReady()
				c.waitSpread()
				c.readEverywhere()
				if now, _ := c.Node(0).Rings(); len(tc.down) == 1 && now.Version != ring.Version+1 {
					t.Errorf("replacing a node took %d ring changes", now.Version-ring.Version)
				}
			})
		})
	}
}

// TestSimGrowingMovesShardsAndCodesNothing also shrinks the cluster again.
func TestSimGrowingMovesShardsAndCodesNothing(t *testing.T) {
	withCoded(t, 3, storage.Scheme42, testcluster.Options{Later: 1}, func(c *codedRig) {
		before, _ := c.Node(0).Rings()
		shards := c.Shards(c.cids[0])
		c.Join(3)
		c.WaitReady()
		c.waitSpread()
		after, _ := c.Node(0).Rings()
		moved := 0
		for p := range storage.Partitions {
			moved += len(before.NewShardOwners(after, p))
		}
		share, fetched := float64(moved)/storage.Partitions/storage.ShardCount, c.fetched(0)+c.fetched(1)+c.fetched(2)
		t.Logf("growing from 3 to 4 nodes moves %.1f %% of the shards", 100*share)
		if share > 0.27 || fetched != 0 || c.fetched(3) != c.Node(3).StoreStats().ShardBytes || !slices.Equal(c.Shards(c.cids[0]), shards) {
			t.Errorf("the old nodes fetched %d bytes, and the new one %d for %+v", fetched, c.fetched(3), c.Node(3).StoreStats())
		}
		c.passGracePeriods(2)
		if got, want := c.storedBytes(), int64(len(c.cids))*storage.ShardCount*shards[0].Size(); got != want {
			t.Errorf("the nodes store %d bytes, want %d", got, want)
		}
		c.Leave(1, false)
		c.waitSpread()
		c.readEverywhere()
	})
}

// pullThreeShards unplugs the drives of three shards of the first content, and returns them.
func (c *codedRig) pullThreeShards() (pulled []place) {
	c.t.Helper()
	for _, shard := range c.Shards(c.cids[0])[:3] {
		pulled = append(pulled, c.placesOf(shard)...)
	}
	for _, p := range pulled {
		c.PullDrive(p.node, p.drive)
	}
	if a, err := c.Client(0, "").Do(http.MethodGet, "/"+c.cids[0].String(), nil, nil); err != nil || a.Status != http.StatusServiceUnavailable {
		c.t.Fatalf("reading three of six shards: %v, %d", err, a.Status)
	}
	return pulled
}

// TestSimRemainsOfUnreadableContentAreKept takes three shards away for several grace periods and a ring change.
func TestSimRemainsOfUnreadableContentAreKept(t *testing.T) {
	withCoded(t, 3, storage.Scheme42, testcluster.Options{Later: 1}, func(c *codedRig) {
		pulled := c.pullThreeShards()
		c.passGracePeriods(3)
		c.Join(3)
		c.WaitFor("the new ring", func() bool { return c.Node(3).Placed() })
		c.passGracePeriods(3)
		for i, shard := range c.Shards(c.cids[0]) {
			if len(c.placesOf(shard)) == 0 {
				c.t.Fatalf("I13: shard %d of unreadable content was erased", i)
			}
		}
		c.WaitFor("the count of lost content", func() bool {
			var lost, unreadable int64
			for _, m := range c.Status(0).Nodes {
				lost += m.Lost
			}
			for _, cid := range c.cids {
				if _, err := c.Client(0, "").Get(cid); err != nil {
					unreadable++
				}
			}
			return lost == unreadable
		})
		for _, p := range pulled {
			c.ReturnDrive(p.node, p.drive)
		}
		c.waitSpread()
		c.readEverywhere()
	})
}

// TestSimLostContentStartsNoPasses counts the log line that every repair pass writes for lost content. The nodes keep asking
// each other for that content, and their questions must not start passes.
func TestSimLostContentStartsNoPasses(t *testing.T) {
	lines := &logLines{text: "lost: no owner"}
	withCoded(t, 3, storage.Scheme42, testcluster.Options{Log: lines}, func(c *codedRig) {
		c.passGracePeriods(2)
		pulled := c.pullThreeShards()
		c.WaitFor("lost content", func() bool { return lines.Load() > 0 })
		time.Sleep(90 * time.Second)
		before := lines.Load()
		time.Sleep(3 * time.Minute)
		if n := lines.Load() - before; n > 0 {
			c.t.Errorf("lost content was logged %d times between two periodic passes", n)
		}
		for _, p := range pulled {
			c.ReturnDrive(p.node, p.drive)
		}
		c.waitSpread()
		c.readEverywhere()
	})
}

// TestSimUploadDoesNotRestOnShards uploads content again whose shards are too few.
func TestSimUploadDoesNotRestOnShards(t *testing.T) {
	withCoded(t, 3, storage.Scheme42, testcluster.Options{}, func(c *codedRig) {
		pulled := c.pullThreeShards()
		c.upload(c.contents[c.cids[0]])
		for _, i := range c.running() {
			if err := c.CatchUp(c.t.Context(), i); err != nil {
				c.t.Fatal(err)
			}
			if _, err := c.Client(i, "").Get(c.cids[0]); err != nil || c.Shards(c.cids[0]) != nil {
				t.Errorf("through node %d: %v; the shards are %v", i, err, c.Shards(c.cids[0]))
			}
		}
		for _, p := range pulled {
			c.ReturnDrive(p.node, p.drive)
		}
		c.WaitConverged()
	})
}

func TestSimCodingIsReversible(t *testing.T) {
	withCoded(t, 3, storage.Scheme42, testcluster.Options{}, func(c *codedRig) {
		for _, scheme := range []storage.Scheme{storage.Scheme33, storage.Replicated, storage.Scheme42} {
			c.Code(scheme)
			c.readEverywhere()
			want := int64(3 * codedBytes)
			if scheme.IsCoded() {
				want = storage.ShardCount * scheme.ShardSize(codedBytes)
			}
			if got := c.storedBytes() / int64(len(c.cids)); got != want {
				t.Errorf("with %v, each content takes %d bytes, want %d", scheme, got, want)
			}
		}
	})
}

// TestSimCodedObjectsAreCopied covers the S3 calls that refer to stored content without sending it.
func TestSimCodedObjectsAreCopied(t *testing.T) {
	withCoded(t, 3, storage.Scheme42, testcluster.Options{}, func(c *codedRig) {
		k := newBucketKey(c.t, c.Cluster)
		parts := c.putMultipart(k, "films", "a")
		c.Code(storage.Scheme42)
		ctx, s3, first := c.t.Context(), k.client(c.t, c.Cluster, 1, ""), storage.SumCID(parts[0])
		_, err := s3.CopyObject(ctx, "films", "a", "films", "b", nil, minio.CopySrcOptions{}, minio.PutObjectOptions{})
		if err != nil || c.Shards(first) == nil {
			c.t.Fatalf("CopyObject failed, or has decoded its source: %v", err)
		}
		id, err := s3.NewMultipartUpload(ctx, "films", "c", minio.PutObjectOptions{})
		var part minio.CompletePart
		if err == nil {
			part, err = s3.CopyObjectPart(ctx, "films", "a", "films", "c", id, 1, 0, first.Size(), nil)
		}
		if err == nil {
			_, err = s3.CompleteMultipartUpload(ctx, "films", "c", id, []minio.CompletePart{part}, minio.PutObjectOptions{})
		}
		if err != nil || c.Shards(first) == nil {
			c.t.Fatalf("UploadPartCopy failed, or has decoded its source: %v", err)
		}
		c.passGracePeriods(2)
		k.wants(c.t, c.Cluster, 2, "films", "b", bytes.Join(parts, nil))
		k.wants(c.t, c.Cluster, 2, "films", "c", parts[0])
	})
}
