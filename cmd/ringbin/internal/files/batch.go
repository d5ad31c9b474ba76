package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/cmd/ringbin/internal/inflight"
	"ringbin/storage/errcode"
)

const (
	parallelMax = 64
	// resultsAhead limits how many results can wait for an earlier file to finish. Results are reported in file order.
	resultsAhead = 1024
)

// batchFile is one of the files that a batch uploads or downloads.
type batchFile interface {
	// label names the file in messages.
	label() string
	// transferBytes returns the most bytes that the work on this file may transfer.
	transferBytes() int64
}

// batch works on many files, several at a time. A file that fails does not stop the others.
type batch[F batchFile, R any] struct {
	cmd      *cobra.Command
	progress *cli.Progress
	window   *inflight.Window // work measures its transfers with it

	work func(c *client.Client, f F) (R, error) // is called by several goroutines
	done func(f F, result R) error              // is called in the order of the files
}

// addParallelFlag adds the option --parallel: how many files are transferred concurrently. The command checks it
// before it runs.
func addParallelFlag(cmd *cobra.Command) *int {
	parallel := cmd.Flags().Int("parallel", inflight.FilesDefault, fmt.Sprintf("maximum number of files to transfer concurrently, 1 to %d", parallelMax))
	cmd.PreRunE = func(*cobra.Command, []string) error {
		if *parallel < 1 || *parallel > parallelMax {
			return exitcode.Usagef("parallel: %d is not between 1 and %d", *parallel, parallelMax)
		}
		return nil
	}
	return parallel
}

// run works on all files. It prints each failure. It then returns an error that counts the failures and has
// the exit code of the first one. If there is only one file, it returns that file's error instead.
func (b batch[F, R]) run(c *client.Client, files []F) error {
	defer b.progress.Hide()

	var stop atomic.Bool
	var first, stopErr error
	succeeded := 0
	for o := range b.startWorkers(c, files, &stop) {
		<-o.ready
		if o.err == nil {
			succeeded++
			if err := b.done(o.file, o.result); err != nil {
				stopErr = cmp.Or(stopErr, err)
				stop.Store(true)
			}
			continue
		}

		err := fmt.Errorf("%s: %w", cli.SanitizeForTerminal(o.file.label()), o.err)
		if len(files) == 1 || isFatalForBatch(b.cmd.Context(), err) {
			stopErr = cmp.Or(stopErr, err)
			continue
		}

		first = cmp.Or(first, err)
		b.progress.PrintAbove(func() { cli.Warn(b.cmd, "%s", cli.ErrorLineFor(b.cmd.ErrOrStderr(), err)) })
	}

	left := len(files) - succeeded
	switch {
	case len(files) == 1 && stopErr != nil, left == 0:
		return stopErr
	case stopErr != nil:
		return fmt.Errorf("%w. %d of %d files were not transferred", stopErr, left, len(files))
	case first != nil:
		return exitcode.Attach(exitcode.ForError(first), fmt.Errorf("%d of %d files failed, see above", left, len(files)))
	}
	return context.Cause(b.cmd.Context())
}

// outcome is the result for one file. It is valid once the channel ready is closed.
type outcome[F, R any] struct {
	file   F
	result R
	err    error
	ready  chan struct{}
}

// startWorkers processes the files in the background, and starts no further file once the flag `stop` is true.
// The returned channel yields their outcomes in order, and is closed when all goroutines have ended.
func (b batch[F, R]) startWorkers(c *client.Client, files []F, stop *atomic.Bool) <-chan *outcome[F, R] {
	ctx := b.cmd.Context()
	outcomes := make(chan *outcome[F, R], resultsAhead)

	var latest atomic.Pointer[client.Client] // remembers which node has responded; it is only cloned
	latest.Store(c.Clone())

	go func() {
		var workers sync.WaitGroup
		defer close(outcomes)
		defer workers.Wait()

		for _, f := range files {
			release, err := b.window.Acquire(ctx, f.transferBytes())
			if err != nil {
				return
			}
			if stop.Load() {
				release()
				return
			}

			o := &outcome[F, R]{file: f, ready: make(chan struct{})}
			outcomes <- o
			workers.Go(func() {
				own := latest.Load().Clone()
				o.result, o.err = b.work(own, f)
				if o.err != nil && isFatalForBatch(ctx, o.err) {
					stop.Store(true)
				}

				latest.Store(own)
				release()
				close(o.ready)
			})
		}
	}()
	return outcomes
}

// isFatalForBatch reports whether err should stop the batch, because the remaining files would fail the same way.
func isFatalForBatch(ctx context.Context, err error) bool {
	if e, ok := errors.AsType[*client.Error](err); ok {
		if e.Code() == errcode.ContentUnavailable {
			return ctx.Err() != nil
		}
		switch e.Status {
		case http.StatusUnauthorized, http.StatusPaymentRequired, http.StatusInsufficientStorage:
			return true
		}
	}

	if ctx.Err() != nil || errors.Is(err, client.ErrTimeout) {
		return true
	}
	return cli.AddAdviceToError(err) != err //nolint:errorlint // whether it was replaced
}

// formatFileCount formats a count as "1 file" or "3 files".
func formatFileCount(n int) string {
	if n == 1 {
		return "1 file"
	}
	return fmt.Sprintf("%d files", n)
}
