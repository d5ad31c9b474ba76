package standby

import (
	"context"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node/datadir"
	"ringbin/node/feed"
	"ringbin/storage"
	"ringbin/storage/meta"
)

func TestWhichClusterIsFollowed(t *testing.T) {
	t.Parallel()
	b := feed.Batch{Cluster: "b", Former: []string{"a"}}
	for name, c := range map[string]struct {
		own     string
		resync  bool
		refusal string
	}{
		"the same":             {own: "b"},
		"first copy":           {},
		"successor":            {own: "a", refusal: "--resync"},
		"resync to successor":  {own: "a", resync: true},
		"stranger":             {own: "x", refusal: "correct --url"},
		"resync to a stranger": {own: "x", resync: true, refusal: "correct --url"},
	} {
		wantRefusal(t, name, checkCluster(c.own, b, c.resync), c.refusal)
	}
}

func TestWhichBreakPermitsASnapshot(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		kind        feed.Break
		own, theirs uint64 // the last report; 0: none
		why         string
	}{
		"gap":            {feed.Gap, 7, 7, ""},
		"later report":   {feed.Gap, 7, 8, ""},
		"earlier report": {feed.Gap, 7, 6, whyRewound},
		"forgotten":      {feed.Gap, 7, 0, whyForgotten},
		"never reported": {feed.Gap, 0, 0, ""},
		"fork":           {feed.Fork, 7, 7, whyRewound},
		"start":          {feed.Start, 7, 0, ""},
	} {
		b := feed.Batch{Break: c.kind, Reported: map[string]uint64{"other": 9}}
		if c.theirs != 0 {
			b.Reported["self"] = c.theirs
		}
		id := datadir.Identity{Node: "self", Standby: datadir.Standby{Reported: c.own}}
		if got := checkBreak(id, b); got != c.why {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestWhichEntriesContinueAState(t *testing.T) {
	t.Parallel()
	p := newScriptedPrimary(t, meta.LevelNewest)
	third, fourth := p.entries[2], p.entries[3] // the state ends with these
	fifth := feed.Entry{Index: 5}
	otherFourth := feed.Entry{Index: 4, Data: p.encode(255, meta.Tick{})}

	for name, c := range map[string]struct {
		confirmed, snapshot uint64
		entries             []feed.Entry
		partial, want       bool
	}{
		"next entry":            {confirmed: 4, entries: []feed.Entry{fifth}, want: true},
		"repeated entry":        {confirmed: 3, entries: []feed.Entry{fourth, fifth}, want: true},
		"replaced entry":        {confirmed: 3, entries: []feed.Entry{otherFourth, fifth}},
		"replaced last entry":   {confirmed: 3, entries: []feed.Entry{otherFourth}, partial: true},
		"skipped entry":         {confirmed: 2, entries: []feed.Entry{third, fifth}, partial: true},
		"Raft's own entry":      {confirmed: 3, snapshot: 4, entries: []feed.Entry{fifth}, want: true},
		"shorter history":       {confirmed: 2, entries: []feed.Entry{third}},
		"a later batch decides": {confirmed: 2, entries: []feed.Entry{third}, partial: true, want: true},
	} {
		b := feed.Batch{Entries: c.entries}
		if !c.partial {
			b.StateHash = []byte{1}
		}
		st := &state{fsm: p.fsm, StandbyState: datadir.StandbyState{Index: c.confirmed, Snapshot: c.snapshot}}
		if _, why := new(follower).checkHistory(st, b); (why == "") != c.want {
			t.Errorf("%s: %q", name, why)
		}
	}
}

func TestWhichBatchIsUnverified(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		hash    []byte
		entries int
		want    bool
	}{
		{[]byte{1}, entriesPerCommit, false},
		{[]byte{1}, entriesPerCommit + 1, true},
		{nil, entriesPerCommit, true},
	} {
		if commitsUnverified(feed.Batch{StateHash: c.hash}, c.entries) != c.want {
			t.Errorf("%+v", c)
		}
	}
}

func TestWhenContentCountsAsLost(t *testing.T) {
	t.Parallel()
	began := time.UnixMilli(testDate)
	for _, c := range []struct {
		tries int
		after time.Duration
		want  bool
	}{
		{3, time.Minute, true},
		{2, time.Minute, false},
		{3, time.Minute - 1, false},
	} {
		var s failureStreak
		s.record(began.Add(-time.Hour))
		s.reset()
		for i := range c.tries {
			s.record(began.Add(time.Duration(i) * time.Second))
		}
		if s.countsAsLost(began.Add(c.after)) != c.want {
			t.Errorf("%+v", c)
		}
	}
}

func TestWhichStateIsGivenUp(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ resync, superseded, kept, released bool }{
		{resync: true, superseded: true, released: true},
		{resync: true, kept: true},
		{superseded: true},
		{},
	} {
		r := datadir.Standby{State: datadir.StandbyState{Folder: "old"}, Resync: c.resync}
		replaceState(&r, datadir.StandbyState{Folder: "new"}, c.superseded, map[string]string{"drive": "cluster a"})
		if (r.Former.Folder == "old") != c.kept || (r.Released != nil) != c.released {
			t.Errorf("%+v: %+v", c, r)
		}
	}
	if new(follower).supersedes(nil) {
		t.Error("a state that cannot be opened is given up")
	}
}

