package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"ringbin/storage"
	"ringbin/storage/meta"
)

// Point describes the past state that the option --at has selected.
type Point struct {
	Name      string    `json:"name"` // as --at accepts it
	Time      time.Time `json:"time"` // of its last entry
	Index     uint64    `json:"index"`
	StateHash string    `json:"state_hash"` // as the cluster had it, before any correction
	// ProtectedUntil is the date of the newest state with which it was compared. Later revocations, burns and takedowns are unknown.
	ProtectedUntil time.Time         `json:"protected_until,omitzero"`
	Corrections    []meta.Correction `json:"corrections,omitempty"`
	Warnings       []string          `json:"warnings,omitempty"`
	// Asked is how a time was understood. NextWrite is the name of the point after a write that closely follows that time.
	Asked     time.Time `json:"asked,omitzero"`
	NextWrite string    `json:"next_write,omitempty"`
}

// pastState is the metadata at a Point. The caller must close its fsm.
type pastState struct {
	*replay

	timeline *Timeline
	at       place
	point    *Point

	nextWriteWarning string // one of the point's warnings, or ""
}

// openPoint loads the state that the option --at selects.
func (tg *target) openPoint(ctx context.Context, at string) (*pastState, error) {
	m, err := parseMoment(at)
	if err != nil {
		return nil, err
	}
	p := &pastState{}
	if p.timeline, err = tg.readTimeline(ctx); err != nil {
		return nil, err
	}
	m = p.timeline.orUnixTime(m, at)
	if p.at, err = tg.locate(ctx, p.timeline, m); err != nil {
		return nil, err
	}
	warnings, err := p.checkHistory(m)
	if err != nil {
		return nil, err
	}

	if p.replay, err = tg.openReplay(ctx, "point", p.at.base.Manifest); err != nil {
		return nil, p.explainDamagedBase(err)
	}
	if err = p.advance(ctx, p.timeline.logs[p.at.base.Log], p.at.index); isMissingOrCorrupt(err) {
		err = replayError("%s. Choose a time before %s, or after the next snapshot", ErrorMessage(err), formatDate(p.last.Date))
	}
	if err != nil {
		return nil, errors.Join(err, p.close())
	}

	p.point = &Point{Name: p.at.String(), Time: toTime(p.last.Date), Index: p.fsm.AppliedIndex(), StateHash: p.stateHash(), Warnings: warnings}
	if !m.time.IsZero() {
		p.point.Asked = toTime(m.time.UnixMilli())
		if err := p.mentionNextWrites(ctx, m); err != nil {
			return nil, errors.Join(err, p.close())
		}
	}
	if text := p.timeline.quietTailWarning(m.time); text != "" {
		p.warn("%s", text)
	}
	if p.at.base.Log == "" && m.time.Sub(p.point.Time) >= time.Second {
		p.warn("the backup was not continuous at %s, so this is the last snapshot before that time", formatDate(m.time.UnixMilli()))
	}
	if p.timeline.hasUnusableEnd(cmp.Or(logGeneration(p.at.base.Log), p.at.base.generation)) {
		p.warn(`a later part of the backup is damaged or has no snapshot yet, so its writes, revocations, burns and takedowns are unknown: see "ringbin backup list"`)
	}
	return p, nil
}

// checkHistory keeps a copy of the cluster from being taken for the original, unless the moment names it.
func (p *pastState) checkHistory(m moment) (warnings []string, err error) {
	switch {
	case m.name != "":
		return nil, nil
	case m.time.IsZero():
		return p.timeline.checkNewest(p.at.base)
	}

	own, rivals := p.timeline.rivalsOf(p.at.base)
	for _, h := range rivals {
		if h.beganBefore(own) {
			warnings = append(warnings, fmt.Sprintf("this moment may come from a copy of the cluster, because an earlier history was still running: %v", h))
		}
	}
	return warnings, nil
}

func (p *pastState) explainDamagedBase(err error) error {
	if !isMissingOrCorrupt(err) {
		return err
	}
	advice := `Select another moment from "ringbin backup list"`
	if older, found := p.timeline.backups.baseFor(p.at.base.Log, p.at.base.Index-1); found && p.timeline.endOf(older).index >= p.at.index {
		advice = fmt.Sprintf("The snapshot before it leads to the same moment: use --at %v", place{older, p.at.index})
	}
	return replayError("snapshot %s is damaged: %s. %s", p.at.base.Name, ErrorMessage(err), advice)
}

func (p *pastState) warn(format string, args ...any) {
	p.point.Warnings = append(p.point.Warnings, fmt.Sprintf(format, args...))
}

