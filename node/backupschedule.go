package node

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"ringbin/cluster"
	"ringbin/node/backup"
	"ringbin/node/datadir"
	"ringbin/node/errcode"
	"ringbin/node/health"
	"ringbin/node/internal/periodic"
	"ringbin/node/pathcheck"
	"ringbin/node/service/accounts"
	"ringbin/storage"
)

// BackupSchedule makes a node back up the cluster while it is the leader. It is a node option and not a
// replicated setting. So the credentials and the key stay out of the Raft log and out of the backup itself.
type BackupSchedule struct {
	To     string        // a directory, or s3:URL/BUCKET/PREFIX; "": no backups
	Every  time.Duration // a backup is due at each multiple of it, in UTC; 0: a day
	Keep   time.Duration // older backups are removed; 0: all are kept
	Access backup.Access
}

// Intervals and limits of scheduled backups. A period is the configured time between two backups.
const (
	defaultBackupEvery = 24 * time.Hour
	minBackupInterval  = time.Second
	backupChecks       = 10 // a node checks at least this many times per period whether a backup is due
	backupCheckMax     = time.Minute
	backupRetries      = 4 // minimum number of attempts per period while backups fail
	backupFailuresSeen = 3 // this many failures in a row show in the health report, even before a backup is late
	blobTries          = 5 // attempts to find a copy of a blob
	blobRetryPause     = time.Second
	recordTries        = 15 // attempts to record a backup; they outlast levelEvery
	recordRetryPause   = time.Second
)

// invalidOption returns the name of the first invalid option and the requirement that it violates, or two empty
// strings. It does not open files, because a node should serve its users even if it can't make backups.
func (b BackupSchedule) invalidOption(dataDir string) (field, want string) {
	every := cmp.Or(b.Every, defaultBackupEvery)
	switch wrong := backup.InvalidTargetReason(b.To, dataDir); {
	case b.To != "" && wrong != "":
		return "backup-to", wrong
	case every < minBackupInterval:
		return "backup-every", "at least " + minBackupInterval.String()
	case b.Keep != 0 && b.Keep < every:
		return "backup-keep", "at least as long as backup-every, or 0 to keep all backups"
	}
	return "", ""
}

// scheduledBackups makes the scheduled backups while this node leads. On every node it checks that they are on time.
//
// The time of the last backup comes from the manifest file at the backup destination. So a new leader continues the
// schedule, and a backup to another destination can't hide a missed one. Reading the manifest also tests each node's
// credentials for the destination.
type scheduledBackups struct {
	BackupSchedule
	*localView

	service *Service
	full    func() string // see Node.Full

	retry  time.Time // the leader makes no attempt before it; used only by run
	locked bool      // an attempt may have left a lock at the destination; used only by run

	mu       sync.Mutex // protects the fields below
	last     time.Time  // when the newest complete backup began; zero: none is known
	failures int        // in a row
	cause    string     // of the last failure
	unusable bool       // that cause is the target's path
	unpruned string     // why pruning failed after this node's last backup; "": it did not, or a later backup is known
}

func newScheduledBackups(view *localView, schedule BackupSchedule, service *Service, full func() string) *scheduledBackups {
	return &scheduledBackups{BackupSchedule: schedule, localView: view, service: service, full: full}
}

// run checks periodically whether a backup is due, and makes it if this node leads. It returns when ctx ends.
func (s *scheduledBackups) run(ctx context.Context, raft *cluster.Raft) {
	if s.To == "" {
		return
	}
	s.Access.Owner = rand.Text() // not the node's id, which a copy of its data directory has, too
	if !s.awaitFounding(ctx) {
		return
	}
	periodic.Repeat(ctx, s.checkInterval(), raft.WatchLeadership, func(ctx context.Context) { s.backUpIfDue(ctx, raft) })
}

func (s *scheduledBackups) checkInterval() time.Duration {
	return min(s.Every/backupChecks, backupCheckMax)
}