func TestNextStateInheritsDoubts(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ resync, incomplete, sawCorrupt, want bool }{
		{},
		{incomplete: true, want: true},
		{sawCorrupt: true, want: true},
		{incomplete: true, sawCorrupt: true, resync: true},
	} {
		r := datadir.Standby{Resync: c.resync, State: datadir.StandbyState{Incomplete: c.incomplete}}
		if inheritsIncomplete(r, c.sawCorrupt) != c.want {
			t.Errorf("%+v", c)
		}
	}
}

func TestWhichProtectionEnds(t *testing.T) {
	t.Parallel()
	r := datadir.Standby{Link: datadir.Link{Drives: []string{"/d"}}, Released: map[string]string{"1": "cluster a"}}
	for name, c := range map[string]struct {
		id, path, protectedFor string
		state                  storage.DriveState
		want                   bool
	}{
		"released":        {"1", "/d", "cluster a", storage.DriveOK, true},
		"another drive":   {"2", "/d", "cluster a", storage.DriveOK, false},
		"unlisted":        {"1", "/e", "cluster a", storage.DriveOK, false},
		"another cluster": {"1", "/d", "cluster x", storage.DriveOK, false},
		"missing":         {"1", "/d", "cluster a", storage.DriveMissing, false},
		"not protected":   {"2", "/d", "", storage.DriveOK, false},
	} {
		d := storage.DriveStatus{ID: c.id, Path: c.path, ProtectedFor: c.protectedFor, State: c.state}
		if got := mayEndProtection(r, d); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

func TestWhichMemberIsConverted(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		own                     string
		forced, onlyPart, reuse bool
		refusal                 string
	}{
		"planned":             {own: "a"},
		"forced":              {own: "a", forced: true, refusal: "add --reuse"},
		"only a part":         {own: "a", onlyPart: true, refusal: "only a part"},
		"stranger":            {own: "x", refusal: "has not replaced"},
		"reuse":               {own: "a", forced: true, onlyPart: true, reuse: true},
		"reuse of a stranger": {own: "x", reuse: true, refusal: "has not replaced"},
	} {
		m := memberFacts{cluster: c.own, handover: meta.SiteHandover{Successor: "b", Forced: c.forced}, hasOnlyPart: c.onlyPart}
		err := m.checkConversion(FollowOptions{Reuse: c.reuse}, feed.Batch{Cluster: "b", Former: []string{"a"}})
		wantRefusal(t, name, err, c.refusal)
	}
}

func TestOnlyACurrentIdentityPermitsTidying(t *testing.T) {
	t.Parallel()
	const outdated = "does not match"
	for name, c := range map[string]struct{ named, entries, refusal string }{
		"current":               {"f", "standby/f standby/filled", ""},
		"unfinished promotion":  {"f", "standby/f standby/filled raft/log", ""},
		"finished promotion":    {"f", "standby/f standby/filled raft/promoted-n", outdated},
		"replaced state":        {"f", "standby/g standby/filled", outdated},
		"unfinished first copy": {"", "standby/g", ""},
		"finished first copy":   {"", "standby/g standby/filled", outdated},
		"a node by now":         {"f", "raft/log", outdated},
	} {
		o := Options{DataDir: "/data", FS: vfs.NewMem()}
		for entry := range strings.FieldsSeq(c.entries) {
			must(t, o.FS.MkdirAll(path.Join(o.DataDir, entry), 0o700))
		}
		id := datadir.Identity{Format: datadir.FormatStandby, Node: "n"}
		id.Standby.State.Folder = c.named
		must(t, datadir.WriteIdentity(o.FS, o.DataDir, id))

		err := withSite(t.Context(), o, func(context.Context, *site) error { return nil })
		wantRefusal(t, name, err, c.refusal)
	}
}

func TestTidyingKeepsTheNamedStates(t *testing.T) {
	t.Parallel()
	o := Options{DataDir: "/data", FS: vfs.NewMem()}
	want := []string{"current", "downloaded", filledFile, "former"}
	must(t, withSite(t.Context(), o, func(_ context.Context, s *site) error {
		for _, folder := range append([]string{"leftover"}, want...) {
			must(t, s.FS.MkdirAll(s.statePath(folder), 0o700))
		}
		s.downloaded.Folder = "downloaded"
		return s.saveAndTidy(func(r *datadir.Standby) {
			r.State.Folder = "current"
			r.Former.Folder = "former"
		})
	}))

	got, err := o.FS.List("/data/" + datadir.States)
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Errorf("%q, %v", got, err)
	}
}

