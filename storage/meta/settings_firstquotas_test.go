package meta

import "testing"

func TestUpgradeSetsMissingQuotas(t *testing.T) {
	t.Parallel()
	const volume = 1_000_000
	type limits struct{ Anonymous, Daily, Free, ConcurrentKey int64 }
	change := func(p SettingsPatch) func(*world) { return func(w *world) { w.must(SetSettings{Patch: p}) } }
	some := new(int64(7))

	for name, row := range map[string]struct {
		before func(*world)
		want   limits
	}{
		"none":                 {func(*world) {}, limits{100_000, 10_000, 100_000, 256}},
		"none on purpose":      {change(SettingsPatch{UnlimitedOK: new(true)}), limits{}},
		"a free quota":         {change(SettingsPatch{FreeQuotaBytes: some}), limits{Free: 7}},
		"a private server":     {change(SettingsPatch{AnonymousDailyBytes: some}), limits{Daily: 7}},
		"the operator's stay":  {change(SettingsPatch{AnonymousQuotaBytes: some, ConcurrentKey: some}), limits{7, 10_000, 100_000, 7}},
		"accounts have quotas": {change(SettingsPatch{QuotaBytes: some}), limits{100_000, 10_000, 0, 256}},
		"more is stored": {func(w *world) {
			w.must(w.paste("first", "ann", sized(300_000, 1)))
			w.must(w.paste("second", anonymous, sized(200_000, 2)))
		}, limits{400_000, 10_000, 600_000, 256}},
		"more is deleted": {func(w *world) {
			w.must(w.paste("first", "ann", sized(300_000, 1)))
			w.must(DeletePaste{ID: "first"})
		}, limits{100_000, 10_000, 600_000, 256}},
	} {
		w := newCluster(t)
		w.must(w.raise(Level7))
		row.before(w)

		raise := w.raise(Level8)
		raise.VolumeBytes = new(int64(volume))
		w.must(raise)
		s := w.f.Settings()
		equal(t, name, limits{s.AnonymousQuotaBytes, s.AnonymousDailyBytes, s.FreeQuotaBytes, s.ConcurrentKey}, row.want)
		w.sound(t)
	}
}

func TestFormingClusterGetsNoQuotasFromItsLevel(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.must(RaiseLevel{Level: Level8, VolumeBytes: new(int64(0))})
	equal(t, "has settings", w.f.HasAllSettings(), false)
}

// TestGoldenRaiseLevelWithVolume pins a field that needs no level of its own, because a program that does not know it
// halts at the command's Level.
func TestGoldenRaiseLevelWithVolume(t *testing.T) {
	t.Parallel()
	goldenRecord(t, "RaiseLevel.VolumeBytes", RaiseLevel{Level: Level8, VolumeBytes: new(int64(1 << 30))})
}
