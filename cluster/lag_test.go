package cluster

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"ringbin/storage"
)

func appendOf(first, last, committed uint64) *raft.AppendEntriesRequest {
	req := &raft.AppendEntriesRequest{LeaderCommitIndex: committed}
	for i := first; i <= last; i++ {
		req.Entries = append(req.Entries, &raft.Log{Index: i})
	}
	return req
}

func TestWhoMayLag(t *testing.T) {
	t.Parallel()
	three, five := []storage.NodeID{"a", "b", "c"}, []storage.NodeID{"a", "b", "c", "d", "e"}
	for name, c := range map[string]struct {
		id        storage.NodeID
		voters    []storage.NodeID
		sent      *raft.AppendEntriesRequest
		committed uint64
		want      bool
	}{
		"no vote":                      {"x", three, appendOf(5, 5, 4), 4, true},
		"one of three voters":          {"b", three, appendOf(5, 5, 4), 5, false},
		"voter that the commit needs":  {"b", five, appendOf(5, 6, 4), 5, false},
		"voter that came too late":     {"b", five, appendOf(5, 6, 4), 6, true},
		"only a commit index was sent": {"x", five, appendOf(5, 4, 4), 4, false},
		"catching up":                  {"x", five, appendOf(1, appendEntriesMax, 900), 900, false},
	} {
		if got := canDelayPeer(c.id, c.sent, c.voters, c.committed); got != c.want {
			t.Errorf("%s: %t, want %t", name, got, c.want)
		}
	}
}

// TestPauseEnds measures the pause of a follower that has entry 5.
func TestPauseEnds(t *testing.T) {
	t.Parallel()
	const later = lagPause / 10
	nothing := func(*appendDelays) {}
	for name, c := range map[string]struct {
		before, during func(*appendDelays)
		want           time.Duration
	}{
		"nobody waits":                {nothing, nothing, lagPause},
		"a request waits already":     {func(l *appendDelays) { l.expedite("x", 6) }, nothing, 0},
		"a request begins to wait":    {nothing, func(l *appendDelays) { l.expedite("x", 6) }, later},
		"a request needs nothing new": {func(l *appendDelays) { l.expedite("x", 5) }, func(l *appendDelays) { l.expedite("x", 5) }, lagPause},
		"a request on another node":   {nothing, func(l *appendDelays) { l.expedite("y", 6) }, lagPause},
	} {
		synctest.Test(t, func(t *testing.T) {
			l := newAppendDelays()
			c.before(l)
			during := time.AfterFunc(later, func() {
				if l.isDelayingEntry("x", 5) || !l.isDelayingEntry("x", 6) {
					t.Errorf("%s: the follower has entry 5 and lacks entry 6", name)
				}
				c.during(l)
			})
			defer during.Stop()
			began := time.Now()
			l.pause(t.Context(), "x", appendOf(5, 5, 4))
			if took := time.Since(began); took != c.want || l.isDelayingEntry("x", 6) {
				t.Errorf("%s: the pause took %v, want %v; it still lasts: %t", name, took, c.want, l.isDelayingEntry("x", 6))
			}
		})
	}
}

// TestPauseOfPeerBehind: a follower can't use a commit index beyond its own log, so a read still ends its pause.
func TestPauseOfPeerBehind(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l, began := newAppendDelays(), time.Now()
		l.expedite("x", 7)
		if l.pause(t.Context(), "x", appendOf(5, 5, 9)); time.Since(began) > 0 {
			t.Errorf("a read waited for %v", time.Since(began))
		}
	})
}

// TestNonvoterGetsBatches checks that a member without a vote gets all entries, and several at a time.
func TestNonvoterGetsBatches(t *testing.T) {
	t.Parallel()
	rt := newRaftTest(t, 1)
	rt.bootstrap()
	leader, member := rt.leader(), rt.add()
	if err := leader.raft.AddNonvoter(t.Context(), member.id); err != nil {
		t.Fatal(err)
	}
	var want []string
	var index uint64
	for paused := 0; paused < 5; {
		if want = append(want, "x"); len(want) > 2000 {
			t.Fatal("the member gets each entry at once")
		}
		if index = rt.apply("x"); leader.raft.lags.isDelayingEntry(member.id, index) {
			paused++
		}
	}
	rt.mustReach(member, index, want)
}
