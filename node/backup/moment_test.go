package backup

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"ringbin/storage/meta"
)

func TestParseTime(t *testing.T) {
	t.Parallel()
	want := time.Date(2026, 9, 3, 14, 0, 0, 0, time.UTC)
	now := want.Add(time.Hour).In(time.FixedZone("CST", 8*3600))
	for shift, texts := range map[time.Duration][]string{
		0: {
			"2026-09-03T14:00:00.000000Z", "2026-09-03 14:00:00 UTC", "3 Sep 2026, 14:00 UTC", "Thu, 03 Sep 2026 14:00:00 GMT", "20260903T140000Z",
			"time=2026-09-03T16:00:00.000+02:00", `"2026-09-03T14:00:00Z"`, "2026-09-03 16:00:00 +0200 CEST", "2026-09-03 17:00:00 +0300 +03",
			"Thu Sep  3 14:00:00 UTC 2026", "Thu Sep  3 04:00:00 PM CEST 2026", "Thu 03 Sep 2026 10:00:00 AM EDT", "Thu  3 Sep 15:00:00 BST 2026",
			"Thu Sep 3 22:00:00 CST 2026", "Thu Sep 3 11:00:00 -03 2026", "Thu Sep 3 19:45:00 +0545 2026", "Thu, 03 Sep 2026 19:30:00 +0530",
			"2026-09-03T14:00:00,000000000+00:00", "Sep 3, 2026, 4:00\u202fPM GMT+2", "3 Sept 2026 at 14:00 utc", "2026/09/03 14:00:00 Z",
			"Thursday, September 3, 2026 2:00 pm UTC", "today 14:00 UTC", "yesterday 23:00 JST",
			fmt.Sprint("@", want.Unix()), fmt.Sprint(want.UnixMilli()),
			"60\u00a0minutes ago", "An hour ago", "1h0m0s ago", "60m ago", "-1h", "60min", "59 minutes and 60 seconds AGO",
		},
		250 * time.Millisecond: {"2026-09-03T14:00:00.25Z", fmt.Sprint("@", want.Unix(), ".25")},
		time.Hour:              {"now", "just now", "0s ago"},
		-14 * time.Hour:        {"2026-09-03Z", "3 Sep 2026 UTC", "2026-09-03+00:00", "Sep 3, 2026, 12:00 AM UTC"},
		-23 * time.Hour:        {"yesterday", "1 day ago"},
	} {
		for _, text := range texts {
			if m, err := parseTime(text, now); err != nil || !m.time.Equal(want.Add(shift)) {
				t.Errorf("%q is read as %v: %v", text, m.time.UTC(), err)
			}
		}
	}

	for says, texts := range map[string][]string{
		"use 2026-09-03T14:00:00Z. For this machine's, use 2026-09-03T14:00:00+08:00": {
			"2026-09-03 14:00:00", "Sep 3, 2026, 2:00 PM", "Thu Sep 3 14:00:00 2026",
		},
		"ambiguous time zone": {"Thu Sep 3 14:00:00 IST 2026", "2026-09-03 14:00 XYZ", "2026-09-03 14:00-15:00", "2026-09-03 02:00 +0100 PM"},
		"is a Thursday":       {"Fri, 03 Sep 2026 14:00:00 GMT"},
		"not a time": {
			"2026-09-03-14:00", "2026-09-03-0900", "03/09/2026 14:00 UTC", "2026-02-30T14:00Z", "2026-09-03T25:00Z", "0001-01-01T00:00:00Z",
			"2026090314", "in 5 minutes", "+5m", "-5m ago", "6M ago", "20 ago", "14:00", "",
		},
	} {
		for _, text := range texts {
			if m, err := parseTime(text, now); !strings.Contains(fmt.Sprint(err), says) {
				t.Errorf("%q is read as %v: %v", text, m.time, err)
			}
		}
	}
}

// pointAt returns the point that a value of --at selects, with its protections.
func (r *followRig) pointAt(at string) *Point {
	r.t.Helper()
	p, err := r.protectedPoint(at, false)
	r.must(err)
	return p
}

func TestNextWriteIsMentioned(t *testing.T) {
	t.Parallel()
	withFollowRig(t, func(r *followRig) {
		time.Sleep(time.Minute + 300*time.Millisecond)
		tick := r.do(meta.Tick{})
		r.ship()
		final, ruined := r.put("a", "final"), r.put("a", "ruined")
		r.ship()

		p := r.pointAt(formatDate(final.Date))
		if p.Index >= final.Index || !strings.Contains(fmt.Sprint(p.Warnings), "--at "+p.NextWrite) || r.pointAt(p.NextWrite).Index != final.Index {
			r.t.Errorf("the second of a write: %+v", p)
		}
		p = r.pointAt(toTime(final.Date).Format("2 Jan 2006, 15:04 UTC"))
		if !strings.Contains(fmt.Sprint(p.Warnings), fmt.Sprint("@", ruined.Index)) {
			r.t.Errorf("the minute of two writes: %+v", p)
		}
		if p = r.pointAt(formatDate(tick.Date)); p.Warnings != nil {
			r.t.Errorf("a second without writes: %+v", p)
		}
	})
}
