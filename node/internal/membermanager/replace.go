package membermanager

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ringbin/cluster"
	"ringbin/cluster/peer"
	"ringbin/node/internal/membership"
	"ringbin/node/service/state"
	"ringbin/node/shell"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// A new node takes the place of a dead member in two cases. Either an operator
// asked for it (--replace), or the new node was given the dead member's name
// and the member has been unreachable for replaceAfter. So a machine that reboots,
// or whose disk is not mounted yet, keeps its place.

// replaceAfter is how long one leader must find a member unreachable before a new
// node with its name takes its place.
const replaceAfter = 10 * time.Minute

// ChooseJoinName decides, on the leader, which name a joining node gets. It also records in the
// metadata which dead members the node replaces.
func (mm *Manager) ChooseJoinName(ctx context.Context, q peer.JoinRequest) (string, error) {
	const op = "membermanager.AddMember"
	leads, term := mm.view.LeaderTerm()
	if !leads {
		return "", state.NoLeaderError(op, nil)
	}
	if err := mm.reads.WaitTermStart(ctx, term); err != nil { // until then the member list may be outdated
		return "", storage.E(op, storage.KindUnavailable, err)
	}
	if gone, err := mm.view.FSM.WasRemoved(q.ID); err != nil || gone {
		return "", errors.Join(err, &storage.Error{Op: op, Kind: storage.KindForbidden, Code: errcode.NodeRemoved})
	}

	name := q.WantedName
	if mm.view.InRaftConfiguration(q.ID) {
		mm.recordReplaceRequest(q)
		if self, listed := mm.view.FSM.Node(q.ID); listed {
			name = self.Name
		}
		return name, nil
	}

	others := membership.WithoutMember(mm.view.FSM.Nodes(), q.ID)
	var dead []meta.Node
	if q.Replace != "" {
		m, err := mm.memberToReplace(ctx, others, q)
		if err != nil {
			return "", err
		}
		dead = append(dead, m)
		others = membership.WithoutMember(others, m.ID)
	}

	switch same := membership.MembersNamed(others, name); {
	case len(same) == 0:
	case !q.NameGiven:
		name = membership.UnusedName(name, others)
	default:
		if err := mm.checkNameTakeover(ctx, same); err != nil {
			return "", err
		}
		dead = append(dead, same...)
	}

	if err := mm.markMembersReplaced(ctx, dead, q); err != nil {
		return "", err
	}

	mm.recordReplaceRequest(q)
	return name, nil
}

// markMembersReplaced marks dead members as replaced by a joining node, unless content would then have fewer copies,
// or too few zones for its shards.
func (mm *Manager) markMembersReplaced(ctx context.Context, dead []meta.Node, q peer.JoinRequest) error {
	for _, m := range dead {
		text := membership.ShardsNeededMessage(mm.view, m.ID)
		if mm.view.FSM.IsNeededForReplicas(m.ID) {
			text = membership.TooFewStorageNodesMessage(mm.view.FSM, m.ID)
		}

		if q.Capacity == 0 && text != "" {
			return &storage.Error{
				Op:    "membermanager.markMembersReplaced",
				Kind:  storage.KindConflict,
				Code:  errcode.NotReplaced,
				Field: "no-content",
				Text:  text,
			}
		}
	}

	for _, m := range dead {
		if err := mm.markReplaced(ctx, m, q.ID); err != nil {
			return err
		}
	}
	return nil
}

// memberToReplace returns the member that an operator wants replaced, or an error
// when that member is alive or already has another replacement.
func (mm *Manager) memberToReplace(ctx context.Context, others []meta.Node, q peer.JoinRequest) (meta.Node, error) {
	const op = "membermanager.RemoveReplacedMembers"
	refuse := func(format string, args ...any) error {
		return &storage.Error{
			Op:    op,
			Kind:  storage.KindConflict,
			Code:  errcode.NotReplaced,
			Field: "replace",
			Text:  "replace: " + fmt.Sprintf(format, args...),
		}
	}

	m, err := membership.FindMember(op, others, q.Replace)
	if err != nil {
		if e, ok := errors.AsType[*storage.Error](err); ok {
			return m, refuse("%s", e.Text)
		}
		return m, err
	}

	if mm.isResponsive(ctx, m.ID) {
		return m, refuse("the member %s is running: stop it first, or let it leave with \"ringbin cluster leave %s\"",
			describeMember(m), m.ID)
	}

	successor, taken := mm.view.FSM.Replacements()[m.ID]
	if taken && successor != q.ID && mm.isResponsive(ctx, successor) {
		return m, refuse("%s is already replacing %s", successor, describeMember(m))
	}

	if mm.view.IsAliveInGossip(m.ID) {
		return m, &storage.Error{
			Op: op, Kind: storage.KindUnavailable, Code: errcode.NameWaits,
			Text: fmt.Sprintf("the member %s may be alive: it is unreachable, but has recently taken part in gossip",
				describeMember(m)),
		}
	}
	return m, nil
}

