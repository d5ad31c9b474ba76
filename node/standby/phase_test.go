package standby

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"ringbin/node/datadir"
	"ringbin/node/feed"
	"ringbin/storage"
	"ringbin/storage/meta"
)

var errTest = errors.New("a deliberate failure")

func TestOnlyOneStoredPhaseMayErase(t *testing.T) {
	t.Parallel()
	some := datadir.StandbyState{Folder: "f"}
	unverified := datadir.StandbyState{Folder: "f", Unverified: true}
	incomplete := datadir.StandbyState{Folder: "f", Incomplete: true}
	for name, c := range map[string]struct {
		record datadir.Standby
		phase  phase
		erases bool
	}{
		"verified":     {datadir.Standby{State: some}, phaseFollowing, true},
		"incomplete":   {datadir.Standby{State: incomplete}, phaseFollowing, true},
		"no state":     {datadir.Standby{}, phaseEmpty, false},
		"unverified":   {datadir.Standby{State: unverified}, phaseUnverified, false},
		"former state": {datadir.Standby{State: some, Former: some}, phaseKeeping, false},
		"resync":       {datadir.Standby{State: some, Resync: true}, phaseResync, false},
		"stopped":      {datadir.Standby{State: some, Stopped: "x"}, phaseStopped, false},

		"former and unverified": {datadir.Standby{State: unverified, Former: some}, phaseKeeping, false},
		"resync of unverified":  {datadir.Standby{State: unverified, Resync: true}, phaseResync, false},
		"all together":          {datadir.Standby{State: unverified, Former: some, Resync: true, Stopped: "x"}, phaseStopped, false},
	} {
		got := storedPhase(c.record)
		if got != c.phase || got.mayErase() != c.erases {
			t.Errorf("%s: phase %s, may erase: %t", name, got, got.mayErase())
		}
	}
}

func TestEveryPairOfPhases(t *testing.T) {
	t.Parallel()
	for from, allowed := range transitions {
		if from.mayErase() != (from == phaseFollowing) {
			t.Errorf("%s may erase: %t", from, from.mayErase())
		}

		for to := range transitions {
			var failed, wantFailed bool
			want := to
			switch {
			case to == from, slices.Contains(allowed, to):
			case from == phaseHalted, from == phaseStopped:
				want = from
			default:
				want = phaseHalted
				wantFailed = true
			}

			m := &phaseMachine{now: from, fail: func(error) { failed = true }}
			m.enter(to)
			if m.get() != want || failed != wantFailed {
				t.Errorf("from %s to %s: phase %s, failed: %t", from, to, m.get(), failed)
			}
		}
	}
}

func TestTransitionsAreDocumented(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/internals/storage.md")
	must(t, err)

	for from, allowed := range transitions {
		var names []string
		for _, to := range allowed {
			names = append(names, fmt.Sprintf(" `%s`", to))
		}
		row := fmt.Sprintf("(?m)^[|] `%s` [|].*[|]%s [|]$", from, strings.Join(names, ","))
		if !regexp.MustCompile(row).Match(page) {
			t.Errorf("the page has no row that leads from %s to %v", from, allowed)
		}
	}
}

func gap(b *feed.Batch)       { b.Break = feed.Gap }
func fork(b *feed.Batch)      { b.Break = feed.Fork }
func recovered(b *feed.Batch) { b.Epoch++ }
func noHash(b *feed.Batch)    { b.StateHash = nil }
func otherHash(b *feed.Batch) { b.StateHash[0]++ }

func (r *rig) newerVersion(b *feed.Batch) {
	raise := meta.RaiseLevel{Level: meta.LevelNewest + 1, Members: []storage.NodeID{"n"}}
	b.Entries[0].Data = r.primary.encode(255, raise)
}

