package blob

import (
	"context"
	"errors"
	"time"
)

// Pauses before maintenance is repeated because it could not finish.
const (
	maintenanceRetry     = time.Minute
	maintenanceBusyRetry = time.Second
	separationRetry      = 10 * time.Minute // a drive may get room for a shard without any event

	// From the second retry on, which has little left to move, the pause is at least this multiple of the last attempt.
	maintenancePauseFactor = 20
	maintenancePauseMax    = 6 * time.Hour
)

// scheduleMaintenance makes runMaintenance look for work. It does not block.
func (s *Store) scheduleMaintenance() { s.maintenanceDue.raise() }

// signal wakes the goroutine that receives from it.
type signal chan struct{}

func newSignal() signal { return make(signal, 1) }

// raise does not block.
func (s signal) raise() {
	select {
	case s <- struct{}{}:
	default: // it is raised already
	}
}

// runMaintenance does the store's background work until ctx ends. It first counts the blobs in v, the
// view at startup. Afterwards it has no timer, unless work is left over.
func (s *Store) runMaintenance(ctx context.Context, v view) {
	pending, err := s.countBlobsAtStartup(ctx, v)
	if err != nil {
		if ctx.Err() == nil {
			s.logger.Error("blobs can't be counted", "err", err)
		}
	} else {
		s.counts.counted.Store(true)
	}
	close(s.countEnded)
	for _, cid := range pending {
		unlock := s.locks.lock(cid)
		if err := s.resolvePendingIndexRow(ctx, cid); err != nil {
			s.logger.Warn("an index row stays pending", "blob", cid, "err", err)
		}
		unlock()
	}
	for retried := false; ctx.Err() == nil; {
		var retry <-chan time.Time
		var rest time.Duration
		began := time.Now()
		err := s.runDueMaintenance(ctx)
		if retried {
			rest = min(maintenancePauseFactor*time.Since(began), maintenancePauseMax)
		}
		switch {
		case err == nil || ctx.Err() != nil:
		case errors.Is(err, errBusy):
			retry = time.After(maintenanceBusyRetry)
		case errors.Is(err, errShardsShareDrives):
			retry = time.After(max(separationRetry, rest))
		default:
			s.logger.Warn("indexing or moving blobs is not finished, and will be retried", "err", err)
			retry = time.After(max(maintenanceRetry, rest))
		}
		select {
		case <-ctx.Done():
		case <-s.maintenanceDue:
			retried = false
		case <-retry:
			retried = true
		}
	}
}

// runDueMaintenance does all background work that is due. A step that fails does not keep the others from running.
func (s *Store) runDueMaintenance(ctx context.Context) error {
	if !s.index.enabled.Load() {
		return nil
	}
	if !s.index.complete.Load() {
		if err := s.buildIndex(ctx); err != nil {
			return err
		}
	}
	errs := []error{s.dropRowsOfForgottenDrives(ctx), s.drives.forgetEmptyDisplacedDrives(s.counts.isKnownEmpty)}
	for _, d := range s.drives.activeDrivesMatching(func(slot *driveSlot) bool { return slot.scan == scanDuplicates }) {
		errs = append(errs, s.removeDuplicates(ctx, d))
	}
	busy := false
	for _, d := range s.drives.activeDrivesMatching(isRemoving) {
		if err := s.drainDrive(ctx, d); errors.Is(err, errBusy) {
			busy = true
		} else {
			errs = append(errs, err)
		}
	}
	s.medium.requestSweep()
	errs = append(errs, s.moveToDrives(ctx))
	separation := s.separateSiblings(ctx)
	switch err := errors.Join(errs...); {
	case err != nil:
		return err
	case busy:
		return errBusy
	}
	return separation
}
