package files

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"ringbin/api/web/fields"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/cmd/ringbin/internal/option"
)

// The values of --renew.
const (
	renewOn  = "on"
	renewOff = "off"
)

// extendOptions are the flags of "ringbin extend".
type extendOptions struct {
	*cli.ClientOptions

	days     int
	renew    string
	before   string
	dryRun   bool
	yes      *bool
	parallel *int
}

// ExtendCommand returns the command "extend".
func ExtendCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "extend WHAT...",
		Short: "Keep files and folders longer, or renew them automatically",
		Args:  cobra.MinimumNArgs(1),
		Long: `Add days to the expiry of your uploads. The command shows the price and your balance, and
asks before it charges. It charges nothing if an operand is wrong or the balance does not
cover the total, and never charges more than it has shown.

WHAT is a CID, the URL of an upload, or a file or folder name as listed by "ringbin ls".
A dot selects all files that have a name. Identical files are one upload, which is charged
once. Files that have just expired are included while the cluster still has them.

Each run adds more days. If a run stops early, it prints the value of --expires-before
that selects the remaining files. Use only the value that was printed last, and only once.

With --renew on, the command extends nothing itself. Instead, the cluster extends each
upload by --days from your balance, one day before every expiry and at that day's price.`,
	}

	o := &extendOptions{
		ClientOptions: cli.AddClientFlags(cmd),
		yes:           cli.AddYesFlag(cmd),
		parallel:      addParallelFlag(cmd),
	}
	cmd.ValidArgsFunction = o.RemoteCompletion(o.AccountClient, true, completeContentNames)

	f := cmd.Flags()
	option.DaysVar(f, &o.days, "days", monthDays, "time to add, such as 90 or 12mo; rounded up to a multiple of 30 days")
	f.StringVar(&o.renew, "renew", "", "turn automatic renewal from the balance on or off, instead of extending now")
	f.StringVar(&o.before, "expires-before", "", "select only the uploads that expire before this date (UTC) or RFC 3339 time")
	f.BoolVar(&o.dryRun, "dry-run", false, "only list the uploads and their price, and check the balance")
	f.BoolP("recursive", "r", false, "has no effect, because folders are always extended recursively")
	for _, name := range []string{"days", "renew", "expires-before", "dry-run", "recursive"} {
		cli.IgnoreEnvironment(f, name)
	}

	cmd.RunE = func(_ *cobra.Command, args []string) error { return o.run(args) }
	return cmd
}

// checkFlags returns the time of --expires-before, which is zero without that flag.
func (o *extendOptions) checkFlags() (before time.Time, err error) {
	given := o.Cmd.Flags().Changed
	switch {
	case given("renew") && o.renew != renewOn && o.renew != renewOff:
		return before, exitcode.Usagef("renew: %q is neither on nor off", o.renew)
	case o.renew == renewOff && given("days"):
		return before, exitcode.Usagef("days: cannot be combined with --renew off, which extends nothing")
	}

	if given("expires-before") {
		before, err = fields.ParseTime(o.before)
		if err != nil || before.IsZero() {
			return before, exitcode.Usagef("expires-before: %q is not a time such as 2030-01-31 or 2030-01-31T12:00:00Z", o.before)
		}
	}
	return before, checkRetentionDays(o.days)
}

func (o *extendOptions) run(args []string) error {
	before, err := o.checkFlags()
	if err != nil {
		return err
	}
	c, err := o.AccountClient()
	if err != nil {
		return explainS3Address(args[0], err)
	}

	plan := &extensionPlan{Days: roundUpToMonths(o.Cmd, o.days), Renew: o.renew, DryRun: o.dryRun}
	if plan.Uploads, err = o.selectUploads(c, args, before); err != nil {
		return err
	}
	if len(plan.Uploads) == 0 {
		cli.PrintNotice(o.Cmd, "nothing to do: none of these files expires before %s", cli.FormatMoment(before))
	}
	if err := plan.fetchPrices(o.Cmd.Context(), c); err != nil {
		return err
	}

	if o.dryRun || len(plan.Uploads) == 0 {
		printErr := cli.PrintResult(o.Cmd, plan, plan.printUploads)
		return errors.Join(printErr, plan.check())
	}
	if err := o.confirmPlan(plan); err != nil {
		return err
	}

	job := &extensionRun{
		cmd:      o.Cmd,
		client:   c,
		plan:     plan,
		parallel: *o.parallel,
		progress: o.Progress(),
	}
	err = job.run()
	return errors.Join(err, cli.PrintResult(o.Cmd, plan, plan.printOutcome))
}

