package files

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/cmd/ringbin/internal/transfer"
	"ringbin/node/backup"
	"ringbin/node/service/accounts"
	"ringbin/node/service/undo"
	"ringbin/storage/meta"
)

func (o *undoOptions) undoFromBackup(args []string, period undo.Selection) error {
	if len(args) != 1 {
		return exitcode.Usagef(`WHAT: --from-backup needs one bucket, BUCKET/FOLDER/ or BUCKET/FILE. For uploads, pastes and bins, use "ringbin account export --at TIME"`)
	}
	bucket, path, _ := strings.Cut(strings.TrimPrefix(args[0], "s3://"), "/")
	if !meta.IsBucketName(bucket) {
		return exitcode.Usagef("WHAT: %q is not the name of a bucket", bucket)
	}
	if period.Since.IsZero() {
		return exitcode.Usagef(`since: required with --from-backup: a time before the mistake, within the range that "ringbin backup list" shows`)
	}

	c, err := o.AccountClient()
	if err != nil {
		return err
	}
	if err := transfer.RequireBucket(o.Cmd.Context(), c, bucket); err != nil {
		return err
	}

	in := transfer.UndoOptions{
		Options:      transfer.Options{Client: c},
		Bucket:       bucket,
		Path:         path,
		ReplaceNewer: o.replaceNewer,
	}
	return o.withMoments(bucket, period, func(ctx context.Context, before cli.PastNode, after *transfer.Source) (err error) {
		in.Before, in.After = before.Source(), after
		if in.Past, err = before.Bucket(ctx, bucket); err != nil {
			return err
		}
		if err := o.past.KeepTakedowns(ctx, before, c); err != nil {
			return err
		}
		return o.restoreFromMoments(ctx, in, period)
	})
}

// withMoments serves the states before and after a period. Without period.Until, it serves only the first.
func (o *undoOptions) withMoments(bucket string, period undo.Selection, use func(context.Context, cli.PastNode, *transfer.Source) error) error {
	key := accounts.NewKey{API: meta.APIS3, Scopes: []string{meta.S3Read}}
	o.past.ExcludesNextWrite = true
	first, second := *o.past, *o.past
	first.At = formatExactTime(period.Since.Add(-time.Millisecond))
	first.Bucket = bucket

	err := first.WithNode(key, func(ctx context.Context, before cli.PastNode) error {
		if period.Until.IsZero() {
			return use(ctx, before, nil)
		}

		second.At = formatExactTime(period.Until)
		second.Account = before.Account
		err := second.WithNode(key, func(ctx context.Context, after cli.PastNode) error {
			if after.Name == before.Name {
				return exitcode.Attach(exitcode.NotFound, errors.New("the backup has no change between --since and --until: give a later --until, or leave it out"))
			}
			return use(ctx, before, new(after.Source()))
		})
		return explainOutOfReach("until", err)
	})
	return explainOutOfReach("since", err)
}

// explainOutOfReach replaces the message for a time that the backup lacks, because that recommends the flag --at.
func explainOutOfReach(flag string, err error) error {
	var times []string
	for _, t := range backup.NearestMoments(err) {
		times = append(times, formatExactTime(t))
	}
	if times == nil {
		return err
	}

	const form = `%s: the backup has no state at that time; the nearest is %s. A continuous backup needs up to a minute, and "ringbin backup list" shows its ranges`
	return exitcode.Usagef(form, flag, strings.Join(times, " or "))
}

func (o *undoOptions) restoreFromMoments(ctx context.Context, in transfer.UndoOptions, period undo.Selection) error {
	q := undo.Selection{Place: undo.Objects, Bucket: in.Bucket, Prefix: in.Path}
	outcomeOf := func(step undo.Step, dryRun bool) undoOutcome {
		u := newUndoOutcome(dryRun)
		u.Places = []string{describeSelection(q)}
		u.fromBackup = true
		u.add(q, step)
		return u
	}

	bar := o.Progress()
	var restoring *cli.ProgressTask // nil until the plan is confirmed
	in.Restored = func(bytes int64) { restoring.Add(bytes, 0) }
	in.Differs = func(name, how string) {
		cli.Warn(o.Cmd, "%s was restored %s", cli.SanitizeForTerminal(describePlace(q, name)), how)
	}
	in.Confirm = func(plan undo.Step) (bool, error) {
		if o.dryRun || plan.Restored == 0 {
			return false, nil
		}
		if err := o.confirmPlan(outcomeOf(plan, true)); err != nil {
			return false, err
		}
		restoring = bar.NewTask("restoring", plan.Bytes)
		return true, nil
	}

	step, err := transfer.UndoFromBackup(ctx, in)
	bar.Hide()
	switch {
	case err != nil && restoring == nil:
		return err
	case err != nil:
		err = fmt.Errorf("the undo stopped, and may have restored more than it lists; to resume it, %s: %w", o.resumeAdvice(undo.Request{Selection: period}), err)
	case step.Tally == undo.Tally{} && len(step.Skipped) == 0:
		const form = "nothing that %s had at that time has changed: check the name, or give an earlier --since"
		return exitcode.Attach(exitcode.NotFound, fmt.Errorf(form, describeSelection(q)))
	}

	if in.After == nil && slices.ContainsFunc(step.Skipped, undo.Skipped.IsNewer) {
		cli.PrintNotice(o.Cmd, "to undo overwrites too, and keep later work, add --until with the time when the mistake ended")
	}
	if in.After == nil && o.dryRun && step.StayPrivate > 0 {
		cli.PrintNotice(o.Cmd, "to let the backup show which objects were still public, add --until with a time after their deletion")
	}

	result := outcomeOf(step, o.dryRun)
	printErr := cli.PrintResult(o.Cmd, result, result.print)
	return errors.Join(err, printErr, result.skippedError())
}
