package meta

import (
	"maps"
	"slices"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// NewEpoch turns restored metadata, or that of a cluster which has lost its majority, into a cluster whose only member
// is Node. All other members are removed permanently (invariant I15). Ring must place all content on Node, and becomes
// current at once. Applying it returns an [Epoch].
//
// The operator writes this command into the Raft log of a stopped node, because no majority exists to vote on it.
type NewEpoch struct {
	Node Node         `cbor:"1,keyasint"`
	Ring storage.Ring `cbor:"2,keyasint"`
	// Reason is a human-readable explanation of what the operator did to recover the cluster, and why.
	Reason string `cbor:"3,keyasint"`
	// Others lists additional nodes to ban from the cluster permanently, which are not in the stored list of members.
	Others []storage.NodeID `cbor:"4,keyasint,omitempty"`
	// Former is the id of the cluster that the state came from, if the state is used to start a new
	// cluster, which is a restore. All content then has replicas as its form. Otherwise Former is empty.
	Former string `cbor:"5,keyasint,omitempty"`
	// Planned is set if Former has completed a [SiteHandover] to the new cluster, which therefore is no test copy and
	// has all of its writes. From Level7 on.
	Planned bool `cbor:"6,keyasint,omitempty"`
}

// Epoch is the period between two disaster recoveries of the cluster ([NewEpoch] commands). Within an epoch, a majority
// of the members has agreed to each change. The first epoch has number 0 and no stored record.
type Epoch struct {
	Number uint64         `cbor:"1,keyasint" json:"number"`
	Index  uint64         `cbor:"2,keyasint" json:"index"` // log index of the entry that began it
	Time   int64          `cbor:"3,keyasint" json:"time"`  // running time when the epoch began
	Node   storage.NodeID `cbor:"4,keyasint" json:"node"`  // the only member at its beginning
	Reason string         `cbor:"5,keyasint" json:"reason"`
	// FormerClusters lists the ids of the clusters from which this metadata was restored, newest first. They are needed
	// to decrypt secrets that were encrypted under those ids.
	FormerClusters []string `cbor:"6,keyasint,omitempty" json:"-"`

	// Floor and EventOffset are set by [FenceEpoch], and are 0 until then. Every number that clients get in this epoch
	// is greater than Floor. EventOffset is added to the log index in the sequencer of each new [Event].
	Floor       int64  `cbor:"7,keyasint,omitempty" json:"-"`
	EventOffset uint64 `cbor:"8,keyasint,omitempty" json:"-"`

	// HandedOverBy is the beginning of FormerClusters from which only planned switches lead here. From Level7 on.
	HandedOverBy []string `cbor:"9,keyasint,omitempty" json:"-"`
}

const singleEpoch = "epoch"

// Limits of a NewEpoch.
const (
	epochReasonMax = 1000 // bytes
	epochOthersMax = 1000
	formerBytesMax = 256
	formersMax     = 16 // number of former cluster ids that are kept; older ones are dropped
)

func (t *tx) newEpoch(_ Header, c NewEpoch) Epoch {
	t.checkEpoch(c)
	t.endUnfinishedResumables()
	if c.Former != "" {
		t.resetForms()
	}
	t.requireShardPlaces(&c.Ring)
	// Sort by id: the state must not depend on the order of a map.
	others := slices.AppendSeq(slices.Clone(c.Others), maps.Keys(t.cache.nodes))
	slices.Sort(others)
	others = slices.DeleteFunc(slices.Compact(others), func(id storage.NodeID) bool { return id == c.Node.ID })
	for _, id := range others {
		t.Del(nodeKey(id))
		table.Put(t, key(tableRemoved).str(string(id)), t.now.Date)
	}
	t.pruneRingChanges()
	table.Put(t, nodeKey(c.Node.ID), c.Node)
	table.Put(t, singletonKey(singleRing), c.Ring)
	was, _ := table.Get[Epoch](t, singletonKey(singleEpoch))
	e := Epoch{
		Number: was.Number + 1, Index: t.index, Time: t.now.Running, Node: c.Node.ID, Reason: c.Reason,
		FormerClusters: was.FormerClusters, Floor: was.Floor, EventOffset: was.EventOffset, HandedOverBy: was.HandedOverBy,
	}
	if c.Former != "" {
		t.Del(singletonKey(singleHandover))
		e.FormerClusters = prependCluster(c.Former, was.FormerClusters)
		e.HandedOverBy = nil
		if c.Planned {
			e.HandedOverBy = prependCluster(c.Former, was.HandedOverBy)
		}
	}
	table.Put(t, singletonKey(singleEpoch), e)
	t.reloadCache()
	return e
}

func prependCluster(id string, older []string) []string {
	kept := min(len(older), formersMax-1)
	return append([]string{id}, older[:kept]...)
}

// pruneRingChanges removes the records of ring changes, and of former members that were
// leaving or being replaced.
func (t *tx) pruneRingChanges() {
	var gone [][]byte
	for _, letter := range []byte{tableSynced, tableDraining, tableReplacing} {
		table.Scan(t, []byte{letter}, func(k, _ []byte) bool {
			gone = append(gone, append([]byte(nil), k...))
			return true
		})
	}
	for _, name := range []string{singleNextRing, singleSynced, singleRingStatus} {
		gone = append(gone, singletonKey(name))
	}
	for _, k := range gone {
		t.Del(k)
	}
}

func (t *tx) checkEpoch(c NewEpoch) {
	refuseInvalidIf(c.Node.ID == "" || c.Node.Incarnation == 0 || len(c.Reason) > epochReasonMax || len(c.Others) > epochOthersMax || len(c.Former) > formerBytesMax, "node", "a node has an id and an incarnation, a reason at most 1000 bytes")
	refuseIf(table.Has(t, key(tableRemoved).str(string(c.Node.ID))), storage.KindForbidden, errcode.NodeRemoved)
	newest := uint64(0)
	for _, r := range []*storage.Ring{t.cache.ring, t.cache.next} {
		if r != nil {
			newest = max(newest, r.Version)
		}
	}
	refuseIf(c.Ring.Version <= newest, storage.KindConflict, errcode.RingChanged)
	checkRing(c.Ring)
	n := c.Ring.Nodes
	refuseIf(len(n) != 1 || n[0].ID != c.Node.ID || n[0].Incarnation != c.Node.Incarnation, storage.KindConflict, errcode.RingNamesStranger)
}

// Epoch returns the current epoch, the period since the cluster's last disaster recovery ([NewEpoch]).
func (f *FSM) Epoch() (e Epoch, err error) {
	e, _, err = readCached(f, "Epoch", &f.records.epoch, struct{}{}, func(r table.Reader) (Epoch, bool) {
		e, _ := table.Get[Epoch](r, singletonKey(singleEpoch))
		return e, true // the zero value is cached, too
	})
	return e, err
}

// RemovedNodes returns the nodes that were removed for ever, by id.
func (f *FSM) RemovedNodes() (ids []storage.NodeID, err error) {
	err = f.view("RemovedNodes", func(r table.Reader) {
		table.Scan(r, []byte{tableRemoved}, func(k, _ []byte) bool {
			ids = append(ids, storage.NodeID(k[1:len(k)-1]))
			return true
		})
	})
	return ids, err
}
