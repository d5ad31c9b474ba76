package serve

import (
	"github.com/spf13/cobra"

	"ringbin/cmd/ringbin/internal/cli"
)

// HealthcheckCommand is the image's HEALTHCHECK. Every container inherits that, and some supervisors replace an unhealthy
// one. Unlike "doctor --ready", it must therefore pass with any options, and in a container that runs another command.
func HealthcheckCommand() *cobra.Command {
	return &cobra.Command{
		Use: "healthcheck", Short: "Check the node in this container", Args: cobra.NoArgs, Hidden: true,
		PersistentPreRun: func(*cobra.Command, []string) {}, // only the node's options matter
		RunE: func(cmd *cobra.Command, _ []string) error {
			n := cli.FindContainerNode(cmd)
			if n == nil || len(n.URLs()) == 0 {
				cli.Warn(cmd, "found no node to check in this container")
				return nil
			}
			return n.CheckHealth(cmd.Context())
		},
	}
}
