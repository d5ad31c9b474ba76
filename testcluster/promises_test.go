package testcluster_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"ringbin/storage"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// onlyInChaos skips a test that takes too long for every run. `make chaos` runs
// it.
func onlyInChaos(t *testing.T) {
	t.Helper()
	if os.Getenv("RINGBIN_CHAOS_TIME") == "" {
		t.Skip("takes longer: make chaos runs it")
	}
}

// eventuallyNil polls until wrong returns nil. On a timeout the test fails with
// the last error.
func eventuallyNil(t *testing.T, what string, wrong func() error) {
	t.Helper()
	wait.Until(t, 45*time.Second, what, func() string {
		if err := wrong(); err != nil {
			return err.Error()
		}
		return ""
	})
}

func report(t *testing.T, c *testcluster.Cluster, w *testcluster.Workload, seed uint64) {
	t.Helper()
	var rep testcluster.Report
	c.Finish(w, testcluster.Chaos{Seed: seed}, &rep)
	rep.Seconds = w.Elapsed().Seconds()
	rep.Print(t.Output())
}

// TestStrongReadsWhileLeadershipFlaps transfers the leadership repeatedly. A new leader must know
// every write that its predecessor acknowledged before it answers a strong read (invariant I4). The
// network is slow, so that the new leader learns of them late.
func TestStrongReadsWhileLeadershipFlaps(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	const transfers = 12
	seed := testenv.Seed(t)
	c := testcluster.Start(t, 3, chaosOptions)
	w := c.StartWorkload(4, seed)
	for i := range c.Len() {
		c.SetLinkFaultsOf(i, testcluster.LinkFaults{Delay: 30 * time.Millisecond})
	}
	for range transfers {
		w.More(3)
		c.HandOver()
	}
	report(t, c, w, seed)
}

// TestNewLeaderKnowsAll isolates the leader at the moment when it has acknowledged a write. No
// follower knows yet that the write is committed, and one of them lacks the entry. The next leader
// can confirm its leadership before the other follower has caught up. It must not answer a strong
// read until it has committed the entry (invariant I4).
func TestNewLeaderKnowsAll(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	const rounds, readers = 3, 4
	c := testcluster.Start(t, 3, testcluster.Options{})
	id, key := c.Account(1000)
	cents := int64(1000)
	for round := range rounds {
		c.WaitConverged()
		leader := c.WaitLeader()
		for i := range c.Len() {
			c.SetLinkFaultsOf(i, testcluster.LinkFaults{Delay: 60 * time.Millisecond})
		}
		c.Partition(leader, (leader+1+round%2)%c.Len())
		a, err := c.Operator(leader).Do(http.MethodPost, "/api/admin/accounts/"+id+"/deposit", nil,
			strings.NewReader(fmt.Sprintf(`{"amount_cents":1,"reference":"%s %d"}`, id, round)))
		c.Isolate(leader)
		if err != nil || a.Status != http.StatusOK {
			t.Fatalf("deposit: %v %d %s", err, a.Status, a.Body)
		}
		cents++
		var g errgroup.Group
		for i := range c.Len() * readers {
			if i%c.Len() == leader {
				continue
			}
			g.Go(func() error {
				got, err := c.Client(i%c.Len(), key).Balance()
				for until := time.Now().Add(testenv.Scale(30 * time.Second)); err != nil && time.Now().Before(until); {
					got, err = c.Client(i%c.Len(), key).Balance()
				}
				if err == nil && got != cents {
					err = fmt.Errorf("I4: node %d tells a balance of %d, and %d was acknowledged", i%c.Len(), got, cents)
				}
				return err
			})
		}
		err = g.Wait()
		c.Heal()
		if err != nil {
			t.Fatal(err)
		}
		c.WaitReady()
	}
	c.ForgetAccount(key)
}

// TestOneCopyIsNotEnough blocks the disks of two of three owners. No upload may be acknowledged
// then. Content that is acknowledged later survives the loss of any one disk (invariant I1).
func TestOneCopyIsNotEnough(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c := testcluster.Start(t, 3, chaosOptions)
	_, key := c.Account(1000)
	b := content(1, 5000)
	r := rand.New(rand.NewPCG(1, 1))
	c.WaitConverged()
	c.Disk(1).Set(testcluster.Trouble{Stalled: true})
	c.Disk(2).Set(testcluster.Trouble{Stalled: true})
	cl := c.Client(0, key)
	cl.Patience = 2 * time.Second
	if _, _, err := cl.PutAs("once", b, 30); err == nil {
		t.Error("I1: acknowledged with one copy")
	}
	c.LosePower(0, r, 1, 2)
	c.Restart(1)
	c.Restart(2)
	c.WaitReady()
	if _, err := c.PutUntil(t.Context(), 0, key, b, 30); err != nil {
		t.Fatal(err)
	}
	c.WipeBlobs(0)
	for _, i := range []int{1, 2} {
		if _, err := c.Client(i, "").Get(storage.SumCID(b)); err != nil {
			t.Errorf("I1: one of three disks is lost, and node %d can't serve: %v", i, err)
		}
	}
}

