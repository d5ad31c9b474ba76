package testcluster_test

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/node/service/operations"
	"ringbin/storage"
	"ringbin/storage/replica"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/workload"
)

// preload uploads contents before a test changes the ring.
func preload(t *testing.T, c *testcluster.Cluster, key string, first, blobs, size int) []storage.CID {
	t.Helper()
	contents := make([][]byte, blobs)
	for i := range contents {
		contents[i] = content(1<<24|uint64(first+i), size)
	}
	return store(t, c, key, contents...)
}

// startTraffic uploads and reads at a steady rate through some nodes. They stay up, so the test fails
// if a read fails.
func startTraffic(t *testing.T, c *testcluster.Cluster, key string, known []storage.CID, nodes ...int) (stop func()) {
	t.Helper()
	w := c.StartWriters(workload.WritersOptions{N: len(nodes), Size: 1000, Key: key, Pause: 20 * time.Millisecond, Nodes: nodes})
	var readers []*steadyReader
	for _, i := range nodes {
		readers = append(readers, readSteadily(t, c, i, known))
	}
	return func() {
		t.Helper()
		stopWriters(t, w)
		for _, r := range readers {
			r.stop()
		}
	}
}

// ringWatch records each ring change when it begins, with the contents stored by
// then.
type ringWatch struct {
	mu      sync.Mutex // protects the fields below
	changes []ringStep
	held    map[uint64]bool // versions of rings that came into effect

	stop func()
}

// ringStep is one ring change. The operator or the cluster may cancel it before
// it takes effect.
type ringStep struct {
	from, to *storage.Ring
	known    []storage.CID
}

// watchRings watches the rings through node i, which must stay up.
func watchRings(t *testing.T, c *testcluster.Cluster, i int, known func() []storage.CID) *ringWatch {
	t.Helper()
	w := &ringWatch{held: map[uint64]bool{}}
	ctx, cancel := context.WithCancel(t.Context())
	rings := map[uint64]*storage.Ring{}
	var last *storage.Ring
	look := func() {
		cur, next := c.Node(i).Rings()
		w.mu.Lock()
		defer w.mu.Unlock()
		w.held[cur.Version] = true
		if rings[cur.Version] == nil {
			rings[cur.Version] = cur // the first ring, or one that a cancelled change has left
			if last != nil {         // its finished partitions have moved
				w.changes = append(w.changes, ringStep{from: last, to: cur, known: known()})
			}
		}
		last = rings[cur.Version] // as it was before any partition had moved
		if next != nil && rings[next.Version] == nil {
			rings[next.Version] = next
			w.changes = append(w.changes, ringStep{from: rings[cur.Version], to: next, known: known()})
		}
	}
	look()
	var g sync.WaitGroup
	g.Go(func() {
		const pollEvery = time.Millisecond
		for ctx.Err() == nil {
			look()
			<-time.After(pollEvery)
		}
	})
	w.stop = func() { cancel(); g.Wait() }
	return w
}

// minBytes returns the bytes that the completed changes had to move: for each blob
// stored by then, one copy for each new owner without one. A former owner still
// has its copy, because copies are erased much later.
func (w *ringWatch) minBytes() (bytes int64, changes int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	holds := map[storage.CID]map[storage.NodeID]bool{}
	for _, ch := range w.changes {
		if !w.held[ch.to.Version] {
			continue
		}
		changes++
		for _, cid := range ch.known {
			if holds[cid] == nil {
				holds[cid] = map[storage.NodeID]bool{}
			}
			for _, o := range ch.from.OwnersOf(cid) {
				holds[cid][o.ID] = true
			}
			for _, o := range ch.to.OwnersOf(cid) {
				if !holds[cid][o.ID] {
					holds[cid][o.ID] = true
					bytes += cid.Size()
				}
			}
		}
	}
	return bytes, changes
}

// pulled returns the number of bytes that all nodes have fetched from each other,
// by their own counts.
func pulled(c *testcluster.Cluster) (bytes int64) {
	c.WaitFor("counts of all members", func() bool { // a slow one may be missing in a status
		bytes = 0
		for _, m := range c.Status(0).Nodes {
			if !m.Alive {
				return false
			}
			bytes += m.PulledBytes
		}
		return true
	})
	return bytes
}

