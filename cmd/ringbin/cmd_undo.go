package main

import (
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringbin/cmd/ringbin/internal/exitcode"
	"ringbin/node/backup"
	"ringbin/node/service/undo"
	"ringbin/storage/meta"
)

// undoOptions are the flags of "ringbin undo".
type undoOptions struct {
	*clientOptions

	since, until string
	last         bool
	replaceNewer bool
	as           string
	forget       bool
	dryRun       bool
	yes          *bool
	past         *pastSource
}

func undoCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "undo [WHAT]", Short: "List recent deletions and overwrites, or undo them", Args: checkUndoOperands,
		Long: `List what was recently deleted or overwritten. With --last or --since, restore it in place:
the command shows its plan, and asks before it changes anything.

WHAT is a bucket, BUCKET/FOLDER/ or BUCKET/FILE, a file, folder or CID of your uploads, or
the link or ID of a paste or bin. Begin it with s3:// to select only a bucket. Without WHAT,
the command covers your whole account.

With --since, each name gets back what it had at that time. Undo deletes nothing, and skips
the names that were written again after their first change. If it is interrupted, repeat it.

A change can be undone for as long as the server keeps deleted content, which is one day
by default. For older changes to a bucket, the operator adds --from-backup, which restores
the objects that it had at --since. Existing objects count as newer work, except those
that were overwritten up to --until.`,
	}
	o := &undoOptions{clientOptions: addClientFlags(cmd), yes: addYesFlag(cmd)}
	o.past = addFromBackupFlags(o.clientOptions)
	makeBackupOptional(cmd.Flags())
	o.addSecretFlags("with which --from-backup reads encrypted objects")

	f := cmd.Flags()
	f.BoolVar(&o.last, "last", false, "undo the latest change that was not itself an undo")
	f.StringVar(&o.since, "since", "", `undo the changes from this time on, such as 20m or "today 14:03 UTC"`)
	f.StringVar(&o.until, "until", "", "leave out the changes after this time")
	f.BoolVar(&o.replaceNewer, "replace-newer", false, "also restore the names that were written again after the change")
	f.StringVar(&o.as, "as", "", "restore a deleted bucket under this name")
	f.BoolVar(&o.forget, "forget", false, "make the selected changes final instead, so that they cannot be undone")
	f.BoolVar(&o.dryRun, "dry-run", false, "only show the plan")
	f.BoolVar(&o.past.AllowLostSecret, "allow-lost-secret", false, "with --from-backup: continue without the cluster secret of that time, and leave out the objects that need it")
	for _, name := range []string{"last", "since", "until", "replace-newer", "as", "forget", "dry-run"} {
		ignoreEnvironment(f, name)
	}
	cmd.RunE = func(_ *cobra.Command, args []string) error { return o.run(args) }
	return cmd
}

// checkUndoOperands leaves room for the DIR of --from-backup; see [optionalBackup].
func checkUndoOperands(cmd *cobra.Command, args []string) error {
	if flagText(cmd, "from-backup") == nodesTarget {
		return cobra.MaximumNArgs(2)(cmd, args)
	}
	return cobra.MaximumNArgs(1)(cmd, args)
}

func (o *undoOptions) run(args []string) error {
	period, err := o.checkFlags(args)
	if err != nil {
		return err
	}
	if o.cmd.Flags().Changed("from-backup") {
		return o.undoFromBackup(args, period)
	}
	sought, err := undoSelections(args, period)
	if err != nil {
		return err
	}
	c, err := o.accountClient()
	if err != nil {
		return err
	}

	found, err := findChanges(o.cmd.Context(), c, sought)
	if err != nil {
		return err
	}
	found.warnIfIncomplete(o.cmd)
	if !o.selectsChanges() {
		return o.printChanges(found)
	}

	requests, err := o.requestsFor(found)
	if err != nil {
		return err
	}
	if o.forget {
		return o.forgetChanges(c, found, requests)
	}
	return o.undoChanges(c, requests)
}

// selectsChanges reports whether the command acts, instead of listing.
func (o *undoOptions) selectsChanges() bool { return o.last || o.cmd.Flags().Changed("since") }

// undoConflicts are the flags that exclude each other.
var undoConflicts = [][2]string{
	{"last", "since"}, {"forget", "replace-newer"}, {"forget", "as"}, {"last", "from-backup"}, {"as", "from-backup"}, {"forget", "from-backup"},
}

