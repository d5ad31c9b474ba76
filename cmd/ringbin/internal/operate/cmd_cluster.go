package operate

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/health"
	"ringbin/node/service/operations"
	"ringbin/storage"
)

// ClusterCommand returns the command "cluster".
func ClusterCommand() *cobra.Command {
	return cli.ParentCommand("cluster", "Manage cluster membership (operator)",
		clusterStatusCommand(),
		clusterEventsCommand(),
		clusterLocateCommand(),
		clusterLostCommand(),
		clusterRemoveCommand(),
		clusterLeaveCommand(),
		clusterAbortLeaveCommand(),
		clusterHoldCommand(true),
		clusterHoldCommand(false),
		clusterRecoverCommand(),
		clusterRejoinCommand(),
		clusterHandoverCommand(),
	)
}

func clusterStatusCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "status", Short: "Show the members and their state", Args: cobra.NoArgs,
		Long: `Show the state of each member, along with the cluster's total content, its
capacity, its drives and the time and target of the last backup. With erasure coding, it also shows how
much content is stored in each form, which failures it survives, and what is
still to be converted. If any content is coded, the members first test their
drives, which spins up idle ones.

Problems are printed to standard error in order of severity, with the same
advice that "ringbin doctor" gives. Use --quiet to hide them.`,
	}
	o := cli.AddOperatorFlags(cmd)
	cached := addCachedFlag(cmd)

	o.SetRunWithClient(o.OperatorClient, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		path := "/api/admin/cluster?test_drives=" + strconv.FormatBool(!*cached)
		return cli.PrintResponse(cmd, c, http.MethodGet, path, nil, func(w io.Writer, s operations.ClusterStatus) {
			printStatus(w, s)

			// Scripts search standard output for words such as "down" and "leader", which advice also contains.
			if !cli.IsFlagTrue(cmd, "quiet") {
				for _, f := range s.Findings {
					printFinding(cmd.ErrOrStderr(), f)
				}
			}

			for _, n := range s.Nodes {
				if n.SilentSince != nil {
					printReplacementAdvice(w, health.DownMember{ID: n.ID, Name: n.Name, Since: *n.SilentSince, Replace: n.Replace})
				}
			}
		})
	})
	return cmd
}

func printStatus(w io.Writer, s operations.ClusterStatus) {
	_, _ = fmt.Fprintf(w, "cluster %s  term %d  applied %d  ring %d  R %d  W %d  level %d\n", s.ClusterID, s.Term, s.Applied, s.RingVersion, s.R, s.W, s.Level)
	if len(s.Behind) > 0 {
		_, _ = fmt.Fprintf(w, "level %d waits for: %s\n", s.Newest, strings.Join(s.Behind, ", "))
	}

	switch {
	case s.NextRing != 0:
		_, _ = fmt.Fprintf(w, "ring %d is being filled: %d of %d partitions to be handed over, %d blobs of %d bytes to be fetched\n",
			s.NextRing, s.Rebalance.Left, storage.Partitions, s.Rebalance.Blobs, s.Rebalance.Bytes)
	case s.Rebalance.Pending:
		_, _ = fmt.Fprintln(w, "a rebalance begins when no further node has joined or left for a few seconds")
	case s.Rebalance.Held:
		_, _ = fmt.Fprintln(w, "rebalancing is paused: run \"ringbin cluster resume-move\" to continue")
	}
	if s.Rebalance.Obstacle != "" && s.NextRing != 0 {
		_, _ = fmt.Fprintln(w, "the rebalance is held up:", cli.SanitizeForTerminal(s.Rebalance.Obstacle))
	}

	printMembers(w, s)
	printCapacity(w, s)
	printLeftovers(w, s.Nodes)
	if s.Stored != nil {
		printStored(w, *s.Stored)
	}
	if s.Coding != nil {
		printCoding(w, *s.Coding)
	}

	if drives := drivesOf(s.Nodes); len(drives) > 0 {
		_, _ = fmt.Fprintln(w)
		printDrives(w, drives)
	}

	if s.LastBackup != nil {
		_, _ = fmt.Fprintf(w, "last backup %s, through %s\n", s.LastBackup.At.Format(time.RFC3339), cmp.Or(s.LastBackup.Node, "unnamed"))
		if s.LastBackup.Target != "" { // on its own line, because scripts read the node's name to the end of the previous one
			_, _ = fmt.Fprintf(w, "  stored in %s\n", cli.SanitizeForTerminal(s.LastBackup.Target))
		}
	}

	for _, f := range s.Followers {
		state := "has not finished its first snapshot"
		if f.Reaches != nil {
			state = fmt.Sprintf("reaches %s, %s ago", f.Reaches.Format(time.RFC3339), time.Duration(f.LagSeconds)*time.Second)
		}
		kind := "continuous backup"
		if f.Standby {
			kind = "standby"
		}
		_, _ = fmt.Fprintln(w, kind, cli.SanitizeForTerminal(f.Name), state)
	}

	if s.Handover != nil {
		printHandover(w, *s.Handover)
	}
}

