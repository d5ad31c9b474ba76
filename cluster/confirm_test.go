package cluster

import (
	"context"
	"net"
	"sync"
	"testing"
	"time"

	"ringbin/storage"
)

// pausableNet is the network of a node whose process can be paused. Data from
// other nodes then stays unread. Data that the node sends afterwards may be
// lost.
type pausableNet struct {
	mu   sync.Mutex // protects the fields below
	gate chan struct{}
	lost bool
}

func newPausableNet() *pausableNet {
	open := make(chan struct{})
	close(open)
	return &pausableNet{gate: open}
}

func (n *pausableNet) set(paused, lost bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.lost = lost
	select {
	case <-n.gate:
		if paused {
			n.gate = make(chan struct{})
		}
	default:
		if !paused {
			close(n.gate)
		}
	}
}

func (n *pausableNet) state() (gate <-chan struct{}, lost bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.gate, n.lost
}

func (n *pausableNet) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	c, err := (&net.Dialer{}).DialContext(ctx, network, addr)
	return &pausableConn{Conn: c, net: n}, err
}

type pausableConn struct {
	net.Conn
	net *pausableNet
}

func (c *pausableConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	gate, _ := c.net.state()
	<-gate
	return n, err
}

func (c *pausableConn) Write(p []byte) (int, error) {
	if _, lost := c.net.state(); lost {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

// TestConfirmTermAfterPause checks that answers do not count if voters gave them before they were
// asked, even if they are read afterwards (invariant I4).
func TestConfirmTermAfterPause(t *testing.T) {
	t.Parallel()
	rt := newRaftTest(t, 3)
	nets := map[storage.NodeID]*pausableNet{}
	for _, node := range rt.nodes {
		rt.stop(node)
		nets[node.id] = newPausableNet()
		rt.dial = nets[node.id]
		rt.start(node)
	}
	rt.bootstrap()
	rt.apply("a")
	stale := 0
	for range 3 {
		leader := rt.leader()
		if err := leader.raft.ConfirmTerm(t.Context(), leader.raft.Term()); err != nil {
			continue // another election: the next round uses its leader
		}
		network, term := nets[leader.id], leader.raft.Term()
		network.set(true, false)
		time.Sleep(heartbeatTimeout / 2) // during the pause followers answer heartbeats, and the answers stay unread
		network.set(true, true)
		ctx, cancel := context.WithTimeout(t.Context(), heartbeatTimeout)
		weak, strong := make(chan error, 1), make(chan error, 1)
		go func() { weak <- leader.raft.VerifyLeader(ctx) }()
		go func() { strong <- leader.raft.ConfirmTerm(ctx, term) }()
		time.Sleep(heartbeatTimeout / 20) // both have asked
		network.set(false, true)
		if err := <-strong; err == nil {
			t.Error("I4: a leader that reaches nobody was confirmed")
		}
		if err := <-weak; err == nil {
			stale++
		}
		cancel()
		network.set(false, false)
	}
	t.Logf("Raft's own check counted old answers %d times", stale)
}

// TestConfirmTerm checks that a majority of the voters is enough, that
// non-voters do not count, and that only the leader of the term is confirmed.
func TestConfirmTerm(t *testing.T) {
	t.Parallel()
	rt := newRaftTest(t, 3)
	rt.bootstrap()
	rt.apply("a")
	ctx, cancel := limit(t)
	defer cancel()
	for range 2 {
		if err := rt.leader().raft.AddNonvoter(ctx, rt.add().id); err != nil {
			t.Fatal(err)
		}
	}
	leader := rt.leader()
	term := leader.raft.Term()
	if err := leader.raft.ConfirmTerm(ctx, term); err != nil {
		t.Error(err)
	}
	if err := leader.raft.ConfirmTerm(ctx, term-1); storage.CodeOf(err) != "not_leader" {
		t.Errorf("of another term: %v", err)
	}
	var peers []*raftNode
	for _, node := range rt.nodes[:3] {
		if node != leader {
			peers = append(peers, node)
		}
	}
	if err := peers[0].raft.ConfirmTerm(ctx, term); storage.CodeOf(err) != "not_leader" {
		t.Errorf("of a follower: %v", err)
	}
	rt.stop(peers[0])
	if err := leader.raft.ConfirmTerm(ctx, term); err != nil {
		t.Errorf("with two of three voters: %v", err)
	}
	rt.stop(peers[1])
	if err := leader.raft.ConfirmTerm(ctx, term); storage.CodeOf(err) != "not_leader" {
		t.Errorf("with one voter and two non-voters: %v", err)
	}
}

// TestConfirmTermFindsOtherVoters checks that the leader asks other voters when its usual ones are gone.
func TestConfirmTermFindsOtherVoters(t *testing.T) {
	t.Parallel()
	rt := newRaftTest(t, 5)
	rt.bootstrap()
	rt.apply("a")
	gone := map[storage.NodeID]bool{}
	for range 3 {
		var usual []storage.NodeID
		for usual == nil { // an election may come in between
			if leader := rt.leader(); leader.raft.ConfirmTerm(t.Context(), leader.raft.Term()) == nil {
				usual = *leader.raft.confirmations.quickest.Load()
			}
		}
		if len(usual) != 2 || gone[usual[0]] || gone[usual[1]] {
			t.Fatalf("confirmed by %v; gone are %v", usual, gone)
		}
		for _, node := range rt.nodes {
			if node.id == usual[0] && len(gone) < 2 {
				rt.stop(node)
				gone[node.id] = true
			}
		}
	}
}
