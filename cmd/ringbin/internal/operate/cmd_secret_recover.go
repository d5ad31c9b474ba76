package operate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/datadir"
	"ringbin/node/health"
)

// secretAnswerWait is how long "secret recover" waits for the node, which looks for a request every 5 seconds.
const secretAnswerWait = 30 * time.Second

func secretRecoverCommand() *cobra.Command {
	var dataDir, file string
	cmd := &cobra.Command{
		Use: "recover", Short: "Get a lost cluster secret back from a running node", Args: cobra.NoArgs,
		Long: `Get the cluster secret back from the memory of a running node that reports
secret_file_lost. Run the command on the node's machine, as root or as the
node's user, and do not restart the node before it has succeeded.

The secret is printed to standard output, or written with -o to the node's
secret file. Other lines in that file are kept as comments.`,
	}

	cmd.Flags().StringVar(&dataDir, "data-dir", "", "the data directory of the running node (required)")
	cmd.Flags().StringVarP(&file, "file", "o", "", "write to this secret file; default or -: standard output")

	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if dataDir == "" {
			return exitcode.Usagef("data-dir: required")
		}
		if _, err := cli.ResolveSymlinkTarget(file); file != "" && err != nil {
			return err
		}

		ctx, cancel := context.WithTimeout(cmd.Context(), secretAnswerWait)
		defer cancel()
		secrets, err := datadir.RequestSecret(ctx, dataDir)
		if errors.Is(err, context.DeadlineExceeded) {
			return fmt.Errorf("the node in %s does not respond: it does so only while it runs and reports %s for its own file. Check its log", dataDir, health.CodeSecretFileLost)
		}
		if err != nil {
			return err
		}

		if file == "" {
			text := strings.TrimSpace(string(secrets))
			return cli.PrintResult(cmd, map[string]string{"secret": text}, func(w io.Writer) { _, _ = fmt.Fprintln(w, text) })
		}

		commented, err := datadir.RestoreSecretFile(file, dataDir, secrets)
		if err != nil {
			return fmt.Errorf("%w: keep the node running, and repeat the command with another file", err)
		}

		return cli.PrintResult(cmd, map[string]string{"file": file}, func(w io.Writer) {
			_, _ = fmt.Fprintf(w, "restored %s: keep a copy on another machine\n", file)
			if commented > 0 {
				_, _ = fmt.Fprintln(w, "its other lines are now comments")
			}
		})
	}
	return cmd
}
