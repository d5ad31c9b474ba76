package accounts

import (
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
)

// versioningStates maps the values of --set to whether versioning is enabled. It has the words of "extend --renew", and
// those that "bucket show" prints.
var versioningStates = map[string]bool{"on": true, "enabled": true, "off": false, "suspended": false}

func (b bucket) describeVersioning() string {
	if b.Versioning == "never" {
		return "never enabled"
	}
	return b.Versioning
}

func bucketVersioningCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "versioning BUCKET",
		Short: "Show, enable or suspend a bucket's versioning",
		Long: "Show whether a bucket keeps the previous versions of overwritten and deleted objects, or change that with --set. " +
			"Old versions count toward the quotas. Turning versioning off suspends it, and keeps the existing versions.",
	}

	state := cmd.Flags().String("set", "", "turn versioning on or off")
	cli.IgnoreEnvironment(cmd.Flags(), "set")

	setRunOnBucket(cmd, func(c *client.Client, path string) error {
		if cmd.Flags().Changed("set") {
			if err := setVersioning(cmd, c, path, *state); err != nil {
				return err
			}
		}
		return cli.PrintResponse(cmd, c, http.MethodGet, path, nil, func(w io.Writer, b bucket) {
			_, _ = fmt.Fprintf(w, "%s versioning: %s\n", b.Name, b.describeVersioning())
		})
	})
	return cmd
}

func setVersioning(cmd *cobra.Command, c *client.Client, path, state string) error {
	enabled, known := versioningStates[strings.ToLower(state)]
	if !known {
		return exitcode.Usagef("set: %q is neither on nor off", state)
	}
	return c.Call(cmd.Context(), http.MethodPut, path+"/versioning", map[string]bool{"enabled": enabled}, nil)
}
