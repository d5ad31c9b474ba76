package meta

import (
	"encoding/hex"
	"reflect"
	"testing"

	"ringbin/storage/table"
)

// filledSettings returns settings in which no value is zero or a default.
func filledSettings() Settings {
	s := Settings{
		MaxUploadBytes: 1 << 33, PriceCentsPerGiB: 4, RateKeyPerMinute: 100, RateIPPerMinute: 200, CORSOrigins: []string{"https://example.org"},
		AdminAPI: true, QuotaBytes: 1 << 41, AnonymousQuotaBytes: 1 << 30, Copies: 2, VoterTarget: 5, DeletionGraceSeconds: 3600,
		ConcurrentKey: 100, ConcurrentIP: 50,
		FreeQuotaBytes: 1 << 31, AnonymousDailyBytes: 1 << 29, UnlimitedOK: true,
		ClockProofSeconds: 3600, HideAfterReports: 3, Contact: "ann@example.org", ErasureCoding: "3+3",
	}
	paste69 := goldenPaste69()
	paste69.PlainLinks = new(true)
	return s.patched(SettingsPatch{
		Paste69: paste69, JSONBin: goldenJSONBin(), PasteWizard: goldenPasteWizard(),
		HashBin: &HashBinPatch{PlainUploads: new(true)}, S3: &S3Patch{UploadDays: new(int64(30)), LockDays: new(int64(40)), EncryptedVolumes: new(true), Encryption: new(EncryptionAlways), RequireSignatureV4: new(true), ConfinePublicObjects: new(true)},
	})
}

// TestReleasedSettingsAreValid also holds for settings that no cluster stores.
func TestReleasedSettingsAreValid(t *testing.T) {
	t.Parallel()
	s := ReleasedSettings()
	if err := checkSettings(&s); err != nil {
		t.Error(err)
	}
}

// TestSettingsPatchIsWhole checks that a patch sets every setting.
func TestSettingsPatchIsWhole(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.must(w.raise(LevelNewest))
	want := filledSettings()
	want.Undo = true // since the upgrade
	mustBeFilled(t, "Settings", reflect.ValueOf(want))
	equal(t, "settings", w.must(SetSettings{Patch: want.Patch()}), want)
	w.must(SetSettings{Patch: ReleasedSettings().Patch()})
	released := ReleasedPaste69()
	released.PlainLinks = true // a setting that was added later is not in the patch
	equal(t, "released", w.f.Settings().Paste69, released)
	if needs := RequiredLevel(SetSettings{Patch: NewClusterSettings(1 << 40).Patch()}); needs > LevelFloor {
		t.Errorf("the settings of a new cluster need level %d, but it starts at LevelFloor: let the raise to that level store the default", needs)
	}
}

// TestNewClustersHaveQuotas checks the quotas of new clusters with volumes of
// different sizes.
func TestNewClustersHaveQuotas(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ volume, anonymous, free, daily int64 }{
		{20 << 30, 2 << 30, 2 << 30, (20 << 30) / 100},
		{1000 << 30, 100 << 30, 10 << 30, 1 << 30},
		{0, 10 << 30, 10 << 30, 1 << 30},
	} {
		s := NewClusterSettings(c.volume)
		equal(t, "quotas", []int64{s.AnonymousQuotaBytes, s.FreeQuotaBytes, s.AnonymousDailyBytes}, []int64{c.anonymous, c.free, c.daily})
	}
}

// TestReleasedSettingsStay checks that the settings of a cluster that stores none
// never change, since nodes of the first released version use them.
// TestReleasedLogGivesItsState has the same record as such a node stored it.
func TestReleasedSettingsStay(t *testing.T) {
	t.Parallel()
	b, err := table.Marshal(ReleasedSettings())
	if err != nil {
		t.Fatal(err)
	}
	golden(t, "released-settings", b)
}

// TestSettingsAreCompleted checks that an empty change stores all settings as
// they apply, including those that the record lacked.
func TestSettingsAreCompleted(t *testing.T) {
	t.Parallel()
	old := ReleasedSettings()
	old.PriceCentsPerGiB = 7
	want := old
	old.DeletionGraceSeconds, old.Paste69, old.JSONBin, old.PasteWizard = 0, Paste69Settings{}, JSONBinSettings{}, PasteWizardSettings{}
	for name, c := range map[string]struct {
		stored *Settings
		want   Settings
	}{
		"none":            {nil, ReleasedSettings()},
		"of an old state": {&old, want},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newCluster(t)
			if c.stored != nil {
				w.poke(func(x *tx) {
					table.Put(x, singletonKey(singleSettings), *c.stored)
					x.reloadCache()
				})
			}
			equal(t, "in force", w.f.Settings(), c.want)
			equal(t, "all stored", w.f.HasAllSettings(), false)
			w.must(SetSettings{})
			equal(t, "in force then", w.f.Settings(), c.want)
			equal(t, "all stored then", w.f.HasAllSettings(), true)
			b, err := table.Marshal(c.want)
			if err != nil {
				t.Fatal(err)
			}
			equal(t, "record", hex.EncodeToString([]byte(w.content()[string(singletonKey(singleSettings))])), hex.EncodeToString(b))
		})
	}
}
