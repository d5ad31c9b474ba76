package operations

import (
	"cmp"
	"context"
	"slices"

	"ringbin/node/health"
	"ringbin/node/internal/backupschedule"
	"ringbin/node/internal/printable"
	"ringbin/node/service/accounts"
	"ringbin/storage/meta"
)

// FinishedBackup is what a program reports about a complete backup.
type FinishedBackup struct {
	Target     string
	FoundEmpty bool       // the target has lost its earlier backups
	Level      meta.Level // the highest cluster level that the program supports; 0: unknown
}

// RecordBackup records a complete backup. The cluster level does not rise above that of a recent backup's program.
func (s *Service) RecordBackup(ctx context.Context, c accounts.Caller, b FinishedBackup) error {
	const op = "operations.RecordBackup"
	if err := accounts.RequireBackupAccess(op, c); err != nil {
		return err
	}

	if err := s.backups.RecordBackup(ctx, b.Target, b.FoundEmpty); err != nil {
		return err
	}

	name := cmp.Or(printable.Text(b.Target), health.UnnamedBackupJob)
	if job, found := s.findBackupJob(name); found {
		s.monitor.AcceptBackupLevel(job, min(b.Level, s.fsm.KnownLevel()))
	}
	return nil
}

func (s *Service) findBackupJob(name string) (job health.BackupJob, found bool) {
	s.backups.RereadJobs()
	jobs := s.backups.Jobs()

	at := slices.IndexFunc(jobs, func(j health.BackupJob) bool { return j.Name == name })
	if at < 0 {
		return job, false
	}
	return jobs[at], true
}

// unfollowBackupJob makes the cluster expect no further backup of a job.
func (s *Service) unfollowBackupJob(ctx context.Context, job health.BackupJob) error {
	event := meta.RecordActivity{Kind: meta.ActivityChange, Node: s.view.SelfID(), Change: backupschedule.UnfollowEvent + job.Name}
	if err := s.state.RunCommand(ctx, event); err != nil {
		return err
	}

	s.monitor.UnfollowBackupJob(job)
	return nil
}