// loseNote lets the standby continue without the content of a new note.
func (r *rig) loseNote() {
	r.t.Helper()
	cid := r.primary.putNote("lost", nil)
	r.primary.content[cid] = nil
	for range lostAfterTries {
		r.check(!r.f.current.mayNeed(cid), "the standby waits for unreadable content")
		r.rounds(phaseFollowing)
		r.check(!r.erases(cid), "incoming and referenced content stays")
		time.Sleep(lostAfter / 2)
	}
	r.check(r.f.record().State.Incomplete, "the loss is recorded")
}

func (r *rig) runRepair() {
	r.f.upkeep.o = &r.o
	must(r.t, (&repair{upkeep: r.f.upkeep}).attempt(r.t.Context()))
	r.f.upkeep.o = nil
}

func TestStandbyKeepsWhatMayBeNeeded(t *testing.T) {
	t.Parallel()
	runScenarios(t, map[string]func(*rig){
		"the record of a loss": func(r *rig) {
			r.follow(func() {
				r.loseNote()
				r.runRepair()
				r.check(r.f.record().State.Incomplete, "it outlasts a failed repair")

				r.primary.storeContent("lost")
				r.runRepair()
				r.check(!r.f.record().State.Incomplete, "it ends with a successful repair")
			})
		},
		"content of a primary without a quorum": func(r *rig) {
			r.follow(func() {
				cid := r.primary.putNote("note", nil)
				r.primary.content[cid] = nil
				r.primary.logErr = errTest
				for range lostAfterTries {
					time.Sleep(lostAfter)
					r.rounds(phaseFollowing)
				}
				r.check(!r.f.current.mayNeed(cid), "the standby still waits")
			})
		},
		"a damaged blob database": func(r *rig) {
			r.follow(func() { r.roundWith(noHash, phaseUnverified) })
			must(r.t, r.o.FS.MkdirAll("/data/blobs/db.bad-1", 0o700))
			r.run(phaseUnverified, func() {
				r.runRepair()
				r.check(r.f.store.Rebuilding(), "it stays while nothing may be erased")

				r.roundWith(nil, phaseFollowing)
				r.runRepair()
				r.check(!r.f.store.Rebuilding(), "it is removed afterwards")
			})
		},
		"a former state": func(r *rig) {
			ctx := r.t.Context()
			confirm := func(Former) error { return nil }
			r.follow(func() {})
			wantRefusal(r.t, "early swap", Swap(ctx, r.o.Options), "no former state")
			wantRefusal(r.t, "early reclaim", Reclaim(ctx, r.o.Options, confirm), "no former state")

			r.resyncAndKeep()
			err := Reclaim(ctx, r.o.Options, func(Former) error { return errTest })
			wantRefusal(r.t, "unconfirmed reclaim", err, errTest.Error())
			r.run(phaseKeeping, func() {
				err := r.f.prepare(ctx, FollowOptions{Source: r.primary, Resync: true})
				wantRefusal(r.t, "second resync", err, "standby reclaim")
			})

			must(r.t, Swap(ctx, r.o.Options))
			must(r.t, Reclaim(ctx, r.o.Options, confirm))
			r.run(phaseStopped, func() {
				r.check(!r.f.record().Former.Exists(), "it is given up after a confirmation")
				r.check(r.f.record().State.Incomplete, "a swapped state may lack content")
			})
		},
	})
}

