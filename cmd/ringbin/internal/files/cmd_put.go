package files

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/api/web/naming"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/cmd/ringbin/internal/inflight"
	"ringbin/cmd/ringbin/internal/oldnodes"
	"ringbin/cmd/ringbin/internal/option"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// stored is the API's answer to an upload.
type stored struct {
	File string `json:"file,omitempty"`

	client.Uploaded

	URL string `json:"url"` // of the content, on the node that accepted the upload

	renews  bool // it took the name of other content, and is renewed
	warning string
}

// monthDays is the unit of an upload's retention.
const monthDays = 30

// retentionDaysMax is the longest retention that nodes accept: the last whole month within 100 years.
const retentionDaysMax = 100 * yearDays / monthDays * monthDays

// yearDays is the length of the unit y in --days.
const yearDays = 365

// PutCommand returns the command "put".
func PutCommand() *cobra.Command {
	var days int
	var name string
	cmd := &cobra.Command{
		Use:   "put FILE|FOLDER...",
		Short: "Upload files and folders, and print their CIDs; - is standard input",
		Args:  cobra.MinimumNArgs(1),
		Long: `Upload files and folders, and print their CIDs. This command does not upload to buckets;
for that, use an S3 client such as aws, mc or rclone.

Each file is stored under the path that you typed, or under its last component if the
path starts with / or "..". Only your account sees these names. Permissions and
timestamps are not preserved, and symbolic links inside a folder are skipped.

Content that your account already has is not sent again. A file of 16 MiB or more
continues where it broke off, also when you repeat the command.

If an operand is missing or unreadable, nothing is uploaded. If a file inside a folder
cannot be read, or an upload fails, the command continues with the other files.

Pipes and standard input (-) are first copied to $TMPDIR, so that the upload can be
retried. On a terminal, the command also prints each file's URL, or a folder's total.`,
	}

	o := cli.AddClientFlags(cmd)
	parallel := addParallelFlag(cmd)
	option.DaysVar(cmd.Flags(), &days, "days", 0,
		"retention, such as 90, 6mo or 1y, rounded up to a multiple of 30 days; default: 30, or about 100 years if the cluster has no billing")
	cmd.Flags().BoolP("recursive", "r", false, "has no effect, because folders are always uploaded recursively")
	cli.IgnoreEnvironment(cmd.Flags(), "recursive")
	cmd.Flags().StringVar(&name, "name", "", "name under which to store the file, the folder or standard input")
	cli.IgnoreEnvironment(cmd.Flags(), "name")

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		hasDays := cmd.Flags().Changed("days")
		if err := checkRetentionDays(days); hasDays && err != nil {
			return err
		}
		switch {
		case name != "" && len(args) > 1:
			return exitcode.Usagef("name: applies to a single file or folder, but %d were given", len(args))
		case name != "" && !meta.ValidFilename(name):
			return exitcode.Usagef("name: %w", errBadName)
		}

		c, err := o.AccountClient()
		if err != nil {
			return explainS3Address(args[len(args)-1], err)
		}

		found, err := findFiles(cmd, args, name)
		if err != nil {
			return err
		}
		if err := found.markClashingFilesFailed(cmd.Context(), c); err != nil {
			return err
		}

		kept := uploadRetention{days: roundUpToMonths(cmd, days)}
		if !hasDays {
			if kept, err = fetchDefaultRetention(cmd.Context(), c); err != nil {
				return err
			}
		}

		u := &uploader{cmd: cmd, retention: kept, progress: o.Progress(), listed: found.listed}
		u.window, u.link = inflight.New(1, *parallel), inflight.New(1, *parallel)
		u.sending = u.progress.NewTask(found.label(), found.bytes)
		uploads := batch[localFile, stored]{
			cmd:      cmd,
			progress: u.progress,
			window:   u.window,
			work:     u.put,
			done:     u.reportUploaded,
		}
		err = uploads.run(c, found.files)
		u.printSummary(found.folders)
		return err
	}
	return cmd
}