// isDue reports whether the current period has no backup yet. A backup dated in the future was made
// with a wrong clock and does not count.
func (s *scheduledBackups) isDue() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	return s.last.Before(now.Truncate(s.Every)) || s.last.After(now.Add(s.Every))
}

func (s *scheduledBackups) backUpIfDue(ctx context.Context, raft *cluster.Raft) {
	if s.locked { // also on a former leader, whose lock would hold up the next one
		s.locked = backup.RemoveLocks(ctx, s.To, s.Access) != nil
	}
	leads := raft.IsLeader()
	if !s.isDue() || leads && time.Now().Before(s.retry) {
		return
	}
	err := s.loadLastBackupTime(ctx)
	if leads && s.isDue() {
		if err = runWhileLeader(ctx, raft, s.create); !raft.IsLeader() {
			return // the next leader goes on
		}
	}
	if ctx.Err() != nil {
		return
	}
	var unusable error // no retry can succeed until the operator acts
	if err != nil && backup.IsDirectory(s.To) {
		unusable = cmp.Or(pathcheck.Lasting(s.To), pathcheck.Writable(s.To))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.unusable = unusable != nil; err == nil {
		s.failures, s.cause = 0, ""
		return
	}
	if cause := backup.ErrorMessage(cmp.Or(unusable, err)); leads || cause != s.cause {
		s.cause = cause
		s.logger.Warn("backup failed", "to", s.To, "err", cause)
	}
	if s.failures++; leads {
		const doublingsMax = 10
		s.retry = time.Now().Add(min(s.checkInterval()<<min(s.failures-1, doublingsMax), s.Every/backupRetries))
	}
}

// loadLastBackupTime reads the time of the newest backup from the destination, whichever node made it.
func (s *scheduledBackups) loadLastBackupTime(ctx context.Context) error {
	m, err := backup.LatestManifest(ctx, s.To, s.Access)
	switch {
	case storage.KindOf(err) == storage.KindNotFound:
		return nil
	case err != nil:
		return err
	case m.Cluster != s.clusterID():
		return backup.OtherClusterError(m.Cluster, s.clusterID())
	}
	return s.setLastBackupTime(m)
}

// setLastBackupTime records the creation time in a backup's manifest as the time of the last backup. If the manifest
// lists missing blobs, it records nothing and returns an error.
func (s *scheduledBackups) setLastBackupTime(m backup.Manifest) error {
	if len(m.Missing) > 0 {
		return fmt.Errorf("the backup at index %d lacks %d blobs, of which no replica or too few shards could be read", m.Index, len(m.Missing))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !m.Created.Equal(s.last) {
		s.last, s.unpruned = m.Created, ""
	}
	return nil
}

// runWhileLeader calls the function `work` with a context that ends when this node stops being the leader.
func runWhileLeader(ctx context.Context, raft *cluster.Raft, work func(context.Context) error) error {
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	watching.Go(func() {
		periodic.Repeat(ctx, backupCheckMax, raft.WatchLeadership, func(context.Context) {
			if !raft.IsLeader() {
				cancel()
			}
		})
	})
	return work(ctx)
}

func (s *scheduledBackups) create(ctx context.Context) error {
	if full := s.full(); full != "" {
		return errors.New("the leader has too little free space for a copy of the metadata: " + full)
	}
	if backup.IsDirectory(s.To) {
		if err := pathcheck.Lasting(s.To); err != nil {
			return err
		}
	}
	s.logger.Info("backup begins", "to", s.To)
	s.locked = true
	r, err := backup.Create(ctx, backup.CreateOptions{
		Dir: s.To, Access: s.Access, Source: ownSource{s.service}, Prune: s.Keep > 0, Keep: s.Keep, Logger: s.logger,
		WorkDir: s.dir.Path(datadir.Spool), // each start empties it
	})
	if err == nil {
		err = s.setLastBackupTime(r.Manifest)
	}
	if err != nil {
		return err
	}
	s.logger.Info("backup finished", "to", s.To, "name", r.Name, "index", r.Index, "fetched_blobs", r.Fetched, "fetched_bytes", r.FetchedBytes,
		"kept_blobs", r.Kept, "damaged_blobs", r.Damaged, "verified_blobs", r.Verified, "pruned_files", r.Pruned)
	if r.NotPruned != "" {
		s.logger.Warn("failed to remove older backups", "err", r.NotPruned)
	}
	if r.VersionsKept != "" {
		s.logger.Warn("pruning frees no space", "err", r.VersionsKept)
	}
	s.mu.Lock()
	s.unpruned = r.NotPruned
	s.mu.Unlock()
	if err := s.recordEvent(ctx); err != nil {
		s.logger.Warn("backup not recorded in the cluster's events", "err", err) // the backup is good without it
	}
	return nil
}

// recordEvent adds the finished backup to the cluster's events. It retries, because a backup that starts right after an
// upgrade can finish before the leader has raised the cluster level.
func (s *scheduledBackups) recordEvent(ctx context.Context) error {
	for try := 1; ; try++ {
		err := FinishBackupTo(ctx, s.service, backupCaller, backup.TargetName(s.To))
		if storage.KindOf(err) != storage.KindUnavailable || try == recordTries {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(min(recordRetryPause, s.checkInterval())):
		}
	}
}

// healthReasons returns health reasons if a scheduled backup is late or keeps failing, or if pruning has failed.
func (s *scheduledBackups) healthReasons(now time.Time) (reasons []health.Reason) {
	if s.To == "" {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.unpruned != "" {
		reasons = append(reasons, health.Reason{Code: health.CodeNotPruned, Count: 1, Text: "expired backups were not removed: " + s.unpruned})
	}
	due, last := s.opened, "none is known"
	if !s.last.IsZero() {
		due, last = s.last.Truncate(s.Every).Add(s.Every), "the last one is of "+s.last.UTC().Format(time.RFC3339)
	}
	late := now.Sub(due)
	if late < s.Every/2 && s.failures < backupFailuresSeen && !s.unusable {
		return reasons
	}
	text := fmt.Sprintf("the backup that was due at %s is not finished (%s, in %s)", due.UTC().Format(time.RFC3339), last, s.To)
	if s.cause != "" {
		text += ": " + s.cause
	}
	return append(reasons, health.Reason{Code: health.CodeBackupMissed, Count: max(int64(late/s.Every), 0) + 1, Text: text})
}

// backupCaller is the identity under which a node makes its own backups.
var backupCaller = accounts.Caller{Backups: true}

// ownSource is the backup.Source that reads metadata and blobs through this node's own Service.
type ownSource struct{ s *Service }

// closingReader is a reader with a function that closes it.
type closingReader struct {
	io.Reader

	close func() error
}

func (c closingReader) Close() error { return c.close() }

// Snapshot implements backup.Source.
func (o ownSource) Snapshot(ctx context.Context) (io.ReadCloser, string, error) {
	snapshot, err := o.s.Snapshot(ctx, backupCaller)
	if err != nil {
		return nil, "", err
	}
	r, w := io.Pipe()
	stop := context.AfterFunc(ctx, func() { _ = w.CloseWithError(ctx.Err()) }) // never fails
	var writing sync.WaitGroup
	writing.Go(func() {
		defer snapshot.Close()
		_ = w.CloseWithError(snapshot.Write(w)) // never fails
	})
	return closingReader{r, func() error {
		defer writing.Wait()
		stop()
		return r.Close()
	}}, snapshot.Cluster, nil
}

// Blob implements backup.Source. It retries for a few seconds, in case the nodes with the blob are restarting.
func (o ownSource) Blob(ctx context.Context, cid storage.CID) (io.ReadCloser, error) {
	for try := 1; ; try++ {
		content, err := o.s.StoredBlob(ctx, backupCaller, cid)
		switch {
		case err == nil:
			return content, nil
		case storage.CodeOf(err) == errcode.ContentNotFound:
			return nil, storage.E("node.Blob", storage.KindGone, err)
		case ctx.Err() == nil && try == blobTries:
			return nil, storage.E("node.Blob", storage.KindNotFound, err)
		}
		select {
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-time.After(blobRetryPause):
		}
	}
}
