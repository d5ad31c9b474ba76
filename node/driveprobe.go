package node

import (
	"context"
	"slices"

	"ringbin/cluster/peer"
	"ringbin/node/internal/monitor"
	"ringbin/node/service/accounts"
	"ringbin/storage"
)

// ProbeDrives makes one member, or all members if id is empty, test their drives, which wakes idle ones. It
// returns the names of the members that have drives and did not finish the test. Other members are not asked.
func (s *Service) ProbeDrives(ctx context.Context, c accounts.Caller, id storage.NodeID) (unfinished []string, err error) {
	if err := accounts.RequireOperator("node.ProbeDrives", c); err != nil {
		return nil, err
	}
	statuses := s.n.monitor.LastStatuses()
	if id != "" {
		statuses = map[storage.NodeID]peer.Status{id: statuses[id]}
	}
	unfinished = []string{}
	for member := range monitor.CallMembersWithDrives(ctx, statuses, s.n.peers.ProbeDrives) {
		unfinished = append(unfinished, statuses[member].Name)
	}
	slices.Sort(unfinished)
	return unfinished, nil
}

// MeasureMargin makes the members test their drives if any content is coded, so that [Service.Health] reports idle
// drives that are gone.
func (s *Service) MeasureMargin(ctx context.Context) {
	if s.n.view.HasJoined() && s.n.hasCodedContent() {
		s.n.monitor.MeasureCoding(ctx)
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