// checkFlags returns a selection that has only the period.
func (o *undoOptions) checkFlags(args []string) (period undo.Selection, err error) {
	given := o.cmd.Flags().Changed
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
	if given("as") && (len(args) == 0 || !meta.IsBucketName(o.as)) {
		return period, exitcode.Usagef("as: expected 3 to 63 lowercase letters, digits, dots and hyphens, and the deleted bucket as WHAT")
	}

	if given("since") {
		if period.Since, _, err = backup.ParseTime(o.since); err != nil {
			return period, exitcode.Usagef("since: %q %v", o.since, err)
		}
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

// undoSelections returns everything that an operand can stand for. The plan shows which of them have changes.
func undoSelections(args []string, period undo.Selection) ([]undo.Selection, error) {
	if len(args) == 0 {
		return []undo.Selection{period}, nil
	}
	what := args[0]
	if what == "" {
		return nil, exitcode.Usagef("WHAT: is empty; leave it out to select your whole account")
	}
	if address, isS3 := strings.CutPrefix(what, "s3://"); isS3 {
		all := bucketSelections(address, period)
		if len(all) == 0 {
			return nil, exitcode.Usagef("WHAT: expected s3://BUCKET or s3://BUCKET/PATH, with the name of a bucket such as photos")
		}
		return all, nil
	}

	if link, err := url.Parse(what); err == nil && (link.Scheme == "http" || link.Scheme == "https") {
		id, _, _ := strings.Cut(path.Base(strings.TrimSuffix(link.Path, "/latest")), ".")
		return itemSelections(id, period, undo.Uploads, undo.Pastes, undo.Notes, undo.Bins), nil
	}

	uploads := period
	uploads.Place = undo.Uploads
	all := append(bucketSelections(what, period), fileOrFolder(uploads, uploadName(what))...)
	if !strings.Contains(what, "/") {
		all = append(all, itemSelections(what, period, undo.Pastes, undo.Notes, undo.Bins)...)
	}
	return all, nil
}

// uploadName removes what a shell's completion puts before a name. A dot stands for all files.
func uploadName(what string) string {
	if what == "." {
		return ""
	}
	return strings.TrimPrefix(what, "./")
}

func bucketSelections(address string, q undo.Selection) []undo.Selection {
	bucket, name, _ := strings.Cut(address, "/")
	if !meta.IsBucketName(bucket) {
		return nil
	}

	var deleted []undo.Selection
	if name == "" {
		deleted = itemSelections(bucket, q, undo.Buckets)
	}
	q.Place, q.Bucket = undo.Objects, bucket
	return append(deleted, fileOrFolder(q, name)...)
}

// fileOrFolder narrows a selection to a file, unless the name ends with a slash, and to a folder. See [isFolderOfFile].
func fileOrFolder(q undo.Selection, name string) []undo.Selection {
	file, folder := q, q
	if name == "" || strings.HasSuffix(name, "/") {
		folder.Prefix = name
		return []undo.Selection{folder}
	}
	file.Name, folder.Prefix = name, name+"/"
	return []undo.Selection{file, folder}
}

// isFolderOfFile reports whether q selects the folder that has the name of a file. The user then means the file, if it has changes.
func isFolderOfFile(q, file undo.Selection) bool {
	return q.Place == file.Place && q.Bucket == file.Bucket && file.Name != "" && q.Prefix == file.Name+"/"
}

func itemSelections(id string, q undo.Selection, places ...undo.Place) (all []undo.Selection) {
	for _, place := range places {
		q.Place, q.Name = place, id
		all = append(all, q)
	}
	return all
}

// requestsFor returns the requests that undo the changes which were found.
func (o *undoOptions) requestsFor(found foundChanges) (all []undo.Request, err error) {
	selections := found.places
	if o.last {
		selections = []undo.Selection{found.latest().Selection}
	}
	if len(selections) == 0 || selections[0].Place == undo.Everywhere {
		return nil, found.nothingToUndoError()
	}

	isBucket := func(q undo.Selection) bool { return q.Place == undo.Buckets }
	if o.as != "" {
		// What happened in the bucket that has the name now is not part of the mistake.
		selections = slices.DeleteFunc(selections, func(q undo.Selection) bool { return !isBucket(q) })
	}
	if len(selections) == 0 {
		return nil, exitcode.Usagef("as: applies only to a deleted bucket, and the selected changes include none")
	}
	for _, q := range selections {
		all = append(all, undo.Request{Selection: q, ReplaceNewer: o.replaceNewer, As: o.as})
	}
	return all, nil
}
