package node

import (
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"

	"ringbin/testcluster/testenv"
)

func TestRestartKeepsANumberedNameSilently(t *testing.T) {
	t.Parallel()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil || l.Close() != nil {
		t.Fatal("no free port", err)
	}
	numbered := defaultName(l.Addr().String()) + "-2"
	n, err := Open(t.Context(), Config{
		DataDir: t.TempDir(), Name: numbered, HTTP: "127.0.0.1:0", RPC: l.Addr().String(), Gossip: "127.0.0.1:0", FreeFloorBytes: -1,
		RaftMultiplier: testenv.RaftMultiplierFor(1),
	}, func(*Service) Handlers { return Handlers{Public: http.NotFoundHandler()} })
	if err != nil {
		t.Fatal(err)
	}
	defer closeSoon(t, n)
	if err := n.WaitReady(t.Context()); err != nil {
		t.Fatal(err)
	}
	// This is the node's state after a restart without --name.
	var log strings.Builder
	restarted := newMembership(membershipOptions{
		localView: &localView{logger: slog.New(slog.NewTextHandler(&log, nil)), dir: n.dir, fsm: n.fsm}, addresses: n.addresses,
	})
	restarted.resolveNameConflict()
	if restarted.nodeName() != numbered || log.Len() > 0 {
		t.Errorf("the name is %s, want %s without a log line: %s", restarted.nodeName(), numbered, &log)
	}
}
