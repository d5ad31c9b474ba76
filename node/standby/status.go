package standby

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"ringbin/node/datadir"
	"ringbin/node/feed"
	"ringbin/node/health"
	"ringbin/node/internal/periodic"
	"ringbin/storage"
)

// Status describes a running standby. It is ready if it has a state to promote.
type Status struct {
	health.Health

	Name            string    `json:"name"`
	Cluster         string    `json:"cluster_id"` // of the primary
	Index           uint64    `json:"index"`
	Reaches         time.Time `json:"reaches,omitzero"`
	LagSeconds      float64   `json:"lag_seconds"`
	MissingBlobs    int64     `json:"missing_blobs"`
	ScrubAgeSeconds float64   `json:"scrub_age_seconds"`
	Problem         string    `json:"problem,omitempty"` // that needs the operator
	LastError       string    `json:"last_error,omitempty"`
	Warning         string    `json:"warning,omitempty"` // about a problem to come; it does not prevent a handover
	Space           Space     `json:"space"`
	LackingBytes    int64     `json:"lacking_bytes,omitempty"` // estimated space that a full standby lacks to catch up
}

// view is what other goroutines know of a follower's rounds.
type view struct {
	started time.Time

	mu        sync.Mutex // protects the fields below
	reporting bool       // the last response was from the right cluster, and its history is checked
	cluster   string     // the id of that cluster
	needs     uint64     // the log is needed from this index on
	// The last round that has caught up began at `proven` by this machine's clock, and at `reaches` by the primary's.
	proven  time.Time
	reaches int64
	failure string // of the last round
	lasting bool   // that failure needs the operator
	lacking lack   // if that failure is a full disk
	refused string // why the primary does not accept the reports
}

func (v *view) setCluster(id string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.cluster = id
}

func (v *view) setReporting(on bool, needs uint64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.reporting, v.needs = on, needs
}

func (v *view) setCaughtUp(began time.Time, reaches int64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.proven, v.reaches = began, reaches
}

// recordOutcome shows the result of a round in the status, and logs it if it differs from the last one.
func (f *follower) recordOutcome(ctx context.Context, err error) {
	var text string
	var lacking lack
	switch {
	case storage.KindOf(err) == storage.KindFull:
		lacking = f.estimateLack(ctx)
		text = describeFull(f.record(), lacking)
	case err != nil:
		text = describeFailure(f.record(), err)
	default:
		f.backlog = backlog{}
	}

	v := f.view
	v.mu.Lock()
	defer v.mu.Unlock()
	switch text {
	case v.failure:
	case "":
		f.Logger.Info("the standby follows again")
	default:
		f.Logger.Warn("the standby does not follow", "err", text)
	}
	v.failure, v.lasting, v.lacking = text, f.phase.get().isBlocked() || needsOperator(err), lacking
}

// needsOperator reports whether a round would fail in the same way until the operator acts.
func needsOperator(err error) bool {
	wrongPrimary := errors.Is(err, errOtherCluster) || errors.Is(err, errRetired) || isTokenRefused(err)
	return wrongPrimary || storage.KindOf(err) == storage.KindFull
}

// status may be called from any goroutine.
func (f *follower) status() Status {
	id, space := f.dir.Identity(), measureSpace(f.store)
	r, v, now := id.Standby, f.view, time.Now()
	v.mu.Lock()
	defer v.mu.Unlock()
	s := Status{
		Health: health.Health{Status: "unavailable", Ready: hasPrimaryState(r), Reasons: []health.Reason{}},
		Name:   r.Link.Name, Cluster: r.State.Cluster, Index: r.State.Index, LastError: v.failure,
		MissingBlobs: f.upkeep.missing.Load(), ScrubAgeSeconds: f.upkeep.replicas.ScrubStatus().Age(now).Seconds(),
		Space: space, Warning: space.describeLow(), LackingBytes: v.lacking.total(),
	}
	since, behind := v.started, "the first copy is not complete"
	if s.Ready {
		s.Reaches, since = time.UnixMilli(v.reaches).UTC(), v.proven
		if r.State.Reaches > v.reaches || r.State.Successor != "" {
			s.Reaches, since = time.UnixMilli(r.State.Reaches).UTC(), time.UnixMilli(r.State.Reaches)
		}
		behind = "the standby reaches only to " + s.Reaches.Format(time.RFC3339)
	}
	s.LagSeconds = max(now.Sub(since).Seconds(), 0)
	if v.failure != "" {
		behind += ": " + v.failure
	}
	s.Problem = cmp.Or(r.Stopped, f.describeProblem(), describeRetirement(id), v.refused, describeFormer(r))
	if text := cmp.Or(s.Problem, s.Warning); text != "" {
		s.Reasons = append(s.Reasons, health.Reason{Code: health.CodeStandbyProblem, Count: 1, Text: text, Since: since})
	}
	if !s.Ready || now.Sub(since) >= health.StandbyLagMax {
		s.Reasons = append(s.Reasons, health.Reason{Code: health.CodeStandbyBehind, Count: 1, Text: behind, Since: since})
	}
	if len(s.Reasons) == 0 {
		s.Status = "ok"
	} else if s.Ready {
		s.Status = "degraded"
	}
	return s
}

// describeProblem needs the lock of the view.
func (f *follower) describeProblem() string {
	if f.view.lasting {
		return f.view.failure
	}
	if n := f.upkeep.missing.Load(); n > 0 {
		return cmp.Or(f.describeBadDrive(), fmt.Sprintf(`%d blobs are missing: check the standby's log, and run "ringbin cluster lost" at the primary`, n))
	}
	return f.describeBadDrive()
}

// runReports reports regularly, and soon after a change, also while a round takes long.
func (f *follower) runReports(ctx context.Context) {
	var last Status
	var warned bool
	for sent := (time.Time{}); periodic.Sleep(ctx, pollEvery) == nil; {
		if err := f.upkeep.saveSuspicion(); err != nil {
			f.Logger.Warn("corrupt content is not recorded", "err", err)
		}
		s := f.status()
		if s.Warning != "" && !warned {
			f.Logger.Warn("the standby will soon be full", "reason", s.Warning)
		}
		warned = s.Warning != ""
		if time.Since(sent) < reportEvery && s.Ready == last.Ready && s.Problem == last.Problem {
			continue
		}
		if err := f.report(ctx); !errors.Is(err, errNotReporting) { // a round shows the other failures
			last, sent = s, time.Now()
		}
	}
}

var errNotReporting = errors.New("the primary's history is not checked")

// report tells the primary how far the standby is. It may be called from any goroutine.
func (f *follower) report(ctx context.Context) error {
	s, v := f.status(), f.view
	v.mu.Lock()
	p := feed.Progress{Name: s.Name, Log: string(f.dir.Identity().Node), Index: max(v.needs, 1), Problem: s.Problem, Warning: s.Warning, Standby: true}
	p.Cluster = v.cluster
	reporting := v.reporting
	v.mu.Unlock()
	if !reporting {
		return errNotReporting
	}
	if s.Ready {
		p.Index, p.Reaches = max(p.Index, s.Index), s.Reaches.UnixMilli()
	}
	sending, cancel := context.WithTimeout(ctx, reportEvery) // or it would reach a primary that has restarted unchecked
	defer cancel()
	err := f.source.Report(sending, p)
	v.mu.Lock()
	v.refused = ""
	if storage.KindOf(err) == storage.KindConflict {
		v.refused = describe(err)
	}
	v.mu.Unlock()
	if err != nil || !s.Ready {
		return err
	}
	return f.save(func(r *datadir.Standby) { r.Reported = s.Index })
}
