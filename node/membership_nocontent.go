package node

import (
	"context"
	"fmt"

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

// checkShardsNotNeeded stops a member that was restarted with Config.NoContent, and returns an error, if the other nodes
// could not protect the coded content.
func (ms *membership) checkShardsNotNeeded(ctx context.Context) error {
	if !ms.cfg.NoContent || ms.capacity() > 0 {
		return nil
	}
	if err := ms.reads.catchUp(ctx); err != nil { // content may have been coded while this node was down
		return err
	}
	if listed, _ := ms.fsm.Node(ms.selfID()); listed.Capacity == 0 {
		return nil
	}
	if text := shardsNeededMessage(ms.localView, ms.selfID()); text != "" {
		err := &storage.Error{Op: "node.checkShardsNotNeeded", Kind: storage.KindConflict, Field: "no-content", Text: text}
		ms.faults.recordFatal("the cluster needs its shards", err)
		return err
	}
	if coding := ms.coding(nil); len(coding.Schemes()) > 0 {
		planned, err := coding.PlanRing(ms.storageNodesWithout(ms.selfID()), ms.fsm.Settings().Copies)
		if err != nil {
			return err
		}
		for _, warning := range coding.DescribeLowerTolerance(planned) {
			ms.logger.Warn("coded content will survive fewer failures without this node's shards", "effect", warning)
		}
	}
	return nil
}

// shardsNeededMessage explains why coded content keeps a node with Config.NoContent from taking the place of the member
// `id`. It returns "" if it does not.
func shardsNeededMessage(v *localView, id storage.NodeID) string {
	text := v.coding(nil).DescribeUnprotected(v.storageNodesWithout(id))
	if m, _ := v.fsm.Node(id); text == "" || m.Capacity == 0 {
		return ""
	}
	return "no-content: " + text + ". Until then, start this node without --no-content"
}

// tooFewStorageNodesMessage explains why a node with Config.NoContent can't take the place of the member `id`.
func tooFewStorageNodesMessage(fsm *meta.FSM, id storage.NodeID) string {
	return fmt.Sprintf("no-content: the setting copies is %d, and the number of nodes that store content would fall to %d: "+
		"start this node without --no-content, then add a node or lower the setting", fsm.Settings().Copies, fsm.CountOtherStorageNodes(id))
}
