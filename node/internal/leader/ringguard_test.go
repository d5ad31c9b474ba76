package leader

import (
	"testing"

	"ringbin/cluster/layout"
	"ringbin/node/health"
	"ringbin/node/internal/statetest"
	"ringbin/node/internal/viewtest"
	"ringbin/storage"
	"ringbin/storage/meta"
)

func TestWhichRingChangesAreUrgent(t *testing.T) {
	t.Parallel()
	a := storage.RingNode{ID: "a", Incarnation: 1, Capacity: 1}
	b := storage.RingNode{ID: "b", Incarnation: 1, Capacity: 1}
	wiped := storage.RingNode{ID: "b", Incarnation: 2, Capacity: 1}
	idle := storage.RingNode{ID: "c", Incarnation: 1}
	cur, err := layout.ComputeRing(nil, []storage.RingNode{a, b, idle}, 2)
	viewtest.Must(t, err)

	for name, c := range map[string]struct {
		nodes []storage.RingNode
		drain meta.DrainNode
		want  bool
	}{
		"nothing has failed":               {nodes: []storage.RingNode{a, b, idle}},
		"an owner is gone":                 {nodes: []storage.RingNode{a, idle}, want: true},
		"a member without content is gone": {nodes: []storage.RingNode{a, b}},
		"an owner has lost its blobs":      {nodes: []storage.RingNode{a, wiped, idle}, want: true},
		"an owner leaves":                  {nodes: cur.Nodes, drain: meta.DrainNode{Drain: true}},
		"an owner is forced to leave":      {nodes: cur.Nodes, drain: meta.DrainNode{Drain: true, Force: true}, want: true},
	} {
		v, st := viewtest.New(t)
		viewtest.PutMember(t, st, meta.Node{ID: a.ID})
		viewtest.PutMember(t, st, meta.Node{ID: b.ID})
		c.drain.ID = b.ID
		statetest.MustRun(t, st, c.drain)
		if got := (&ringGuard{view: v}).isUrgent(RingRequest{Current: &cur, nodes: c.nodes}); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestWhichRingsAreHeld(t *testing.T) {
	t.Parallel()
	p := newTestParts(t)
	a := storage.RingNode{ID: "a", Zone: "a", Capacity: 1}
	b := storage.RingNode{ID: "b", Zone: "b", Capacity: 1}
	third := storage.RingNode{ID: "c", Zone: "c", Capacity: 1}
	merged := storage.RingNode{ID: "c", Zone: "b", Capacity: 1}
	cur, err := RingRequest{nodes: []storage.RingNode{a, b, third}, copies: 2, parity: 2}.Compute()
	viewtest.Must(t, err)

	for name, c := range map[string]struct {
		nodes   []storage.RingNode
		uncoded bool
		want    bool
	}{
		"a harmless change":                {nodes: []storage.RingNode{a, b, {ID: "c", Zone: "d", Capacity: 1}}},
		"two zones merge":                  {nodes: []storage.RingNode{a, b, merged}, want: true},
		"they merge, but nothing is coded": {nodes: []storage.RingNode{a, b, merged}, uncoded: true},
		"the third zone leaves":            {nodes: []storage.RingNode{a, b, {ID: "c", Zone: "c"}}, want: true},
		"the third zone has failed":        {nodes: []storage.RingNode{a, b}},
	} {
		coding := health.Coding{Ring: cur}
		if !c.uncoded {
			coding.Content.With42.Contents = 1
		}
		g := &ringGuard{view: p.View}
		q := RingRequest{Current: cur, nodes: c.nodes, copies: 2, parity: 2}
		_, err := g.wanted.update(q)
		viewtest.Must(t, err)

		verdict, err := g.chooseRing(q, coding)
		viewtest.Must(t, err)
		if (verdict.held != "") != c.want || (verdict.ring == nil) != c.want {
			t.Errorf("%s: held for %q, has a ring %t", name, verdict.held, verdict.ring != nil)
		}
	}
}
