package backupschedule

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"ringbin/node/backup"
	"ringbin/node/health"
	"ringbin/storage/meta"
)

// The cluster knows the backups of commands only from its events, which have the date and the target of each, whichever
// version made or recorded it. The operator's "backup unfollow" is an event, too.

// UnfollowEvent begins the text of that event, which ends with the name. It is also how the audit trail describes
// [meta.RemoveFollower].
const UnfollowEvent = "delete follower "

// jobsKeptFor is how long the list of jobs is reused while no backup finishes and the operator changes nothing, because making it reads all events.
const jobsKeptFor = time.Minute

type jobCache struct {
	mu     sync.Mutex
	jobs   []health.BackupJob
	events int64
	read   time.Time
}

// Jobs returns the series of backups that neither the nodes nor a follower make. The caller must not change them.
func (s *Scheduler) Jobs() []health.BackupJob {
	_, last, _ := s.view.FSM.LastObservation() // after an error the node halts
	if last.Date == 0 {
		return nil
	}

	events, _ := s.view.FSM.CountActivities(meta.ActivityBackup, meta.ActivityChange) // likewise

	c := &s.jobs
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.events != events || time.Since(c.read) >= jobsKeptFor {
		c.jobs, c.events, c.read = s.readJobs(), events, time.Now()
	}
	return c.jobs
}

// RereadJobs makes the next call of Jobs read the events again.
func (s *Scheduler) RereadJobs() {
	s.jobs.mu.Lock()
	defer s.jobs.mu.Unlock()
	s.jobs.read = time.Time{}
}

func (s *Scheduler) readJobs() []health.BackupJob {
	followers := s.view.Followers()
	backups, _ := s.view.FSM.BackupActivities() // after an error the node halts
	backups = slices.DeleteFunc(backups, func(a meta.Activity) bool {
		isScheduled := s.cfg.To != "" && (a.Text == "" || backup.IsNameOf(a.Text, s.cfg.To))
		return isScheduled || slices.ContainsFunc(followers, func(f meta.Follower) bool { return isNamed(a.Text, f.Last.Name) })
	})
	if len(backups) == 0 {
		return nil
	}

	events, _, _ := s.view.FSM.Activities(0, math.MaxInt, s.view.FSM.Now()) // likewise
	return groupIntoJobs(backups, events)
}

// isNamed reports whether a recorded target has a name, which lacks the host if the nodes share the directory.
func isNamed(target, name string) bool {
	return cmp.Or(target, health.UnnamedBackupJob) == name || strings.HasSuffix(target, ":"+name)
}

// groupIntoJobs makes a job of each target with several backups. The other directories of a machine form one job, as
// when their names have the date. It leaves out what the operator has unfollowed. All lists have the newest entry first.
func groupIntoJobs(backups, events []meta.Activity) (jobs []health.BackupJob) {
	backups = withoutSupersededUnnamed(backups)
	uses := map[string]int{}
	for _, a := range backups {
		uses[a.Text]++
	}

	var keys []string
	series := map[string][]meta.Activity{}
	for _, a := range backups {
		key := a.Text
		if host := hostOf(a.Text); host != "" && uses[a.Text] == 1 {
			key = host + ":"
		}
		if series[key] == nil {
			keys = append(keys, key)
		}
		series[key] = append(series[key], a)
	}

	unfollows := slices.DeleteFunc(slices.Clone(events), func(a meta.Activity) bool {
		return a.Kind != meta.ActivityChange || !strings.HasPrefix(a.Text, UnfollowEvent)
	})
	for _, key := range keys {
		if job := jobSinceUnfollow(series[key], unfollows); len(job.Dates) > 0 {
			jobs = append(jobs, job)
		}
	}
	return jobs
}

// withoutSupersededUnnamed drops the backups without a target that precede one with a target. Releases before 1.3.0
// recorded none, so the same job has a name after its upgrade.
func withoutSupersededUnnamed(backups []meta.Activity) (kept []meta.Activity) {
	isSuperseded := false
	for _, a := range backups {
		hasTarget := a.Text != ""
		if hasTarget || !isSuperseded {
			kept = append(kept, a)
		}
		isSuperseded = isSuperseded || hasTarget
	}
	return kept
}

// jobSinceUnfollow describes the backups of a series that came after the operator has last unfollowed it.
func jobSinceUnfollow(series, unfollows []meta.Activity) health.BackupJob {
	last := series[0]
	job := health.BackupJob{Name: cmp.Or(last.Text, health.UnnamedBackupJob), Host: hostOf(last.Text), Event: last.Number}
	for _, a := range series {
		ends := func(u meta.Activity) bool {
			return u.Number > a.Number && isNamed(a.Text, strings.TrimPrefix(u.Text, UnfollowEvent))
		}
		if slices.ContainsFunc(unfollows, ends) {
			break
		}
		job.Dates = append(job.Dates, a.Date)
	}
	return job
}

// hostOf returns the machine in a [backup.TargetName], or "".
func hostOf(target string) string {
	host, _, named := strings.Cut(target, ":/")
	if !named || !backup.IsDirectory(target) {
		return ""
	}
	return host
}
