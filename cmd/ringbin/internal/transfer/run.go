package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"ringbin/api/client"
	"ringbin/cmd/ringbin/internal/inflight"
	"ringbin/node/service/transfer"
	"ringbin/storage/errcode"
)

// Limits of an export, fetch or import.
const (
	workersMax    = 8   // items under way at a time, whatever their size
	perWorker     = 600 // requests a minute that the rate limit must allow for each extra worker
	attemptsMax   = 3   // for an item whose download breaks off or is wrong
	progressEvery = 10 * time.Second
)

// Options are the options that [Export], [Fetch] and [Import] share.
type Options struct {
	Dir       string
	Client    *client.Client // with the key of the account
	PerMinute int            // the most requests in a minute; 0: any number
	Progress  func(items int)
}

// Report is the outcome of a run.
type Report struct {
	Kinds     []Count   `json:"kinds"`
	LeftOut   []LeftOut `json:"left_out"`
	CostCents int64     `json:"cost_cents"` // what an import was charged for files
	Remarks   []string  `json:"remarks"`
	Accepted  []LeftOut `json:"accepted,omitempty"` // what an import could not carry over, and the user has agreed to lose

	// The fields below are only for an import from another server.

	Plan     []BucketPlan `json:"plan,omitempty"`
	Unlisted int          `json:"left_out_unlisted,omitempty"` // items that did not fit into LeftOut
}

// LeftOutCount returns the number of items that were left out.
func (r Report) LeftOutCount() int { return len(r.LeftOut) + r.Unlisted }

// Count has the totals of a run for one kind of item. Each version counts as one item.
type Count struct {
	Kind      transfer.Kind `json:"kind"`
	Copied    int           `json:"copied"`
	Unchanged int           `json:"unchanged"` // were there already
	LeftOut   int           `json:"left_out"`
	Deleted   int           `json:"deleted,omitempty"`  // because the source has deleted them
	Accepted  int           `json:"accepted,omitempty"` // lost with the user's consent
}

// LeftOut is an item that an export, fetch or import skipped, with the reason.
type LeftOut struct {
	Kind   transfer.Kind `json:"kind"`
	ID     string        `json:"id"`
	Reason string        `json:"reason"`
}

// itemError is a reason to leave out one item and to go on with the others.
type itemError struct {
	error

	again bool // another attempt may succeed
}

// Unwrap returns the reason.
func (e itemError) Unwrap() error { return e.error }

func skipItemError(format string, args ...any) error {
	return itemError{error: fmt.Errorf(format, args...)}
}

// retryItem makes up to attemptsMax attempts while their errors are worth it, and returns the last error.
func retryItem(attempt func() error) (err error) {
	for range attemptsMax {
		err = attempt()
		if !isWorthRetrying(err) {
			break
		}
	}
	return err
}

// isWorthRetrying reports whether another attempt at the same item may succeed.
func isWorthRetrying(err error) bool {
	e, ok := errors.AsType[itemError](err)
	return ok && e.again
}

// errWrongBytes means that a download's length or checksum is not the expected one.
var errWrongBytes = itemError{error: errors.New("the downloaded bytes do not match the source's listing"), again: true}

// httpStatusOf returns the HTTP status code in err, or 0 if err is not an error response.
func httpStatusOf(err error) int {
	if e, ok := errors.AsType[*client.Error](err); ok {
		return e.Status
	}
	return 0
}

// isItemError reports whether an error affects only one item. Other errors, such as a wrong key,
// a full disk or a host that is down, end the run.
func isItemError(err error) bool {
	if _, ok := errors.AsType[itemError](err); ok {
		return true
	}
	e, ok := errors.AsType[*client.Error](err)
	return ok && (e.Code() == errcode.ContentUnavailable || slices.Contains([]int{
		http.StatusBadRequest, http.StatusForbidden, http.StatusNotFound, http.StatusConflict, http.StatusGone, http.StatusPreconditionFailed,
		http.StatusRequestEntityTooLarge, http.StatusInternalServerError, http.StatusNotImplemented,
	}, e.Status))
}

