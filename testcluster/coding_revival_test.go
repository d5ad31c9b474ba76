//go:build !quick

package testcluster_test

import (
	"bytes"
	"fmt"
	"net/http"
	"testing"
	"time"

	"ringbin/node/service/undo"
	"ringbin/storage"
	"ringbin/testcluster"
)

// revivalRig is a cluster whose bucket "films" has objects of every kind.
type revivalRig struct {
	*codedRig

	owner   bucketKey
	objects map[string][]byte // by path
}

// withFilms stores large objects in one piece, one in parts, one that is too small to be coded, and as many large ones
// that are encrypted.
func withFilms(t *testing.T, scheme storage.Scheme, o testcluster.Options, large int, test func(c *revivalRig)) {
	t.Helper()
	withDrives(t, 3, o, func(rig *driveRig) {
		c := &revivalRig{codedRig: &codedRig{driveRig: rig}, owner: newBucketKey(rig.t, rig.Cluster)}
		c.Configure(`{"s3.encryption":"requested"}`)
		c.objects = map[string][]byte{"/films/parts": bytes.Join(c.putMultipart(c.owner, "films", "parts"), nil)}
		c.put("small", driveBlobBytes, nil)
		for n := range large {
			c.put(fmt.Sprint("plain", n), codedBytes, nil)
			c.put(fmt.Sprint("encrypted", n), codedBytes, map[string]string{"X-Amz-Server-Side-Encryption": "AES256"})
		}
		c.Code(scheme)
		test(c)
	})
}

func (c *revivalRig) put(name string, size int, header map[string]string) {
	c.t.Helper()
	path := "/films/" + name
	c.objects[path] = content(uint64(len(c.objects)), size)
	c.owner.put(c.t, c.Cluster, 0, path, string(c.objects[path]), header)
}

// deleteAll returns the request that undoes it.
func (c *revivalRig) deleteAll() undo.Request {
	c.t.Helper()
	since := time.Now().Add(-time.Second)
	for path := range c.objects {
		if err := c.owner.expect(c.Cluster, 0, http.MethodDelete, path, http.StatusNoContent, nil); err != nil {
			c.t.Fatal(err)
		}
	}
	return undo.Request{Selection: undo.Selection{Place: undo.Objects, Bucket: "films", Since: since}}
}

func (c *revivalRig) undoAll(r undo.Request) {
	c.t.Helper()
	got := undoUntilDone(c.Client(0, c.owner.APIKey), r)
	if got.err != nil || got.Restored != int64(len(c.objects)) {
		c.t.Fatalf("the undo of %d deletions reports %+v, %v", len(c.objects), got.Tally, got.err)
	}
	c.readObjects()
}

func (c *revivalRig) readObjects() {
	c.t.Helper()
	for path, want := range c.objects {
		if err := c.owner.expect(c.Cluster, 1, http.MethodGet, path, http.StatusOK, want); err != nil {
			c.t.Error(err)
		}
	}
}

// driveUsage adds up the drives of all running nodes.
func (c *revivalRig) driveUsage() (used, size int64) {
	for _, p := range c.places() {
		usage := c.Drives(p.node)[p.drive].Usage()
		used, size = used+int64(usage.UsedBytes), size+int64(usage.TotalBytes)
	}
	return used, size
}

// wantSameSpace waits for repair and garbage collection, and compares the stored bytes with an earlier figure.
func (c *revivalRig) wantSameSpace(before int64) {
	c.t.Helper()
	c.WaitConverged()
	c.passGracePeriods(2)
	if after := c.storedBytes(); after != before {
		c.t.Errorf("the nodes stored %d bytes before the deletion, and store %d after the undo", before, after)
	}
	c.readObjects()
}

// largeReplicas counts the whole copies of content that could be coded.
func (c *revivalRig) largeReplicas() (n int) {
	for _, p := range c.places() {
		for _, name := range c.BlobsOnDrive(p.node, p.drive) {
			if !name.IsShard() && name.Size() >= storage.CodedMin {
				n++
			}
		}
	}
	return n
}

