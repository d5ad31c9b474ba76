package backup

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"ringbin/storage/meta"
)

// Going back in time never reopens access. Every command that serves a moment of a backup calls [pastState.protect],
// which reads all that the target has after that moment: each log, and each snapshot that no log leads to.

// protect corrects the state so that it undoes no later restriction. Unless it is the newest moment, it also expires
// no object again.
func (p *pastState) protect(ctx context.Context) error {
	p.point.ProtectedUntil = p.point.Time
	if problem := p.listedProblem(); problem != "" {
		if err := p.acceptLostHistory(problem); err != nil {
			return err
		}
	}

	histories, copies := p.timeline.laterHistories(p.at, p.point.Time)
	for _, h := range copies {
		p.warn("a copy of the cluster seems to have run beside it, and that copy's revocations, burns and takedowns are not kept: %v", h)
	}
	for _, h := range histories {
		if err := p.keepProtectionsOf(ctx, h); err != nil {
			return err
		}
	}

	if err := p.addCorrections(p.fsm.BurnNotesWithout(p.burned)); err != nil {
		return err
	}
	if p.isLatest {
		return nil
	}
	return p.addCorrections(p.fsm.DisableLifecycleRules())
}

// listedProblem describes what the list of files shows to be unreadable after the moment, or is "".
func (p *pastState) listedProblem() string {
	t := p.timeline
	if t.hasUnusableEnd(cmp.Or(logGeneration(p.at.base.Log), p.at.base.generation)) {
		return `the end of the backup is damaged or has no snapshot yet (see "ringbin backup list")`
	}

	for _, l := range t.unreadable {
		isLater := cmp.Or(cmp.Compare(l.generation, p.at.base.generation), cmp.Compare(l.Index, p.at.index)) > 0
		leadsThere := func(base Listed) bool {
			return base.generation == l.generation && base.Index <= l.Index && l.Index <= t.endOf(base).index
		}
		if isLater && !slices.ContainsFunc(t.backups, leadsThere) {
			return "the manifest of snapshot " + l.Name + " cannot be read: " + l.Problem
		}
	}
	return ""
}

// acceptLostHistory refuses a moment after which a part of the target cannot be read, unless the operator accepts that.
func (p *pastState) acceptLostHistory(problem string) error {
	if p.allowLostHistory {
		p.warn("%s, so the writes, revocations and restrictions in that part are lost: repeat those that you know of", problem)
		return nil
	}
	const form = `%s, so the state of %s may lack writes and reopen access that was withdrawn. ` +
		`If the cluster still runs, use "ringbin backup create --check" and try again. To continue without that part, add --allow-lost-history`
	return replayError(form, problem, formatDate(p.point.Time.UnixMilli()))
}

// keepProtectionsOf keeps the restrictions of one later history.
func (p *pastState) keepProtectionsOf(ctx context.Context, h laterHistory) (err error) {
	restrictions, err := p.fsm.NewRestrictions(p.scope)
	if err != nil {
		return err
	}
	reader := &historyReader{past: p, restrictions: restrictions}
	defer func() { err = errors.Join(err, reader.close()) }()

	for i, reach := range h {
		if reader.hasPassed(reach) {
			continue
		}

		err := reader.load(ctx, reach.base)
		if isMissingOrCorrupt(err) {
			if err := p.acceptLostHistory("snapshot " + reach.base.Name + " is damaged: " + ErrorMessage(err)); err != nil {
				return err
			}
			return p.keepProtectionsOf(ctx, slices.Concat(h[:i], h[i+1:])) // from the start, because the last good state is closed
		}
		if err != nil {
			return err
		}
		if err := reader.readLog(ctx, reach); err != nil {
			return err
		}
	}

	if !reader.isAfterPoint() {
		return nil
	}
	p.point.ProtectedUntil = toTime(reader.later.last.Date)
	if p.scope == (meta.PastScope{}) { // reading one bucket or account undoes no payment
		if err := p.addLaterPayments(reader.later.fsm); err != nil {
			return err
		}
	}
	return p.addCorrections(restrictions.Keep(reader.later.fsm))
}

// historyReader shows the states of a later history to its restrictions. It keeps only one of them on disk.
type historyReader struct {
	past         *pastState
	restrictions *meta.Restrictions

	later *replay // nil until a snapshot is loaded
	base  Listed  // from which `later` has advanced
}

// hasPassed reports whether a snapshot and its log have nothing to add, because an earlier log has led beyond them.
func (r *historyReader) hasPassed(reach place) bool {
	if r.later == nil {
		return false
	}
	applied := r.later.fsm.AppliedIndex()
	isInSameLog := reach.base.Log != "" && reach.base.Log == r.base.Log
	return reach.index <= applied || isInSameLog && reach.base.Index <= applied
}

func (r *historyReader) load(ctx context.Context, base Listed) (err error) {
	if err := r.close(); err != nil {
		return err
	}

	r.base = base
	p := r.past
	if isUnchanged := p.fsm.AppliedIndex() == p.point.Index; base.Name == p.at.base.Name && isUnchanged {
		r.later, err = p.copyReplay()
		return err
	}
	if r.later, err = p.openReplay(ctx, "later", base.Manifest); err != nil {
		return err
	}
	return r.restrictions.Observe(r.later.fsm)
}

func (r *historyReader) readLog(ctx context.Context, reach place) error {
	r.restrictions.Watch(r.later.fsm)
	err := r.later.advance(ctx, r.past.timeline.logs[reach.base.Log], reach.index)
	if isMissingOrCorrupt(err) {
		return r.past.acceptLostHistory("the log after " + formatDate(r.later.last.Date) + " is damaged: " + ErrorMessage(err))
	}
	return err
}

// isAfterPoint is false if damage has kept the reader from passing the selected moment.
func (r *historyReader) isAfterPoint() bool {
	if r.later == nil {
		return false
	}
	at := r.past.at
	ranLaterElsewhere := r.base.Log != at.base.Log && r.later.last.Date > r.past.last.Date
	return r.base.generation > at.base.generation || r.later.fsm.AppliedIndex() > at.index || ranLaterElsewhere
}

func (r *historyReader) close() error {
	if r.later == nil {
		return nil
	}
	later := r.later
	r.later = nil
	return later.close()
}

// copyReplay returns a second replay at the selected moment. That is much faster than loading its snapshot again.
func (p *pastState) copyReplay() (*replay, error) {
	tg, err := p.inFolder("later")
	if err != nil {
		return nil, err
	}
	if err := p.fsm.CopyTo(tg.work); err != nil {
		return nil, err
	}
	fsm, err := tg.openWorkDatabase(tg.work)
	if err != nil {
		return nil, err
	}

	later := tg.newReplay(fsm, p.at.base.Manifest)
	later.last = p.last
	return later, nil
}
