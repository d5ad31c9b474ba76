package replica

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"

	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/drive"
	"ringbin/storage/durable"
)

// The tests in this file have a row for each term of the rules by which a node gives up copies (invariant I13).

// answer is what a peer reports about any blob. The zero value is a good copy.
type answer struct {
	missing, corrupt bool
	statErr, readErr error
}

// scriptedPeers answer the questions to witnesses without a store.
type scriptedPeers struct {
	Peers

	answers map[storage.NodeID]answer
}

func (p scriptedPeers) StatBlob(_ context.Context, id storage.NodeID, cid storage.CID) (storage.BlobInfo, bool, error) {
	a := p.answers[id]
	return storage.BlobInfo{CID: cid, Corrupt: a.corrupt}, !a.missing, a.statErr
}

func (p scriptedPeers) CheckBlob(_ context.Context, id storage.NodeID, _ storage.CID) error {
	return p.answers[id].readErr
}

// script gives one peer an answer, and all others a good copy.
func (c *testCluster) script(id storage.NodeID, a answer) {
	c.r.o.Peers = scriptedPeers{Peers: c, answers: map[storage.NodeID]answer{id: a}}
}

// stand gives all blobs the same standing.
func (c *testCluster) stand(s storage.Standing) {
	c.r.o.Standings = func(cids []storage.CID) ([]storage.Standing, error) {
		return slices.Repeat([]storage.Standing{s}, len(cids)), nil
	}
}

// movedTo returns the standing of a copy that other nodes have taken over.
func movedTo(cid storage.CID, ids ...storage.NodeID) storage.Standing {
	s := storage.Standing{Now: testNow, Grace: testGrace, Unclaimed: testUnclaimed, Referenced: true, Settled: true}
	for _, id := range ids {
		s.Witnesses = append(s.Witnesses, storage.Witness{Node: id, CID: cid})
	}
	return s
}

func TestMayGiveUp(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	for name, tt := range map[string]struct {
		answer         answer
		replaced, want bool
	}{
		"good":                   {want: true},
		"no response":            {answer: answer{statErr: errBroke}},
		"missing":                {answer: answer{missing: true}},
		"corrupt":                {answer: answer{corrupt: true}},
		"same form, so not read": {answer: answer{readErr: errBroke}, want: true},
		"new form":               {replaced: true, want: true},
		"new form, missing":      {answer: answer{missing: true}, replaced: true},
		"new form, unreadable":   {answer: answer{readErr: errBroke}, replaced: true},
	} {
		for _, id := range owners() {
			cid := c.keep(content(1, 100), "n1")
			s := movedTo(cid, owners()...)
			s.Replaced = tt.replaced
			c.stand(s)
			c.script(id, tt.answer)

			c.mustCollect()
			if erased := len(c.holders(cid)) == 0; erased != tt.want {
				t.Errorf("%s on %s: erased: %t", name, id, erased)
			}
		}
	}
	cid := storage.SumCID(content(1, 100))
	if c.r.mayGiveUp(t.Context(), cid, storage.Standing{}) {
		t.Error("permitted without witnesses")
	}

	c.script("n2", answer{readErr: errBroke})
	if c.r.mayGiveUp(t.Context(), cid, movedTo(cid, "n2")) {
		t.Error("permitted although the only other copy is unreadable")
	}
}

// addDrive restarts this node with a drive, and returns a handle for it. The drive is not scanned yet.
func (c *testCluster) addDrive() *drive.Drive {
	c.t.Helper()
	n := c.self
	c.must(n.store.Close())
	c.must(n.fs.MkdirAll("drive", 0o700))
	_, err := drive.Add(n.fs, "drive", drive.AddOptions{})
	c.must(err)

	o := blob.Options{FS: n.fs, CacheBytes: 1 << 20, FreeFloorBytes: -1, Node: n.id, Drives: []string{"drive"}}
	n.store, err = blob.Open("blobs", o)
	c.must(err)
	n.owner.store = n.store
	c.must(n.store.EnableIndex())
	n.store.AttachAndRefreshDrives(c.t.Context(), blob.Membership{Cluster: "c", Node: n.id})
	synctest.Wait()

	d := drive.New("drive", drive.Options{FS: n.fs})
	c.must(d.LoadMarker())
	return d
}

