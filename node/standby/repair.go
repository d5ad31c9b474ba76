package standby

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"ringbin/storage"
)

const (
	wantedMax = 10_000 // with more missing blobs, each attempt checks all blobs
	// After a failed repair the pause is repairRetry, or so many times as long as the attempt.
	repairRetry       = 10 * time.Second
	repairPauseFactor = 10
	repairPauseMax    = time.Hour
)

// wanted has the blobs that may be missing or corrupt. Its methods do not block.
type wanted struct {
	cids chan storage.CID
	all  atomic.Bool
}

func newWanted() *wanted { return &wanted{cids: make(chan storage.CID, wantedMax)} }

// add takes the zero CID for an unknown blob.
func (w *wanted) add(cids ...storage.CID) {
	for _, cid := range cids {
		select {
		case w.cids <- cid:
		default:
			w.addAll()
		}
	}
}

func (w *wanted) addAll() { w.all.Store(true) }

func (w *wanted) isEmpty() bool { return len(w.cids) == 0 && !w.all.Load() }

func (w *wanted) take() (cids []storage.CID, all bool) {
	all = w.all.Swap(false)
	for range len(w.cids) {
		cid := <-w.cids
		if !cid.IsShard() { // those of a former member are not needed
			cids = append(cids, cid)
		}
	}

	slices.SortFunc(cids, storage.CID.Compare)
	cids = slices.Compact(cids)
	hasUnknown := slices.Contains(cids, storage.CID{})
	return cids, all || hasUnknown
}

// saveSuspicion makes a promotion check the content if blobs are waiting for a repair, which may be busy.
func (u *upkeep) saveSuspicion() error {
	defer u.takeTurn()()
	if len(u.wanted.cids) == 0 {
		return nil
	}
	return u.markIncomplete(true)
}

// repair fetches the wanted blobs again, and keeps Incomplete in node.json true to the result.
type repair struct {
	*upkeep

	notBefore time.Time
	failure   error // of this attempt's first request; the rest of the attempt only counts
	left      int64
}

func (r *repair) runIfDue(ctx context.Context) {
	began := time.Now()
	if r.wanted.isEmpty() || began.Before(r.notBefore) {
		return
	}

	r.failure = nil
	r.left = 0
	if err := r.attempt(ctx); err != nil {
		r.failure = err
		r.wanted.addAll()
	}
	r.missing.Store(r.left)

	unfinished := r.failure != nil || r.left > 0
	if unfinished && ctx.Err() == nil {
		r.Logger.Warn("content is not repaired yet", "missing_blobs", r.left, "err", r.failure)
		pause := max(repairRetry, repairPauseFactor*time.Since(began))
		r.notBefore = time.Now().Add(min(pause, repairPauseMax))
	}
}

func (r *repair) attempt(ctx context.Context) error {
	if err := r.restoreWanted(ctx); err != nil {
		return err
	}

	defer r.takeTurn()()
	if !r.wanted.isEmpty() {
		return nil
	}

	if r.store.Rebuilding() && r.phase.get().mayErase() { // the new database has all that the only state needs
		if err := r.store.FinishRebuild(); err != nil {
			return err
		}
	}
	return r.markIncomplete(false)
}

func (r *repair) restoreWanted(ctx context.Context) error {
	cids, all := r.wanted.take()
	if !all {
		return r.restore(ctx, cids)
	}

	if err := r.store.IndexDriveFiles(ctx, r.current.mark()); err != nil {
		return err
	}
	return r.current.forEachPage(ctx, new(storage.CID), func(page []storage.CID) error {
		return r.restore(ctx, page)
	})
}

func (r *repair) restore(ctx context.Context, cids []storage.CID) error {
	absent := r.selectLacking(ctx, cids, indexed)
	if len(absent) == 0 {
		return nil
	}
	if err := r.markIncomplete(true); err != nil {
		return err
	}

	var unsalvaged []storage.CID
	for _, cid := range absent {
		if err := r.store.SalvageBlob(ctx, cid); err != nil {
			unsalvaged = append(unsalvaged, cid)
		}
	}
	if r.failure == nil {
		_, r.failure = r.fetch(ctx, r.o.Source, unsalvaged, r.current.mark())
	}

	absent = r.selectLacking(ctx, unsalvaged, indexed)
	r.left += int64(len(absent))
	r.wanted.add(absent...)
	return nil
}

// selectLacking returns those of the blobs that a promotion would miss.
func (s *site) selectLacking(ctx context.Context, cids []storage.CID, how thoroughness) []storage.CID {
	burned := s.record().State.Burned
	absent := s.selectAbsent(ctx, cids, how)
	live := s.current.selectLive(absent)
	return slices.DeleteFunc(live, func(cid storage.CID) bool { return slices.Contains(burned, cid) })
}
