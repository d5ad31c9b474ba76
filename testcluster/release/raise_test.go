//go:build !quick

package release_test

import (
	"cmp"
	"context"
	cryptorand "crypto/rand"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/api"
	"ringbin/node"
	"ringbin/node/service/accounts"
	"ringbin/node/service/operations"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/testcluster/dialogue"
	"ringbin/testcluster/internal/simdisk"
	"ringbin/testcluster/internal/simnet"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// oldCluster is a release's killed cluster on simulated disks, whose nodes a test starts one by one.
type oldCluster struct {
	t       *testing.T
	fixture *fixture
	root    string
	began   time.Time
	network *simnet.Network
	log     dialogue.LogBuffer

	disks [clusterSize]*simdisk.Disk
	hosts [clusterSize]*simnet.Host
	nodes [clusterSize]*node.Node // nil: down
}

// killedWithoutDrives returns the killed clusters whose data is all in their data directories.
func killedWithoutDrives(t *testing.T) []*fixture {
	t.Helper()
	all := slices.Collect(maps.Values(loadFixtures(t, "testdata/*/killed/*.json")))
	all = slices.DeleteFunc(all, func(f *fixture) bool { return f.Level >= meta.Level4 })
	slices.SortFunc(all, func(a, b *fixture) int { return cmp.Compare(a.Level, b.Level) })
	return all
}

func loadOldCluster(t *testing.T, f *fixture, rng *rand.Rand) *oldCluster {
	t.Helper()
	c := &oldCluster{t: t, fixture: f, root: extractArchive(t, f.archive("data")), began: time.Now()}
	c.network = simnet.New(rand.New(rand.NewPCG(rng.Uint64(), 0)))
	for i := range clusterSize {
		dir, _ := memberPaths(c.root, i)
		c.disks[i] = simdisk.New(dir, rand.New(rand.NewPCG(rng.Uint64(), 0)))
		if err := simdisk.MirrorTree(vfs.Default, dir, c.disks[i].FS(), dir); err != nil {
			t.Fatal(err)
		}
	}

	t.Cleanup(func() {
		for i := range clusterSize {
			c.kill(i)
		}
		if t.Failed() {
			t.Logf("the nodes' log:\n%s", &c.log)
		}
	})
	return c
}

func (c *oldCluster) start(i int, changes ...func(*node.Config)) *node.Node {
	c.t.Helper()
	f := c.fixture
	c.hosts[i] = c.network.Start(i)
	cfg := node.Config{
		HTTP: anyPort, Admin: anyPort, RPC: f.Members[i], Gossip: f.Members[i], Join: f.Members, Secret: []byte(f.Secret),
		Network: memberNetwork{c.hosts[i]}, FS: c.disks[i].FS(), FreeFloorBytes: -1, CacheBytes: 1 << 20, Version: "test",
		Logger:         slog.New(slog.NewTextHandler(&c.log, nil)).With("at", i),
		Clock:          func() time.Time { return f.Time.Add(time.Since(c.began)) },
		RaftMultiplier: testenv.RaftMultiplierFor(clusterSize),
	}
	cfg.DataDir, _ = memberPaths(c.root, i)
	for _, change := range changes {
		change(&cfg)
	}

	n, err := node.Open(c.t.Context(), cfg, api.New)
	if err != nil {
		c.t.Fatal(err)
	}
	c.nodes[i] = n
	return n
}

func (c *oldCluster) kill(i int) {
	if n := c.nodes[i]; n != nil {
		now, cancel := context.WithCancel(context.Background())
		cancel()
		c.hosts[i].Disconnect(false)
		_ = n.Close(now) // it may fail after a power cut
		c.nodes[i] = nil
	}
}

// cutPower stops all machines. A node is off the network before its disk loses anything, so it cannot acknowledge that.
func (c *oldCluster) cutPower(rng *rand.Rand) {
	for i, n := range c.nodes {
		if n != nil {
			c.hosts[i].Disconnect(false)
		}
	}
	for i := range clusterSize {
		c.disks[i].LosePower(rng.IntN(101), rng)
	}
	for i := range clusterSize {
		c.kill(i)
	}
}

func (c *oldCluster) running() []*node.Node {
	return slices.DeleteFunc(slices.Clone(c.nodes[:]), func(n *node.Node) bool { return n == nil })
}

func (c *oldCluster) waitReady() {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), testenv.Scale(time.Minute))
	defer cancel()
	for _, n := range c.running() {
		if err := n.WaitReady(ctx); err != nil {
			c.t.Fatal(err)
		}
	}
}

