package replica

import (
	"bytes"
	"crypto/sha256"
	"slices"
	"testing"

	"ringbin/storage"
)

// forgetShards turns the record back into one from before the coding.
func (c *codedCluster) forgetShards() {
	c.form, c.alive = storage.Form{Content: c.form.Content}, []storage.CID{c.form.Content}
}

// putOtherScheme stores shards of 3+3, which the record does not name, on nodes.
func (c *codedCluster) putOtherScheme(on map[int]storage.NodeID) {
	other := &codedCluster{content: c.content}
	other.encode(storage.Scheme33)
	for i, id := range on {
		c.putOn(id, other.form.Shards[i], other.shards[i])
	}
}

// putWrongParity stores a shard that matches its own name, but not the content.
func (c *codedCluster) putWrongParity(id storage.NodeID) {
	b := bytes.Clone(c.shards[4])
	b[len(b)-1]++
	hash := sha256.Sum256(b)
	c.putOn(id, c.form.Content.Shard(storage.Scheme42, 4, hash[:]), b)
}

// findLost returns whether FindLost lists the content, and the nodes that might have more of it.
func (c *codedCluster) findLost() (listed bool, silent []storage.NodeID) {
	c.t.Helper()
	found, err := c.r.FindLost(c.t.Context(), []storage.CID{c.form.Content})
	if err != nil {
		c.t.Fatal(err)
	}
	silent, listed = found[c.form.Content]
	return listed, silent
}

func TestSalvageUsesUnrecordedBlobs(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		stored  []int
		prepare func(c *codedCluster)
	}{
		"the record has no shards": {[]int{0, 2, 4, 5}, (*codedCluster).forgetShards},
		"an earlier scheme": {[]int{1, 2, 5}, func(c *codedCluster) {
			c.putOtherScheme(map[int]storage.NodeID{1: "n1", 3: "n7", 5: "n7"})
		}},
		"too few of each scheme": {[]int{3, 5}, func(c *codedCluster) { c.putOtherScheme(map[int]storage.NodeID{0: "n2", 1: "n3"}) }},
		"an owner is down": {allShards, func(c *codedCluster) {
			c.forgetShards()
			c.set("n2", fault{down: true})
		}},
		"a member outside the ring": {nil, func(c *codedCluster) {
			c.forgetShards()
			c.cur, c.members = ringOf(2, "n1", "n2"), c.ids()
			c.putOn("n7", c.form.Content, c.content)
		}},
		"a database that is being replaced": {[]int{1, 2, 3, 4}, func(c *codedCluster) {
			c.forgetShards()
			c.beginRebuild("n4")
		}},
		"an older member has a recorded shard": {[]int{3, 5}, func(c *codedCluster) {
			c.putOtherScheme(map[int]storage.NodeID{0: "n2", 1: "n3"})
			c.set("n4", fault{old: true})
		}},
		"one shard is wrong": {[]int{1, 2, 3, 5}, func(c *codedCluster) {
			c.putWrongParity("n1")
			c.forgetShards()
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inCodedCluster(t, tc.stored, func(t *testing.T, c *codedCluster) {
				t.Helper()
				tc.prepare(c)
				if listed, _ := c.findLost(); listed {
					t.Error("listed as lost")
				}
				c.mustRead(func() {})
				if st := c.reconcile(); !st.Settled() || !c.has(c.alive[0]) {
					t.Errorf("not restored: %+v", st)
				}
			})
		})
	}
}

func TestSalvageReturnsNoByteOfWrongShards(t *testing.T) {
	t.Parallel()
	inCodedCluster(t, []int{1, 2, 3}, func(t *testing.T, c *codedCluster) {
		t.Helper()
		c.putWrongParity("n5")
		last := c.form.Shards[5]
		c.forgetShards()
		if _, err := c.r.Open(t.Context(), c.form.Content, 0, 10); storage.CodeOf(err) != "content_unavailable" {
			t.Errorf("reading ten bytes: %v", err)
		}
		c.takeOpens()
		if listed, _ := c.findLost(); !listed || c.reconcile().Lost != 1 || c.self.store.Stats().Blobs != 0 {
			t.Errorf("not lost: %+v", c.r.Status())
		}
		if opens := c.takeOpens(); len(opens) > 0 {
			t.Errorf("the same shards were read again, with %d requests", len(opens))
		}
		c.putOn("n6", last, c.shards[5])
		if !c.r.isLostListOutdated(t.Context()) {
			t.Error("still lost with four right shards")
		}
		c.mustRead(func() {})
	})
}

func TestSalvageOutlivesItsProof(t *testing.T) {
	t.Parallel()
	inCodedCluster(t, allShards, func(_ *testing.T, c *codedCluster) {
		third := c.form.Shards[2]
		c.forgetShards()
		c.mustRead(func() { c.eraseOn("n3", third) })
	})
}

func TestOlderMemberMayHaveUnrecordedShards(t *testing.T) {
	t.Parallel()
	inCodedCluster(t, []int{1, 2, 3, 4}, func(t *testing.T, c *codedCluster) {
		t.Helper()
		c.forgetShards()
		c.set("n4", fault{old: true})
		if listed, silent := c.findLost(); !listed || !slices.Equal(silent, []storage.NodeID{"n4"}) {
			t.Errorf("listed: %t, and may be on %v", listed, silent)
		}
	})
}

// TestRebuildSavesUnrecordedShards (invariant I13): this node owns nothing of the content, so it does not count it as lost.
func TestRebuildSavesUnrecordedShards(t *testing.T) {
	t.Parallel()
	inCodedCluster(t, []int{0, 1, 2, 3}, func(t *testing.T, c *codedCluster) {
		t.Helper()
		c.forgetShards()
		c.cur.Owners = slices.Repeat([][]uint16{{4, 5, 6}}, storage.Partitions)
		c.beginRebuild("n1")
		c.reconcile()
		c.self.vouch.Time += rebuildKeep.Milliseconds()
		if c.reconcile(); c.r.IsRebuilding() {
			t.Error("the rebuild has not finished")
		}
		c.mustRead(func() {})
	})
}

// TestSalvageOfQuarantinedShardsInTheDatabase mostly damages the short last chunks, because Pebble takes seconds to
// examine a whole one.
func TestSalvageOfQuarantinedShardsInTheDatabase(t *testing.T) {
	t.Parallel()
	inCodedCluster(t, allShards, func(t *testing.T, c *codedCluster) {
		t.Helper()
		for i, chunk := range []int{2, 0, 2} {
			id := c.ids()[i]
			c.rotBlob(id, c.shards[i][chunk*storage.PieceBytes:])
			if good, _ := c.nodes[id].store.Verify(t.Context(), c.form.Shards[i]); good {
				t.Fatalf("shard %d is not damaged", i)
			}
		}
		c.mustRead(func() {})
		if st := c.reconcile(); !st.Settled() || !c.has(c.form.Shards[0]) {
			t.Errorf("not restored: %+v", st)
		}
	})
}
