package operations

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"ringbin/cluster/peer"
	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// Limits of one page of the search for lost content.
const (
	// lostBatch is the number of rows that are checked together. A peer must find that many files on a hard disk
	// before its RPC times out.
	lostBatch = 256
	// lostPageTime is the time after which a page ends although it is empty, so that the client does not time out.
	lostPageTime = 2 * time.Second
)

// LostContent is the use of content of which the nodes have reported neither a good replica nor enough shards.
type LostContent struct {
	meta.ContentUse

	Email string `json:"email,omitempty"` // of the account
	// Unanswered has the names of the members that could have a replica or a shard, but did not answer. The blob is
	// known to be lost only if there are none.
	Unanswered []string `json:"unanswered"`
}

// LostContent searches for records whose content cannot be read, in the order of [meta.FSM.ContentUses]. It asks
// the nodes during the call, and makes them test their drives before the first page. Any page may be empty: the search
// is complete only when Next is "".
func (s *Service) LostContent(ctx context.Context, c accounts.Caller, cursor string) (page state.Page[LostContent], err error) {
	const op = "operations.LostContent"
	if err := accounts.RequireOperator(op, c); err != nil {
		return page, err
	}

	began := time.Now()
	if err := s.reads.CatchUp(ctx); err != nil {
		return page, err
	}

	if cursor == "" {
		// A member that is down soon drops out of the test, and a drive that hangs soon fails, so a retry succeeds.
		unfinished, err := s.ProbeDrives(ctx, c, "")
		if err != nil {
			return page, err
		}
		if len(unfinished) > 0 {
			return page, &storage.Error{
				Op: op, Kind: storage.KindUnavailable,
				Text: "Cannot search for lost content until these members have tested their drives: " + strings.Join(unfinished, ", "),
			}
		}
	}

	page.Next = cursor
	for {
		// Repair and backups decide expiry by the settled date, too.
		var uses []meta.ContentUse
		uses, page.Next, err = s.fsm.ContentUses(page.Next, lostBatch, s.fsm.Times().Settled)
		if err != nil {
			return page, err
		}

		page.Items, err = s.selectLost(ctx, uses)
		if err != nil {
			return page, err
		}

		endsPage := len(page.Items) > 0 || page.Next == "" || time.Since(began) >= lostPageTime
		if endsPage {
			return page, nil
		}
	}
}

// selectLost returns the uses whose content has neither a good replica nor enough shards.
func (s *Service) selectLost(ctx context.Context, uses []meta.ContentUse) ([]LostContent, error) {
	cids := make([]storage.CID, len(uses))
	for i, u := range uses {
		cids[i] = u.CID
	}
	silent, err := s.replicas.FindLost(ctx, cids)
	if err != nil {
		return nil, err
	}

	found := []LostContent{}
	for _, u := range uses {
		ids, lost := silent[u.CID]
		if !lost {
			continue
		}

		account, _, err := s.fsm.Account(u.Account)
		if err != nil {
			return nil, err
		}
		found = append(found, LostContent{ContentUse: u, Email: account.Email, Unanswered: s.sortedMemberNames(ids)})
	}
	return found, nil
}

// sortedMemberNames returns the names of members, or their ids if they have none. The result is never nil.
func (s *Service) sortedMemberNames(ids []storage.NodeID) []string {
	names := make([]string, len(ids))
	for i, id := range ids {
		member, _ := s.fsm.Node(id)
		names[i] = cmp.Or(member.Name, string(id))
	}
	slices.Sort(names)
	return names
}

// ScheduleRepair makes every member start a repair pass, which spreads refilled content and updates the health report.
// It does not wait for the passes, and returns the names of the members that did not accept the call.
func (s *Service) ScheduleRepair(ctx context.Context, c accounts.Caller) (unanswered []string, err error) {
	if err := accounts.RequireOperator("operations.ScheduleRepair", c); err != nil {
		return nil, err
	}

	var members []storage.NodeID
	for _, m := range s.fsm.Nodes() {
		members = append(members, m.ID)
	}

	var failed []storage.NodeID
	for _, r := range peer.FanOut(ctx, members, len(members), s.peers.ScheduleRepair) {
		if r.Err != nil {
			failed = append(failed, r.ID)
		}
	}
	return s.sortedMemberNames(failed), nil
}