// checkNameTakeover returns nil if a joining node may replace the members in `same`, which all have the name that it
// asks for. There can be several such members if earlier replacement nodes died before they took over.
func (mm *Manager) checkNameTakeover(ctx context.Context, same []meta.Node) error {
	const op = "membermanager.AddMember"
	name := same[0].Name
	refuse := func(format string, args ...any) error {
		return &storage.Error{
			Op:    op,
			Kind:  storage.KindConflict,
			Code:  errcode.NameTaken,
			Field: "name",
			Text:  fmt.Sprintf("name: "+format, args...),
		}
	}

	for _, m := range same {
		if mm.isResponsive(ctx, m.ID) {
			return refuse("the member %s has this name and is running: choose another --name", describeMember(m))
		}
	}

	replaced := mm.view.FSM.Replacements()
	owners := slices.DeleteFunc(slices.Clone(same), func(m meta.Node) bool {
		_, marked := replaced[m.ID]
		return marked
	})
	if len(owners) > 1 {
		return refuse("%d members have the name %q and none of them is reachable: specify the id of one with --replace, %s",
			len(owners), name, formatMemberIDs(owners))
	}

	if m := same[0]; membership.HasDefaultName(m) {
		return refuse("the unreachable member %s has this name: start with --replace %s to take its place, "+
			"or choose another --name",
			describeMember(m), m.ID)
	}

	_, term := mm.view.LeaderTerm()
	for _, m := range same {
		if left := replaceAfter - mm.monitor.Unreachable().DowntimeInTerm(m.ID, term); left > 0 {
			return &storage.Error{
				Op: op, Kind: storage.KindUnavailable, Code: errcode.NameWaits,
				Text: fmt.Sprintf("the member %s has this name and is unreachable: "+
					"this node takes its place if that lasts another %s; start with --replace %s to take it now, "+
					"or choose another --name",
					describeMember(m), left.Round(time.Minute), shell.Quote(name)),
			}
		}
	}
	return nil
}

// markReplaced records in the metadata which node replaces a dead member, so that
// later leaders know it, too.
func (mm *Manager) markReplaced(ctx context.Context, dead meta.Node, successor storage.NodeID) error {
	if mm.view.FSM.Replacements()[dead.ID] == successor {
		return nil
	}

	// The metadata accepts a replacement only if the new node has the dead member's name. An earlier
	// join attempt may have registered the new node under another name, so rename it first.
	if m, listed := mm.view.FSM.Node(successor); listed && m.Name != dead.Name {
		m.Name = dead.Name
		if err := mm.state.RunCommand(ctx, meta.PutNode{Node: m}); err != nil {
			return err
		}
	}

	if err := mm.state.RunCommand(ctx, meta.ReplaceNode{Old: dead.ID, New: successor}); err != nil {
		return err
	}

	mm.view.Logger.Info("replacing a dead node", "node", string(successor), "dead", string(dead.ID), "name", dead.Name)
	return nil
}

// recordReplaceRequest remembers, in the leader's memory, that an operator asked with --replace for the
// joining node to replace a dead member.
func (mm *Manager) recordReplaceRequest(q peer.JoinRequest) {
	for old, successor := range mm.view.FSM.Replacements() {
		if m, _ := mm.view.FSM.Node(old); successor == q.ID && membership.MatchesMember(q.Replace, m) {
			mm.mu.Lock()
			mm.orders[old] = successor
			mm.mu.Unlock()
		}
	}
}

// RemoveReplacedMembers removes dead members that have a replacement. It waits until the new node has caught up, and
// until there are enough voters, replicas and shards without the dead one. If the old member answers after all, the replacement is
// canceled instead. It can take seconds, and only one goroutine may call it.
func (mm *Manager) RemoveReplacedMembers(ctx context.Context, raft *cluster.Raft) error {
	replaced := mm.view.FSM.Replacements()
	isObsolete := func(old, successor storage.NodeID) bool { return replaced[old] != successor }
	mm.mu.Lock()
	maps.DeleteFunc(mm.orders, isObsolete)
	mm.mu.Unlock()
	maps.DeleteFunc(mm.kept, func(old storage.NodeID, k keptMember) bool { return isObsolete(old, k.successor) })

	for _, old := range slices.Sorted(maps.Keys(replaced)) {
		successor := replaced[old]
		if mm.isResponsive(ctx, old) {
			mm.view.Logger.Warn("not replaced: the member is running", "node", string(old), "newcomer", string(successor))
			if err := mm.state.RunCommand(ctx, meta.ReplaceNode{Old: old, New: successor, Cancel: true}); err != nil {
				return err
			}
			continue
		}

		if !mm.canRemoveReplaced(old, successor) || !mm.hasTakenOver(ctx, raft, old, successor) {
			continue
		}

		kept, err := mm.keepForContent(ctx, old, successor)
		if err != nil {
			return err
		}
		if kept {
			continue
		}
		if err := mm.RemoveNode(ctx, old); err != nil {
			return err
		}

		m, _ := mm.view.FSM.Node(successor)
		mm.view.Logger.Info("dead node replaced", "node", string(old), "by", string(successor), "name", m.Name)
	}
	return nil
}

