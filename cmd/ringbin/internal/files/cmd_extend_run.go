package files

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"ringbin/api/client"
	"ringbin/api/web/expiry"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/cmd/ringbin/internal/oldnodes"
	"ringbin/storage/errcode"
)

// longRunUploads is the number of uploads from which a run says in advance how to resume it, in case it is killed.
const longRunUploads = 100

// extensionRun carries out a plan, and records the outcomes in it.
type extensionRun struct {
	cmd      *cobra.Command
	client   *client.Client
	parallel int
	progress *cli.Progress
	task     *cli.ProgressTask

	mu        sync.Mutex
	plan      *extensionPlan
	skipped   []error // failures that did not stop the run
	overtaken int     // uploads whose expiry has changed since they were listed
}

func (r *extensionRun) run() error {
	r.task = r.progress.NewTask(formatFileCount(len(r.plan.Uploads)), r.plan.bytes())

	var err error
	if r.plan.Renew == "" {
		err = r.extendAll()
	} else {
		err = r.switchAll()
	}

	if r.overtaken > 0 {
		overtaken := fmt.Errorf("%d of %d uploads were extended in the meantime, so this run did not charge for them again", r.overtaken, len(r.plan.Uploads))
		if err == nil && len(r.skipped) == 0 {
			return exitcode.Attach(exitcode.Refused, overtaken)
		}
		cli.Warn(r.cmd, "%v", overtaken)
	}

	if err != nil || len(r.skipped) == 0 {
		return err
	}
	return exitcode.Attach(exitcode.ForError(r.skipped[0]),
		fmt.Errorf("%d of %d uploads failed, see above. To try again, name only those that failed", len(r.skipped), len(r.plan.Uploads)))
}

func (r *extensionRun) extendAll() error {
	rounds := expiry.Rounds(r.plan.Uploads, r.plan.Days, func(u *plannedUpload) time.Time { return u.Expires })
	for _, round := range rounds {
		resume := "repeat the command once with --expires-before " + round.Cutoff.Format(time.RFC3339)
		if len(r.plan.Uploads) >= longRunUploads {
			cli.PrintNotice(r.cmd, "if this run is killed from here on, %s", resume)
		}

		if err := r.forEach(round.Uploads, r.extend); err != nil {
			r.plan.Resume = round.Cutoff
			cli.Warn(r.cmd, "stopped early. To finish without paying twice, %s", resume)
			return err
		}
	}
	return nil
}

func (r *extensionRun) extend(ctx context.Context, c *client.Client, u *plannedUpload) error {
	result, err := c.Extend(ctx, u.CID, client.Extension{Days: r.plan.Days, MaxCostCents: &u.PriceCents, IfExpires: u.Expires})
	if err != nil {
		return err
	}
	u.Expires = result.Expires
	u.Expired = false

	r.mu.Lock()
	defer r.mu.Unlock()
	r.plan.ChargedCents += result.CostCents
	return nil
}

func (r *extensionRun) switchAll() error {
	err := r.forEach(r.plan.Uploads, func(ctx context.Context, c *client.Client, u *plannedUpload) error {
		if r.plan.Renew == renewOff && !u.renews {
			return nil
		}
		return c.SetRenewal(ctx, u.CID, r.plan.Days)
	})
	if err != nil {
		return fmt.Errorf("%w. Repeat the command later to finish", err)
	}
	return nil
}

// forEach changes uploads concurrently. Unlike a [batch], it stops at every error that is not known to concern one
// upload alone. It then waits for the requests under way, because their charges must be reported.
func (r *extensionRun) forEach(uploads []*plannedUpload, change func(context.Context, *client.Client, *plannedUpload) error) error {
	defer r.progress.Hide()

	queue := make(chan *plannedUpload, len(uploads))
	for _, u := range uploads {
		queue <- u
	}
	close(queue)

	workers, running := errgroup.WithContext(r.cmd.Context())
	for range r.parallel {
		c := r.client.Clone()
		workers.Go(func() error {
			for u := range queue {
				if running.Err() != nil {
					return context.Cause(running)
				}
				failure := change(r.cmd.Context(), c, u)
				if err := r.record(u, failure); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return workers.Wait()
}

// record notes the outcome for an upload. It returns an error if the run must stop.
func (r *extensionRun) record(u *plannedUpload, failure error) error {
	r.task.Add(u.CID.Size(), 0)
	if failure == nil {
		u.Outcome = outcomeDone
		return nil
	}

	u.Outcome = outcomeFailed
	failure = fmt.Errorf("%s: %w", u.label(), failure)
	if !concernsOneUpload(failure) {
		if client.Unclear(failure) || errors.Is(failure, client.ErrTimeout) { // an attempt before the last may have succeeded
			u.Outcome = outcomeUnknown
		}
		return failure
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	if e, responded := errors.AsType[*client.Error](failure); responded && e.Code() == errcode.ExpiryChanged {
		r.overtaken++
		return nil
	}
	r.skipped = append(r.skipped, failure)
	r.progress.PrintAbove(func() { cli.Warn(r.cmd, "%s", cli.ErrorLineFor(r.cmd.ErrOrStderr(), failure)) })
	return nil
}

// concernsOneUpload reports whether an upload was removed or extended since it was listed, or its bytes are missing.
func concernsOneUpload(err error) bool {
	e, responded := errors.AsType[*client.Error](err)
	if !responded || e.Foreign() || oldnodes.IsMissingRoute(e) {
		return false
	}
	return e.Status == http.StatusNotFound || e.Code() == errcode.ExpiryChanged || e.Code() == errcode.NotEnoughReplicas
}
