package serve

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/spf13/cobra"

	"ringbin/api/client"
	"ringbin/api/web"
	"ringbin/cluster"
	"ringbin/cmd/internal/exitcode"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/datadir"
	"ringbin/node/offline"
	"ringbin/node/service/accounts"
	"ringbin/node/service/operations"
	"ringbin/storage/meta"
)

// Limits and names of a development cluster. Node i has a block of ten ports:
// first the public one, then RPC, gossip and admin.
const (
	portsPerNode = 10
	gossipOffset = 2
	adminOffset  = 3
	devReady     = 60 * time.Second

	devNodesMax = 9
	devFile     = "dev.json"
	devLockFile = "dev.lock"
	devBalance  = 10_000 // cents

	devHTTPPort  = 8080 // public port of the first node, if it is free
	devPortsStep = 100  // between two blocks of ports that are tried
	devPortsEnd  = 30_000
)

// devState is the state that the next run of "ringbin dev" needs to resume the same cluster. It is
// stored in a file beside the nodes' data.
type devState struct {
	Nodes int `json:"nodes"`
	// HTTPPort is the public port of the first node in the previous run. It is 0 if the first
	// release of ringbin wrote the file.
	HTTPPort int `json:"http_base_port,omitempty"`

	Secret  string `json:"secret"`
	Account string `json:"account,omitempty"`
	Key     string `json:"key,omitempty"`
	// PasteKey is the account's Paste69 key, BinKey its JSONBin master key, and
	// WizardKey its PasteWizard token.
	PasteKey  string `json:"paste_key,omitempty"`
	BinKey    string `json:"bin_key,omitempty"`
	WizardKey string `json:"wizard_key,omitempty"`
	// S3ID and S3Secret are the two parts of the account's S3 key.
	S3ID     string `json:"s3_id,omitempty"`
	S3Secret string `json:"s3_secret,omitempty"`
	// OpenKeys records that "ringbin dev" has already turned on the setting that lets anybody request
	// a Paste69 key. Later runs then leave that setting alone, since the user may have changed it.
	OpenKeys bool `json:"open_keys,omitempty"`
}

// keysByAPI maps each API's name to the field that holds the account's key for it.
// [devCluster.awaitReadyAndCreateAccount] fills the empty ones.
func (s *devState) keysByAPI() map[string]*string {
	return map[string]*string{
		accounts.APIHashBin:     &s.Key,
		accounts.APIPaste69:     &s.PasteKey,
		accounts.APIJSONBin:     &s.BinKey,
		accounts.APIPasteWizard: &s.WizardKey,
		meta.APIS3:              &s.S3Secret,
	}
}

type devOptions struct {
	nodes    int
	dir      string
	httpPort int    // 0: use 8080 if it is free, else the previous run's port or another free port
	s3       string // address of the first node's S3 port; "": none
	level    string
	version  string // of this program
	json     bool   // print the addresses and keys as JSON
}

// check rejects addresses that a node would only refuse after the cluster's directory was created.
func (o devOptions) check() error {
	lastNode := min(o.nodes, devNodesMax) - 1
	highestOffset := portsPerNode*lastNode + adminOffset
	last := math.MaxUint16 - highestOffset
	if o.httpPort < 0 || o.httpPort > last {
		return exitcode.Usagef("http-base-port: %d is not 1 to %d", o.httpPort, last)
	}

	if o.s3 == "" {
		return nil
	}
	_, port, _ := net.SplitHostPort(o.s3) // the port is "" after an error
	if _, err := strconv.ParseUint(port, 10, 16); err != nil || !web.IsLoopbackHost(o.s3) {
		return exitcode.Usagef("s3: %q is not a loopback address such as 127.0.0.1:9000", o.s3)
	}
	return nil
}