// run is one export, fetch or import.
type run struct {
	Options

	dir     *directory
	pace    *pacer
	window  *inflight.Window
	partial bool // the source could not list all items
	// overflow, if not nil, gets the items that are left out beyond leftOutMax, so that the report does not grow with them.
	overflow func(label string, l LeftOut)

	mu       sync.Mutex // protects the fields below
	counts   map[transfer.Kind]*Count
	report   Report
	done     int
	reported time.Time
}

func newRun(o Options) *run {
	r := &run{Options: o, pace: &pacer{}, counts: map[transfer.Kind]*Count{}, reported: time.Now(), report: Report{Kinds: []Count{}, LeftOut: []LeftOut{}, Remarks: []string{}}}
	r.window = inflight.New(workersMax, inflight.FilesDefault)
	if o.PerMinute > 0 {
		r.pace.gap = time.Minute / time.Duration(o.PerMinute)
	}
	return r
}

// rateLimitedClient returns a client that obeys this run's rate limit. `sign` adds credentials to a request, and may be
// nil.
func (r *run) rateLimitedClient(c *client.Client, sign func(*http.Request) *http.Request) *client.Client {
	c = c.Through(func(next http.RoundTripper) http.RoundTripper { return wire{next, r.pace, sign} })
	c.Timeout += workersMax * r.pace.gap // waiting for the rate limit must not cause a timeout
	return c
}

// workers returns how many items may be under way at a time, at most `maximum`.
func (r *run) workers(maximum int) int {
	if r.PerMinute > 0 {
		return min(maximum, 1+r.PerMinute/perWorker)
	}
	return maximum
}

// forEachParallel calls the function `do` for all items, several at a time, until one call fails.
func forEachParallel[T any](ctx context.Context, r *run, c *client.Client, all []T, do func(context.Context, *client.Client, T) error) error {
	return forEachOf(ctx, r.workers(workersMax), withoutErrors(all), func() func(context.Context, T) error {
		own := c.Clone()
		return func(ctx context.Context, item T) error { return do(ctx, own, item) }
	})
}

// sized is an item whose content has a known size.
type sized interface{ contentBytes() int64 }

func (e entry) contentBytes() int64 { return max(e.Size, e.CID.Size()) }

func (t task) contentBytes() (largest int64) {
	for _, e := range t.entries {
		largest = max(largest, e.contentBytes())
	}
	return largest
}

// forEachInWindow is like forEachParallel, but works on more items at a time if they fit into the run's window. It is
// for the items of a ringbin cluster, because other services may refuse that many requests.
func forEachInWindow[T sized](ctx context.Context, r *run, c *client.Client, all []T, do func(context.Context, *client.Client, T) error) error {
	return forEachOf(ctx, r.workers(inflight.FilesDefault), withoutErrors(all), func() func(context.Context, T) error {
		own := c.Clone()
		return func(ctx context.Context, item T) error {
			release, err := r.window.Acquire(ctx, item.contentBytes())
			if err != nil {
				return err
			}
			defer release()

			return do(ctx, own, item)
		}
	})
}

func withoutErrors[T any](all []T) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		for _, item := range all {
			if !yield(item, nil) {
				return
			}
		}
	}
}

