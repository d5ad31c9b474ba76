package backup

import (
	"cmp"
	"context"
	"errors"
	"os"
	"time"

	"golang.org/x/sync/errgroup"

	"ringbin/node/feed"
	"ringbin/node/internal/periodic"
	"ringbin/storage"
)

// The pace of a continuous backup. Each segment costs requests at the store, so they are not written more often.
const (
	segmentEvery      = 10 * time.Second
	segmentsPerPeriod = 10 // at least, between two snapshots
	idleRounds        = 6  // a cluster without changes gets a segment in every so many rounds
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
	// OnSnapshot is called after each attempt to take a snapshot.
	OnSnapshot func(context.Context, CreateReport, error)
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
	return withArchiveForAdding(ctx, o.CreateOptions, func(ctx context.Context, a *archive) error { return a.follow(ctx, o) })
}

func (a *archive) follow(ctx context.Context, o FollowOptions) error {
	for {
		if err := a.followOneLog(ctx, o); !errors.Is(err, errLogBroken) {
			return err
		}
		if err := periodic.Sleep(ctx, o.Interval()); err != nil {
			return err
		}
	}
}

func (a *archive) followOneLog(ctx context.Context, o FollowOptions) error {
	if err := (&backup{archive: a}).prepareEncryption(ctx); err != nil {
		return err
	}
	c, err := a.readCatalog(ctx)
	if err != nil {
		return err
	}
	s, err := a.newShipper(ctx, o, c)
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
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return s.runShipping(ctx) })
	g.Go(func() error { return s.runSnapshots(ctx, last.Manifest) })
	g.Go(func() (err error) {
		for err == nil {
			err = cmp.Or(s.retryUnreadable(ctx), periodic.Sleep(ctx, idleRounds*o.Interval()))
		}
		return err
	})
	return g.Wait()
}

func (s *shipper) runShipping(ctx context.Context) error {
	for failures := 0; ; {
		caughtUp, began := true, time.Now()
		err := s.inTurn(ctx, func() (err error) {
			if s.checked.Load() {
				caughtUp, err = s.shipBatch(ctx, time.Since(s.written) >= idleRounds*s.o.Interval())
			}
			return err
		})
		failures++
		switch {
		case err == nil:
			failures = 0
		case errors.Is(err, errLogBroken), ctx.Err() != nil, failures == shipFailuresMax:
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

// runSnapshots takes a snapshot whenever one is due. `last` is the log's newest, or the zero value.
func (s *shipper) runSnapshots(ctx context.Context, last Manifest) error {
	for wait := s.o.Interval(); ; {
		if IsDue(last.Created, s.o.Every) || len(last.Missing) > 0 {
			report, err := s.takeSnapshot(ctx)
			if err != nil && (errors.Is(err, errLogBroken) || ctx.Err() != nil || !s.checked.Load()) {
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
	a, err := s.inFolder("snapshot")
	if err != nil {
		return CreateReport{}, err
	}
	b := &backup{archive: a, o: s.o.CreateOptions, shipper: s}
	err = b.run(ctx)
	return b.report, errors.Join(err, storage.Wrap("backup.takeSnapshot", storage.KindInternal, os.RemoveAll(a.work)))
}
