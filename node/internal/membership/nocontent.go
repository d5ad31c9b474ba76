package membership

import (
	"context"
	"fmt"

	"ringbin/node/internal/localview"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// Capacity returns the capacity for this node's member record, which is 0 with Config.NoContent. A member that
// stores content keeps its capacity until the metadata checks that enough copies remain.
func (ms *Member) Capacity() uint64 {
	switch {
	case !ms.cfg.NoContent:
		return ms.cfg.Capacity
	case !ms.view.ProtectsReplicas():
		listed, _ := ms.view.FSM.Node(ms.view.SelfID())
		return listed.Capacity
	}
	return 0
}

// stopBecauseReplicasNeeded stops a member that was restarted with Config.NoContent although the cluster needs its
// copies.
func (ms *Member) stopBecauseReplicasNeeded() {
	ms.faults.RecordFatal("the cluster needs its replicas", &storage.Error{
		Op: "membership.stopBecauseReplicasNeeded", Kind: storage.KindConflict, Field: "no-content",
		Text: TooFewStorageNodesMessage(ms.view.FSM, ms.view.SelfID()),
	})
}

// checkShardsNotNeeded stops a member that was restarted with Config.NoContent, and returns an error, if the other nodes
// could not protect the coded content.
func (ms *Member) checkShardsNotNeeded(ctx context.Context) error {
	if !ms.cfg.NoContent || ms.Capacity() > 0 {
		return nil
	}
	if err := ms.reads.CatchUp(ctx); err != nil { // content may have been coded while this node was down
		return err
	}
	if listed, _ := ms.view.FSM.Node(ms.view.SelfID()); listed.Capacity == 0 {
		return nil
	}

	if text := ShardsNeededMessage(ms.view, ms.view.SelfID()); text != "" {
		err := &storage.Error{
			Op:    "membership.checkShardsNotNeeded",
			Kind:  storage.KindConflict,
			Field: "no-content",
			Text:  text,
		}
		ms.faults.RecordFatal("the cluster needs its shards", err)
		return err
	}

	if coding := ms.view.Coding(nil); len(coding.Schemes()) > 0 {
		planned, err := coding.PlanRing(ms.view.StorageNodesWithout(ms.view.SelfID()), ms.view.FSM.Settings().Copies)
		if err != nil {
			return err
		}
		for _, warning := range coding.DescribeLowerTolerance(planned) {
			ms.view.Logger.Warn("coded content will survive fewer failures without this node's shards", "effect", warning)
		}
	}
	return nil
}

// ShardsNeededMessage explains why coded content keeps a node with Config.NoContent from taking the place of the member
// `id`. It returns "" if it does not.
func ShardsNeededMessage(v *localview.View, id storage.NodeID) string {
	text := v.Coding(nil).DescribeUnprotected(v.StorageNodesWithout(id))
	if m, _ := v.FSM.Node(id); text == "" || m.Capacity == 0 {
		return ""
	}
	return "no-content: " + text + ". Until then, start this node without --no-content"
}

// TooFewStorageNodesMessage explains why a node with Config.NoContent can't take the place of the member `id`.
func TooFewStorageNodesMessage(fsm *meta.FSM, id storage.NodeID) string {
	return fmt.Sprintf("no-content: the setting copies is %d, "+
		"and the number of nodes that store content would fall to %d: "+
		"start this node without --no-content, then add a node or lower the setting",
		fsm.Settings().Copies, fsm.CountOtherStorageNodes(id))
}
