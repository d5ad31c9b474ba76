package localview

import "ringbin/storage"

// Placement lets the replicator look up the hash rings, and which members seem alive.
type Placement struct{ view *View }

// Placement returns the part of the view that the replicator needs.
func (v *View) Placement() Placement { return Placement{v} }

// Rings returns the current ring, and the next one during a rebalance.
func (p Placement) Rings() (cur, next *storage.Ring) { return p.view.FSM.Ring() }

// Members returns the ids of all members.
func (p Placement) Members() (ids []storage.NodeID) {
	for _, m := range p.view.FSM.Nodes() {
		ids = append(ids, m.ID)
	}
	return ids
}

// Alive reports whether a member seems alive. Until gossip has started, all do.
func (p Placement) Alive(id storage.NodeID) bool {
	g := p.view.Gossip()
	return g == nil || g.IsAlive(id)
}

// WasRemoved is [View.WasRemoved].
func (p Placement) WasRemoved(id storage.NodeID) bool { return p.view.WasRemoved(id) }

// SortAliveFirst puts members that seem alive first, and among them those in this node's zone. It drops none,
// since gossip can be wrong.
func (p Placement) SortAliveFirst(ids []storage.NodeID) []storage.NodeID {
	self, _ := p.view.FSM.Node(p.view.SelfID())
	near := make([]storage.NodeID, 0, len(ids))
	var far, down []storage.NodeID
	for _, id := range ids {
		m, _ := p.view.FSM.Node(id)
		switch {
		case !p.Alive(id):
			down = append(down, id)
		case self.Zone == "" || m.Zone == self.Zone:
			near = append(near, id)
		default:
			far = append(far, id)
		}
	}

	near = append(near, far...)
	return append(near, down...)
}