// printMembers prints the table of members. It has a column for zones only if a member is in one.
func printMembers(w io.Writer, s operations.ClusterStatus) {
	header := "NAME\tID\tROLE\tSTATE\tRPC\tPARTITIONS\tBLOBS\tBYTES\tMISSING\tAPPLIED\tFREE"
	if len(s.Zones) > 0 {
		header += "\tZONE"
	}

	cli.PrintTable(w, header, s.Nodes, func(n operations.MemberStatus) []any {
		role := "non-voter"
		switch {
		case n.Leader:
			role = "leader"
		case n.Voter:
			role = "voter"
		}

		state := "down"
		if n.Alive {
			state = "up"
		}
		if n.Leaving {
			state += ", leaving"
		}
		if n.NoContent {
			state += ", no content"
		}

		free := "-"
		if n.TotalBytes > 0 {
			free = humanize.IBytes(uint64(n.FreeBytes))
		}

		row := []any{n.Name, n.ID, role, state, n.RPC, n.Partitions, n.Blobs, n.Bytes, n.Missing, n.Applied, free}
		if len(s.Zones) > 0 {
			row = append(row, cmp.Or(n.Zone, "-"))
		}
		return row
	})
}

// printCapacity prints the zones, and how much content fits into the cluster.
func printCapacity(w io.Writer, s operations.ClusterStatus) {
	for _, z := range s.Zones {
		_, _ = fmt.Fprintf(w, "zone %s: %d of %s up, %s\n", cli.EscapeCell(z.Name), z.Alive, english.Plural(z.Nodes, "node", ""), english.Plural(z.Voters, "voter", ""))
	}

	c := s.Capacity
	if c == nil {
		return
	}
	_, _ = fmt.Fprintf(w, "usable capacity %s, %s free, limited by %s\n", humanize.IBytes(uint64(c.UsableBytes)), humanize.IBytes(uint64(c.FreeBytes)), c.LimitedBy)

	for _, n := range s.Nodes {
		if c.DataDirFirst && n.Name == c.LimitedBy { // on its own line, because scripts read the previous one
			const form = "  its data directory fills before its drives: %s of %s are free on that volume\n"
			_, _ = fmt.Fprintf(w, form, humanize.IBytes(uint64(n.DataFreeBytes)), humanize.IBytes(uint64(n.DataTotalBytes)))
		}
	}
}

// printLeftovers prints what the members still store of the content that has moved or was converted, and for how long.
func printLeftovers(w io.Writer, members []operations.MemberStatus) {
	for _, m := range members {
		left := m.Leftovers
		if left == nil {
			continue
		}

		var when string
		switch {
		case left.KeptUntil == nil:
			when = "erased as soon as all owners confirm their copies"
		case left.WeakRing:
			when = "kept until " + left.KeptUntil.Format(time.RFC3339) + ", because their content has less redundancy than the settings require"
		default:
			when = "kept until " + left.KeptUntil.Format(time.RFC3339) + " unless space runs short"
		}
		size := humanize.IBytes(uint64(left.Bytes))
		_, _ = fmt.Fprintf(w, "leftovers on %s: %s in %s, %s\n", m.Name, size, english.Plural(int(left.Blobs), "blob", ""), when)
	}
}

