package node

import (
	"fmt"
	"slices"

	"ringbin/storage"
	"ringbin/storage/meta"
)

// capacity returns the capacity for this node's member record, which is 0 with Config.NoContent. A member that
// stores content keeps its capacity below Level4, where the metadata would not check that enough copies remain.
func (ms *membership) capacity() uint64 {
	switch {
	case !ms.cfg.NoContent:
		return ms.cfg.Capacity
	case ms.fsm.Level() < meta.Level4:
		listed, _ := ms.fsm.Node(ms.selfID())
		return listed.Capacity
	}
	return 0
}

// stopBecauseReplicasNeeded stops a member that was restarted with Config.NoContent although the cluster needs its
// copies.
func (ms *membership) stopBecauseReplicasNeeded() {
	ms.faults.recordFatal("the cluster needs its replicas", &storage.Error{
		Op: "node.stopBecauseReplicasNeeded", Kind: storage.KindConflict, Field: "no-content",
		Text: tooFewStorageNodesMessage(ms.fsm, ms.selfID()),
	})
}

// tooFewStorageNodesMessage explains why a node with Config.NoContent can't take the place of the member `id`.
func tooFewStorageNodesMessage(fsm *meta.FSM, id storage.NodeID) string {
	return fmt.Sprintf("no-content: the setting copies is %d, and the number of nodes that store content would fall to %d: "+
		"start this node without --no-content, then add a node or lower the setting", fsm.Settings().Copies, fsm.CountOtherStorageNodes(id))
}

// noMemberStoresContent reports whether there are members, and none of them stores content.
func (v *localView) noMemberStoresContent() bool {
	members := v.fsm.Nodes()
	return len(members) > 0 && !slices.ContainsFunc(members, func(m meta.Node) bool { return m.Capacity > 0 })
}
