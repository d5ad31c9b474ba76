// Command ringbin runs a distributed storage cluster. Its identical nodes replicate metadata, API keys and balances
// through Raft, shard content over a consistent-hash ring, and serve the HashBin, Paste69, JSONBin, PasteWizard and S3
// APIs. The same program has the operator's commands and the client.
package main

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"syscall"
	"time"

	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	_ "ringbin/cmd/ringbin/internal/largepages"   // fewer page faults in memtables
	_ "ringbin/cmd/ringbin/internal/mallocpolicy" // freed memtables leave the process
	"ringbin/cmd/ringbin/internal/serve"
	_ "ringbin/cmd/ringbin/internal/timerslack" // fewer wake-ups
	"ringbin/cmd/ringbin/internal/watchdog"
	"ringbin/node"
)

// version can be set at build time. It then replaces `release`, the program's default version.
var version string

func main() {
	if code, called := serve.RunIfCalledAsMinIO(os.Stdout, cli.EscapeIfTerminal(os.Stderr), os.Args, programVersion()); called {
		os.Exit(code)
	}

	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	ctx := watchdog.Start(context.Background(), signals, cli.ExitWithin, forceExit)
	os.Exit(execute(ctx, streams{in: os.Stdin, out: os.Stdout, err: os.Stderr}, os.Args[1:]))
}

// forceExit exits without any cleanup, which is as safe as a crash.
func forceExit(cause error) {
	if errors.Is(cause, watchdog.ErrSecondSignal) {
		cause = exitcode.Attach(exitcode.Interrupted, cause)
	}
	code := exitcode.ForError(cause)
	time.AfterFunc(cli.LastLineWait, func() { os.Exit(code) })
	cli.PrintErrorLine(cli.EscapeIfTerminal(os.Stderr), cause)
	os.Exit(code)
}

// execute runs the command that args name, and returns the exit code. It writes an error as one line.
func execute(ctx context.Context, s streams, args []string) int {
	s.out, s.err = cli.EscapeIfTerminal(s.out), cli.EscapeIfTerminal(s.err)
	root := newRootCommand(s)
	if len(args) == 1 && args[0] == "-v" { // -v alone means --version; with a command it means --verbose
		args = []string{"--version"}
	}
	root.SetArgs(withImageCommand(root, args))
	ctx, interruption := cli.WithInterruption(ctx)
	cmd, err := root.ExecuteContextC(cli.WithServeParser(ctx, parseServeLine))
	if err == nil {
		return exitcode.OK
	}
	if cmd == root { // there is no such command
		err = exitcode.Attach(exitcode.Usage, err)
	}
	endsBySignal := cmd.Name() == "serve" || cmd.Name() == "dev" || errors.Is(err, node.ErrBackupBehind)
	if ctx.Err() != nil && !endsBySignal {
		err = interruption.Err()
	}
	err = cli.ExplainError(cmd, args, err)
	if serve.IsService(cmd) { // the reader of its log may have stalled
		defer watchdog.Arm(ctx, cli.CloseRest, err)()
		err = serve.ExplainFailedStart(ctx, cmd, err)
	}
	cli.PrintErrorLine(s.err, err)
	return exitcode.ForError(err)
}
