package node

import (
	"bytes"
	"context"
	"slices"
	"time"

	"ringbin/node/internal/periodic"
	"ringbin/node/service/state"
	"ringbin/storage/meta"
)

// purgeRetired removes the versions of stored secrets that retired cluster secrets decrypt from this node's log,
// snapshots and metadata. A search must have found all secrets current, and `masters` are the master keys from before it.
//
// The node does not remember this across a restart, because the operator's next restart removes the retired secret.
func (kr *keyring) purgeRetired(ctx context.Context, masters []meta.MasterKey) error {
	raft, ok := kr.raft()
	if !ok {
		return state.NoLeaderError("node.purgeRetired", nil)
	}
	through := kr.fsm.AppliedIndex()
	if err := kr.state.RunCommand(ctx, meta.Tick{}); err != nil { // the log must keep a command, and this one has no secret
		return err
	}
	kr.awaitFollowers(ctx, through)
	if err := raft.Purge(ctx, through); err != nil {
		return err
	}
	if err := kr.fsm.CompactSealed(ctx); err != nil {
		return err
	}
	kr.purgedWith.Store(&masters)
	kr.logger.Info("compacted the log after a rotation of the cluster secret", "index", through)
	return nil
}

// purgeDelayMax is enough for a follower of an idle cluster to report.
const purgeDelayMax = 90 * time.Second

// followerCheckEvery is the longest pause between two looks at the followers during that delay.
const followerCheckEvery = time.Second

// awaitFollowers gives the followers a short time to get past an index, so that a purge leaves no gap in their logs.
func (kr *keyring) awaitFollowers(ctx context.Context, index uint64) {
	ctx, stop := context.WithTimeout(ctx, purgeDelayMax)
	defer stop()
	periodic.Repeat(ctx, followerCheckEvery, kr.fsm.Watch, func(context.Context) {
		if !slices.ContainsFunc(kr.followers(), func(f meta.Follower) bool { return f.Last.Index <= index }) {
			stop()
		}
	})
}

// isPurged reports whether the last purge still holds. During a rotation, a leader that prefers the old secret seals
// the master keys with it again.
func (kr *keyring) isPurged() bool {
	masters := kr.purgedWith.Load()
	return masters != nil && kr.hasMasterKeys(*masters)
}

func (kr *keyring) hasMasterKeys(masters []meta.MasterKey) bool {
	return slices.EqualFunc(masters, kr.fsm.MasterKeys(), func(a, b meta.MasterKey) bool { return bytes.Equal(a.Sealed, b.Sealed) })
}
