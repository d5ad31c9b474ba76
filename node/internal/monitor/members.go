package monitor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ringbin/cluster/peer"
	"ringbin/node/health"
	"ringbin/node/internal/localview"
	"ringbin/node/internal/membership"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// Unreachable returns the record of how long members have not responded to the checks.
func (mon *Monitor) Unreachable() *health.Unreachable { return &mon.unreachable }

// joinNamedMax is the maximum number of --join addresses in the command that a health report
// suggests for replacing a dead member.
const joinNamedMax = 3

// DownMembers returns the members that did not answer the last health check, sorted by
// name.
func (mon *Monitor) DownMembers(statuses map[storage.NodeID]peer.Status) []health.DownMember {
	members := mon.view.FSM.Nodes()
	var join []string
	for _, m := range members {
		if _, responded := statuses[m.ID]; responded && len(join) < joinNamedMax {
			join = append(join, m.RPC)
		}
	}

	hasQuorum := mon.countVoters(statuses).HasQuorum()
	coding := mon.view.Coding(statuses)
	remaining := slices.DeleteFunc(mon.view.StorageNodesWithout(), func(n storage.RingNode) bool {
		_, responded := statuses[n.ID]
		return !responded
	})
	enoughRemain := mon.remainingMembers(statuses).Suffices(mon.view.FSM.Settings().Copies)
	removable := enoughRemain && len(coding.UnprotectedSchemes(remaining)) == 0
	// The drives of a member that is down are unknown, so assume that it is like the others.
	withDrives := slices.ContainsFunc(slices.Collect(maps.Values(statuses)), peer.Status.UsesDrives)

	var down []health.DownMember
	for _, m := range members {
		if _, responded := statuses[m.ID]; responded {
			continue
		}

		since, noted := mon.unreachable.Since(m.ID)
		if !noted { // it stopped answering during this check
			since = time.Now()
		}

		is := health.DownMember{
			ID:             string(m.ID),
			Name:           m.Name,
			RPC:            m.RPC,
			Since:          since.UTC().Truncate(time.Second),
			OtherSecret:    mon.unreachable.HadOtherSecret(m.ID),
			HasShards:      len(coding.Schemes()) > 0 && coding.Ring.CountShards(m.ID) > 0,
			StrandedDrives: health.FindStrandedDrives(m.ID, statuses),
		}

		successor := mon.view.FSM.Replacements()[m.ID]
		if _, runs := statuses[successor]; runs {
			is.ReplacedBy = string(successor)
		}

		hasOtherRemedy := is.OtherSecret || is.ReplacedBy != "" || len(is.StrandedDrives) > 0
		if hasQuorum && !hasOtherRemedy {
			is.Replace = membership.ReplacementShellCommand(m, members, join, withDrives)
			is.Removable = removable
		}
		down = append(down, is)
	}

	slices.SortFunc(down, func(a, b health.DownMember) int { return strings.Compare(a.Name+a.ID, b.Name+b.ID) })
	return down
}

// remainingMembers counts the members that answered the last health check and are not leaving.
func (mon *Monitor) remainingMembers(statuses map[storage.NodeID]peer.Status) health.Remainder {
	staying := 0
	withContent := 0
	for _, m := range mon.view.FSM.Nodes() {
		if _, responded := statuses[m.ID]; responded && !mon.view.IsLeaving(m.ID) {
			staying++
			if m.Capacity > 0 {
				withContent++
			}
		}
	}
	return health.Remainder{Voters: mon.view.DesiredVoterCount(staying), WithContent: withContent}
}

// countVoters counts the voters, and those that answered a health check. Without Raft, there are none.
func (mon *Monitor) countVoters(statuses map[storage.NodeID]peer.Status) localview.VoterCount {
	raft, ok := mon.view.Raft()
	if !ok {
		return localview.VoterCount{}
	}
	return localview.CountVoters(raft.Voters(), statuses)
}

// MembersBelowLevel returns the names of the members that did not report support for the given feature level
// in the last health check.
func (mon *Monitor) MembersBelowLevel(level meta.Level) []string {
	if !mon.view.HasJoined() {
		return nil // this node has not asked yet
	}
	statuses := mon.LastStatuses()
	return membersBelowLevel(mon.view.FSM.Nodes(), statuses, level)
}

// HoldingBack describes the members and the followers that keep the cluster below a level.
func (mon *Monitor) HoldingBack(statuses map[storage.NodeID]peer.Status, level meta.Level) []string {
	members := membersBelowLevel(mon.view.FSM.Nodes(), statuses, level)
	return append(members, mon.followerCensus(statuses).belowLevel(level)...)
}

// membersBelowLevel returns the names of the members that did not report support for a feature
// level.
func membersBelowLevel(members []meta.Node, statuses map[storage.NodeID]peer.Status, level meta.Level) []string {
	behind := []string{}
	for _, m := range members {
		name := cmp.Or(m.Name, string(m.ID))
		st, responded := statuses[m.ID]
		switch {
		case !responded:
			behind = append(behind, name+" (unreachable)")
		case meta.Level(st.Level) < level:
			behind = append(behind, fmt.Sprintf("%s (version %s, level %d)", name, cmp.Or(st.Version, "unnamed"), st.Level))
		}
	}

	slices.Sort(behind)
	return behind
}

// upgradeMax is how long an upgrade may take before it shows in the node's health.
const upgradeMax = time.Hour

// isUpgradeOverdue reports whether, for upgradeMax or longer, the cluster has been at a
// lower feature level than this node supports.
func (mon *Monitor) isUpgradeOverdue() bool {
	mon.mu.Lock()
	defer mon.mu.Unlock()
	switch {
	case mon.view.FSM.Level() >= mon.view.FSM.KnownLevel():
		mon.upgrade = time.Time{}
	case mon.upgrade.IsZero():
		mon.upgrade = time.Now()
	}
	return !mon.upgrade.IsZero() && time.Since(mon.upgrade) >= upgradeMax
}