// printStored prints the cluster's total. The time matters because a large cluster is counted less often than it is asked.
func printStored(w io.Writer, s operations.StoredStatus) {
	_, _ = fmt.Fprintf(w, "total content %s in %s, counted at %s\n",
		humanize.IBytes(uint64(s.Bytes)), english.Plural(int(s.Contents), "blob", ""), s.CountedAt.Format(time.RFC3339))
}

// printCoding prints how much content is stored in each form, and what it survives.
func printCoding(w io.Writer, c operations.CodingStatus) {
	size := func(bytes int64) string { return humanize.IBytes(uint64(max(bytes, 0))) }
	tally := func(t operations.ContentTally) string {
		return size(t.Bytes) + " in " + english.Plural(int(t.Contents), "blob", "")
	}

	_, _ = fmt.Fprintf(w, "erasure coding %s: %s due for conversion, %s waiting for the grace period\n", c.Setting, tally(c.Due), tally(c.Waiting))
	if c.Obstacle != "" {
		_, _ = fmt.Fprintln(w, "conversion is held up:", cli.SanitizeForTerminal(c.Obstacle))
	}

	_, _ = fmt.Fprintf(w, "on disk: %s of replicas, %s of shards\n", size(c.ReplicaBytes), size(c.ShardBytes))
	_, _ = fmt.Fprintf(w, "replicated content: when complete, survives the loss of %s\n", c.Replicas.Survives)
	for _, s := range c.Schemes {
		_, _ = fmt.Fprintf(w, "coded with %s: %s in %s; when complete, survives the loss of %s\n", s.Scheme, size(s.Bytes), english.Plural(int(s.Contents), "blob", ""), s.Survives)
	}

	if text := c.MarginText(); text != "" {
		_, _ = fmt.Fprintln(w, "margin now:", text)
		if !c.DrivesTested {
			_, _ = fmt.Fprintln(w, "idle drives were not tested, so the margin may be lower")
		}
	}
}

// event is an entry of the cluster's event history, as the API returns it.
type event struct {
	At      time.Time     `json:"at"`
	Kind    string        `json:"kind"`
	What    string        `json:"what"`
	More    string        `json:"more,omitempty"`
	Subject string        `json:"subject,omitempty"`
	Text    string        `json:"text,omitempty"`
	Amount  int64         `json:"amount,omitempty"`
	By      string        `json:"by,omitempty"`
	Changes []eventChange `json:"changes,omitempty"`
}

type eventChange struct {
	Name   string `json:"name"`
	Old    string `json:"old"`
	New    string `json:"new"`
	Secret bool   `json:"secret,omitempty"`
}

func clusterEventsCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "events", Short: "Show the cluster's activity log", Args: cobra.NoArgs,
		Long: `Show the cluster's activity log in chronological order.

The log records node outages, leader changes, missing replicas, abuse reports,
takedowns, deposits, changes to settings, backups and operator logins. A change
shows who made it, and its old and new values except for secrets. Events are
kept for 90 days, up to 1000 of each kind.`,
	}
	o := cli.AddOperatorFlags(cmd)

	o.SetRunWithClient(o.OperatorClient, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		all, err := cli.FetchAllPages[event](cmd.Context(), c, "/api/admin/cluster/events", "events")
		if err != nil {
			return err
		}

		slices.Reverse(all)
		return cli.PrintList(cmd, all, "TIME\tWHAT\tMORE\tBY", func(e event) []any {
			return []any{e.At.Format(time.RFC3339), cli.EscapeCell(e.What), cli.EscapeCell(e.More), cli.EscapeCell(e.By)}
		})
	})
	return cmd
}

func completeMemberNames(ctx context.Context, c *client.Client) ([]cobra.Completion, error) {
	var s operations.ClusterStatus
	if err := c.Call(ctx, http.MethodGet, "/api/admin/cluster", nil, &s); err != nil {
		return nil, err
	}

	var all []cobra.Completion
	for _, n := range s.Nodes {
		state := "down"
		if n.Alive {
			state = "up"
		}
		all = append(all, cobra.CompletionWithDesc(n.Name, n.RPC+", "+state))
	}
	return all, nil
}
