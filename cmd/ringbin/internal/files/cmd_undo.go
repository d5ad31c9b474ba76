package files

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/backup"
	"ringbin/node/service/undo"
	"ringbin/storage/meta"
)

// undoOptions are the flags of "ringbin undo".
type undoOptions struct {
	*cli.ClientOptions

	since, until string
	last         bool
	replaceNewer bool
	as           string
	forget       bool
	dryRun       bool
	yes          *bool
	past         *cli.PastSource
}

// UndoCommand returns the command "undo".
func UndoCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "undo [WHAT...]",
		Short: "List recent deletions and overwrites, or undo them",
		Args:  checkUndoOperands,
		Long: `List what was recently deleted or overwritten. With --last or --since, restore it in place:
the command shows its plan, and asks before it changes anything.

WHAT is a bucket, BUCKET/FOLDER/ or BUCKET/FILE, also as a URL or with an rclone remote; a
file, folder, CID or link of your uploads; or the link or ID of a paste or bin. Begin it with
s3:// to select only a bucket. Give several names to restore only those. Without WHAT, the
command covers your whole account. For a single file, the list shows each of its states.

With --since, each name gets back what it had at that time. Undo deletes nothing, and skips
the names that were written again after their first change. If it is interrupted, repeat it.

A change can be undone for as long as the server keeps deleted content, which is one day
by default. For older changes to a bucket, the operator adds --from-backup, which restores
the objects that it had at --since. Existing objects count as newer work, except those
that were overwritten up to --until.`,
	}

	o := &undoOptions{ClientOptions: cli.AddClientFlags(cmd), yes: cli.AddYesFlag(cmd)}
	o.past = cli.AddFromBackupFlags(o.ClientOptions)
	cli.MakeBackupOptional(cmd.Flags())
	o.AddSecretFlags("with which --from-backup reads encrypted objects")

	f := cmd.Flags()
	f.BoolVar(&o.last, "last", false, "undo the latest change of each WHAT that was not itself an undo")
	f.StringVar(&o.since, "since", "", `undo the changes from this time on, such as 20m or "today 14:03 UTC"`)
	f.StringVar(&o.until, "until", "", "leave out the changes after this time")
	f.BoolVar(&o.replaceNewer, "replace-newer", false, "also restore the names that were written again after the change")
	f.StringVar(&o.as, "as", "", "restore a deleted bucket under this name")
	f.BoolVar(&o.forget, "forget", false, "make the selected changes final instead, so that they cannot be undone")
	f.BoolVar(&o.dryRun, "dry-run", false, "only show the plan")
	f.BoolVar(&o.past.AllowLostSecret, "allow-lost-secret", false, "with --from-backup: continue without the cluster secret of that time, and leave out the objects that need it")
	for _, name := range []string{"last", "since", "until", "replace-newer", "as", "forget", "dry-run"} {
		cli.IgnoreEnvironment(f, name)
	}

	cmd.RunE = func(_ *cobra.Command, args []string) error { return o.run(args) }
	return cmd
}

// checkUndoOperands leaves room for the DIR of --from-backup; see [cli.MakeBackupOptional].
func checkUndoOperands(cmd *cobra.Command, args []string) error {
	if cli.FlagText(cmd, "from-backup") == cli.NodeBackupTarget {
		return cobra.MaximumNArgs(2)(cmd, args)
	}
	return nil
}

func (o *undoOptions) run(args []string) error {
	period, err := o.checkFlags(args)
	if err != nil {
		return err
	}
	if o.Cmd.Flags().Changed("from-backup") {
		return o.undoFromBackup(args, period)
	}
	if len(args) == 0 {
		return o.runFor([]undoOperand{{sought: []undo.Selection{period}}})
	}

	operands := make([]undoOperand, len(args))
	for i, what := range args {
		operands[i].text = what
		if operands[i].sought, err = undoSelections(what, o.URLs, period); err != nil {
			return err
		}
	}
	return o.runFor(operands)
}

// undoOperand is a WHAT with all that it can stand for.
type undoOperand struct {
	text   string // "": the whole account
	sought []undo.Selection
}

