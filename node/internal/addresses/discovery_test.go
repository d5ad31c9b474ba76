package addresses

import (
	"slices"
	"testing"

	"ringbin/cluster"
)

// TestNext checks that a joining node asks the members in turn.
func TestNext(t *testing.T) {
	t.Parallel()
	a := newDiscovery()
	m := cluster.JoinableCluster{Via: "a:1", ClusterID: "one"}
	if got := a.nextJoinAddress(m); got != "a:1" {
		t.Errorf("nobody else is known: %s", got)
	}
	for addr, id := range map[string]string{"a:1": "one", "b:1": "other", "c:1": "one", "d:1": "", "e:1": "one"} {
		a.recordCluster(addr, id)
	}
	for _, want := range []string{"c:1", "e:1", "a:1", "c:1"} {
		if m.Via = a.nextJoinAddress(m); m.Via != want {
			t.Errorf("%s, want %s", m.Via, want)
		}
	}
	if same, foreign := a.classifyJoinClusters("one"); !same || !slices.Equal(foreign, []string{"b:1"}) || !a.hasUnjoinedNode() {
		t.Errorf("same %t, foreign %v, blank %t", same, foreign, a.hasUnjoinedNode())
	}
	a.forgetCluster("d:1")
	if a.hasUnjoinedNode() {
		t.Error("a forgotten address still counts")
	}
}

// TestKeep checks that a cluster no longer counts once --join does not lead to it.
func TestKeep(t *testing.T) {
	t.Parallel()
	a := newDiscovery()
	a.recordCluster("10.0.0.1:1", "own")
	a.recordCluster("10.0.0.2:1", "other")
	a.pruneClusters(func(addr string) bool { return addr == "10.0.0.1:1" })
	if same, foreign := a.classifyJoinClusters("own"); !same || len(foreign) > 0 {
		t.Errorf("same %t, foreign %v", same, foreign)
	}
}