func (c *revivalRig) wantNoLargeReplicas() {
	c.t.Helper()
	if n := c.largeReplicas(); n > 0 {
		c.t.Errorf("the undo has written %d replicas of coded content", n)
	}
}

// shrinkDrives resizes the only drive of each node, so that its files fill it to a percentage.
func (c *revivalRig) shrinkDrives(percent int64) {
	for _, i := range c.running() {
		d := c.Drives(i)[0]
		d.Resize(int64(d.Usage().UsedBytes) * 100 / percent)
	}
}

func oneDrive(int) []int64 { return []int64{driveBytes} }

func TestSimUndoOnNearlyFullDrives(t *testing.T) {
	for _, tc := range []struct {
		scheme  storage.Scheme
		percent int64
	}{{storage.Scheme42, 80}, {storage.Scheme33, 100}, {storage.Replicated, 100}} {
		t.Run(fmt.Sprintf("coding %v at %d percent", tc.scheme, tc.percent), func(t *testing.T) {
			t.Parallel()
			withFilms(t, tc.scheme, testcluster.Options{Drives: oneDrive}, 6, func(c *revivalRig) {
				c.shrinkDrives(tc.percent)
				before, size := c.driveUsage()

				request := c.deleteAll()
				if err := c.owner.expect(c.Cluster, 0, http.MethodDelete, "/films", http.StatusNoContent, nil); err != nil {
					c.t.Fatal(err)
				}
				c.undoAll(undo.Request{Selection: undo.Selection{Place: undo.Buckets, Name: "films", Since: request.Since}})
				c.WaitConverged()

				after, _ := c.driveUsage()
				growth := 100 * float64(after-before) / float64(before)
				c.t.Logf("%d objects restored; the drives had %d of %d bytes in use (%.1f %%), and have %d after the undo (%+.2f %%)",
					len(c.objects), before, size, 100*float64(before)/float64(size), after, growth)
				if growth > 2 {
					c.t.Error("the undo took more than 2 % of additional space")
				}

				c.passGracePeriods(2)
				c.readObjects()
			})
		})
	}
}

func TestSimUndoKeepsShardsWhileANodeIsDown(t *testing.T) {
	withFilms(t, storage.Scheme42, testcluster.Options{}, 1, func(c *revivalRig) {
		before := c.storedBytes()
		request := c.deleteAll()
		c.Kill(2)
		c.WaitLeader()

		c.undoAll(request)
		c.wantNoLargeReplicas()

		c.ReplaceDrive(2, 0)
		c.ReplaceDrive(2, 1)
		c.Wipe(2)
		c.Restart(2)
		c.WaitReady()
		c.wantSameSpace(before)
	})
}

// TestSimUndoMovesShardsThatARingChangeLeft doubles the cluster, so that too few shards remain on their owners.
func TestSimUndoMovesShardsThatARingChangeLeft(t *testing.T) {
	withFilms(t, storage.Scheme42, testcluster.Options{Later: 3}, 1, func(c *revivalRig) {
		before := c.storedBytes()
		request := c.deleteAll()
		for i := 3; i < 6; i++ {
			c.Join(i)
		}
		c.WaitReady()
		c.WaitConverged()

		c.undoAll(request)
		c.wantNoLargeReplicas()
		c.wantSameSpace(before)
	})
}

// TestSimUndoWithoutPlacesForShardsWritesReplicas turns coding off while no coded content is in use.
func TestSimUndoWithoutPlacesForShardsWritesReplicas(t *testing.T) {
	withFilms(t, storage.Scheme42, testcluster.Options{}, 1, func(c *revivalRig) {
		request := c.deleteAll()
		c.Configure(`{"erasure_coding":"off"}`)
		c.WaitFor("a ring without shards", func() bool {
			cur, next := c.Node(0).Rings()
			return next == nil && !cur.HasShardPlaces()
		})

		c.undoAll(request)
		c.WaitConverged()
		c.passGracePeriods(2)
		c.readObjects()
	})
}
