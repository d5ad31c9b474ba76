package leader

import (
	"slices"
	"testing"

	"ringbin/node/health"
	"ringbin/node/internal/statetest"
	"ringbin/node/internal/viewtest"
	"ringbin/storage"
	"ringbin/storage/meta"
)

func TestWhichRingChangesCanWait(t *testing.T) {
	t.Parallel()
	v, st := viewtest.New(t)
	viewtest.PutMember(t, st, meta.Node{ID: "b"})
	statetest.MustRun(t, st, meta.ReplaceNode{Old: "b", New: "heir"})

	type nodes = []storage.RingNode
	member := func(id storage.NodeID) storage.RingNode { return storage.RingNode{ID: id, Capacity: 1} }
	a, b, roomy, full, heir := member("a"), member("b"), member("roomy"), member("full"), member("heir")
	demands := []health.Demand{
		{ID: "roomy", Known: true, Need: 1, Room: 1},
		{ID: "full", Known: true, Need: 1},
		{ID: "full2", Known: true, Need: 1},
		{ID: "heir", Known: true, Need: 1},
	}

	for name, c := range map[string]struct {
		asked, want                        nodes
		hadCopies, askedCopies, wantCopies int
	}{
		"a new member":             {nodes{a, b, roomy}, nodes{a, b, roomy}, 2, 2, 2},
		"a new zone":               {nodes{a, {ID: "b", Zone: "z", Capacity: 1}}, nodes{a, b}, 2, 2, 2},
		"a new capacity":           {nodes{a, {ID: "b", Capacity: 2}}, nodes{a, b}, 2, 2, 2},
		"a departure":              {nodes{a, {ID: "b"}}, nodes{a, {ID: "b"}}, 2, 1, 1},
		"a member without room":    {nodes{a, b, full}, nodes{a, b}, 2, 3, 2},
		"it takes another's place": {nodes{a, full}, nodes{a, full}, 2, 2, 2},
		"two for one place":        {nodes{a, member("full2"), full}, nodes{a, full}, 2, 2, 2},
		"one is the successor":     {nodes{a, heir, full}, nodes{a, heir}, 2, 2, 2},
		"a higher setting":         {nodes{a, b}, nodes{a, b}, 1, 2, 1},
		"a lower setting":          {nodes{a, b}, nodes{a, b}, 2, 1, 1},
		"enough members at last":   {nodes{a, b, roomy}, nodes{a, b, roomy}, 2, 3, 3},
	} {
		q := RingRequest{Current: &storage.Ring{R: c.hadCopies, Nodes: nodes{a, b}}, nodes: c.asked, copies: c.askedCopies}
		got := (&ringGuard{view: v}).reduce(q, demands)
		if !slices.Equal(got.nodes, c.want) || got.copies != c.wantCopies {
			t.Errorf("%s: %d copies on %v", name, got.copies, got.nodes)
		}
	}
}