// TestPowerLossOfAll cuts the power of all nodes at once, first without any unsynced data and then
// with half of it. Acknowledged content must survive (invariants I1, I3).
func TestPowerLossOfAll(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c := testcluster.Start(t, 3, chaosOptions)
	_, key := c.Account(1_000_000)
	r := rand.New(rand.NewPCG(1, 2))
	var cids []storage.CID
	put := func(from, n int) {
		for i := from; i < from+n; i++ {
			cids = append(cids, storage.SumCID(content(uint64(i), 100+i)))
			if _, err := c.PutUntil(t.Context(), i, key, content(uint64(i), 100+i), 30); err != nil {
				t.Fatal(err)
			}
		}
	}
	put(0, 10)
	for i := range c.Len() { // flushes the metadata up to here
		c.Kill(i)
		c.Restart(i)
		c.WaitReady()
	}
	for _, unsynced := range []int{0, 50} {
		put(10+unsynced, 20)
		c.LosePower(unsynced, r, 0, 1, 2)
		restartAll(c)
		c.WaitReady()
		for i, cid := range cids {
			if _, err := c.Client(i%3, "").Get(cid); err != nil {
				t.Fatalf("I1: acknowledged before the power loss, %s: %v", cid, err)
			}
		}
	}
}

// TestAbsenceErasesNothing makes the nodes' metadata lose its newest entries in a power loss. The
// log restores them only when there is a leader again. Until then, nodes that compare their copies
// with the outdated catalogue must not erase any (invariants I1, I13).
func TestAbsenceErasesNothing(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	const old, all = 10, 30
	c := testcluster.Start(t, 3, chaosOptions)
	_, key := c.Account(1_000_000)
	var cids []storage.CID
	for i := range all {
		if i == old { // flushes the metadata up to here
			for j := range c.Len() {
				c.Kill(j)
				c.Restart(j)
				c.WaitReady()
			}
		}
		u, err := c.PutUntil(t.Context(), i, key, content(uint64(i), 100+i), 30)
		if err != nil {
			t.Fatal(err)
		}
		cids = append(cids, u.CID)
	}
	c.WaitConverged() // each node has all copies
	c.LosePower(0, rand.New(rand.NewPCG(1, 3)), 0, 1, 2)
	for i := range c.Len() {
		c.Isolate(i)
	}
	restartAll(c)
	for i := range c.Len() {
		c.WaitFor("comparison", func() bool { return !c.Node(i).Replication().Finished.IsZero() })
		named, err := c.Node(i).Catalogued(nil, all+1)
		if err != nil || len(named) < old || len(named) >= all {
			t.Fatalf("the catalogue of node %d names %d contents of %d (%v): the test shows nothing", i, len(named), all, err)
		}
		if held, err := c.Node(i).Held(nil, all+1); err != nil || len(held) != all {
			t.Errorf("I1, I13: node %d promised %d copies, its catalogue names %d, and it has kept %d (%v)", i, all, len(named), len(held), err)
		}
	}
	c.Heal()
	c.WaitReady()
	for i, cid := range cids {
		if _, err := c.Client(i%3, "").Get(cid); err != nil {
			t.Fatalf("I1: acknowledged, %s: %v", cid, err)
		}
	}
}

