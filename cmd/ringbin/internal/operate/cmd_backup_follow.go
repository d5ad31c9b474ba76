package operate

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/cmd/ringbin/internal/option"
	"ringbin/node"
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
		cli.IgnoreEnvironment(f, name)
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

// Limits of a continuous backup that is interrupted, besides backup.StopTimeout.
const (
	clusterProbeTimeout = 2 * time.Second
	lastFlushWithin     = cli.CloseWithin - cli.CloseRest - 2*clusterProbeTimeout
)

// followCluster runs a continuous backup until the command is interrupted, and then stores the last writes.
func followCluster(cmd *cobra.Command, source *client.Source, o backup.FollowOptions) error {
	o.Name = backup.TargetName(o.Dir)
	o.Logger = slog.New(slog.NewTextHandler(cmd.ErrOrStderr(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	o.Feed = source
	o.Flusher = backup.NewFlusher()

	var started atomic.Bool
	o.OnStart = func(backup.Manifest) {
		started.Store(true)
		if !cli.IsFlagTrue(cmd, "quiet") {
			_, _ = fmt.Fprintf(cmd.ErrOrStderr(), "following the cluster into %s\n", o.Name)
		}
	}
	o.OnSnapshot = func(ctx context.Context, r backup.CreateReport, err error) {
		if err == nil {
			err = reportBackup(ctx, cmd, source, o.CreateOptions, r)
		}
		if err != nil {
			o.Logger.Warn("the snapshot had a problem", "err", cli.ErrorLine(err))
		}
	}

	interrupted := cmd.Context().Done()
	ctx, cancel := context.WithCancel(context.WithoutCancel(cmd.Context()))
	var following sync.WaitGroup
	defer following.Wait()
	defer cancel()
	failed := make(chan error, 1)
	following.Go(func() { failed <- keepFollowing(ctx, o, &started, interrupted) })

	select {
	case err := <-failed:
		return err
	case <-interrupted:
	}

	if !started.Load() {
		const form = "%w: the command was interrupted before it began to follow the cluster into %s. Run it again"
		return fmt.Errorf(form, node.ErrBackupBehind, o.Name)
	}
	return storeLastWrites(ctx, source, o)
}

// keepFollowing follows until ctx ends. It gives up only if it has never worked, or if the target is invalid. Each attempt
// reads the credentials again, and an interruption starts one immediately.
func keepFollowing(ctx context.Context, o backup.FollowOptions, started *atomic.Bool, interrupted <-chan struct{}) error {
	for {
		err := backup.Follow(cli.ExitIfFull(ctx), o)
		select {
		case <-ctx.Done():
			return nil
		default:
		}

		o.Flusher.Fail(err)
		if !started.Load() || storage.KindOf(err) == storage.KindInvalid {
			return err
		}
		o.Logger.Warn("the backup has failed, and starts again", "err", cli.ErrorLine(err))

		select {
		case <-ctx.Done():
			return nil
		case <-interrupted:
			interrupted = nil
		case <-time.After(o.Interval()):
		}
	}
}

// storeLastWrites completes a backup that is interrupted. If the nodes have stopped, that is no failure of the backup:
// they wait for it, and report what it lacks. They may also stop during the flush.
func storeLastWrites(ctx context.Context, source *client.Source, o backup.FollowOptions) error {
	if !haveNodesStopped(ctx, source) {
		err := flushFollower(ctx, o.Flusher)
		if err == nil {
			return nil
		}
		if !haveNodesStopped(ctx, source) {
			const form = "%w: %s may lack the cluster's latest writes: %s. Run the command again to continue it"
			return fmt.Errorf(form, node.ErrBackupBehind, o.Name, backup.DescribeFlushError(err))
		}
	}

	o.Logger.Warn("every node refuses connections, so the backup ends with the writes that it has fetched")
	return nil
}

func haveNodesStopped(ctx context.Context, source *client.Source) bool {
	ctx, cancel := context.WithTimeout(ctx, clusterProbeTimeout)
	defer cancel()
	return source.IsRefusedEverywhere(ctx)
}

func flushFollower(ctx context.Context, f *backup.Flusher) error {
	ctx, cancel := context.WithTimeout(ctx, lastFlushWithin)
	defer cancel()
	ctx, cancel = backup.WithStopTimeout(ctx)
	defer cancel()
	return f.Flush(ctx)
}

func backupUnfollowCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "unfollow NAME", Short: "Stop monitoring a backup or a standby that has ended", Args: cobra.ExactArgs(1),
		Long: `Make the cluster forget a standby, a continuous backup or a backup from cron that
you have stopped permanently. The nodes then no longer report its lag, keep their
logs for it, or delay an upgrade or a stop for it. Its files are not affected.
"ringbin cluster status" shows the NAME.`,
	}
	o := cli.AddOperatorFlags(cmd)

	o.SetRunWithClient(o.OperatorClient, func(cmd *cobra.Command, c *client.Client, args []string) error {
		path := "/api/admin/cluster/followers?name=" + url.QueryEscape(args[0])
		return cli.PrintResponse(cmd, c, http.MethodDelete, path, nil, func(w io.Writer, _ map[string]bool) {
			_, _ = fmt.Fprintf(w, "removed the follower %s\n", cli.SanitizeForTerminal(args[0]))
		})
	})
	return cmd
}
