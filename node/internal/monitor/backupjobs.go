package monitor

import (
	"fmt"
	"math"
	"slices"
	"time"

	"ringbin/cluster/peer"
	"ringbin/node/health"
	"ringbin/storage/meta"
)

// A backup from cron opens the cluster's metadata, so a level that its program does not know would end it. Like a
// follower, it therefore holds the level until it reports a newer one. A report counts for one backup of a job, and
// programs before version 2.0.0 send none.

const (
	// jobHoldsFor is a week, and a day for a weekly job that takes longer than the last time.
	jobHoldsFor = 8 * 24 * time.Hour
	// manualHoldsFor applies to a backup on a member's machine that is not part of a routine, as before an upgrade. That
	// program is normally replaced with the node's, and a nightly job with another one has shown itself by then.
	manualHoldsFor = 25 * time.Hour
	// sameOccasion is the time within which several backups are no sign of a routine.
	sameOccasion = 12 * time.Hour

	// unfollowedLevel is reported in the name of a job that the operator has unfollowed.
	unfollowedLevel = math.MaxUint32
)

func jobReportKey(job health.BackupJob) string { return shortenForStatus("backup " + job.Name) }

// AcceptBackupLevel adds to this node's status the highest level that the program of a job's last backup supports.
func (mon *Monitor) AcceptBackupLevel(job health.BackupJob, level meta.Level) {
	mon.reporter.followerReports.add(peer.FollowerReport{
		Log: jobReportKey(job), Date: mon.clock.NowForExpiry(), Level: uint64(level), Event: job.Event,
	})
}

// UnfollowBackupJob makes the members ignore a job until its next backup, without waiting for them to read that event.
func (mon *Monitor) UnfollowBackupJob(job health.BackupJob) {
	mon.AcceptBackupLevel(job, unfollowedLevel)
}

// reportedLevel returns 0 if no member has a report on a job's last backup.
func (c followerCensus) reportedLevel(job health.BackupJob) meta.Level {
	if report := c.reports[jobReportKey(job)]; report.Event == job.Event {
		return meta.Level(report.Level)
	}
	return 0
}

// holdsUntil returns the date until which a job is expected to return.
func (c followerCensus) holdsUntil(job health.BackupJob) int64 {
	last := job.Dates[0]
	isRoutine := slices.ContainsFunc(job.Dates, func(date int64) bool {
		return last-date > sameOccasion.Milliseconds() && last-date < jobHoldsFor.Milliseconds()
	})
	isOnMember := job.Host != "" && slices.Contains(c.hosts, job.Host)

	if isOnMember && !isRoutine {
		return last + manualHoldsFor.Milliseconds()
	}
	return last + jobHoldsFor.Milliseconds()
}

// jobsBelowLevel describes the backup jobs that a level would end, each with the way out.
func (c followerCensus) jobsBelowLevel(level meta.Level) (behind []string) {
	for _, job := range c.jobs {
		until := c.holdsUntil(job)
		if c.reportedLevel(job) >= level || c.now >= until {
			continue
		}
		const form = `backup %s (until %s: make one with this version, or run "ringbin backup unfollow %[1]s" if no older version will)`
		behind = append(behind, fmt.Sprintf(form, job.Name, time.UnixMilli(until).UTC().Format(time.RFC3339)))
	}
	return behind
}

func (c followerCensus) jobReasons() []health.Reason {
	isUnfollowed := func(job health.BackupJob) bool { return c.reportedLevel(job) == unfollowedLevel }
	return health.BackupJobReasons(slices.DeleteFunc(slices.Clone(c.jobs), isUnfollowed), c.now)
}
