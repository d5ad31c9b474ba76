package main

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"ringbin/api/client"
	"ringbin/cmd/ringbin/internal/exitcode"
	"ringbin/cmd/ringbin/internal/option"
	"ringbin/node/backup"
	"ringbin/storage"
	"ringbin/storage/quantity"
)

// addRetentionFlags adds the options of "backup create" for a continuous backup, and for the retention period.
func addRetentionFlags(f *pflag.FlagSet, o *backup.FollowOptions, follow *bool) {
	f.BoolVar(follow, "follow", false, "keep running and store every change, so that any moment can be restored")
	option.DurationVar(f, &o.Every, "every", 24*time.Hour, "with --follow: interval between snapshots")
	option.RetentionVar(f, &o.Keep, "keep", "remove what is older than this duration, such as 30d; 0: keep all")
	for _, name := range []string{"follow", "every", "keep"} {
		ignoreEnvironment(f, name)
	}
}

func checkRetentionFlags(cmd *cobra.Command, o backup.FollowOptions, follow bool) error {
	switch {
	case o.Keep < 0:
		return exitcode.Usagef("keep: a positive duration, such as 30d")
	case o.Prune && (follow || cmd.Flags().Changed("keep")):
		return exitcode.Usagef("prune: removes all earlier backups, so it cannot be combined with --follow or --keep. Use --keep alone to set a retention period")
	case o.Adopt && (follow || o.Prune || o.Keep != 0):
		return exitcode.Usagef("adopt: run it once without --follow, --prune and --keep; later backups do not need it")
	case !follow && cmd.Flags().Changed("every"):
		return exitcode.Usagef("every: needs --follow")
	case o.Every < time.Second:
		return exitcode.Usagef("every: at least 1s")
	case follow && o.Keep != 0 && o.Keep < o.Every:
		return exitcode.Usagef("keep: at least as long as --every, which is %s", quantity.FormatDuration(o.Every))
	}
	return nil
}

// followCluster runs a continuous backup until the command is interrupted. It gives up only if it has never worked, or if
// the target is invalid. Each attempt reads the credentials again.
func followCluster(cmd *cobra.Command, source *client.Source, o backup.FollowOptions) error {
	ctx, started := cmd.Context(), false
	o.Name, o.Logger = backup.TargetName(o.Dir), slog.New(slog.NewTextHandler(cmd.ErrOrStderr(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	o.OnStart = func(backup.Manifest) {
		if started = true; !isFlagTrue(cmd, "quiet") {
			_, _ = fmt.Fprintf(cmd.ErrOrStderr(), "following the cluster into %s\n", o.Name)
		}
	}
	o.Feed = source
	o.OnSnapshot = func(ctx context.Context, r backup.CreateReport, err error) {
		if err == nil {
			err = reportBackup(ctx, cmd, source, o.CreateOptions, r)
		}
		if err != nil {
			o.Logger.Warn("the snapshot had a problem", "err", errorLine(err))
		}
	}
	for {
		err := backup.Follow(exitIfFull(ctx), o)
		if ctx.Err() == nil {
			if !started || storage.KindOf(err) == storage.KindInvalid {
				return err
			}
			o.Logger.Warn("the backup has failed, and starts again", "err", errorLine(err))
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(o.Interval()):
		}
	}
}

func backupUnfollowCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "unfollow NAME", Short: "Stop monitoring a continuous backup or a standby that has ended", Args: cobra.ExactArgs(1),
		Long: `Make the cluster forget a continuous backup or a standby that you have stopped
permanently. The nodes then neither report its lag nor keep their logs for it. Its
files are not affected. "ringbin cluster status" shows the NAME.`,
	}
	o := addOperatorFlags(cmd)
	o.setRunWithClient(o.operatorClient, func(cmd *cobra.Command, c *client.Client, args []string) error {
		return printResponse(cmd, c, http.MethodDelete, "/api/admin/cluster/followers?name="+url.QueryEscape(args[0]), nil, func(w io.Writer, _ map[string]bool) {
			_, _ = fmt.Fprintf(w, "removed the follower %s\n", sanitizeForTerminal(args[0]))
		})
	})
	return cmd
}
