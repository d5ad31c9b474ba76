package main

import (
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/accounts"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/cmd/ringbin/internal/files"
	"ringbin/cmd/ringbin/internal/operate"
	"ringbin/cmd/ringbin/internal/serve"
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
	cli.AddGlobalFlags(root)
	root.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error {
		if err := cli.CheckEnvNames(cmd, cmd); err != nil {
			return err
		}
		if err := cli.MergeOptions(cmd); err != nil {
			return exitcode.Attach(exitcode.Usage, err)
		}
		return cli.CheckOutputFormat(cmd)
	}

	addCommands(root)

	// Each of these wraps functions of the commands, so their order matters.
	cli.AdaptToLocalNode(root)
	finishCommandTree(root)
	addUsageHints(root)
	addSpellings(root, "")
	return root
}

// addCommands adds every command to the root, under its heading in the help.
func addCommands(root *cobra.Command) {
	addCommandGroup(root, "Content",
		files.PutCommand(),
		files.GetCommand(),
		files.LsCommand(),
		files.StatCommand(),
		files.ExtendCommand(),
		files.RmCommand(),
		files.UndoCommand(),
		files.CIDCommand(),
		files.PasteCommand(),
		files.ShortenCommand(),
	)
	addCommandGroup(root, "Your account",
		accounts.LoginCommand(),
		accounts.LogoutCommand(),
		accounts.BalanceCommand(),
		accounts.KeyCommand(),
		accounts.BucketCommand(),
		accounts.ExplainCommand(),
	)
	addCommandGroup(root, "Nodes",
		serve.Command(),
		serve.InitCommand(),
		serve.ConfigCommand(newSilentRoot),
		operate.DriveCommand(),
		serve.DevCommand(),
		operate.SecretCommand(),
		operate.DoctorCommand(),
		operate.FsckCommand(),
		operate.BackupCommand(),
		serve.StandbyCommand(newSilentRoot),
		operate.BenchCommand(),
	)
	addCommandGroup(root, "For operators",
		operate.ClusterCommand(),
		operate.SettingsCommand(),
		accounts.AccountCommand(),
		accounts.GroupCommand(),
		operate.AdminCommand(),
		accounts.S3Command(),
	)
	root.AddCommand(versionCommand(), manCommand(), serve.HealthcheckCommand())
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

// withImageCommand puts "serve" before a command line that has only options, because any argument of "docker run"
// replaces the image's whole command.
func withImageCommand(root *cobra.Command, args []string) []string {
	if !cli.InImage() || len(args) == 0 || !strings.HasPrefix(args[0], "-") {
		return args
	}
	if args[0] == "-h" || args[0] == "--help" || slices.Contains(args, "--version") {
		return args
	}

	// Cobra would take the value in "--plain-http --name backup" for a command, so the flags of serve decide.
	probe := serve.Command()
	probe.Flags().AddFlagSet(newSilentRoot().PersistentFlags())
	hasOnlyOptions := probe.ParseFlags(args) == nil && probe.Flags().NArg() == 0
	if named, _, _ := root.Find(args); named != root && !hasOnlyOptions {
		return args
	}
	return append([]string{"serve"}, args...)
}
