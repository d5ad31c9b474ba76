package serve

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
)

// "ringbin dev stop", "start" and "grow" send a request, called an order, to the running
// "ringbin dev", which stays the parent process of all nodes. They use a port on loopback, because
// the path of a Unix socket may have only 100 bytes.
const (
	devControlFile = "control.json"
	orderMax       = 4096            // bytes of an order, and of its result
	orderWithin    = 5 * time.Second // timeout for sending an order
)

// devControl is the content of devControlFile, which only this user can read.
type devControl struct {
	Address string `json:"address"`
	Token   string `json:"token"`
}

// devOrder is a request to the running "ringbin dev" to stop, start or add nodes.
type devOrder struct {
	Token string   `json:"token"`
	Start bool     `json:"start"`
	Nodes []string `json:"nodes"`
	Grow  int      `json:"grow,omitempty"` // the number of nodes that the cluster should have

	done chan devResult
}

// devResult is the response to a devOrder.
type devResult struct {
	Nodes   int      `json:"nodes"`
	Running []string `json:"running"`
	Error   string   `json:"error,omitempty"`
	Code    int      `json:"exit_code,omitempty"`

	Rebalancing bool `json:"rebalancing,omitempty"` // added nodes do not have their whole share yet
}

func (r devResult) printRunning(w io.Writer) {
	line := fmt.Sprintf("%d of %d nodes run: %s", len(r.Running), r.Nodes, strings.Join(r.Running, ", "))
	_, _ = fmt.Fprintln(w, strings.TrimSuffix(line, ": "))
	if len(r.Running) <= r.Nodes/2 {
		_, _ = fmt.Fprintln(w, "Without a quorum, the cluster accepts no writes.")
	}
}

func devStopCommand() *cobra.Command {
	return devControlCommand(false, &cobra.Command{
		Use: "stop NODE...", Short: "Kill nodes of the \"ringbin dev\" cluster",
		Long: "Kill nodes of the \"ringbin dev\" cluster with SIGKILL to simulate a crash. The other nodes keep running.",
	})
}

func devStartCommand() *cobra.Command {
	return devControlCommand(true, &cobra.Command{
		Use: "start NODE...", Short: "Restart nodes of the \"ringbin dev\" cluster",
		Long: "Restart nodes of the \"ringbin dev\" cluster and, if a quorum is running, wait until they are ready.\nA node that was removed, or whose directory was deleted, joins as a new node.",
	})
}

// addDevDirFlags adds the flags that name the directory of the running "ringbin dev". The result returns that directory.
func addDevDirFlags(cmd *cobra.Command) func() string {
	var dir, exported string
	cmd.Flags().StringVar(&dir, "data-dir", "./dev", "data directory of the running \"ringbin dev\"")
	// This second flag exists for its environment variable, RINGBIN_DEV_DIR, which "ringbin dev" tells the user
	// to export. Exporting RINGBIN_DATA_DIR instead would also affect "ringbin serve".
	cmd.Flags().StringVar(&exported, "dev-dir", "", "default for --data-dir, set by the export lines of \"ringbin dev\"")

	return func() string {
		if exported != "" && !cmd.Flags().Changed("data-dir") {
			return exported
		}
		return dir
	}
}

func devControlCommand(start bool, cmd *cobra.Command) *cobra.Command {
	dir := addDevDirFlags(cmd)
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 || len(args) > devNodesMax {
			return fmt.Errorf("name 1 to %d nodes, as in \"ringbin dev %s n2\"", devNodesMax, cmd.Name())
		}
		return nil
	}

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		r, err := sendControlRequest(cmd.Context(), dir(), devOrder{Start: start, Nodes: args})
		if err != nil {
			return err
		}
		return cli.PrintResult(cmd, r, r.printRunning)
	}
	return cmd
}

// sendControlRequest sends an order to the "ringbin dev" process that uses dir, and waits for the
// result.
func sendControlRequest(ctx context.Context, dir string, o devOrder) (r devResult, err error) {
	notRunning := exitcode.Attach(exitcode.Unavailable,
		fmt.Errorf("\"ringbin dev\" is not running in %s: start it and paste its export lines, or set --data-dir", dir))

	var c devControl
	text, err := os.ReadFile(filepath.Join(dir, devControlFile))
	if errors.Is(err, os.ErrPermission) {
		return r, err
	}
	if err != nil {
		return r, notRunning
	}
	if err := json.Unmarshal(text, &c); err != nil {
		return r, notRunning
	}

	dialer := net.Dialer{Timeout: orderWithin}
	conn, err := dialer.DialContext(ctx, "tcp", c.Address)
	if err != nil {
		return r, notRunning
	}
	defer func() { _ = conn.Close() }() // the result has arrived, or the error is known

	// The request may have to wait twice: for the cluster to start, and then for the requested nodes to start.
	ctx, cancel := context.WithTimeout(ctx, 2*devReady+devRebalanceWait+orderWithin)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = conn.Close() }) // ends the read below

	o.Token = c.Token
	if err := json.NewEncoder(conn).Encode(o); err != nil {
		return r, notRunning
	}
	if err := json.NewDecoder(io.LimitReader(conn, orderMax)).Decode(&r); err != nil {
		return r, notRunning
	}
	if r.Error != "" {
		return r, exitcode.Attach(r.Code, errors.New(r.Error))
	}
	return r, nil
}

