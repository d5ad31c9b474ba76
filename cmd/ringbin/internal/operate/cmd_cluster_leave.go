package operate

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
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
		Use: "leave [ID|NAME]", Short: "Drain a running member and remove it from the cluster",
		Long: `Decommission a running member. Its content is moved to the other nodes, its vote
and leadership are transferred, and then it exits. If you do not specify a
member, the node that receives the request leaves.

The process runs in the background and survives restarts and leader changes. Use
--wait to wait for it, or "ringbin cluster abort-leave" to cancel it.

With erasure coding, the remaining nodes need free space for the member's content,
and coded content must still survive the loss of any one node or zone.`,
	}

	cmd.Flags().BoolVar(&force, "force", false, "continue even if this reduces the number of replicas or leaves no fault tolerance")
	cmd.Flags().BoolVar(&wait, "wait", false, "wait until the member has left")
	undo := addHiddenUndoFlag(cmd)
	o := cli.AddOperatorFlags(cmd)
	cmd.Args = o.WithTypedFlags(cobra.MaximumNArgs(1))
	cmd.ValidArgsFunction = o.RemoteCompletion(o.OperatorClient, false, completeMemberNames)

	o.SetRunWithClient(o.OperatorClient, func(cmd *cobra.Command, c *client.Client, args []string) error {
		switch {
		case *undo && (o.OnCommandLine["force"] || o.OnCommandLine["wait"]):
			return exitcode.Usagef("undo: keeps the member in the cluster, so it cannot be combined with --force or --wait")
		case *undo:
			return abortLeave(cmd, c, args)
		}

		m, err := resolveMember(cmd, c, args)
		if err != nil {
			return err
		}
		if force && m.UploadOutage != "" { // without --force, the refusal says it
			cli.Warn(cmd, "%s. To cancel the drain, run \"ringbin cluster abort-leave %s\"", cli.SanitizeForTerminal(m.UploadOutage), m.ID)
		}

		id := m.ID
		var l operations.Leaving
		if err := c.Call(cmd.Context(), http.MethodPost, leavePath(id), map[string]bool{"force": force}, &l); err != nil {
			return err
		}

		if wait {
			if err := waitUntilLeft(cmd, c, id); err != nil {
				return err
			}
		}

		return cli.PrintResult(cmd, l, func(w io.Writer) {
			for _, text := range l.Warnings {
				_, _ = fmt.Fprintln(w, "note:", text)
			}
			if wait {
				_, _ = fmt.Fprintln(w, id, "has left")
				return
			}
			_, _ = fmt.Fprintln(w, id, "is leaving: \"ringbin cluster status\" shows the progress")
		})
	})
	return cmd
}

func leavePath(id string) string { return "/api/admin/cluster/nodes/" + url.PathEscape(id) + "/leave" }

// resolveMember returns the member with the given id or name. If args is empty, it returns the node that answers.
func resolveMember(cmd *cobra.Command, c *client.Client, args []string) (operations.MemberStatus, error) {
	var s operations.ClusterStatus
	if err := c.Call(cmd.Context(), http.MethodGet, "/api/admin/cluster", nil, &s); err != nil {
		return operations.MemberStatus{}, err
	}
	if len(args) == 0 {
		return findMember(s, s.Node)
	}
	return findMember(s, args[0])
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

// waitUntilLeft polls the cluster's status until the member with this id has left. A member that has left stops
// answering, so the client then tries its other URLs. If none answers, waitUntilLeft still succeeds, provided
// that the last status showed the member leaving with no partitions or shards left.
func waitUntilLeft(cmd *cobra.Command, c *client.Client, id string) error {
	c.Timeout = min(c.Timeout, leaveSilence)
	c.Waiting = nil // print no retry notice: a member that has left stops answering

	empty := false
	obstacle := ""
	for {
		var s operations.ClusterStatus
		if err := c.Call(cmd.Context(), http.MethodGet, "/api/admin/cluster", nil, &s); err != nil {
			if empty {
				return nil // the member has left
			}
			return err
		}

		if obstacle == "" && s.Rebalance.Obstacle != "" {
			cli.Warn(cmd, "still waiting: %s", cli.SanitizeForTerminal(s.Rebalance.Obstacle))
		}
		obstacle = s.Rebalance.Obstacle

		there := false
		for _, n := range s.Nodes {
			if n.ID == id {
				there = true
				empty = n.Leaving && n.Partitions == 0 && n.Shards == 0
			}
		}
		if !there {
			return nil
		}

		select {
		case <-cmd.Context().Done():
			return cmd.Context().Err()
		case <-time.After(leavePoll):
		}
	}
}

func clusterAbortLeaveCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "abort-leave ID|NAME", Short: "Stop draining a member and keep it in the cluster", Args: cobra.ExactArgs(1)}
	o := cli.AddOperatorFlags(cmd)
	cmd.ValidArgsFunction = o.RemoteCompletion(o.OperatorClient, false, completeMemberNames)
	o.SetRunWithClient(o.OperatorClient, abortLeave)
	return cmd
}

func abortLeave(cmd *cobra.Command, c *client.Client, args []string) error {
	m, err := resolveMember(cmd, c, args)
	if err != nil {
		return err
	}
	return cli.PrintResponse(cmd, c, http.MethodDelete, leavePath(m.ID), nil, func(w io.Writer, _ operations.Leaving) {
		_, _ = fmt.Fprintln(w, m.ID, "stays")
	})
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
