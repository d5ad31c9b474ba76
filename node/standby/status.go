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
	v.reporting = on
	v.needs = needs
}

func (v *view) setCaughtUp(began time.Time, reaches int64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.proven = began
	v.reaches = reaches
}

// setReportResult records whether the primary has refused the last report.
func (v *view) setReportResult(err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.refused = ""
	if storage.KindOf(err) == storage.KindConflict {
		v.refused = describe(err)
	}
}

// reach returns the date before which a state has all writes, and the time from which its lag counts.
// The caller has the lock.
func (v *view) reach(st datadir.StandbyState) (reaches, since time.Time) {
	isPastLastProof := st.Reaches > v.reaches
	if isPastLastProof || st.Successor != "" {
		recorded := time.UnixMilli(st.Reaches)
		return recorded.UTC(), recorded
	}
	return time.UnixMilli(v.reaches).UTC(), v.proven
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

	v.failure = text
	v.lasting = f.phase.get().isBlocked() || needsOperator(err)
	v.lacking = lacking
}

// needsOperator reports whether a round would fail in the same way until the operator acts.
func needsOperator(err error) bool {
	wrongPrimary := errors.Is(err, errOtherCluster) || errors.Is(err, errRetired) || isTokenRefused(err)
	return wrongPrimary || storage.KindOf(err) == storage.KindFull
}

// status may be called from any goroutine.
func (f *follower) status() Status {
	id := f.dir.Identity()
	r := id.Standby
	space := measureSpace(f.store)
	now := time.Now()

	v := f.view
	v.mu.Lock()
	defer v.mu.Unlock()

	s := Status{
		Health:          health.Health{Ready: hasPrimaryState(r), Reasons: []health.Reason{}},
		Name:            r.Link.Name,
		Cluster:         r.State.Cluster,
		Index:           r.State.Index,
		MissingBlobs:    f.upkeep.missing.Load(),
		ScrubAgeSeconds: f.upkeep.replicas.ScrubStatus().Age(now).Seconds(),
		Problem:         cmp.Or(r.Stopped, f.describeProblem(), describeRetirement(id), v.refused, describeFormer(r)),
		LastError:       v.failure,
		Warning:         space.describeLow(),
		Space:           space,
		LackingBytes:    v.lacking.total(),
	}

	since := v.started
	if s.Ready {
		s.Reaches, since = v.reach(r.State)
	}
	lag := now.Sub(since)
	s.LagSeconds = max(lag.Seconds(), 0)

	addReason := func(code, text string) {
		s.Reasons = append(s.Reasons, health.Reason{Code: code, Count: 1, Text: text, Since: since})
	}
	if text := cmp.Or(s.Problem, s.Warning); text != "" {
		addReason(health.CodeStandbyProblem, text)
	}
	if !s.Ready || lag >= health.StandbyLagMax {
		addReason(health.CodeStandbyBehind, describeLag(s))
	}

	switch {
	case len(s.Reasons) == 0:
		s.Status = "ok"
	case s.Ready:
		s.Status = "degraded"
	default:
		s.Status = "unavailable"
	}
	return s
}

func describeLag(s Status) string {
	text := "the first copy is not complete"
	if s.Ready {
		text = "the standby reaches only to " + s.Reaches.Format(time.RFC3339)
	}
	if s.LastError != "" {
		text += ": " + s.LastError
	}
	return text
}

// describeProblem needs the lock of the view.
func (f *follower) describeProblem() string {
	if f.view.lasting {
		return f.view.failure
	}
	if text := f.describeBadDrive(); text != "" {
		return text
	}
	if n := f.upkeep.missing.Load(); n > 0 {
		return fmt.Sprintf(`%d blobs are missing: check the standby's log, and run "ringbin cluster lost" at the primary`, n)
	}
	return ""
}

// runReports reports regularly, and soon after a change, also while a round takes long.
func (f *follower) runReports(ctx context.Context) {
	var last Status
	var sent time.Time
	var warned bool
	for {
		if periodic.Sleep(ctx, pollEvery) != nil {
			return
		}
		if err := f.upkeep.saveSuspicion(); err != nil {
			f.Logger.Warn("corrupt content is not recorded", "err", err)
		}

		s := f.status()
		if s.Warning != "" && !warned {
			f.Logger.Warn("the standby will soon be full", "reason", s.Warning)
		}
		warned = s.Warning != ""

		changed := s.Ready != last.Ready || s.Problem != last.Problem
		if !changed && time.Since(sent) < reportEvery {
			continue
		}

		err := f.report(ctx)
		if !errors.Is(err, errNotReporting) { // a round shows the other failures
			last = s
			sent = time.Now()
		}
	}
}

var errNotReporting = errors.New("the primary's history is not checked")

// report tells the primary how far the standby is. It may be called from any goroutine.
func (f *follower) report(ctx context.Context) error {
	s := f.status()
	p, reporting := f.progress(s)
	if !reporting {
		return errNotReporting
	}

	sending, cancel := context.WithTimeout(ctx, reportEvery) // or it would reach a primary that has restarted unchecked
	defer cancel()
	err := f.source.Report(sending, p)
	f.view.setReportResult(err)
	if err != nil {
		return err
	}

	if !s.Ready {
		return nil
	}
	return f.save(func(r *datadir.Standby) { r.Reported = s.Index })
}

// progress returns the report for a status, and whether it may be sent.
func (f *follower) progress(s Status) (p feed.Progress, reporting bool) {
	v := f.view
	v.mu.Lock()
	defer v.mu.Unlock()

	p = feed.Progress{
		Name:    s.Name,
		Log:     string(f.dir.Identity().Node),
		Cluster: v.cluster,
		Index:   max(v.needs, 1),
		Problem: s.Problem,
		Warning: s.Warning,
		Standby: true,
	}
	if s.Ready {
		p.Index = max(p.Index, s.Index)
		p.Reaches = s.Reaches.UnixMilli()
	}
	return p, v.reporting
}
