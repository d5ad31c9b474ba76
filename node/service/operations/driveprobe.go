package operations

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
	if err := accounts.RequireOperator("operations.ProbeDrives", c); err != nil {
		return nil, err
	}

	statuses := s.monitor.LastStatuses()
	if id != "" {
		statuses = map[storage.NodeID]peer.Status{id: statuses[id]}
	}

	unfinished = []string{}
	for member := range monitor.CallMembersWithDrives(ctx, statuses, s.peers.ProbeDrives) {
		unfinished = append(unfinished, statuses[member].Name)
	}
	slices.Sort(unfinished)
	return unfinished, nil
}

// MeasureMargin makes the members test their drives if any content is coded, so that the health report includes idle
// drives that are gone.
func (s *Service) MeasureMargin(ctx context.Context) {
	if s.view.HasJoined() && s.hasCodedContent() {
		s.monitor.MeasureCoding(ctx)
	}
}
