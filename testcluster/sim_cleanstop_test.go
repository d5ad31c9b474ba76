//go:build !quick

package testcluster_test

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"ringbin/api/client"
	"ringbin/node"
	"ringbin/node/backup"
	"ringbin/node/datadir"
	"ringbin/node/feed"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// stopRig is a simulated cluster with a continuous backup at the default pace, and the writes that it has acknowledged.
type stopRig struct {
	*followedRig

	mu    sync.Mutex // protects acked
	acked map[string][]byte
}

// startStopRig runs the backup in the nodes, or as a separate machine does until stopFollower is called.
func startStopRig(t *testing.T, nodes int, separate bool) (c *stopRig, stopFollower func()) {
	t.Helper()
	target := node.BackupSchedule{To: filepath.Join(t.TempDir(), "backup"), Follow: true}
	c = &stopRig{followedRig: &followedRig{t: t, target: target}, acked: map[string][]byte{}}
	c.Cluster = testcluster.Start(t, nodes, testcluster.Options{Configure: func(_ int, cfg *node.Config) {
		if !separate {
			cfg.Backup = target
		}
	}})
	c.key = newBucketKey(t, c.Cluster)
	c.key.put(t, c.Cluster, 0, "/photos", "", nil)

	if separate {
		stopFollower = c.followSeparately()
	}
	c.awaitReached(time.Time{})
	return c, stopFollower
}

func (c *stopRig) newSource() *client.Source {
	direct, err := client.New(c.URLs(), c.AdminToken(), 30*time.Second)
	if err != nil {
		c.t.Fatal(err)
	}
	simulated := direct.Through(func(http.RoundTripper) http.RoundTripper { return c.Transport() })
	source, _ := client.NewSource(func() (*client.Client, error) { return simulated.Clone(), nil })
	return source
}

func (c *stopRig) followSeparately() (stop func()) {
	source := c.newSource()
	o := backup.FollowOptions{
		CreateOptions: backup.CreateOptions{Dir: c.target.To, Source: source, Logger: slog.New(slog.DiscardHandler)},
		Feed:          source, Name: "nas:/backup", Every: 24 * time.Hour,
		OnStart:    func(backup.Manifest) {},
		OnSnapshot: func(context.Context, backup.CreateReport, error) {},
	}

	ctx, cancel := context.WithCancel(c.t.Context())
	var following sync.WaitGroup
	following.Go(func() { _ = backup.Follow(ctx, o) }) // it ends only with an error
	stop = func() {
		cancel()
		following.Wait()
	}
	c.t.Cleanup(stop)
	return stop
}

// put writes a new object through a node, and remembers it if that is acknowledged.
func (c *stopRig) put(cl *testcluster.Client, name string) bool {
	body := bytes.Repeat([]byte(name), storage.InlineMax)
	a, err := cl.Do(http.MethodPut, "/photos/"+name, nil, bytes.NewReader(body))
	if err != nil || a.Status != http.StatusOK {
		return false
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.acked[name] = body
	return true
}

// load writes through every node until stop is called. It returns after the first write through each.
func (c *stopRig) load() (stop func()) {
	const pause = 150 * time.Millisecond
	ctx, cancel := context.WithCancel(c.t.Context())
	var writers sync.WaitGroup
	for i := range c.Len() {
		cl := c.key.on(c.Cluster, i)
		c.WaitFor("a write", func() bool { return c.put(cl, fmt.Sprint("first-", i)) })
		writers.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				c.put(cl, fmt.Sprint(i, "-", n))
				time.Sleep(rand.N(pause))
			}
		})
	}
	return func() {
		cancel()
		writers.Wait()
	}
}

// stop stops some nodes together, with the time that "ringbin serve" gives them.
func (c *stopRig) stop(nodes ...int) (took time.Duration, err error) {
	ctx, cancel := context.WithTimeout(c.t.Context(), 25*time.Second)
	defer cancel()

	began, errs := time.Now(), make([]error, len(nodes))
	var stopping sync.WaitGroup
	for k, i := range nodes {
		n, delay := c.Node(i), time.Duration(c.Sim().Rand(30))*time.Millisecond
		stopping.Go(func() {
			time.Sleep(delay)
			errs[k] = n.Close(ctx)
		})
	}
	stopping.Wait()
	for _, i := range nodes {
		c.Stop(i)
	}
	return time.Since(began), errors.Join(errs...)
}