func (c *testCluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// largeBytes is the size of a blob that goes to a drive.
const largeBytes = 512 << 10

func TestOwnWitnessIsChecked(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		d := c.addDrive()
		overwrite := func(file string) error { return durable.WriteFile(c.self.fs, file, make([]byte, 2*largeBytes)) }
		for i, tt := range []struct {
			name           string
			change         func(file string) error
			replaced, want bool
		}{
			{"good", func(string) error { return nil }, true, true},
			{"an index row without its file", c.self.fs.Remove, false, false},
			{"unnoticed damage", overwrite, true, false},
		} {
			cid := c.keep(content(uint64(i), largeBytes+1), "n1")
			c.must(tt.change(d.BlobPath(cid)))
			s := movedTo(cid, "n1")
			s.Replaced = tt.replaced
			if got := c.r.mayGiveUp(t.Context(), cid, s); got != tt.want {
				t.Errorf("%s: %t", tt.name, got)
			}
		}
	})
}

func TestStillPermits(t *testing.T) {
	t.Parallel()
	cid := storage.SumCID(content(1, 100))
	moved := movedTo(cid, "n2", "n3")
	asked := testimony{witnesses: moved.Witnesses}
	for name, tt := range map[string]struct {
		asked testimony
		fate  storage.Fate
		now   storage.Standing
		want  bool
	}{
		"moved":          {asked, storage.FateMoved, moved, true},
		"needed again":   {asked, storage.FateKeep, moved, false},
		"another node":   {asked, storage.FateMoved, movedTo(cid, "n2", "n4"), false},
		"another blob":   {asked, storage.FateMoved, movedTo(storage.CID{}, "n2", "n3"), false},
		"replaced since": {asked, storage.FateMoved, storage.Standing{Witnesses: moved.Witnesses, Replaced: true}, false},
		"not asked":      {testimony{}, storage.FateMoved, moved, false},
		"no witnesses":   {testimony{}, storage.FateMoved, storage.Standing{}, false},
		"orphan":         {testimony{}, storage.FateOrphan, storage.Standing{}, true},
		"condemned":      {testimony{}, storage.FateCondemned, storage.Standing{}, true},
	} {
		if got := tt.asked.stillPermits(tt.fate, tt.now); got != tt.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

// TestErasureDecidesUnderTheLock: the zero Standing permits erasure, so an error must never be taken for one.
func TestErasureDecidesUnderTheLock(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	for i, tt := range []struct {
		name    string
		confirm bool     // between the two looks at the copy
		errs    [2]error // of the two looks at the metadata
		erased  bool
	}{
		{name: "unchanged", erased: true},
		{name: "confirmed", confirm: true},
		{name: "unreadable before", errs: [2]error{errBroke, nil}},
		{name: "unreadable under the lock", errs: [2]error{nil, errBroke}},
	} {
		cid := c.keep(content(uint64(i), 100), "n1")
		looks := 0
		c.r.o.Standings = func([]storage.CID) ([]storage.Standing, error) {
			looks++
			if tt.confirm && looks == 1 {
				_, _, err := c.self.store.Confirm(cid, blob.Mark{Time: testNow})
				c.must(err)
			}
			return []storage.Standing{{Now: testNow, Grace: testGrace, Unclaimed: testUnclaimed}}, tt.errs[looks-1]
		}

		err := c.r.eraseCondemnedBlob(t.Context(), cid)
		if erased := len(c.holders(cid)) == 0; erased != tt.erased {
			t.Errorf("%s: erased: %t, %v", tt.name, erased, err)
		}
	}
}

// TestIsNeeded: a ring change does not wait for a blob that is not needed, and its former owners then give it up.
func TestIsNeeded(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		standing storage.Standing
		err      error
		want     bool
	}{
		"referenced": {storage.Standing{Referenced: true}, nil, true},
		"replaced":   {storage.Standing{Referenced: true, Replaced: true}, nil, false},
		"deleted":    {storage.Standing{}, nil, false},
		"unknown":    {storage.Standing{}, errBroke, true},
	} {
		var r Replicator
		r.o.Standings = func([]storage.CID) ([]storage.Standing, error) { return []storage.Standing{tt.standing}, tt.err }
		if got := r.isNeeded(storage.CID{}); got != tt.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

func TestMayForget(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		change func(*testCluster, *storage.Standing)
		want   bool
	}{
		"moved":              {func(*testCluster, *storage.Standing) {}, true},
		"deleted":            {func(_ *testCluster, s *storage.Standing) { *s = storage.Standing{Owned: true} }, true},
		"owned":              {func(_ *testCluster, s *storage.Standing) { s.Owned = true }, false},
		"a witness lacks it": {func(c *testCluster, _ *storage.Standing) { c.script("n2", answer{missing: true}) }, false},
		"stale metadata":     {func(c *testCluster, _ *storage.Standing) { c.r.o.CatchUp = failToCatchUp }, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, 1)
			d := c.addDrive()
			s := movedTo(c.keep(content(1, largeBytes), "n1"), "n2")
			c.must(c.self.fs.Rename(d.Path(), "unmounted"))
			c.self.store.CheckDrives()
			c.script("n2", answer{})
			tt.change(c, &s)
			c.stand(s)

			err := c.r.ForgetUnneededAbsentCopies(t.Context())
			if forgotten := !c.self.store.HasAbsentCopies(); forgotten != tt.want {
				t.Errorf("%s: forgotten: %t, %v", name, forgotten, err)
			}
		})
	}
}