// DevCommand returns the command "dev".
func DevCommand() *cobra.Command {
	var o devOptions
	cmd := &cobra.Command{
		Use: "dev", Short: "Run a local cluster for development and experiments", Args: cli.RejectUnknownCommand,
		Long: `Run a cluster on localhost, with one process per node and a demo account. Paste the
printed export lines into another shell to use it. There, "ringbin dev stop n2" kills
a node, "ringbin dev start n2" restarts it, and "ringbin dev grow 5" adds nodes.
With --output json, the URLs and keys are one line of JSON, printed once the cluster
is ready.

Ctrl-C stops all nodes. The next run reuses their data, and picks other ports if the
previous ones are in use. If you remove a node or delete its directory, the next run
replaces it with a new one.`,
	}
	cmd.AddCommand(devStopCommand(), devStartCommand(), devGrowCommand(), devChaosCommand(), devServeCommand())

	f := cmd.Flags()
	f.IntVar(&o.nodes, "nodes", 3, "number of nodes in a new cluster, 1 to 9")
	f.StringVar(&o.dir, "data-dir", "./dev", "directory for the data of all nodes")
	f.IntVar(&o.httpPort, "http-base-port", 0, "public port of the first node; node i uses four ports from base + 10 i; default: 8080, or free ports if that is in use")
	f.StringVar(&o.s3, "s3", "", "loopback address at which the first node serves only S3, such as 127.0.0.1:9000")
	cli.IgnoreEnvironment(f, "s3") // RINGBIN_S3 may be set for a node of another cluster
	f.StringVar(&o.level, "log-level", "warn", "debug, info, warn or error")

	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		o.version, o.json = cmd.Root().Version, cli.WantsJSON(cmd)
		return runDev(cmd.Context(), o, cmd.OutOrStdout(), cmd.ErrOrStderr())
	}
	return cmd
}

func runDev(ctx context.Context, o devOptions, out, errOut io.Writer) error {
	if _, err := newLogger(errOut, "text", o.level); err != nil {
		return err
	}
	if err := o.check(); err != nil {
		return err
	}

	d := &devCluster{o: o, errOut: errOut, changed: make(chan struct{}, 1)}
	if err := d.loadState(); err != nil {
		return err
	}
	lock, err := vfs.Default.Lock(filepath.Join(o.dir, devLockFile))
	if err != nil {
		return exitcode.Attach(exitcode.Refused, fmt.Errorf("data directory %s is used by another process: %w", o.dir, err))
	}

	orders := make(chan devOrder)
	stop, err := d.listenForControlRequests(ctx, orders)
	if err != nil {
		return errors.Join(err, lock.Close())
	}

	err = d.startAll(ctx)
	if err == nil {
		err = d.announce(out)
	}
	if err == nil {
		d.serveControlRequests(ctx, orders)
	}

	stop()
	return errors.Join(err, d.close(), lock.Close())
}

// devCluster is a running development cluster. One goroutine uses it.
type devCluster struct {
	o       devOptions
	state   devState
	token   string        // of the operator
	nodes   []*devProcess // nil for a node that does not run
	changed chan struct{} // signaled when a node reaches a startup stage or exits
	errOut  io.Writer
}

// startAll starts all nodes, and returns once the cluster and its account can be used.
func (d *devCluster) startAll(ctx context.Context) error {
	if err := d.deriveToken(); err != nil {
		return err
	}
	if err := d.choosePorts(ctx); err != nil {
		return err
	}

	d.nodes = make([]*devProcess, d.state.Nodes)
	members, err := d.initialMembers()
	if err != nil {
		return err
	}
	for _, i := range members {
		if err := d.startNode(ctx, i, d.state.Nodes); err != nil {
			return err
		}
	}

	return d.awaitReadyAndCreateAccount(ctx)
}

func (d *devCluster) deriveToken() error {
	trust, err := cluster.ParseTrust([]byte(d.state.Secret))
	if err != nil {
		return fmt.Errorf("%s: %w", d.stateFile(), err)
	}
	d.token = trust.AdminToken()
	return nil
}

// isMember reports whether the data directory of node i belongs to a cluster. The node must not be running.
func (d *devCluster) isMember(i int) (bool, error) {
	dir, err := datadir.Open(vfs.Default, d.nodeDir(i))
	if err != nil {
		return false, err
	}
	return dir.Identity().Cluster != "", dir.Close()
}

// initialMembers returns the indexes of the nodes to start first: those whose data directory belongs to the cluster.
// If there is no cluster yet, it returns all nodes. It does the same if all nodes have lost their data, and
// then also forgets the saved account and its keys.
func (d *devCluster) initialMembers() ([]int, error) {
	var all, members []int
	for i := range d.state.Nodes {
		member, err := d.isMember(i)
		if err != nil {
			return nil, err
		}
		all = append(all, i)
		if member {
			members = append(members, i)
		}
	}

	if d.state.Account == "" { // no earlier run got as far as a ready cluster
		return all, nil
	}
	if len(members) == 0 {
		d.logf("all data directories are empty; creating a new cluster with a new account")
		d.state = devState{Nodes: d.state.Nodes, Secret: d.state.Secret}
		return all, d.saveState()
	}
	return members, nil
}

