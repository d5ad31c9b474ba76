package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/cmd/ringbin/internal/option"
	"ringbin/node"
	"ringbin/node/backup"
	"ringbin/node/health"
	"ringbin/node/httpserver"
	"ringbin/node/standby"
	"ringbin/storage/meta"
)

// StandbyCommand returns the command "standby". The function newRoot constructs a silent tree of all commands,
// against which a configuration file is checked.
func StandbyCommand(newRoot func() *cobra.Command) *cobra.Command {
	return cli.ParentCommand("standby", "Keep a copy of the cluster at a second site, and switch to it (operator)",
		standbyFollowCommand(), standbyPromoteCommand(newRoot), standbyReclaimCommand())
}

func addStandbyDirFlag(cmd *cobra.Command, o *standby.Options) {
	cmd.Flags().StringVar(&o.DataDir, "data-dir", "", "the standby's data directory (required)")
}

func standbyFollowCommand() *cobra.Command { return commandWithFollowFlags(runStandbyFollow) }

// commandWithFollowFlags returns a command that reads and checks a standby's options, and passes them to the function `use`.
func commandWithFollowFlags(use func(cmd *cobra.Command, o standby.FollowOptions, admin string) error) *cobra.Command {
	cmd := &cobra.Command{
		Use: "follow", Short: "Keep a data directory current with the cluster at --url",
		Long: `Copy the cluster at --url into a data directory and its drives, and keep them
current until SIGTERM or Ctrl-C. A standby needs only the backup token and
outgoing connections. It serves no clients until you promote it.

"ringbin serve" does the same if its configuration has other-site. With such a
file, --reuse and --resync only prepare the data directory, and exit.

A standby repeats deletions, so it does not replace a backup.`,
	}

	c := cli.AddOperatorFlags(cmd)
	f := cmd.Flags()
	f.Lookup("admin-token-file").Usage = "file with the token from \"ringbin backup token\""
	cmd.Args = c.WithTypedFlags(cobra.NoArgs)

	var other otherSite
	other.addFlags(f)
	f.Lookup("other-site").Usage = "as for \"ringbin serve\"; it replaces a url that is not on the command line"

	var o standby.FollowOptions
	addStandbyDirFlag(cmd, &o.Options)
	f.StringVar(&o.Name, "name", "", "name under which the primary lists this standby; default: the host name")
	option.AbsolutePathsVar(f, &o.Drives, "drive", "directory for large blobs, prepared with \"ringbin drive add\"; repeat for several")
	option.SizeVar(f, &o.FreeFloorBytes, "free-floor-bytes", 0, "minimum free space for data-dir, below which the standby waits; 0: the larger of 5 % and 2 GiB, -1: no minimum")
	option.DurationVar(f, &o.ScrubEvery, "scrub-every", 0, "interval within which every blob is read and hashed; 0: 14 days (14d), -1s: never")
	admin := f.String("admin", cli.DefaultAdmin, "address of /healthz and /metrics; empty: off")
	format := f.String("log-format", "text", "text or json")
	level := f.String("log-level", "info", "debug, info, warn or error")
	cmd.Flags().BoolVar(&o.Reuse, "reuse", false, "convert a stopped node of the old primary, and keep its blobs and its last writes; needed only once")
	cmd.Flags().BoolVar(&o.Resync, "resync", false, "continue after a stop: copy the primary's state, and keep the standby's own; needed only once")

	cmd.RunE = func(cmd *cobra.Command, _ []string) (err error) {
		if o.Logger, err = newLogger(cmd.ErrOrStderr(), *format, logLevel(cmd, *level)); err != nil {
			return err
		}

		if other.isSet() && !c.OnCommandLine["url"] {
			c.URLs = other.urls
			c.CAFile = other.caFile
		}
		if err := completeFollowOptions(&o, c, *admin); err != nil {
			return asConfigError(err)
		}
		return use(cmd, o, *admin)
	}
	return cmd
}