// confirmPlan shows the price, and returns an error unless the plan is possible and the user accepts it.
func (o *extendOptions) confirmPlan(plan *extensionPlan) error {
	if plan.Renew == renewOff {
		return nil
	}

	silent := cli.IsFlagTrue(o.Cmd, "quiet") || cli.WantsJSON(o.Cmd)
	mayResume := o.before != "" && plan.Renew == "" // the command cannot tell whether this is the second time
	if !silent || !*o.yes || mayResume {
		plan.printPrice(o.Cmd.ErrOrStderr())
	}
	if mayResume {
		cli.Warn(o.Cmd, "warning: if you have already run this command with the same --expires-before, it may buy more days for the same files")
	}
	if err := plan.check(); err != nil {
		return err
	}

	if plan.Renew == "" {
		return cli.Confirm(o.Cmd, *o.yes, fmt.Sprintf("Extend for %s?", cli.FormatDollars(plan.PriceCents)), "nothing was extended")
	}
	if plan.PriceCents > plan.BalanceCents {
		cli.Warn(o.Cmd, "warning: your balance does not cover the next renewal, and an upload that cannot be paid for expires")
	}
	return cli.Confirm(o.Cmd, *o.yes, "Renew automatically from your balance?", "renewal was not turned on")
}

func (p *extensionPlan) printUploads(w io.Writer) {
	if len(p.Uploads) == 0 {
		return
	}
	cli.PrintTable(w, "EXPIRES\tSIZE\tPRICE\tNAME", p.Uploads, func(u *plannedUpload) []any {
		return []any{u.Expires.Format(time.DateOnly), humanize.IBytes(uint64(u.CID.Size())), cli.FormatDollars(u.PriceCents), u.label()}
	})
	if p.Renew != renewOff {
		_, _ = fmt.Fprintln(w)
		p.printPrice(w)
	}
}

func (p *extensionPlan) printPrice(w io.Writer) {
	uploads := fmt.Sprintf("%d, %s", len(p.Uploads), humanize.IBytes(uint64(p.bytes())))
	if n := p.count(func(u *plannedUpload) bool { return u.Expired }); n > 0 {
		uploads += fmt.Sprintf(" (%d expired)", n)
	}

	period := fmt.Sprintf(" for %d more days", p.Days)
	if p.Renew == renewOn {
		period = fmt.Sprintf(" every %d days, at today's price", p.Days)
	}

	cli.PrintFields(w, [][2]string{
		{"uploads", uploads},
		{"price", cli.FormatDollars(p.PriceCents) + period},
		{"balance", cli.FormatDollars(p.BalanceCents)},
	})
}

func (p *extensionPlan) printOutcome(w io.Writer) {
	done := p.count(func(u *plannedUpload) bool { return u.Outcome == outcomeDone })
	uploads := english.Plural(len(p.Uploads), "upload", "")
	if done < len(p.Uploads) {
		uploads = fmt.Sprintf("%d of %s", done, uploads)
	}

	if p.Renew != "" {
		_, _ = fmt.Fprintf(w, "turned renewal %s for %s\n", p.Renew, uploads)
		return
	}

	_, _ = fmt.Fprintf(w, "extended %s for %s", uploads, cli.FormatDollars(p.ChargedCents))
	if unknown := p.count(func(u *plannedUpload) bool { return u.Outcome == outcomeUnknown }); unknown > 0 {
		_, _ = fmt.Fprintf(w, "; %d more got no response, and may have been extended", unknown)
	}
	if done == len(p.Uploads) {
		_, _ = fmt.Fprintf(w, "; the next expiry is on %s", p.firstExpiry().Format(time.DateOnly))
	}
	_, _ = fmt.Fprintln(w)
}
