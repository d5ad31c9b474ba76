package bench

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"ringbin/api/client"
	"ringbin/cluster"
	"ringbin/cluster/layout"
	"ringbin/node"
)

// NodesMax is the largest cluster that Run starts.
const NodesMax = 9

// Parameters of the cluster that Run starts if Options.Self is true.
const (
	selfReady   = 60 * time.Second
	selfSettled = 2 * time.Minute
	selfStop    = 30 * time.Second // as long as "ringbin serve" may take to stop
	selfCopies  = 3                // copies of each blob; a smaller cluster has one per node
	selfPoll    = 50 * time.Millisecond
	selfBalance = 1 << 50 // cents: never used up
	selfRate    = 1e9     // requests a minute: the limiter runs and never refuses
	selfLogTail = 2000    // bytes of each log that an error includes
)

// ownCluster is a cluster that the benchmark starts itself. Each node is a separate process, as in
// production, so that its measured CPU time and memory do not include the load generator.
type ownCluster struct {
	dir          string
	token        string
	urls, admins []string
	key          string
	s3           s3Key
	procs        []*process
}

// process is one node.
type process struct {
	cmd    *exec.Cmd
	log    string        // path of the log file
	exited chan struct{} // closed once cmd has exited and err is set
	err    error
}

// withOwnCluster starts a cluster in a new directory below o.Dir and calls measure. Then it
// removes the cluster and its data.
func withOwnCluster(ctx context.Context, o *Options, measure func(*ownCluster) error) error {
	dir, err := os.MkdirTemp(o.Dir, "ringbin-bench-")
	if err != nil {
		return err
	}
	c := &ownCluster{dir: dir}
	err = c.start(ctx, o)
	if err == nil {
		err = c.waitReady(ctx)
	}
	if err == nil {
		err = c.prepare(ctx)
	}
	if err == nil {
		err = measure(c)
	}
	if err != nil {
		err = errors.Join(err, c.logTails())
	}
	return errors.Join(err, c.stop(), os.RemoveAll(dir))
}

func (c *ownCluster) start(ctx context.Context, o *Options) error {
	secret := cluster.NewSecret()
	trust, err := cluster.ParseTrust([]byte(secret))
	if err != nil {
		return err
	}
	c.token = trust.AdminToken()
	secretFile := filepath.Join(c.dir, "secret")
	if err := os.WriteFile(secretFile, []byte(secret+"\n"), 0o600); err != nil {
		return err
	}
	addrs, err := freeAddresses(ctx, portsOfNode*o.Nodes)
	if err != nil {
		return err
	}
	nodes := slices.Collect(slices.Chunk(addrs, portsOfNode))
	var founders []string // RPC addresses of the voters, which the others join
	for _, a := range nodes[:layout.VoterTarget(len(nodes))] {
		founders = append(founders, a[1])
	}
	for i, a := range nodes {
		name := "n" + strconv.Itoa(i+1)
		args := []string{
			"serve", "--data-dir", filepath.Join(c.dir, name), "--name", name, "--http", a[0], "--rpc", a[1], "--gossip", a[2], "--admin", a[3],
			"--cluster-secret-file", secretFile, "--free-floor-bytes=-1", "--ballast-bytes=0", "--log-level=error",
		}
		if len(nodes) > 1 { // a single node has no other to join
			args = append(args, "--join", strings.Join(founders, ","))
		}
		if i < len(founders) {
			args = append(args, "--bootstrap-expect", strconv.Itoa(len(founders)))
		}
		if o.Profile != "" {
			args = append(args, "--profile-waits")
		}
		c.urls, c.admins = append(c.urls, "http://"+a[0]), append(c.admins, "http://"+a[3])
		p, err := startProcess(ctx, filepath.Join(c.dir, name+".log"), c.dir, o.Program, append(args, o.NodeArgs...))
		if err != nil {
			return err
		}
		c.procs = append(c.procs, p)
	}
	return nil
}

// portsOfNode is the number of addresses on which a node listens.
const portsOfNode = 4

// The nodes' ports lie below the range of ephemeral ports. So the operating system gives none of
// them to another program before the node listens on it.
const sparePortsFirst, sparePortsEnd = 32_000, 32_768

// freeAddresses returns n different loopback addresses that are free now.
func freeAddresses(ctx context.Context, n int) ([]string, error) {
	var lc net.ListenConfig
	var addrs []string
	for _, i := range rand.Perm(sparePortsEnd - sparePortsFirst) {
		if len(addrs) == n {
			return addrs, nil
		}
		addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(sparePortsFirst+i))
		ln, err := lc.Listen(ctx, "tcp", addr)
		if err != nil {
			continue // another program has the port
		}
		_ = ln.Close() // nobody connected to it
		addrs = append(addrs, addr)
	}
	return nil, fmt.Errorf("fewer than %d free ports from %d to %d", n, sparePortsFirst, sparePortsEnd-1)
}

// nodeEnv returns the environment for a child process. It passes on PATH and the Go runtime's
// variables, such as GOGC. It drops all others, because they could change a node's options.
func nodeEnv(tmp string) []string {
	env := []string{"PATH=" + os.Getenv("PATH"), "HOME=" + tmp, "TMPDIR=" + tmp}
	for _, name := range []string{"GOGC", "GOMEMLIMIT", "GODEBUG", "GOMAXPROCS"} {
		if v, ok := os.LookupEnv(name); ok {
			env = append(env, name+"="+v)
		}
	}
	return env
}