func failToCatchUp(context.Context) error { return errBroke }

// TestAdoptedFileGetsCurrentMark: with an older mark, the copy could be erased while a receipt for it is valid.
func TestAdoptedFileGetsCurrentMark(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		cid := storage.SumCID(content(1, largeBytes))
		c.must(durable.WriteFile(c.self.fs, c.addDrive().BlobPath(cid), make([]byte, 2*largeBytes)))

		c.r.o.CatchUp = failToCatchUp
		if err := c.r.indexDriveFiles(t.Context()); !errors.Is(err, errBroke) {
			t.Errorf("with stale metadata: %v", err)
		}

		c.r.o.CatchUp = func(context.Context) error {
			c.self.vouch = HolderState{Generation: 99, Time: testNow}
			return nil
		}
		c.must(c.r.indexDriveFiles(t.Context()))
		if info, _, err := c.self.store.Stat(cid); err != nil || info.Generation != 99 || info.Time != testNow {
			t.Errorf("adopted as %+v, %v", info, err)
		}
	})
}

func TestMayRemoveReplaced(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		status              Status
		safeElsewhere       int64
		early, noRoom, want bool
	}{
		"complete":                     {want: true},
		"complete, too early":          {early: true},
		"complete, but for a lost one": {status: Status{Lost: 1}},
		"one is missing":               {status: Status{Missing: 1}},
		"no room":                      {status: Status{Missing: 2}, safeElsewhere: 2, noRoom: true, want: true},
		"no room, too early":           {status: Status{Missing: 2}, safeElsewhere: 2, noRoom: true, early: true},
		"no room, one is lost":         {status: Status{Missing: 2, Lost: 1}, safeElsewhere: 2, noRoom: true},
		"no room, one is not safe":     {status: Status{Missing: 2}, safeElsewhere: 1, noRoom: true},
		"safe, but there is room":      {status: Status{Missing: 2}, safeElsewhere: 2},
	} {
		p := pass{keptLongEnough: !tt.early}
		p.noRoom.Store(tt.noRoom)
		p.safeElsewhere.Store(tt.safeElsewhere)
		if got := p.mayRemoveReplaced(tt.status); got != tt.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

// TestRebuildNeedsLateCompletePass: only such a pass has seen every blob that the replaced database may have.
func TestRebuildNeedsLateCompletePass(t *testing.T) {
	t.Parallel()
	failListing := func(c *testCluster) {
		c.r.o.Catalogue = func(*storage.CID, int) ([]storage.CID, error) { return nil, errBroke }
	}
	for name, tt := range map[string]struct {
		change           func(*testCluster)
		partial, removed bool
	}{
		"complete":  {change: func(*testCluster) {}, removed: true},
		"too early": {change: func(c *testCluster) { c.self.vouch.Time-- }},
		"partial":   {change: func(*testCluster) {}, partial: true},
		"failed":    {change: failListing},
		"no ring":   {change: func(c *testCluster) { c.setRings(nil, nil) }},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, 1)
			c.keep(content(1, 100), "n1")
			c.setDatabaseAside()
			_, err := c.r.Reconcile(t.Context())
			c.must(err)

			// The blob that the first pass could not restore is deleted.
			c.alive = nil
			c.stand(storage.Standing{})
			c.self.vouch.Time += rebuildKeep.Milliseconds()
			tt.change(c)

			_, err = c.r.reconcile(t.Context(), !tt.partial)
			if removed := !c.r.IsRebuilding(); removed != tt.removed {
				t.Errorf("%s: removed: %t, %v", name, removed, err)
			}
		})
	}
}

