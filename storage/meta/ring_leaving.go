package meta

import (
	"maps"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// Drain records that a member is leaving the cluster.
type Drain struct {
	Since int64 `cbor:"1,keyasint"`           // date in Unix milliseconds when the member began to leave
	Force bool  `cbor:"2,keyasint,omitempty"` // leave even while other members do not answer
}

func drainKey(id storage.NodeID) []byte { return key(tableDraining).str(string(id)) }

func replaceKey(id storage.NodeID) []byte { return key(tableReplacing).str(string(id)) }

// readLeavingMembers reads which members are leaving or being replaced.
func (c *cached) readLeavingMembers(r table.Reader) {
	table.Scan(r, []byte{tableDraining}, func(k, v []byte) bool {
		c.draining[storage.NodeID(k[1:len(k)-1])] = table.Decode[Drain](k, v)
		return true
	})
	table.Scan(r, []byte{tableReplacing}, func(k, v []byte) bool {
		c.replaced[storage.NodeID(k[1:len(k)-1])] = storage.NodeID(v)
		return true
	})
}

// DrainNode records that a member is leaving the cluster, or that it stays after all.
// Rings that are computed later give a leaving member no partitions. Applying it
// returns nothing.
type DrainNode struct {
	ID    storage.NodeID `cbor:"1,keyasint"`
	Drain bool           `cbor:"2,keyasint"`
	Force bool           `cbor:"3,keyasint"` // leave even while other members do not answer
}

// drainNode records that a member is leaving the cluster, or that it stays after all.
// At least one member must stay.
func (t *tx) drainNode(_ Header, c DrainNode) none {
	_, known := t.cache.nodes[c.ID]
	refuseMissingIf(!known)
	old, marked := t.cache.draining[c.ID]
	switch {
	case !c.Drain && !marked:
		return none{}
	case !c.Drain:
		t.Del(drainKey(c.ID))
	default:
		stay := 0
		for id := range t.cache.nodes {
			if _, leaves := t.cache.draining[id]; !leaves && id != c.ID {
				stay++
			}
		}
		refuseIf(stay == 0, storage.KindConflict, errcode.LastNode)
		d := Drain{Since: t.now.Date, Force: c.Force || old.Force}
		if marked {
			d.Since = old.Since
		}
		table.Put(t, drainKey(c.ID), d)
	}
	t.releaseRing()
	t.reloadCache()
	return none{}
}

// ReplaceNode records that a member replaces a dead one of the same name. With Cancel
// it deletes that record, because the old member is not dead. Applying it returns
// nothing.
type ReplaceNode struct {
	Old    storage.NodeID `cbor:"1,keyasint"`
	New    storage.NodeID `cbor:"2,keyasint"`
	Cancel bool           `cbor:"3,keyasint"`
}

// replaceNode records the replacement of a dead member. The command may be applied before the new node
// joins, so that no ring ever contains both the dead and the new node. The dead node stays a member
// until the leader removes it, but new rings place no content on it.
func (t *tx) replaceNode(_ Header, c ReplaceNode) none {
	if c.Cancel {
		if by, noted := t.cache.replaced[c.Old]; !noted || by != c.New {
			refuseMissingIf(true)
		}
		t.Del(replaceKey(c.Old))
		t.reloadCache()
		return none{}
	}
	dead, known := t.cache.nodes[c.Old]
	replacement, also := t.cache.nodes[c.New]
	switch {
	case !known:
		refuseMissingIf(true)
	case c.Old == c.New || also && dead.Name != replacement.Name:
		refuse(storage.KindConflict, "other_name", nil)
	}
	t.Set(replaceKey(c.Old), []byte(c.New))
	t.releaseRing()
	t.reloadCache()
	return none{}
}

// clearLeavingState cleans up after a member was removed. It deletes any record that the member was leaving, was being
// replaced, or was replacing another member.
func (t *tx) clearLeavingState(id storage.NodeID) {
	t.Del(drainKey(id))
	t.Del(replaceKey(id))
	for old, by := range t.cache.replaced {
		if by == id { // the order in which the map is read does not affect the state
			t.Del(replaceKey(old))
		}
	}
}

// DrainingNodes returns the members that are leaving. The caller must not change the
// map.
func (f *FSM) DrainingNodes() map[storage.NodeID]Drain { return f.state.Load().draining }

// Replacements returns the dead members, each with the id of its replacement.
func (f *FSM) Replacements() map[storage.NodeID]storage.NodeID {
	return maps.Clone(f.state.Load().replaced)
}

// WasRemoved reports whether a node was removed for ever.
func (f *FSM) WasRemoved(id storage.NodeID) (bool, error) {
	removed := false
	err := f.view("WasRemoved", func(r table.Reader) {
		_, ok := table.Get[int64](r, key(tableRemoved).str(string(id)))
		removed = ok
	})
	return removed, err
}
