package operate

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/service/operations"
)

// Times for waiting until a member has left.
const (
	leavePoll    = time.Second      // between two queries
	leaveSilence = 10 * time.Second // longest time without a response from any URL
)

func clusterLeaveCommand() *cobra.Command {
	var force, wait bool
	cmd := &cobra.Command{
		Use: "leave [ID|NAME]...", Short: "Drain running members and remove them from the cluster",
		Long: `Decommission running members. Their content is moved to the other nodes in one
rebalance, their votes and the leadership are transferred, and then they exit.
If you do not specify a member, the node that receives the request leaves.

The process runs in the background and survives restarts and leader changes. Use
--wait to wait for it, or "ringbin cluster abort-leave" to cancel it.

With erasure coding, the remaining nodes need free space for that content,
and coded content must still survive the loss of any one node or zone.`,
	}

	cmd.Flags().BoolVar(&force, "force", false, "continue even if this reduces the number of replicas or leaves no fault tolerance")
	cmd.Flags().BoolVar(&wait, "wait", false, "wait until the members have left")
	undo := addHiddenUndoFlag(cmd)
	o := cli.AddOperatorFlags(cmd)
	cmd.Args = o.WithTypedFlags(cobra.ArbitraryArgs)
	cmd.ValidArgsFunction = o.RemoteCompletion(o.OperatorClient, true, completeMemberNames)

	o.SetRunWithClient(o.OperatorClient, func(cmd *cobra.Command, c *client.Client, args []string) error {
		switch {
		case *undo && (force || o.OnCommandLine["wait"]):
			return exitcode.Usagef("undo: keeps the member in the cluster, so it cannot be combined with --force or --wait")
		case *undo:
			return abortLeave(cmd, c, args)
		}

		members, err := resolveMembers(cmd, c, args)
		if err != nil {
			return err
		}
		var ids []string
		for _, m := range members {
			ids = append(ids, m.ID)
			if force && m.UploadOutage != "" { // without --force, the refusal says it
				cli.Warn(cmd, "%s. To cancel the drain, run \"ringbin cluster abort-leave %s\"", cli.SanitizeForTerminal(m.UploadOutage), m.ID)
			}
		}

		result, err := startLeave(cmd, c, ids, force)
		if err != nil {
			return err
		}
		outcome := `is leaving: "ringbin cluster status" shows the progress`
		if wait {
			if err := waitUntilLeft(cmd, c, ids); err != nil {
				return err
			}
			outcome = "has left"
		}

		return cli.PrintResult(cmd, result, func(w io.Writer) {
			for _, text := range result.Warnings {
				_, _ = fmt.Fprintln(w, "note:", text)
			}
			for _, id := range ids {
				_, _ = fmt.Fprintln(w, id, outcome)
			}
		})
	})
	return cmd
}

// leaveResult is what "cluster leave" prints. It has ID for one member, and IDs for several.
type leaveResult struct {
	ID       string   `json:"id,omitempty"`
	IDs      []string `json:"ids,omitempty"`
	Leaving  bool     `json:"leaving"`
	Warnings []string `json:"warnings"`
}

// startLeave asks for all members in one request, so that the cluster judges what it loses with all of them.
func startLeave(cmd *cobra.Command, c *client.Client, ids []string, force bool) (leaveResult, error) {
	request := struct {
		Nodes []string `json:"nodes,omitempty"`
		Force bool     `json:"force"`
	}{Force: force}
	path := leavePath(ids[0])
	if len(ids) > 1 {
		path = "/api/admin/cluster/leave"
		request.Nodes = ids
	}

	result := leaveResult{Leaving: true}
	err := c.Call(cmd.Context(), http.MethodPost, path, request, &result)
	return result, err
}

func leavePath(id string) string { return "/api/admin/cluster/nodes/" + url.PathEscape(id) + "/leave" }

// resolveMembers returns the members with the given ids or names, each once. If args is empty, it returns the node that answers.
func resolveMembers(cmd *cobra.Command, c *client.Client, args []string) ([]operations.MemberStatus, error) {
	var s operations.ClusterStatus
	if err := c.Call(cmd.Context(), http.MethodGet, "/api/admin/cluster", nil, &s); err != nil {
		return nil, err
	}
	if len(args) == 0 {
		args = []string{s.Node}
	}

	var members []operations.MemberStatus
	for _, ref := range args {
		m, err := findMember(s, ref)
		if err != nil {
			return nil, err
		}
		if !slices.ContainsFunc(members, func(other operations.MemberStatus) bool { return other.ID == m.ID }) {
			members = append(members, m)
		}
	}
	return members, nil
}

// noMemberError reports an id or name that no member has.
type noMemberError string

// Error implements error.
func (e noMemberError) Error() string {
	return fmt.Sprintf("no member has the ID or name %q", string(e))
}