// hasTakenOver reports whether a successor has joined and caught up, and the old member's vote has been replaced.
func (mm *Manager) hasTakenOver(ctx context.Context, raft *cluster.Raft, old, successor storage.NodeID) bool {
	// A successor whose join was interrupted repeats it, and must then still find the member that it replaces.
	if !mm.view.InRaftConfiguration(successor) {
		return false
	}
	return mm.isCaughtUp(ctx, raft, successor) && !mm.voteReplacementPending(ctx, raft, old)
}

// keptCheckEvery is the pause between two searches for the content that needs a replaced member.
const keptCheckEvery = 15 * time.Second

// keptMember is the last verdict that content may need a replaced member.
type keptMember struct {
	successor storage.NodeID
	checked   time.Time
}

// keepForContent reports whether content may need the replicas or shards of a replaced member, and logs that once. A
// removed member can never return. Its successor does not wait, but rebuilds the content that the others have.
func (mm *Manager) keepForContent(ctx context.Context, old, successor storage.NodeID) (bool, error) {
	last, wasKept := mm.kept[old]
	if wasKept && time.Since(last.checked) < keptCheckEvery {
		return true, nil
	}

	loss := mm.view.Coding(mm.monitor.LastStatuses()).DescribeLossByRemoval(old) // this tests no drive
	if loss == "" {
		var err error
		if loss, err = mm.DescribeLossByRemoval(ctx, old); err != nil {
			return true, err
		}
	}
	if loss == "" {
		return false, nil
	}

	mm.kept[old] = keptMember{successor: successor, checked: time.Now()}
	if !wasKept {
		mm.view.Logger.Warn("the replaced member is not removed yet",
			"node", string(old), "newcomer", string(successor), "why", loss)
	}
	return true, nil
}

// canRemoveReplaced reports whether the member `old`, which the metadata lists as being replaced, may be removed. That
// entry alone is not enough: the first release wrote it whenever a new node had the name of an
// unreachable member, and its data may still have one. The entry does not record its reason, so each leader checks the conditions itself.
func (mm *Manager) canRemoveReplaced(old, successor storage.NodeID) bool {
	dead, _ := mm.view.FSM.Node(old)
	mm.mu.Lock()
	ordered := mm.orders[old] == successor
	mm.mu.Unlock()
	orderedHere := successor == mm.view.SelfID() && membership.MatchesMember(mm.replace, dead)

	replaced := mm.view.FSM.Replacements()
	isUninvolved := func(m meta.Node) bool {
		_, marked := replaced[m.ID]
		return !marked && m.ID != successor
	}

	_, term := mm.view.LeaderTerm()
	member := replacedMember{
		gossips:        mm.view.IsAliveInGossip(old),
		ordered:        ordered || orderedHere,
		hasDefaultName: membership.HasDefaultName(dead),
		sharesName:     slices.ContainsFunc(membership.MembersNamed(mm.view.FSM.Nodes(), dead.Name), isUninvolved),
		downtime:       mm.monitor.Unreachable().DowntimeInTerm(old, term),
	}
	return member.mayBeRemoved()
}

// replacedMember is what the leader knows about a member that is being replaced, and does not respond.
type replacedMember struct {
	gossips        bool
	ordered        bool // an operator has asked for the replacement
	hasDefaultName bool
	sharesName     bool          // with a member that is neither its successor nor replaced
	downtime       time.Duration // under this leader
}

func (m replacedMember) mayBeRemoved() bool {
	switch {
	case m.gossips:
		return false
	case m.ordered:
		return true
	case m.hasDefaultName, m.sharesName:
		return false
	}
	return m.downtime >= replaceAfter
}

// describeMember formats a member's name, id and RPC address for a message.
func describeMember(m meta.Node) string { return fmt.Sprintf("%s (id %s, %s)", m.Name, m.ID, m.RPC) }

// formatMemberIDs joins the members' ids with "or", for a message.
func formatMemberIDs(members []meta.Node) string {
	ids := make([]string, len(members))
	for i, m := range members {
		ids[i] = string(m.ID)
	}
	return strings.Join(ids, " or ")
}
