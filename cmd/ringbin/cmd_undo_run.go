package main

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"

	"ringbin/api/client"
	"ringbin/node/service/undo"
)

// undoOutcome is the plan or the result of "ringbin undo".
type undoOutcome struct {
	undo.Tally

	DryRun  bool           `json:"dry_run"`
	Places  []string       `json:"places"`
	Skipped []undo.Skipped `json:"skipped"`

	ReplacedNames undo.Examples `json:"replaced_names,omitempty"`
	Restrictions  []string      `json:"restrictions,omitempty"`

	fromBackup bool // undo may be off, so what it replaces may be gone
}

// stepCopyBytes is what a node may have to copy in one step: a blob of the default maximum size, if it is erasure-coded.
const stepCopyBytes = 5 << 30

// skippedInPlan is how many skipped names a question shows. The result has all of them.
const skippedInPlan = 10

func (o *undoOptions) undoChanges(c *client.Client, requests []undo.Request) error {
	plan, err := o.runSteps(c, requests, nil)
	if err != nil {
		return err
	}
	hasWork := plan.Restored+plan.Buckets > 0
	if o.dryRun || !hasWork {
		plan.DryRun = o.dryRun
		return errors.Join(printResult(o.cmd, plan, plan.print), plan.skippedError())
	}

	if err := o.confirmPlan(plan); err != nil {
		return err
	}

	bar := o.progress()
	restoring := bar.newTask("restoring", plan.Bytes)
	result, err := o.runSteps(c, requests, restoring)
	bar.hide()
	if err != nil {
		err = fmt.Errorf("the undo stopped, and may have restored more than it lists; to resume it, %s: %w", o.resumeAdvice(requests[0]), err)
	}
	return errors.Join(err, printResult(o.cmd, result, result.print), result.skippedError())
}

