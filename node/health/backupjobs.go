package health

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ringbin/storage/quantity"
)

// BackupJob is a series of backups that a command has made, typically from cron.
type BackupJob struct {
	Name  string  // its last target
	Host  string  // the machine that has that directory; "" for a bucket
	Event int64   // the number of its last backup in the cluster's events
	Dates []int64 // of its backups, newest first
}

// UnnamedBackupJob stands for the backups whose targets the cluster has not recorded.
const UnnamedBackupJob = "unnamed"

// The rules by which the dates of a job show its schedule.
const (
	shortestBackupGap = 10 * time.Minute // closer backups count as one, so that a few trials are no schedule
	// scheduleSeenIn is the time before the last backup that counts. It has two weekends.
	scheduleSeenIn   = 15 * 24 * time.Hour
	scheduleGapsMin  = 3  // so many gaps count in any case
	gapJitterPercent = 15 // by which two gaps of one schedule may differ
	// stoppedShownFor ends the reason before the events can have dropped the operator's "backup unfollow".
	stoppedShownFor = 30 * 24 * time.Hour
)

// recentGaps returns the times between the job's recent backups, the shortest first.
func (j BackupJob) recentGaps() (gaps []time.Duration) {
	later := j.Dates[0]
	for _, date := range j.Dates[1:] {
		isOld := j.Dates[0]-date > scheduleSeenIn.Milliseconds()
		if isOld && len(gaps) >= scheduleGapsMin {
			break
		}
		if gap := time.Duration(later-date) * time.Millisecond; gap >= shortestBackupGap {
			gaps = append(gaps, gap)
			later = date
		}
	}
	slices.Sort(gaps)
	return gaps
}

// schedule returns the job's usual interval, and the longest pause that it has made twice, as over a weekend. The
// interval is 0 unless most of its backups are regular.
func (j BackupJob) schedule() (interval, pause time.Duration) {
	gaps := j.recentGaps()
	if len(gaps) < 2 || j.Name == UnnamedBackupJob {
		return 0, 0
	}

	median, regular := gaps[len(gaps)/2], 0
	for _, gap := range gaps {
		if (gap - median).Abs() <= median/100*gapJitterPercent {
			regular++
		}
	}
	if regular < 2 || regular < len(gaps)/2 {
		return 0, 0
	}
	return median, max(median, gaps[len(gaps)-2])
}

// BackupJobReasons returns a health reason if regular backups are late by half their interval at a date.
func BackupJobReasons(jobs []BackupJob, now int64) []Reason {
	var texts []string
	for _, j := range jobs {
		interval, pause := j.schedule()
		late := time.Duration(now-j.Dates[0])*time.Millisecond - pause
		if interval == 0 || late < interval/2 || late > stoppedShownFor {
			continue
		}
		every := quantity.FormatDuration(interval.Round(time.Minute))
		texts = append(texts, fmt.Sprintf("%s had a backup about every %s, but none since %s", j.Name, every, formatDate(j.Dates[0])))
	}

	if len(texts) == 0 {
		return nil
	}
	return []Reason{{Code: CodeBackupStopped, Count: int64(len(texts)), Text: strings.Join(texts, "; ")}}
}
