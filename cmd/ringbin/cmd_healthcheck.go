package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"ringbin/node/datadir"
)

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

// healthCheckWithin is how long the container's node may take to respond.
const healthCheckWithin = 10 * time.Second

// checkHealth requires a single node to be ready. A node that depends on others only has to respond, because Swarm
// resolves the names of healthy containers only, so that a cluster could never form.
func (n *containerNode) checkHealth(ctx context.Context) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, n.urls()[0]+"/readyz", http.NoBody)
	if err != nil {
		return err
	}

	anyCertificate := &tls.Config{InsecureSkipVerify: true} //nolint:gosec // it names the public host, and the request has no secret
	probe := http.Client{Timeout: healthCheckWithin, Transport: &http.Transport{TLSClientConfig: anyCertificate, DisableKeepAlives: true}}
	response, err := probe.Do(request)
	if err != nil {
		return fmt.Errorf("the node does not respond: %w", err)
	}
	_ = response.Body.Close() // only the status matters

	dependsOnOthers := hasOtherNodes(n.serve) || len(datadir.PeekIdentity(n.dataDir()).Peers) > 1
	if response.StatusCode != http.StatusOK && !dependsOnOthers {
		return errors.New(`the node is not ready: run "ringbin doctor" in the container for the reasons`)
	}
	return nil
}