// TestRefusedIsFree uploads more than an account's quota allows. A refused upload must cost nothing
// (invariant I7). Several uploads at the same time pass the nodes' own checks, so that the quota is
// decided in the Raft log.
func TestRefusedIsFree(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	const opening, quota, size, rounds, atOnce = 1000, 8000, 5000, 5, 9
	c := testcluster.Start(t, 3, testcluster.Options{})
	for round := range rounds {
		account, key := c.Account(opening)
		call(t, c.Operator(0), http.MethodPatch, "/api/admin/accounts/"+account, fmt.Sprintf(`{"quota_bytes":%d}`, quota), nil)
		if _, a, err := c.Client(0, key).Put(content(1, 2*size), 30); err == nil || a.Status != http.StatusInsufficientStorage {
			t.Fatalf("an upload above the quota: %v %d %s", err, a.Status, a.Body)
		}
		var wg sync.WaitGroup
		var spent atomic.Int64
		for i := range atOnce {
			wg.Go(func() {
				switch u, a, err := c.Client(i%c.Len(), key).Put(content(uint64(round*atOnce+i), size), 30); {
				case err == nil:
					spent.Add(u.CostCents)
				case a.Status != http.StatusInsufficientStorage:
					t.Errorf("an upload at the quota: %v %d %s", err, a.Status, a.Body)
				}
			})
		}
		wg.Wait()
		if got, err := c.Client(0, key).Balance(); err != nil || got != opening-spent.Load() || spent.Load() == 0 {
			t.Errorf("I7: a refused upload was charged: %d cents of %d are left, and %d were spent (%v)", got, opening, spent.Load(), err)
		}
	}
}

// TestRetriesChargeOnce has clients hang up and retry on other nodes. Each operation must be
// charged once (invariant I8).
func TestRetriesChargeOnce(t *testing.T) {
	testcluster.Parallel(t)
	onlyInChaos(t)
	seed := testenv.Seed(t)
	c := testcluster.Start(t, 3, chaosOptions)
	w := c.StartWorkload(6, seed)
	w.More(150)
	report(t, c, w, seed)
	if w.Retried.Load() == 0 {
		t.Error("nobody had to ask again")
	}
}

// TestExpiry sets one node's clock a month ahead, which must not expire any content. When all
// clocks are ahead, no node may serve expired content, whether it was erased or not (invariant
// I14).
func TestExpiry(t *testing.T) {
	testcluster.Parallel(t)
	onlyInChaos(t)
	const month = 31 * 24 * time.Hour
	c := testcluster.Start(t, 3, chaosOptions)
	_, key := c.Account(1000)
	b := content(1, 5000)
	cid := storage.SumCID(b)
	if _, _, err := c.Client(0, key).Put(b, 30); err != nil {
		t.Fatal(err)
	}
	c.WaitConverged()
	wrong := (c.WaitLeader() + 1) % 3
	c.SetClock(wrong, month)
	c.WaitFor("health report about the wrong clock", func() bool {
		if _, err := c.Client(wrong, "").Get(cid); err != nil {
			t.Fatalf("one clock is wrong, and its node serves no more: %v", err)
		}
		codes, _ := readHealth(t, c.Node(wrong))
		_, noticed := codes["clock_skew"]
		return noticed
	})
	for i := range 3 {
		c.SetClock(i, month)
	}
	until := time.Now().Add(29 * 24 * time.Hour).UnixMilli()
	c.WaitFor("time that went on", func() bool {
		_, _ = c.Client(0, key).Balance()
		_, _, _ = c.Client(1, key).Put(content(2, 100), 30)
		return c.Node(0).Now() > until && c.Node(1).Now() > until && c.Node(2).Now() > until
	})
	eventuallyNil(t, "expiry", func() error { // each node uses the cluster's time as of its last update
		var errs []error
		for i := range 3 {
			a, err := c.Client(i, "").Do(http.MethodGet, "/api/content/"+cid.String(), nil, nil)
			if err != nil || a.Status != http.StatusNotFound {
				errs = append(errs, fmt.Errorf("I14: node %d answers %d", i, a.Status), err)
			}
		}
		return errors.Join(errs...)
	})
}

