//go:build !quick

package testcluster_test

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/node/service/operations"
	"ringbin/storage"
	"ringbin/testcluster"
)

func (c *driveRig) locate(cid storage.CID) (l operations.Location) {
	c.t.Helper()
	call(c.t, c.Operator(0), http.MethodGet, "/api/admin/cluster/locate/"+cid.String(), "", &l)
	return l
}

// countCopies counts the copies of all content by role and state.
func (c *driveRig) countCopies() map[string]int {
	c.t.Helper()
	counts := map[string]int{}
	for _, cid := range c.cids {
		for _, one := range c.locate(cid).Contents[0].Copies {
			counts[fmt.Sprintf("%s %s", one.Role, one.State)]++
		}
	}
	return counts
}

func (c *driveRig) wantStored(when string, contents, bytesEach int64) {
	c.t.Helper()
	want := operations.ContentTally{Contents: contents, Bytes: contents * bytesEach}
	if got := c.Status(0).Stored; got == nil || got.ContentTally != want {
		c.t.Errorf("%s, the total is %+v, want %+v", when, got, want)
	}
}

func (c *driveRig) putContents(count, size int) {
	c.t.Helper()
	for i := range count {
		b := content(uint64(i), size)
		if _, _, err := c.Client(0, c.key).Put(b, 30); err != nil {
			c.t.Fatal(err)
		}
		c.cids = append(c.cids, storage.SumCID(b))
	}
	c.WaitConverged()
}

func TestSimLocateDuringRebalance(t *testing.T) {
	const count, size = 12, 512 << 10
	slow := func(_ int, c *node.Config) { c.RebalanceRate = 256 << 10 }
	withDrives(t, 3, testcluster.Options{Later: 1, Configure: slow}, func(c *driveRig) {
		c.putContents(count, size)
		isRebalancing := func() bool {
			_, next := c.Node(0).Rings()
			return next != nil
		}

		c.Join(3)
		c.WaitFor("a rebalance", isRebalancing)
		if got := c.countCopies(); got["new_owner pending"] == 0 || got["owner present"]+got["old_owner present"] != 3*count {
			c.t.Errorf("during the rebalance: %v", got)
		}
		c.wantStored("during the rebalance", count, size)
		pages := &codedRig{driveRig: c}
		pages.mustShow("/admin", nil, `<progress id="rebalance"`, "of 768 partitions have moved", "growing to 768", "shrinking to 768", `class="moving"`)

		pages.mustShow("/admin", url.Values{"do": {"hold"}})
		pages.mustShow("/admin", nil, "partitions</dd><dd>left to move, paused")
		pages.mustShow("/admin", url.Values{"do": {"release"}})
		c.WaitFor("the resumed rebalance", isRebalancing)

		c.WaitFor("its end", func() bool { return !isRebalancing() })
		c.WaitConverged()
		want := map[string]int{"owner present": 3 * count, "leftover present": int(c.Node(3).StoreStats().Blobs)}
		if got := c.countCopies(); !maps.Equal(got, want) {
			c.t.Errorf("after the rebalance: %v, want %v", got, want)
		}
		c.wantStored("with leftovers", count, size)
		pages.mustShow("/admin", nil, "<dt>Stored</dt><dd>6", "n3 owns 75% of the partitions", `stroke-dasharray="768 1024"`)
	})
}

func TestSimLocateShardsWithNodesDown(t *testing.T) {
	withCoded(t, 3, storage.Scheme42, testcluster.Options{}, func(c *codedRig) {
		cid := c.cids[0]
		got := c.locate(cid).Contents[0]
		if got.Form != "4+2" || len(got.Copies) != storage.ShardCount || *got.Partition != cid.Partition() {
			c.t.Fatalf("%+v", got)
		}
		for i, shard := range c.Shards(cid) {
			holder := string(c.ID(c.placesOf(shard)[0].node))
			if one := got.Copies[i]; one.Shard != i+1 || one.NodeID != holder || one.State != operations.CopyPresent {
				c.t.Errorf("the file of shard %d is on %s: %+v", i+1, holder, one)
			}
		}

		c.Kill(1)
		if counts := c.countCopies(); !maps.Equal(counts, map[string]int{"owner present": 24, "owner unreachable": 12}) {
			c.t.Errorf("with a node down: %v", counts)
		}
		c.Kill(2)
		if l := c.locate(cid); !l.Stale || !slices.Equal(l.Unanswered, []string{"n1", "n2"}) {
			c.t.Errorf("without a quorum: %+v", l)
		}
		c.wantStored("with coding and two nodes down", 6, codedBytes)
		c.Restart(1)
		c.Restart(2)
	})
}

// TestSimLocateAndTotalAfterDeletion has more content than one page of the count.
func TestSimLocateAndTotalAfterDeletion(t *testing.T) {
	const count, size = 1002, 100
	withDrives(t, 1, testcluster.Options{}, func(c *driveRig) {
		c.putContents(count, size)
		c.wantStored("at first", count, size)
		cid := c.cids[0]
		is := func(state operations.ContentState, replica operations.CopyState) bool {
			got := c.locate(cid).Contents[0]
			return got.State == state && got.Copies[0].State == replica
		}

		c.Forget(c.key, cid)
		call(c.t, c.Client(0, c.key), http.MethodDelete, "/api/content/"+cid.String(), "", nil)
		if !is(operations.ContentUnused, operations.CopyPresent) {
			c.t.Errorf("deleted content: %+v", c.locate(cid))
		}
		c.wantStored("after a deletion", count-1, size)

		c.SetGrace(10 * time.Second)
		c.WaitFor("the erasure", func() bool { return is(operations.ContentErased, operations.CopyAbsent) })

		cid = c.cids[1]
		c.SetGrace(24 * time.Hour)
		c.SetClock(0, 31*24*time.Hour)
		c.WaitFor("the expiry", func() bool { return is(operations.ContentExpired, operations.CopyPresent) })
		c.wantStored("after the expiry", 0, size)
	})
}
