// Package viewtest gives the tests of a node's parts a [localview.View].
package viewtest

import (
	"io"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/cluster"
	"ringbin/node/datadir"
	"ringbin/node/httpserver"
	"ringbin/node/internal/localview"
	"ringbin/node/internal/statetest"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// New returns the view of a node without Raft, and a state that commits immediately. Both are in memory. The
// cluster is at the newest level, and has no members.
func New(t *testing.T) (*localview.View, *state.State) {
	t.Helper()
	v := newWithDir(t)
	Must(t, v.Dir.UpdateIdentity(func(id *datadir.Identity) { id.Cluster = "test" }))

	st, log := statetest.New(t)
	v.FSM = log.FSM
	statetest.MustRun(t, st, meta.RaiseLevel{Level: meta.LevelNewest})
	return v, st
}

// NewWithRaft returns the view of a new node with empty metadata. Its Raft is not bootstrapped, and reaches no peer.
func NewWithRaft(t *testing.T) (*localview.View, *cluster.Raft) {
	t.Helper()
	v := newWithDir(t)
	var err error
	v.FSM, err = meta.Open(t.TempDir(), meta.Options{Logger: v.Logger})
	Must(t, err)
	CloseLater(t, v.FSM)

	identity, err := Trust(t, cluster.NewSecret()).IssueIdentity(v.SelfID())
	Must(t, err)
	mux := cluster.NewMux(Listen(t).RPC, identity, v.Logger)
	CloseLater(t, mux)

	log, err := cluster.OpenLog(cluster.LogOptions{Dir: t.TempDir(), Logger: v.Logger})
	Must(t, err)
	raft, err := cluster.OpenRaft(cluster.Options{
		ID: v.SelfID(), Log: log, FSM: v.FSM, Logger: v.Logger,
		Identity: identity, Listener: mux.RaftListener(), Dial: httpserver.System{},
		Resolve:    func(storage.NodeID) (string, bool) { return "", false },
		Multiplier: 1, // a single node is its own quorum, so a busy machine causes no election
	})
	Must(t, err)
	CloseLater(t, raft)
	v.SetRaft(raft)
	return v, raft
}

func newWithDir(t *testing.T) *localview.View {
	t.Helper()
	dir, err := datadir.Open(vfs.NewMem(), "data")
	Must(t, err)
	CloseLater(t, dir)
	return &localview.View{Logger: slog.New(slog.DiscardHandler), Opened: time.Now(), Dir: dir}
}

// Listen opens a node's ports on the loopback interface.
func Listen(t *testing.T) *httpserver.Listeners {
	t.Helper()
	const anyPort = "127.0.0.1:0"
	listeners := &httpserver.Listeners{}
	CloseLater(t, listeners)
	at := httpserver.Addresses{HTTP: anyPort, RPC: anyPort, Gossip: anyPort}
	Must(t, listeners.Open(t.Context(), httpserver.System{}, at))
	return listeners
}

// Trust parses cluster secrets.
func Trust(t *testing.T, lines ...string) *cluster.Trust {
	t.Helper()
	trust, err := cluster.ParseTrust([]byte(strings.Join(lines, "\n")))
	Must(t, err)
	return trust
}

// PutMember adds a member to a cluster at the newest level.
func PutMember(t *testing.T, st *state.State, m meta.Node) {
	t.Helper()
	m.Incarnation = 1
	m.Level = meta.LevelNewest
	statetest.MustRun(t, st, meta.PutNode{Node: m})
}

// Must fails the test if there is an error.
func Must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// CloseLater closes c when the test ends.
func CloseLater(t *testing.T, c io.Closer) {
	t.Helper()
	t.Cleanup(func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
}
