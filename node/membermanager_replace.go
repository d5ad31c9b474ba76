package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"ringbin/cluster"
	"ringbin/cluster/peer"
	"ringbin/node/health"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// A new node takes the place of a dead member in two cases. Either an operator
// asked for it (Config.Replace), or the new node was given the dead member's name
// and the member has been unreachable for replaceAfter. So a machine that reboots,
// or whose disk is not mounted yet, keeps its place.

// replaceAfter is how long one leader must find a member unreachable before a new
// node with its name takes its place.
const replaceAfter = 10 * time.Minute

// chooseJoinName decides, on the leader, which name a joining node gets. It also records in the
// metadata which dead members the node replaces.
func (mm *memberManager) chooseJoinName(ctx context.Context, q peer.JoinRequest) (string, error) {
	const op = "node.addMember"
	leads, term := mm.leaderTerm()
	if !leads {
		return "", state.NoLeaderError(op, nil)
	}
	if err := mm.reads.waitTermStart(ctx, term); err != nil { // until then the member list may be outdated
		return "", storage.E(op, storage.KindUnavailable, err)
	}
	if gone, err := mm.fsm.WasRemoved(q.ID); err != nil || gone {
		return "", errors.Join(err, &storage.Error{Op: op, Kind: storage.KindForbidden, Code: "node_removed"})
	}
	name, given := q.WantedName, q.NameGiven
	if name == "" { // an older version does not report who chose its name
		name, given = q.Name, !hasDefaultName(meta.Node{Name: q.Name, RPC: q.RPC})
	}
	if mm.inRaftConfiguration(q.ID) {
		mm.recordReplaceRequest(q)
		if self, listed := mm.fsm.Node(q.ID); listed && q.WantedName != "" {
			name = self.Name
		}
		return name, nil
	}
	others := withoutMember(mm.fsm.Nodes(), q.ID)
	var dead []meta.Node
	if q.Replace != "" {
		m, err := mm.memberToReplace(ctx, others, q)
		if err != nil {
			return "", err
		}
		dead = append(dead, m)
		others = withoutMember(others, m.ID)
	}
	switch same := membersNamed(others, name); {
	case len(same) == 0:
	case !given:
		name = unusedName(name, others)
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
func (mm *memberManager) markMembersReplaced(ctx context.Context, dead []meta.Node, q peer.JoinRequest) error {
	for _, m := range dead {
		text := shardsNeededMessage(mm.localView, m.ID)
		if mm.fsm.IsNeededForReplicas(m.ID) {
			text = tooFewStorageNodesMessage(mm.fsm, m.ID)
		}
		if q.Capacity == 0 && text != "" {
			return &storage.Error{Op: "node.markMembersReplaced", Kind: storage.KindConflict, Code: codeNotReplaced, Field: "no-content", Text: text}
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
func (mm *memberManager) memberToReplace(ctx context.Context, others []meta.Node, q peer.JoinRequest) (meta.Node, error) {
	const op = "node.removeReplacedMembers"
	refuse := func(format string, args ...any) error {
		return &storage.Error{Op: op, Kind: storage.KindConflict, Code: codeNotReplaced, Field: "replace", Text: "replace: " + fmt.Sprintf(format, args...)}
	}
	m, err := findMember(op, others, q.Replace)
	if err != nil {
		if e, ok := errors.AsType[*storage.Error](err); ok {
			return m, refuse("%s", e.Text)
		}
		return m, err
	}
	if mm.isResponsive(ctx, m.ID) {
		return m, refuse("the member %s is running: stop it first, or let it leave with \"ringbin cluster leave %s\"", describeMember(m), m.ID)
	}
	successor, taken := mm.fsm.Replacements()[m.ID]
	if taken && successor != q.ID && mm.isResponsive(ctx, successor) {
		return m, refuse("%s is already replacing %s", successor, describeMember(m))
	}
	if mm.isAliveInGossip(m.ID) {
		return m, &storage.Error{
			Op: op, Kind: storage.KindUnavailable, Code: codeNameWaits,
			Text: fmt.Sprintf("the member %s may be alive: it is unreachable, but has recently taken part in gossip", describeMember(m)),
		}
	}
	return m, nil
}

// checkNameTakeover returns nil if a joining node may replace the members in `same`, which all have the name that it
// asks for. There can be several such members if earlier replacement nodes died before they took over.
func (mm *memberManager) checkNameTakeover(ctx context.Context, same []meta.Node) error {
	const op = "node.addMember"
	name := same[0].Name
	refuse := func(format string, args ...any) error {
		return &storage.Error{Op: op, Kind: storage.KindConflict, Code: codeNameTaken, Field: "name", Text: fmt.Sprintf("name: "+format, args...)}
	}
	for _, m := range same {
		if mm.isResponsive(ctx, m.ID) {
			return refuse("the member %s has this name and is running: choose another --name", describeMember(m))
		}
	}
	replaced := mm.fsm.Replacements()
	owners := slices.DeleteFunc(slices.Clone(same), func(m meta.Node) bool { _, marked := replaced[m.ID]; return marked })
	if len(owners) > 1 {
		return refuse("%d members have the name %q and none of them is reachable: specify the id of one with --replace, %s", len(owners), name, formatMemberIDs(owners))
	}
	if m := same[0]; hasDefaultName(m) {
		return refuse("the unreachable member %s has this name: start with --replace %s to take its place, or choose another --name", describeMember(m), m.ID)
	}
	_, term := mm.leaderTerm()
	for _, m := range same {
		if left := replaceAfter - mm.monitor.Unreachable().DowntimeInTerm(m.ID, term); left > 0 {
			return &storage.Error{
				Op: op, Kind: storage.KindUnavailable, Code: codeNameWaits,
				Text: fmt.Sprintf("the member %s has this name and is unreachable: this node takes its place if that lasts another %s; start with --replace %s to take it now, or choose another --name",
					describeMember(m), left.Round(time.Minute), health.ShellQuote(name)),
			}
		}
	}
	return nil
}

// markReplaced records in the metadata which node replaces a dead member, so that
// later leaders know it, too.
func (mm *memberManager) markReplaced(ctx context.Context, dead meta.Node, successor storage.NodeID) error {
	if mm.fsm.Replacements()[dead.ID] == successor {
		return nil
	}
	// The metadata accepts a replacement only if the new node has the dead member's name. An earlier
	// join attempt may have registered the new node under another name, so rename it first.
	if m, listed := mm.fsm.Node(successor); listed && m.Name != dead.Name {
		m.Name = dead.Name
		if err := mm.state.RunCommand(ctx, meta.PutNode{Node: m}); err != nil {
			return err
		}
	}
	if err := mm.state.RunCommand(ctx, meta.ReplaceNode{Old: dead.ID, New: successor}); err != nil {
		return err
	}
	mm.logger.Info("replacing a dead node", "node", string(successor), "dead", string(dead.ID), "name", dead.Name)
	return nil
}

// recordReplaceRequest remembers, in the leader's memory, that an operator asked with --replace for the
// joining node to replace a dead member.
func (mm *memberManager) recordReplaceRequest(q peer.JoinRequest) {
	for old, successor := range mm.fsm.Replacements() {
		if m, _ := mm.fsm.Node(old); successor == q.ID && matchesMember(q.Replace, m) {
			mm.mu.Lock()
			mm.orders[old] = successor
			mm.mu.Unlock()
		}
	}
}

// removeReplacedMembers removes dead members that have a replacement. It waits until the new node has caught up, and
// until there are enough voters and shards without the dead one. If the old member answers after all, the replacement is
// canceled instead.
func (mm *memberManager) removeReplacedMembers(ctx context.Context, raft *cluster.Raft) error {
	replaced := mm.fsm.Replacements()
	mm.mu.Lock()
	maps.DeleteFunc(mm.orders, func(old, successor storage.NodeID) bool { return replaced[old] != successor })
	mm.mu.Unlock()
	maps.DeleteFunc(mm.keptForShards, func(old, successor storage.NodeID) bool { return replaced[old] != successor })
	for _, old := range slices.Sorted(maps.Keys(replaced)) {
		successor := replaced[old]
		if mm.isResponsive(ctx, old) {
			mm.logger.Warn("not replaced: the member is running", "node", string(old), "newcomer", string(successor))
			if err := mm.state.RunCommand(ctx, meta.ReplaceNode{Old: old, New: successor, Cancel: true}); err != nil {
				return err
			}
			continue
		}
		// A successor whose join was interrupted repeats it, and must then still find the member that it replaces.
		if !mm.canRemoveReplaced(old, successor) || !mm.inRaftConfiguration(successor) || !mm.isCaughtUp(ctx, raft, successor) || mm.voteReplacementPending(ctx, raft, old) {
			continue
		}
		if mm.keepForShards(ctx, old, successor) {
			continue
		}
		if err := mm.removeNode(ctx, old); err != nil {
			return err
		}
		m, _ := mm.fsm.Node(successor)
		mm.logger.Info("dead node replaced", "node", string(old), "by", string(successor), "name", m.Name)
	}
	return nil
}

// keepForShards reports whether coded content may need the shards of a replaced member, and logs that once. A removed
// member can never return. Its successor does not wait, but rebuilds the content that has enough shards.
func (mm *memberManager) keepForShards(ctx context.Context, old, successor storage.NodeID) bool {
	coding := mm.coding(mm.monitor.lastStatuses())
	loss := coding.DescribeLossByRemoval(old)
	if loss == "" && len(coding.Schemes()) > 0 {
		loss = mm.monitor.measureCoding(ctx).DescribeLossByRemoval(old)
	}
	if loss != "" && mm.keptForShards[old] != successor {
		mm.keptForShards[old] = successor
		mm.logger.Warn("the replaced member is not removed yet", "node", string(old), "newcomer", string(successor), "why", loss)
	}
	return loss != ""
}

// canRemoveReplaced reports whether the member `old`, which the metadata lists as being replaced, may be removed. That
// entry alone is not enough: leaders running older versions wrote it whenever a new node had the name of an
// unreachable member. The entry does not record its reason, so each leader checks the conditions itself.
func (mm *memberManager) canRemoveReplaced(old, successor storage.NodeID) bool {
	dead, _ := mm.fsm.Node(old)
	mm.mu.Lock()
	ordered := mm.orders[old] == successor
	mm.mu.Unlock()
	switch {
	case mm.isAliveInGossip(old):
		return false
	case ordered || successor == mm.selfID() && matchesMember(mm.replace, dead):
		return true
	case hasDefaultName(dead):
		return false
	}
	replaced := mm.fsm.Replacements()
	for _, m := range membersNamed(mm.fsm.Nodes(), dead.Name) {
		if _, marked := replaced[m.ID]; !marked && m.ID != successor {
			return false // another member also has this name
		}
	}
	_, term := mm.leaderTerm()
	return mm.monitor.Unreachable().DowntimeInTerm(old, term) >= replaceAfter
}
