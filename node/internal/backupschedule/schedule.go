// Package backupschedule makes the scheduled backups on the leader, and checks on every node that they are on time.
package backupschedule

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"ringbin/cluster"
	"ringbin/node/backup"
	"ringbin/node/datadir"
	"ringbin/node/feed"
	"ringbin/node/health"
	"ringbin/node/internal/localview"
	"ringbin/node/internal/periodic"
	"ringbin/node/pathcheck"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// Intervals and limits of scheduled backups. A period is the configured time between two backups.
const (
	DefaultEvery       = 24 * time.Hour
	minBackupInterval  = time.Second
	backupChecks       = 10 // a node checks at least this many times per period whether a backup is due
	backupCheckMax     = time.Minute
	backupRetries      = 4  // minimum number of attempts per period while backups fail
	backupFailuresSeen = 3  // this many failures in a row show in the health report, even before a backup is late
	recordTries        = 15 // attempts to record a backup; they outlast the leader's pause before it raises the level
	recordRetryPause   = time.Second
	chargeCheckEvery   = time.Second // between two checks, during a backup, that this node is still in charge
)

// Config says where, how often and how a node makes backups. It has the fields of node.BackupSchedule.
type Config struct {
	To     string        // a directory, or s3:URL/BUCKET/PREFIX; "": no backups
	Every  time.Duration // a backup is due at each multiple of it, in UTC; 0: a day
	Keep   time.Duration // older backups are removed; 0: all are kept
	Access backup.Access
	Follow bool // also store the log continuously, so that any moment can be restored
}

// InvalidOption returns the name of the first invalid option and the requirement that it violates, or two empty
// strings. It does not open files, because a node should serve its users even if it can't make backups.
func (b Config) InvalidOption(dataDir string) (field, want string) {
	every := cmp.Or(b.Every, DefaultEvery)
	wrong := backup.InvalidTargetReason(b.To, dataDir)
	switch {
	case b.To != "" && wrong != "":
		return "backup-to", wrong
	case b.To == "" && b.Follow:
		return "backup-follow", "needs backup-to"
	case every < minBackupInterval:
		return "backup-every", "at least " + minBackupInterval.String()
	case b.Keep != 0 && b.Keep < every:
		return "backup-keep", "at least as long as backup-every, or 0 to keep all backups"
	}
	return "", ""
}

// prunes reports whether older backups may be removed.
func (b Config) prunes() bool { return b.Keep > 0 }

// Source is the cluster as any backup reads it, whether in a node or over HTTP.
type Source interface {
	backup.Source
	feed.Source
}

// Scheduler makes the scheduled backups while this node leads. On every node it checks that they are on time.
//
// The time of the last backup comes from the manifest file at the backup destination. So a new leader continues the
// schedule, and a backup to another destination can't hide a missed one. Reading the manifest also tests each node's
// credentials for the destination.
type Scheduler struct {
	view   *localview.View
	cfg    Config
	state  *state.State
	source Source

	flusher *backup.Flusher
	wake    chan struct{} // has an element if Run should check the target without waiting
	jobs    jobCache

	retry   time.Time // the leader makes no attempt before it; used only by Run
	locked  bool      // an attempt may have left a lock at the destination; used only by Run
	checked time.Time // when the target was last read; used only by Run

	mu       sync.Mutex    // protects the fields below
	last     time.Time     // when the newest complete backup began; zero: none is known
	failures int           // in a row
	cause    string        // of the last failure
	unusable bool          // that cause is the target's path, or a lack of space
	unpruned string        // why pruning failed after this node's last backup; "": it did not, or a later backup is known
	recorded meta.Activity // the cluster's last backup to the target, as of `checked`
	vanished bool          // the target was empty despite that backup
}

// New returns a scheduler that backs up `source`.
func New(view *localview.View, cfg Config, st *state.State, source Source) *Scheduler {
	cfg.Access.Owner = rand.Text() // not the node's id, which a copy of its data directory has, too
	return &Scheduler{view: view, cfg: cfg, state: st, source: source, flusher: backup.NewFlusher(), wake: make(chan struct{}, 1)}
}

// Run checks periodically whether a backup is due, and makes it if this node leads. It returns when ctx ends.
func (s *Scheduler) Run(ctx context.Context, raft *cluster.Raft) {
	if s.cfg.To == "" {
		return
	}

	leadership, stop := raft.WatchLeadership()
	defer stop()
	tick := time.NewTicker(s.checkInterval())
	defer tick.Stop()
	for ctx.Err() == nil {
		s.backUpIfDue(ctx, raft)
		select {
		case <-ctx.Done():
		case <-leadership:
		case <-s.wake:
		case <-tick.C:
		}
	}
}

func (s *Scheduler) checkInterval() time.Duration {
	return min(s.cfg.Every/backupChecks, backupCheckMax)
}

func (s *Scheduler) isDue() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return backup.IsDue(s.last, s.cfg.Every)
}