// runFor does nothing unless each operand has a change to act on.
func (o *undoOptions) runFor(operands []undoOperand) error {
	c, err := o.AccountClient()
	if err != nil {
		return err
	}

	all := newFoundChanges()
	var requests []undo.Request
	for _, what := range operands {
		found, err := findChanges(o.Cmd.Context(), c, what.sought)
		if err != nil {
			return err
		}
		if o.last {
			found.keepLatest()
		}

		isAbsent := len(found.Changes.Changes) == 0
		switch {
		case isAbsent && o.selectsChanges():
			found.warnIfIncomplete(o.Cmd)
			return exitcode.Attach(exitcode.NotFound, errors.New("found no such change"+o.explainAbsence(c, what, found)))
		case isAbsent:
			cli.PrintNotice(o.Cmd, "no recent changes%s", o.explainAbsence(c, what, found))
		case o.selectsChanges():
			if requests, err = o.addRequests(requests, found.places); err != nil {
				return err
			}
		}
		all.merge(found)
	}

	all.warnIfIncomplete(o.Cmd)
	if !o.selectsChanges() {
		return o.printChanges(all)
	}

	for i := range requests {
		if requests[i].Until.IsZero() { // so that the answer to a question covers no later change
			requests[i].Until = all.Changes.Changes[0].Until
		}
	}
	if o.forget {
		return o.forgetChanges(c, all, requests)
	}
	return o.undoChanges(c, requests)
}

// selectsChanges reports whether the command acts, instead of listing.
func (o *undoOptions) selectsChanges() bool { return o.last || o.Cmd.Flags().Changed("since") }

// undoConflicts are the flags that exclude each other.
var undoConflicts = [][2]string{
	{"last", "since"},
	{"forget", "replace-newer"},
	{"forget", "as"},
	{"last", "from-backup"},
	{"as", "from-backup"},
	{"forget", "from-backup"},
}

// checkFlags returns a selection that has only the period.
func (o *undoOptions) checkFlags(args []string) (period undo.Selection, err error) {
	given := o.Cmd.Flags().Changed
	for _, pair := range undoConflicts {
		if given(pair[0]) && given(pair[1]) {
			return period, exitcode.Usagef("%s: cannot be combined with --%s", pair[0], pair[1])
		}
	}
	for _, name := range []string{"replace-newer", "as", "forget", "dry-run"} {
		if given(name) && !o.selectsChanges() {
			return period, exitcode.Usagef("%s: needs --last or --since", name)
		}
	}
	if given("allow-lost-secret") && !given("from-backup") {
		return period, exitcode.Usagef("allow-lost-secret: needs --from-backup")
	}
	if given("as") && (len(args) != 1 || !meta.IsBucketName(o.as)) {
		return period, exitcode.Usagef("as: expected 3 to 63 lowercase letters, digits, dots and hyphens, and the deleted bucket as WHAT")
	}

	if given("since") {
		if period.Since, _, err = backup.ParseTime(o.since); err != nil {
			return period, exitcode.Usagef("since: %q %v", o.since, err)
		}
		period.Since = period.Since.Truncate(time.Millisecond) // as are the times of changes
	}
	if given("until") {
		until, precision, err := backup.ParseTime(o.until)
		if err != nil {
			return period, exitcode.Usagef("until: %q %v", o.until, err)
		}
		period.Until = until.Add(precision - time.Millisecond)
	}
	if given("until") && period.Until.Before(period.Since) {
		return period, exitcode.Usagef("until: %q is before --since", o.until)
	}
	return period, nil
}

// addRequests adds the requests that undo the selections, so that no name is planned twice for the same period.
func (o *undoOptions) addRequests(all []undo.Request, selections []undo.Selection) ([]undo.Request, error) {
	if o.as != "" {
		// What happened in the bucket that has the name now is not part of the mistake.
		selections = slices.DeleteFunc(slices.Clone(selections), func(q undo.Selection) bool { return q.Place != undo.Buckets })
	}
	if len(selections) == 0 {
		return nil, exitcode.Usagef("as: applies only to a deleted bucket, and the selected changes include none")
	}

	for _, q := range selections {
		if slices.ContainsFunc(all, func(r undo.Request) bool { return covers(r.Selection, q) }) {
			continue
		}
		all = slices.DeleteFunc(all, func(r undo.Request) bool { return covers(q, r.Selection) })
		all = append(all, undo.Request{Selection: q, ReplaceNewer: o.replaceNewer, As: o.as})
	}
	return all, nil
}

// covers reports whether a selection has all the records of another.
func covers(wide, narrow undo.Selection) bool {
	samePlace := wide.Place == narrow.Place && wide.Bucket == narrow.Bucket
	samePeriod := wide.Since.Equal(narrow.Since) && wide.Until.Equal(narrow.Until) && wide.By == narrow.By
	if wide.Name != "" {
		return samePlace && samePeriod && wide.Name == narrow.Name
	}
	return samePlace && samePeriod && strings.HasPrefix(narrow.Prefix+narrow.Name, wide.Prefix)
}
