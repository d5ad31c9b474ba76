package cluster

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"ringbin/storage"
)

// memberTimeout is the timeout for one change of the members.
const memberTimeout = 10 * time.Second

// Server is a member of the Raft configuration.
type Server struct {
	ID    storage.NodeID
	Voter bool
}

// Servers returns the members of the latest configuration that this node knows.
func (r *Raft) Servers() []Server {
	f := r.raft.GetConfiguration()
	if f.Error() != nil {
		return nil
	}
	return toServers(f.Configuration())
}

func toServers(c raft.Configuration) []Server {
	all := make([]Server, len(c.Servers))
	for i, s := range c.Servers {
		all[i] = Server{ID: storage.NodeID(s.ID), Voter: s.Suffrage == raft.Voter}
	}
	return all
}

// Voters returns the ids of the members that vote.
func (r *Raft) Voters() []storage.NodeID {
	var ids []storage.NodeID
	for _, s := range r.Servers() {
		if s.Voter {
			ids = append(ids, s.ID)
		}
	}
	return ids
}

// Bootstrap writes the first configuration, the list of members, into a blank Raft log. Every
// founder may call it: all of them write the same configuration, and a leader still needs votes.
// The error is KindConflict if the log is not blank any more. That means that another founder has
// already requested this node's vote. The same configuration then arrives by replication.
func (r *Raft) Bootstrap(ids []storage.NodeID) error {
	err := r.raft.BootstrapCluster(configurationOf(ids...)).Error()
	switch {
	case err == nil:
		return nil
	case errors.Is(err, raft.ErrCantBootstrap):
		return storage.E("cluster.Bootstrap", storage.KindConflict, err)
	}
	return storage.E("cluster.Bootstrap", storage.KindInternal, err)
}

// AddNonvoter adds a member that replicates the Raft log but does not vote. It works only on the
// leader.
func (r *Raft) AddNonvoter(ctx context.Context, id storage.NodeID) error {
	return r.changeConfiguration(ctx, "cluster.AddNonvoter", func() raft.Future {
		return r.raft.AddNonvoter(raft.ServerID(id), raft.ServerAddress(id), 0, memberTimeout)
	})
}

// AddVoter gives a member a vote. It works only on the leader.
func (r *Raft) AddVoter(ctx context.Context, id storage.NodeID) error {
	return r.changeConfiguration(ctx, "cluster.AddVoter", func() raft.Future {
		return r.raft.AddVoter(raft.ServerID(id), raft.ServerAddress(id), 0, memberTimeout)
	})
}

// DemoteVoter takes the vote of another member, which keeps replicating the log. It works only on the leader,
// and not during a transfer of the leadership: Raft shuts down a leader that has no vote.
func (r *Raft) DemoteVoter(ctx context.Context, id storage.NodeID) error {
	const op = "cluster.DemoteVoter"
	if id == r.opts.ID {
		return storage.E(op, storage.KindConflict, errors.New("the leader must keep its vote"))
	}
	r.demotions.Add(1)
	defer r.demotions.Add(-1)
	if r.transfers.Load() > 0 {
		return notLeaderError(op, errors.New("the leadership is being transferred"))
	}
	return r.changeConfiguration(ctx, op, func() raft.Future {
		return r.raft.DemoteVoter(raft.ServerID(id), 0, memberTimeout)
	})
}

// RemoveServer removes a member. It works only on the leader.
func (r *Raft) RemoveServer(ctx context.Context, id storage.NodeID) error {
	return r.changeConfiguration(ctx, "cluster.RemoveServer", func() raft.Future {
		return r.raft.RemoveServer(raft.ServerID(id), 0, memberTimeout)
	})
}

func (r *Raft) changeConfiguration(ctx context.Context, op string, ask func() raft.Future) error {
	if err := r.futures.submitAndWait(ctx, ask); err != nil {
		return classifyError(op, err)
	}
	return nil
}

// TransferLeadership transfers the leadership to the voter with the highest log index, among those with
// recent contact. Raft's own choice may be a voter that does not respond. Raft would wait for it for up to 5
// s, and accept no entries in that time. If the argument `among` is not empty, only those nodes are
// candidates. The error is KindUnavailable (not_leader) if no such voter responds or this node does not lead.
func (r *Raft) TransferLeadership(ctx context.Context, among ...storage.NodeID) error {
	const op = "cluster.TransferLeadership"
	voters := slices.DeleteFunc(r.Voters(), func(id storage.NodeID) bool {
		return id == r.opts.ID || len(among) > 0 && !slices.Contains(among, id)
	})
	to := r.transport.contacts.mostUpToDate(voters, time.Now().Add(-r.scaleTimeout(heartbeatTimeout)))
	if to == "" {
		return notLeaderError(op, errors.New("no other voter responds and accepts log entries"))
	}
	// Raft's transfer waits for the goroutine that sends entries to the new leader, so that goroutine must not
	// be stuck in retries. While r.transfers is above 0, a failed append returns at once and is not retried.
	r.transfers.Add(1)
	defer r.transfers.Add(-1)
	if r.demotions.Load() > 0 || !slices.Contains(r.Voters(), to) {
		return notLeaderError(op, errors.New("a voter is being demoted"))
	}
	// A transfer that times out leaves a request in the queue of that goroutine. A second transfer would block on the
	// full queue, and Raft would reject all entries until the voter recovers (hashicorp/raft issue 696).
	defer func() { r.transport.contacts.recordTransferOffer(to, r.raft.LastIndex()) }()
	r.watchers.Notify()
	r.expediteToVoters()
	return r.changeConfiguration(ctx, op, func() raft.Future {
		return r.raft.LeadershipTransferToServer(raft.ServerID(to), raft.ServerAddress(to))
	})
}
