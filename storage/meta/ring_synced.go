package meta

import (
	"slices"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// This is the rule for ring changes that [PartitionsSynced] has replaced. No release proposes its command, but all of
// them apply it, so the log of a cluster that was founded before 0.1.0 may contain it.

// RingSynced reports that a node has copied all content that the next placement ring assigns to it. When all nodes of
// that ring have reported, the ring becomes current. Applying it returns nothing.
type RingSynced struct {
	Node        storage.NodeID `cbor:"1,keyasint"`
	Incarnation uint64         `cbor:"2,keyasint"`
	Version     uint64         `cbor:"3,keyasint"`
}

// syncedRecord tracks a change of the hash ring. It lists the nodes that have finished copying the
// content that the new ring assigns to them.
type syncedRecord struct {
	Version uint64           `cbor:"1,keyasint"`
	Nodes   []storage.NodeID `cbor:"2,keyasint"` // sorted
}

// recordRingSynced records a node's report that it has copied all content that the next placement ring assigns to
// it. When all nodes have reported, that ring becomes current.
func (t *tx) recordRingSynced(_ Header, c RingSynced) none {
	next := t.cache.next
	refuseIf(next == nil || next.Version != c.Version, storage.KindConflict, errcode.RingChanged)
	if n, ok := next.Node(c.Node); !ok || n.Incarnation != c.Incarnation {
		refuse(storage.KindConflict, errcode.RingNamesStranger, nil)
	}
	synced, _ := table.Get[syncedRecord](t, singletonKey(singleSynced))
	if synced.Version != c.Version {
		synced = syncedRecord{Version: c.Version}
	}
	if i, there := slices.BinarySearch(synced.Nodes, c.Node); !there {
		synced.Nodes = slices.Insert(synced.Nodes, i, c.Node)
	}
	if len(synced.Nodes) < len(next.Nodes) {
		table.Put(t, singletonKey(singleSynced), synced)
		return none{}
	}
	t.finishRingChange(next)
	t.reloadCache()
	return none{}
}