// startNode starts node i. The argument `found` is the number of founders, the nodes that form a new
// cluster together. If it is 0, the node joins the existing cluster.
func (d *devCluster) startNode(ctx context.Context, i, found int) (err error) {
	c := devNode{
		Dir:      d.nodeDir(i),
		Name:     nodeName(i),
		Secret:   d.state.Secret,
		LogLevel: d.o.level,
		HTTP:     d.addr(i, 0),
		RPC:      d.addr(i, 1),
		Gossip:   d.addr(i, gossipOffset),
		Admin:    d.addr(i, adminOffset),
	}
	if i == 0 {
		c.S3 = d.o.s3
	}
	if d.state.Nodes > 1 {
		c.Found = found
		for j := range d.state.Nodes {
			c.Join = append(c.Join, d.addr(j, 1))
		}
	}

	d.nodes[i], err = startDevProcess(ctx, c, d.errOut, d.changed)
	return err
}

// awaitStage waits until each of the given nodes has reached the startup stage, or has exited because it
// is no longer a member. If a node exits for another reason, awaitStage returns that node's error.
func (d *devCluster) awaitStage(ctx context.Context, stage int64, nodes []int) error {
	for {
		var late []string
		for _, i := range nodes {
			switch p := d.nodes[i]; {
			case p == nil:
			case p.hasExited():
				gone, err := d.cleanUpExited(i)
				if !gone || err != nil {
					return fmt.Errorf("%s: %w", nodeName(i), err)
				}
			case p.stage.Load() < stage:
				late = append(late, nodeName(i))
			}
		}
		if len(late) == 0 {
			return nil
		}

		select {
		case <-d.changed:
		case <-ctx.Done():
			return exitcode.Attach(exitcode.Unavailable, fmt.Errorf("%s did not become ready: %w", strings.Join(late, ", "), ctx.Err()))
		}
	}
}

// cleanUpExited cleans up after the process of node i has exited. If the node exited because it was removed from the
// cluster, cleanUpExited resets its data directory, and returns gone = true and any error from the reset.
// Otherwise it returns the reason for the exit as err.
func (d *devCluster) cleanUpExited(i int) (gone bool, err error) {
	p := d.nodes[i]
	d.nodes[i] = nil

	if p.err == nil {
		return false, errors.New("terminated by a signal")
	}
	if exitcode.ForError(p.err) != exitcode.Removed {
		return false, p.err
	}

	_, _, err = offline.ResetMembership(d.nodeDir(i))
	return true, err
}

// rejoinAsNewNode starts node i, which is not a member, and lets it join as a new node. If the node's directory
// was deleted, the cluster still lists a member with its name. That member is removed first.
func (d *devCluster) rejoinAsNewNode(ctx context.Context, i int) error {
	if len(d.runningNodes()) == 0 {
		return fmt.Errorf("%s has no data and cannot join, because no other node is running: start the others first, or restart \"ringbin dev\"", nodeName(i))
	}

	c, err := d.operatorClient()
	if err != nil {
		return err
	}
	var status operations.ClusterStatus
	if err := c.Call(ctx, http.MethodGet, "/api/admin/cluster", nil, &status); err != nil {
		return err
	}

	why := "was removed"
	for _, m := range status.Nodes {
		if m.Name != nodeName(i) {
			continue
		}
		why = "has lost its data"
		if err := c.Call(ctx, http.MethodDelete, "/api/admin/cluster/nodes/"+url.PathEscape(m.ID)+"?force=true", nil, nil); err != nil {
			return fmt.Errorf("%s %s, and removing the old member failed: %w", nodeName(i), why, err)
		}
	}

	if err := d.startNode(ctx, i, 0); err != nil {
		return err
	}
	d.logf("%s %s: it joins as a new node", nodeName(i), why)

	if err := d.awaitStage(ctx, stageReady, []int{i}); err != nil {
		return err
	}
	if d.nodes[i] == nil {
		return fmt.Errorf("%s was removed while it was joining", nodeName(i))
	}
	return nil
}

// operatorClient returns a client of the running nodes with the operator's token. It uses their admin ports, which
// no setting turns off.
func (d *devCluster) operatorClient() (*client.Client, error) {
	var urls []string
	for _, i := range d.runningNodes() {
		urls = append(urls, "http://"+d.addr(i, adminOffset))
	}
	return client.New(urls, d.token, devReady)
}

// runningNodes returns the numbers of the nodes that have a process.
func (d *devCluster) runningNodes() []int {
	var all []int
	for i, p := range d.nodes {
		if p != nil {
			all = append(all, i)
		}
	}
	return all
}