// uploadRetention is for how long a command's uploads are kept.
type uploadRetention struct {
	days       int
	onlyIfFree bool // the user did not choose the period, so an upload fails if a price was set in the meantime
}

// fetchDefaultRetention returns the shortest period if uploads have a price, and otherwise the longest.
func fetchDefaultRetention(ctx context.Context, c *client.Client) (uploadRetention, error) {
	const smallestPaidSize = storage.InlineMax + 1
	cents, err := c.Price(ctx, smallestPaidSize, monthDays)
	if err != nil {
		return uploadRetention{}, err
	}
	if cents > 0 {
		return uploadRetention{days: monthDays}, nil
	}
	return uploadRetention{days: retentionDaysMax, onlyIfFree: true}, nil
}

func checkRetentionDays(days int) error {
	switch {
	case days < 1:
		return exitcode.Usagef("days: must be at least 1, not %d", days)
	case days > retentionDaysMax:
		return exitcode.Usagef("days: %d is more than the maximum retention of %d days (just under 100 years)", days, retentionDaysMax)
	}
	return nil
}

// roundUpToMonths returns the retention that --days pays for, and says so if it differs.
func roundUpToMonths(cmd *cobra.Command, days int) int {
	rounded := (days + monthDays - 1) / monthDays * monthDays
	if rounded != days {
		cli.PrintNotice(cmd, "--days %d is rounded up to %d, because retention is a multiple of %d days", days, rounded, monthDays)
	}

	if typed := option.TypedSpan(cmd.Flags().Lookup("days")); typed.Years > 0 && typed.Seconds == 0 {
		months := 12*typed.Years + typed.Months
		cli.PrintNotice(cmd, "warning: this pays for %d months, because a year has 365 days (360 in ringbin 1.0.0); to pay for %d, pass --days %dmo",
			rounded/monthDays, months, months)
	}
	return rounded
}

// uploader uploads the files of one command.
type uploader struct {
	cmd       *cobra.Command
	retention uploadRetention
	progress  *cli.Progress
	sending   *cli.ProgressTask
	listed    listedContent
	// window admits files, and link those that must be sent. Reused files are quick however slow the link is.
	window, link *inflight.Window

	files, renamed int // uploads: all; those that took a name in use
	renewing       int // those that took a name in use, and are renewed
	bytes, cents   int64
	expires        time.Time // the earliest expiry of the others; zero: there are none
}

// put uploads a file.
func (u *uploader) put(c *client.Client, f localFile) (stored, error) {
	if f.err != nil {
		return stored{}, f.err
	}

	in, err := f.read(u.cmd, u.progress)
	if err != nil {
		return stored{}, err
	}
	defer in.removeTempFile()
	u.sending.Add(0, in.cid.Size()-f.size)

	s := stored{File: f.path}
	err = u.window.Measure(in.cid.Size(), func() (err error) {
		s.Uploaded, err = u.reuseOrSend(c, f, in)
		return err
	})
	if err != nil {
		return stored{}, u.explainFailure(err, in)
	}

	s.URL = c.URL() + "/" + in.cid.String() + linkExtension(f.name)
	if s.CID != in.cid.String() {
		return stored{}, exitcode.Attach(exitcode.Corrupt, fmt.Errorf("the server stored %s, the file is %s", s.CID, in.cid))
	}
	if s.Filename != f.name {
		return stored{}, fmt.Errorf("it was stored as %s, but without its name. %s", s.CID, oldnodes.Advice(c.URL()))
	}

	if s.Former != "" {
		s.renews, s.warning = checkRenewalMoved(u.cmd.Context(), c, s)
	}
	return s, nil
}