// balanced fails the test unless each member owns its share of the partitions,
// rounded up or down.
func balanced(t *testing.T, c *testcluster.Cluster, through, members int) {
	t.Helper()
	s := c.Status(through)
	if len(s.Nodes) != members || s.NextRing != 0 || s.R != min(3, members) {
		t.Fatalf("%d members of %d, R %d, next ring %d", len(s.Nodes), members, s.R, s.NextRing)
	}
	share := storage.Partitions * s.R
	for _, m := range s.Nodes {
		if m.Partitions < share/members || m.Partitions > (share+members-1)/members {
			t.Errorf("node %s owns %d partitions of %d on %d nodes", m.Name, m.Partitions, share, members)
		}
	}
}

// placed waits until all members are in the ring and no partition is moving.
func placed(c *testcluster.Cluster, through, members int) {
	c.WaitFor("ring of all members", func() bool {
		s := c.Status(through)
		return len(s.Nodes) == members && s.NextRing == 0 && c.Node(through).Placed()
	})
}

// TestGrowAndShrinkUnderLoad grows a cluster from three to five nodes and shrinks
// it to three again. No read may fail, nothing may be lost, and at most 20 % more
// bytes may move than necessary. Half of the content is uploaded before the ring
// grows, the other half before it shrinks.
func TestGrowAndShrinkUnderLoad(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c := testcluster.Start(t, 3, testcluster.Options{Later: 2})
	_, key := c.Account(10_000_000)
	const blobs, size = 250, 20_000
	cids := preload(t, c, key, 0, blobs, size)
	c.WaitConverged()
	before := pulled(c)
	stop := startTraffic(t, c, key, cids, 0, 1, 2)
	w := watchRings(t, c, 0, c.Acked)
	began := time.Now()
	c.Join(3)
	c.Join(4)
	placed(c, 0, 5)
	balanced(t, c, 0, 5)
	moved := pulled(c) - before
	minimum, changes := w.minBytes()
	t.Logf("3 -> 5 in %v, %d changes: %d bytes fetched, %d had to be: %.3f", time.Since(began).Round(time.Millisecond), changes, moved, minimum, float64(moved)/float64(minimum))
	if float64(moved) > 1.2*float64(minimum) {
		t.Errorf("%d bytes moved where %d had to", moved, minimum)
	}
	preload(t, c, key, blobs, blobs, size)
	c.WaitFor("all copies", func() bool {
		for _, m := range c.Status(0).Nodes {
			if m.Missing > 0 {
				return false
			}
		}
		return true
	})
	before, moved = pulled(c), pulledBy(c, 3)+pulledBy(c, 4)
	minBefore, _ := w.minBytes()
	began = time.Now()
	c.AskToLeave(3, 0, false)
	c.AskToLeave(4, 0, false)
	c.WaitLeft(3)
	c.WaitLeft(4)
	placed(c, 0, 3)
	balanced(t, c, 0, 3)
	stop()
	w.stop()
	moved = pulled(c) - (before - moved) // nodes that have left are missing in both counts
	minimum, changes = w.minBytes()
	minimum -= minBefore
	t.Logf("5 -> 3 in %v, %d changes altogether: %d bytes fetched, %d had to be: %.3f", time.Since(began).Round(time.Millisecond), changes, moved, minimum, float64(moved)/float64(minimum))
	if float64(moved) > 1.2*float64(minimum) {
		t.Errorf("%d bytes moved where %d had to", moved, minimum)
	}
	if voters := len(slices.DeleteFunc(c.Status(0).Nodes, func(m operations.MemberStatus) bool { return !m.Voter })); voters != 3 {
		t.Errorf("%d voters of three nodes", voters)
	}
	c.WaitConverged()
}

func pulledBy(c *testcluster.Cluster, i int) int64 {
	for _, m := range c.Status(0).Nodes {
		if m.ID == string(c.ID(i)) {
			return m.PulledBytes
		}
	}
	return 0
}

// slowly limits the rate at which copies move, so that a test can act during a
// ring change.
func slowly(_ int, cfg *node.Config) { cfg.RebalanceRate = 256 << 10 }

