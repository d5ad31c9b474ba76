package backupschedule

import (
	"context"
	"slices"
	"time"

	"ringbin/node/backup"
	"ringbin/node/health"
	"ringbin/node/internal/periodic"
	"ringbin/node/internal/printable"
	"ringbin/node/pathcheck"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// The functions in this file compare a backup target with what the cluster has recorded about it.

const (
	bucketCheckMax = time.Hour // stores charge for requests, so a bucket is checked less often than a directory
	// emptyTargetShown is how long health names a target that was found empty, if no further backup goes there.
	emptyTargetShown = 7 * 24 * time.Hour
)

// readTarget returns the target's latest manifest, and records whether this node sees the backups that were stored there.
func (s *Scheduler) readTarget(ctx context.Context) (backup.Manifest, error) {
	recorded := s.lastRecordedBackup() // first, so that a backup that finishes meanwhile does not count as missing
	m, err := backup.LatestManifest(ctx, s.cfg.To, s.cfg.Access)
	s.checked = time.Now()

	s.mu.Lock()
	defer s.mu.Unlock()
	s.recorded = recorded
	s.vanished = recorded.Date != 0 && storage.KindOf(err) == storage.KindNotFound
	return m, err
}

// watchTarget notices between two backups that the target has vanished or returned.
func (s *Scheduler) watchTarget(ctx context.Context) {
	if backup.IsDirectory(s.cfg.To) || time.Since(s.checked) >= min(s.cfg.Every/backupChecks, bucketCheckMax) {
		_, _ = s.readTarget(ctx) // other errors count only while a backup is due
	}
}

// lastRecordedBackup returns the zero value if no node has finished a backup to the target.
func (s *Scheduler) lastRecordedBackup() meta.Activity {
	all, _ := s.view.FSM.BackupActivities() // after an error the node halts
	at := slices.IndexFunc(all, func(a meta.Activity) bool { return backup.IsNameOf(a.Text, s.cfg.To) })
	if at < 0 {
		return meta.Activity{}
	}
	return all[at]
}

// emptyTargetAfter returns the cluster's record of an empty target after a backup. One to another target leaves it as
// it is.
func (s *Scheduler) emptyTargetAfter(target string, foundEmpty bool) meta.EmptyTarget {
	if foundEmpty {
		return meta.EmptyTarget{Name: target, Date: s.view.FSM.Now()}
	}
	_, last, _ := s.view.FSM.LastObservation() // after an error the node halts
	bothScheduled := s.cfg.To != "" && backup.IsNameOf(target, s.cfg.To) && backup.IsNameOf(last.Empty.Name, s.cfg.To)
	if last.Empty.Name == target || bothScheduled {
		return meta.EmptyTarget{}
	}
	return last.Empty
}

// vanishedReasons returns a health reason if this node finds its target empty, or if any recent backup did.
func (s *Scheduler) vanishedReasons() []health.Reason {
	_, last, _ := s.view.FSM.LastObservation() // after an error the node halts
	isRecent := s.view.FSM.Now()-last.Empty.Date < emptyTargetShown.Milliseconds()

	s.mu.Lock()
	defer s.mu.Unlock()
	target := last.Empty.Name
	if s.vanished {
		target = s.cfg.To
	} else if target == "" || !isRecent {
		return nil
	}
	return []health.Reason{{Code: health.CodeBackupVanished, Count: 1, Text: backup.DescribeEmptyTarget(target)}}
}

// checkTargetDirectory returns an error if backups in a directory would not last, or cannot be written.
func checkTargetDirectory(path string) error {
	if err := pathcheck.Lasting(path); err != nil {
		return err
	}
	if err := pathcheck.Mounted(path); err != nil {
		return err
	}
	return pathcheck.Writable(path)
}

// backupTargetMax is the longest name of a backup's target that is accepted, in bytes. The metadata keeps only its start.
const backupTargetMax = 8192

// RecordBackup adds a finished backup, scheduled or not, to the cluster's events.
func (s *Scheduler) RecordBackup(ctx context.Context, target string, foundEmpty bool) error {
	const op = "backupschedule.RecordBackup"
	if len(target) > backupTargetMax || backup.MayHaveCredentials(target) {
		return storage.Invalid(op, errcode.InvalidParameter,
			"target", "a path, or a URL without @, ? and #, of at most 8192 bytes")
	}

	s.awaitOwnName(ctx)
	record := meta.RecordActivity{Kind: meta.ActivityBackup, Node: s.view.SelfID(), Target: printable.Text(target)}
	record.Empty = s.emptyTargetAfter(record.Target, foundEmpty)
	return s.state.RunCommand(ctx, record)
}

// nameWaitMax is how long the record of a backup waits for the node's name. It is worth having without one.
const nameWaitMax = 5 * time.Second

// awaitOwnName waits until the member list has this node's name. After a promotion or a restore, the node adds its name
// once it runs, and a small backup can finish before that.
func (s *Scheduler) awaitOwnName(ctx context.Context) {
	ctx, stop := context.WithTimeout(ctx, nameWaitMax)
	defer stop()

	periodic.Repeat(ctx, nameWaitMax, s.view.FSM.Watch, func(context.Context) {
		if self, listed := s.view.FSM.Node(s.view.SelfID()); !listed || self.Name != "" {
			stop()
		}
	})
}
