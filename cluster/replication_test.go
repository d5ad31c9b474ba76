package cluster

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"ringbin/storage"
	"ringbin/testcluster/testenv"
)

// nonLeader returns a node other than the leader.
func (tt *tailTest) nonLeader(leader *tailNode) *tailNode {
	i := slices.IndexFunc(tt.nodes, func(n *tailNode) bool { return n != leader })
	return tt.nodes[i]
}

// TestPeerIsBack checks that a follower that was down for a minute, under
// load, has all entries within a second after its return.
func TestPeerIsBack(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for name, away := range map[string]func(tt *tailTest, node *tailNode) (back func()){
		"its port refused": func(tt *tailTest, node *tailNode) func() {
			tt.net.set(string(node.id), true)
			return func() { tt.net.set(string(node.id), false) }
		},
		"its process was stopped": func(tt *tailTest, node *tailNode) func() {
			tt.net.silent.set(string(node.id), frozen)
			return func() { tt.net.silent.set(string(node.id), heard) }
		},
		"its packets were dropped": func(tt *tailTest, node *tailNode) func() {
			tt.net.silent.set(string(node.id), cutWire)
			return func() { tt.net.silent.set(string(node.id), heard) }
		},
		"it was restarted": func(tt *tailTest, node *tailNode) func() {
			tt.stop(node)
			return func() { tt.start(node) }
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				tt := newTailTest(t)
				leader := tt.leader(nil)
				node := tt.nonLeader(leader)
				tt.apply(leader, 5, "before")
				back := away(tt, node)
				for i := range 600 {
					tt.apply(leader, 1, fmt.Sprint("meanwhile ", i))
					time.Sleep(100 * time.Millisecond)
				}
				back()
				if !tt.caughtUp(node, leader, time.Second) {
					t.Error("the follower is behind after a second")
				}
				if !leader.raft.IsLeader() {
					t.Error("the leader has changed")
				}
				tt.stopAll()
			})
		})
	}
}

// freeze changes a node that is cut off into one whose port is open and whose
// process does not answer. Requests to it are then in flight.
func freeze(tt *tailTest, node *tailNode) {
	tt.net.silent.set(string(node.id), frozen)
	tt.net.set(string(node.id), false)
	time.Sleep(10 * time.Second)
}

// TestWaitingAppendEnds checks that an append stops waiting for a follower once
// this node sends nothing to it any more, and that the append then fails.
func TestWaitingAppendEnds(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for name, end := range map[string]func(tt *tailTest, leader, away *tailNode){
		"the follower is frozen and the leader is closed": func(tt *tailTest, leader, away *tailNode) {
			freeze(tt, away)
			tt.stop(leader)
		},
		"the follower is frozen and the leader is cut off": func(tt *tailTest, leader, away *tailNode) {
			freeze(tt, away)
			tt.net.set(string(leader.id), true)
		},
		"the leader is closed": func(tt *tailTest, leader, _ *tailNode) { tt.stop(leader) },
		"the leader is cut off": func(tt *tailTest, leader, _ *tailNode) {
			tt.net.set(string(leader.id), true)
		},
		"leadership is transferred": func(tt *tailTest, leader, _ *tailNode) {
			if err := leader.raft.TransferLeadership(tt.t.Context()); err != nil {
				tt.t.Error(err)
			}
		},
		"the follower is removed": func(tt *tailTest, leader, away *tailNode) {
			if err := leader.raft.RemoveServer(tt.t.Context(), away.id); err != nil {
				tt.t.Error(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				tt := newTailTest(t)
				leader := tt.leader(nil)
				away := tt.nonLeader(leader)
				tt.apply(leader, 5, "before")
				tt.net.set(string(away.id), true)
				req := &raft.AppendEntriesRequest{Term: leader.raft.Term(), PrevLogEntry: 1, PrevLogTerm: 1}
				done := make(chan error, 1)
				go func() {
					done <- leader.raft.transport.AppendEntries(raft.ServerID(away.id), raft.ServerAddress(away.id), req, &raft.AppendEntriesResponse{})
				}()
				select {
				case err := <-done:
					t.Fatalf("an append did not wait: %v", err)
				case <-time.After(time.Minute):
				}
				end(tt, leader, away)
				select {
				case err := <-done:
					if err == nil {
						t.Error("an append that never arrived succeeded")
					}
				case <-time.After(time.Second):
					t.Error("it still waits after a second")
				}
				tt.stopAll()
			})
		})
	}
}