// halfWay returns once a joining node owns some of its partitions, and still has to
// fetch the content of the rest.
func halfWay(c *testcluster.Cluster, through, i int) {
	c.WaitFor("part of a ring change", func() bool {
		cur, next := c.Node(through).Rings()
		if next == nil || cur.CountPartitions(c.ID(i)) == 0 {
			return false
		}
		left := c.Status(through).Rebalance
		return left.Left > 0 && left.Blobs > 0 && left.Bytes > 0
	})
}

// TestRebalanceOutlastsRestarts kills and restarts the new owner during a ring change,
// and then the leader. Partitions that were handed over stay with the new owner,
// and the change completes.
func TestRebalanceOutlastsRestarts(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c := testcluster.Start(t, 3, testcluster.Options{Later: 1, Configure: slowly})
	_, key := c.Account(10_000_000)
	cids := preload(t, c, key, 0, 100, 30_000)
	c.WaitConverged()
	c.Join(3)
	halfWay(c, 0, 3)
	left := c.Status(0).Rebalance.Left
	c.Kill(3)
	c.Restart(3)
	leader := c.WaitLeader()
	if leader == 3 {
		t.Fatal("a node that has just joined leads")
	}
	c.Kill(leader)
	through := (leader + 1) % 3
	c.WaitLeader()
	c.WaitFor("an answer", func() bool {
		a, err := c.Operator(through).Do(http.MethodGet, "/api/admin/cluster", nil, nil)
		return err == nil && a.Status == http.StatusOK
	})
	if now := c.Status(through).Rebalance; now.To != 0 && now.Left > left {
		t.Errorf("%d partitions to hand over, %d before the restarts", now.Left, left)
	}
	c.Restart(leader)
	placed(c, 0, 4)
	balanced(t, c, 0, 4)
	mustRead(t, c, through, cids)
}

// TestRebalanceIsDropped cancels a ring change half-way. No copy moves then, and all
// content can be read and written. Once the operator allows moves again, the rest
// of the partitions move.
func TestRebalanceIsDropped(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c := testcluster.Start(t, 3, testcluster.Options{Later: 1, Configure: slowly})
	_, key := c.Account(10_000_000)
	cids := preload(t, c, key, 0, 100, 30_000)
	c.WaitConverged()
	stop := startTraffic(t, c, key, cids, 0, 1)
	c.Join(3)
	halfWay(c, 0, 3)
	if !reasons(t, c, 0)["ring_change"] {
		c.WaitFor("reason of health", func() bool { return reasons(t, c, 0)["ring_change"] })
	}
	c.HoldRebalancing(1, true)
	c.WaitFor("hold", func() bool { return c.Status(0).Rebalance.Held })
	s := c.Status(0)
	if s.NextRing != 0 || s.Rebalance.Left != 0 {
		t.Errorf("ring %d is being filled", s.NextRing)
	}
	some := 0
	for _, m := range s.Nodes {
		if m.ID == string(c.ID(3)) {
			some = m.Partitions
		}
	}
	if some == 0 || some >= 768 {
		t.Errorf("the new node owns %d partitions", some)
	}
	mustRead(t, c, 2, cids)
	c.HoldRebalancing(2, false)
	placed(c, 0, 4)
	balanced(t, c, 0, 4)
	stop()
}

// TestNewOwnerDies kills a joining node half-way for good. After its removal the
// ring has only the other nodes.
func TestNewOwnerDies(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c := testcluster.Start(t, 3, testcluster.Options{Later: 1, Configure: slowly})
	_, key := c.Account(10_000_000)
	cids := preload(t, c, key, 0, 100, 30_000)
	c.WaitConverged()
	stop := startTraffic(t, c, key, cids, 0, 1, 2)
	c.Join(3)
	halfWay(c, 0, 3)
	c.Kill(3)
	c.Remove(3, 0)
	placed(c, 0, 3)
	balanced(t, c, 0, 3)
	stop()
}

