package meta

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"ringbin/storage"
)

// TestSettingsReadBack prints every setting, parses the text, and expects the same settings again.
func TestSettingsReadBack(t *testing.T) {
	t.Parallel()
	want := NewClusterSettings(1 << 40)
	want.CORSOrigins, want.MaxUploadBytes = []string{"https://a.example", "https://b.example"}, 1500_000_000
	want.Paste69.FetchDeny = []string{"192.0.2.0/24"}
	var p SettingsPatch
	for _, info := range DescribeSettings() {
		text, exact := info.Format(info.Value(want))
		if !exact {
			text = string(info.Value(want))
		}
		value, err := info.Parse(text)
		if err == nil {
			err = info.Set(&p, Settings{}, value)
		}
		if err != nil {
			t.Errorf("%s: %v", info.Name, err)
		}
	}
	if got := (Settings{}).patched(p); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// TestSettingNamesMatchUnits catches a new setting whose rule lacks the unit that its name promises.
func TestSettingNamesMatchUnits(t *testing.T) {
	t.Parallel()
	for _, info := range DescribeSettings() {
		for suffix, want := range map[string]settingUnit{"_bytes": unitBytes, "_days": unitDays, "_seconds": unitSeconds, "_millis": unitMillis} {
			if strings.HasSuffix(info.Name, suffix) {
				equal(t, info.Name, info.unit, want)
			}
		}
	}
}

func TestFormatSetting(t *testing.T) {
	t.Parallel()
	for input, want := range map[string]string{
		"quota_bytes=0": "0", "quota_bytes=1500": "1500", "quota_bytes=10737418240": "10GiB", "quota_bytes=10000000000": "10GB",
		"quota_bytes=27055317401": "~25.2GiB", "quota_bytes=10001": "~9.8KiB", "quota_bytes=4611686018427387903": "~4.0EiB",
		"s3.upload_days=7": "7d", "deletion_grace_seconds=5400": "1h30m", "deletion_grace_seconds=180": "3min", "paste69.fetch_ports=[80,443]": "80, 443", "copies=3": "3",
	} {
		name, value, _ := strings.Cut(input, "=")
		info, _ := FindSetting(name)
		text, exact := info.Format(json.RawMessage(value))
		equal(t, input, map[bool]string{false: "~"}[exact]+text, want)
	}
}

// TestEveryNumberHasUnit catches a new setting whose error message would not say what it counts.
func TestEveryNumberHasUnit(t *testing.T) {
	t.Parallel()
	for _, info := range DescribeSettings() {
		if strings.Contains(info.expected, "of  from") {
			t.Errorf("%s: %s", info.Name, info.expected)
		}
	}
}

func TestResetSettings(t *testing.T) {
	t.Parallel()
	defaults := NewClusterSettings(1 << 40)
	changed := defaults.patched(SettingsPatch{})
	changed.CORSOrigins, changed.Contact, changed.FreeQuotaBytes, changed.S3.EncryptedVolumes = []string{"*"}, "ann@example.org", 0, true
	changed.Paste69.Rates.ReadKey = Rate{PerSecond: 1, Burst: 2}
	var names []string
	for _, info := range DescribeSettings() {
		names = append(names, info.Name)
	}
	p, err := changed.ResetPatch(names, defaults)
	equal(t, "error", err, nil)
	for _, info := range DescribeSettings() {
		equal(t, info.Name, string(info.Value(changed.patched(p))), string(info.Value(defaults)))
	}
}

func TestParseSetting(t *testing.T) {
	t.Parallel()
	for input, want := range map[string]string{
		"quota_bytes=5GiB": "5368709120", "quota_bytes= 10 KiB": "10240", "quota_bytes=1e3": "", "quota_bytes=9999999999 GiB": "", "quota_bytes=": "",
		"deletion_grace_seconds=2d": "172800", "deletion_grace_seconds=90": "90", "deletion_grace_seconds=1ms": "", "paste69.flush_millis=2s": "2000",
		"deletion_grace_seconds=1m": "", "deletion_grace_seconds=1min": "60", "clock_proof_seconds=1m": "", "s3.upload_days=1440m": "",
		"paste69.key_max_days=0730": "730", "paste69.key_max_days=2w": "14", "paste69.key_max_days=5GiB": "",
		"copies=03": "3", "copies=3k": "", "copies=null": "", "admin_api=false": "false", "admin_api=maybe": "",
		"contact=123": `"123"`, "contact=": `""`, `contact=""`: `""`,
		"paste69.fetch_ports=80, 0443": "[80,443]", "paste69.fetch_ports=80,x": "", "paste69.fetch_ports=[80]": "[80]",
		"cors_origins=": "[]", "cors_origins=a b": `["a","b"]`, `cors_origins=["a"]`: `["a"]`, `cors_origins="a","b"`: "",
	} {
		name, text, _ := strings.Cut(input, "=")
		info, _ := FindSetting(name)
		if got, err := info.Parse(text); string(got) != want || (err == nil) != (want != "") {
			t.Errorf("%s: %s, %v; want %s", input, got, err, want)
		}
	}
}

func TestSetChecksTypes(t *testing.T) {
	t.Parallel()
	for input, want := range map[string]string{
		`quota_bytes="5GiB"`: "", `quota_bytes="much"`: "invalid_parameter", "quota_bytes=1.5": "invalid_json", "quota_bytes=9223372036854775808": "invalid_parameter",
		`copies="3"`: "invalid_json", "admin_api=1": "invalid_json", "contact=1": "invalid_json", `cors_origins=["a", null]`: "invalid_json",
	} {
		name, value, _ := strings.Cut(input, "=")
		info, _ := FindSetting(name)
		if err := info.Set(&SettingsPatch{}, Settings{}, json.RawMessage(value)); (err == nil) != (want == "") || err != nil && storage.CodeOf(err) != want {
			t.Errorf("%s: %v, want %q", input, err, want)
		}
	}
}

// TestSetKeepsOtherHalfOfRate checks that a new burst does not reset per_second to 0, which would turn the limit off.
func TestSetKeepsOtherHalfOfRate(t *testing.T) {
	t.Parallel()
	current := ReleasedSettings()
	info, _ := FindSetting("paste69.rates.write_addr.burst")
	var p SettingsPatch
	if err := info.Set(&p, current, json.RawMessage("60")); err != nil {
		t.Fatal(err)
	}
	equal(t, "rate", current.patched(p).Paste69.Rates.WriteAddr, Rate{PerSecond: 10, Burst: 60})
}
