package monitor

import (
	"context"

	"ringbin/cluster/peer"
	"ringbin/node/health"
	"ringbin/storage"
)

// MeasureCoding updates the node's health, and returns the present state of coded content. If there is any, all members
// first test their drives, because the loss of an idle drive shows only when it is used. Whatever relies on the margin
// of coded content must get it from here.
func (mon *Monitor) MeasureCoding(ctx context.Context) health.Coding {
	var untested map[storage.NodeID]bool
	if len(mon.view.Coding(nil).Schemes()) > 0 {
		untested = CallMembersWithDrives(ctx, mon.LastStatuses(), mon.addresses.Peers().CheckDrives)
	}

	if ctx.Err() == nil { // otherwise all members would count as down
		mon.checkHealthAfterTest(ctx, untested)
	}

	coding := mon.view.Coding(mon.LastStatuses())
	coding.Measured = true
	coding.Untested = untested
	return coding
}

// CallMembersWithDrives makes a call to each member that has drives, and returns those that did not finish it. This
// node calls itself over RPC too, so that a hanging drive cannot delay the response.
func CallMembersWithDrives(
	ctx context.Context, statuses map[storage.NodeID]peer.Status, call func(context.Context, storage.NodeID) (bool, error),
) map[storage.NodeID]bool {
	var ids []storage.NodeID
	for member, st := range statuses {
		if len(st.Drives) > 0 {
			ids = append(ids, member)
		}
	}

	unfinished := map[storage.NodeID]bool{}
	for _, r := range peer.FanOut(ctx, ids, len(ids), call) {
		if r.Err != nil || !r.Value {
			unfinished[r.ID] = true
		}
	}
	return unfinished
}

// IsAnyContentLost reports whether a member had lost content at the last health check.
func (mon *Monitor) IsAnyContentLost() bool {
	for _, st := range mon.LastStatuses() {
		if st.Lost > 0 {
			return true
		}
	}
	return false
}

// CodedMargin returns the margin of coded content at the last check, or nil if no content is coded.
func (mon *Monitor) CodedMargin() *health.Margin { return mon.codedMargin.Load() }
