package node

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"time"

	"ringbin/node/accounts"
	"ringbin/node/health"
	"ringbin/node/state"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// The metadata has a record of what happened in the cluster, see [meta.Activity]. The functions in this file read it,
// and add what only a node or the leader notices.

// Times of what the leader adds to the record.
const (
	observeEvery  = 10 * time.Second // between two reports at least
	awayAfter     = 5 * time.Second  // a member that answers again sooner was not away
	problemAfter  = time.Minute      // a problem that is solved sooner is not recorded
	loginRecorded = 2 * time.Second  // how long a login of the operator waits for its entry
)

// recordedProblems are the codes of health that the record has. Others follow from members that are away, or are no
// events.
var recordedProblems = []string{health.CodeCopies, health.CodeCorrupt, health.CodeLost, health.CodeDisk, health.CodeNoRoom}

// Event is an entry in the record of what happened in the cluster.
type Event struct {
	meta.Activity

	Account string // name of the account, for a deposit
}

// Events returns a page of what happened in the last 90 days, the newest first. Only the operator may call it. It
// returns what this node has applied: without a majority, the operator needs the record most.
func (s *Service) Events(_ context.Context, c accounts.Caller, limit int, cursor string) (page state.Page[Event], err error) {
	const op = "node.Events"
	if err := accounts.RequireOperator(op, c); err != nil {
		return page, err
	}
	before, wrong := strconv.ParseInt(cmp.Or(cursor, "0"), 10, 64)
	if wrong != nil {
		return page, storage.Invalid(op, "invalid_parameter", "cursor", "what the page before has returned")
	}
	all, more, err := s.n.fsm.Activities(before, min(limit, state.PageMax), s.Now())
	if err != nil {
		return page, err
	}
	for _, a := range all {
		e := Event{Activity: a}
		if a.Kind == meta.ActivityDeposit {
			account, _, err := s.n.fsm.Account(a.Subject)
			if err != nil {
				return page, err
			}
			e.Account = cmp.Or(account.Name, account.Email, a.Subject)
		}
		page.Items = append(page.Items, e)
	}
	if more {
		page.Next = strconv.FormatInt(all[len(all)-1].Number, 10)
	}
	return page, nil
}

// FinishBackup records that a backup of the whole cluster is complete. It returns KindUnavailable (upgrade_unfinished)
// while members of an older version can't record it.
func (s *Service) FinishBackup(ctx context.Context, c accounts.Caller) error {
	if err := accounts.RequireBackup("node.FinishBackup", c); err != nil {
		return err
	}
	return s.state.Run(ctx, meta.RecordActivity{Kind: meta.ActivityBackup, Node: s.n.self()})
}

// RecordLogin records that the operator has logged in on this node. The operator must get in without a majority, too:
// then only the node's log has the login. who is the person who came through the provider, or "" for the token.
func (s *Service) RecordLogin(ctx context.Context, who string) {
	ctx, cancel := context.WithTimeout(ctx, loginRecorded)
	defer cancel()
	err := s.state.Run(ctx, meta.RecordActivity{Kind: meta.ActivityLogin, Node: s.n.self(), Who: who})
	s.logger.Info("the operator has logged in", "who", cmp.Or(who, "token"), "recorded", err == nil)
}

// observe reports what this leader sees of the cluster, if that has changed.
func (d *leaderDuties) observe(ctx context.Context) error {
	n := d.n
	if n.fsm.Level() < meta.LevelDates || time.Since(d.observed) < observeEvery {
		return nil
	}
	statuses, reasons := n.health.last()
	if len(statuses) == 0 { // there was no check yet
		return nil
	}
	was, _, err := n.fsm.Observed()
	if err != nil {
		return err
	}
	knows := func(code string, id storage.NodeID) bool {
		return slices.ContainsFunc(was.Conditions, func(c meta.Condition) bool { return c.Code == code && c.Node == id })
	}
	_, term := n.leads()
	now := meta.ObserveCluster{Leader: n.self()}
	for _, m := range n.fsm.Nodes() {
		_, answers := statuses[m.ID]
		// A new leader has not seen yet for how long a member is silent.
		if n.health.unreachable.DeadFor(m.ID, term) >= awayAfter || !answers && knows(health.CodeNodeDown, m.ID) {
			now.Conditions = append(now.Conditions, meta.Condition{Code: health.CodeNodeDown, Node: m.ID})
		}
	}
	for _, r := range reasons {
		if slices.Contains(recordedProblems, r.Code) && (time.Since(r.Since) >= problemAfter || knows(r.Code, "")) {
			now.Conditions = append(now.Conditions, meta.Condition{Code: r.Code, Count: r.Count})
		}
	}
	changed := now.Leader != was.Leader || len(now.Conditions) != len(was.Conditions) ||
		slices.ContainsFunc(now.Conditions, func(c meta.Condition) bool { return !knows(c.Code, c.Node) })
	if !changed {
		return nil
	}
	d.observed = time.Now()
	return n.state.Run(ctx, now)
}
