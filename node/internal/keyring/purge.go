package keyring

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
func (kr *Keyring) purgeRetired(ctx context.Context, masters []meta.MasterKey) error {
	raft, ok := kr.view.Raft()
	if !ok {
		return state.NoLeaderError("keyring.purgeRetired", nil)
	}

	through := kr.view.FSM.AppliedIndex()
	if err := kr.state.RunCommand(ctx, meta.Tick{}); err != nil { // the log must keep a command, and this one has no secret
		return err
	}

	kr.awaitFollowers(ctx, through)
	if err := raft.Purge(ctx, through); err != nil {
		return err
	}
	if err := kr.view.FSM.CompactSealed(ctx); err != nil {
		return err
	}

	kr.purgedWith.Store(&masters)
	kr.view.Logger.Info("compacted the log after a rotation of the cluster secret", "index", through)
	return nil
}

// purgeDelayMax is enough for a follower of an idle cluster to report.
const purgeDelayMax = 90 * time.Second

// followerCheckEvery is the longest pause between two looks at the followers during that delay.
const followerCheckEvery = time.Second

// awaitFollowers gives the followers a short time to get past an index, so that a purge leaves no gap in their logs.
func (kr *Keyring) awaitFollowers(ctx context.Context, index uint64) {
	ctx, stop := context.WithTimeout(ctx, purgeDelayMax)
	defer stop()
	periodic.Repeat(ctx, followerCheckEvery, kr.view.FSM.Watch, func(context.Context) {
		if !slices.ContainsFunc(kr.view.Followers(), func(f meta.Follower) bool { return f.Last.Index <= index }) {
			stop()
		}
	})
}

// isPurged reports whether the last purge still holds. During a rotation, a leader that prefers the old secret seals
// the master keys with it again.
func (kr *Keyring) isPurged() bool {
	masters := kr.purgedWith.Load()
	return masters != nil && kr.hasMasterKeys(*masters)
}

func (kr *Keyring) hasMasterKeys(masters []meta.MasterKey) bool {
	return slices.EqualFunc(masters, kr.view.FSM.MasterKeys(), func(a, b meta.MasterKey) bool {
		return bytes.Equal(a.Sealed, b.Sealed)
	})
}
