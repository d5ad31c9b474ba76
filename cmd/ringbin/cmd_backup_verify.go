package main

import (
	"cmp"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"ringbin/node/backup"
)

func backupListCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "list DIR", Short: "List the backups in a directory or bucket", Args: cobra.ExactArgs(1),
		Long: `List the backups in DIR, oldest first.

The "verify" and "restore" commands use the backup marked as the default, unless
you select another one with --backup-name or --index. For a continuous backup,
the list also shows the ranges of time that --at can select, and their gaps.` + aboutLocations,
	}
	var access backup.Access
	addBackupAccessFlags(cmd.Flags(), &access)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		backups, err := backup.List(cmd.Context(), args[0], access)
		if err != nil {
			return err
		}
		timeline, err := backup.ReadTimeline(cmd.Context(), args[0], access)
		if err != nil {
			return err
		}
		result := struct {
			*backup.Timeline

			Backups []backup.Listed `json:"backups"`
		}{timeline, backups}
		return printResult(cmd, result, func(w io.Writer) {
			const row = "%-17v  %-20v  %5v  %10v  %9v  %v\n"
			_, _ = fmt.Fprintf(w, row, "NAME", "CREATED", "EPOCH", "INDEX", "BLOBS", "STATE")
			for _, l := range backups {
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
			printTimeline(w, timeline)
		})
	}
	return cmd
}

func backupVerifyCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "verify DIR", Short: "Check the integrity of a backup", Args: cobra.ExactArgs(1),
		Long: `Check the integrity of a backup by reading its metadata and content and
verifying their hashes. Use --sample to check only a random subset of the
content.` + aboutLocations,
	}
	var o backup.VerifyOptions
	addBackupAccessFlags(cmd.Flags(), &o.Access)
	addBackupSelectionFlags(cmd.Flags(), &o.Name, &o.Index, &o.At)
	cmd.Flags().IntVar(&o.Sample, "sample", 0, "verify only this many randomly chosen blobs; 0: all")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := refuseEmptyAt(cmd); err != nil {
			return err
		}
		o.Dir, o.Logger = args[0], offlineLogger(cmd)
		r, err := backup.Verify(cmd.Context(), o)
		if err != nil {
			return err
		}
		if err := printResult(cmd, r, func(w io.Writer) {
			printManifest(w, r.Manifest)
			printSkippedBackups(w, r.Skipped)
			if printPoint(w, r.Point); !r.LogReaches.IsZero() {
				_, _ = fmt.Fprintf(w, "log       replayed up to %s\n", r.LogReaches.Format(time.RFC3339))
			}
			for _, p := range r.Problems {
				_, _ = fmt.Fprintln(w, "PROBLEM  ", p)
			}
			_, _ = fmt.Fprintf(w, "checked   %d blobs (%d bytes): %d problems\n", r.Checked, r.CheckedBytes, len(r.Problems))
		}); err != nil {
			return err
		}
		switch {
		case len(r.Problems) > 0:
			return fmt.Errorf("the backup is damaged: %d problems", len(r.Problems))
		case len(r.Missing) > 0:
			return errBackupIncomplete
		}
		return nil
	}
	return cmd
}
