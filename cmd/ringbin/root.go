package main

import (
	"fmt"
	"io"
	"log/slog"
	"runtime"

	"github.com/spf13/cobra"

	"ringbin/api"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/loglines"
)

// streams are a command's standard input, output and error output.
type streams struct {
	in       io.Reader
	out, err io.Writer
}

const rootDescription = `ringbin is a distributed storage cluster. Its identical nodes replicate metadata,
API keys and balances through Raft, and shard content over a consistent-hash ring.
Every node serves the HashBin, Paste69, JSONBin, PasteWizard and S3 APIs.`

// newRootCommand returns the root command with all its subcommands.
func newRootCommand(s streams) *cobra.Command {
	root := &cobra.Command{
		Use:           "ringbin",
		Short:         "A distributed storage cluster for files, pastes, JSON documents and S3",
		Long:          rootDescription,
		SilenceUsage:  true,
		SilenceErrors: true,
		Version:       programVersion(),
	}
	root.SetIn(s.in)
	root.SetOut(s.out)
	root.SetErr(s.err)
	addGlobalFlags(root)
	root.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error {
		if err := checkEnvNames(cmd, cmd); err != nil {
			return err
		}
		if err := mergeOptions(cmd); err != nil {
			return exitcode.Attach(exitcode.Usage, err)
		}
		return checkOutputFormat(cmd)
	}
	addCommandGroup(root, "Content", putCommand(), getCommand(), lsCommand(), statCommand(), extendCommand(), rmCommand(), undoCommand(), cidCommand(), pasteCommand(), shortenCommand())
	addCommandGroup(root, "Your account", loginCommand(), logoutCommand(), balanceCommand(), keyCommand(), bucketCommand(), explainCommand())
	addCommandGroup(root, "Nodes", serveCommand(), initCommand(), configCommand(newSilentRoot), driveCommand(), devCommand(), secretCommand(), doctorCommand(), fsckCommand(), backupCommand(), standbyCommand(newSilentRoot), benchCommand())
	addCommandGroup(root, "For operators", clusterCommand(), settingsCommand(), accountCommand(), accountGroupsCommand(), adminCommand(), s3Command())
	root.AddCommand(versionCommand(), manCommand(), healthcheckCommand())
	adaptToLocalNode(root)
	finishCommandTree(root)
	addUsageHints(root)
	addSpellings(root, "")
	return root
}

// newSilentRoot returns a command tree that prints nothing, with which a command reads the options of another.
func newSilentRoot() *cobra.Command { return newRootCommand(streams{out: io.Discard, err: io.Discard}) }

// parseServeLine returns a new "serve" command that has parsed a command line, or nil if that line starts no node.
func parseServeLine(args []string) *cobra.Command {
	root := newSilentRoot()
	cmd, flags, err := root.Find(withImageCommand(root, args))
	if err != nil || cmd.CommandPath() != "ringbin serve" {
		return nil
	}

	if err := cmd.ParseFlags(flags); err != nil {
		return nil
	}
	return cmd
}

// adaptToLocalNode makes all commands use the backup options of this machine's node, and leave files that it can use.
func adaptToLocalNode(cmd *cobra.Command) {
	for _, sub := range cmd.Commands() {
		adaptToLocalNode(sub)
	}
	run := cmd.RunE
	if run == nil {
		return
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		args, err := applyBackupDefaults(cmd, args)
		if err != nil {
			return err
		}
		if err := checkBackupVolume(cmd, args); err != nil {
			return err
		}
		if err := checkMounted(cmd, args); err != nil {
			return err
		}
		warnIfDisposable(cmd, args)
		return runForService(cmd, args, run)
	}
}

func versionCommand() *cobra.Command {
	return &cobra.Command{
		Use: "version", Short: "Print the version", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			v := struct {
				Version  string `json:"version"`
				Go       string `json:"go"`
				Platform string `json:"platform"`
			}{programVersion(), runtime.Version(), runtime.GOOS + "/" + runtime.GOARCH}
			return printResult(cmd, v, func(w io.Writer) {
				_, _ = fmt.Fprintf(w, "ringbin %s %s %s\n", v.Version, v.Go, v.Platform)
			})
		},
	}
}

// newLogger returns a server's logger, which writes to w.
func newLogger(w io.Writer, format, level string) (*slog.Logger, error) {
	var l slog.Level
	if err := l.UnmarshalText([]byte(level)); err != nil {
		return nil, exitcode.Usagef("log-level: %q is not one of debug, info, warn, error", level)
	}
	o := &slog.HandlerOptions{Level: l}
	switch format {
	case "text":
		return slog.New(slog.NewTextHandler(w, o)), nil
	case "json":
		return slog.New(slog.NewJSONHandler(w, o)), nil
	}
	return nil, exitcode.Usagef("log-format: %q is neither text nor json", format)
}

// newBufferedLogger returns a logger that buffers the lines about requests and writes them in batches.
func newBufferedLogger(lines *loglines.Lines, format, level string) (*slog.Logger, error) {
	log, err := newLogger(lines, format, level)
	if err != nil {
		return nil, err
	}
	return slog.New(lines.FlushingHandler(log.Handler(), api.RequestLine)), nil
}