func TestRoundsGoThroughThePhases(t *testing.T) {
	t.Parallel()
	runScenarios(t, map[string]func(*rig){
		"entries without a hash": func(r *rig) {
			r.follow(func() { r.roundWith(noHash, phaseUnverified) })
			r.run(phaseUnverified, func() { r.roundWith(nil, phaseFollowing) })
		},
		"gap": func(r *rig) {
			r.follow(func() {
				r.roundWith(gap, phaseCopying)
				r.rounds(phaseReplaying)
				r.roundWith(gap, phaseCopying)
				r.rounds(phaseReplaying)
				r.roundWith(noHash, phaseReplaying)
				r.rounds(phaseSparing, phaseFollowing)
			})
		},
		"gap without a snapshot": func(r *rig) {
			r.follow(func() {
				r.primary.reportErr = refusal("too many followers")
				r.roundWith(gap, phaseSparing)
				r.roundWith(noHash, phaseUnverified)

				r.primary.reportErr = nil
				r.primary.snapshotErr = errTest
				r.roundWith(gap, phaseSparing)
				r.rounds(phaseFollowing)
			})
		},
		"erased content": func(r *rig) {
			r.follow(func() {
				delete(r.primary.content, r.primary.putNote("burned", []byte{1}))
				r.rounds(phaseFollowing)
				r.check(len(r.f.record().State.Burned) == 1, "the burned note is recorded")

				delete(r.primary.content, r.primary.putNote("deleted", nil))
				caughtUp, err := r.f.step(r.t.Context())
				r.check(!caughtUp, "only the current state counts as caught up")
				r.wantPhase(phaseReplaying, err)
				r.rounds(phaseSparing, phaseFollowing)
			})
		},
		"failed change": func(r *rig) {
			r.follow(func() {
				err := r.f.upkeep.whileChanging(func() error { return errTest })
				r.wantPhase(phaseSparing, err)
				r.rounds(phaseFollowing)
			})
		},
		"fork and resync": func(r *rig) {
			r.follow(func() { r.roundWith(fork, phaseStopped) })
			r.run(phaseStopped, func() {
				r.rounds(phaseStopped)
				r.check(r.f.current.Index < r.primary.fsm.AppliedIndex(), "a stopped standby applies nothing")
			})
			r.resyncAndKeep()
			r.run(phaseKeeping, func() {
				r.roundWith(noHash, phaseKeeping)
				r.roundWith(gap, phaseCopying)
				r.rounds(phaseReplaying, phaseSparing, phaseKeeping)
				r.roundWith(recovered, phaseStopped)
			})
		},
		"other hash": func(r *rig) {
			r.follow(func() { r.roundWith(otherHash, phaseStopped) })
		},
		"fork during a copy": func(r *rig) {
			startsAgain := func(first phase) {
				r.run(first, func() {
					r.rounds(phaseCopying, phaseReplaying)
					r.roundWith(fork, first)
					r.rounds(phaseCopying, phaseReplaying, phaseSparing)
				})
			}
			startsAgain(phaseEmpty)
			r.o.Resync = true
			startsAgain(phaseResync)
		},
		"failed audit during a round": func(r *rig) {
			r.follow(func() {
				r.roundWith(func(*feed.Batch) { _ = r.f.recordStop(whyCorrupt) }, phaseStopped)
			})
		},
		"entry of a newer version": func(r *rig) {
			r.follow(func() {
				r.roundWith(r.newerVersion, phaseHalted)
				r.roundWith(gap, phaseHalted)
				r.check(r.f.next == nil, "a halted standby loads no snapshot")
			})
			r.run(phaseFollowing, func() {
				r.roundWith(gap, phaseCopying)
				r.rounds(phaseReplaying)
				r.roundWith(r.newerVersion, phaseHalted)
				r.roundWith(fork, phaseStopped)
			})
		},
		"planned handover": func(r *rig) {
			r.primary.handOverToOther(false)
			r.follow(func() {
				r.primary.becomeSuccessor()
				r.f.oneCommand = true
				r.rounds(phaseFollowing)
				r.f.oneCommand = false
				r.rounds(phaseResync)

				successor := r.primary.about
				r.primary.about = feed.Batch{Cluster: "a", HandedTo: "other"}
				r.rounds(phaseResync)
				r.primary.about = successor
				r.rounds(phaseCopying, phaseReplaying, phaseSparing, phaseFollowing)
			})
		},
		"forced handover": func(r *rig) {
			r.primary.handOverToOther(true)
			r.follow(func() {
				r.primary.becomeSuccessor()
				r.rounds(phaseFollowing)
			})
			r.resyncAndKeep()
		},
	})
}

// TestFollowingContinuesAcrossTheFloor checks that a state below the floor needs no new copy after the upgrade.
func TestFollowingContinuesAcrossTheFloor(t *testing.T) {
	t.Parallel()
	withRigAtLevel(t, meta.Level6, func(r *rig) {
		r.follow(func() {})
		r.primary.putNote("before", nil)
		r.primary.commit(meta.RaiseLevel{Level: meta.LevelFloor, Members: []storage.NodeID{"n"}})
		r.primary.putNote("after", nil)
		r.primary.snapshotErr = errors.New("the standby asks for a snapshot")

		r.run(phaseFollowing, func() {
			r.rounds(phaseFollowing)
			if got := r.f.current; got.Level != meta.LevelFloor || got.Index != r.primary.fsm.AppliedIndex() {
				t.Errorf("the standby is at level %d and index %d", got.Level, got.Index)
			}
		})
	})
}
