package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"ringbin/storage"
	"ringbin/storage/progress"
)

const (
	// StopTimeout is how long a process that stops waits for a backup target that makes no progress. The error is then
	// logged within the 10 seconds after which Docker kills a container by default.
	StopTimeout = 8 * time.Second

	flushProgressEvery = 500 * time.Millisecond
	// progressBytes of a blob count as progress. A target that fails each write may still take the first bytes.
	progressBytes = 1 << 20
)

var errNoSnapshot = &storage.Error{
	Op: "backup.flush", Kind: storage.KindUnavailable,
	Text: "the snapshot from which it would be restored is not finished",
}

// Flusher makes a running [Follow] store the newest entries without waiting for its next round.
type Flusher struct {
	requests chan chan<- error
	progress progress.Clock
}

// NewFlusher returns a Flusher for [FollowOptions].
func NewFlusher() *Flusher { return &Flusher{requests: make(chan chan<- error)} }

// Flush returns nil once the target can restore every write that was acknowledged before the call, with its content.
// It waits for a follower to start, and reports that follower's progress to ctx.
func (f *Flusher) Flush(ctx context.Context) error {
	requests, result := f.requests, make(chan error, 1)
	tick := time.NewTicker(flushProgressEvery)
	defer tick.Stop()

	for {
		select {
		case requests <- result:
			requests = nil
		case err := <-result:
			return err
		case <-tick.C:
			if f.progress.Idle(time.Time{}) < flushProgressEvery {
				progress.Report(ctx)
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// Fail returns an error to the calls of Flush that wait for a follower which could not start.
func (f *Flusher) Fail(err error) {
	for {
		select {
		case result := <-f.requests:
			result <- err
		default:
			return
		}
	}
}

// WithStopTimeout returns a context for flushes that ends after [StopTimeout] without progress.
func WithStopTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	return progress.WithTimeout(ctx, StopTimeout)
}

// DescribeFlushError returns why a flush has failed, for the operator.
func DescribeFlushError(err error) string {
	switch {
	case errors.Is(err, progress.ErrStalled):
		return fmt.Sprintf("it made no progress for %v", StopTimeout)
	case errors.Is(err, context.DeadlineExceeded):
		return "it did not finish in time"
	}
	return ErrorMessage(err)
}

func (s *shipper) runFlushes(ctx context.Context) error {
	for {
		var result chan<- error
		select {
		case result = <-s.o.Flusher.requests:
		case <-ctx.Done():
			return context.Cause(ctx)
		}

		err := s.flush(ctx)
		result <- err
		if errors.Is(err, errLogBroken) {
			return err
		}
		s.retryLacking(ctx)
	}
}

func (s *shipper) flush(ctx context.Context) error {
	return s.inTurn(ctx, func() (err error) {
		if !s.restorable || s.damaged.Load() {
			return errNoSnapshot
		}
		for caughtUp := false; !caughtUp; {
			if caughtUp, err = s.shipBatch(ctx, storeAll); err != nil {
				return err
			}
		}
		return lackingError(s.lacking.list())
	})
}

// FlushOnce stores the entries that the target lacks, while no follower is running. Unlike a follower, it stores no
// entry without its content, so the follower that starts next can still complete the log.
func FlushOnce(ctx context.Context, o FollowOptions) error {
	if err := o.checkMounted(ctx); err != nil {
		return err
	}
	return withTargetForWriting(ctx, o.CreateOptions, adding, func(ctx context.Context, tg *target) error {
		s, _, err := tg.openShipper(ctx, o)
		if err != nil {
			return err
		}
		s.needsAllBlobs = true
		return s.flush(ctx)
	})
}

// lackingBlobs has up to retriesMax blobs of stored entries that the cluster could not read.
type lackingBlobs struct {
	mu   sync.Mutex
	cids map[storage.CID]bool
}

func (l *lackingBlobs) record(cid storage.CID, result outcome) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.cids == nil {
		l.cids = map[storage.CID]bool{}
	}

	if result != blobMissing {
		delete(l.cids, cid)
	} else if len(l.cids) < retriesMax {
		l.cids[cid] = true
	}
}

func (l *lackingBlobs) list() []storage.CID {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.SortedFunc(maps.Keys(l.cids), storage.CID.Compare)
}

// lackingError returns nil if there are no such blobs.
func lackingError(cids []storage.CID) error {
	if len(cids) == 0 {
		return nil
	}
	text := fmt.Sprintf("no running node can read the content of %d blobs, such as %s", len(cids), cids[0])
	return &storage.Error{Op: "backup.flush", Kind: storage.KindUnavailable, Text: text}
}

// retryLacking asks for the lacking blobs again, so that the next flush may succeed.
func (s *shipper) retryLacking(ctx context.Context) {
	_ = forEachOfBlobsParallel(ctx, s.lacking.list(), func(ctx context.Context, cid storage.CID) error {
		_, err := s.ensureBlob(ctx, cid) // after an error, the blob stays on the list
		return err
	})
}

// reportingReader reports progress after each progressBytes.
type reportingReader struct {
	ctx        context.Context // io.Reader has no context parameter
	r          io.Reader
	unreported int
}

func (r *reportingReader) Read(p []byte) (int, error) {
	n, err := r.r.Read(p)
	r.unreported += n
	if r.unreported >= progressBytes {
		r.unreported = 0
		progress.Report(r.ctx)
	}
	return n, err
}
