package meta

import (
	"slices"
	"testing"
	"time"

	"ringbin/storage"
)

func TestDigestRecord(t *testing.T) {
	t.Parallel()
	w := newDeletionWorld(t)
	claim := SetDigest{Digest{Account: "ann", Revision: 1, NotBefore: 5}}
	equal(t, "level", RequiredLevel(claim), Level7)
	equal(t, "level of the setting", RequiredLevel(SetSettings{Patch: SettingsPatch{ExpiryDigest: new(true)}}), Level7)
	w.must(w.raise(Level7))
	w.sweep(sweepMax)

	w.must(claim)
	w.refused(Header{}, claim, storage.KindConflict, "digest_changed")
	tooLong := Digest{Account: "ann", Revision: 2, Keys: Warned{First: make([]uint64, WarnedMax+1)}}
	w.refused(Header{}, SetDigest{tooLong}, storage.KindInvalid, "invalid_parameter")
	equal(t, "stored", slices.Contains(w.tablesWithAccount("ann"), tableDigests), true)
	w.sound(t)

	w.must(DeleteAccount{ID: "ann"})
	w.wait(2 * dayMillis)
	w.sweep(sweepMax)
	equal(t, "kept after the deletion", slices.Contains(w.tablesWithAccount("ann"), tableDigests), false)
	w.refused(Header{}, claim, storage.KindNotFound, "not_found")
	w.sound(t)
}

func TestRestorePausesDigest(t *testing.T) {
	t.Parallel()
	w := newEvents(t)
	w.must(w.raise(Level7))
	w.must(SetSettings{Patch: SettingsPatch{ExpiryDigest: new(true)}})
	expect := func(after string, want bool) {
		t.Helper()
		if paused, err := w.f.IsDigestPaused(); err != nil || paused != want {
			t.Errorf("after %s: paused %t, error %v", after, paused, err)
		}
	}

	for _, step := range []struct {
		name   string
		begin  NewEpoch
		paused bool
	}{
		{"a planned switch", NewEpoch{Former: "a", Planned: true}, false},
		{"a recovery", NewEpoch{}, false},
		{"a restore or a forced promotion", NewEpoch{Former: "b"}, true},
		{"a planned switch of that copy", NewEpoch{Former: "c", Planned: true}, true},
	} {
		w = w.succeeded(t, step.begin, time.UnixMilli(w.now))
		expect(step.name, step.paused)
	}

	w.must(SetSettings{Patch: SettingsPatch{ExpiryDigest: new(false)}})
	w.must(SetSettings{Patch: SettingsPatch{ExpiryDigest: new(true)}})
	expect("turning it off and on", true)
	w.must(ResumeEvents{})
	expect("resuming", false)
}
