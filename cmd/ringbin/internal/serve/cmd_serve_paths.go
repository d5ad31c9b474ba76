package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/cmd/ringbin/internal/systemd"
	"ringbin/node"
	"ringbin/node/backup"
	"ringbin/node/pathcheck"
)

// testRequiredPaths tests the paths without which a service cannot start. It takes them from its flags, so that
// it covers every option that names a file.
func testRequiredPaths(f *pflag.FlagSet) error {
	var problems []error
	f.VisitAll(func(flag *pflag.Flag) {
		var err error
		switch path := flag.Value.String(); {
		case path == "" || path == cli.StdinName || strings.HasPrefix(flag.Name, "backup-"):
		case flag.Name == "audit-log":
			if err = pathcheck.Writable(path); err != nil {
				err = fmt.Errorf("%w. A log in /var/log/ringbin needs no preparation", err)
			}
		case flag.Name == "data-dir":
			err = pathcheck.Writable(path)
		case cli.IsFileFlag(flag):
			err = pathcheck.Readable(path)
		}
		problems = append(problems, inOption(flag.Name, err))
	})
	return errors.Join(problems...)
}

func checkLastingAndWritable(path string) error {
	if err := pathcheck.Lasting(path); err != nil {
		return err
	}
	return pathcheck.Writable(path)
}

// testOtherPaths finds the problems with which a node still serves its users.
func testOtherPaths(cfg node.Config) error {
	problems := []error{inOption("data-dir", pathcheck.Lasting(cfg.DataDir))}
	for _, path := range cfg.Drives {
		problems = append(problems, inOption("drive", checkLastingAndWritable(path)))
	}
	if to := cfg.Backup.To; to != "" && backup.IsDirectory(to) {
		problems = append(problems, inOption("backup-to", checkLastingAndWritable(to)))
	}

	a := cfg.Backup.Access
	for _, file := range [][2]string{
		{"backup-key-file", a.KeyFile},
		{"backup-credentials-file", a.CredentialsFile},
		{"backup-ca-file", a.CAFile},
	} {
		if file[1] != "" && cfg.Backup.To != "" {
			problems = append(problems, inOption(file[0], pathcheck.Readable(file[1])))
		}
	}
	return errors.Join(problems...)
}

func inOption(name string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", name, err)
}

// pathTestWait limits the test of paths at the start, because a failed drive or a network mount can hang.
const pathTestWait = 5 * time.Second

// reportStarted logs unsuitable paths, and tells systemd that the ports are open. It does not wait for a quorum, because
// the other nodes may start later. A system call cannot be cancelled, so nothing waits for a test that hangs.
func reportStarted(ctx context.Context, cfg node.Config) {
	go logDisposablePaths(cfg)
	if !systemd.IsStarting() {
		return
	}

	tested := make(chan error, 1)
	go func() { tested <- testOtherPaths(cfg) }()

	status := ""
	select {
	case err := <-tested:
		if err != nil {
			status = "At the start: " + cli.ErrorLine(err)
			cfg.Logger.Error("the service cannot use a configured path", "err", cli.ErrorLine(err))
		}
	case <-time.After(pathTestWait):
	}

	if err := systemd.Ready(ctx, status); err != nil {
		cfg.Logger.Error("failed to tell systemd that the node has started", "err", err)
	}
}

// IsService reports whether a command is one that the packaged units run.
func IsService(cmd *cobra.Command) bool {
	return cmd.Name() == "serve" || cmd.CommandPath() == "ringbin standby follow"
}

// ExplainFailedStart gives a configuration error the exit code after which systemd does not restart the service.
func ExplainFailedStart(ctx context.Context, service *cobra.Command, err error) error {
	if !systemd.IsStarting() {
		return err
	}

	problem := testRequiredPaths(service.Flags())
	if problem != nil || exitcode.ForError(err) == exitcode.Usage {
		err = exitcode.Attach(exitcode.Config, cmp.Or(problem, err))
	}

	_ = systemd.Failed(ctx, cli.ErrorLine(err)) // the journal gets the message, too
	return err
}

// asConfigError marks an error for [ExplainFailedStart]. Outside systemd, it keeps the exit code that scripts know.
func asConfigError(err error) error {
	if systemd.IsStarting() {
		return exitcode.Attach(exitcode.Usage, err)
	}
	return err
}

// markInvalidConfig marks the error of a start if the options explain it. Those of backups never prevent a start.
func markInvalidConfig(cfg node.Config, err error) error {
	cfg.Backup = node.BackupSchedule{}
	if systemd.IsStarting() && cfg.Check() != nil {
		return asConfigError(err)
	}
	return err
}

// logDisposablePaths warns of the directories of a node or a standby.
func logDisposablePaths(cfg node.Config) {
	problems := []error{
		inOption("data-dir", cli.CheckOutlivesContainer(cfg.DataDir)),
		inOption("backup-to", cli.CheckOutlivesContainer(cfg.Backup.To)),
	}
	for _, path := range cfg.Drives {
		problems = append(problems, inOption("drive", cli.CheckOutlivesContainer(path)))
	}

	if err := errors.Join(problems...); err != nil {
		cfg.Logger.Warn("data can be lost when this container is replaced", "err", cli.ErrorLine(err))
	}
}
