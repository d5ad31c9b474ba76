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

// Point describes the moment of a backup that a command has selected.
type Point struct {
	Name      string    `json:"name"` // as --at accepts it
	Time      time.Time `json:"time"` // of its last entry
	Index     uint64    `json:"index"`
	StateHash string    `json:"state_hash"` // as the cluster had it, before any correction
	// ProtectedUntil is the date of the newest state with which it was compared. Later restrictions are unknown.
	ProtectedUntil time.Time         `json:"protected_until,omitzero"`
	Corrections    []meta.Correction `json:"corrections,omitempty"`
	Payments       []LaterPayment    `json:"later_payments,omitempty"`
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
	scope    meta.PastScope

	nextWriteWarning string // one of the point's warnings, or ""
	isLatest         bool   // it was selected for being the newest moment
	allowLostHistory bool   // see [RestoreOptions]
}

// openPoint loads the state that the option --at selects.
func (tg *target) openPoint(ctx context.Context, at string, allowLostHistory bool) (*pastState, error) {
	m, err := parseMoment(at)
	if err != nil {
		return nil, err
	}
	p := &pastState{isLatest: m == moment{}, allowLostHistory: allowLostHistory}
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

	if err := p.load(ctx, tg); err != nil {
		return nil, err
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
	return p, nil
}

// load replays the state at p.at. If lost history is allowed, the newest moment is the last one before a damaged segment,
// which [pastState.protect] then reports.
func (p *pastState) load(ctx context.Context, tg *target) (err error) {
	if p.replay, err = tg.openReplay(ctx, "point", p.at.base.Manifest); err != nil {
		return p.explainDamagedBase(err)
	}
	err = p.advance(ctx, p.timeline.logs[p.at.base.Log], p.at.index)
	if err == nil {
		return nil
	}
	if !isMissingOrCorrupt(err) {
		return errors.Join(err, p.close())
	}

	intact := place{p.at.base, p.intact.Index}
	mayEndEarlier := p.isLatest && p.allowLostHistory && intact.index < p.at.index
	if !mayEndEarlier {
		return errors.Join(damagedLogError(err, intact, p.intact.Date), p.close())
	}

	if err := p.close(); err != nil { // it may have applied a segment that then failed its check
		return err
	}
	p.at = intact
	return p.load(ctx, tg)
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
	advice := `Select a later moment from "ringbin backup list" with --at, or an earlier one with --at and --allow-lost-history`
	if older, found := p.timeline.backups.baseFor(p.at.base.Log, p.at.base.Index-1); found && p.timeline.endOf(older).index >= p.at.index {
		advice = fmt.Sprintf("The snapshot before it leads to the same moment: use --at %v", place{older, p.at.index})
	}
	return replayError("snapshot %s is damaged: %s. %s", p.at.base.Name, ErrorMessage(err), advice)
}

// damagedLogError names the last place before the damage. Its date has milliseconds, because whole seconds would select
// an earlier entry.
func damagedLogError(err error, intact place, date int64) error {
	const form = `%s. The last moment before the damage is %s: to continue from it, use --at %v --allow-lost-history. ` +
		`"ringbin backup list" shows whether a later snapshot exists`
	return replayError(form, ErrorMessage(err), toTime(date).Format(millisLayout), intact)
}

func (p *pastState) warn(format string, args ...any) {
	p.point.Warnings = append(p.point.Warnings, fmt.Sprintf(format, args...))
}

func (p *pastState) addCorrections(found []meta.Correction, err error) error {
	p.point.Corrections = meta.MergeCorrections(p.point.Corrections, found)
	return err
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

// openSelected loads and audits the moment that the options select, by default the newest. It fills r with its description.
func (tg *target) openSelected(ctx context.Context, s selection, at string, allowLostHistory bool, r *VerifyReport) (*pastState, error) {
	if s != (selection{}) {
		if at != "" {
			return nil, badOptionError("at", "cannot be combined with --backup-name or --index: it accepts the name of a backup itself")
		}
		m, _, err := tg.selectManifest(ctx, s)
		if err != nil {
			return nil, err
		}
		at = m.Name
	}

	p, err := tg.openPoint(ctx, cmp.Or(at, Latest), allowLostHistory)
	if err != nil {
		return nil, err
	}
	if err := p.describe(ctx, r); err != nil {
		return nil, errors.Join(err, p.close())
	}
	return p, nil
}