// forEachOf passes the items of a sequence to workers, until one fails. newWorker returns the function of one worker.
func forEachOf[T any](ctx context.Context, workers int, items iter.Seq2[T, error], newWorker func() func(context.Context, T) error) error {
	group, ctx := errgroup.WithContext(ctx)
	queue := make(chan T)
	for range workers {
		do := newWorker()
		group.Go(func() error {
			for item := range queue {
				if err := context.Cause(ctx); err != nil {
					return err
				}
				if err := do(ctx, item); err != nil {
					return err
				}
			}
			return nil
		})
	}
	group.Go(func() error {
		defer close(queue)
		for item, err := range items {
			if err != nil {
				return err
			}
			select {
			case queue <- item:
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		}
		return nil
	})
	return group.Wait()
}

// label returns the name of an entry for reports and error messages.
func (e entry) label() string {
	switch {
	case e.Kind == kindFile && e.Name != "":
		return e.Name
	case e.Kind == kindObject && e.OldVersion != "":
		return e.Bucket + "/" + e.ID + " version " + e.OldVersion
	case e.Kind == kindObject:
		return e.Bucket + "/" + e.ID
	case e.Version > 0:
		return fmt.Sprintf("%s version %d", e.ID, e.Version)
	}
	return e.ID
}

// recordOutcome counts an entry in the report as copied, unchanged, or skipped because of err. If err affects more than
// this entry, recordOutcome returns it instead, which ends the run.
func (r *run) recordOutcome(e entry, copied bool, err error) error {
	if err != nil && !isItemError(err) {
		return fmt.Errorf("%s %s: %w", e.Kind, e.label(), err)
	}
	if err != nil {
		r.leaveOut(LeftOut{e.Kind, e.label(), err.Error()})
	}
	r.count(e.Kind, func(c *Count) {
		switch {
		case err != nil:
			c.LeftOut++
		case copied:
			c.Copied++
		default:
			c.Unchanged++
		}
	})
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.done++; r.Progress != nil && time.Since(r.reported) >= progressEvery {
		r.reported = time.Now()
		r.Progress(r.done)
	}
	return nil
}

// count changes the totals of a kind.
func (r *run) count(kind transfer.Kind, change func(*Count)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.counts[kind] == nil {
		r.counts[kind] = &Count{Kind: kind}
	}
	change(r.counts[kind])
}

// leaveOut lists an item in the report, without counting it.
func (r *run) leaveOut(l LeftOut) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.overflow != nil && l.Kind == kindObject && len(r.report.LeftOut) >= leftOutMax {
		r.report.Unlisted++
		r.overflow("left out", l)
		return
	}
	r.report.LeftOut = append(r.report.LeftOut, l)
}

// addRemark adds a sentence to the report.
func (r *run) addRemark(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.report.Remarks = append(r.report.Remarks, fmt.Sprintf(format, args...))
}

// finalReport returns the report. All workers must have ended.
func (r *run) finalReport() Report {
	report := r.report
	for _, kind := range kinds {
		if count := r.counts[kind]; count != nil {
			report.Kinds = append(report.Kinds, *count)
		}
	}
	for _, all := range [][]LeftOut{report.LeftOut, report.Accepted} {
		slices.SortStableFunc(all, func(a, b LeftOut) int { return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.ID, b.ID)) })
	}
	return report
}

// saveItem saves an item in the export directory, and counts it in the report. It calls download to do so, unless
// the directory has an intact copy from an earlier run and the callback `current` finds that copy up to date.
func (r *run) saveItem(e entry, current func(was entry) bool, download func() error) error {
	was, found := r.dir.previousEntry(e)
	if found && current(was) && r.dir.verifyFile(was) == nil {
		if e.Created.IsZero() { // the item's metadata comes only with a download, so keep the saved metadata
			e = was
		}
		e.Path, e.CID, e.Size = was.Path, was.CID, was.Size
		return r.recordOutcome(e, false, r.dir.addEntry(e))
	}

	err := r.window.Measure(e.contentBytes(), func() error { return retryItem(download) })
	if err != nil {
		return r.recordUnreadable(e, err)
	}
	now, _ := r.dir.previousEntry(e)
	return r.recordOutcome(e, !found || !now.Same(was.Item), nil)
}

// saveMetadataOnly adds an index entry for an item that has only metadata, and counts it in the report.
func (r *run) saveMetadataOnly(e entry) error {
	return r.saveItem(e, func(entry) bool { return false }, func() error { return r.dir.addEntry(e) })
}

// recordUnreadable records that an item could not be read. The index keeps its entry from an earlier run.
func (r *run) recordUnreadable(e entry, reason error) error {
	if was, found := r.dir.previousEntry(e); found && isItemError(reason) {
		if err := r.dir.addEntry(was); err != nil {
			return err
		}
	}
	return r.recordOutcome(e, false, reason)
}

// exportIntoDir opens the export directory, and calls `read` to download the account into it. If `prune` is set, it
// then drops the index entries that `read` did not visit. So `prune` must be false if `read` covers only some items.
func (r *run) exportIntoDir(h header, prune bool, read func() error) (_ Report, err error) {
	if r.dir, err = createExportDir(r.Dir, h); err != nil {
		return r.finalReport(), err
	}
	defer r.dir.close()
	if err := read(); err != nil {
		return r.finalReport(), err
	}
	report := r.finalReport()
	return report, r.dir.finishExport(prune && !r.partial, report.LeftOut)
}
