package cli

import (
	"context"
	"net/http"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/node/datadir"
	"ringbin/storage"
)

// checkSameClusterAsConfig refuses a command whose --config describes a node of one cluster, while RINGBIN_URL leads to
// another. The credentials cannot show that mistake, because a restored copy accepts those of its original.
//
// It needs evidence from both sides, so a data directory that it cannot read, or a server that does not respond, passes.
func checkSameClusterAsConfig(cmd *cobra.Command, c *client.Client) error {
	if !variableOverridesConfigURL(cmd) {
		return nil
	}

	config, _ := GivenConfig(cmd)
	dir := config.Text("data-dir")
	members := datadir.PeekIdentity(dir).Peers
	if dir == "" || len(members) == 0 {
		return nil
	}

	responder := probeNodeID(cmd.Context(), c)
	if _, isMember := members[responder]; isMember || responder == "" {
		return nil
	}
	return exitcode.Usagef("nothing was done, because %s leads to %s, which is not in the cluster of the node in %s. "+
		"To reach that node, unset %[1]s. To reach the other, give its address with --url", EnvName("url"), c.URL(), config.Path)
}

// probeNodeID returns the id of the node that a client reaches, or "".
func probeNodeID(ctx context.Context, c *client.Client) storage.NodeID {
	ctx, cancel := context.WithTimeout(ctx, ConnectWithin)
	defer cancel()
	response, err := c.Probe(ctx, http.MethodHead, "/healthz")
	if err != nil {
		return ""
	}
	defer func() { _ = response.Body.Close() }() // it is empty
	return storage.NodeID(response.Header.Get("X-Node"))
}
