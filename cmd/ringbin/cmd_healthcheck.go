package main

import "github.com/spf13/cobra"

// healthcheckCommand is the image's HEALTHCHECK. Every container inherits that, and some supervisors replace an unhealthy
// one. Unlike "doctor --ready", it must therefore pass with any options, and in a container that runs another command.
func healthcheckCommand() *cobra.Command {
	return &cobra.Command{
		Use: "healthcheck", Short: "Check the node in this container", Args: cobra.NoArgs, Hidden: true,
		PersistentPreRun: func(*cobra.Command, []string) {}, // only the node's options matter
		RunE: func(cmd *cobra.Command, _ []string) error {
			n := findContainerNode(cmd)
			if n == nil || len(n.urls()) == 0 {
				warn(cmd, "found no node to check in this container")
				return nil
			}
			return n.checkHealth(cmd.Context())
		},
	}
}