// reuseOrSend stores the content of a file, and sends it only if the account does not have it.
func (u *uploader) reuseOrSend(c *client.Client, f localFile, in *input) (result client.Uploaded, err error) {
	ctx, size := u.cmd.Context(), in.cid.Size()
	sent := &attempt{task: u.sending}
	upload := client.Upload{CID: in.cid, Days: u.retention.days, Filename: f.name, Progress: sent.setProgress}
	if u.retention.onlyIfFree {
		upload.MaxCostCents = new(int64(0))
	}

	if u.listed.isWorthReusing(f, in.cid) {
		result, reused, err := c.Reuse(ctx, upload)
		if reused {
			sent.setProgress(size)
		}
		if reused || err != nil {
			return result, err
		}
	}

	file, err := os.Open(in.path)
	if err != nil {
		return result, err
	}
	defer func() { _ = file.Close() }() // it was only read
	upload.Content = file

	release, err := u.link.Acquire(ctx, size)
	if err != nil {
		return result, err
	}
	defer release()
	err = u.link.Measure(size, func() (err error) {
		result, err = c.Send(ctx, upload)
		return err
	})
	return result, err
}

func (u *uploader) explainFailure(err error, in *input) error {
	e, responded := errors.AsType[*client.Error](err)
	switch {
	case !responded || e.Code() != errcode.MaxCostExceeded:
		return explainSendError(u.cmd, err, in)
	case u.retention.onlyIfFree:
		return fmt.Errorf("the operator has just turned billing on, so choose a period with --days and repeat the command: %w", err)
	}
	return fmt.Errorf("the price has risen during the upload, so nothing was charged. Repeat the command to pay the new price: %w", err)
}

// listedContent is what the listing before an upload has shown of the account's content.
type listedContent struct {
	cids                      map[string]bool
	hasFolders, hasOtherFiles bool // it covers the names of the files inside folders; those of the other files
}

// unlistedReuseFrom is the smallest size for which a request is spent on the mere chance that a file is unchanged.
const unlistedReuseFrom = 4 << 10

// isWorthReusing reports whether to ask the cluster for a file's content before it is sent. Asking for every small file
// would double the requests of a new folder.
func (l listedContent) isWorthReusing(f localFile, cid storage.CID) bool {
	isCovered := l.hasOtherFiles || l.hasFolders && f.inFolder
	switch {
	case cid.Inline():
		return false
	case l.cids[cid.String()]:
		return true
	case isCovered:
		return cid.Size() >= client.ReuseFrom
	}
	return cid.Size() >= unlistedReuseFrom
}

// checkRenewalMoved reports whether an upload that took the name of other content is renewed. It returns a warning if
// only that other content is, which happens during a rolling upgrade, on a node of 1.4.0.
func checkRenewalMoved(ctx context.Context, c *client.Client, s stored) (renews bool, warning string) {
	const unknown = `could not read whether the file is renewed: check with "ringbin ls --by-expiry"`
	own, err := fetchRenewalDays(ctx, c, s.CID)
	if err != nil {
		return false, unknown
	}
	if own > 0 {
		return true, ""
	}

	former, err := fetchRenewalDays(ctx, c, s.Former)
	if err != nil {
		return false, unknown
	}
	if former == 0 {
		return false, ""
	}
	return false, fmt.Sprintf("the node runs a version before 2.0.0, which left the renewal with the previous content. To move it, run:\n"+
		"  ringbin extend --renew on --days %d %s\n  ringbin extend --renew off %s", former, s.CID, s.Former)
}

// reportUploaded adds an uploaded file to the totals and prints its CID. For a file in a folder it also prints the
// name.
func (u *uploader) reportUploaded(f localFile, s stored) (err error) {
	u.files++
	u.bytes += s.Size
	u.cents += s.CostCents
	if s.renews {
		u.renewing++
	} else if u.expires.IsZero() || s.Expiration.Before(u.expires) {
		u.expires = s.Expiration
	}
	if s.Former != "" {
		u.renamed++
	}

	if s.warning != "" {
		u.progress.PrintAbove(func() {
			for line := range strings.SplitSeq("warning: "+f.name+": "+s.warning, "\n") {
				cli.Warn(u.cmd, "%s", cli.SanitizeForTerminal(line))
			}
		})
	}

	terminal := cli.IsTerminal(u.cmd.OutOrStdout())
	write := func() {
		err = cli.PrintResult(u.cmd, s, func(w io.Writer) {
			switch {
			case f.inFolder:
				_, _ = fmt.Fprintf(w, "%s  %s\n", s.CID, cli.SanitizeForTerminal(f.name))
			case terminal:
				_, _ = fmt.Fprintf(w, "%s\n%s\n", s.CID, s.URL)
			default:
				_, _ = fmt.Fprintln(w, s.CID)
			}
		})
	}
	switch {
	case !terminal:
		write()
	case !f.inFolder || cli.WantsJSON(u.cmd):
		u.progress.PrintAbove(write)
	}
	return err
}