// TestLeaderLeaves makes the leader of three nodes leave. It needs force, because
// fewer copies remain. The leader hands over its leadership and its copies. Then
// a second node leaves, and the last one has all content.
func TestLeaderLeaves(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c := testcluster.Start(t, 3, testcluster.Options{})
	_, key := c.Account(1_000_000)
	cids := preload(t, c, key, 0, 40, 2000)
	leader := c.WaitLeader()
	a, err := c.Operator(0).Do(http.MethodPost, "/api/admin/cluster/nodes/"+string(c.ID(leader))+"/leave", nil, strings.NewReader("{}"))
	if err != nil || a.Status != http.StatusConflict {
		t.Errorf("leaving without force: %v %d %s", err, a.Status, a.Body)
	}
	c.Leave(leader, true)
	left := (leader + 1) % 3
	placed(c, left, 2)
	balanced(t, c, left, 2)
	second := (leader + 2) % 3
	c.Leave(second, true)
	placed(c, left, 1)
	balanced(t, c, left, 1)
	mustRead(t, c, left, cids)
}

// TestDrainIsTakenBack cancels the departure of a node, which then keeps its
// place.
func TestDrainIsTakenBack(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	// At the rate of slowly, the node may have left before a slow machine takes the departure back.
	c := testcluster.Start(t, 4, testcluster.Options{Configure: func(_ int, cfg *node.Config) { cfg.RebalanceRate = replica.RateMin }})
	_, key := c.Account(1_000_000)
	preload(t, c, key, 0, 60, 30_000)
	c.WaitConverged()
	c.AskToLeave(3, 0, false)
	c.WaitFor("a ring without it", func() bool { return c.Status(0).NextRing != 0 })
	call(t, c.Operator(1), http.MethodDelete, "/api/admin/cluster/nodes/"+string(c.ID(3))+"/leave", "", nil)
	placed(c, 0, 4)
	balanced(t, c, 0, 4)
}

// TestNodeWithSameNameReplacesDeadVoter restarts a node that has lost all its data, under
// its old name. It is a new node, which takes the place and the vote of its old
// member.
func TestNodeWithSameNameReplacesDeadVoter(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c := testcluster.Start(t, 3, testcluster.Options{})
	_, key := c.Account(1_000_000)
	cids := preload(t, c, key, 0, 40, 2000)
	c.WaitConverged()
	old := c.ID(2)
	c.Kill(2)
	c.Wipe(2)
	c.Restart(2)
	c.WaitReady()
	if c.ID(2) == old {
		t.Fatal("a wiped node has its old id")
	}
	placed(c, 0, 3)
	balanced(t, c, 0, 3)
	c.WaitFor("three votes", func() bool {
		voters := 0
		for _, m := range c.Status(0).Nodes {
			if m.ID == string(old) {
				t.Error("the dead self is a member still")
			}
			if m.Voter {
				voters++
			}
		}
		return voters == 3
	})
	c.WaitConverged()
	c.Kill(0)
	c.WaitLeader()
	mustRead(t, c, 2, cids)
}

// TestStrongReadNeedsVoters isolates the leader with a member that has no vote.
// That member's answer must not count towards the majority that a strong read
// needs.
func TestStrongReadNeedsVoters(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c := testcluster.Start(t, 3, testcluster.Options{Joining: 1})
	c.WaitConverged()
	s := c.Status(0)
	if i := slices.IndexFunc(s.Nodes, func(m operations.MemberStatus) bool { return !m.Voter }); i < 0 || s.Nodes[i].ID != string(c.ID(3)) {
		t.Fatal("the fourth node should have no vote")
	}
	leader := c.WaitLeader()
	if err := c.CatchUp(t.Context(), leader); err != nil {
		t.Fatal(err)
	}
	for i := range 3 {
		if i != leader {
			c.Partition(i, leader)
			c.Partition(leader, i)
		}
	}
	// First the node still considers itself the leader; later it knows of no
	// leader.
	pastLease := time.Duration(testenv.RaftMultiplierFor(c.Len())) * time.Second
	ctx, cancel := context.WithTimeout(t.Context(), pastLease)
	defer cancel()
	if err := c.CatchUp(ctx, leader); err == nil {
		t.Error("a strong read through a leader that reaches no other voter")
	}
	if err := c.CatchUp(t.Context(), (leader+1)%3); err != nil {
		t.Errorf("the others have a majority: %v", err)
	}
}
