package cluster

import (
	"testing"

	"github.com/hashicorp/raft"
)

// TestAnnouncementsAreNotLost checks that one announcement is in flight to a follower
// at a time, and that the newest of those that came in the meantime follows.
func TestAnnouncementsAreNotLost(t *testing.T) {
	t.Parallel()
	var p announcements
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
