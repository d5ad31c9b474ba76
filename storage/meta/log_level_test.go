package meta

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// raise returns the command that raises the level, with all members of the
// address book.
func (w *world) raise(to Level) RaiseLevel {
	c := RaiseLevel{Level: to, Members: []storage.NodeID{}}
	for _, n := range w.f.Nodes() {
		c.Members = append(c.Members, n.ID)
	}
	slices.Sort(c.Members)
	return c
}

// above returns a world whose program knows levels that do not exist yet.
func above(t *testing.T) *world {
	t.Helper()
	o := testOptions(vfs.NewMem())
	o.Level = new(LevelNewest + 5)
	w := &world{t: t, f: openTest(t, o), now: testStart}
	w.found()
	return w
}

func TestLevelOnlyRises(t *testing.T) {
	t.Parallel()
	w := above(t)
	equal(t, "level of a new state", w.f.Level(), LevelReleased)
	for _, c := range []struct{ to, want Level }{
		{LevelReleased, LevelReleased}, {1, 1}, {1, 1}, {0, 1}, {4, 4}, {2, 4}, {LevelNewest + 5, LevelNewest + 5},
	} {
		equal(t, "value", w.must(w.raise(c.to)), c.want)
		equal(t, "level", w.f.Level(), c.want)
	}
}

// TestLevelWaitsForEveryMember checks that the level does not rise if a member
// was not asked, since it may run any version.
func TestLevelWaitsForEveryMember(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	asked := w.raise(LevelNewest)
	w.must(PutNode{Node: testNode("n4", 1)})
	w.refused(Header{}, asked, storage.KindConflict, "members_changed")
	w.must(RemoveNode{ID: "n4"})
	w.must(asked)
	equal(t, "level", w.f.Level(), LevelNewest)
}

func TestUnknownLevelHalts(t *testing.T) {
	t.Parallel()
	var told error
	o := testOptions(vfs.NewMem())
	o.OnHalt = func(err error) { told = err }
	w := &world{t: t, f: openTest(t, o), now: testStart}
	w.found()
	h := Header{}
	b := w.encoded(&h, w.raise(LevelNewest+1))
	if w.f.Apply(w.append(b)) == nil || told == nil {
		t.Fatal("a node goes on with a level that it does not know")
	}
	if !strings.Contains(told.Error(), "install the version") {
		t.Errorf("the halt does not say what to do: %v", told)
	}
	equal(t, "level", w.f.Level(), LevelReleased)
}

// TestNewerStateIsRefused checks that a program refuses a state at a level that
// it does not know. The error names a version that knows the level.
func TestNewerStateIsRefused(t *testing.T) {
	t.Parallel()
	fs := vfs.NewMem()
	f, err := Open(testDir, testOptions(fs))
	if err != nil {
		t.Fatal(err)
	}
	w := &world{t: t, f: f, now: testStart}
	w.found()
	w.must(w.raise(LevelMembers))
	n := testNode("n1", 1)
	n.Level, n.Version = LevelMembers, "1.7"
	w.must(PutNode{Node: n})
	snapshot := snapshotOf(t, f)
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	check := func(what string, err error) {
		t.Helper()
		e, _ := errors.AsType[*storage.Error](err)
		if e == nil || e.Code != errcode.NewerLevel || e.Kind != storage.KindConflict || !strings.Contains(e.Text, "use ringbin 1.7") {
			t.Errorf("%s: %v", what, err)
		}
	}
	old := testOptions(fs)
	old.Level = new(LevelReleased)
	_, err = Open(testDir, old)
	check("open", err)
	old.ReadOnly = true
	_, err = Open(testDir, old)
	check("open to read", err)

	old.FS, old.ReadOnly = vfs.NewMem(), false
	other := &world{t: t, f: openTest(t, old), now: testStart}
	other.must(Tick{})
	before := stateHash(t, other.f)
	check("restore", restore(other.f, snapshot))
	equal(t, "state after the refusal", stateHash(t, other.f), before)

	known := newWorld(t)
	if err := restore(known.f, snapshot); err != nil {
		t.Fatal(err)
	}
	equal(t, "restored level", known.f.Level(), LevelMembers)
}

// TestFieldWaitsForItsLevel checks that a new field and a new rule wait for their
// level. Below it the address book stores members as before. From the level on it
// refuses new members that know less.
func TestFieldWaitsForItsLevel(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	knows := testNode("n4", 1)
	knows.Level = LevelMembers
	equal(t, "needed without the field", RequiredLevel(PutNode{Node: testNode("n4", 1)}), LevelReleased)
	equal(t, "needed with it", RequiredLevel(PutNode{Node: knows}), LevelMembers)
	w.refused(Header{}, PutNode{Node: knows}, storage.KindUnavailable, errcode.UpgradeUnfinished)

	w.must(w.raise(LevelMembers))
	w.refused(Header{}, PutNode{Node: testNode("n4", 1)}, storage.KindForbidden, "old_version")
	equal(t, "new member", w.must(PutNode{Node: knows}), knows)
	moved := testNode("n1", 2)
	equal(t, "a member from before the level", w.must(PutNode{Node: moved}), moved)
}

// TestCommandWaitsForItsLevel checks that a new command waits for its level.
func TestCommandWaitsForItsLevel(t *testing.T) {
	t.Parallel()
	w := above(t)
	later := defineCommand(commandSpec(Tick{}).typ, "Tick", func(*tx, Header, Tick) string { return "done" }, 3, rules{}, notAudited)
	carryOut := func() (r Result) {
		t.Helper()
		w.poke(func(x *tx) {
			r = x.executeCommand(decoded{spec: later, body: Tick{}})
		})
		return r
	}
	w.must(w.raise(2))
	if r := carryOut(); r.Err == nil || r.Err.Kind != storage.KindUnavailable || r.Err.Code != errcode.UpgradeUnfinished {
		t.Errorf("below its level: %+v", r)
	}
	w.must(w.raise(3))
	equal(t, "at its level", carryOut(), Result{Value: "done"})
}

// emptyRecords returns all types of stored records with no field set.
func emptyRecords() []any {
	return []any{
		Account{},
		Bin{},
		Collection{},
		Counts{},
		Entry{},
		Epoch{},
		Key{},
		KeyRequest{},
		Link{},
		Note{},
		Paste{},
		Salt{},
		SchemaDoc{},
		Session{},
		Settings{},
		binAccount{},
		blobRecord{},
		dayRecord{},
		partitionsRecord{},
		refRecord{},
		ringStatus{},
		storage.Ring{},
		storedResult{},
		syncedRecord{},
		versionRecord{},
		Node{},
		Drain{},
		takedown{},
	}
}

// TestRecordsHaveNoNewFields checks that an empty record is stored as before. A
// field that was added later must be left out while it is zero.
func TestRecordsHaveNoNewFields(t *testing.T) {
	t.Parallel()
	var all []byte
	for _, r := range emptyRecords() {
		b, err := table.Marshal(r)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, b...)
	}
	golden(t, "released-records", all)
}
