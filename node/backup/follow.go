package backup

import (
	"context"
	"errors"
	"os"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"ringbin/node/feed"
	"ringbin/node/internal/periodic"
	"ringbin/storage"
	"ringbin/storage/progress"
)

// The pace of a continuous backup. Each segment costs requests at the store, so they are not written more often.
const (
	segmentEvery      = 10 * time.Second
	segmentsPerPeriod = 10 // at least, between two snapshots
	idleRounds        = 6  // a cluster without changes gets a report in every so many rounds
	shipFailuresMax   = 6  // in a row; then the caller starts again, which reads the credentials again
	attemptsPerPeriod = 4  // at least, while snapshots fail
)

// FollowOptions are the options of [Follow].
type FollowOptions struct {
	CreateOptions // for each snapshot; Prune needs Keep

	Feed  feed.Source
	Name  string        // under which the cluster lists the follower
	Every time.Duration // a snapshot is due at each multiple of it, in UTC
	// OnStart is called whenever a log is begun or continued, with its newest snapshot or the zero value.
	OnStart func(Manifest)
	// OnResumed is called once a continued log has a new segment, unless a snapshot is due. It may be nil.
	OnResumed func()
	// OnSnapshot is called after each attempt to take a snapshot, and with Prune whenever the target is full.
	OnSnapshot func(context.Context, CreateReport, error)
	// Flusher may be nil.
	Flusher *Flusher
}

// Interval returns the time between two segments.
func (o FollowOptions) Interval() time.Duration { return min(segmentEvery, o.Every/segmentsPerPeriod) }

// IsDue reports whether the current period has no backup yet. One that is dated in the future was made with a wrong
// clock, and does not count.
func IsDue(last time.Time, every time.Duration) bool {
	now := time.Now()
	return last.Before(now.Truncate(every)) || last.After(now.Add(every))
}

// Follow stores the cluster's log and its blobs continuously, and runs [Create] in each period. It returns only with an
// error: when ctx ends, or after repeated failures. The next call continues at the same entry.
func Follow(ctx context.Context, o FollowOptions) error {
	if o.Prune && o.Keep < o.Every {
		return badOptionError("keep", "at least as long as the time between two snapshots")
	}
	if o.Flusher == nil {
		o.Flusher = NewFlusher()
	}
	ctx = progress.WithObserver(ctx, o.Flusher.progress.Record)

	var full fullTarget
	for {
		pause := o.Interval()
		switch err := lockAndFollow(ctx, o); {
		case o.Prune && isTargetFull(err):
			o.Flusher.Fail(err)
			pause = full.makeRoom(ctx, o, err)
		case !errors.Is(err, errLogBroken):
			return err
		}
		if err := periodic.Sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// fullTarget paces the pruning of a target that stays full, because each attempt reads all metadata.
type fullTarget struct {
	tried     time.Time
	wait      time.Duration
	notPruned error // of the last attempt
}

// makeRoom reports the error `full`, prunes if that is due, and returns the time until the follower should try again.
func (f *fullTarget) makeRoom(ctx context.Context, o FollowOptions, full error) (pause time.Duration) {
	if time.Since(f.tried) > o.Every {
		*f = fullTarget{}
	}
	o.OnSnapshot(ctx, CreateReport{}, explainStillFull(full, f.notPruned))

	var pruned int64
	if time.Since(f.tried) >= f.wait {
		_ = RemoveLocks(ctx, o.Dir, o.Access) // pruning reports a lock that is left
		pruned, f.notPruned = pruneFullTarget(ctx, o.CreateOptions)
		f.tried = time.Now()
		f.wait = min(2*f.wait+o.Interval(), o.Every/attemptsPerPeriod)
	}
	if pruned > 0 {
		return o.Interval()
	}
	return idleRounds * o.Interval()
}

// lockAndFollow locks the target anew for each log, because another disk may have taken its place.
func lockAndFollow(ctx context.Context, o FollowOptions) error {
	if err := o.checkMounted(ctx); err != nil {
		return err
	}
	return withTargetForWriting(ctx, o.CreateOptions, adding, func(ctx context.Context, tg *target) error { return tg.followOneLog(ctx, o) })
}

// openShipper also returns the target's catalog.
func (tg *target) openShipper(ctx context.Context, o FollowOptions) (*shipper, catalog, error) {
	if err := (&backup{target: tg}).prepareEncryption(ctx); err != nil {
		return nil, nil, err
	}
	c, err := tg.readCatalog(ctx)
	if err != nil {
		return nil, nil, err
	}
	s, err := tg.newShipper(ctx, o, c)
	return s, c, err
}

func (tg *target) followOneLog(ctx context.Context, o FollowOptions) error {
	s, c, err := tg.openShipper(ctx, o)
	if err == nil {
		err = s.report(ctx) // from here on, the nodes keep their logs
	}
	if err != nil {
		return err
	}
	var last Listed
	if s.restorable {
		last, _ = c.baseFor(s.log, s.tail.Index)
	}
	o.OnStart(last.Manifest)
	onStored := func() {}
	if o.OnResumed != nil && !s.needsSnapshot(last.Manifest) {
		onStored = sync.OnceFunc(o.OnResumed)
	}

	defer s.leaveQuietTail(ctx)
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return s.runShipping(ctx, onStored) })
	g.Go(func() error { return s.runSnapshots(ctx, last.Manifest) })
	g.Go(func() error { return s.runLogChecks(ctx) })
	g.Go(func() error { return s.runRetries(ctx) })
	g.Go(func() error { return s.runFlushes(ctx) })
	return g.Wait()
}

