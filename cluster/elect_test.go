package cluster

import (
	"context"
	"fmt"
	"net"
	"os"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"ringbin/storage"
)

// scriptedDialer returns one of its results for each call, and repeats the last one. A nil result is a connection.
type scriptedDialer struct{ results []error }

func (d *scriptedDialer) DialContext(context.Context, string, string) (net.Conn, error) {
	err := d.results[0]
	if len(d.results) > 1 {
		d.results = d.results[1:]
	}
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("connect", err)}
	}
	conn, _ := net.Pipe()
	return conn, nil
}

// TestPeerHasExited checks that only a refused connection counts as an exit, and that the probes continue while the
// process is still closing its port.
func TestPeerHasExited(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name    string
		results []error
		exited  bool
	}{
		{"closed port", []error{syscall.ECONNREFUSED}, true},
		{"port closes after a probe", []error{nil, syscall.ECONNREFUSED}, true},
		{"port closes during a probe", []error{syscall.ECONNRESET, syscall.ECONNREFUSED}, true},
		{"running process", []error{nil}, false},
		{"firewall that resets connections", []error{syscall.ECONNRESET}, false},
		{"unreachable machine", []error{syscall.EHOSTUNREACH}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				r := &Raft{ctx: t.Context(), opts: Options{
					Dial:    &scriptedDialer{c.results},
					Resolve: func(id storage.NodeID) (string, bool) { return string(id), true },
				}}
				if got := r.peerHasExited(nodeID(0)); got != c.exited {
					t.Errorf("exited: %t, want %t", got, c.exited)
				}
			})
		})
	}
}

// TestFailoverWithUnequalLogs checks that no election waits for Raft's randomized timer if only one follower has
// the leader's last entry, whichever follower that is.
func TestFailoverWithUnequalLogs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tt := newTailTest(t)
		defer tt.stopAll()
		for round := range 8 {
			old := tt.leader(nil)
			others := slices.DeleteFunc(slices.Clone(tt.nodes), func(n *tailNode) bool { return n == old })
			behind, ahead := others[round%2], others[1-round%2]
			tt.apply(old, 1, fmt.Sprint("on both followers ", round))
			synctest.Wait()
			tt.net.silent.set(string(behind.id), frozen)
			tt.apply(old, 1, fmt.Sprint("on one follower ", round))
			tt.net.silent.set(string(old.id), frozen)
			tt.net.silent.set(string(behind.id), heard)

			time.Sleep(silenceMax + 3*electionStagger)
			if !ahead.raft.IsLeader() {
				t.Errorf("round %d: the follower of rank %d has the longest log, but is not the leader yet", round, ahead.raft.electionRank(old.id))
			}
			tt.net.silent.set(string(old.id), heard)
			time.Sleep(5 * time.Second)
		}
	})
}
