package operate

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/backup"
)

func backupListCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "list DIR", Short: "List the backups in a directory or bucket", Args: cobra.ExactArgs(1),
		Long: `List the backups in DIR, oldest first.

The "restore" command uses the newest moment, unless you select another one with
--at, --backup-name or --index. For a continuous backup, the list also shows the
ranges of time that --at can select, and their gaps. The newest complete snapshot
is marked as the default: "verify --sample" reads it, and pruning keeps it.

The command reads the newest log segments, and omits the moments that depend on
a missing or damaged one. Only "ringbin backup verify" checks everything.` + aboutLocations,
	}

	var access backup.Access
	cli.AddBackupAccessFlags(cmd.Flags(), &access)

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		survey, err := backup.ReadSurvey(cmd.Context(), args[0], access)
		if err != nil {
			return err
		}

		return cli.PrintResult(cmd, survey, func(w io.Writer) {
			printBackups(w, survey)
			printTimeline(w, survey.Timeline)
			printSurveyNotices(cmd, survey)
		})
	}
	return cmd
}

func printBackups(w io.Writer, survey *backup.Survey) {
	const row = "%-17v  %-20v  %5v  %10v  %9v  %v\n"
	_, _ = fmt.Fprintf(w, row, "NAME", "CREATED", "EPOCH", "INDEX", "BLOBS", "STATE")

	for _, l := range survey.Backups {
		state := cmp.Or(l.IncompleteReason(), "complete")
		if l.Default {
			state += " (default)"
		}
		if l.Problem != "" {
			_, _ = fmt.Fprintf(w, row, l.Name, "-", "-", l.Index, "-", state)
			continue
		}
		_, _ = fmt.Fprintf(w, row, l.Name, l.Created.Format(time.RFC3339), l.Epoch, l.Index, l.Blobs, state)
	}
}

func printSurveyNotices(cmd *cobra.Command, survey *backup.Survey) {
	for _, text := range survey.Warnings {
		cli.Warn(cmd, "warning: %s", text)
	}

	// Not on standard output, where scripts take every line for a backup or a range.
	for _, r := range survey.Ranges {
		if !r.IdleSince.IsZero() {
			cli.PrintNotice(cmd, "the cluster has been idle since %s, and its backup writes nothing until the next change or snapshot. "+
				`"ringbin cluster status" shows whether it is still running`, r.IdleSince.Format(time.RFC3339))
		}
	}

	cli.PrintNotice(cmd, `not checked: %s. "ringbin backup verify" reads them`, strings.Join(survey.Unchecked, ", "))
}

func backupVerifyCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "verify DIR", Short: "Check the integrity of a backup", Args: cobra.ExactArgs(1),
		Long: `Check everything that DIR can restore: load every snapshot, replay the log from
its beginning, and hash all their content, reading each blob once.

For a shorter check, --backup-name and --index select one snapshot and the log
after it, and --at selects one moment. --sample reads a random subset of the
content of one snapshot, by default the newest. The output says what was covered.` + aboutLocations,
	}

	var o backup.VerifyOptions
	cli.AddBackupAccessFlags(cmd.Flags(), &o.Access)
	addBackupSelectionFlags(cmd.Flags(), &o.Name, &o.Index, &o.At)
	cmd.Flags().Lookup("backup-name").Usage = `select a backup by its name in "ringbin backup list"; default: all`
	cmd.Flags().Lookup("index").Usage = "select a backup by its Raft index; default: all"
	cmd.Flags().IntVar(&o.Sample, "sample", 0, "verify only this many randomly chosen blobs; 0: all")

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := cli.RefuseEmptyAt(cmd); err != nil {
			return err
		}

		o.Dir = args[0]
		o.Logger = cli.OfflineLogger(cmd)
		r, err := backup.Verify(cli.ExitIfFull(cmd.Context()), o)
		if err != nil {
			return err
		}

		if err := cli.PrintResult(cmd, r, func(w io.Writer) { printVerifyReport(w, r) }); err != nil {
			return err
		}

		switch {
		case len(r.Problems) > 0:
			return fmt.Errorf(`the backup is damaged: %d problems. If the cluster is running, "ringbin backup create DIR --check" makes its present state restorable`, len(r.Problems))
		case len(r.Missing) > 0:
			return errBackupIncomplete
		}
		return nil
	}
	return cmd
}

func printVerifyReport(w io.Writer, r backup.VerifyReport) {
	printManifest(w, r.Manifest)
	printSkippedBackups(w, r.Skipped)
	printPoint(w, r.Point)
	if !r.LogReaches.IsZero() {
		_, _ = fmt.Fprintf(w, "log       replayed up to %s\n", r.LogReaches.Format(time.RFC3339))
	}
	printCoverage(w, r.Coverage)

	printBackupWarnings(w, r.Warnings)
	for _, p := range r.Problems {
		_, _ = fmt.Fprintln(w, "PROBLEM  ", p)
	}
	_, _ = fmt.Fprintf(w, "checked   %d blobs (%d bytes): %d problems\n", r.Checked, r.CheckedBytes, len(r.Problems))
}

func printCoverage(w io.Writer, c *backup.Coverage) {
	extent := "a part of the backup"
	if c.Whole {
		extent = "the whole backup"
	}
	_, _ = fmt.Fprintf(w, "covered   %s, with %d snapshots\n", extent, c.Snapshots)

	for _, p := range c.Passed {
		_, _ = fmt.Fprintln(w, "passed   ", formatPeriod(p))
	}
	for _, p := range c.Affected {
		_, _ = fmt.Fprintln(w, "affected ", formatPeriod(p))
	}
	for _, text := range c.Omitted {
		_, _ = fmt.Fprintln(w, "omitted  ", text)
	}
}

func formatPeriod(p backup.Period) string {
	if p.From.Equal(p.To) {
		return p.From.Format(time.RFC3339Nano)
	}
	return p.From.Format(time.RFC3339Nano) + " to " + p.To.Format(time.RFC3339Nano)
}
