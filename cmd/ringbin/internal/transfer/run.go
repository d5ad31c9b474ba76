package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"ringbin/api/client"
	"ringbin/node/service/transfer"
)

// Limits of an export, fetch or import.
const (
	workersMax    = 8   // items under way at a time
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
}

// Count has the totals of a run for one kind of item. Each version counts as one item.
type Count struct {
	Kind      transfer.Kind `json:"kind"`
	Copied    int           `json:"copied"`
	Unchanged int           `json:"unchanged"` // were there already
	LeftOut   int           `json:"left_out"`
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
	return ok && (e.Code() == "content_unavailable" || slices.Contains([]int{
		http.StatusBadRequest, http.StatusForbidden, http.StatusNotFound, http.StatusConflict, http.StatusGone, http.StatusPreconditionFailed,
		http.StatusRequestEntityTooLarge, http.StatusInternalServerError, http.StatusNotImplemented,
	}, e.Status))
}

// run is one export, fetch or import.
type run struct {
	Options

	dir     *directory
	pace    *pacer
	partial bool // the source could not list all items

	mu       sync.Mutex // protects the fields below
	counts   map[transfer.Kind]*Count
	report   Report
	done     int
	reported time.Time
}

func newRun(o Options) *run {
	r := &run{Options: o, pace: &pacer{}, counts: map[transfer.Kind]*Count{}, reported: time.Now(), report: Report{Kinds: []Count{}, LeftOut: []LeftOut{}, Remarks: []string{}}}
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

// forEachParallel calls the function `do` for all items, several at a time, until one call fails.
func forEachParallel[T any](ctx context.Context, r *run, c *client.Client, all []T, do func(context.Context, *client.Client, T) error) error {
	workers := workersMax
	if r.PerMinute > 0 {
		workers = min(workers, 1+r.PerMinute/perWorker)
	}
	group, ctx := errgroup.WithContext(ctx)
	var next atomic.Int64
	for range workers {
		own := c.Clone()
		group.Go(func() error {
			for i := next.Add(1) - 1; i < int64(len(all)); i = next.Add(1) - 1 {
				if ctx.Err() != nil {
					return context.Cause(ctx)
				}
				if err := do(ctx, own, all[i]); err != nil {
					return err
				}
			}
			return nil
		})
	}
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
	r.mu.Lock()
	defer r.mu.Unlock()
	count := cmp.Or(r.counts[e.Kind], &Count{Kind: e.Kind})
	r.counts[e.Kind] = count
	switch {
	case err != nil:
		count.LeftOut++
		r.report.LeftOut = append(r.report.LeftOut, LeftOut{e.Kind, e.label(), err.Error()})
	case copied:
		count.Copied++
	default:
		count.Unchanged++
	}
	if r.done++; r.Progress != nil && time.Since(r.reported) >= progressEvery {
		r.reported = time.Now()
		r.Progress(r.done)
	}
	return nil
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
	slices.SortFunc(report.LeftOut, func(a, b LeftOut) int { return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.ID, b.ID)) })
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
	err := download()
	for range attemptsMax - 1 {
		if fault, ok := errors.AsType[itemError](err); ok && fault.again {
			err = download()
		}
	}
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
