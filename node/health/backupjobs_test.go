package health

import (
	"slices"
	"testing"
	"time"
)

func TestWhenRegularBackupsHaveStopped(t *testing.T) {
	t.Parallel()
	const minute, hour, day = time.Minute, time.Hour, 24 * time.Hour
	weekdays := []time.Duration{day, day, day, day, 3 * day, day, day, day, day, 3 * day}
	for name, c := range map[string]struct {
		gaps    []time.Duration // the newest first
		silence time.Duration
		stopped bool
	}{
		"one backup":                   {nil, 20 * day, false},
		"two backups":                  {[]time.Duration{day}, 20 * day, false},
		"a few trials":                 {[]time.Duration{minute, minute, minute}, day, false},
		"now and then":                 {[]time.Duration{2 * hour, 9 * day, 3 * day}, 20 * day, false},
		"nightly, and slow today":      {[]time.Duration{day, day + hour}, 30 * hour, false},
		"nightly":                      {[]time.Duration{day, day + hour}, 38 * hour, true},
		"nightly, and once by hand":    {[]time.Duration{9 * hour, day, day, day}, 37 * hour, true},
		"nightly, after an outage":     {[]time.Duration{day, 5 * day, day, day}, 37 * hour, true},
		"hourly":                       {[]time.Duration{hour, hour, hour}, 91 * minute, true},
		"every minute":                 {slices.Repeat([]time.Duration{minute}, 40), 16 * minute, true},
		"monthly":                      {[]time.Duration{31 * day, 28 * day}, 47 * day, true},
		"on weekdays, over a weekend":  {weekdays, 3*day + hour, false},
		"on weekdays, until a Tuesday": {weekdays, 4 * day, true},
		"long ago":                     {[]time.Duration{day, day}, 32 * day, false},
	} {
		date := -c.silence.Milliseconds()
		job := BackupJob{Name: "nas:/backup", Dates: []int64{date}}
		for _, gap := range c.gaps {
			date -= gap.Milliseconds()
			job.Dates = append(job.Dates, date)
		}
		reasons := BackupJobReasons([]BackupJob{job}, 0)
		if slices.ContainsFunc(reasons, Reason.Degrades) != c.stopped {
			t.Errorf("%s: %+v", name, reasons)
		}
	}
}