func (o *undoOptions) confirmPlan(plan undoOutcome) error {
	silent := isFlagTrue(o.cmd, "quiet") || wantsJSON(o.cmd)
	if !silent || !*o.yes {
		plan.printPlan(o.cmd.ErrOrStderr())
	}
	return confirm(o.cmd, *o.yes, "Restore?", "nothing was restored")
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

// runSteps sends the requests and their continuations. Without a task, it only plans.
func (o *undoOptions) runSteps(c *client.Client, requests []undo.Request, restoring *task) (undoOutcome, error) {
	total := undoOutcome{DryRun: restoring == nil, Skipped: []undo.Skipped{}}
	for _, first := range requests {
		total.Places = append(total.Places, describeSelection(first.Selection))
		first.DryRun = total.DryRun
		for next := &first; next != nil; {
			var step undo.Step
			if err := c.CallCopying(o.cmd.Context(), "/api/undo", stepCopyBytes, next, &step); err != nil {
				return total, adviseOtherName(err)
			}
			total.add(next.Selection, step)
			if restoring != nil {
				restoring.addProgress(step.Bytes, 0)
			}
			next = step.Next
		}
	}
	return total, nil
}

func adviseOtherName(err error) error {
	if e, ok := errors.AsType[*client.Error](err); ok && e.Detail("reason") == undo.CodeNameTaken {
		return fmt.Errorf("%w: add --as NAME", err)
	}
	return err
}

func (u *undoOutcome) add(q undo.Selection, step undo.Step) {
	u.Add(step.Tally)
	u.Restrictions = append(u.Restrictions, step.Restrictions...)
	for _, name := range step.ReplacedNames {
		u.ReplacedNames.Add(describePlace(q, name))
	}
	for _, s := range step.Skipped {
		s.Name = describePlace(q, s.Name)
		u.Skipped = append(u.Skipped, s)
	}
}

func (u *undoOutcome) printPlan(w io.Writer) {
	printFields(w, append([][2]string{{"undo in", sanitizeForTerminal(strings.Join(u.Places, ", "))}}, u.fields()...))
	u.printReplaced(w)
	printSkipped(w, u.Skipped[:min(len(u.Skipped), skippedInPlan)])
}

func (u *undoOutcome) print(w io.Writer) {
	printFields(w, u.fields())
	if u.DryRun {
		u.printReplaced(w)
	}
	printSkipped(w, u.Skipped)
}

func (u *undoOutcome) printReplaced(w io.Writer) {
	for _, name := range u.ReplacedNames {
		_, _ = fmt.Fprintln(w, "replaces", sanitizeForTerminal(name))
	}
	if more := u.Replaced - int64(len(u.ReplacedNames)); more > 0 {
		_, _ = fmt.Fprintln(w, "replaces", humanize.Comma(more), "more")
	}
}

func (u *undoOutcome) fields() (fields [][2]string) {
	add := func(label string, n int64, text string) {
		if n > 0 {
			fields = append(fields, [2]string{label, humanize.Comma(n) + text})
		}
	}
	restored, replaced := "restored", "replaced"
	if u.DryRun {
		restored, replaced = "to restore", "to replace"
	}

	size := ""
	if u.Bytes > 0 {
		size = " (" + formatBytes(u.Bytes) + ")"
	}
	count := humanize.Comma(u.Restored)
	if u.DryRun && u.Buckets > 0 { // the plan of a deleted bucket counts deletions, and a name can have several
		count = "up to " + count
	}
	fields = append(fields, [2]string{restored, count + size})
	if unknown := u.DeniesUnknown(); unknown > 0 {
		add("deleted buckets", u.Buckets, "; a bucket returns private, and without members or rules")
		add("Deny statements unknown", unknown, `; a bucket that was deleted below cluster level 8 returns without its policy. `+
			`Your keys regain what it denied them, until you set it again with "ringbin bucket policy"`)
	} else {
		add("deleted buckets", u.Buckets, "; a bucket returns private, and without members, Allow statements or rules")
	}
	for _, restriction := range u.Restrictions {
		fields = append(fields, [2]string{"bucket keeps", sanitizeForTerminal(restriction)})
	}
	if u.fromBackup {
		add(replaced, u.Replaced, "")
	} else {
		add(replaced, u.Replaced, "; this can be undone too")
	}
	add("without public ACL", u.WerePublic, "; access does not return with the data")
	add("kept private", u.StayPrivate, "; they are not known to have been public, or a later object of the same name was private")
	add("without renewal", u.WithoutRenewal, `; to renew them, choose that again with "ringbin extend"`)
	add("already as before", u.Unchanged, "")
	add("skipped", int64(len(u.Skipped)), "")
	return fields
}

func printSkipped(w io.Writer, all []undo.Skipped) {
	for _, s := range all {
		_, _ = fmt.Fprintf(w, "skipped %s: %s\n", sanitizeForTerminal(s.Name), sanitizeForTerminal(s.Text))
	}
}

// skippedError makes a command fail that could not do all that it was asked.
func (u *undoOutcome) skippedError() error {
	if len(u.Skipped) == 0 || u.DryRun {
		return nil
	}
	text := english.Plural(len(u.Skipped), "name was", "names were") + " not restored"
	if slices.ContainsFunc(u.Skipped, undo.Skipped.IsNewer) {
		text += ". To replace what was written after the change, add --replace-newer"
	}
	return errors.New(text)
}

func (o *undoOptions) forgetChanges(c *client.Client, found foundChanges, requests []undo.Request) error {
	if o.last {
		found.Changes.Changes, found.More = []undo.Change{found.latest()}, false
	}
	if o.dryRun {
		return printResult(o.cmd, found.Changes, func(w io.Writer) { printChangeTable(w, found.Changes.Changes) })
	}
	if !*o.yes {
		printChangeTable(o.cmd.ErrOrStderr(), found.Changes.Changes)
	}
	question := "Make these changes final?"
	if found.More {
		question = "Make these changes and the older ones in the period final?"
	}
	if err := confirm(o.cmd, *o.yes, question, "nothing was forgotten"); err != nil {
		return err
	}

	type result struct {
		Forgotten int64 `json:"forgotten"`
	}
	var total result
	for _, r := range requests {
		var done result
		if err := c.Call(o.cmd.Context(), http.MethodPost, "/api/undo/forget", r.Selection, &done); err != nil {
			return err
		}
		total.Forgotten += done.Forgotten
	}
	return printResult(o.cmd, total, func(w io.Writer) { _, _ = fmt.Fprintln(w, "forgotten:", humanize.Comma(total.Forgotten)) })
}
