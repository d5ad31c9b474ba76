package fields

import (
	"net/url"
	"testing"
	"time"
)

func TestTime(t *testing.T) {
	t.Parallel()
	const noon = "2027-01-20T12:00:00Z"
	for text, want := range map[string]string{
		noon: noon, "2027-01-20t12:00:00z": noon, "2027-01-20T12:00": noon, "2027-01-20T12:00Z": noon, "2027-01-20 12:00:00": noon,
		"2027-01-20 12:00": noon, "2027-01-20T14:00:00+02:00": noon, "2027-01-20T14:00+0200": noon, "2027-01-20 05:00-07:00": noon,
		"2027-01-20T11:59:59.000000000001Z": noon, "2027-01-20T12:00:00.000": noon,
		"2027-01-20": "2027-01-20T00:00:00Z", "2028-02-29": "2028-02-29T00:00:00Z", "0000-01-01": "0000-01-01T00:00:00Z",
		"2026-12-31T23:59:59.5Z": "2027-01-01T00:00:00Z",
	} {
		if got, err := ParseTime(text); err != nil || got.Format(time.RFC3339) != want {
			t.Errorf("%q is %v, %v, want %s", text, got, err, want)
		}
	}
	q, err := url.ParseQuery("expires_at=2027-01-20T14:00:00+02:00")
	if err != nil {
		t.Fatal(err)
	}
	if got, err := ParseTime(q.Get("expires_at")); err != nil || got.Format(time.RFC3339) != noon {
		t.Errorf("%q is %v, %v", q.Get("expires_at"), got, err)
	}
	for _, text := range []string{
		"", "tomorrow", "2026-13-01", "2026-02-29", "2026-3-4", "03/04/2026", "2026-03-04T24:00:00Z", "2026-03-04T12:30:00,5Z",
		"2026-03-04T1:30:00Z", "1767225600", "never", "24h", " 2026-03-05", "2026-03-05Z", "2026-03-05 +02:00", "12026-01-01",
		"2026-03-04T12:30:00+25:00", "2026-03-04T12:30:00  02:00", "2026-03-04T12:30.5", "2026-03-04T", "2026-03-04T12:30:00+02",
	} {
		if got, err := ParseTime(text); err == nil {
			t.Errorf("%q is %v", text, got)
		}
	}
}
