package serve

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/service/operations"
)

// Limits of waiting for the rebalance after a development cluster has grown.
const (
	devRebalanceWait = 30 * time.Second
	devRebalancePoll = 200 * time.Millisecond
)

func devGrowCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "grow COUNT", Short: "Add nodes to the \"ringbin dev\" cluster", Args: cobra.ExactArgs(1),
		Long: `Add nodes to the running "ringbin dev" cluster until it has COUNT of them, at most 9.
The command waits up to 30 seconds for the new nodes to fetch their share of the
content. Later runs of "ringbin dev" start the new nodes too.`,
	}

	dir := addDevDirFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		count, err := strconv.Atoi(args[0])
		if err != nil || count < 1 || count > devNodesMax {
			return exitcode.Usagef("%.40q is not a number of nodes from 1 to %d, as in \"ringbin dev grow 5\"", args[0], devNodesMax)
		}

		r, err := sendControlRequest(cmd.Context(), dir(), devOrder{Grow: count})
		if err != nil {
			return err
		}

		return cli.PrintResult(cmd, r, func(w io.Writer) {
			r.printRunning(w)
			if r.Rebalancing {
				_, _ = fmt.Fprintln(w, "The rebalance has not finished; \"ringbin cluster status\" shows its progress.")
			}
		})
	}
	return cmd
}

// grow adds nodes until there are `count`, and reports whether they still lack their share of the ring.
func (d *devCluster) grow(ctx context.Context, count int) (rebalancing bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, devReady+devRebalanceWait)
	defer cancel()
	if err := d.checkGrowth(ctx, count); err != nil {
		return false, err
	}

	// The number is saved first, because a member that the next run did not start would endanger the quorum.
	grown := d.state
	grown.Nodes = count
	if err := d.saveJSON(devFile, grown); err != nil {
		return false, err
	}
	d.state = grown

	first := len(d.nodes)
	d.nodes = append(d.nodes, make([]*devProcess, count-first)...)

	for i := first; i < count; i++ {
		if err := d.startNode(ctx, i, 0); err != nil {
			return false, err
		}
		d.logf("%s joins at http://%s as process %d", nodeName(i), d.addr(i, 0), d.nodes[i].cmd.Process.Pid)
	}
	if err := d.awaitStage(ctx, stageReady, d.runningNodes()); err != nil {
		return false, err
	}
	return d.awaitRebalance(ctx)
}

func (d *devCluster) checkGrowth(ctx context.Context, count int) error {
	if count < len(d.nodes) {
		return exitcode.Attach(exitcode.Refused,
			fmt.Errorf("the cluster already has %d nodes: to start over with fewer, stop \"ringbin dev\" and delete %s", len(d.nodes), d.o.dir))
	}
	if i := slices.Index(d.nodes, nil); i >= 0 {
		return exitcode.Attach(exitcode.Refused, fmt.Errorf("%s is not running: first run \"ringbin dev start %[1]s\"", nodeName(i)))
	}
	if !d.portsFree(ctx, len(d.nodes), count) {
		return exitcode.Attach(exitcode.Refused,
			fmt.Errorf("the new nodes need free ports from %s to %s: stop the program that uses them, or restart \"ringbin dev\" with another --http-base-port",
				d.addr(len(d.nodes), 0), d.addr(count-1, adminOffset)))
	}
	return nil
}

// awaitRebalance waits until every member has its share of the ring, for at most devRebalanceWait.
func (d *devCluster) awaitRebalance(ctx context.Context) (unfinished bool, err error) {
	c, err := d.operatorClient()
	if err != nil {
		return false, err
	}

	late := time.After(devRebalanceWait)
	for {
		var s operations.ClusterStatus
		if err := c.Call(ctx, http.MethodGet, "/api/admin/cluster", nil, &s); err != nil {
			return false, err
		}
		anyEmpty := slices.ContainsFunc(s.Nodes, func(m operations.MemberStatus) bool { return m.Partitions == 0 })
		isBalanced := len(s.Nodes) >= len(d.nodes) && !anyEmpty && s.NextRing == 0
		if isBalanced {
			return false, nil
		}

		select {
		case <-late:
			return true, nil
		case <-time.After(devRebalancePoll):
		}
	}
}