// TestClocksJumpTogether sets all clocks ahead by an hour, a day and 40 days, and back, while a
// leader dies. Nothing that was paid for may be lost or charged again, and clients can write at
// any time. Once the clocks stay ahead, ended content is removed from all disks.
func TestClocksJumpTogether(t *testing.T) {
	testcluster.Parallel(t)
	onlyInChaos(t)
	const day = 24 * time.Hour
	c := testcluster.Start(t, 3, chaosOptions)
	account, key := c.Account(10_000)
	month, year := content(1, 5000), content(2, 5000)
	for b, days := range map[*[]byte]int{&month: 30, &year: 360} {
		if _, _, err := c.Client(0, key).Put(*b, days); err != nil {
			t.Fatal(err)
		}
	}
	c.WaitConverged()
	set := func(ahead time.Duration) {
		for i := range c.Len() {
			c.SetClock(i, ahead)
		}
		c.WaitFor("date that follows the clocks", func() bool {
			for i := range c.Len() {
				if off := time.Until(time.UnixMilli(c.Node(i).Now())) - ahead; off.Abs() > time.Minute {
					return false
				}
			}
			return true
		})
	}
	read := func(what string, b []byte, want int) {
		t.Helper()
		for i := range c.Len() {
			a, err := c.Client(i, "").Do(http.MethodGet, "/api/content/"+storage.SumCID(b).String(), nil, nil)
			if err != nil || a.Status != want {
				t.Errorf("%s: node %d answers %d (%v), want %d", what, i, a.Status, err, want)
			}
		}
	}
	for n, ahead := range []time.Duration{time.Hour, day, 40 * day} {
		set(ahead)
		want := http.StatusOK
		if ahead > 30*day {
			want = http.StatusNotFound
		}
		read("ahead", month, want)
		read("ahead", year, http.StatusOK)
		leader := c.WaitLeader()
		c.Kill(leader)
		c.Restart(leader)
		c.WaitReady()
		if _, _, err := c.Client(0, key).Put(content(uint64(10+n), 5000), 30); err != nil {
			t.Errorf("a client can't write while the clocks are %v ahead: %v", ahead, err)
		}
		set(0)
		read("right again", month, http.StatusOK)
	}
	charged := func() int64 {
		balance, err := c.Client(0, key).Balance()
		if err != nil {
			t.Fatal(account, err)
		}
		return balance
	}
	before := charged()
	if _, _, err := c.Client(1, key).Put(month, 30); err != nil || charged() != before {
		t.Errorf("the upload is charged again: %d cents, %d before (%v)", charged(), before, err)
	}

	c.Configure(`{"clock_proof_seconds":2}`)
	c.SetGrace(4 * time.Second)
	set(40 * day)
	read("ahead for good", month, http.StatusNotFound)
	c.WaitCollected(storage.SumCID(year), storage.SumCID(content(12, 5000)))
}

// TestClockIsSetMidway corrects the leader's clock while the leader asks the
// voters about it. The leader must not advance the cluster's time by the old,
// wrong value.
func TestClockIsSetMidway(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	const (
		year = 365 * 24 * time.Hour
		sets = 300
	)
	seed := testenv.Seed(t)
	r := rand.New(rand.NewPCG(seed, 0))
	c := testcluster.Start(t, 3, chaosOptions)
	w := c.StartWorkload(4, seed)
	w.More(20)
	moment := func() { time.Sleep(time.Duration(r.Int64N(int64(6 * time.Millisecond)))) } // the time for which the clock is wrong is varied on purpose
	for range sets {
		wrong := c.WaitLeader()
		c.SetClock(wrong, year)
		moment()
		c.SetClock(wrong, 0)
		moment()
	}
	c.WaitReady()
	w.More(20)
	for i := range c.Len() {
		if ahead := time.Until(time.UnixMilli(c.Node(i).Now())); ahead > time.Minute {
			t.Fatalf("node %d: time is %v ahead", i, ahead)
		}
	}
	report(t, c, w, seed)
}

// TestGossipPlacesNothing cuts a node's gossip but not its Raft connections. The node must keep its
// place in the ring (invariant I11).
func TestGossipPlacesNothing(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	onlyInChaos(t)
	c := testcluster.Start(t, 3, chaosOptions)
	_, key := c.Account(1000)
	if _, _, err := c.Client(0, key).Put(content(1, 5000), 30); err != nil {
		t.Fatal(err)
	}
	c.WaitConverged()
	before, _ := c.Node(0).Rings()
	lonely := (c.WaitLeader() + 1) % 3
	c.CutGossip(lonely)
	c.WaitFor("death by gossip", func() bool {
		for i := range 3 {
			if i != lonely && c.Node(i).GossipAlive(c.ID(lonely)) {
				return false
			}
		}
		return true
	})
	for i := range 20 { // the leader checks the ring at each upload and every second
		if _, _, err := c.Client(i%3, key).Put(content(uint64(10+i), 500), 30); err != nil {
			t.Errorf("an upload while gossip calls a node dead: %v", err)
		}
		time.Sleep(150 * time.Millisecond) // several of the leader's checks: nothing reports that one changed nothing
	}
	cur, next := c.Node(0).Rings()
	if next != nil || cur.Version != before.Version {
		t.Errorf("I11: gossip changed the ring")
	}
	c.Heal()
}
