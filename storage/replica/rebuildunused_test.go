package replica

import (
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"ringbin/storage"
)

// setUnused makes blobs deleted content, and lists one of them on each page. It returns the number of listings.
func (c *testCluster) setUnused(names ...storage.CID) (listings *int) {
	listings = new(int)
	c.alive = slices.DeleteFunc(slices.Clone(c.alive), func(cid storage.CID) bool { return slices.Contains(names, cid) })
	c.r.o.Unused = func(after *storage.CID, _ int) ([]storage.CID, *storage.CID, error) {
		at := 0
		if after == nil {
			*listings++
		} else {
			at = slices.Index(names, *after) + 1
		}
		if at == len(names) {
			return nil, nil, nil
		}
		return []storage.CID{names[at]}, &names[at], nil
	}
	return listings
}

// beginUnreadableRebuild is beginRebuild for this node. The tables of its old database fail while the flag is set.
func (c *testCluster) beginUnreadableRebuild() (failing *atomic.Bool) {
	c.t.Helper()
	failing = new(atomic.Bool)
	c.self.disk = errorfs.InjectorFunc(func(op errorfs.Op) error {
		if failing.Load() && strings.HasPrefix(op.Path, "blobs/db/") && strings.HasSuffix(op.Path, ".sst") {
			return syscall.EIO
		}
		return nil
	})
	c.beginRebuild(c.self.id)
	failing.Store(true)
	return failing
}

// reconcileAfterKeep runs a pass that is late enough to remove the old database.
func (c *testCluster) reconcileAfterKeep(wantRemoved bool, when string) Status {
	c.t.Helper()
	c.r.canFinishRebuild() // starts the period
	c.self.vouch.Time += rebuildKeep.Milliseconds()
	st, err := c.r.Reconcile(c.t.Context())
	if err != nil || c.r.IsRebuilding() == wantRemoved {
		c.t.Fatalf("%s: rebuilding %t, %+v, %v", when, c.r.IsRebuilding(), st, err)
	}
	return st
}

// TestReadErrorKeepsTheOldDatabase (invariant I13): an error that proves no corruption makes no copy absent or lost.
func TestReadErrorKeepsTheOldDatabase(t *testing.T) {
	t.Parallel()
	for name, prepare := range map[string]func(*testCluster, []storage.CID){
		"live":      func(*testCluster, []storage.CID) {},
		"deleted":   func(c *testCluster, cids []storage.CID) { c.setUnused(cids...) },
		"not owned": func(c *testCluster, _ []storage.CID) { c.setRings(ringOf(2, "n2"), nil) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t, 2)
				cids := []storage.CID{c.keep(content(1, 500), "n1"), c.keep(content(2, 30_000), "n1"), c.keep(content(3, 600_000), "n1")}
				prepare(c, cids)
				failing := c.beginUnreadableRebuild()
				if st := c.reconcileAfterKeep(false, "while reads fail"); st.Lost != 0 {
					t.Errorf("%d contents count as lost", st.Lost)
				}
				if _, err := c.self.store.Open(t.Context(), cids[0], 0, -1); storage.KindOf(err) != storage.KindInternal {
					t.Errorf("a read that failed: %v", err)
				}

				failing.Store(false)
				c.reconcileAfterKeep(true, "afterwards")
				for _, cid := range cids {
					c.mustHold(cid, "n1")
				}
			})
		})
	}
}

// TestReadErrorKeepsUnrecordedShards (invariant I13): only a listing of the old database finds them.
func TestReadErrorKeepsUnrecordedShards(t *testing.T) {
	t.Parallel()
	inCodedCluster(t, []int{0}, func(t *testing.T, c *codedCluster) {
		t.Helper()
		shard := c.form.Shards[0]
		c.forgetShards()
		c.putOn("n2", c.form.Content, c.content)
		failing := c.beginUnreadableRebuild()
		c.reconcileAfterKeep(false, "while reads fail")

		failing.Store(false)
		c.reconcileAfterKeep(true, "afterwards")
		if !c.has(shard) {
			t.Error("the shard is gone")
		}
	})
}

// TestUnreadableDatabaseGoesIfOthersHaveItsContent: a bad sector does not keep a member of a cluster rebuilding.
func TestUnreadableDatabaseGoesIfOthersHaveItsContent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		live := c.keep(content(1, 500), c.ids()...)
		c.setUnused(c.keep(content(2, 500), "n1", "n3"))
		c.beginUnreadableRebuild()
		c.reconcileAfterKeep(true, "while reads fail")
		c.mustHold(live, c.ids()...)
	})
}

func TestUnusedContentIsListedOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		neverStored, stored := c.keep(content(1, 500)), c.keep(content(2, 500), "n1")
		listings := c.setUnused(neverStored, stored)
		c.beginRebuild("n1")
		if _, err := c.r.Reconcile(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.reconcileAfterKeep(true, "after that time")
		c.mustHold(stored, "n1")
		if *listings != 1 {
			t.Errorf("%d listings", *listings)
		}
	})
}

// TestUnusedReplicaWithoutRoom (invariant I13): the other owners may never have had deleted content.
func TestUnusedReplicaWithoutRoom(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		nodes   int
		holders []storage.NodeID
		removed bool
	}{
		"a single node":         {1, []storage.NodeID{"n1"}, false},
		"no other owner has it": {3, []storage.NodeID{"n1"}, false},
		"another owner has it":  {3, []storage.NodeID{"n1", "n3"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t, test.nodes)
				cid := c.keep(content(1, 2000), test.holders...)
				c.setUnused(cid)
				c.beginRebuild("n1")
				c.self.store.SetFull(true)
				c.reconcileAfterKeep(test.removed, "on a full disk")
				if test.removed {
					return
				}
				if by := c.r.RebuildBlockedBy(); !slices.Equal(by.Paths, []string{"blobs/db"}) {
					t.Errorf("blocked by %+v", by)
				}

				c.self.store.SetFull(false)
				c.reconcileAfterKeep(true, "with free space")
				c.mustHold(cid, "n1")
			})
		})
	}
}

// TestUnusedShard is like TestUnusedReplicaWithoutRoom.
func TestUnusedShard(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		stored          []int
		isFull, removed bool
	}{
		"there is room":              {[]int{0, 1, 2, 3}, false, true},
		"the content needs it":       {[]int{0, 1, 2, 3}, true, false},
		"all siblings are elsewhere": {allShards, true, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inCodedCluster(t, test.stored, func(_ *testing.T, c *codedCluster) {
				c.setUnused(c.form.Shards...)
				c.beginRebuild("n1")
				c.self.store.SetFull(test.isFull)
				c.reconcileAfterKeep(test.removed, "after that time")
				c.mustRead(func() {})
			})
		})
	}
}
