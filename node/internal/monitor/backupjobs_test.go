package monitor

import (
	"testing"
	"time"

	"ringbin/cluster/peer"
	"ringbin/node/health"
	"ringbin/storage/meta"
)

func TestWhichBackupJobsHoldALevel(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	for name, c := range map[string]struct {
		host   string
		before time.Duration // the last backup, there was another; 0: there was none
		silent time.Duration
		report peer.FollowerReport
		holds  bool
	}{
		"no report":                      {host: "nas", before: day, holds: true},
		"upgraded":                       {host: "nas", before: day, report: peer.FollowerReport{Level: 8, Event: 5}},
		"not far enough":                 {host: "nas", before: day, report: peer.FollowerReport{Level: 7, Event: 5}, holds: true},
		"an older program ran since":     {host: "nas", before: day, report: peer.FollowerReport{Level: 8, Event: 4}, holds: true},
		"unfollowed":                     {host: "nas", before: day, report: peer.FollowerReport{Level: unfollowedLevel, Event: 5}},
		"weekly, and running":            {host: "nas", before: day, silent: 7*day + time.Hour, holds: true},
		"abandoned":                      {host: "nas", before: day, silent: 8 * day},
		"once on another machine":        {host: "nas", silent: 7 * day, holds: true},
		"once to a bucket":               {silent: 7 * day, holds: true},
		"once on a member, yesterday":    {host: "n1", silent: day, holds: true},
		"once on a member, two days ago": {host: "n1", silent: 2 * day},
		"repeatedly on a member":         {host: "n1", before: 7 * day, silent: 7 * day, holds: true},
		"twice in a row on a member":     {host: "n1", before: time.Hour, silent: 2 * day},
		"on a member, for each upgrade":  {host: "n1", before: 60 * day, silent: 2 * day},
	} {
		job := health.BackupJob{Name: "b", Host: c.host, Event: 5, Dates: []int64{0}}
		if c.before > 0 {
			job.Dates = append(job.Dates, -c.before.Milliseconds())
		}
		census := followerCensus{
			jobs: []health.BackupJob{job}, hosts: []string{"n1", ""}, now: c.silent.Milliseconds(),
			reports: map[string]peer.FollowerReport{jobReportKey(job): c.report},
		}
		if behind := census.belowLevel(meta.Level8); (len(behind) > 0) != c.holds {
			t.Errorf("%s: held back by %q", name, behind)
		}
	}
}
