package files

import (
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/dustin/go-humanize"

	"ringbin/api/client"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/service/undo"
	"ringbin/storage/errcode"
)

// stepCopyBytes is what a node may have to copy in one step: a blob of the default maximum size, if it is erasure-coded.
const stepCopyBytes = 5 << 30

func (o *undoOptions) undoChanges(c *client.Client, requests []undo.Request) error {
	plan, err := o.makePlan(c, requests)
	if err != nil {
		return err
	}

	hasWork := plan.Restored+plan.Buckets > 0
	if o.dryRun || !hasWork {
		plan.DryRun = o.dryRun
		printErr := cli.PrintResult(o.Cmd, plan.undoOutcome, plan.print)
		return errors.Join(printErr, plan.skippedError())
	}

	if err := o.confirmPlan(plan.undoOutcome); err != nil {
		return err
	}

	bar := o.Progress()
	restoring := bar.NewTask("restoring", plan.Bytes)
	result, err := o.carryOut(c, plan, restoring)
	bar.Hide()
	if err != nil {
		err = fmt.Errorf("the undo stopped, and may have restored more than it lists; to resume it, %s: %w", o.resumeAdvice(requests[0]), err)
	}
	printErr := cli.PrintResult(o.Cmd, result, result.print)
	return errors.Join(err, printErr, result.skippedError())
}

func (o *undoOptions) confirmPlan(plan undoOutcome) error {
	silent := cli.IsFlagTrue(o.Cmd, "quiet") || cli.WantsJSON(o.Cmd)
	if !silent || !*o.yes {
		plan.printPlan(o.Cmd.ErrOrStderr())
	}
	return cli.Confirm(o.Cmd, *o.yes, "Restore?", "nothing was restored")
}

// resumeAdvice names a fixed period, because "20m" means another one later.
func (o *undoOptions) resumeAdvice(r undo.Request) string {
	if o.last && r.Place != undo.Buckets {
		return "repeat the command"
	}
	if r.Place == undo.Buckets && r.As != "" {
		return fmt.Sprintf("run \"ringbin undo s3://%s --since %s\"", r.As, formatExactTime(r.Since))
	}
	return "repeat the command with --since " + formatExactTime(r.Since)
}

// undoPlan is the outcome of a dry run, with the requests that carry it out.
type undoPlan struct {
	undoOutcome

	work []undo.Request
	// isExact is set if work restores just the items of the plan, and so skips nothing that the plan has skipped. Otherwise,
	// as during an upgrade, work selects the changes again.
	isExact bool
}

func (o *undoOptions) makePlan(c *client.Client, requests []undo.Request) (undoPlan, error) {
	plan := undoPlan{undoOutcome: newUndoOutcome(true), isExact: true}
	for _, r := range requests {
		plan.Places = append(plan.Places, describeSelection(r.Selection))
		r.DryRun = true
		for next := &r; next != nil; {
			step, err := o.takeStep(c, *next)
			if err != nil {
				return plan, err
			}
			plan.add(next.ItemPlace(), step)
			next = step.Next

			if step.Apply != nil {
				plan.work = append(plan.work, *step.Apply)
			} else if step.Restored+step.Buckets > 0 {
				plan.isExact = false
			}
		}
	}

	if !plan.isExact {
		plan.work = requests
	}
	return plan, nil
}

// carryOut returns what was restored, also after an error.
func (o *undoOptions) carryOut(c *client.Client, plan undoPlan, restoring *cli.ProgressTask) (undoOutcome, error) {
	result := newUndoOutcome(false)
	result.Places = plan.Places
	if plan.isExact {
		result.Unchanged = plan.Unchanged
		result.Skipped = plan.Skipped
	}

	for _, r := range plan.work {
		for next := &r; next != nil; {
			step, err := o.takeStep(c, *next)
			if err != nil {
				return result, err
			}
			result.add(next.ItemPlace(), step)
			restoring.Add(step.Bytes, 0)
			next = step.Next
		}
	}
	return result, nil
}

func (o *undoOptions) takeStep(c *client.Client, r undo.Request) (step undo.Step, err error) {
	err = c.CallCopying(o.Cmd.Context(), "/api/undo", stepCopyBytes, r, &step)
	return step, adviseOtherName(err)
}

func adviseOtherName(err error) error {
	if e, ok := errors.AsType[*client.Error](err); ok && e.Detail("reason") == errcode.BucketNameTaken {
		return fmt.Errorf("%w: add --as NAME", err)
	}
	return err
}

func (o *undoOptions) forgetChanges(c *client.Client, found foundChanges, requests []undo.Request) error {
	if o.dryRun {
		return cli.PrintResult(o.Cmd, found.Changes, func(w io.Writer) { printChangeTable(w, found.Changes.Changes) })
	}

	if !*o.yes {
		printChangeTable(o.Cmd.ErrOrStderr(), found.Changes.Changes)
	}
	question := "Make these changes final?"
	if found.More {
		question = "Make these changes and the older ones in the period final?"
	}
	if err := cli.Confirm(o.Cmd, *o.yes, question, "nothing was forgotten"); err != nil {
		return err
	}

	type result struct {
		Forgotten int64 `json:"forgotten"`
	}
	var total result
	for _, r := range requests {
		var done result
		if err := c.Call(o.Cmd.Context(), http.MethodPost, "/api/undo/forget", r.Selection, &done); err != nil {
			return err
		}
		total.Forgotten += done.Forgotten
	}

	return cli.PrintResult(o.Cmd, total, func(w io.Writer) { _, _ = fmt.Fprintln(w, "forgotten:", humanize.Comma(total.Forgotten)) })
}
