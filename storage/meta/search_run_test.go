package meta

import (
	"strings"
	"testing"

	"ringbin/testcluster/testenv"
)

// The states that a search starts from. Content 1 is live in all of them.
var (
	startFresh     = []string{}                                                                // content 0 has never existed
	startLive      = []string{"upload"}                                                        // content 0 is live, too
	startDying     = []string{"upload", "delete 0", "tick"}                                    // content 0 is dead, and may be condemned a second later
	startCondemned = []string{"upload", "delete 0", "tick", "tick", "condemn 0"}               // content 0 is condemned and not erased yet
	startMoved     = []string{"upload", "set ring", "synced on b", "synced on c", "tick"}      // ring B is current; a still has copies
	startBack      = []string{"set ring", "synced on b", "synced on c", "tick", "tick"}        // a may erase its copies now
	startRinging   = []string{"upload", "delete 0", "tick", "set ring", "synced on b", "tick"} // the report of one node is missing
	startForgotten = []string{
		"upload", "delete 0", "tick", "tick", "put 0 on a", "put 0 on b", "condemn 0", "erase 0 on a", "tick", "tick", "tick",
	} // content 0 was condemned between receipts and commit; its record may be dropped a second later
	startOrphan = []string{"put 0 on a", "put 0 on b", "tick"} // receipts of the greatest age that counts

	startDeleted = []string{"upload", "delete 0"}                                                // the grace of content 0 has just begun
	startEarly   = []string{"upload", "delete 0", "put 0 on a", "put 0 on b", "condemn 0 early"} // condemned while its receipts are fresh

	// A second upload of content 0 has its receipts, and is still to commit when a may erase its copy early.
	startCrowded  = []string{"upload", "put 0 on a", "put 0 on b", "tick", "tick", "set ring", "synced on b", "synced on c"}
	startRelieved = then(startCrowded, "erase 0 on a", "delete 0", "set ring")
)

// TestNothingReferencedIsErased checks I1, I12 and I13: after any few steps of
// upload, deletion, Condemn, erasing, ring changes and crashes, each reference
// still has W copies on owners.
func TestNothingReferencedIsErased(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const depth = 6
	for _, c := range []struct {
		name  string
		start []string
		deep  int
		bug   mutant
		grace bool
		early bool
		short bool
	}{
		{name: "fresh", start: startFresh},
		{name: "live", start: startLive},
		{name: "dying", start: startDying, deep: 1},
		{name: "condemned", start: startCondemned},
		{name: "moved", start: startMoved},
		{name: "moved back", start: startBack, deep: 1},
		{name: "a ring on its way", start: startRinging},
		{name: "forgotten", start: startForgotten},
		{name: "orphan", start: startOrphan, grace: true},
		{name: "deleted above the quota", start: startDeleted, early: true},
		{name: "condemned early", start: startEarly, early: true, grace: true},
		{name: "short of space", start: startCrowded, short: true},
		{name: "short of space, and an owner again", start: startRelieved, short: true},
		// Generations alone are enough, too: here neither receipts nor copies have an
		// age.
		{name: "by generations alone", start: startForgotten, bug: mutant{noAge: true, noOrphans: true}},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := newSearch(t, c.bug)
			s.grace, s.early, s.short = c.grace, c.early, c.short
			steps := depth + c.deep
			bad, worlds := explore(s.start(c.start...), steps, s.step, s.broken)
			t.Logf("%d worlds, %d states of the metadata, %d steps", worlds, len(s.states), steps)
			if bad != nil {
				t.Errorf("%s after\n%s", bad.what, strings.Join(append(c.start, bad.steps...), "\n"))
			}
		})
	}
}

// TestSearchCatchesMutants checks that the search finds a bug for each rule that is
// left out.
func TestSearchCatchesMutants(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for _, c := range []struct {
		name  string
		start []string
		steps int
		bug   mutant
		grace bool
		early bool
		short bool
	}{
		{name: "erased without the lock", start: startCondemned, steps: 5, bug: mutant{noLock: true}},
		{name: "erased while a ring makes it an owner again", start: startBack, steps: 7, bug: mutant{noLock: true}},
		{name: "erased by what was known before a crash", start: startBack, steps: 7, bug: mutant{noCatchUp: true}},
		{name: "erased whatever its generation", start: startCondemned, steps: 4, bug: mutant{genIgnored: true}},
		{name: "committed without a look at the Condemn", start: startDying, steps: 7, bug: mutant{noCondemn: true}},
		{name: "committed without a look at the early Condemn", start: startDeleted, steps: 6, bug: mutant{noCondemn: true}, early: true},
		{name: "early records dropped, the floor not raised", start: startEarly, steps: 5, bug: mutant{noAge: true, noOrphans: true, noFloor: true}, early: true},
		{name: "committed with old receipts", start: startOrphan, steps: 5, bug: mutant{noAge: true}},
		{name: "condemned records dropped, the floor not raised", start: startForgotten, steps: 3, bug: mutant{noAge: true, noOrphans: true, noFloor: true}},
		{name: "receipts for a copy that was erased early", start: startRelieved, steps: 4, bug: mutant{noFence: true}, short: true},
		{name: "receipts of before a longer grace", start: startOrphan, steps: 5, bug: mutant{noChange: true}, grace: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := newSearch(t, c.bug)
			s.grace, s.early, s.short = c.grace, c.early, c.short
			bad, worlds := explore(s.start(c.start...), c.steps, s.step, s.broken)
			if bad == nil {
				t.Fatalf("not found in %d worlds", worlds)
			}
			t.Logf("found in %d worlds after %d steps: %s\n%s", worlds, len(bad.steps), bad.what, strings.Join(bad.steps, "\n"))
		})
	}
}
