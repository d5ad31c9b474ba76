package accounts

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
)

// LogoutCommand returns the command "logout".
func LogoutCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "logout",
		Short: "Delete the saved URL and keys",
		Args:  cobra.NoArgs,
		Long:  "Delete the file that \"ringbin login\" wrote, with the credentials for all URLs. The keys stay valid; use \"ringbin key revoke ID\" to revoke one.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			path, err := cli.LoginFilePath()
			if err != nil {
				return err
			}

			// If the file is a symbolic link, the keys are in its target.
			path, err = cli.ResolveSymlinkTarget(path)
			if err == nil {
				err = os.Remove(path)
			}
			if errors.Is(err, fs.ErrNotExist) {
				return exitcode.Attach(exitcode.NotFound, errors.New("no login is stored"))
			}
			if err != nil {
				return err
			}

			return cli.PrintResult(cmd, map[string]string{"removed": path}, func(w io.Writer) {
				_, _ = fmt.Fprintln(w, "removed", path)
			})
		},
	}
}
