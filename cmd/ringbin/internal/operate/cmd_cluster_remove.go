package operate

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/health"
	"ringbin/node/service/operations"
)

func clusterRemoveCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "remove ID|NAME", Short: "Permanently remove a failed member", Args: cobra.ExactArgs(1),
		Long: `Permanently remove a failed member from the cluster. The member cannot rejoin
under its old ID, even if it comes back online.

To decommission a running member, use "ringbin cluster leave" instead, which
moves its content to other nodes first. In a terminal, this command asks for
confirmation if the member is still reachable, or has shards of coded content.
The remaining nodes must rebuild those, so it is better to replace the member
with "ringbin serve --replace". Outside a terminal, it requires --yes.

If content may lose its last replica, or have too few shards for the rebuild,
the command also requires --force.`,
	}

	var force bool
	yes := cli.AddYesFlag(cmd)
	cmd.Flags().BoolVar(&force, "force", false, "remove the member even if content may be lost with it")
	o := cli.AddOperatorFlags(cmd)
	cmd.ValidArgsFunction = o.RemoteCompletion(o.OperatorClient, false, completeMemberNames)

	o.SetRunWithClient(o.OperatorClient, func(cmd *cobra.Command, c *client.Client, args []string) error {
		var s operations.ClusterStatus
		if err := c.Call(cmd.Context(), http.MethodGet, "/api/admin/cluster", nil, &s); err != nil {
			return err
		}

		m, err := findMember(s, args[0])
		if _, unknown := errors.AsType[noMemberError](err); unknown {
			m.ID = args[0] // the node that answered may not know the newest members, so the request below checks the id
		} else if err != nil {
			return err
		}

		if err := confirmRemoval(cmd, m, *yes); err != nil {
			return err
		}

		why := checkQuorumForRemoval(s)
		if why != nil && len(o.URLs) == 1 { // with several URLs, another node may still reach a majority
			return why
		}

		err = removeMember(cmd, c, m.ID, force)
		if why != nil && errors.Is(err, client.ErrTimeout) {
			return why
		}
		return err
	})
	return cmd
}

// confirmRemoval prints what the removal costs, and requires a confirmation. Only a person who removes a failed member
// without shards is not asked.
func confirmRemoval(cmd *cobra.Command, m operations.MemberStatus, yes bool) error {
	w := cmd.ErrOrStderr()
	if m.RemovalCost != "" {
		_, _ = fmt.Fprintln(w, m.RemovalCost)
	}
	if m.UploadOutage != "" {
		_, _ = fmt.Fprintf(w, "Without it, %s.\n", cli.SanitizeForTerminal(m.UploadOutage))
	}

	isRoutine := !m.Alive && m.RemovalCost == "" && m.UploadOutage == ""
	needsNoQuestion := isRoutine && isInteractive(cmd)
	if yes || needsNoQuestion {
		return nil
	}

	if m.Alive {
		_, _ = fmt.Fprintf(w, "%s (%s, %s) is still running, and cannot rejoin once it is removed.\nTo move its content to other nodes first, use \"ringbin cluster leave %s\".\n",
			m.Name, m.ID, m.RPC, m.ID)
	}
	return cli.Confirm(cmd, yes, "Remove it permanently?", "nothing was removed")
}

// checkQuorumForRemoval returns an error that explains why no member can be removed, or nil if a majority of the
// voters answers.
func checkQuorumForRemoval(s operations.ClusterStatus) error {
	voters, responding := 0, 0
	var down []string
	for _, n := range s.Nodes {
		switch {
		case !n.Voter:
		case n.Alive:
			voters++
			responding++
		default:
			voters++
			down = append(down, n.Name)
		}
	}
	if voters == 0 || responding > voters/2 {
		return nil
	}

	return exitcode.Attach(exitcode.Unavailable, fmt.Errorf(
		"%d of %d voters are reachable, and without a quorum no member can be removed: start %s. %s",
		responding, voters, strings.Join(down, ", "), strings.TrimSuffix(health.AdviceQuorumLost, ".")))
}

func removeMember(cmd *cobra.Command, c *client.Client, id string, force bool) error {
	var r struct {
		ID      string `json:"id"`
		Removed bool   `json:"removed"`
	}
	path := "/api/admin/cluster/nodes/" + url.PathEscape(id)
	if force {
		path += "?force=true"
	}
	if err := c.Call(cmd.Context(), http.MethodDelete, path, nil, &r); err != nil {
		return err
	}

	return cli.PrintResult(cmd, r, func(w io.Writer) {
		_, _ = fmt.Fprintln(w, "removed", r.ID)

		var s operations.ClusterStatus
		if err := c.Call(cmd.Context(), http.MethodGet, "/api/admin/cluster", nil, &s); err != nil {
			return // the member is removed, even if the cluster's status can't be read
		}

		voters := 0
		for _, n := range s.Nodes {
			if n.Voter {
				voters++
			}
		}
		tolerated := max(voters-1, 0) / 2
		_, _ = fmt.Fprintf(w, "%d members, %d of them vote: %d may be lost at a time\n", len(s.Nodes), voters, tolerated)
	})
}

// isInteractive reports whether a person uses the command: input and output are
// terminals.
func isInteractive(cmd *cobra.Command) bool {
	return cli.IsTerminal(cmd.InOrStdin()) && cli.IsTerminal(cmd.OutOrStdout())
}