func (c *oldCluster) memberStatus(through *node.Node, id storage.NodeID) (member operations.MemberStatus, level meta.Level) {
	c.t.Helper()
	s, err := through.Service().Operations.ClusterStatus(c.t.Context(), accounts.Caller{Operator: true})
	if err != nil {
		c.t.Fatal(err)
	}
	if at := slices.IndexFunc(s.Nodes, func(m operations.MemberStatus) bool { return m.ID == string(id) }); at >= 0 {
		member = s.Nodes[at]
	}
	return member, meta.Level(s.Level)
}

// TestOldKeysLockAfterTheRaise checks that the state keeps the age of S3 keys, which a stop at level 4 would lose.
func TestOldKeysLockAfterTheRaise(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for name, f := range fixtures(t) {
		if f.Vars["APPENDID"] == "" || f.Level >= meta.Level4 {
			continue
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, _ := f.open(t, extractArchive(t, f.archive("data")), f.Time) // with absent members
			until := f.Time.AddDate(1, 0, 0).Format(time.RFC3339)
			create := dialogue.Request{Method: http.MethodPut, Target: "/old-locks", Header: []string{"X-Amz-Bucket-Object-Lock-Enabled: true"}}
			create.SignS3(f.Vars["SID"], f.Vars["SKEY"])
			lock := dialogue.Request{
				Method: http.MethodPut, Target: "/old-locks/a", Body: "kept",
				Header: []string{"X-Amz-Object-Lock-Mode: GOVERNANCE", "X-Amz-Object-Lock-Retain-Until-Date: " + until},
			}
			lock.SignS3(f.Vars["APPENDID"], f.Vars["APPENDKEY"])

			for _, q := range []dialogue.Request{create, lock} {
				if a := r.Send(t, q); a.Status != http.StatusOK {
					t.Fatalf("%s: %d %s", q.Target, a.Status, a.Body)
				}
			}
		})
	}
}

// TestNeededMemberKeepsItsContentBelowTheFloor restarts a member with --no-content at a level at which Apply would accept
// that. Another member holds the level meanwhile.
func TestNeededMemberKeepsItsContentBelowTheFloor(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	f := killedWithoutDrives(t)[0]
	c := loadOldCluster(t, f, testenv.Rand(t))
	n := c.start(0, func(cfg *node.Config) { cfg.NoContent = true })
	c.start(1, func(cfg *node.Config) { cfg.Level = new(meta.LevelFloor - 1) })

	wait.For(t, time.Minute, "the member's new record", func() bool {
		m, _ := c.memberStatus(n, n.ID())
		return m.Version == "test"
	})
	if m, level := c.memberStatus(n, n.ID()); m.NoContent || level != f.Level {
		t.Fatalf("at level %d, the member is %+v", level, m)
	}

	c.kill(1)
	other := c.start(1)
	select {
	case err := <-n.Failed():
		if !strings.Contains(err.Error(), "start this node without --no-content") {
			t.Errorf("the node stops with %v", err)
		}
	case <-time.After(testenv.Scale(time.Minute)):
		t.Fatal("the node keeps running")
	}
	if m, _ := c.memberStatus(other, n.ID()); m.NoContent || m.Partitions == 0 {
		t.Errorf("after the raise, the member is %+v", m)
	}
}

// The moments of a power cut, relative to the entry that raises the level.
const (
	cutBefore = "before any node has the floor"
	cutIn     = "while only some have it"
	cutAfter  = "after all have it"
)

// TestPowerCutsAroundTheRaise cuts the power of all nodes RINGBIN_RAISE_CUTS times, each time during another first start
// on old data. Every other cluster lacks a member until afterwards.
func TestPowerCutsAroundTheRaise(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	cuts, err := strconv.Atoi(cmp.Or(os.Getenv("RINGBIN_RAISE_CUTS"), "6"))
	if err != nil {
		t.Fatalf("RINGBIN_RAISE_CUTS: %v", err)
	}
	old, seed := killedWithoutDrives(t), testenv.Seed(t)

	var mu sync.Mutex // protects moments and pastes
	moments, pastes := map[string]int{}, 0
	t.Cleanup(func() { t.Logf("%d cuts: %v; %d pastes were acknowledged before them", cuts, moments, pastes) })
	for i := range cuts {
		t.Run(strconv.Itoa(i), func(t *testing.T) {
			t.Parallel()
			rng := rand.New(rand.NewPCG(seed, uint64(i)))
			c := loadOldCluster(t, old[rng.IntN(len(old))], rng)
			planned := []string{cutBefore, cutIn, cutAfter}[i%3]
			moment, stored := c.cutDuringRaise(clusterSize-i%2, planned, rng)
			c.checkAfterCut(stored)

			mu.Lock()
			defer mu.Unlock()
			moments[moment]++
			pastes += len(stored)
		})
	}
}

