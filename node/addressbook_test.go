package node

import (
	"io"
	"testing"

	"ringbin/cluster"
	"ringbin/node/datadir"
	"ringbin/storage"
)

// TestAddressBookPrefersRecentAddresses checks the order in which a peer's addresses are tried.
func TestAddressBookPrefersRecentAddresses(t *testing.T) {
	t.Parallel()
	const saved, reported, confirmed = "127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3" // never dialed
	v := newTestView(t)
	mustSucceed(t, v.dir.UpdateIdentity(func(id *datadir.Identity) { id.Peers = map[storage.NodeID]string{"peer": saved} }))
	ab := newTestAddressBook(t, v)
	if addr, ok := ab.resolve("unknown"); ok {
		t.Errorf("an unknown node resolves to %s", addr)
	}
	for _, step := range []struct {
		name string
		do   func()
		want string
	}{
		{"at the start", func() {}, saved},
		{"after a report", func() { ab.hints.recordReported("peer", reported) }, reported},
		{"after a response", func() { ab.recordHello(confirmed, cluster.HelloReply{Self: cluster.Candidate{ID: "peer"}}) }, confirmed},
		{"after a failed dial", func() { ab.hints.recordDial("peer", confirmed, io.EOF) }, reported},
	} {
		step.do()
		if got, _ := ab.resolve("peer"); got != step.want {
			t.Errorf("%s: %s, want %s", step.name, got, step.want)
		}
	}
}

// TestAddressBookRefusesCopy checks that a node does not start if an older process responds with its id.
func TestAddressBookRefusesCopy(t *testing.T) {
	t.Parallel()
	ab := newTestAddressBook(t, newTestView(t))
	ab.recordHello("127.0.0.1:1", cluster.HelloReply{
		Self: cluster.Candidate{ID: ab.selfID()}, Run: cluster.ProcessRun{Nonce: ab.discovery.nonce + 1, Since: 1},
	})
	if err := ab.markInConsensus(t.Context()); storage.CodeOf(err) != "data_dir_copied" {
		t.Errorf("got %v, want data_dir_copied", err)
	}
}