func startProcess(ctx context.Context, logFile, dir, program string, args []string) (*process, error) {
	log, err := os.OpenFile(logFile, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	defer func() { _ = log.Close() }() // the process has its own descriptor
	// Only ownCluster.stop may end the process, because it allows a graceful shutdown. A cancelled
	// context would kill the process at once.
	cmd := exec.CommandContext(context.WithoutCancel(ctx), program, args...)
	cmd.Stderr, cmd.Env = log, nodeEnv(dir)
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	p := &process{cmd: cmd, log: logFile, exited: make(chan struct{})}
	go func() {
		p.err = cmd.Wait()
		close(p.exited)
	}()
	return p, nil
}

// waitReady waits until every node is ready.
func (c *ownCluster) waitReady(ctx context.Context) error {
	ready, cancel := context.WithTimeout(ctx, selfReady)
	defer cancel()
	for i, u := range c.urls {
		for !isReady(ready, u) {
			select {
			case <-c.procs[i].exited:
				return fmt.Errorf("node %d exited", i+1)
			default:
			}
			if !sleep(ready, selfPoll) {
				return fmt.Errorf("node %d is not ready: %w", i+1, ready.Err())
			}
		}
	}
	return nil
}

// hasFinalLayout reports whether the cluster has its final layout with the given number of nodes. Every node
// must own partitions, the number of Raft voters must be right, and no partition may be about to move.
func hasFinalLayout(s *node.ClusterStatus, nodes int) bool {
	voters := 0
	for _, n := range s.Nodes {
		if !n.Alive || n.Partitions == 0 {
			return false
		}
		if n.Voter {
			voters++
		}
	}
	return len(s.Nodes) == nodes && voters == layout.VoterTarget(nodes) && s.RingVersion > 0 && s.NextRing == 0 && s.R == min(selfCopies, nodes)
}

// waitForStableRing waits until the ring no longer changes.
func (c *ownCluster) waitForStableRing(ctx context.Context, op *client.Client) error {
	ctx, cancel := context.WithTimeout(ctx, selfSettled)
	defer cancel()
	for {
		var s node.ClusterStatus
		err := op.Call(ctx, http.MethodGet, "/api/admin/cluster", nil, &s)
		if err == nil && hasFinalLayout(&s, len(c.procs)) {
			return nil
		}
		if !sleep(ctx, selfPoll) {
			return errors.Join(fmt.Errorf("the ring is not settled: %w", ctx.Err()), err)
		}
	}
}

// prepare waits until the hash ring is stable, raises the rate limits and creates an account.
func (c *ownCluster) prepare(ctx context.Context) error {
	op, err := client.New(c.urls, c.token, selfReady)
	if err != nil {
		return err
	}
	if err := c.waitForStableRing(ctx, op); err != nil {
		return err
	}
	settings := map[string]int64{"rate_limit_ip_per_minute": selfRate, "rate_limit_key_per_minute": selfRate, "free_quota_bytes": 0}
	if err := op.Call(ctx, http.MethodPatch, "/api/admin/settings", settings, nil); err != nil {
		return err
	}
	var a struct {
		ID string `json:"id"`
	}
	in := map[string]any{"email": "bench@example.com", "name": "Bench", "balance_cents": int64(selfBalance)}
	if err := op.Call(ctx, http.MethodPost, "/api/admin/accounts", in, &a); err != nil {
		return err
	}
	var k, s3 struct {
		ID  string `json:"id"`
		Key string `json:"key"`
	}
	keys := "/api/admin/accounts/" + a.ID + "/apikeys"
	if err := op.Call(ctx, http.MethodPost, keys, map[string]string{"name": "bench"}, &k); err != nil {
		return err
	}
	if err := op.Call(ctx, http.MethodPost, keys, map[string]string{"name": "bench", "api": "s3"}, &s3); err != nil {
		return err
	}
	c.key, c.s3 = k.Key, s3Key{s3.ID, s3.Key}
	return c.s3.makeBucket(ctx, c.urls[0])
}

func isReady(ctx context.Context, url string) bool {
	ctx, cancel := context.WithTimeout(ctx, scrapeWithin)
	defer cancel()
	page, err := httpGet(ctx, url+"/readyz")
	return err == nil && page.Close() == nil
}

// logTails returns the ends of the nodes' logs as errors.
func (c *ownCluster) logTails() error {
	var errs []error
	for i, p := range c.procs {
		if b, err := os.ReadFile(p.log); err == nil && len(b) > 0 {
			errs = append(errs, fmt.Errorf("last log lines of node %d: %s", i+1, b[max(0, len(b)-selfLogTail):]))
		}
	}
	return errors.Join(errs...)
}

// stop ends all nodes and waits for them.
func (c *ownCluster) stop() error {
	var errs []error
	for _, p := range c.procs {
		if err := p.cmd.Process.Signal(syscall.SIGTERM); err != nil && !errors.Is(err, os.ErrProcessDone) {
			errs = append(errs, err)
		}
	}
	for _, p := range c.procs {
		select {
		case <-p.exited:
		case <-time.After(selfStop):
			errs = append(errs, p.cmd.Process.Kill())
			<-p.exited
		}
		errs = append(errs, p.err)
	}
	return errors.Join(errs...)
}
