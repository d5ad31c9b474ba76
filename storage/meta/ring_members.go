package meta

import (
	"slices"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// cached contains the records that nearly every command and read needs. A cached value
// is immutable. A batch that changes one of the records replaces the whole value.
type cached struct {
	level      Level
	settings   Settings
	whole      bool          // the state contains every setting, so that no default of this program applies
	ring       *storage.Ring // nil before the first ring
	next       *storage.Ring // nil without a ring change
	ringStatus ringStatus
	nodes      map[storage.NodeID]Node
	draining   map[storage.NodeID]Drain
	replaced   map[storage.NodeID]storage.NodeID // a dead member -> its replacement
	counters   *counters
	handover   SiteHandover

	receiptsSince int64  // see singleReceiptsSince
	epoch         Epoch  // zero in the first epoch
	restores      uint64 // see codingRecord
	masterKeys    []MasterKey

	scopeUpgrade scopeUpgrade
}

// reloadCache replaces the cache after one of the cached records was written.
func (t *tx) reloadCache() {
	t.cache, t.cacheChanged = readCachedRecords(t, t.cache.counters, t.index), true
}

// readCachedRecords reads the records that nearly every command needs: settings, rings and members. It also
// recomputes which members count requests for rate limits. `was` is the previous assignment or nil, and
// `index` is the current log index.
func readCachedRecords(r table.Reader, was *counters, index uint64) *cached {
	c := &cached{
		nodes: map[storage.NodeID]Node{}, draining: map[storage.NodeID]Drain{}, replaced: map[storage.NodeID]storage.NodeID{},
		ring: readRing(r, singleRing), next: readRing(r, singleNextRing),
	}
	settings, ok := table.Get[Settings](r, singletonKey(singleSettings))
	c.settings, c.whole = withDefaults(settings, ok)
	c.level, _ = table.Get[Level](r, singletonKey(singleLevel))
	c.receiptsSince, _ = table.Get[int64](r, singletonKey(singleReceiptsSince))
	c.scopeUpgrade, _ = table.Get[scopeUpgrade](r, singletonKey(singleScopeUpgrade))
	c.epoch, _ = table.Get[Epoch](r, singletonKey(singleEpoch))
	c.handover, _ = table.Get[SiteHandover](r, singletonKey(singleHandover))
	coding, _ := readCodingRecord(r)
	c.restores = coding.Restores
	c.masterKeys, _ = table.Get[[]MasterKey](r, singletonKey(singleMasterKeys))
	c.ringStatus, _ = table.Get[ringStatus](r, singletonKey(singleRingStatus))
	table.Scan(r, []byte{tableNodes}, func(k, v []byte) bool {
		n := table.Decode[Node](k, v)
		c.nodes[n.ID] = n
		return true
	})
	c.readLeavingMembers(r)
	c.counters = c.assignRateCounters(was, index)
	return c
}

func readRing(r table.Reader, name string) *storage.Ring {
	if ring, ok := table.Get[storage.Ring](r, singletonKey(name)); ok {
		return &ring
	}
	return nil
}

func nodeKey(id storage.NodeID) []byte { return key(tableNodes).str(string(id)) }

// PutNode adds a member to the address book, the replicated list of the cluster's
// nodes, or changes its record there. Applying it returns a [Node].
type PutNode struct {
	Node Node `cbor:"1,keyasint"`
}

func (t *tx) putNode(_ Header, c PutNode) Node {
	n := c.Node
	refuseInvalidIf(n.ID == "" || n.Incarnation == 0, "id", "a node has an id and an incarnation")
	refuseIf(table.Has(t, key(tableRemoved).str(string(n.ID))), storage.KindForbidden, errcode.NodeRemoved)
	old, known := t.cache.nodes[n.ID]
	refuseIf(!known && n.Level < t.level(), storage.KindForbidden, errcode.OldVersion)
	refuseIf(known && n.Incarnation < old.Incarnation, storage.KindConflict, "incarnation_reused")
	if known && n == old {
		return n
	}
	if t.level() >= Level4 && known && n.Capacity == 0 {
		refuseIf(t.cache.isNeededForReplicas(n.ID), storage.KindConflict, errcode.NeededForCopies)
	}
	table.Put(t, nodeKey(n.ID), n)
	if !known {
		t.appendActivity(Activity{Kind: ActivityJoined, Subject: n.Name})
	}
	if !known || n.Incarnation != old.Incarnation || n.Zone != old.Zone || n.Capacity != old.Capacity {
		t.releaseRing()
	}
	t.reloadCache()
	return n
}

// countOtherStorageNodes returns how many members other than the given ones store content and are to stay.
func (c *cached) countOtherStorageNodes(ids ...storage.NodeID) int {
	storing := 0
	for _, n := range c.nodes {
		_, leaves := c.draining[n.ID]
		_, dead := c.replaced[n.ID]
		if !slices.Contains(ids, n.ID) && n.Capacity > 0 && !leaves && !dead {
			storing++
		}
	}
	return storing
}

func (c *cached) isNeededForReplicas(id storage.NodeID) bool {
	return c.nodes[id].Capacity > 0 && c.countOtherStorageNodes(id) < c.settings.Copies
}

// CountOtherStorageNodes returns how many members other than `id` store content and are to stay.
func (f *FSM) CountOtherStorageNodes(ids ...storage.NodeID) int {
	return f.state.Load().countOtherStorageNodes(ids...)
}

// IsNeededForReplicas reports whether content would have fewer copies if a member stopped storing any.
func (f *FSM) IsNeededForReplicas(id storage.NodeID) bool {
	return f.state.Load().isNeededForReplicas(id)
}

// RemoveNode removes a node from the replicated list of cluster members. Its id can never join again (invariant I15).
// Applying it returns nothing.
type RemoveNode struct {
	ID storage.NodeID `cbor:"1,keyasint"`
}

func (t *tx) removeNode(_ Header, c RemoveNode) none {
	n, known := t.cache.nodes[c.ID]
	refuseMissingIf(!known)
	t.appendActivity(Activity{Kind: ActivityRemoved, Subject: n.Name})
	t.Del(nodeKey(c.ID))
	table.Put(t, key(tableRemoved).str(string(c.ID)), t.now.Date)
	t.clearLeavingState(c.ID)
	t.releaseRing()
	t.reloadCache()
	return none{}
}

func assignIfSet[T any](at, v *T) {
	if v != nil {
		*at = *v
	}
}
