package standby

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"ringbin/node/datadir"
)

// phase decides what a standby's next round does, and whether it may erase blobs.
type phase string

// These phases are stored, see [storedPhase].
const (
	phaseEmpty      phase = "empty"      // it needs its first snapshot
	phaseResync     phase = "resync"     // it needs a snapshot to replace its state
	phaseFollowing  phase = "following"  // it applies entries to the current state
	phaseUnverified phase = "unverified" // likewise, but the last ones came without a state hash
	phaseKeeping    phase = "keeping"    // likewise, but it also keeps a former state
	phaseStopped    phase = "stopped"    // it may have more than the primary, so the operator must decide
)

// These phases end with the process.
const (
	phaseSparing   phase = "sparing"   // it needs all blobs until a batch continues the current state
	phaseCopying   phase = "copying"   // it stores the content of the next state's snapshot
	phaseReplaying phase = "replaying" // it applies entries to the next state
	phaseHalted    phase = "halted"    // an entry cannot be applied
)

// transitions lists the phases that can follow each phase in one process. A next state is begun only from a phase
// that erases nothing.
var transitions = map[phase][]phase{
	phaseEmpty:     {phaseCopying},
	phaseResync:    {phaseCopying},
	phaseCopying:   {phaseReplaying, phaseStopped},
	phaseReplaying: {phaseSparing, phaseEmpty, phaseResync, phaseHalted, phaseStopped},
	phaseSparing: {
		phaseFollowing, phaseUnverified, phaseKeeping,
		phaseCopying, phaseReplaying, phaseResync, phaseStopped,
	},
	phaseFollowing:  {phaseUnverified, phaseSparing, phaseHalted, phaseStopped},
	phaseUnverified: {phaseFollowing, phaseSparing, phaseHalted, phaseStopped},
	phaseKeeping:    {phaseSparing, phaseHalted, phaseStopped},
	phaseHalted:     {phaseStopped},
	phaseStopped:    {},
}

// mayErase reports whether the current state can be trusted, and is the only one that needs blobs.
func (p phase) mayErase() bool { return p == phaseFollowing }

// isBlocked reports whether this process will apply no more entries.
func (p phase) isBlocked() bool { return p == phaseHalted || p == phaseStopped }

// storedPhase returns the phase in which a standby with this record starts.
func storedPhase(r datadir.Standby) phase {
	switch {
	case r.Stopped != "":
		return phaseStopped
	case !r.State.Exists():
		return phaseEmpty
	case r.Resync:
		return phaseResync
	case r.Former.Exists():
		return phaseKeeping
	case r.State.Unverified:
		return phaseUnverified
	}
	return phaseFollowing
}

// hasPrimaryState reports whether the current state is a copy of the primary's, and is not due to be replaced.
func hasPrimaryState(r datadir.Standby) bool { return r.State.Exists() && !r.Resync }

// phaseWithoutNext returns the phase of a standby that has discarded its next state.
func phaseWithoutNext(r datadir.Standby) phase {
	if hasPrimaryState(r) {
		return phaseSparing
	}
	return storedPhase(r)
}

// stopNotice tells the operator about phaseStopped. The record has a single field for both of its parts.
type stopNotice struct {
	summary string // one sentence
	advice  string
}

const stopSeparator = ". "

func (n stopNotice) encode() string { return n.summary + stopSeparator + n.advice }

func storedStop(r datadir.Standby) stopNotice {
	summary, advice, _ := strings.Cut(r.Stopped, stopSeparator)
	return stopNotice{summary: summary, advice: advice}
}

// phaseMachine has the phase of a running standby. Any goroutine may call its methods.
type phaseMachine struct {
	fail func(error) // ends the standby

	mu    sync.Mutex // protects the fields below
	now   phase
	cause error // of a blocked phase
}

func newPhaseMachine(r datadir.Standby, fail func(error)) *phaseMachine {
	m := &phaseMachine{fail: fail, now: storedPhase(r)}
	if m.now == phaseStopped {
		m.cause = errors.New(r.Stopped)
	}
	return m
}

func (m *phaseMachine) get() phase {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.now
}

// blockedBy returns nil unless the phase is blocked.
func (m *phaseMachine) blockedBy() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.cause
}

// enter is enterBecause for a phase that needs no cause.
func (m *phaseMachine) enter(to phase) { m.enterBecause(to, nil) }

// enterBecause is the only way to change the phase. A change that [transitions] lacks is a bug, and ends the standby.
func (m *phaseMachine) enterBecause(to phase, cause error) {
	m.mu.Lock()
	defer m.mu.Unlock()

	switch {
	case to == m.now:
	case slices.Contains(transitions[m.now], to):
		m.now = to
		m.cause = cause
	case m.now.isBlocked(): // the rest of a round does not undo that, and the audit can stop a standby at any time
	default:
		m.cause = fmt.Errorf("internal error: the standby cannot change from phase %s to %s", m.now, to)
		m.now = phaseHalted
		m.fail(m.cause)
	}
}

// recordStop enters phaseStopped durably, and returns the notice as an error.
func (s *site) recordStop(why string) error {
	notice := stopNotice{
		summary: "stopped, because " + why,
		advice: `If the primary has lost writes, this standby may have their only copy: promote it. ` +
			`Otherwise, run "ringbin standby follow --resync" once, which copies the primary's state and keeps this one too`,
	}
	text := notice.encode()
	cause := errors.New(text)
	s.phase.enterBecause(phaseStopped, cause)

	if err := s.save(func(r *datadir.Standby) { r.Stopped = text }); err != nil {
		s.fail(fmt.Errorf("%s: %w", text, err))
	}
	return cause
}

// recordResync enters phaseResync durably, for a primary that has no report of this standby.
func (s *site) recordResync() error {
	err := s.save(func(r *datadir.Standby) {
		r.Resync = true
		r.Reported = 0
	})
	if err != nil {
		return err
	}
	s.phase.enter(phaseResync)
	return nil
}
