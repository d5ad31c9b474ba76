package meta

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"ringbin/storage/table"
)

// restored returns a new cluster that begins an epoch from a snapshot of w at the time `now`, as a restore does.
// With an empty `former` it does what a recovery does.
func (w *world) restored(t *testing.T, former string, now time.Time) *world {
	t.Helper()
	return w.succeeded(t, NewEpoch{Former: former}, now)
}

func (w *world) succeeded(t *testing.T, begin NewEpoch, now time.Time) *world {
	t.Helper()
	c := &world{t: t, f: newWorld(t).f, now: w.now, log: slices.Clone(w.log), ids: w.ids}
	if err := restore(c.f, snapshotOf(t, w.f)); err != nil {
		t.Fatal(err)
	}
	ring, _ := w.f.Ring()
	begin.Node, begin.Ring = testNode("n1", 1), testRing(ring.Version+1, 1, "n1")
	commands, err := EpochCommands(c.nextID(), begin, now)
	if err != nil {
		t.Fatal(err)
	}
	if err := c.f.Apply(c.append(commands...)); err != nil {
		t.Fatal(err)
	}
	return c
}

// newestEvent returns a webhook's last event. FSM.Events would hide it behind the events from before Level4.
func (w *world) newestEvent(name string) Event {
	w.t.Helper()
	v, events := w.webhook(name)
	newest := events[len(events)-1]
	err := w.f.viewSnapshot("Events", func(r table.Reader) {
		table.Scan(r, webhookEventsPrefix(v.Number).byte(rowEvent), func(k, stored []byte) bool {
			newest = table.Decode[Event](k, stored)
			newest.Position = positionFromEventKey(k)
			return true
		})
	})
	if err != nil {
		w.t.Fatal(err)
	}
	return newest
}

// issue makes the cluster give out one number of each kind that clients see. Each is returned in a form that sorts.
func (w *world) issue(bin string) map[string]string {
	w.t.Helper()
	id := fmt.Sprint("id", w.ids)
	written := valueOf[ObjectWritten](w.t, w.must(PutObject{Bucket: "one", Key: "a", CID: sized(1, 1), ETag: "e"}))
	event := w.newestEvent("a")
	account := valueOf[Account](w.t, w.must(CreateAccount{ID: id, Email: id + "@example.org", Numbered: true, BalanceCents: 1, EntryID: id}))
	token := valueOf[Key](w.t, w.must(CreateToken{ID: id, Account: id, Name: id, Hash: secret(byte(w.ids)), Scopes: []string{TokenRead}}))
	renamed := valueOf[Bin](w.t, w.must(RenameBin{ID: bin, Name: id}))
	activity, _, err := w.f.Activities(0, 1, w.now)
	if err != nil {
		w.t.Fatal(err)
	}
	padded := func(n int64) string { return fmt.Sprintf("%020d", n) }
	return map[string]string{
		"version id": written.Version, "sequencer": event.Sequencer(), "account number": padded(account.Number),
		"token number": padded(token.Number), "bin revision": padded(int64(renamed.Revision)), "activity number": padded(activity[0].Number),
	}
}

// TestNumbersGrowAcrossRestores restores one backup of cluster level 3 twice, and then a backup of the first copy.
// Each time, every number must be greater than all that were given out before.
func TestNumbersGrowAcrossRestores(t *testing.T) {
	t.Parallel()
	w := newEvents(t)
	w.eventRules(EventRule{Webhook: "a", Created: true})
	w.must(UpdateBucket{Name: "one", Versioning: new(VersionsEnabled)})
	bin := valueOf[Bin](t, w.must(CreateBin{Account: "ann", Random: RandomID{1}, CID: sized(5, 'x')})).ID
	first := w.issue(bin)
	now := time.UnixMilli(w.now)
	once, twice := w.restored(t, "former", now.Add(time.Second)), w.restored(t, "former", now.Add(2*time.Second))
	last := first
	for _, c := range []*world{w, once, twice, once.restored(t, "", now.Add(3*time.Second))} {
		for range 3 {
			next := c.issue(bin)
			for kind, number := range next {
				if number <= last[kind] {
					t.Errorf("%s %s follows %s", kind, number, last[kind])
				}
			}
			last = next
		}
		o, err := c.f.Object("one", "a", first["version id"], c.now)
		equal(t, "the first version is found", []any{o.Found, err}, []any{true, error(nil)})
		_, events := c.webhook("a")
		equal(t, "sequencer of the event that was queued before", events[0].Sequencer(), first["sequencer"])
		c.sound(t)
	}
}