// cutDuringRaise starts some nodes and a client, and cuts the power at about the planned moment. It returns the actual
// moment, and the pastes that were acknowledged.
func (c *oldCluster) cutDuringRaise(nodes int, planned string, rng *rand.Rand) (moment string, stored []acknowledged) {
	const syncTakes = 4 * time.Millisecond // makes the steps of a commit long enough to cut between them
	for _, i := range rng.Perm(clusterSize)[:nodes] {
		c.start(i)
		c.disks[i].Set(simdisk.Trouble{Sync: syncTakes})
	}
	running := c.running()

	ctx, hangUp := context.WithCancel(c.t.Context())
	var client sync.WaitGroup
	var hasStored atomic.Bool
	client.Go(func() {
		pasteUntilCut(ctx, running[0], func(paste acknowledged) {
			stored = append(stored, paste)
			hasStored.Store(true)
		})
	})

	countServing := func() (serving int) {
		now, cancel := context.WithCancel(ctx)
		cancel()
		for _, n := range running {
			if n.Service().AwaitFloor(now) == nil {
				serving++
			}
		}
		return serving
	}
	isDue, spread := func() bool { return slices.ContainsFunc(running, (*node.Node).IsLeader) }, 12*syncTakes
	switch planned {
	case cutIn:
		isDue, spread = func() bool { return countServing() > 0 }, time.Microsecond
	case cutAfter:
		isDue, spread = hasStored.Load, 50*syncTakes
	}
	for began := time.Now(); !isDue(); time.Sleep(syncTakes / 20) {
		if time.Since(began) > testenv.Scale(time.Minute) {
			c.t.Fatalf("no moment %s", planned)
		}
	}
	time.Sleep(time.Duration(rng.Int64N(int64(spread))))

	moment = cmp.Or(map[int]string{0: cutBefore, nodes: cutAfter}[countServing()], cutIn)
	hangUp()
	c.cutPower(rng)
	client.Wait()
	return moment, stored
}

// pasteUntilCut creates anonymous pastes from before the node serves until ctx ends.
func pasteUntilCut(ctx context.Context, n *node.Node, onStored func(acknowledged)) {
	for ctx.Err() == nil {
		text := strings.Repeat(cryptorand.Text(), 10)
		if id, err := createPaste(ctx, n, text); err == nil {
			onStored(acknowledged{Path: "/raw/" + id, CID: storage.SumCID([]byte(text)).String()})
		} else {
			time.Sleep(time.Millisecond)
		}
	}
}

func createPaste(ctx context.Context, n *node.Node, text string) (id string, err error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+n.Addresses().HTTP+"/p", strings.NewReader(text))
	if err != nil {
		return "", err
	}
	r.Header.Set("Content-Type", "text/plain")
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		return "", err
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusOK {
		return "", errors.New(response.Status)
	}

	var paste struct{ ID string }
	err = json.NewDecoder(response.Body).Decode(&paste)
	return paste.ID, err
}

// checkAfterCut starts all nodes. They must have all that was acknowledged, and the same state.
func (c *oldCluster) checkAfterCut(stored []acknowledged) {
	for i := range clusterSize {
		c.disks[i].Set(simdisk.Trouble{})
		c.start(i)
	}
	c.waitReady()

	told := *c.fixture.Kill
	told.Contents = slices.Concat(told.Contents, stored)
	for _, n := range c.nodes {
		told.check(c.t, n)
		if _, err := n.Audit(c.t.Context()); err != nil {
			c.t.Error(err)
		}
	}

	wait.For(c.t, time.Minute, "the same index on all nodes", func() bool {
		hashes, indexes := map[[32]byte]bool{}, map[uint64]bool{}
		for _, n := range c.nodes {
			index, hash, err := n.StateHash()
			if err != nil {
				c.t.Fatal(err)
			}
			indexes[index], hashes[hash] = true, true
		}
		if len(indexes) == 1 && len(hashes) > 1 {
			c.t.Fatal("the states differ")
		}
		return len(indexes) == 1
	})
}
