//go:build !quick

package testcluster_test

import (
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"ringbin/node/service/operations"
	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
)

// TestCloneOfProcesses starts three nodes with the same host name and ports, each
// on its own address. One is killed, a fourth node joins, and the killed node
// comes back. It must still have its place.
func TestCloneOfProcesses(t *testing.T) {
	testenv.Long(t)
	runBesideOthers(t)
	bin := processes.Build(t)
	_, port, err := net.SplitHostPort(testenv.FreeAddr(t))
	if err != nil {
		t.Fatal(err)
	}
	at := func(i int) string { return net.JoinHostPort(fmt.Sprintf("127.0.0.%d", i+1), port) }
	join := strings.Join([]string{at(0), at(1), at(2)}, ",")
	p := processes.Start(t, bin, 3, processes.Options{
		Args: func(i int) []string { return []string{"--name", "", "--rpc", at(i), "--join", join} },
	})
	key := p.Account(1000)
	if _, err := p.PutUntil(t.Context(), 0, key, content(1, 3000), 30); err != nil {
		t.Fatal(err)
	}
	members := func() map[string]operations.MemberStatus {
		s, err := p.Status(0)
		if err != nil {
			return nil
		}
		byName := map[string]operations.MemberStatus{}
		for _, m := range s.Nodes {
			byName[m.Name] = m
		}
		return byName
	}
	p.WaitFor("three names", func() bool { return len(members()) == 3 })
	before := statusOf(t, p, at(1))
	p.Kill(1)
	fourth := p.Add(0, "--rpc", at(3))
	p.WaitFor("a fourth member", func() bool { return len(members()) == 4 && p.Ready(fourth) })
	// The newcomer took the place within 20 s when only names identified members.
	// This must not happen, so there is no condition to wait for.
	for end := time.Now().Add(20 * time.Second); time.Now().Before(end); time.Sleep(time.Second) {
		if now := members(); now != nil && now[before.Name].ID != before.ID {
			t.Fatalf("%s lost its place while it was down: %+v", before.ID, now)
		}
	}
	if m := members()[before.Name]; m.Alive || m.SilentSince == nil || !strings.Contains(m.Replace, "--replace "+m.Name+" ") {
		t.Errorf("the status does not say how to replace a dead member: %+v", m)
	}
	p.Start(1)
	p.WaitFor("the old member", func() bool { return p.Ready(1) && members()[before.Name].Alive })
	if after := statusOf(t, p, at(1)); after.ID != before.ID || len(members()) != 4 {
		t.Errorf("%+v came back as %+v", before, after)
	}
}

// statusOf returns the member with the given RPC address.
func statusOf(t *testing.T, p *processes.Cluster, rpc string) operations.MemberStatus {
	t.Helper()
	s, err := p.Status(0)
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range s.Nodes {
		if m.RPC == rpc {
			return m
		}
	}
	t.Fatalf("no member at %s: %+v", rpc, s.Nodes)
	return operations.MemberStatus{}
}