// findMember returns the member with an id or a name.
func findMember(s operations.ClusterStatus, ref string) (operations.MemberStatus, error) {
	var found []operations.MemberStatus
	for _, n := range s.Nodes {
		if n.ID == ref {
			return n, nil
		}
		if n.Name == ref {
			found = append(found, n)
		}
	}

	switch len(found) {
	case 0:
		return operations.MemberStatus{}, exitcode.Attach(exitcode.NotFound, noMemberError(ref))
	case 1:
		return found[0], nil
	}

	ids := make([]string, len(found))
	for i, n := range found {
		ids[i] = n.ID
	}
	return operations.MemberStatus{}, fmt.Errorf("several members have the name %q: use one of the IDs %s", ref, strings.Join(ids, ", "))
}

// waitUntilLeft polls the cluster's status until the members with these ids have left. A member that has left stops
// answering, so the client then tries its other URLs. If none answers, waitUntilLeft still succeeds, provided
// that the last status showed them leaving with no partitions or shards left.
func waitUntilLeft(cmd *cobra.Command, c *client.Client, ids []string) error {
	c.Timeout = min(c.Timeout, leaveSilence)
	c.Waiting = nil // print no retry notice: a member that has left stops answering

	empty := false
	obstacle := ""
	for {
		var s operations.ClusterStatus
		if err := c.Call(cmd.Context(), http.MethodGet, "/api/admin/cluster", nil, &s); err != nil {
			if empty {
				return nil // the member that answered has left
			}
			return err
		}

		if obstacle == "" && s.Rebalance.Obstacle != "" {
			cli.Warn(cmd, "still waiting: %s", cli.SanitizeForTerminal(s.Rebalance.Obstacle))
		}
		obstacle = s.Rebalance.Obstacle

		remaining := slices.DeleteFunc(s.Nodes, func(n operations.MemberStatus) bool { return !slices.Contains(ids, n.ID) })
		if len(remaining) == 0 {
			return nil
		}
		empty = !slices.ContainsFunc(remaining, func(n operations.MemberStatus) bool {
			return !n.Leaving || n.Partitions > 0 || n.Shards > 0
		})

		select {
		case <-cmd.Context().Done():
			return cmd.Context().Err()
		case <-time.After(leavePoll):
		}
	}
}

func clusterAbortLeaveCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "abort-leave ID|NAME...", Short: "Stop draining members and keep them in the cluster", Args: cobra.MinimumNArgs(1)}
	o := cli.AddOperatorFlags(cmd)
	cmd.ValidArgsFunction = o.RemoteCompletion(o.OperatorClient, true, completeMemberNames)
	o.SetRunWithClient(o.OperatorClient, abortLeave)
	return cmd
}

func abortLeave(cmd *cobra.Command, c *client.Client, args []string) error {
	members, err := resolveMembers(cmd, c, args)
	if err != nil {
		return err
	}

	for _, m := range members {
		err := cli.PrintResponse(cmd, c, http.MethodDelete, leavePath(m.ID), nil, func(w io.Writer, _ operations.Leaving) {
			_, _ = fmt.Fprintln(w, m.ID, "stays")
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func clusterHoldCommand(hold bool) *cobra.Command {
	cmd := &cobra.Command{
		Use: "abort-move", Short: "Cancel the current rebalance and pause rebalancing", Args: cobra.NoArgs,
		Long: `Cancel the current rebalance. Rebalancing stays paused until you run "ringbin
cluster resume-move" or the membership changes.

Partitions that have already moved stay on their new nodes, and no replicas are
lost.`,
	}

	var force bool
	undo := new(false)
	if hold {
		undo = addHiddenUndoFlag(cmd)
	} else {
		cmd.Use = "resume-move"
		cmd.Short = "Resume rebalancing after abort-move"
		cmd.Long = `Resume rebalancing after "ringbin cluster abort-move".

The cluster also holds a rebalance whose result would not fit, or in which coded
content would survive fewer failures. "ringbin cluster status" then shows the
figures, and --force starts that rebalance anyway.`
		cmd.Flags().BoolVar(&force, "force", false, "also start a rebalance that the cluster holds")
	}
	o := cli.AddOperatorFlags(cmd)

	o.SetRunWithClient(o.OperatorClient, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		type held struct {
			Held     bool    `json:"held"`
			Accepted *string `json:"accepted,omitempty"`
		}

		pause := hold && !*undo
		said := "ring changes go on"
		if pause {
			said = "ring changes are held"
		}

		request := map[string]bool{"hold": pause}
		if force {
			request["force"] = true
		}
		var h held
		if err := c.Call(cmd.Context(), http.MethodPost, "/api/admin/cluster/moves", request, &h); err != nil {
			return err
		}

		return cli.PrintResult(cmd, h, func(w io.Writer) {
			if h.Accepted != nil && *h.Accepted != "" {
				_, _ = fmt.Fprintln(w, "note: rebalancing although", cli.SanitizeForTerminal(*h.Accepted))
			}
			_, _ = fmt.Fprintln(w, said)
		})
	})
	return cmd
}

// addHiddenUndoFlag adds --undo to a command whose reversal the help shows as a command of its own.
func addHiddenUndoFlag(cmd *cobra.Command) *bool {
	undo := cmd.Flags().Bool("undo", false, "")
	cmd.Flags().Lookup("undo").Hidden = true
	cli.IgnoreEnvironment(cmd.Flags(), "undo")
	return undo
}
