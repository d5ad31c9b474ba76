package membermanager

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"ringbin/cluster"
	"ringbin/cluster/peer"
	"ringbin/node/health"
	"ringbin/node/internal/consensus"
	"ringbin/node/internal/propose"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// CommitLevel commits a higher feature level in the given Raft term. `asked` lists the members that confirmed
// in that term that they support the level. CommitLevel does nothing if the membership has changed since.
func (mm *Manager) CommitLevel(
	ctx context.Context, raft *cluster.Raft, term uint64, asked []storage.NodeID, level meta.Level,
) error {
	select {
	case mm.joinLock <- struct{}{}:
		defer func() { <-mm.joinLock }()
	default:
		return nil // a node is joining: the next call asks it, too
	}

	if mm.proposer.IsFrozen() || !slices.Equal(asked, mm.view.MemberIDs(raft)) {
		return nil
	}

	raise := meta.RaiseLevel{Level: level, Members: asked}
	if mm.view.FSM.Level() < meta.Level8 && level >= meta.Level8 {
		raise.VolumeBytes = new(mm.SmallestVolume())
	}
	header := mm.proposer.WithRequestID(meta.Header{})
	command, err := meta.EncodeCommand(header, raise)
	if err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, propose.BatchTimeout)
	defer cancel()
	batch := peer.ProposalBatch{Origin: mm.view.SelfID(), Term: term, Commands: [][]byte{command}}
	if _, err := mm.proposer.AcceptBatch(ctx, batch); err != nil {
		return err
	}
	if mm.view.FSM.Level() >= level {
		mm.view.Logger.Info("cluster level raised: all members support it", "level", uint64(level))
	}
	return nil
}

// SmallestVolume returns the size of the smallest volume that the members have reported, or 0.
func (mm *Manager) SmallestVolume() int64 {
	statuses := map[storage.NodeID]peer.Status{mm.view.SelfID(): mm.reporter.Status()}
	maps.Copy(statuses, mm.monitor.LastStatuses())
	return health.SmallestVolume(statuses)
}

// HighestCommonLevel asks the given members for their feature levels, and returns the highest level that all of
// them support. If a member does not answer, it returns the lowest level, [meta.LevelReleased].
func (mm *Manager) HighestCommonLevel(ctx context.Context, asked []storage.NodeID) meta.Level {
	others := slices.DeleteFunc(slices.Clone(asked), func(id storage.NodeID) bool { return id == mm.view.SelfID() })
	if len(others) == len(asked) {
		return meta.LevelReleased // this node is not in the member list yet
	}

	ctx, cancel := context.WithTimeout(ctx, consensus.StatusTimeout)
	defer cancel()
	level := mm.view.FSM.KnownLevel()
	for _, a := range peer.FanOut(ctx, others, len(others), mm.peers.Status) {
		if a.Err != nil {
			return meta.LevelReleased
		}
		level = min(level, meta.Level(a.Value.Level))
	}
	return level
}

// checkSupportsClusterLevel returns an error for a node whose version does not support the cluster's
// feature level.
func (mm *Manager) checkSupportsClusterLevel(ctx context.Context, q peer.JoinRequest) error {
	if err := mm.reads.CatchUp(ctx); err != nil { // an earlier leader may have raised the level
		return err
	}

	level := mm.view.FSM.Level()
	if meta.Level(q.Level) >= level {
		return nil
	}

	return &storage.Error{
		Op: "membermanager.checkSupportsClusterLevel", Kind: storage.KindForbidden, Code: errcode.OldVersion,
		Text: fmt.Sprintf("this cluster needs ringbin %s or a later version (cluster level %d), "+
			"and the node runs version %s (level %d): install the cluster's version on it and start it again",
			cmp.Or(mm.version, "unnamed"), level, cmp.Or(q.Version, "unnamed"), q.Level),
	}
}
