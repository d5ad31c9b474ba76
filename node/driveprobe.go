package node

import (
	"context"
	"slices"

	"ringbin/cluster/peer"
	"ringbin/node/health"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// ProbeDrives makes one member, or all members if id is empty, test their drives, which wakes idle ones. It
// returns the names of the members that have drives and did not finish the test. Other members are not asked.
func (s *Service) ProbeDrives(ctx context.Context, c accounts.Caller, id storage.NodeID) (unfinished []string, err error) {
	if err := accounts.RequireOperator("node.ProbeDrives", c); err != nil {
		return nil, err
	}
	statuses := s.n.monitor.lastStatuses()
	if id != "" {
		statuses = map[storage.NodeID]peer.Status{id: statuses[id]}
	}
	unfinished = []string{}
	for member := range testDrives(ctx, statuses, s.n.peers.ProbeDrives) {
		unfinished = append(unfinished, statuses[member].Name)
	}
	slices.Sort(unfinished)
	return unfinished, nil
}

// testDrives makes a call to each member that has drives, and returns those that did not finish it. This node calls
// itself over RPC too, so that a hanging drive cannot delay the response.
func testDrives(ctx context.Context, statuses map[storage.NodeID]peer.Status, call func(context.Context, storage.NodeID) (bool, error)) map[storage.NodeID]bool {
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

// isAnyContentLost reports whether a member had lost content at the last health check.
func (mon *monitor) isAnyContentLost() bool {
	for _, st := range mon.lastStatuses() {
		if st.Lost > 0 {
			return true
		}
	}
	return false
}

// measureCoding updates the node's health, and returns the present state of coded content. If there is any, all members
// first test their drives, because the loss of an idle drive shows only when it is used. Whatever relies on the margin
// of coded content must get it from here.
func (mon *monitor) measureCoding(ctx context.Context) health.Coding {
	var untested map[storage.NodeID]bool
	if len(mon.coding(nil).Schemes()) > 0 {
		statuses := mon.lastStatuses()
		untested = testDrives(ctx, statuses, func(ctx context.Context, id storage.NodeID) (bool, error) {
			if meta.Level(statuses[id].Level) < meta.Level6 {
				return mon.addresses.peers.ProbeDrives(ctx, id)
			}
			return mon.addresses.peers.CheckDrives(ctx, id)
		})
	}
	if ctx.Err() == nil { // otherwise all members would count as down
		mon.checkHealthAfterTest(ctx, untested)
	}
	coding := mon.coding(mon.lastStatuses())
	coding.Measured, coding.Untested = true, untested
	return coding
}

// MeasureMargin makes the members test their drives if any content is coded, so that [Service.Health] reports idle
// drives that are gone.
func MeasureMargin(ctx context.Context, s *Service) {
	if s.n.member.Load() && s.n.hasCodedContent() {
		s.n.monitor.measureCoding(ctx)
	}
}

// CheckDrives tests this node's drives for a member that measures the margin of coded content. It reports false if files
// have vanished, and the node does not know yet which.
func (s rpcServer) CheckDrives(ctx context.Context) (bool, error) {
	if err := s.n.requireMember(ctx); err != nil {
		return false, err
	}
	s.n.store.CheckDrives()
	return s.n.store.SampleShards(), nil
}

// ProbeDrives tests this node's drives for the member that received the operator's request.
func (s rpcServer) ProbeDrives(ctx context.Context) (bool, error) {
	if err := s.n.requireMember(ctx); err != nil {
		return false, err
	}
	s.n.ProbeDrives(ctx)
	return true, nil
}
