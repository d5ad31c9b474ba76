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
		host    string
		backups int
		silent  time.Duration
		report  peer.FollowerReport
		holds   bool
	}{
		"no report":                      {host: "nas", backups: 3, holds: true},
		"upgraded":                       {host: "nas", backups: 3, report: peer.FollowerReport{Level: 8, Event: 5}},
		"not far enough":                 {host: "nas", backups: 3, report: peer.FollowerReport{Level: 7, Event: 5}, holds: true},
		"an older program ran since":     {host: "nas", backups: 3, report: peer.FollowerReport{Level: 8, Event: 4}, holds: true},
		"unfollowed":                     {host: "nas", backups: 3, report: peer.FollowerReport{Level: unfollowedLevel, Event: 5}},
		"weekly, and running":            {host: "nas", backups: 3, silent: 7*day + time.Hour, holds: true},
		"abandoned":                      {host: "nas", backups: 3, silent: 8 * day},
		"once on another machine":        {host: "nas", backups: 1, silent: 7 * day, holds: true},
		"once to a bucket":               {backups: 1, silent: 7 * day, holds: true},
		"once on a member, yesterday":    {host: "n1", backups: 1, silent: day, holds: true},
		"once on a member, two days ago": {host: "n1", backups: 1, silent: 2 * day},
		"repeatedly on a member":         {host: "n1", backups: 2, silent: 7 * day, holds: true},
	} {
		job := health.BackupJob{Name: "b", Host: c.host, Event: 5, Dates: make([]int64, c.backups)}
		census := followerCensus{
			jobs: []health.BackupJob{job}, hosts: []string{"n1", ""}, now: c.silent.Milliseconds(),
			reports: map[string]peer.FollowerReport{jobReportKey(job): c.report},
		}
		if behind := census.belowLevel(meta.Level8); (len(behind) > 0) != c.holds {
			t.Errorf("%s: held back by %q", name, behind)
		}
	}
}