func TestNextStateRecordsMissingContent(t *testing.T) {
	t.Parallel()
	loseIn := func(r *rig, during phase) {
		r.rounds(during, during)
		time.Sleep(lostAfter)
	}
	finish := func(r *rig, phases ...phase) {
		r.rounds(phases...)
		r.check(r.f.record().State.Incomplete, "the new state is incomplete")
	}

	runScenarios(t, map[string]func(*rig){
		"of the snapshot": func(r *rig) {
			r.primary.content[r.primary.putNote("lost", nil)] = nil
			r.run(phaseEmpty, func() {
				r.rounds(phaseCopying)
				loseIn(r, phaseCopying)
				finish(r, phaseReplaying, phaseSparing)
			})
		},
		"of later entries": func(r *rig) {
			r.run(phaseEmpty, func() {
				r.rounds(phaseCopying, phaseReplaying)
				r.primary.content[r.primary.putNote("lost", nil)] = nil
				loseIn(r, phaseReplaying)
				finish(r, phaseSparing)
			})
		},
		"of the current state": func(r *rig) {
			r.follow(func() {
				r.roundWith(gap, phaseCopying)
				r.f.sawCorrupt.Store(true)
				finish(r, phaseReplaying, phaseSparing)
			})
		},
	})
}

func TestConversionObeysItsChecks(t *testing.T) {
	t.Parallel()
	withRig(t, func(r *rig) {
		r.follow(func() {})
		member, err := Promote(r.t.Context(), PromoteOptions{Options: r.o.Options, Force: true, AllowLostSecret: true})
		must(r.t, err)
		convert := func() error {
			return withSite(r.t.Context(), r.o.Options, func(ctx context.Context, s *site) error { return s.prepare(ctx, r.o) })
		}

		wantRefusal(r.t, "without a handover", convert(), "add --reuse")
		r.o.Reuse = true
		wantRefusal(r.t, "for a stranger", convert(), "has not replaced")

		r.primary.about.Former = []string{member.Cluster}
		r.resyncAndKeep()
	})
}

func TestDeletedContentKeepsItsGracePeriod(t *testing.T) {
	t.Parallel()
	withRig(t, func(r *rig) {
		cid := r.primary.putNote("note", nil)
		r.follow(func() {
			r.primary.commit(meta.DeleteNote{Hash: "note", Account: "owner"})
			r.rounds(phaseFollowing)
			r.check(!r.f.current.mayNeed(cid), "the note is deleted")
			r.check(!r.erases(cid), "its content stays")
		})
	})
}