// TestTransferToOneThatAnswers checks that leadership never goes to a follower
// that has just stopped answering, and that the cluster takes entries again at
// once.
func TestTransferToOneThatAnswers(t *testing.T) {
	t.Parallel()
	for i := range 3 {
		synctest.Test(t, func(t *testing.T) {
			tt := newTailTest(t)
			leader := tt.leader(nil)
			tt.apply(leader, 5, "before")
			time.Sleep(time.Second)
			node := tt.nodes[i]
			if node == leader {
				tt.stopAll()
				return
			}
			tt.net.silent.set(string(node.id), frozen)
			time.Sleep(time.Second)
			began := time.Now()
			if err := leader.raft.TransferLeadership(t.Context()); err != nil {
				t.Error(err)
			}
			tt.apply(tt.leader(leader), 1, "after")
			if took := time.Since(began); took > time.Second {
				t.Errorf("the next entry took %v", took)
			}
			tt.net.silent.set(string(node.id), heard)
			tt.stopAll()
		})
	}
}

// TestSilentLeader checks that a leader whose process is frozen is replaced
// within a second, at whatever moment that happens and whichever follower
// notices first.
func TestSilentLeader(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tt := newTailTest(t)
		for i := range 20 {
			old := tt.leader(nil)
			tt.apply(old, 1, fmt.Sprint("before ", i))
			time.Sleep(time.Duration(i+1) * 53 * time.Millisecond) // both followers have the entry
			tt.net.silent.set(string(old.id), frozen)
			began := time.Now()
			for !slices.ContainsFunc(tt.nodes, func(n *tailNode) bool { return n != old && n.raft.IsLeader() }) {
				time.Sleep(time.Millisecond)
			}
			if took := time.Since(began); took > time.Second {
				t.Errorf("round %d: no leader for %v", i, took)
			}
			tt.net.silent.set(string(old.id), heard)
			time.Sleep(5 * time.Second)
		}
		tt.stopAll()
	})
}

// TestDistantNodes checks that nodes with round trips of 100 ms replace a lost
// leader, and that the new one stays in office.
func TestDistantNodes(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tt := newTailTest(t)
		tt.net.silent.change(func() { tt.net.silent.delay = 50 * time.Millisecond })
		for i := range 10 {
			old := tt.leader(nil)
			tt.net.silent.set(string(old.id), cutWire)
			leader := tt.leader(old)
			term := leader.raft.Term()
			time.Sleep(5 * time.Second)
			if !leader.raft.IsLeader() || leader.raft.Term() != term {
				t.Errorf("round %d: the leader of term %d was replaced, the term is %d", i, term, leader.raft.Term())
			}
			tt.net.silent.set(string(old.id), heard)
			time.Sleep(5 * time.Second)
		}
		tt.stopAll()
	})
}

