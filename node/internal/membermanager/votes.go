package membermanager

import (
	"context"
	"slices"
	"time"

	"ringbin/cluster"
	"ringbin/cluster/layout"
	"ringbin/cluster/peer"
	"ringbin/storage"
)

// spreadRetry is the pause after the leader wanted to move a vote, but a member was not healthy enough.
const spreadRetry = 2 * time.Second

// lockVoterChanges waits until no other change of the voters is in progress. A change that counted the voters
// halfway through another one would give or take one vote too many.
func (mm *Manager) lockVoterChanges(ctx context.Context) (unlock func(), err error) {
	select {
	case mm.voteLock <- struct{}{}:
		return func() { <-mm.voteLock }, nil
	case <-ctx.Done():
		return nil, storage.E("membermanager.lockVoterChanges", storage.KindUnavailable, context.Cause(ctx))
	}
}

// AdjustVoters gives the cluster enough voters, and spreads them over the zones.
func (mm *Manager) AdjustVoters(ctx context.Context, raft *cluster.Raft) error {
	unlock, err := mm.lockVoterChanges(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	if err := mm.promoteVoters(ctx, raft, ""); err != nil {
		return err
	}
	return mm.balanceVotersAcrossZones(ctx, raft)
}

// promoteVoters promotes up-to-date non-voters until the cluster has enough voters, from the zones with the fewest
// votes first. The count excludes members that are leaving, and the member `going`, which is about to be removed.
// So their replacements are promoted before they are gone. The caller must hold voteLock.
func (mm *Manager) promoteVoters(ctx context.Context, raft *cluster.Raft, going storage.NodeID) error {
	seats := slices.DeleteFunc(mm.view.RaftMembersWithZones(), func(s layout.Seat) bool {
		return s.ID == going || mm.view.IsLeaving(s.ID)
	})
	for i := range seats {
		seats[i].Healthy = mm.view.IsMember(seats[i].ID) // until it is asked
	}

	for layout.CountVoters(seats) < mm.view.DesiredVoterCount(len(seats)) {
		next, found := layout.NextVoterCandidate(seats)
		if !found {
			return nil // the next call tries again
		}

		seat := &seats[slices.Index(seats, next)]
		seat.Healthy = mm.isCaughtUp(ctx, raft, seat.ID)
		if !seat.Healthy {
			continue
		}
		if err := mm.promote(ctx, raft, next); err != nil {
			return err
		}
		seat.Voter = true
	}
	return nil
}

func (mm *Manager) promote(ctx context.Context, raft *cluster.Raft, s layout.Seat) error {
	if err := raft.AddVoter(ctx, s.ID); err != nil {
		return err
	}
	mm.view.Logger.Info("node promoted to voter", "node", string(s.ID), "zone", s.Zone)
	return nil
}

// balanceVotersAcrossZones takes one step towards an even spread of the votes over the zones; see
// [layout.NextVoteChange]. It waits while members leave, because their successors are surplus voters on purpose. The
// caller must hold voteLock.
func (mm *Manager) balanceVotersAcrossZones(ctx context.Context, raft *cluster.Raft) error {
	term := raft.Term()
	seats := mm.view.RaftMembersWithZones()
	unsettled := func(s layout.Seat) bool { return !mm.view.IsMember(s.ID) || mm.view.IsLeaving(s.ID) }
	triedRecently := time.Since(mm.spreadTried) < spreadRetry
	if triedRecently || slices.ContainsFunc(seats, unsettled) {
		return nil
	}

	// The leader's loop calls this after every commit, so ask the members only if a step seems possible.
	for i, s := range seats {
		_, unreachable := mm.monitor.Unreachable().Since(s.ID)
		seats[i].Healthy = !unreachable
	}

	target := mm.view.DesiredVoterCount(len(seats))
	if _, ok := layout.NextVoteChange(seats, target, mm.view.SelfID()); !ok {
		return nil
	}

	mm.unmarkLaggingMembers(ctx, raft, seats)
	s, ok := layout.NextVoteChange(seats, target, mm.view.SelfID())
	switch {
	case !ok || raft.Term() != term: // another leader may have changed the voters in between
		mm.spreadTried = time.Now()
		return nil
	case !s.Voter:
		return mm.promote(ctx, raft, s)
	}

	if err := raft.DemoteVoter(ctx, s.ID); err != nil {
		return err
	}

	mm.view.Logger.Info("node no longer votes: its zone had the most votes", "node", string(s.ID), "zone", s.Zone)
	return nil
}

// unmarkLaggingMembers asks the members that are marked as healthy, and unmarks those that have not caught up.
func (mm *Manager) unmarkLaggingMembers(ctx context.Context, raft *cluster.Raft, seats []layout.Seat) {
	var ids []storage.NodeID
	for _, s := range seats {
		if s.Healthy {
			ids = append(ids, s.ID)
		}
	}
	committed := raft.CommitIndex()
	for _, a := range peer.FanOut(ctx, ids, len(ids), mm.statusOf) {
		i := slices.IndexFunc(seats, func(s layout.Seat) bool { return s.ID == a.ID })
		seats[i].Healthy = a.Err == nil && isNearCommit(a.Value, committed)
	}
}
