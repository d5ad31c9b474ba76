package addresses

import (
	"io"
	"math"
	"testing"

	"ringbin/cluster"
	"ringbin/node/datadir"
	"ringbin/node/health"
	"ringbin/node/httpserver"
	"ringbin/node/internal/faults"
	"ringbin/node/internal/localview"
	"ringbin/node/internal/viewtest"
	"ringbin/storage"
)

// TestAddressBookPrefersRecentAddresses checks the order in which a peer's addresses are tried.
func TestAddressBookPrefersRecentAddresses(t *testing.T) {
	t.Parallel()
	const saved, reported, confirmed = "127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3" // never dialed
	v, _ := viewtest.New(t)
	viewtest.Must(t, v.Dir.UpdateIdentity(func(id *datadir.Identity) { id.Peers = map[storage.NodeID]string{"peer": saved} }))
	ab := newTestAddressBook(t, v)
	if addr, ok := ab.Resolve("unknown"); ok {
		t.Errorf("an unknown node resolves to %s", addr)
	}
	running := cluster.HelloReply{Self: cluster.Candidate{ID: "peer"}, Run: cluster.ProcessRun{Nonce: 1, Since: 1}}
	for _, step := range []struct {
		name string
		do   func()
		want string
	}{
		{"at the start", func() {}, saved},
		{"after a report", func() { ab.hints.recordReported("peer", reported) }, reported},
		{"after a response", func() { ab.recordHello(confirmed, running) }, confirmed},
		{"after a failed dial", func() { ab.hints.recordDial("peer", confirmed, io.EOF) }, reported},
	} {
		step.do()
		if got, _ := ab.Resolve("peer"); got != step.want {
			t.Errorf("%s: %s, want %s", step.name, got, step.want)
		}
	}
}

// TestAddressBookRefusesCopy checks that a node does not start if an older process responds with its id.
func TestAddressBookRefusesCopy(t *testing.T) {
	t.Parallel()
	v, _ := viewtest.New(t)
	ab := newTestAddressBook(t, v)
	ab.recordHello("127.0.0.1:1", cluster.HelloReply{
		Self: cluster.Candidate{ID: ab.view.SelfID()}, Run: cluster.ProcessRun{Nonce: ab.discovery.nonce + 1, Since: 1},
	})
	if err := ab.MarkInConsensus(t.Context()); storage.CodeOf(err) != "data_dir_copied" {
		t.Errorf("got %v, want data_dir_copied", err)
	}
}

func TestRecoveredNodeRefusesToStartBesideRival(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		hasRemovedUs, hasPeers, wantRefusal bool
	}{
		"rival":                  {hasRemovedUs: true, wantRefusal: true},
		"former member":          {},
		"rival of a new cluster": {hasRemovedUs: true, hasPeers: true},
	} {
		v, _ := viewtest.New(t)
		viewtest.Must(t, v.Dir.UpdateIdentity(func(id *datadir.Identity) {
			id.Cluster, id.Removed = "c", []storage.NodeID{"other"}
			if c.hasPeers {
				id.Peers = map[storage.NodeID]string{"peer": "127.0.0.1:2"}
			}
		}))

		ab := newTestAddressBook(t, v)
		ab.recordHello("127.0.0.1:1", cluster.HelloReply{
			Self: cluster.Candidate{ID: "other"}, ClusterID: "c", Run: cluster.ProcessRun{Since: 1}, Removed: c.hasRemovedUs,
		})
		if err := ab.MarkInConsensus(t.Context()); (err != nil) != c.wantRefusal {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestLaterOfTwoRunningRivalsStops(t *testing.T) {
	t.Parallel()
	for rivalSince, wantStop := range map[int64]bool{1: true, math.MaxInt64: false} {
		v, _ := viewtest.New(t)
		viewtest.Must(t, v.Dir.UpdateIdentity(func(id *datadir.Identity) { id.Cluster, id.Removed = "c", []storage.NodeID{"other"} }))
		ab := newTestAddressBook(t, v)
		var fault error
		ab.faults = faults.New(v.Logger, func(err error) { fault = err })
		viewtest.Must(t, ab.MarkInConsensus(t.Context()))

		ab.recordHello("127.0.0.1:1", cluster.HelloReply{
			Self: cluster.Candidate{ID: "other"}, ClusterID: "c", Run: cluster.ProcessRun{Since: rivalSince}, Removed: true,
		})
		if (fault != nil) != wantStop {
			t.Errorf("with a rival that runs since %d: %v", rivalSince, fault)
		}
	}
}

// A node with other members keeps running beside a rival, so only its health tells the operator.
func TestRivalInJoinListIsReported(t *testing.T) {
	t.Parallel()
	v, _ := viewtest.New(t)
	addr := "127.0.0.1:1" // never dialed
	viewtest.Must(t, v.Dir.UpdateIdentity(func(id *datadir.Identity) {
		id.Cluster, id.Join, id.Removed = "c", &addr, []storage.NodeID{"other"}
		id.Peers = map[storage.NodeID]string{"peer": "127.0.0.1:2"}
	}))
	ab := newTestAddressBook(t, v, addr)

	ab.recordHello(addr, cluster.HelloReply{
		Self: cluster.Candidate{ID: "other"}, ClusterID: "c", Run: cluster.ProcessRun{Since: 1}, Removed: true,
	})
	if reason, unready := ab.WrongClusterReasons(); reason.Code != health.CodeForeignJoin || unready {
		t.Errorf("got %+v, unready %t; want %s on a ready node", reason, unready, health.CodeForeignJoin)
	}
}

// newTestAddressBook returns an address book for ports on the loopback interface.
func newTestAddressBook(t *testing.T, v *localview.View, join ...string) *Book {
	t.Helper()
	trust := viewtest.Trust(t, cluster.NewSecret())
	identity, err := trust.IssueIdentity(v.SelfID())
	viewtest.Must(t, err)
	return New(t.Context(), Options{
		View: v, Config: Config{Join: join, Network: httpserver.System{}},
		Trust: trust, Identity: identity, Listeners: viewtest.Listen(t), Faults: faults.New(v.Logger, nil),
	})
}
