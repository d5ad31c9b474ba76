package standby

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"ringbin/storage"
)

const (
	wantedMax = 10_000 // with more missing blobs, each attempt checks all blobs
	// After a failed repair the pause is repairRetry, or so many times as long as the attempt.
	repairRetry, repairPauseFactor = 10 * time.Second, 10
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
		if cid := <-w.cids; !cid.IsShard() { // those of a former member are not needed
			cids = append(cids, cid)
		}
	}
	slices.SortFunc(cids, storage.CID.Compare)
	return slices.Compact(cids), all || slices.Contains(cids, storage.CID{})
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
	r.failure, r.left = nil, 0
	if err := r.attempt(ctx); err != nil {
		r.failure = err
		r.wanted.addAll()
	}
	r.missing.Store(r.left)
	if ctx.Err() == nil && (r.failure != nil || r.left > 0) {
		r.Logger.Warn("content is not repaired yet", "missing_blobs", r.left, "err", r.failure)
		r.notBefore = time.Now().Add(min(max(repairRetry, repairPauseFactor*time.Since(began)), time.Hour))
	}
}

func (r *repair) attempt(ctx context.Context) (err error) {
	if cids, all := r.wanted.take(); !all {
		err = r.restore(ctx, cids)
	} else if err = r.store.IndexDriveFiles(ctx, r.current.mark()); err == nil {
		err = r.current.forEachPage(ctx, new(storage.CID), func(page []storage.CID) error { return r.restore(ctx, page) })
	}
	defer r.takeTurn()()
	if err != nil || !r.wanted.isEmpty() {
		return err
	}
	if r.store.Rebuilding() && r.phase.get().mayErase() { // the new database has all that the only state needs
		err = r.store.FinishRebuild()
	}
	return cmp.Or(err, r.markIncomplete(false))
}

func (r *repair) restore(ctx context.Context, cids []storage.CID) error {
	absent := r.selectLacking(ctx, cids, indexed)
	if len(absent) == 0 {
		return nil
	}
	if err := r.markIncomplete(true); err != nil {
		return err
	}
	absent = slices.DeleteFunc(absent, func(cid storage.CID) bool { return r.store.SalvageBlob(ctx, cid) == nil })
	if r.failure == nil {
		_, r.failure = r.fetch(ctx, r.o.Source, absent, r.current.mark())
	}
	absent = r.selectLacking(ctx, absent, indexed)
	r.left += int64(len(absent))
	r.wanted.add(absent...)
	return nil
}

// selectLacking returns those of the blobs that a promotion would miss.
func (s *site) selectLacking(ctx context.Context, cids []storage.CID, how thoroughness) []storage.CID {
	burned := s.record().State.Burned
	return slices.DeleteFunc(s.current.selectLive(s.selectAbsent(ctx, cids, how)), func(cid storage.CID) bool { return slices.Contains(burned, cid) })
}