func (d *devCluster) logf(format string, args ...any) {
	_, _ = fmt.Fprintf(d.errOut, "ringbin dev: "+format+"\n", args...) // an error here can't be reported anywhere
}

func (d *devCluster) nodeDir(i int) string { return filepath.Join(d.o.dir, nodeName(i)) }

func nodeName(i int) string { return "n" + strconv.Itoa(i+1) }

func (d *devCluster) stateFile() string { return filepath.Join(d.o.dir, devFile) }

// loadState reads the state of an earlier run, or creates a new one.
func (d *devCluster) loadState() error {
	b, err := os.ReadFile(d.stateFile())
	if err == nil {
		if err := json.Unmarshal(b, &d.state); err != nil {
			return fmt.Errorf("%s: %w", d.stateFile(), err)
		}
		return nil
	}
	if !errors.Is(err, os.ErrNotExist) {
		return err
	}

	if d.o.nodes < 1 || d.o.nodes > devNodesMax {
		return exitcode.Usagef("nodes: %d is not 1 to %d", d.o.nodes, devNodesMax)
	}
	d.state = devState{Nodes: d.o.nodes, Secret: cluster.NewSecret()}
	return d.saveState()
}

func (d *devCluster) saveState() error { return d.saveJSON(devFile, d.state) }

// saveJSON writes v to a file in the development cluster's directory. Only this user can read the file.
func (d *devCluster) saveJSON(name string, v any) error {
	if err := os.MkdirAll(d.o.dir, 0o700); err != nil {
		return err
	}
	b, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return err
	}

	path := filepath.Join(d.o.dir, name)
	if err := os.WriteFile(path+".tmp", b, 0o600); err != nil {
		return err
	}
	return os.Rename(path+".tmp", path)
}

// candidateBasePorts returns the candidates for the cluster's first port, in the order to try them. The default port
// comes first, because the manual uses it. Next is `last`, the port of the previous run. The two are swapped
// if the user chose `last` explicitly.
func candidateBasePorts(last int) []int {
	choices := []int{devHTTPPort, last}
	isUsersChoice := last < devHTTPPort || last > devPortsEnd || (last-devHTTPPort)%devPortsStep != 0
	if isUsersChoice {
		slices.Reverse(choices)
	}

	for port := devHTTPPort + devPortsStep; port <= devPortsEnd; port += devPortsStep {
		choices = append(choices, port)
	}
	return choices
}

// choosePorts finds ports for the nodes.
func (d *devCluster) choosePorts(ctx context.Context) error {
	if d.o.httpPort != 0 { // chosen by the user; if a port is taken, its node reports that
		return nil
	}

	for _, port := range candidateBasePorts(d.state.HTTPPort) {
		d.o.httpPort = port
		if port != 0 && d.portsFree(ctx, 0, d.state.Nodes) {
			return nil
		}
	}
	return fmt.Errorf("no free ports at or above %d: stop another program, or set --http-base-port", devHTTPPort)
}

// portsFree reports whether all ports of the nodes from `first` to before `end` are free.
func (d *devCluster) portsFree(ctx context.Context, first, end int) bool {
	var lc net.ListenConfig
	for i := first; i < end; i++ {
		for offset := range 4 {
			l, err := lc.Listen(ctx, "tcp", d.addr(i, offset))
			if err != nil {
				return false
			}
			_ = l.Close() // nobody connected to it
		}

		p, err := lc.ListenPacket(ctx, "udp", d.addr(i, gossipOffset))
		if err != nil {
			return false
		}
		_ = p.Close() // as above
	}
	return true
}

func (d *devCluster) addr(i, offset int) string {
	return net.JoinHostPort("127.0.0.1", strconv.Itoa(d.o.httpPort+portsPerNode*i+offset))
}

func (d *devCluster) publicURLs() []string {
	urls := make([]string, d.state.Nodes)
	for i := range urls {
		urls[i] = "http://" + d.addr(i, 0)
	}
	return urls
}

// waitAllReady waits until the running nodes are ready. It then starts the other nodes, which join as new members.
func (d *devCluster) waitAllReady(ctx context.Context) error {
	err := d.awaitStage(ctx, stageReady, d.runningNodes())
	blank := len(d.nodes) - len(d.runningNodes())
	if errors.Is(err, context.DeadlineExceeded) && blank > 0 {
		return fmt.Errorf("%w. The data of %d nodes is gone, and the others may not form a quorum: delete %s to start over", err, blank, d.o.dir)
	}
	if err != nil {
		return err
	}

	for i, p := range d.nodes {
		if p != nil {
			continue
		}
		if err := d.rejoinAsNewNode(ctx, i); err != nil {
			return err
		}
	}
	return nil
}

