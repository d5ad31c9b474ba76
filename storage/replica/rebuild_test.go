package replica

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/pebbledb"
)

// setDatabaseAside treats this node's database as one that can't be opened.
func (c *testCluster) setDatabaseAside() {
	c.t.Helper()
	if err := errors.Join(c.self.store.Close(), blob.QuarantineDatabase(c.self.fs, &pebbledb.CorruptError{Path: "blobs/db"})); err != nil {
		c.t.Fatal(err)
	}
	c.openStore(c.self)
	c.r = c.newReplicator()
}

// beginRebuild gives a node a new, empty database, so that its copies are only in the replaced one.
func (c *testCluster) beginRebuild(id storage.NodeID) {
	c.t.Helper()
	n := c.nodes[id]
	empty, err := blob.Open("empty", blob.Options{FS: n.fs, FreeFloorBytes: -1})
	if err == nil {
		err = errors.Join(empty.Close(), n.fs.Rename("empty/db", "blobs/db-2"))
	}
	if c.reopen(id); err != nil || !n.store.Rebuilding() {
		c.t.Fatalf("no rebuild: %v", err)
	}
}

// TestRebuildWithoutRoom (invariant I13): a corrupt database makes room for its replacement only if each
// missing copy has a write quorum on other nodes.
func TestRebuildWithoutRoom(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		prepare func(*testCluster)
		removed bool
	}{
		"all copies are elsewhere": {func(*testCluster) {}, true},
		"an owner is down":         {func(c *testCluster) { c.set("n3", fault{down: true}) }, false},
		"one blob has one copy":    {func(c *testCluster) { c.keep(content(2, 2000), "n2") }, false},
		"one blob has no copy":     {func(c *testCluster) { c.keep(content(2, 2000)) }, false},
		"an owner is rebuilding":   {func(c *testCluster) { c.beginRebuild("n3") }, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t, 3)
				c.keep(content(1, 2000), c.ids()...)
				c.setDatabaseAside()
				c.self.store.SetFull(true)
				test.prepare(c)
				c.reconcileAndExpect(false, "while receipts for its copies are valid")
				c.self.vouch.Time += rebuildKeep.Milliseconds()
				c.reconcileAndExpect(test.removed, "after that time")
			})
		})
	}
}

// reconcileAndExpect runs a pass, after which the corrupt database must be removed or else be reported.
func (c *testCluster) reconcileAndExpect(removed bool, when string) {
	c.t.Helper()
	if _, err := c.r.Reconcile(c.t.Context()); err != nil {
		c.t.Fatal(err)
	}
	by := c.r.RebuildBlockedBy()
	reported := slices.Equal(by.Paths, []string{"blobs/db.bad-1"}) && by.Bytes > 0
	if c.r.IsRebuilding() == removed || reported == removed {
		c.t.Fatalf("%s: rebuilding %t, blocked by %+v", when, c.r.IsRebuilding(), by)
	}
}

// TestMissingTableLosesOnlyItsContent: a single node lacks a table whose key range covers the blobs of an older one.
func TestMissingTableLosesOnlyItsContent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		intact := []storage.CID{c.keep(content(1, 500), "n1"), c.keep(content(2, 30_000), "n1"), c.keep(content(3, 300_000), "n1")}
		deleted := c.keep(content(4, 600), "n1")
		c.setUnused(deleted)
		c.reopen("n1")
		lost := []storage.CID{c.keep(content(5, 100), "n1"), c.keep(content(6, 400_000), "n1")}
		c.replaceWithoutTableOf(content(5, 100))

		c.self.store.SetFull(true)
		if st := c.reconcileAfterKeep(false, "on a full disk"); st.Lost != 2 || st.Missing != 3 {
			t.Errorf("on a full disk: %+v", st)
		}
		if found, err := c.r.FindLost(t.Context(), intact); err != nil || len(found) > 0 {
			t.Errorf("%d intact contents count as lost: %v", len(found), err)
		}

		c.self.store.SetFull(false)
		if c.reconcileAfterKeep(false, "while content is lost"); !slices.Equal(c.r.LostBlobs(), lost) {
			t.Errorf("%d contents are lost", len(c.r.LostBlobs()))
		}
		c.alive = intact
		c.reconcileAfterKeep(true, "after the lost content was deleted")
		for _, cid := range append(intact, deleted) {
			c.mustHold(cid, "n1")
		}
	})
}

// replaceWithoutTableOf restarts this node's store as a single node does after the table with some content was deleted.
func (c *testCluster) replaceWithoutTableOf(b []byte) {
	c.t.Helper()
	fs := c.self.fs
	closeErr := c.self.store.Close()
	names, err := fs.List("blobs/db")
	for _, name := range names {
		if path := "blobs/db/" + name; strings.HasSuffix(name, ".sst") && bytes.Contains(readFile(c.t, fs, path), b) {
			err = errors.Join(err, fs.Remove(path))
		}
	}
	if err := errors.Join(closeErr, err, blob.ReplaceDatabase(fs, "blobs")); err != nil {
		c.t.Fatal(err)
	}
	c.openStore(c.self)
}
