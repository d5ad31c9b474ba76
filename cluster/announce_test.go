package cluster

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// TestAnnouncementsAreNotLost checks that one announcement is in flight to a follower
// at a time, and that the newest of those that came in the meantime follows.
func TestAnnouncementsAreNotLost(t *testing.T) {
	t.Parallel()
	p := newAnnouncements()
	request := func(index uint64) *raft.AppendEntriesRequest {
		return &raft.AppendEntriesRequest{LeaderCommitIndex: index}
	}
	if !p.beginOrQueue("a", request(1)) {
		t.Error("the first announcement is not sent")
	}
	if !p.beginOrQueue("b", request(1)) {
		t.Error("an announcement waits for that to another follower")
	}
	for i := range uint64(3) {
		if p.beginOrQueue("a", request(2+i)) {
			t.Error("two announcements are in flight to one follower")
		}
	}
	if !p.hasNewerQueued("a") || p.hasNewerQueued("b") {
		t.Error("replaced is wrong: a newer announcement waits for follower a, and none for b")
	}
	if req := p.dequeue("a"); req == nil || req.LeaderCommitIndex != 4 {
		t.Errorf("after the first one goes %+v, want that of index 4", req)
	}
	if req := p.dequeue("a"); req != nil {
		t.Errorf("%+v goes twice", req)
	}
	if !p.beginOrQueue("a", request(5)) {
		t.Error("an announcement waits for none")
	}
}

// TestDelayedAnnouncements checks that each commit restarts the delay, and that only a follower that still
// lacks a committed index ends it early.
func TestDelayedAnnouncements(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := newAnnouncements()
		p.expedite("a", 1)
		p.schedule(&raft.AppendEntriesRequest{LeaderCommitIndex: 1})
		time.Sleep(announceDelay / 2)
		second, committed := &raft.AppendEntriesRequest{LeaderCommitIndex: 2}, time.Now()
		p.schedule(second)
		if !p.beginOrQueue("a", second) || p.dequeue("a") != nil || p.beginOrQueue("a", second) {
			t.Error("follower a does not get the announcement exactly once")
		}
		p.expedite("a", 2) // already announced
		p.expedite("b", 3) // not committed yet
		if len(p.urgent) > 0 {
			t.Error("the delay ends although no follower needs the commit")
		}
		if p.expedite("b", 1); len(p.urgent) == 0 {
			t.Error("a read on follower b waits for the delay")
		}
		if <-p.due.C; time.Since(committed) != announceDelay {
			t.Errorf("announced %v after the last commit, want %v", time.Since(committed), announceDelay)
		}
	})
}