func (c *stopRig) mustStop(nodes ...int) time.Duration {
	c.t.Helper()
	took, err := c.stop(nodes...)
	if err != nil {
		c.t.Errorf("stopping %v: %v", nodes, err)
	}
	return took
}

// lacking returns the acknowledged objects that the backup's latest moment does not have with their bytes.
func (c *stopRig) lacking() (names []string) {
	c.t.Helper()
	o := backup.PastOptions{Bucket: "photos", RestoreOptions: backup.RestoreOptions{Dir: c.target.To, At: backup.Latest, Secret: c.Config(0).Secret}}
	err := backup.WithPast(c.t.Context(), o, func(ctx context.Context, p *backup.Past) error {
		fsm, err := meta.Open(filepath.Join(p.DataDir, datadir.Meta), meta.Options{Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			return err
		}
		for _, name := range slices.Sorted(maps.Keys(c.acked)) {
			state, _ := fsm.Object("photos", name, "", 0)
			if !state.Found || !bytes.Equal(readPastBlob(ctx, p, state.Object.CID), c.acked[name]) {
				names = append(names, name)
			}
		}
		return fsm.Close()
	})
	if err != nil {
		c.t.Fatal(err)
	}
	return names
}

func readPastBlob(ctx context.Context, p *backup.Past, cid storage.CID) []byte {
	r, err := p.OpenBlob(ctx, cid, 0, cid.Size())
	if err != nil {
		return nil
	}
	defer func() { _ = r.Close() }()
	body, _ := io.ReadAll(r)
	return body
}

func (c *stopRig) mustLackNothing() {
	c.t.Helper()
	if names := c.lacking(); len(names) > 0 {
		c.t.Errorf("the backup lacks %d of %d acknowledged writes: %q", len(names), len(c.acked), names)
	}
}

// TestSimCleanStops stops clusters under load. RINGBIN_CLEAN_STOPS sets the number of stops of each kind.
func TestSimCleanStops(t *testing.T) {
	testenv.Long(t)
	runs, err := strconv.ParseUint(cmp.Or(os.Getenv("RINGBIN_CLEAN_STOPS"), "1"), 10, 64)
	if err != nil {
		t.Fatalf("RINGBIN_CLEAN_STOPS: %v", err)
	}

	for _, kind := range []struct {
		name             string
		nodes            int
		inTurn, separate bool
	}{
		{name: "one node", nodes: 1},
		{name: "three together", nodes: 3},
		{name: "three in turn", nodes: 3, inTurn: true},
		{name: "five together, of which each lacks some content", nodes: 5},
		{name: "one node, separate machine", nodes: 1, separate: true},
		{name: "three together, separate machine", nodes: 3, separate: true},
		{name: "three in turn, separate machine", nodes: 3, inTurn: true, separate: true},
	} {
		var done, writes uint64
		var slowest time.Duration
		for seed := simSeed(t); done < runs && !t.Failed(); seed, done = seed+1, done+1 {
			t.Run(fmt.Sprint(kind.name, ", seed ", seed), func(t *testing.T) {
				testcluster.Simulate(t, seed, func(t *testing.T) {
					t.Helper()
					c, _ := startStopRig(t, kind.nodes, kind.separate)
					slowest = max(slowest, c.stopUnderLoad(seed, kind.inTurn))
					c.mustLackNothing()
					writes += uint64(len(c.acked))
				})
			})
		}
		t.Logf("%s: %d stops after %d acknowledged writes; the slowest took %v", kind.name, done, writes, slowest)
	}
}

// stopUnderLoad stops all nodes, and returns the longest time that one stop took.
func (c *stopRig) stopUnderLoad(seed uint64, inTurn bool) (slowest time.Duration) {
	c.Sim().SetLinkFaults(testcluster.LinkFaults{Delay: 10 * time.Millisecond})
	defer c.load()()
	rng := rand.New(rand.NewPCG(seed, 0))
	order := rng.Perm(c.Len())

	groups := [][]int{order}
	if inTurn {
		groups = slices.Collect(slices.Chunk(order, 1))
	}
	for _, group := range groups {
		time.Sleep(time.Duration(rng.IntN(2000)) * time.Millisecond)
		slowest = max(slowest, c.mustStop(group...))
	}
	return slowest
}

// TestSimLastNodeCompletesTheBackup stops a node whose peers have crashed since its last write.
func TestSimLastNodeCompletesTheBackup(t *testing.T) {
	testenv.Long(t)
	testcluster.Simulate(t, simSeed(t), func(t *testing.T) {
		t.Helper()
		c, _ := startStopRig(t, 3, false)
		last := (c.WaitLeader() + 1) % 3
		c.load()()
		c.WaitConverged()
		c.put(c.key.on(c.Cluster, last), "last")
		c.Kill((last + 1) % 3)
		c.Kill((last + 2) % 3)

		c.mustStop(last)
		c.mustLackNothing()
	})
}

func (c *stopRig) wantIncompleteStop(within time.Duration, text string, nodes ...int) {
	c.t.Helper()
	took, err := c.stop(nodes...)
	if !errors.Is(err, node.ErrBackupBehind) || !strings.Contains(err.Error(), text) || took > within {
		c.t.Errorf("stopping %v took %v, want an error with %q within %v: %v", nodes, took, text, within, err)
	}
}

func TestSimStopWithUnreachableTarget(t *testing.T) {
	testenv.Long(t)
	testcluster.Simulate(t, simSeed(t), func(t *testing.T) {
		t.Helper()
		c, _ := startStopRig(t, 3, false)
		away := c.target.To + "-away"
		if err := errors.Join(os.Rename(c.target.To, away), os.WriteFile(c.target.To, nil, 0o600)); err != nil {
			t.Fatal(err)
		}
		c.load()()

		leader := c.WaitLeader()
		if took := c.mustStop(leader); took > 3*time.Second {
			t.Errorf("a rolling restart waited for %v", took)
		}
		c.wantIncompleteStop(backup.StopTimeout+3*time.Second, c.target.To+" lacks writes since 20", (leader+1)%3, (leader+2)%3)

		if err := errors.Join(os.Remove(c.target.To), os.Rename(away, c.target.To)); err != nil {
			t.Fatal(err)
		}
		for i := range 3 { // as the message advises
			c.Restart(i)
		}
		c.WaitReady()
		c.mustStop(0, 1, 2)
		c.mustLackNothing()
	})
}

func TestSimStopAfterTheSeparateBackup(t *testing.T) {
	testenv.Long(t)
	testcluster.Simulate(t, simSeed(t), func(t *testing.T) {
		t.Helper()
		c, stopFollower := startStopRig(t, 1, true)
		c.awaitShipped()
		stopFollower()
		if took := c.mustStop(0); took > time.Second {
			t.Errorf("the stop waited for %v, although the backup has every write", took)
		}

		c.Restart(0)
		c.WaitReady()
		c.load()()
		c.wantIncompleteStop(16*time.Second, `"ringbin backup unfollow nas:/backup"`, 0)
	})
}

func TestSimStopAfterAProblemOfTheSeparateBackup(t *testing.T) {
	testenv.Long(t)
	testcluster.Simulate(t, simSeed(t), func(t *testing.T) {
		t.Helper()
		c, _ := startStopRig(t, 1, true)
		const problem = "1 blobs could not be read"
		if err := c.newSource().Report(t.Context(), feed.Progress{Name: "nas:/backup", Log: "earlier", Index: 1, Problem: problem}); err != nil {
			t.Fatal(err)
		}
		c.awaitShipped()

		c.wantIncompleteStop(time.Second, problem, 0)
	})
}