func (p *pastState) addCorrections(found []meta.Correction, err error) error {
	p.point.Corrections = meta.MergeCorrections(p.point.Corrections, found)
	return err
}

// protect corrects the state so that it undoes no later protection, and expires no object again.
func (p *pastState) protect(ctx context.Context) error {
	p.point.ProtectedUntil = p.point.Time
	states, copies := p.timeline.laterStates(p.at, p.point.Time)
	for _, h := range copies {
		p.warn("a copy of the cluster seems to have run beside it, and that copy's revocations, burns and takedowns are not kept: %v", h)
	}
	for _, end := range states {
		if err := p.keepProtectionsOf(ctx, end); err != nil {
			return err
		}
	}
	if err := p.addCorrections(p.fsm.BurnNotesWithout(p.burned)); err != nil {
		return err
	}
	return p.addCorrections(p.fsm.DisableLifecycleRules())
}

// keepProtectionsOf compares the state with a later one. Damage after the point must not prevent its restore, so it then
// uses as much as it can read, and warns.
func (p *pastState) keepProtectionsOf(ctx context.Context, end place) error {
	const damaged = "the latest revocations, burns and takedowns may be missing, because the backup is damaged: %s"
	later, err := p.openLater(ctx, end.base)
	if isMissingOrCorrupt(err) {
		p.warn(damaged, ErrorMessage(err))
		at := slices.IndexFunc(p.timeline.backups, func(l Listed) bool { return l.Name == end.base.Name })
		if at == 0 || end.base.Name == p.at.base.Name {
			return nil
		}
		if older := p.timeline.endOf(p.timeline.backups[at-1]); older.base.generation == end.base.generation {
			return p.keepProtectionsOf(ctx, older)
		}
		return nil
	}
	if err != nil {
		return err
	}
	if err = later.advance(ctx, p.timeline.logs[end.base.Log], end.index); isMissingOrCorrupt(err) {
		p.warn(damaged, ErrorMessage(err))
		err = nil
	}
	ranLaterElsewhere := end.base.Log != p.at.base.Log && later.last.Date > p.last.Date
	if err == nil && (end.base.generation > p.at.base.generation || later.fsm.AppliedIndex() > p.at.index || ranLaterElsewhere) {
		p.point.ProtectedUntil = toTime(later.last.Date)
		err = p.addCorrections(p.fsm.KeepProtections(later.fsm))
	}
	return errors.Join(err, later.close())
}

// openLater loads a snapshot beside the state. If the state itself came from it, a copy is much faster.
func (p *pastState) openLater(ctx context.Context, base Listed) (*replay, error) {
	if base.Name != p.at.base.Name || p.fsm.AppliedIndex() != p.point.Index {
		return p.openReplay(ctx, "later", base.Manifest)
	}
	tg, err := p.inFolder("later")
	if err == nil {
		err = p.fsm.CopyTo(tg.work)
	}
	if err != nil {
		return nil, err
	}
	fsm, err := tg.openWorkDatabase(tg.work)
	if err != nil {
		return nil, err
	}
	later := tg.newReplay(fsm, base.Manifest)
	later.last = p.last
	return later, nil
}

// describe fills a report as if the state were a snapshot, and audits it.
func (p *pastState) describe(ctx context.Context, r *VerifyReport) error {
	m := manifestFromMetadata(p.fsm)
	m.Format, m.Name, m.Cluster, m.Created = p.at.base.Format, p.at.base.Name, p.at.base.Cluster, p.at.base.Created
	m.Burned = slices.SortedFunc(maps.Keys(p.burned), storage.CID.Compare)
	r.Manifest, r.Point, r.Problems = m, p.point, []string{}
	if _, err := p.fsm.Audit(ctx); err != nil {
		r.addProblem("the state at %s: %v", p.point.Name, err)
	}
	return countBlobs(ctx, p.fsm, &r.Manifest)
}

// openSelected is [target.openMetadata], or loads the moment `at` if that is not "". It then also returns that state.
func (tg *target) openSelected(ctx context.Context, s selection, at string, r *VerifyReport) (*meta.FSM, *pastState, error) {
	if at == "" {
		fsm, err := tg.openMetadata(ctx, s, r)
		return fsm, nil, err
	}
	if s != (selection{}) {
		return nil, nil, badOptionError("at", "cannot be combined with --backup-name or --index: it accepts the name of a backup itself")
	}
	p, err := tg.openPoint(ctx, at)
	if err != nil {
		return nil, nil, err
	}
	if err := p.describe(ctx, r); err != nil {
		return nil, nil, errors.Join(err, p.close())
	}
	return p.fsm, p, nil
}
