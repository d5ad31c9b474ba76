package meta

import (
	"strings"
	"testing"
)

// TestSettingsAreDescribed checks that each setting has a sentence and a range, and that no
// sentence is left for a setting that is gone.
func TestSettingsAreDescribed(t *testing.T) {
	t.Parallel()
	known := map[string]SettingInfo{}
	for _, s := range DescribeSettings() {
		known[s.Name] = s
		if !strings.HasSuffix(s.Text, ".") || s.Range == "" {
			t.Errorf("%s: text %q, range %q, default %q", s.Name, s.Text, s.Range, s.Default)
		}
	}
	for _, r := range settingRules {
		name := r.name
		if _, ok := known[name]; !ok {
			t.Errorf("%s is described and no setting", name)
		}
	}
	for name, want := range map[string]string{
		"copies":                              "1 to 7",
		"quota_bytes":                         "0 to less than 4EiB",
		"deletion_grace_seconds":              "1s to 3650d",
		"admin_api":                           "true or false",
		"paste69.keys_mode":                   "closed, mail, log or open",
		"paste69.rates.write_addr.per_second": "0 to 1000000000",
		"jsonbin.pricing_url":                 "text",
		"s3.upload_days":                      "0 to 36500d",
	} {
		if known[name].Range != want {
			t.Errorf("%s accepts %q, want %q", name, known[name].Range, want)
		}
	}
}

// TestEmptyGroupWaitsForItsLevel checks that a patch with a group of settings that released versions
// don't know waits for its level, even if the group sets nothing.
func TestEmptyGroupWaitsForItsLevel(t *testing.T) {
	t.Parallel()
	for _, p := range []SettingsPatch{{S3: &S3Patch{}}, {HashBin: &HashBinPatch{}}} {
		equal(t, "level", RequiredLevel(SetSettings{Patch: p}), Level2)
	}
	equal(t, "level of a released group", RequiredLevel(SetSettings{Patch: SettingsPatch{Paste69: &Paste69Patch{}}}), LevelReleased)
}
