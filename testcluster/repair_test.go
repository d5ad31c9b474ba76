package testcluster_test

import (
	"bytes"
	"errors"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/node/datadir"
	"ringbin/node/offline"
	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// repairWait is the time limit of a repair. It is long, because other tests use
// the machine too.
const repairWait = 90 * time.Second

// upload uploads n blobs of several sizes and returns them once every owner has
// its copies.
func upload(t *testing.T, c *testcluster.Cluster, key string, n int) [][]byte {
	t.Helper()
	contents := make([][]byte, n)
	for i := range contents {
		// At most one bit may flip in each block. With two, every read takes
		// Pebble a second or more, because it searches for the flipped bit.
		size := 40<<10 + 100*i // a block of its own
		switch {
		case i%10 == 7:
			size = 600 << 10 // a table of its own
		case i == 9:
			size = 100 // one value together with its header
		}
		contents[i] = content(uint64(i), size)
	}
	store(t, c, key, contents...)
	c.WaitConverged()
	return contents
}

// tables makes nodes write the contents of their databases' logs to tables. A
// database does that when it opens.
func tables(c *testcluster.Cluster, nodes ...int) {
	for _, i := range nodes {
		c.Stop(i)
		c.Restart(i)
	}
	c.WaitReady()
	c.WaitConverged()
}

type reason struct {
	Code  string
	Count int64
	Since time.Time
}

// readHealth returns the reasons in a node's health report by code, and the lost
// blobs that it lists.
func readHealth(t *testing.T, n *node.Node) (codes map[string]reason, lost []string) {
	t.Helper()
	h := n.Service().Health()
	codes = map[string]reason{}
	for _, r := range h.Reasons {
		codes[r.Code] = reason{r.Code, r.Count, r.Since}
	}
	return codes, h.Lost
}

// mustReadFrom reads everything from the copies of one node, while the others are
// down.
func mustReadFrom(t *testing.T, c *testcluster.Cluster, i int, contents [][]byte) {
	t.Helper()
	for _, b := range contents {
		got, err := c.Client(i, "").Get(storage.SumCID(b))
		if err != nil || !bytes.Equal(got, b) {
			t.Fatalf("%d bytes from node %d alone: %v", len(b), i, err)
		}
	}
}

// reopen starts a node again that has asked for it, as ringbin serve does. It reports whether the
// node has asked.
func reopen(t *testing.T, c *testcluster.Cluster, i int) bool {
	t.Helper()
	select {
	case err := <-c.Node(i).Failed():
		if !errors.Is(err, node.ErrReopen) {
			t.Fatal(err)
		}
		c.Stop(i)
		c.Restart(i)
		return true
	default:
		return false
	}
}

// storeWithoutIndex replaces a blob store with one as the releases before 1.1.0 wrote it.
func storeWithoutIndex(t *testing.T, dir string, contents [][]byte) {
	t.Helper()
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}

	for _, batch := range [][][]byte{contents, nil} { // opening the store again moves the blobs into tables
		store, err := blob.Open(dir, blob.Options{Logger: slog.New(slog.DiscardHandler), FreeFloorBytes: -1})
		if err != nil {
			t.Fatal(err)
		}
		for _, content := range batch {
			if _, err := store.Put(t.Context(), storage.SumCID(content), bytes.NewReader(content), blob.Mark{}); err != nil {
				t.Fatal(err)
			}
		}
		if err := store.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// TestLoneNodeReplacesItsDatabase: a node without peers replaces a damaged database, too, and keeps
// all copies that are good. It starts with a store that has no index yet, because only then does a listing fail at
// corrupt content.
func TestLoneNodeReplacesItsDatabase(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c := testcluster.Start(t, 1, testcluster.Options{Configure: func(_ int, cfg *node.Config) {
		cfg.RebuildKeep = time.Millisecond
	}})
	_, key := c.Account(1_000_000)
	contents := upload(t, c, key, 7)
	c.Stop(0)
	storeWithoutIndex(t, filepath.Join(c.DataDir(0), datadir.Blobs), contents)
	if n := c.RotBlobs(0, contents[0]); n != 1 {
		t.Fatalf("%d places", n)
	}
	c.Restart(0)
	select {
	case err := <-c.Node(0).Failed():
		if !errors.Is(err, node.ErrReopen) {
			t.Fatal(err)
		}
	case <-time.After(testenv.Scale(repairWait)):
		t.Fatal("the node did not replace its database")
	}
	c.Stop(0) // now all copies are in the old database
	r, err := offline.Fsck(t.Context(), offline.FsckOptions{DataDir: c.DataDir(0), Blobs: true})
	if err != nil || r.Unheld != 0 || r.Hashed != 6 || len(r.Problems) != 1 {
		t.Fatalf("%+v, %v", r, err)
	}
	c.Restart(0)
	c.WaitReady()
	mustReadFrom(t, c, 0, contents[1:])
	if _, err := c.PutUntil(t.Context(), 0, key, contents[0], 30); err != nil { // ends the alarm for lost content
		t.Fatal(err)
	}
	wait.For(t, repairWait, "the end of the old database", func() bool {
		codes, _ := readHealth(t, c.Node(0))
		_, on := codes["store_rebuild"]
		return !on && c.Node(0).Settled()
	})
	mustReadFrom(t, c, 0, contents)
}

// TestWipedAndRotten deletes the blobs of one node and flips one bit in each of
// 100 blobs on another, at the same time. The cluster repairs all copies by
// itself and serves requests throughout.
func TestWipedAndRotten(t *testing.T) {
	testcluster.Parallel(t)
	onlyInChaos(t)
	c := testcluster.Start(t, 3, testcluster.Options{Configure: func(_ int, cfg *node.Config) { cfg.RebuildKeep = time.Millisecond }})
	_, key := c.Account(1_000_000)
	contents := upload(t, c, key, 130)
	tables(c, 1)
	before := clusterStatus(t, c, 0).Nodes
	c.Stop(0)
	c.Stop(1)
	flips := c.RotBlobs(1, contents[:100]...)
	if flips < 100 {
		t.Fatalf("%d places flipped for 100 blobs", flips)
	}
	c.WipeBlobs(0)
	started := time.Now()
	c.Restart(0)
	c.Restart(1)
	c.WaitReady()
	t.Logf("ready after %v", time.Since(started).Round(time.Millisecond))
	for _, b := range contents { // every node returns the right bytes during the repair
		for i := range 3 {
			if _, err := c.Client(i, "").Get(storage.SumCID(b)); err != nil {
				t.Fatalf("through node %d meanwhile: %v", i, err)
			}
		}
	}
	t.Logf("read through all nodes after %v", time.Since(started).Round(time.Millisecond))
	wait.For(t, repairWait, "end of rebuilding", func() bool {
		for i := range 3 {
			reopen(t, c, i)
			codes, _ := readHealth(t, c.Node(i))
			if _, on := codes["store_rebuild"]; on || !c.Node(i).Settled() || len(clusterStatus(t, c, i).Nodes) != len(before) {
				return false
			}
		}
		return true
	})
	t.Logf("%d blobs on each of 3 nodes; one node wiped, %d bits flipped on another: all copies right after %v", len(contents), flips, time.Since(started).Round(time.Millisecond))
	for _, alone := range []int{0, 1} {
		for i := range 3 {
			if i != alone {
				c.Kill(i)
			}
		}
		mustReadFrom(t, c, alone, contents)
		for i := range 3 {
			c.Restart(i)
		}
		c.WaitReady()
	}
}

// TestLostOnAllNodes corrupts all copies of one blob. Health reports it as lost
// and reads return 503. The damaged copies are kept, and other blobs are not
// affected. A new upload of the same content ends the alarm.
func TestLostOnAllNodes(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c := testcluster.Start(t, 3, testcluster.Options{})
	_, key := c.Account(1_000_000)
	contents := upload(t, c, key, 5)
	tables(c, 0, 1, 2)
	bad := content(77, 700<<10)
	if _, err := c.PutUntil(t.Context(), 0, key, bad, 30); err != nil {
		t.Fatal(err)
	}
	c.WaitConverged()
	for i := range 3 {
		c.Stop(i)
		if n := c.RotBlobs(i, bad); n != 1 {
			t.Fatalf("%d places on node %d", n, i)
		}
	}
	for i := range 3 {
		c.Restart(i)
	}
	c.WaitReady()
	cid := storage.SumCID(bad)
	wait.For(t, repairWait, "alarm", func() bool {
		a, err := c.Client(0, "").Do(http.MethodGet, "/api/content/"+cid.String(), nil, nil)
		if err == nil && a.Status != http.StatusServiceUnavailable {
			t.Fatalf("a blob that is rotten everywhere is answered with %d", a.Status)
		}
		for i := range 3 {
			codes, lost := readHealth(t, c.Node(i))
			if codes["lost"].Count != 1 || codes["lost"].Since.IsZero() || len(lost) != 1 {
				return false
			}
			if lost[0] != cid.String() {
				t.Fatalf("node %d lists %q as lost", i, lost)
			}
		}
		return true
	})
	for _, b := range contents {
		if _, err := c.Client(1, "").Get(storage.SumCID(b)); err != nil {
			t.Errorf("another blob: %v", err)
		}
	}
	if _, err := c.PutUntil(t.Context(), 1, key, bad, 30); err != nil { // a client still has the content
		t.Fatal(err)
	}
	wait.For(t, repairWait, "end of the alarm", func() bool {
		for i := range 3 {
			if codes, _ := readHealth(t, c.Node(i)); codes["lost"].Count != 0 {
				return false
			}
		}
		return true
	})
}

// TestUnopenableStore makes a blob store unreadable. The node sets it aside and
// fetches all its copies from its peers into a new store, with a new incarnation.
func TestUnopenableStore(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c := testcluster.Start(t, 3, testcluster.Options{Configure: func(_ int, cfg *node.Config) { cfg.RebuildKeep = time.Millisecond }})
	_, key := c.Account(1_000_000)
	contents := upload(t, c, key, 40)
	c.Stop(2)
	c.RotManifest(2)
	started := time.Now()
	c.Restart(2)
	c.WaitReady()
	c.WaitConverged()
	t.Logf("%d blobs restored to a store that did not open, in %v", len(contents), time.Since(started).Round(time.Millisecond))
	c.Kill(0)
	c.Kill(1)
	mustReadFrom(t, c, 2, contents)
}

// TestScrubFindsSilentRot corrupts a copy that no client reads. The scrub must
// find it and repair it.
func TestScrubFindsSilentRot(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c := testcluster.Start(t, 3, testcluster.Options{Configure: func(_ int, cfg *node.Config) { cfg.ScrubEvery = 4 * time.Second }})
	_, key := c.Account(1_000_000)
	b := content(1, 700<<10)
	if _, err := c.PutUntil(t.Context(), 0, key, b, 30); err != nil {
		t.Fatal(err)
	}
	c.WaitConverged()
	c.Stop(1)
	if n := c.RotBlobs(1, b[256<<10:]); n != 1 { // a part that listing the blobs does not read
		t.Fatalf("%d places", n)
	}
	c.Restart(1)
	c.WaitReady()
	wait.For(t, repairWait, "rot found by the scrub", func() bool { return c.Node(1).ScrubFound() > 0 })
	wait.For(t, repairWait, "repair", func() bool { return repaired(c.Node(1)) })
	c.Kill(0)
	c.Kill(2)
	mustReadFrom(t, c, 1, [][]byte{b})
}

// repaired reports whether a node holds one blob, and a good copy of it.
func repaired(n *node.Node) bool {
	held, err := n.Held(nil, 2)
	return err == nil && len(held) == 1 && !held[0].Corrupt && n.Settled()
}

// TestReadRepair corrupts a copy and reads it through its owner. The read
// succeeds, and the owner repairs its copy.
func TestReadRepair(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c := testcluster.Start(t, 3, testcluster.Options{})
	_, key := c.Account(1_000_000)
	b := content(1, 700<<10)
	if _, err := c.PutUntil(t.Context(), 0, key, b, 30); err != nil {
		t.Fatal(err)
	}
	c.WaitConverged()
	c.Stop(1)
	if n := c.RotBlobs(1, b[256<<10:]); n != 1 {
		t.Fatalf("%d places", n)
	}
	c.Restart(1)
	c.WaitReady()
	c.WaitConverged() // neither a repair pass nor a listing finds the damage
	if _, err := c.Client(1, "").Get(storage.SumCID(b)); err != nil {
		t.Fatalf("a read that meets the bad copy: %v", err)
	}
	wait.For(t, repairWait, "repair", func() bool { return repaired(c.Node(1)) })
	c.Kill(0)
	c.Kill(2)
	mustReadFrom(t, c, 1, [][]byte{b})
}
