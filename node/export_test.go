package node

import (
	"context"
	"math"

	"ringbin/node/backup"
	"ringbin/node/health"
	"ringbin/node/internal/webhook"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// FindUnreadable counts the stored secrets that the node can't decrypt.
func (n *Node) FindUnreadable(ctx context.Context) (health.Reason, error) {
	if err := n.CatchUp(ctx); err != nil {
		return health.Reason{}, err
	}
	reason, _, err := n.keys.CheckStoredSecrets()
	return reason, err
}

// WaitSealed returns once all secrets are sealed under the current key.
func (n *Node) WaitSealed(ctx context.Context) error {
	for {
		applied := n.fsm.AppliedIndex()
		if _, stale, err := n.keys.CheckStoredSecrets(); err != nil || !stale {
			return err
		}
		if err := n.fsm.WaitApplied(ctx, applied+1); err != nil {
			return err
		}
	}
}

// LoseNote erases this node's copy of a note's content.
func (n *Node) LoseNote(hash string) (lost bool, err error) {
	note, found, err := n.fsm.Note(hash)
	if err != nil || !found {
		return false, err
	}
	return n.store.Erase(note.CID, math.MaxUint64)
}

// NoteRecord returns a note's record in this node's metadata.
func (n *Node) NoteRecord(hash string) (meta.Note, bool, error) { return n.fsm.Note(hash) }

// WaitingEvents returns a target with its oldest events.
func WaitingEvents(n *Node, target string) (meta.Webhook, []meta.Event, error) {
	return n.fsm.Webhook(target, webhook.BatchMax)
}

// EventToken returns the token of a target.
func EventToken(n *Node, target string) (string, error) {
	t, _, err := n.fsm.Webhook(target, 0)
	if err != nil {
		return "", err
	}
	return n.keys.WebhookToken(t)
}

// WaitRing returns once the current ring has the given number of nodes and no ring
// change is under way.
func (n *Node) WaitRing(ctx context.Context, nodes int) error {
	for {
		applied := n.fsm.AppliedIndex()
		if cur, next := n.fsm.Ring(); cur != nil && next == nil && len(cur.Nodes) == nodes {
			return nil
		}
		if err := n.fsm.WaitApplied(ctx, applied+1); err != nil {
			return err
		}
	}
}

// Propose commits a command as the cluster's own duties do.
func (n *Node) Propose(ctx context.Context, c meta.Command) error { return n.state.RunCommand(ctx, c) }

// Levels returns the cluster's level and the highest one that the node supports.
func (n *Node) Levels() (level, knows meta.Level) { return n.fsm.Level(), n.fsm.KnownLevel() }

// RaiseAs raises the cluster's level like a leader that has asked the members in
// the given term.
func (n *Node) RaiseAs(ctx context.Context, term uint64, level meta.Level) error {
	raft, _ := n.view.Raft()
	return n.manager.CommitLevel(ctx, raft, term, n.view.MemberIDs(raft), level)
}

// Term returns the node's Raft term.
func (n *Node) Term() uint64 {
	raft, _ := n.view.Raft()
	return raft.Term()
}

// Joining makes the node behave as if a member were joining through it, until done
// is called.
func (n *Node) Joining() (done func()) {
	done, _ = n.manager.LockJoins(context.Background()) // it fails only if the context ends
	return done
}

// AdmitPartly does what the leader does for a joining node, but stops before it adds the node to Raft.
func (n *Node) AdmitPartly(ctx context.Context, joining *Node) (err error) {
	record := joining.membership.OwnMemberRecord()
	record.Level = n.view.LevelForMemberRecord(joining.fsm.KnownLevel())
	if record.Name, err = n.manager.ChooseJoinName(ctx, joining.membership.JoinRequest()); err != nil {
		return err
	}
	return n.state.RunCommand(ctx, meta.PutNode{Node: record})
}

// OpenGossip starts gossip on new sockets, like a node that becomes a member.
func (n *Node) OpenGossip(ctx context.Context) error {
	var err error
	if n.listeners.Gossip, _, err = n.cfg.Network.ListenGossip(ctx, n.listeners.GossipBind); err != nil {
		return err
	}
	return n.addresses.OpenGossip(n.ctx)
}

// End reports an error through [Node.Failed], as a fault does.
func (n *Node) End(err error) { n.faults.SignalFailed(err) }

// CountedLong makes the node behave as if it had counted requests for an hour.
func (n *Node) CountedLong() { n.service.Limits.SkipCounterDelay() }

// CountsFor reports whether the node counts the requests of a token for all nodes.
func (n *Node) CountsFor(token int64) bool { return n.service.Limits.CountsFor(token) }

// AdmittedAlone returns how many requests of a token the node has admitted in the
// newest window without an answer from the token's counter.
func (n *Node) AdmittedAlone(token int64) int64 {
	return n.service.Limits.AdmittedWithoutCounter(token)
}

// SendDigests makes one pass over the accounts, beside those of the node's own loop.
func SendDigests(ctx context.Context, n *Node) error {
	_, err := accounts.NewDigestSender(n.service.Accounts, n.clock.EstimateTimes).SendDue(ctx)
	return err
}

func DigestOf(n *Node, account string) (meta.Digest, error) { return n.fsm.Digest(account) }

func BackupSourceOf(n *Node) backup.Source { return ownSource{s: n.service, full: n.Full} }

// HasSettings reports whether the cluster has stored its settings.
func (n *Node) HasSettings() bool { return n.fsm.HasAllSettings() }

// IsMember reports whether a node is in the member list.
func (n *Node) IsMember(id storage.NodeID) bool { return n.view.IsMember(id) }