func (s *shipper) runRetries(ctx context.Context) error {
	for {
		if err := s.retryUnreadable(ctx); err != nil {
			return err
		}
		if err := periodic.Sleep(ctx, idleRounds*s.o.Interval()); err != nil {
			return err
		}
	}
}

func (s *shipper) runShipping(ctx context.Context, onStored func()) error {
	for failures := 0; ; {
		caughtUp, began := true, time.Now()
		err := s.inTurn(ctx, func() (err error) {
			if s.checked.Load() {
				caughtUp, err = s.shipBatch(ctx, s.routineUrgency())
			}
			if err == nil && !s.written.IsZero() {
				onStored()
			}
			return err
		})
		failures++
		switch {
		case err == nil:
			failures = 0
		case errors.Is(err, errLogBroken), isTargetFull(err), ctx.Err() != nil, failures == shipFailuresMax:
			return err
		default:
			s.logger.Warn("the backup failed to store new entries, and tries again", "to", s.address, "err", ErrorMessage(err))
		}
		if caughtUp || err != nil {
			if err := periodic.Sleep(ctx, s.o.Interval()-time.Since(began)); err != nil {
				return err
			}
		}
	}
}

func (s *shipper) routineUrgency() urgency {
	if time.Since(s.written) >= idleRounds*s.o.Interval() {
		return proveSilence
	}
	return leaveUnchanging
}

func (s *shipper) needsSnapshot(last Manifest) bool {
	return IsDue(last.Created, s.o.Every) || len(last.Missing) > 0 || s.damaged.Load()
}

// runSnapshots takes a snapshot whenever one is due. `last` is the log's newest, or the zero value.
func (s *shipper) runSnapshots(ctx context.Context, last Manifest) error {
	for wait := s.o.Interval(); ; {
		if s.needsSnapshot(last) {
			report, err := s.takeSnapshot(ctx)
			mustRestart := errors.Is(err, errLogBroken) || s.o.Prune && isTargetFull(err)
			if err != nil && (mustRestart || ctx.Err() != nil || !s.checked.Load()) {
				return err
			}
			s.o.OnSnapshot(ctx, report, err)
			if err == nil {
				last = report.Manifest
			}
			wait = min(2*wait, s.o.Every/attemptsPerPeriod)
			if err == nil && len(last.Missing) == 0 {
				wait = s.o.Interval()
			}
		}
		if err := periodic.Sleep(ctx, wait); err != nil {
			return err
		}
	}
}

func (s *shipper) takeSnapshot(ctx context.Context) (CreateReport, error) {
	tg, err := s.inFolder("snapshot")
	if err != nil {
		return CreateReport{}, err
	}
	b := &backup{target: tg, o: s.o.CreateOptions, shipper: s}
	err = b.run(ctx)
	return b.report, errors.Join(err, storage.Wrap("backup.takeSnapshot", storage.KindInternal, os.RemoveAll(tg.work)))
}