// awaitReadyAndCreateAccount waits until all nodes are ready, and creates the account and its keys if they are missing.
// It lets anybody request a Paste69 key, because a development cluster has no mail server to email
// keys.
func (d *devCluster) awaitReadyAndCreateAccount(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, devReady)
	defer cancel()
	if err := d.waitAllReady(ctx); err != nil {
		return err
	}

	missing := d.state.keysByAPI()
	maps.DeleteFunc(missing, func(_ string, key *string) bool { return *key != "" })
	moved := d.state.HTTPPort != d.o.httpPort
	d.state.HTTPPort = d.o.httpPort
	if len(missing) == 0 && d.state.OpenKeys {
		if moved {
			return d.saveState()
		}
		return nil
	}

	c, err := d.operatorClient()
	if err != nil {
		return err
	}
	if !d.state.OpenKeys {
		if err := c.Call(ctx, http.MethodPatch, "/api/admin/settings", json.RawMessage(`{"paste69": {"keys_mode": "open"}}`), nil); err != nil {
			return err
		}
		d.state.OpenKeys = true
	}

	if d.state.Account, err = ensureDevAccount(ctx, c); err != nil {
		return err
	}
	for dialect, key := range missing {
		if err := d.createKey(ctx, c, dialect, key); err != nil {
			return err
		}
	}
	return d.saveState()
}

// ensureDevAccount returns the id of the developer's account, and creates the account if necessary. It may exist
// already, if an earlier run was interrupted after creating it.
func ensureDevAccount(ctx context.Context, c *client.Client) (string, error) {
	const path, email = "/api/admin/accounts", "dev@localhost"
	type account struct {
		ID string `json:"id"`
	}

	var found struct {
		Accounts []account `json:"accounts"`
	}
	if err := c.Call(ctx, http.MethodGet, path+"?email="+url.QueryEscape(email), nil, &found); err != nil {
		return "", err
	}
	if len(found.Accounts) > 0 {
		return found.Accounts[0].ID, nil
	}

	var a account
	in := map[string]any{"email": email, "name": "Developer", "balance_cents": devBalance}
	err := c.Call(ctx, http.MethodPost, path, in, &a)
	return a.ID, err
}

// createKey creates the account's key for an API.
func (d *devCluster) createKey(ctx context.Context, c *client.Client, dialect string, secret *string) error {
	in := map[string]any{"api": dialect, "name": "dev"}
	if dialect != meta.APIS3 {
		// Turn off the key's rate limit. In the first minutes of a new cluster, each node would allow
		// a PasteWizard token only a small fraction of its limit.
		in["rate_limit_per_minute"] = 0
	}

	var made struct {
		ID  string `json:"id"`
		Key string `json:"key"`
	}
	if err := c.Call(ctx, http.MethodPost, "/api/admin/accounts/"+d.state.Account+"/apikeys", in, &made); err != nil {
		return err
	}

	*secret = made.Key
	if dialect == meta.APIS3 {
		d.state.S3ID = made.ID
	}
	return nil
}

// serveControlRequests handles the requests of "ringbin dev stop" and "ringbin dev start" until ctx ends. If a
// node exits for any reason, the others keep running.
func (d *devCluster) serveControlRequests(ctx context.Context, orders <-chan devOrder) {
	for {
		d.reportExitedNodes()
		select {
		case <-ctx.Done():
			return
		case <-d.changed:
		case o := <-orders:
			d.reportExitedNodes()
			o.done <- d.executeControlRequest(ctx, o)
		}
	}
}

func (d *devCluster) reportExitedNodes() {
	for i, p := range d.nodes {
		if p == nil || !p.hasExited() {
			continue
		}

		name := nodeName(i)
		gone, err := d.cleanUpExited(i)
		if err != nil {
			d.logf("%s exited: %s. Restart it with \"ringbin dev start %s\"", name, cli.ErrorLine(err), name)
		} else if gone {
			d.logf("%s was removed from the cluster and has exited. \"ringbin dev start %s\" adds it as a new node", name, name)
		}
	}
}

// close ends the nodes one after the other, so that each can hand its work over.
func (d *devCluster) close() error {
	var errs []error
	for _, i := range d.runningNodes() {
		errs = append(errs, d.nodes[i].close())
	}
	return errors.Join(errs...)
}
