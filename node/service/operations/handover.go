package operations

import (
	"context"
	"fmt"
	"time"

	"ringbin/node/datadir"
	"ringbin/node/feed"
	"ringbin/node/internal/periodic"
	"ringbin/node/internal/printable"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// handoverLagMax is the lag above which a handover would keep clients waiting for long.
const handoverLagMax = time.Minute

// A standby shows that it is ready a moment before its report arrives, so a handover waits for that report.
const standbyReportWait, standbyReportPoll = 2 * time.Second, 100 * time.Millisecond

// HandoverStatus describes a planned switch to a standby.
type HandoverStatus struct {
	To        string    `json:"to"`
	Since     time.Time `json:"since"`
	Successor string    `json:"successor,omitempty"` // id of the standby's cluster, once it was promoted
}

func describeHandover(h meta.SiteHandover) *HandoverStatus {
	if h.Index == 0 {
		return nil
	}
	return &HandoverStatus{h.Name, time.Unix(h.Date/1000, 0).UTC(), h.Successor}
}

// CheckNotHandedOver returns the error that clients get during a handover. Reads are refused too, because they may be outdated.
func (s *Service) CheckNotHandedOver(ctx context.Context) error {
	if s.fsm.Handover().Index != 0 {
		_ = s.reads.CatchUp(ctx) // another node may have acknowledged a cancellation
	}
	if s.fsm.Handover().Index == 0 {
		return nil
	}
	return &storage.Error{Op: "operations.CheckNotHandedOver", Kind: storage.KindUnavailable, Code: errcode.HandedOver}
}

func handoverConflict(format string, args ...any) error {
	return &storage.Error{Op: "operations.handoverConflict", Kind: storage.KindConflict, Code: errcode.Conflict, Text: fmt.Sprintf(format, args...)}
}

// BeginHandover stops serving clients, so that a standby can take over without a loss. Unless it is forced, it first
// checks that the standby is ready.
func (s *Service) BeginHandover(ctx context.Context, c accounts.Caller, to string, force bool) (*HandoverStatus, error) {
	const op = "operations.BeginHandover"
	if err := accounts.RequireOperator(op, c); err != nil {
		return nil, err
	}
	if err := s.reads.CatchUp(ctx); err != nil {
		return nil, err
	}

	if !force {
		if err := s.awaitReadyStandby(ctx, to); err != nil {
			return nil, err
		}
	}

	err := s.state.RunCommand(ctx, meta.BeginHandover{Name: to})
	if storage.KindOf(err) == storage.KindNotFound {
		err = &storage.Error{Op: op, Kind: storage.KindNotFound, Code: errcode.NotFound, Text: `No standby has this name: "ringbin cluster status" lists them`}
	} else if storage.KindOf(err) == storage.KindConflict {
		err = handoverConflict(`The cluster is handed over to another standby: first run "ringbin cluster handover --cancel"`)
	}
	return describeHandover(s.fsm.Handover()), err
}

func (s *Service) awaitReadyStandby(ctx context.Context, to string) error {
	ctx, cancel := context.WithTimeout(ctx, standbyReportWait)
	defer cancel()

	for {
		unready := s.checkStandbyIsReady(to)
		if unready == nil {
			return nil
		}
		if err := periodic.Sleep(ctx, standbyReportPoll); err != nil {
			return unready
		}
	}
}

func (s *Service) checkStandbyIsReady(to string) error {
	if s.fsm.Handover().Index != 0 {
		return nil // the command decides whether this repeats the running handover
	}
	return checkMayHandOver(s.monitor.FollowersWithClashes(), to, s.clock.NowForExpiry())
}

// checkMayHandOver returns an error if the standby named `to` has a problem, or has not caught up.
func checkMayHandOver(followers []meta.Follower, to string, now int64) error {
	for _, f := range followers {
		if !f.Last.Standby || f.Last.Name != to {
			continue
		}

		lag := time.Duration(f.Lag(now)) * time.Millisecond
		switch {
		case f.Last.Problem != "":
			return handoverConflict("The standby has a problem: %s. Solve that first, because this cluster may have the only complete copy. "+
				"--force stops serving clients anyway", f.Last.Problem)
		case f.Last.Reaches == 0, lag > handoverLagMax:
			return handoverConflict(`The standby has not caught up: wait until "ringbin cluster status" shows that it has. With --force, clients get no service until then`)
		}
	}
	return nil
}

// RememberHandover records a completed handover in node.json. The state forgets it with a cancellation, after which the
// abandoned cluster would pass for one that has replaced this one.
func (s *Service) RememberHandover() error {
	applied := s.fsm.AppliedIndex() // first, so that it never includes the cancellation
	successor := s.fsm.Handover().Successor

	known := s.view.Dir.Identity()
	isRecorded := successor == known.HandedOverTo && applied <= known.HandedOverUntil
	if successor == "" || isRecorded {
		return nil
	}

	return s.view.Dir.UpdateIdentity(func(id *datadir.Identity) {
		id.HandedOverTo = successor
		id.HandedOverUntil = applied
	})
}

// CancelHandover serves clients again. Once the standby has taken over, it must be forced.
func (s *Service) CancelHandover(ctx context.Context, c accounts.Caller, force bool) error {
	if err := accounts.RequireOperator("operations.CancelHandover", c); err != nil {
		return err
	}

	if err := s.RememberHandover(); err != nil {
		return err
	}

	err := s.state.RunCommand(ctx, meta.CancelHandover{Force: force})
	if storage.KindOf(err) == storage.KindConflict {
		return handoverConflict(`The standby was already promoted, and may have later writes. If its node does not start, run "ringbin config check" there. ` +
			`To switch back, first make a node of this cluster its standby, with other-site or "ringbin standby follow". ` +
			"Only if the promoted cluster is lost and stays off, add --force, which gives up its writes; its backup or standby may still have them")
	}
	return err
}

// CompleteHandover allows a standby to accept writes.
func (s *Service) CompleteHandover(ctx context.Context, c accounts.Caller, t feed.Takeover) error {
	if err := accounts.RequireBackupAccess("operations.CompleteHandover", c); err != nil {
		return err
	}

	t.Successor = printable.Text(t.Successor)
	err := s.state.RunCommand(ctx, meta.CompleteHandover(t))
	if storage.KindOf(err) == storage.KindConflict {
		return handoverConflict(`The cluster is not handed over to this standby, or a copy of it was promoted: see "ringbin cluster status" at the primary`)
	}
	return err
}