func (s *Scheduler) backUpIfDue(ctx context.Context, raft *cluster.Raft) {
	if s.locked { // also on a former leader, whose lock would hold up the next one
		err := backup.RemoveLocks(ctx, s.cfg.To, s.cfg.Access)
		s.locked = err != nil
	}

	leads := s.isInCharge(raft)
	follows := leads && s.cfg.Follow
	backsOff := leads && time.Now().Before(s.retry)
	if !follows && (!s.isDue() || backsOff) {
		s.watchTarget(ctx)
		return
	}

	err := s.loadLastBackupTime(ctx)
	work := s.create
	if follows {
		work = s.follow
	}

	if follows || leads && s.isDue() {
		err = s.runWhileInCharge(ctx, raft, work)
		if !s.isInCharge(raft) {
			return // the next leader goes on
		}
	}

	if ctx.Err() == nil {
		s.recordAttempt(leads, err)
	}
	if err != nil {
		s.flusher.Fail(err)
	}
}

// recordAttempt records the outcome of an access to the target for the health report, and schedules the next after a
// failure.
func (s *Scheduler) recordAttempt(leads bool, err error) {
	var unusable error // no retry can succeed until the operator acts
	if err != nil && backup.IsDirectory(s.cfg.To) {
		unusable = checkTargetDirectory(s.cfg.To)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if unusable != nil && s.vanished { // the advice to create the path would lead to the wrong disk
		unusable = errors.New(backup.DescribeEmptyTarget(s.cfg.To))
	}

	s.unusable = unusable != nil || storage.KindOf(err) == storage.KindFull
	if err == nil {
		s.failures = 0
		s.cause = ""
		return
	}

	if cause := backup.ErrorMessage(cmp.Or(unusable, err)); leads || cause != s.cause {
		s.cause = cause
		s.view.Logger.Warn("backup failed", "to", s.cfg.To, "err", cause)
	}

	s.failures++
	if leads {
		const doublingsMax = 10
		backoff := s.checkInterval() << min(s.failures-1, doublingsMax)
		s.retry = time.Now().Add(min(backoff, s.cfg.Every/backupRetries))
	}
}

// loadLastBackupTime reads the time of the newest backup from the destination, whichever node made it.
func (s *Scheduler) loadLastBackupTime(ctx context.Context) error {
	m, err := s.readTarget(ctx)
	switch {
	case storage.KindOf(err) == storage.KindNotFound:
		return nil
	case err != nil:
		return err
	case m.Cluster != s.view.ClusterID():
		epoch, _ := s.view.FSM.Epoch() // after an error the node halts
		return m.CheckOwner(s.view.ClusterID(), epoch)
	}
	return s.setLastBackupTime(m)
}

// setLastBackupTime records the creation time in a backup's manifest as the time of the last backup. If the manifest
// lists missing blobs, it records nothing and returns an error.
func (s *Scheduler) setLastBackupTime(m backup.Manifest) error {
	if len(m.Missing) > 0 {
		return fmt.Errorf("the backup at index %d lacks %d blobs, of which no replica or too few shards could be read",
			m.Index, len(m.Missing))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !m.Created.Equal(s.last) {
		s.last = m.Created
		s.unpruned = ""
	}
	return nil
}

// isInCharge reports whether this node makes the backups.
func (s *Scheduler) isInCharge(raft *cluster.Raft) bool {
	return raft.IsLeader() && s.ownsTarget(s.view.FSM.Handover())
}

// ownsTarget reports whether this cluster may write to the target. A cluster that was handed over stores its last
// writes, and then leaves the target to its successor.
func (s *Scheduler) ownsTarget(h meta.SiteHandover) bool {
	if h.Successor == "" {
		return true
	}
	isBehind := func(f meta.Follower) bool { return f.Last.Name == s.cfg.To && f.Last.Index < h.Index }
	return s.cfg.Follow && slices.ContainsFunc(s.view.Followers(), isBehind)
}

// runWhileInCharge calls the function `work` with a context that ends when this node stops being in charge.
func (s *Scheduler) runWhileInCharge(ctx context.Context, raft *cluster.Raft, work func(context.Context) error) error {
	var watching sync.WaitGroup
	defer watching.Wait()

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	watching.Go(func() {
		periodic.Repeat(ctx, chargeCheckEvery, raft.WatchLeadership, func(context.Context) {
			if !s.isInCharge(raft) {
				cancel()
			}
		})
	})
	return backup.RetryWhileInUse(ctx, work)
}

// prepare is createOptions for an attempt of Run.
func (s *Scheduler) prepare() (backup.CreateOptions, error) {
	s.locked = true
	return s.createOptions()
}

// createOptions returns the options of a run, or an error if the target would not last.
func (s *Scheduler) createOptions() (o backup.CreateOptions, err error) {
	if backup.IsDirectory(s.cfg.To) {
		err = pathcheck.Lasting(s.cfg.To)
	}

	o = backup.CreateOptions{
		Dir:    s.cfg.To,
		Access: s.cfg.Access,
		Source: s.source,
		Prune:  s.cfg.prunes(),
		Keep:   s.cfg.Keep,
		Shared: true,
		Logger: s.view.Logger,
	}

	spool := s.view.Dir.Path(datadir.Spool)         // each start empties it
	if _, absent := os.Stat(spool); absent == nil { // the data directory of a simulation is not on the disk
		o.WorkDir = spool
	}
	return o, err
}

func (s *Scheduler) create(ctx context.Context) error {
	o, err := s.prepare()
	if err != nil {
		return err
	}
	s.view.Logger.Info("backup begins", "to", s.cfg.To)
	r, err := backup.Create(ctx, o)
	if err != nil {
		return err
	}
	return s.recordFinished(ctx, r)
}

// follow runs the continuous backup until it fails. Its name has no host, because every leader continues it.
func (s *Scheduler) follow(ctx context.Context) error {
	o, err := s.prepare()
	if err != nil {
		return err
	}

	return backup.Follow(ctx, backup.FollowOptions{
		CreateOptions: o,
		Feed:          s.source,
		Name:          s.cfg.To,
		Every:         s.cfg.Every,
		Flusher:       s.flusher,
		OnStart:       func(backup.Manifest) { s.view.Logger.Info("continuous backup begins", "to", s.cfg.To) },
		OnResumed:     func() { s.recordAttempt(true, nil) },
		OnSnapshot: func(ctx context.Context, r backup.CreateReport, err error) {
			if err == nil {
				err = s.recordFinished(ctx, r)
			}
			s.recordAttempt(true, err)
		},
	})
}

// recordFinished logs a new backup, and records it for the schedule and the cluster. It fails if that is incomplete.
func (s *Scheduler) recordFinished(ctx context.Context, r backup.CreateReport) error {
	if err := s.setLastBackupTime(r.Manifest); err != nil {
		return err
	}

	s.view.Logger.Info("backup finished",
		"to", s.cfg.To, "name", r.Name, "index", r.Index, "fetched_blobs", r.Fetched, "fetched_bytes", r.FetchedBytes,
		"kept_blobs", r.Kept, "damaged_blobs", r.Damaged, "verified_blobs", r.Verified, "pruned_files", r.Pruned)

	if r.NotPruned != "" {
		s.view.Logger.Warn("failed to remove older backups", "err", r.NotPruned)
	}
	if r.VersionsKept != "" {
		s.view.Logger.Warn("pruning frees no space", "err", r.VersionsKept)
	}

	foundEmpty := !r.FoundEmpty.IsZero()
	if foundEmpty {
		s.view.Logger.Warn("the target lacks earlier backups", "why", backup.DescribeEmptyTarget(s.cfg.To))
	}

	s.mu.Lock()
	s.unpruned = r.NotPruned
	s.vanished = false
	s.mu.Unlock()

	if err := s.recordEvent(ctx, foundEmpty); err != nil {
		s.view.Logger.Warn("backup not recorded in the cluster's events", "err", err) // the backup is good without it
	}
	return nil
}

// recordEvent adds the finished backup to the cluster's events. It retries, because a backup that starts right after an
// upgrade can finish before the leader has raised the cluster level.
func (s *Scheduler) recordEvent(ctx context.Context, foundEmpty bool) error {
	for try := 1; ; try++ {
		err := s.RecordBackup(ctx, backup.TargetName(s.cfg.To), foundEmpty)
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

// HealthReasons returns health reasons if a scheduled backup is late or keeps failing, if pruning has failed, or if
// a target has lost its backups.
func (s *Scheduler) HealthReasons(now time.Time) (reasons []health.Reason) {
	reasons = s.vanishedReasons()
	if s.cfg.To == "" {
		return reasons
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if s.unpruned != "" {
		reasons = append(reasons, health.Reason{
			Code:  health.CodeNotPruned,
			Count: 1,
			Text:  "expired backups were not removed: " + s.unpruned,
		})
	}

	due := s.view.Opened
	last := "none is known"
	if !s.last.IsZero() {
		due = s.last.Truncate(s.cfg.Every).Add(s.cfg.Every)
		last = "the last one is of " + s.last.UTC().Format(time.RFC3339)
	}

	late := now.Sub(due)
	keepsFailing := s.failures >= backupFailuresSeen || s.unusable
	if late < s.cfg.Every/2 && !keepsFailing {
		return reasons
	}

	text := fmt.Sprintf("the backup that was due at %s is not finished (%s, in %s)",
		due.UTC().Format(time.RFC3339), last, s.cfg.To)
	if late < 0 && s.cfg.Follow {
		text = "the continuous backup to " + s.cfg.To + " has stopped"
	}

	if s.cause != "" {
		text += ": " + s.cause
	} else if backup.IsDirectory(s.cfg.To) && s.recorded.Date > due.UnixMilli() {
		text += fmt.Sprintf(": %s has finished one since then, so check that all nodes share this directory",
			s.recorded.Subject)
	}

	return append(reasons, health.Reason{
		Code:  health.CodeBackupMissed,
		Count: max(int64(late/s.cfg.Every), 0) + 1,
		Text:  text,
	})
}
