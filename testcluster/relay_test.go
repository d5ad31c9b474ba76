//go:build !quick

package testcluster_test

import (
	"context"
	"net"
	"net/http"
	"os"
	"sync"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// dialFilter is the network of a node behind a firewall that drops its new
// connections to one address. Connections that others open to the node still
// work.
type dialFilter struct {
	node.Network

	mu    sync.Mutex // protects the fields below
	block string
	conns map[net.Conn]string
}

func (f *dialFilter) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	f.mu.Lock()
	blocked := addr == f.block
	f.mu.Unlock()
	if blocked {
		select {
		case <-ctx.Done():
		case <-time.After(testenv.Scale(10 * time.Second)):
		}
		return nil, &net.OpError{Op: "dial", Net: network, Err: os.ErrDeadlineExceeded}
	}
	c, err := f.Network.DialContext(ctx, network, addr)
	if err == nil {
		f.mu.Lock()
		f.conns[c] = addr
		f.mu.Unlock()
	}
	return c, err
}

// set blocks an address from now on and breaks the connections to it. "" blocks
// nothing.
func (f *dialFilter) set(addr string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.block = addr
	for c, to := range f.conns {
		if to == addr {
			_ = c.Close() // the connection is meant to break
		}
	}
}

func filtered(t *testing.T, nodes int) (*testcluster.Cluster, []*dialFilter) {
	t.Helper()
	filters := make([]*dialFilter, nodes)
	c := testcluster.Start(t, nodes, testcluster.Options{Configure: func(i int, cfg *node.Config) {
		filters[i] = &dialFilter{Network: cfg.Network, conns: map[net.Conn]string{}}
		cfg.Network = filters[i]
	}})
	return c, filters
}

// TestRelay uses a node that receives the leader's messages but can't connect to
// it. The node must write and read through another member.
func TestRelay(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c, filters := filtered(t, 3)
	_, key := c.Account(100_000)
	leader := c.WaitLeader()
	at := (leader + 1) % 3
	client := c.Client(at, key)
	filters[at].set(c.Config(leader).RPC)
	for i := range 5 {
		began := time.Now()
		if _, _, err := client.Put(content(uint64(i), 1000), 30); err != nil {
			t.Fatalf("write %d through node %d: %v", i, at, err)
		}
		if a, err := client.Do(http.MethodGet, "/api/balance", nil, nil); err != nil || a.Status != http.StatusOK {
			t.Fatalf("strong read %d through node %d: %v %d %s", i, at, err, a.Status, a.Body)
		}
		t.Logf("write and strong read %d: %s", i, time.Since(began))
	}
	if c.WaitLeader() != leader {
		t.Log("the leader changed: nothing was shown after that")
	}
	filters[at].set("")
}

// TestNoRelay does the same without a third member. The node must refuse quickly
// instead of keeping its clients waiting.
func TestNoRelay(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c, filters := filtered(t, 2)
	_, key := c.Account(100_000)
	leader := c.WaitLeader()
	at := 1 - leader
	client := c.Client(at, key)
	filters[at].set(c.Config(leader).RPC)
	refused := func() (time.Duration, int) {
		began := time.Now()
		a, err := client.Do(http.MethodGet, "/api/balance", nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		return time.Since(began), a.Status
	}
	refused() // the node notices the block
	if took, status := refused(); status != http.StatusServiceUnavailable || took > 2*time.Second {
		t.Errorf("a strong read that nobody can answer: %d after %s", status, took)
	}
	filters[at].set("")
	for began := time.Now(); ; {
		if _, status := refused(); status == http.StatusOK {
			return
		}
		if time.Since(began) > testenv.Scale(30*time.Second) {
			t.Fatal("refused although the leader can be reached again")
		}
	}
}
