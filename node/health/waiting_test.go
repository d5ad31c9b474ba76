package health

import (
	"testing"
	"time"

	"ringbin/cluster/peer"
	"ringbin/storage/meta"
)

// TestBackupReasons checks from when on health asks for a backup.
func TestBackupReasons(t *testing.T) {
	t.Parallel()
	const day = int64(24 * time.Hour / time.Millisecond)
	for name, c := range map[string]struct {
		since, last, now int64
		want             string
	}{
		"a cluster that records none yet": {0, 0, 100 * day, ""},
		"a new cluster":                   {10 * day, 0, 17*day - 1, ""},
		"none for a week":                 {10 * day, 0, 17 * day, "no backup has been recorded in 7 days"},
		"a recent one":                    {10 * day, 94 * day, 100 * day, ""},
		"an old one":                      {10 * day, 91 * day, 100 * day, "the last backup was finished 9 days ago, in nas:/backups"},
	} {
		text := ""
		for _, r := range BackupReasons(c.since, meta.Backup{Date: c.last, Target: "nas:/backups"}, c.now) {
			text += r.Text
		}
		if text != c.want {
			t.Errorf("%s: %q, want %q", name, text, c.want)
		}
	}
}

// TestWaiting checks that only what the operator must do waits for them.
func TestWaiting(t *testing.T) {
	t.Parallel()
	h := Health{Reasons: []Reason{{Code: CodeCopies}, {Code: CodeReports}, {Code: CodeNoTolerance}, {Code: CodeNodeDown}}}
	if got := h.Waiting(); len(got) != 2 || got[0].Code != CodeNodeDown || got[1].Code != CodeReports || len(h.Reasons) != 4 {
		t.Errorf("%+v waits, of %+v", got, h.Reasons)
	}
}

func TestDiskFilling(t *testing.T) {
	t.Parallel()
	for free, want := range map[int64]bool{9: false, 10: true, 19: true, 20: false} {
		if got := IsDiskFilling(peer.Status{FreeBytes: free, TotalBytes: 200, FloorBytes: 10}); got != want {
			t.Errorf("%d free bytes with a floor of 10: %t", free, got)
		}
	}
}