// listenForControlRequests accepts orders from "ringbin dev stop" and "ringbin dev start" on a loopback
// port. It sends them to the channel one at a time, until stop is called.
func (d *devCluster) listenForControlRequests(ctx context.Context, orders chan<- devOrder) (stop func(), err error) {
	var lc net.ListenConfig
	l, err := lc.Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}

	c := devControl{Address: l.Addr().String(), Token: rand.Text()}
	if err := d.saveJSON(devControlFile, c); err != nil {
		return nil, errors.Join(err, l.Close())
	}

	ctx, cancel := context.WithCancel(ctx)
	var accepting sync.WaitGroup
	accepting.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			handleControlConn(ctx, conn, c.Token, orders)
		}
	})

	return func() {
		_ = os.Remove(filepath.Join(d.o.dir, devControlFile)) // a leftover file only points to a closed port
		cancel()
		_ = l.Close() // it ends Accept
		accepting.Wait()
	}, nil
}

// handleControlConn reads one order from conn, and writes back its result. It ignores
// connection errors, which affect only the sender.
func handleControlConn(ctx context.Context, conn net.Conn, token string, orders chan<- devOrder) {
	defer func() { _ = conn.Close() }()
	_ = conn.SetReadDeadline(time.Now().Add(orderWithin))

	o := devOrder{done: make(chan devResult, 1)}
	if err := json.NewDecoder(io.LimitReader(conn, orderMax)).Decode(&o); err != nil {
		return
	}
	if subtle.ConstantTimeCompare([]byte(o.Token), []byte(token)) != 1 {
		return
	}

	select {
	case orders <- o:
		result := <-o.done
		_ = json.NewEncoder(conn).Encode(result)
	case <-ctx.Done():
	}
}

// executeControlRequest carries out an order. It skips nodes that are already in the requested state.
func (d *devCluster) executeControlRequest(ctx context.Context, o devOrder) devResult {
	var rebalancing bool
	var err error
	if o.Grow > 0 {
		rebalancing, err = d.grow(ctx, o.Grow)
	} else {
		err = d.startOrStopNodes(ctx, o)
	}

	r := devResult{Nodes: len(d.nodes), Running: []string{}, Code: exitcode.ForError(err), Rebalancing: rebalancing}
	if err != nil {
		r.Error = cli.ErrorLine(err)
	}
	for _, i := range d.runningNodes() {
		r.Running = append(r.Running, nodeName(i))
	}
	return r
}

func (d *devCluster) startOrStopNodes(ctx context.Context, o devOrder) error {
	names := make([]string, len(d.nodes))
	for i := range names {
		names[i] = nodeName(i)
	}

	var changing []int
	for _, name := range o.Nodes {
		i := slices.Index(names, name)
		if i < 0 {
			return exitcode.Attach(exitcode.NotFound, fmt.Errorf("there is no node %.40q: the nodes are %s", name, strings.Join(names, ", ")))
		}
		runs := d.nodes[i] != nil
		if runs != o.Start && !slices.Contains(changing, i) {
			changing = append(changing, i)
		}
	}

	if o.Start {
		return d.restart(ctx, changing)
	}

	for _, i := range changing {
		d.nodes[i].kill()
		d.nodes[i] = nil
		d.logf("%s was killed", nodeName(i))
	}
	return nil
}

// restart starts the given stopped nodes. Nodes that are still cluster members start first. The others
// then join as new members.
func (d *devCluster) restart(ctx context.Context, nodes []int) error {
	ctx, cancel := context.WithTimeout(ctx, devReady)
	defer cancel()

	for _, i := range nodes {
		member, err := d.isMember(i)
		if err == nil && member {
			err = d.startNode(ctx, i, len(d.nodes))
		}
		if err != nil {
			return err
		}
	}

	stage := int64(stageOpen)
	awaited := nodes
	hasQuorum := len(d.runningNodes()) > len(d.nodes)/2
	if hasQuorum {
		stage = stageReady
		awaited = d.runningNodes()
	}
	if err := d.awaitStage(ctx, stage, awaited); err != nil {
		return err
	}

	for _, i := range nodes {
		if d.nodes[i] == nil {
			if err := d.rejoinAsNewNode(ctx, i); err != nil {
				return err
			}
		}
		d.logf("%s runs as process %d", nodeName(i), d.nodes[i].cmd.Process.Pid)
	}
	return nil
}