func TestHasQuorumOnOtherNodes(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	cid := c.keep(content(1, 100), "n1")
	c.script("n4", answer{missing: true})
	p := pass{r: c.r, ctx: t.Context(), cur: ringOf(1, "n1", "n2", "n3")}
	for name, tt := range map[string]struct {
		good       []storage.NodeID
		unanswered int
		want       bool
	}{
		"a quorum":             {[]storage.NodeID{"n2", "n3"}, 0, true},
		"an owner is silent":   {[]storage.NodeID{"n2", "n3"}, 1, false},
		"one too few":          {[]storage.NodeID{"n2"}, 0, false},
		"one is this node":     {[]storage.NodeID{"n2", "n1"}, 0, false},
		"one does not confirm": {[]storage.NodeID{"n2", "n4"}, 0, false},
	} {
		if got := p.hasQuorumOnOtherNodes(&missingCopy{cid: cid, good: tt.good, unanswered: tt.unanswered}); got != tt.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

// codedForm returns a form with the names of six shards, of which four are needed.
func codedForm() storage.Form {
	form := storage.Form{Content: storage.SumCID(make([]byte, storage.CodedMin)), Scheme: storage.Scheme42}
	for i := range storage.ShardCount {
		form.Shards = append(form.Shards, form.Content.Shard(form.Scheme, i, make([]byte, storage.ShardHashBytes)))
	}
	return form
}

func TestHasSiblingsOnOtherNodes(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.script("n3", answer{missing: true})
	coded := codedForm()
	const self, good, bad = 0, 1, 2 // n1, n2 and n3
	for name, tt := range map[string]struct {
		second, third           uint16 // the owners of these shards; this node has the first, and n2 the last three
		formErr                 error
		readable, decoded, want bool
	}{
		"four siblings":           {second: self, third: good, want: true},
		"three":                   {second: self, third: self},
		"four, and readable here": {second: self, third: good, readable: true},
		"five, and readable here": {second: good, third: good, readable: true, want: true},
		"the fifth is missing":    {second: bad, third: good},
		"the form has changed":    {second: self, third: good, decoded: true},
		"the form is unknown":     {second: self, third: good, formErr: errBroke},
	} {
		form := coded
		if tt.decoded {
			form.Scheme = storage.Replicated
		}
		c.r.o.Form = func(storage.CID) (storage.Form, error) { return form, tt.formErr }
		p := pass{r: c.r, ctx: t.Context(), cur: ringOf(1, "n1", "n2", "n3")}
		p.cur.Shards = slices.Repeat([][]uint16{{self, tt.second, tt.third, good, good, good}}, storage.Partitions)
		l := &missingCopy{cid: form.Shards[0]}
		if tt.readable {
			l.good = []storage.NodeID{"n1"}
		}

		if got := p.hasQuorumOnOtherNodes(l); got != tt.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

// TestIsLost: a ring change does not wait for a lost blob, and the operator may delete its references.
func TestIsLost(t *testing.T) {
	t.Parallel()
	form := codedForm()
	holder := []storage.NodeID{"n2"}
	for name, tt := range map[string]struct {
		change func(*missingCopy)
		want   bool
	}{
		"three shards are left":       {func(*missingCopy) {}, true},
		"never coded":                 {func(l *missingCopy) { l.remains = nil }, true},
		"a good copy":                 {func(l *missingCopy) { l.good = holder }, false},
		"a silent owner":              {func(l *missingCopy) { l.unanswered = 1 }, false},
		"enough remnants":             {func(l *missingCopy) { l.salvage = &inventory{} }, false},
		"a fourth shard":              {func(l *missingCopy) { l.remains.shards[1].good = holder }, false},
		"a shard's owner is silent":   {func(l *missingCopy) { l.remains.shards[1].unanswered = 1 }, false},
		"a whole replica":             {func(l *missingCopy) { l.remains.whole.good = holder }, false},
		"a replica's owner is silent": {func(l *missingCopy) { l.remains.whole.unanswered = 1 }, false},
	} {
		shards := []*missingCopy{{}, {}, {}, {good: holder}, {good: holder}, {good: holder}}
		l := &missingCopy{remains: &remains{form: form, shards: shards, whole: &missingCopy{}}}
		tt.change(l)
		if got := l.isLost(); got != tt.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

// TestInventoryIsTooSmall: content with such an inventory counts as lost without being read.
func TestInventoryIsTooSmall(t *testing.T) {
	t.Parallel()
	form := codedForm()
	for name, tt := range map[string]struct {
		names []storage.CID
		want  bool
	}{
		"three shards":      {form.Shards[:3], true},
		"one of them twice": {slices.Concat(form.Shards[:3], form.Shards[:1]), true},
		"four shards":       {form.Shards[:4], false},
		"a replica":         {[]storage.CID{form.Content}, false},
	} {
		v := inventory{content: form.Content}
		for _, cid := range tt.names {
			v.remnants = append(v.remnants, heldRemnant{Remnant: storage.Remnant{Name: cid, Suspect: true}})
		}
		if got := v.isTooSmall(); got != tt.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

// TestOutdatedPlanIsNotReported: the report of a partition lets its former owners give up their copies.
func TestOutdatedPlanIsNotReported(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		change  func(*testCluster)
		reports int
	}{
		"current":                  {func(*testCluster) {}, 1},
		"the change was cancelled": {func(c *testCluster) { c.setRings(c.cur, nil) }, 0},
		"another next ring":        {func(c *testCluster) { c.setRings(c.cur, ringOf(3, "n1")) }, 0},
		"a drive has changed":      {func(c *testCluster) { c.r.OnDriveChange() }, 0},
	} {
		c := newCluster(t, 1)
		c.setRings(c.cur, ringOf(2, "n1"))
		changes := c.ringChanges()
		c.must(c.r.rebalancer.scan(t.Context(), 2, []int{0}))

		tt.change(c)
		err := c.r.rebalancer.fetchAndReport(t.Context(), []int{0})
		if changes.calls != tt.reports {
			t.Errorf("%s: %d reports, %v", name, changes.calls, err)
		}
	}
}