// TestAppendsInParts checks that an append in parts succeeds only if the follower
// takes all of them, and that it changes no argument of Raft.
func TestAppendsInParts(t *testing.T) {
	t.Parallel()
	const whole = 5
	entries := func() []*raft.Log {
		var logs []*raft.Log
		for i := range whole {
			logs = append(logs, &raft.Log{Index: uint64(11 + i), Term: 3, Data: make([]byte, appendBytesMax/2+1)})
		}
		return logs
	}
	for name, c := range map[string]struct {
		answer func(request int) (raft.AppendEntriesResponse, error)
		want   int // entries that the follower takes
	}{
		"all are taken":         {func(int) (raft.AppendEntriesResponse, error) { return raft.AppendEntriesResponse{Success: true}, nil }, whole},
		"the first is rejected": {func(int) (raft.AppendEntriesResponse, error) { return raft.AppendEntriesResponse{}, nil }, 0},
		"the third is rejected": {func(request int) (raft.AppendEntriesResponse, error) {
			return raft.AppendEntriesResponse{Success: request < 2}, nil
		}, 2},
		"the third fails once": {func(request int) (raft.AppendEntriesResponse, error) {
			if request == 2 {
				return raft.AppendEntriesResponse{}, fmt.Errorf("no room")
			}
			return raft.AppendEntriesResponse{Success: true}, nil
		}, whole},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				wires := &pipes{listeners: map[string]*bubbleListener{}, conns: map[net.Conn][2]string{}, cut: map[string]bool{}}
				trust := mustTrust(t, secretLine(1))
				open := func(id storage.NodeID) (*replicationTransport, *Mux) {
					identity, logger := mustIssue(t, trust, id), slog.New(slog.DiscardHandler)
					mux := NewMux(wires.listen(string(id)), identity, logger)
					r := &Raft{opened: make(chan struct{}), opts: Options{
						ID: id, Identity: identity, Listener: mux.RaftListener(), Dial: from{wires, string(id)}, Logger: logger,
						Resolve: func(id storage.NodeID) (string, bool) { return string(id), true },
					}}
					r.ctx, r.cancel = context.WithCancel(t.Context())
					f := newReplicationTransport(r, newHCLog(logger, "raft"))
					f.lag = func(storage.NodeID, *raft.AppendEntriesRequest) {}
					f.sends = func(storage.NodeID, uint64) bool { return true }
					return f, mux
				}
				leader, leaderMux := open("leader")
				node, nodeMux := open("node")
				next := uint64(11)
				go func() {
					for request := 0; ; request++ {
						select {
						case rpc := <-node.NetworkTransport.Consumer():
							req, ok := rpc.Command.(*raft.AppendEntriesRequest)
							if !ok || req.PrevLogEntry != next-1 || len(req.Entries) != 1 || req.Entries[0].Index != next {
								t.Errorf("request %d follows %d with %d entries", request, req.PrevLogEntry, len(req.Entries))
							}
							resp, err := c.answer(request)
							if resp.Success {
								next++
							}
							rpc.Respond(&resp, err)
						case <-node.ctx.Done():
							return
						}
					}
				}()
				req := &raft.AppendEntriesRequest{Term: 3, PrevLogEntry: 10, PrevLogTerm: 2, Entries: entries()}
				var resp raft.AppendEntriesResponse
				if err := leader.AppendEntries("node", "node", req, &resp); err != nil {
					t.Error(err)
				}
				if taken := int(next - 11); taken != c.want || resp.Success != (taken == whole) {
					t.Errorf("the follower took %d entries of %d, want %d; success %v", taken, whole, c.want, resp.Success)
				}
				if len(req.Entries) != whole {
					t.Errorf("Raft's request has %d entries left, and Raft may read it again", len(req.Entries))
				}
				for _, f := range []*replicationTransport{leader, node} {
					_ = f.Close()
					f.CloseStreams()
				}
				_, _ = leaderMux.Close(), nodeMux.Close()
				time.Sleep(time.Minute)
			})
		})
	}
}

