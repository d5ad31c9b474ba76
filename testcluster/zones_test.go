package testcluster_test

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"ringbin/node"
	nodehealth "ringbin/node/health"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// zoned is a cluster whose node i is in the zone that the letter zones[i] names.
type zoned struct {
	*testcluster.Cluster

	t     *testing.T
	zones string

	voteChanges atomic.Int64           // promotions and demotions so far
	onPromotion atomic.Pointer[func()] // called once, before the leader's next step
}

// startZoned founds a cluster with the first three nodes, and lets the others up to `joined` join one by one.
func startZoned(t *testing.T, zones string, joined int, configure func(int, *node.Config)) *zoned {
	t.Helper()
	z := &zoned{t: t, zones: zones}
	z.Cluster = testcluster.Start(t, 3, testcluster.Options{Log: z, Later: len(zones) - 3, Configure: func(i int, cfg *node.Config) {
		cfg.Zone = zones[i : i+1]
		if configure != nil {
			configure(i, cfg)
		}
	}})
	for i := 3; i < joined; i++ {
		z.Join(i)
		z.WaitReady()
	}
	return z
}

// Write implements io.Writer for the nodes' logs.
func (z *zoned) Write(line []byte) (int, error) {
	promoted := bytes.Contains(line, []byte("node promoted to voter"))
	if promoted || bytes.Contains(line, []byte("node no longer votes")) {
		z.voteChanges.Add(1)
	}
	if promoted {
		if do := z.onPromotion.Swap(nil); do != nil {
			(*do)()
		}
	}
	return len(line), nil
}

// votes returns the numbers of voters in the zones, the largest first.
func (z *zoned) votes() []int {
	var votes []int
	for _, zone := range z.Status(z.WaitLeader()).Zones {
		votes = append(votes, zone.Voters)
	}
	slices.SortFunc(votes, func(a, b int) int { return b - a })
	return votes
}

func (z *zoned) waitVotes(want ...int) {
	z.t.Helper()
	wait.Until(z.t, repairWait, fmt.Sprint("votes ", want), func() string {
		if got := z.votes(); !slices.Equal(got, want) {
			time.Sleep(time.Second) // each status asks all members
			return fmt.Sprint(got)
		}
		return ""
	})
}

func (z *zoned) waitWarning(want string) {
	z.t.Helper()
	z.WaitFor("the warning "+want, func() bool {
		_, got, _ := strings.Cut(reasonText(z.Node(z.WaitLeader()), nodehealth.CodeZoneMajority), ": ")
		return got == want
	})
}

// mustWriteWithoutEachZone takes down one zone after the other. Uploads must succeed, and no vote may move.
func (z *zoned) mustWriteWithoutEachZone() {
	z.t.Helper()
	z.WaitConverged()
	_, key := z.Account(1_000_000)
	before := z.voteChanges.Load()
	for _, down := range []byte("abc") {
		for i := range z.zones {
			if z.zones[i] == down {
				z.Kill(i)
			}
		}
		ctx, cancel := context.WithTimeout(z.t.Context(), testenv.Scale(time.Minute))
		for n := range 8 {
			if _, err := z.PutUntil(ctx, n%z.Len(), key, content(uint64(down)<<8+uint64(n), 2000), 30); err != nil {
				z.t.Fatalf("an upload without zone %c: %v", down, err)
			}
		}
		cancel()
		time.Sleep(15 * time.Second) // long enough for health checks and gossip to notice
		for i := range z.zones {
			z.Restart(i)
		}
		z.WaitReady()
		z.WaitConverged()
	}
	if moved := z.voteChanges.Load() - before; moved != 0 {
		z.t.Errorf("the outages changed %d votes", moved)
	}
}

// changeSettings changes settings of the cluster.
func changeSettings(t *testing.T, c *testcluster.Cluster, patch string) {
	t.Helper()
	a, err := c.Operator(c.WaitLeader()).Do(http.MethodPatch, "/api/admin/settings", nil, strings.NewReader(patch))
	if err != nil || a.Status != http.StatusOK {
		t.Fatalf("settings %s: %v %d %s", patch, err, a.Status, a.Body)
	}
}

// TestSimThreeZonesSurviveAnyOne joins three zones of three nodes in several orders.
func TestSimThreeZonesSurviveAnyOne(t *testing.T) {
	testenv.Long(t)
	for _, order := range []string{"aaabbbccc", "aabacbbcc"} {
		t.Run(order, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				t.Helper()
				z := startZoned(t, order, len(order), nil)
				z.waitVotes(2, 2, 1)
				z.waitWarning("")
				z.mustWriteWithoutEachZone()
			})
		})
	}
}

// TestSimLeaderDiesWhileAVoteMoves kills the leader between the promotion and the demotion.
func TestSimLeaderDiesWhileAVoteMoves(t *testing.T) {
	testenv.Long(t)
	inVirtualTime(t, func(t *testing.T) {
		t.Helper()
		z := startZoned(t, "aaabbc", 5, nil)
		z.waitVotes(3, 2)
		z.waitWarning("a has 3 of 5 votes")
		leader, cut := z.WaitLeader(), make(chan struct{})
		z.onPromotion.Store(new(func() {
			z.Isolate(leader)
			close(cut)
		}))
		z.Join(5)
		select {
		case <-cut:
		case <-time.After(testenv.Scale(time.Minute)):
			t.Fatal("no member was promoted")
		}
		z.Kill(leader)
		z.Heal()
		z.waitVotes(2, 2, 1)
		z.Restart(leader)
		z.WaitReady()
		z.mustWriteWithoutEachZone()
	})
}

// TestSimFiveVotersKeepAZoneMajority: zone a keeps its majority, because all five members vote, until the operator
// follows the advice of health.
func TestSimFiveVotersKeepAZoneMajority(t *testing.T) {
	testenv.Long(t)
	inVirtualTime(t, func(t *testing.T) {
		t.Helper()
		z := startZoned(t, "aaabc", 4, nil)
		z.waitVotes(2, 1)
		z.Join(4)
		z.waitVotes(3, 1, 1)
		z.waitWarning("a has 3 of 5 votes")
		changeSettings(t, z.Cluster, `{"voter_target":3}`)
		z.waitVotes(1, 1, 1)
		z.waitWarning("")
		z.mustWriteWithoutEachZone()
	})
}