// TestUpgradeKeepsNumbers checks that raising the level neither moves a number nor pauses a target.
func TestUpgradeKeepsNumbers(t *testing.T) {
	t.Parallel()
	w := newEvents(t)
	w.eventRules(EventRule{Webhook: "a", Created: true})
	w.must(w.raise(Level4))
	w.must(w.object("a", 1))
	webhook, events := w.webhook("a")
	equal(t, "paused", webhook.Paused, false)
	equal(t, "sequencer", events[0].Sequencer(), fmt.Sprintf("%016X00000000", w.f.AppliedIndex()))
}

// TestRestorePausesWebhooks checks that a restore pauses the targets until the operator resumes them, and that a
// recovery does not.
func TestRestorePausesWebhooks(t *testing.T) {
	t.Parallel()
	w, now := newEvents(t), time.UnixMilli(testStart)
	equal(t, "paused by a recovery", w.restored(t, "", now).must(ResumeEvents{}), []string(nil))
	c := w.restored(t, "former", now)
	c.must(SetWebhook{Name: "a", URL: "https://example.org/changed"})
	c.must(SetWebhook{Name: "new", URL: "https://example.org/new"})
	c = c.restored(t, "", now)
	equal(t, "paused by a restore", c.must(ResumeEvents{}), []string{"a", "b"})
	equal(t, "paused after resuming", c.must(ResumeEvents{}), []string(nil))
}

func TestRestoredClusterHasNoBackup(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(w.raise(Level5))
	w.must(ObserveCluster{Leader: "n1"})
	w.must(RecordActivity{Kind: ActivityBackup, Node: "n2"})
	later := w.now + dayMillis
	o, last, err := w.restored(t, "former", time.UnixMilli(later)).f.LastObservation()
	equal(t, "after a restore", []any{o.Since, last, err}, []any{later, Backup{}, error(nil)})
	o, last, err = w.restored(t, "", time.UnixMilli(later)).f.LastObservation()
	equal(t, "after a recovery", []any{o.Since, last.Date, err}, []any{w.now, w.now, error(nil)})
}

func TestPlannedSwitches(t *testing.T) {
	t.Parallel()
	equal(t, "level", RequiredLevel(NewEpoch{Planned: true}), Level7)
	goldenRecord(t, "Epoch.HandedOverBy", Epoch{Number: 1, HandedOverBy: []string{"a"}})

	w := newEvents(t)
	w.must(w.raise(Level7))
	for _, step := range []struct {
		name   string
		begin  NewEpoch
		by     []string
		paused bool
	}{
		{"a switch", NewEpoch{Former: "a", Planned: true}, []string{"a"}, false},
		{"a recovery", NewEpoch{}, []string{"a"}, false},
		{"a switch back", NewEpoch{Former: "b", Planned: true}, []string{"b", "a"}, false},
		{"a test restore", NewEpoch{Former: "c"}, nil, true},
		{"a switch of that copy", NewEpoch{Former: "d", Planned: true}, []string{"d"}, true},
	} {
		w = w.succeeded(t, step.begin, time.UnixMilli(w.now))
		epoch, err := w.f.Epoch()
		if err != nil {
			t.Fatal(err)
		}

		target, _ := w.webhook("a")
		equal(t, step.name+": handed over by", epoch.HandedOverBy, step.by)
		equal(t, step.name+": paused", target.Paused, step.paused)
	}
}

func TestBackupsOfThisCluster(t *testing.T) {
	t.Parallel()
	empty := EmptyTarget{Name: "/a", Date: 1}
	equal(t, "level", RequiredLevel(RecordActivity{Empty: empty}), Level7)
	goldenRecord(t, "Backup.Empty", Backup{Date: 2, Node: "n1", Empty: empty})

	w := newEvents(t)
	w.must(w.raise(Level7))
	w.must(RecordActivity{Kind: ActivityBackup, Node: "n1", Target: "/original"})
	w = w.restored(t, "original", time.UnixMilli(w.now))
	w.must(RecordActivity{Kind: ActivityBackup, Node: "n1", Target: "/a"})
	w.must(RecordActivity{Kind: ActivityLogin, Node: "n1"})
	w.must(RecordActivity{Kind: ActivityBackup, Node: "n1", Target: "/b", Empty: empty})

	backups, err := w.f.BackupActivities()
	if err != nil || len(backups) != 2 || backups[0].Text != "/b" || backups[1].Text != "/a" {
		t.Errorf("backups: %+v, %v", backups, err)
	}
	if _, last, err := w.f.LastObservation(); err != nil || last.Empty != empty {
		t.Errorf("last backup: %+v, %v", last, err)
	}
}