// printSummary prints the totals and the expiry of the uploads.
func (u *uploader) printSummary(folders bool) {
	if folders && u.files > 0 {
		cli.PrintNotice(u.cmd, "stored %s, %s, for %s", formatFileCount(u.files), humanize.IBytes(uint64(u.bytes)), cli.FormatDollars(u.cents))
	}
	if u.renewing > 0 {
		cli.PrintNotice(u.cmd, "renewal stays on for %s whose content has changed", formatFileCount(u.renewing))
	}
	if u.files > u.renewing {
		cli.PrintNotice(u.cmd, "expires on %s (see --days); anyone who knows a CID can read its content", u.expires.Format(time.DateOnly))
	}
	if u.renamed > 0 {
		cli.PrintNotice(u.cmd, "%s took the name of other content, which stays stored until it expires: \"ringbin ls\" shows its CID", formatFileCount(u.renamed))
	}
}

// sendWithBody sends a request with the input `in` as its body. If the file has grown since it was
// hashed, as a log may, only the hashed part is sent.
func sendWithBody(cmd *cobra.Command, c *client.Client, in *input, r client.Request, t *cli.ProgressTask) (*http.Response, error) {
	sent := &attempt{task: t}
	r.Body = func() (io.ReadCloser, int64, error) {
		f, err := os.Open(in.path)
		if err != nil {
			return nil, 0, err
		}
		sent.resetProgress()

		body := struct {
			io.Reader
			io.Closer
		}{
			Reader: io.TeeReader(io.LimitReader(f, in.cid.Size()), sent),
			Closer: f,
		}
		return body, in.cid.Size(), nil
	}

	resp, err := c.Do(cmd.Context(), r)
	return resp, explainSendError(cmd, err, in)
}

// explainSendError adds advice to the error of a request that sent an input.
func explainSendError(cmd *cobra.Command, err error, in *input) error {
	e, responded := errors.AsType[*client.Error](err)
	switch {
	case errors.Is(err, client.ErrChanged), responded && e.Code() == errcode.HashMismatch:
		err = fmt.Errorf("%w. To upload what is there now: cat FILE | ringbin %s -", err, cmd.Name())
	case responded && e.Status == http.StatusRequestEntityTooLarge:
		err = exitcode.Attach(exitcode.Refused, explainTooLarge(e, in.cid.Size()))
	}
	return err
}

// explainTooLarge explains a response with the status 413.
func explainTooLarge(e *client.Error, size int64) error {
	if limit, ok := e.Detail("max_bytes").(float64); ok {
		return fmt.Errorf("the file is %s, but this cluster accepts at most %s (413): split it, or ask the operator to raise max_upload_bytes",
			humanize.IBytes(uint64(size)), humanize.IBytes(uint64(limit)))
	}
	if e.Foreign() {
		return fmt.Errorf("a proxy in front of the node refuses %s (413): ask its operator to raise the limit (client_max_body_size in nginx)",
			humanize.IBytes(uint64(size)))
	}
	return e
}

var plainExtension = regexp.MustCompile(`^\.[A-Za-z0-9]{1,16}$`)

// linkExtension returns the extension for the link to a file, with the dot, or "" if nodes would reject it in a URL such
// as /CID.ext. Nodes derive the Content-Type from it. Download tools name the file after the link, so it keeps both parts
// of ".tar.gz".
func linkExtension(name string) string {
	if both := naming.Extension(name); naming.IsCompressedTar(both) {
		return "." + both
	}
	if ext := filepath.Ext(name); plainExtension.MatchString(ext) {
		return ext
	}
	return ""
}
