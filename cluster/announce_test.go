package cluster

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// TestAnnouncementFollowsLastCommit checks that all followers learn of the last commit, for which no request waits.
func TestAnnouncementFollowsLastCommit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tt := newTailTest(t)
		defer tt.stopAll()
		leader := tt.leader(nil)

		for range 2 {
			tt.apply(leader, 1, "command")
			leader.raft.AnnounceCommit(leader.raft.CommitIndex())
			time.Sleep(announceDelay / 2)
		}
		time.Sleep(announceDelay / 2)
		synctest.Wait()

		for _, node := range tt.nodes {
			if got, want := node.raft.CommitIndex(), leader.raft.CommitIndex(); got != want {
				t.Errorf("%s has the commit index %d, want %d", node.id, got, want)
			}
		}
	})
}

// TestFollowerLearnsCommit checks that a follower applies an entry without a further message from the leader, whether
// the reply or the entry arrives first.
func TestFollowerLearnsCommit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tt := newTailTest(t)
		defer tt.stopAll()
		leader := tt.leader(nil)
		followers := slices.DeleteFunc(slices.Clone(tt.nodes), func(n *tailNode) bool { return n == leader })
		tt.checkAgreement()

		index, term := leader.raft.CommitIndex()+1, leader.raft.Term()
		followers[0].raft.LearnCommit(index, term)
		tt.apply(leader, 1, "command")
		synctest.Wait()
		followers[1].raft.LearnCommit(index, term)
		synctest.Wait()

		for _, node := range followers {
			if _, applied, _ := node.fsm.state(); applied != index {
				t.Errorf("%s has applied entry %d, want %d", node.id, applied, index)
			}
		}
	})
}

// TestLearnedCommitSparesDeposedLeadersEntry gives a follower an entry that only a deposed leader has. Then a reply says
// that its successor has committed another entry at that index.
func TestLearnedCommitSparesDeposedLeadersEntry(t *testing.T) {
	t.Parallel()
	for _, replyHasTerm := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			tt := newTailTest(t)
			defer tt.stopAll()
			leader := tt.leader(nil)
			follower := tt.nodes[(slices.Index(tt.nodes, leader)+1)%len(tt.nodes)]
			tt.checkAgreement()

			index, term := leader.raft.CommitIndex(), leader.raft.Term()
			req := &raft.AppendEntriesRequest{
				RPCHeader: leader.raft.rpcHeader(), Term: term, PrevLogEntry: index, PrevLogTerm: term,
				Entries: []*raft.Log{{Index: index + 1, Term: term, Data: []byte("never committed")}},
			}
			send := func() {
				var resp raft.AppendEntriesResponse
				err := leader.raft.transport.NetworkTransport.AppendEntries(raft.ServerID(follower.id), raft.ServerAddress(follower.id), req, &resp)
				if err != nil || !resp.Success {
					t.Fatalf("the append was rejected: %+v, %v", resp, err)
				}
			}

			send()
			if replyHasTerm {
				follower.raft.LearnCommit(index+1, term+1)
			} else {
				follower.raft.LearnCommit(index+1, 0)
			}
			synctest.Wait()
			send()

			if got := follower.raft.CommitIndex(); got != index {
				t.Errorf("the entry of a deposed leader is committed: the commit index is %d, want %d", got, index)
			}
		})
	}
}

// TestRepliesAreNoContact checks that replies alone don't keep a follower from noticing that no appends reach it.
func TestRepliesAreNoContact(t *testing.T) {
	t.Parallel()
	l := newLearnedCommits()
	l.addToAppend(appendOf(4, 6, 3))
	l.addToAppend(appendOf(4, 4, 3)) // a late copy

	for _, index := range []uint64{5, 7} {
		l.learn(knownCommit{index: index})
		if a := l.nextAppend(); a == nil || a.PrevLogEntry != 6 || a.LeaderCommitIndex != index {
			t.Fatalf("after the commit of %d: %+v", index, a)
		}
	}
	l.learn(knownCommit{index: 8})
	if a := l.nextAppend(); a != nil {
		t.Errorf("an append that commits nothing new: %+v", a)
	}
}