// completeFollowOptions adds the primary and the default name, and runs the checks that need neither it nor the data directory.
func completeFollowOptions(o *standby.FollowOptions, c *cli.ClientOptions, admin string) (err error) {
	connect := func() (*client.Client, error) { return clientOfPrimary(c, o.Logger) }
	if o.Source, err = client.NewSource(connect); err != nil {
		return err
	}

	o.URLs = c.URLs
	if c.CAFile != "" {
		if o.CAFile, err = filepath.Abs(c.CAFile); err != nil {
			return err
		}
	}
	if o.Name == "" {
		o.Name, _ = os.Hostname() // without one, Check asks for the option
	}

	if slices.Contains(o.URLs, "http://"+cli.DialableAddress(admin)) { // as a file with data-dir and without url selects
		return exitcode.Usagef("url: %s is this standby's own --admin address: give the URL of the primary, or another --admin", admin)
	}
	return o.Check()
}

func runStandbyFollow(cmd *cobra.Command, o standby.FollowOptions, admin string) error {
	isForService := cmd.Flags().Changed("other-site") && (o.Reuse || o.Resync)
	if !isForService {
		return followWithStatusPort(cmd.Context(), o, node.Config{
			DataDir: o.DataDir,
			Drives:  o.Drives,
			Admin:   admin,
			Logger:  o.Logger,
			Version: cmd.Root().Version,
		})
	}

	ctx, cancel := context.WithCancel(cmd.Context())
	defer cancel()
	o.OnStart = func(func() standby.Status) { cancel() } // by then, node.json has the decision
	if err := standby.Follow(ctx, o); err != nil {
		return err
	}
	if err := cmd.Context().Err(); err != nil {
		return err
	}

	return cli.PrintResult(cmd, map[string]bool{"prepared": true}, func(w io.Writer) {
		_, _ = fmt.Fprintln(w, "prepared  start the service, which then follows the other site")
	})
}

// clientOfPrimary returns a client that logs why it waits, instead of advising the user to start a node.
func clientOfPrimary(o *cli.ClientOptions, logger *slog.Logger) (*client.Client, error) {
	o.ReachesOtherSite = true
	c, err := o.OperatorClient()
	if err != nil {
		return nil, err
	}
	c.Waiting = func(last error, _ time.Duration) { logger.Warn("waiting for the primary", "err", cli.ErrorLine(last)) }
	return c, nil
}

// firstResponseWait is how long "systemctl start" waits for the primary to accept or reject a new standby.
const firstResponseWait = 10 * time.Second

// followWithStatusPort runs a standby as a service. It takes the admin address, the version and the paths to test from cfg.
func followWithStatusPort(ctx context.Context, o standby.FollowOptions, cfg node.Config) error {
	onStart := sync.OnceFunc(func() { reportStarted(ctx, cfg) })
	withoutPrimary := time.AfterFunc(firstResponseWait, onStart)
	defer withoutPrimary.Stop()

	address := cfg.Admin
	o.Logger.Info("standby", "version", cfg.Version, "name", o.Name, "data", o.DataDir, "admin", address)
	o.OnStart = func(func() standby.Status) { onStart() }
	if address == "" {
		return standby.Follow(ctx, o)
	}

	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
	if err != nil {
		return fmt.Errorf("admin: %w. Stop the node or standby that uses this address, or choose another one", err)
	}

	var status atomic.Pointer[func() standby.Status]
	status.Store(new(func() standby.Status {
		return standby.Status{Health: health.Health{Status: "unavailable"}, Name: o.Name}
	}))
	o.OnStart = func(current func() standby.Status) {
		status.Store(&current)
		onStart()
	}

	server := httpserver.NewServer(ctx, standby.Handler(func() standby.Status { return (*status.Load())() }), o.Logger)
	var serving sync.WaitGroup
	defer serving.Wait()
	serving.Go(func() { _ = server.Serve(listener) }) // it ends with Close

	err = standby.Follow(ctx, o)
	return errors.Join(err, server.Close())
}

func standbyReclaimCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "reclaim", Short: "Give up the writes that only this standby has", Args: cobra.NoArgs,
		Long: `After --reuse or --resync, a standby keeps its former state and erases nothing.
This command lists the items whose content only that state has, and gives them
up if you confirm. Stop the standby first.

To retrieve them, pass the data directory as --from-backup to "ringbin bucket
import" or "ringbin account export". The list ends with these commands.`,
	}

	var o standby.Options
	var yes, swap bool
	addStandbyDirFlag(cmd, &o)
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	cmd.Flags().BoolVar(&swap, "swap", false, "give up nothing, but exchange the two states, so that the former one can be promoted")

	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		o.Logger = cli.OfflineLogger(cmd)
		if swap {
			if err := standby.Swap(cmd.Context(), o); err != nil {
				return err
			}
			return cli.PrintResult(cmd, map[string]bool{"swapped": true}, func(w io.Writer) {
				_, _ = fmt.Fprintln(w, "swapped   run the command without --swap to give up the other state, and promote with --force once the primary is off")
			})
		}

		err := standby.Reclaim(cmd.Context(), o, func(f standby.Former) error {
			if err := cli.PrintResult(cmd, f, func(w io.Writer) { printFormer(w, f, o.DataDir) }); err != nil {
				return err
			}
			return cli.Confirm(cmd, yes, "Give up this state permanently?", "the state is kept")
		})
		if err == nil && !cli.WantsJSON(cmd) {
			_, err = fmt.Fprintln(cmd.OutOrStdout(), "done      follow or promote, which frees the space")
		}
		return err
	}
	return cmd
}

func printFormer(w io.Writer, f standby.Former, dataDir string) {
	line := func(format string, args ...any) {
		_, _ = fmt.Fprintln(w, cli.SanitizeForTerminal(fmt.Sprintf(format, args...)))
	}

	line("former    cluster %s at %s", f.Cluster, f.Reaches.Format(time.RFC3339))
	for _, item := range f.Listed {
		line("%-9s %s", item.Kind, cli.ItemName(item))
	}
	for _, p := range f.Payments {
		switch {
		case p.Cents > 0:
			line("deposit   %d cents for %s, with reference %q", p.Cents, p.Account, p.Reference)
		case p.RefundID != "":
			line("reversal  %d cents from %s, with reference %q and refund id %q", -p.Cents, p.Account, p.Reference, p.RefundID)
		default:
			line("reversal  %d cents from %s, with reference %q", -p.Cents, p.Account, p.Reference)
		}
	}

	if f.Problem != "" {
		line("warning   the states cannot be compared: %s", f.Problem)
	}
	if f.Members > 1 {
		line("warning   that cluster had %d nodes, and the others may have later writes", f.Members)
	}

	line("only here %d items or parts (%d bytes) that the primary has not got or has deleted since", f.Items, f.Bytes)
	line("unlisted  content of up to 64 bytes, copies, links, charges, keys and settings may differ too")
	for _, command := range retrievalCommands(f.Listed, dataDir) {
		line("retrieve  %s", command)
	}
	for _, p := range backup.RequestsFor(f.Payments) {
		_, _ = fmt.Fprintln(w, "repeat   ", cli.PaymentCommand(p))
	}
}

// retrievalCommands returns a command for each bucket and each account that has one of the items.
func retrievalCommands(items []meta.ContentUser, dataDir string) []string {
	source := "--from-backup " + cli.QuotePathForShell(dataDir)
	var commands []string
	for _, item := range items {
		command := fmt.Sprintf("ringbin account export DIR %s --account %s", source, cmp.Or(item.Account, meta.AnonymousOwner))
		if item.Bucket != "" {
			command = fmt.Sprintf("ringbin bucket import %s %s --as NEW-BUCKET", item.Bucket, source)
		}
		commands = append(commands, command)
	}

	slices.Sort(commands)
	return slices.Compact(commands)
}