// TestPartIsNotTheWhole checks that no entry is acknowledged because of a
// follower that has only the first part of an append.
func TestPartIsNotTheWhole(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const entries = 24
		tt := newTailTest(t)
		leader := tt.leader(nil)
		tt.apply(leader, 5, "before")
		only := tt.nonLeader(leader)
		for _, n := range tt.nodes {
			if n != leader && n != only {
				tt.net.set(string(n.id), true)
			}
		}
		before := leader.raft.raft.LastIndex()
		until := func(what string, reached func() bool) {
			for range 6000 {
				if reached() {
					return
				}
				time.Sleep(10 * time.Millisecond)
			}
			t.Errorf("not within a minute: %s", what)
		}
		until("the follower has what the leader has", func() bool { return only.raft.raft.LastIndex() == before })
		only.logMax.Store(before)
		var wg sync.WaitGroup
		for range entries {
			wg.Go(func() {
				index, err := leader.raft.Apply(t.Context(), make([]byte, appendBytesMax/2))
				if err != nil {
					t.Error(err)
				} else if last := only.raft.raft.LastIndex(); last < index {
					t.Errorf("entry %d is acknowledged, and the only other node has entries to %d", index, last)
				}
			})
		}
		until("the leader has all entries", func() bool { return leader.raft.raft.LastIndex() == before+entries })
		only.logMax.Store(before + 2)
		until("the follower has a part", func() bool { return only.raft.raft.LastIndex() > before })
		time.Sleep(time.Second)
		only.logMax.Store(0)
		wg.Wait()
		tt.stopAll()
	})
}

// TestSlowLink sends a follower the 12 MiB that it missed over a link of 2 MB a
// second. That takes longer than the timeout of a request without data.
func TestSlowLink(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for name, size := range map[string]int{"24 entries": 512 << 10, "one large entry": 12 << 20} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				const missed = 12 << 20
				tt := newTailTest(t)
				leader := tt.leader(nil)
				node := tt.nonLeader(leader)
				tt.apply(leader, 5, "before")
				tt.net.set(string(node.id), true)
				for range missed / size {
					if _, err := leader.raft.Apply(t.Context(), make([]byte, size)); err != nil {
						t.Fatal(err)
					}
				}
				tt.net.silent.throttle(string(node.id), 2_000_000)
				tt.net.set(string(node.id), false)
				if !tt.caughtUp(node, leader, time.Minute) {
					_, at, _ := node.fsm.state()
					t.Errorf("the follower is at %d after a minute", at)
				}
				tt.stopAll()
			})
		})
	}
}

// TestClosingWaitsForNobody checks that closing a connection does not block:
// Raft does it while it holds the lock that heartbeats to all nodes need.
func TestClosingWaitsForNobody(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tt := newTailTest(t)
		leader := tt.leader(nil)
		node := tt.nonLeader(leader)
		conn, err := leader.raft.transport.leading.Dial(raft.ServerAddress(node.id), 0)
		if err != nil {
			t.Fatal(err)
		}
		tt.net.silent.set(string(node.id), frozen)
		began := time.Now()
		if err := conn.Close(); err != nil || time.Since(began) > 0 {
			t.Errorf("it took %v, err %v", time.Since(began), err)
		}
		tt.stopAll()
	})
}

func TestWhoIsOfferedLeadership(t *testing.T) {
	t.Parallel()
	since := time.Unix(1000, 0)
	var c *contacts
	for name, row := range map[string]struct {
		change func()
		want   storage.NodeID
	}{
		"the longest log":         {func() {}, "b"},
		"an equal log":            {func() { c.lastIndex["a"]++ }, "a"},
		"never in contact":        {func() { delete(c.lastContact, "b") }, "a"},
		"silent":                  {func() { c.lastContact["b"] = since.Add(-1) }, "a"},
		"caught up with an offer": {func() { c.recordTransferOffer("b", 1) }, "b"},
		"behind since an offer":   {func() { c.recordTransferOffer("b", 2) }, "a"},
		"all are silent":          {func() { clear(c.lastContact) }, ""},
	} {
		c = newContacts()
		c.lastContact = map[storage.NodeID]time.Time{"a": since, "b": since, "no voter": since}
		c.lastIndex = map[storage.NodeID]uint64{"b": 1, "no voter": 2}
		row.change()

		if got := c.mostUpToDate([]storage.NodeID{"a", "b"}, since); got != row.want {
			t.Errorf("%s: %q, want %q", name, got, row.want)
		}
	}
}
