package leader

import (
	"context"
	"maps"
	"slices"
	"time"

	"ringbin/cluster"
	"ringbin/node/internal/localview"
	"ringbin/node/internal/periodic"
	"ringbin/node/service/content"
	"ringbin/storage"
)

// RunRenewals charges the renewals that are due, until ctx ends. It is no task of the janitor, because it waits for
// other nodes. [Loops.RetryRenewals] takes over the renewals that cannot be charged.
func (l *Loops) RunRenewals(ctx context.Context, raft *cluster.Raft) {
	var checked time.Time
	periodic.Repeat(ctx, loopEvery, nil, func(ctx context.Context) {
		more := time.Since(checked) >= cleanupInterval(l.view.FSM.Settings())
		for more && mayRunUpkeep(ctx, raft.IsLeader(), l.view.FSM.Handover()) {
			checked = time.Now()

			var err error
			more, err = l.uploads.RenewDue(ctx, l.clock.EstimateTimes().Settled)
			warnOfFailure(l.view.Logger, "renewing uploads failed", err)
		}
	})
}

// Limits of the retries of renewals.
const (
	renewalsPerTurn     = 16          // that one account retries before the next account has its turn
	renewalTurnTime     = time.Second // after which a turn begins no further retry, because each may copy content
	renewalsSurveyed    = 256         // whose copies a turn looks for, to pass over lost content quickly
	renewingAccountsMax = 10_000      // a search stops adding accounts at this number, and continues there the next time
	renewalFailurePause = 3           // cleanup intervals that an account waits after a turn in which all retries failed
	renewalSearchFactor = 100         // searching for accounts may take 1/renewalSearchFactor of the time
	futileTurnFactor    = 10          // the turns that renew nothing may together take 1/futileTurnFactor of the time
	restsPerGrace       = 100         // an account has at least this many turns in a grace period
)

// renewalRetrier runs on the leader, and retries the renewals that could not be charged when they were due. It is no task
// of the janitor, because restoring an expired upload can mean copying its content. A new leader needs none of its state.
type renewalRetrier struct {
	view *localview.View

	raft    *cluster.Raft
	uploads content.Retention

	nextSearch  time.Time
	searchAfter string                  // the account at which the search continues
	turns       map[string]*renewalTurn // by account
	grace       time.Duration           // from which the turns' rests were computed
}

// renewalTurn is the position in one account's waiting renewals, so that those that fail do not block the others.
type renewalTurn struct {
	from      []byte
	finished  bool
	notBefore time.Time
}

// RetryRenewals retries the renewals that could not be charged until ctx ends, whenever this node is the leader.
func (l *Loops) RetryRenewals(ctx context.Context, raft *cluster.Raft) {
	r := &renewalRetrier{view: l.view, raft: raft, uploads: l.uploads, turns: map[string]*renewalTurn{}}
	periodic.Repeat(ctx, loopEvery, nil, func(ctx context.Context) {
		for more := true; more && r.mayWrite(ctx); {
			warnOfFailure(r.view.Logger, "searching for renewals to retry failed", r.findAccounts(ctx))
			more = r.runRound(ctx)
		}
	})
}

func (r *renewalRetrier) mayWrite(ctx context.Context) bool {
	return mayRunUpkeep(ctx, r.raft.IsLeader(), r.view.FSM.Handover())
}

// findAccounts adds the accounts that can now pay for a renewal, if a search is due.
func (r *renewalRetrier) findAccounts(ctx context.Context) error {
	began := time.Now()
	if began.Before(r.nextSearch) {
		return nil
	}
	interval := cleanupInterval(r.view.FSM.Settings())
	r.nextSearch = began.Add(interval)

	for ctx.Err() == nil && len(r.turns) < renewingAccountsMax {
		accounts, next, err := r.view.FSM.AccountsAbleToRenew(r.searchAfter)
		if err != nil {
			return err
		}
		for _, account := range accounts {
			if r.turns[account] == nil {
				r.turns[account] = &renewalTurn{}
			}
		}

		r.searchAfter = next
		if next == "" {
			break
		}
		r.nextSearch = began.Add(max(interval, renewalSearchFactor*time.Since(began)))
	}
	return nil
}

// runRound gives each account one turn, and reports whether any has made progress.
func (r *renewalRetrier) runRound(ctx context.Context) (progress bool) {
	r.followGrace()
	for _, account := range slices.Sorted(maps.Keys(r.turns)) {
		turn := r.turns[account]
		switch {
		case !r.mayWrite(ctx):
			return false
		case time.Now().Before(turn.notBefore):
			continue
		case turn.finished:
			delete(r.turns, account)
			continue
		}

		began := time.Now()
		retried, err := r.takeTurn(ctx, account, turn)
		pause := cleanupInterval(r.view.FSM.Settings())
		if err != nil {
			r.view.Logger.Warn("retrying a renewal failed", "account", account, "err", err)
			pause *= renewalFailurePause
		}

		if retried > 0 {
			progress = true
			continue
		}

		rest := restAfterFutileTurn(time.Since(began), len(r.turns), r.grace)
		turn.notBefore = time.Now().Add(max(pause, rest))
	}
	return progress
}

// followGrace ends all rests if the grace period has changed, because they might outlast the new one.
func (r *renewalRetrier) followGrace() {
	grace := time.Duration(r.view.FSM.Settings().DeletionGraceSeconds) * time.Second
	if grace == r.grace {
		return
	}

	r.grace = grace
	for _, turn := range r.turns {
		turn.notBefore = time.Time{}
	}
}

// restAfterFutileTurn paces the turns that renew nothing, which go on for as long as content stays lost. The rest is
// short against the grace period, so that a deposit still saves what has expired.
func restAfterFutileTurn(took time.Duration, accounts int, grace time.Duration) time.Duration {
	return min(futileTurnFactor*took*time.Duration(accounts), grace/restsPerGrace)
}

// takeTurn retries an account's next renewals. It returns the number of applied retries, and the last error.
func (r *renewalRetrier) takeTurn(ctx context.Context, account string, turn *renewalTurn) (retried int, failure error) {
	page, next, err := r.view.FSM.RenewalsToRetry(account, turn.from, renewalsSurveyed)
	if err != nil {
		return 0, err
	}
	turn.from = next
	turn.finished = next == nil

	cids := make([]storage.CID, len(page))
	for i, w := range page {
		cids[i] = w.CID
	}
	unreadable, err := r.uploads.FindUnreadable(ctx, cids)
	if err != nil {
		return 0, err
	}

	began := time.Now()
	attempts := 0
	for _, w := range page {
		_, lost := unreadable[w.CID]
		if lost && w.Paused {
			continue
		}
		if attempts == renewalsPerTurn || time.Since(began) > renewalTurnTime {
			turn.from = w.Position
			turn.finished = false
			break
		}

		attempts++
		if err := r.uploads.RetryRenewal(ctx, account, w.CID, lost); err != nil {
			failure = err
			continue
		}
		retried++
	}
	return retried, failure
}
