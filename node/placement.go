package node

import "ringbin/storage"

// placement lets the replicator look up the hash rings, and which members seem alive.
type placement struct{ view *localView }

// placement returns the part of the view that the replicator needs.
func (v *localView) placement() placement { return placement{v} }

func (p placement) Rings() (cur, next *storage.Ring) { return p.view.fsm.Ring() }

func (p placement) Members() (ids []storage.NodeID) {
	for _, m := range p.view.fsm.Nodes() {
		ids = append(ids, m.ID)
	}
	return ids
}

func (p placement) Alive(id storage.NodeID) bool {
	g := p.view.gossip()
	return g == nil || g.IsAlive(id)
}

func (p placement) WasRemoved(id storage.NodeID) bool { return p.view.wasRemoved(id) }

// SortAliveFirst puts members that seem alive first, and among them those in this node's zone. It drops none,
// since gossip can be wrong.
func (p placement) SortAliveFirst(ids []storage.NodeID) []storage.NodeID {
	self, _ := p.view.fsm.Node(p.view.selfID())
	near := make([]storage.NodeID, 0, len(ids))
	var far, down []storage.NodeID
	for _, id := range ids {
		switch m, _ := p.view.fsm.Node(id); {
		case !p.Alive(id):
			down = append(down, id)
		case self.Zone == "" || m.Zone == self.Zone:
			near = append(near, id)
		default:
			far = append(far, id)
		}
	}
	return append(append(near, far...), down...)
}
