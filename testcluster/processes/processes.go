// Package processes runs clusters of real ringbin processes, which signals can end
// or freeze at any instant.
package processes

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"ringbin/cluster"
	"ringbin/cluster/layout"
	"ringbin/node/offline"
	"ringbin/node/service/operations"
	"ringbin/storage"
	"ringbin/testcluster/client"
	"ringbin/testcluster/internal/leaks"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
	"ringbin/testcluster/workload"
)

// Timeouts after which a test fails, and the concurrency of its final checks.
const (
	startWait    = 60 * time.Second
	convergeWait = 60 * time.Second
	leaderWait   = 30 * time.Second
	checksAtOnce = 8 // concurrent reads of content
)

// Cluster is a cluster of processes.
type Cluster struct {
	tb      testing.TB
	dir     string // holds the secret file, the logs and, by default, the nodes' data
	clients *client.Factory
	rpcs    []string // RPC addresses of the founding nodes
	procs   []*process

	raftMultiplier int // also of the nodes that join later; every release has the option
}

// process is one node: its command line, and the running command or nil.
type process struct {
	args   []string
	bin    int      // index of the program in args, which may begin with a wrapper command
	env    []string // additional environment variables
	dir    string   // data directory
	public string   // address of the public API
	admin  string   // address of the admin port
	cmd    *exec.Cmd
	log    string // path of the log file
	frozen bool
	exited chan struct{} // closed once cmd has exited and err is set
	err    error
}

// Options change how processes are started. By default all nodes run on loopback. Each field may
// be nil.
type Options struct {
	DataDir func(i int) string   // returns a node's data directory
	Host    func(i int) string   // returns the host that a node listens on
	Command func(i int) []string // returns a wrapper command to put before the node's command line
	Args    func(i int) []string // returns additional flags; of repeated flags the last one counts
}

// Build compiles ringbin and returns the path of the program.
func Build(tb testing.TB) string {
	tb.Helper()
	return BuildWith(tb)
}

// BuildWith is [Build] with additional flags for the go command.
func BuildWith(tb testing.TB, flags ...string) string {
	tb.Helper()
	bin := filepath.Join(tb.TempDir(), "ringbin")
	// Unlike "go build", "go run" keeps the linked program in the build cache. With "-exec cp", it
	// copies the program to bin instead of running it.
	cmd := exec.CommandContext(tb.Context(), "go", slices.Concat([]string{"run"}, flags, []string{"-exec", "cp", "ringbin/cmd/ringbin", bin})...)
	cmd.Dir = moduleDir(tb)
	if out, err := cmd.CombinedOutput(); err != nil {
		tb.Fatalf("build: %v\n%s", err, out)
	}
	return bin
}

// moduleDir returns the directory of ringbin's source. The go.sum of another module lacks the command's dependencies.
func moduleDir(tb testing.TB) string {
	tb.Helper()
	out, err := exec.CommandContext(tb.Context(), "go", "list", "-m", "-f", "{{.Dir}}", "ringbin").Output()
	if err != nil {
		tb.Fatalf("Build needs the go command, and a working directory in a module that requires ringbin: %v", err)
	}
	return strings.TrimSpace(string(out))
}

// TagsFlag returns the go command's flag for the build tags of the running test, plus the given ones. A -tags flag
// replaces that of GOFLAGS, so a flag with only the additional tags would drop those that the Makefile chose.
func TagsFlag(tb testing.TB, more ...string) string {
	tb.Helper()
	info, ok := debug.ReadBuildInfo()
	if !ok {
		tb.Fatal("the test binary has no build information")
	}
	var tags []string
	for _, s := range info.Settings {
		if s.Key == "-tags" {
			tags = append(tags, s.Value)
		}
	}
	return "-tags=" + strings.Join(append(tags, more...), ",")
}

// Start starts a cluster of n processes and returns once all of them are ready.
// Processes that still run when the test ends are killed.
func Start(tb testing.TB, bin string, n int, o Options) *Cluster {
	tb.Helper()
	if bin == "" || n < 1 {
		tb.Fatalf("a cluster of processes needs the program that Build returns and at least 1 node, and got %q and %d", bin, n)
	}
	leaks.Watch(tb)
	secret := cluster.NewSecret()
	p := &Cluster{tb: tb, dir: tb.TempDir(), raftMultiplier: testenv.RaftMultiplierFor(n)}
	p.clients = client.New(tb, builtInNodes{p}, []byte(secret))
	if err := os.WriteFile(p.SecretFile(), []byte(secret+"\n"), 0o600); err != nil {
		tb.Fatal(err)
	}
	for i := range n {
		p.rpcs = append(p.rpcs, o.addr(tb, i))
	}
	for i := range n {
		p.addNode(bin, p.rpcs[i], o)
		p.process(i).args = append(p.process(i).args, "--bootstrap-expect", strconv.Itoa(n))
		if o.Args != nil {
			p.process(i).args = append(p.process(i).args, o.Args(i)...)
		}
	}
	tb.Cleanup(func() {
		for i := range p.procs {
			p.Kill(i)
			if tb.Failed() {
				p.printLog(i)
			}
		}
	})
	for i := range p.procs {
		p.Start(i)
	}
	p.WaitReady()
	return p
}

// SecretFile returns the path of the file with the cluster secret.
func (p *Cluster) SecretFile() string { return filepath.Join(p.dir, "secret") }

// addNode adds a node without starting it.
func (p *Cluster) addNode(bin, rpc string, o Options) {
	tb, i := p.tb, len(p.procs)
	tb.Helper()
	name, public := fmt.Sprintf("n%d", i), o.addr(tb, i)
	proc := &process{log: filepath.Join(p.dir, name+".log"), dir: filepath.Join(p.dir, name), public: public, admin: o.addr(tb, i)}
	if o.DataDir != nil {
		proc.dir = o.DataDir(i)
	}
	if o.Command != nil {
		proc.args = o.Command(i)
	}
	proc.bin = len(proc.args)
	proc.args = append(proc.args, bin,
		"serve", "--data-dir", proc.dir, "--name", name,
		"--http", public, "--rpc", rpc, "--gossip", o.addr(tb, i), "--admin", proc.admin, "--cluster-secret-file", p.SecretFile(),
		"--join", strings.Join(p.rpcs, ","), "--free-floor-bytes=-1")
	if p.raftMultiplier > 1 {
		proc.args = append(proc.args, "--raft-multiplier", strconv.Itoa(p.raftMultiplier))
	}
	p.procs = append(p.procs, proc)
}

func (o Options) addr(tb testing.TB, i int) string {
	tb.Helper()
	if o.Host == nil {
		return testenv.FreeAddr(tb)
	}
	return net.JoinHostPort(o.Host(i), strconv.Itoa(testenv.FreePorts(tb, 1)))
}

var crashLine = regexp.MustCompile(`(?m)^(panic|fatal error|SIG\w+|ringbin): `)

// printLog prints the end of a node's log.
func (p *Cluster) printLog(i int) {
	const tail = 4000
	b, err := os.ReadFile(p.process(i).log)
	if err != nil {
		return // the node never started
	}
	if at := crashLine.FindIndex(b); at != nil && at[0] < len(b)-tail { // the node was restarted since
		p.tb.Logf("node %d has failed:\n%s", i, b[at[0]:at[0]+tail])
	}
	p.tb.Logf("end of the log of node %d:\n%s", i, b[max(0, len(b)-tail):])
}

// Writers are clients that upload contents as fast as they get answers.
type Writers = workload.Writers

// WritersOptions configure [Writers].
type WritersOptions = workload.WritersOptions

// StartWriters starts writers, which run until [Writers.End]. Without a key, they use a new account.
func (p *Cluster) StartWriters(o WritersOptions) *Writers {
	p.tb.Helper()
	if o.Key == "" {
		o.Key = p.Account(1_000_000)
	}
	return workload.StartWriters(p, o)
}

// Len returns the number of nodes, running or not.
func (p *Cluster) Len() int { return len(p.procs) }

// Addr returns the address of a node's public API. The journal cannot see what the caller sends there, so
// [Cluster.Check] then accepts ledger entries other than charges for the content of the built-in clients.
func (p *Cluster) Addr(i int) string {
	p.tb.Helper()
	p.clients.Journal.AllowOtherClients()
	return p.process(i).public
}

// builtInNodes gives the addresses to the built-in clients, whose requests the journal records.
type builtInNodes struct{ *Cluster }

// Addr implements client.Nodes.
func (n builtInNodes) Addr(i int) string { return n.process(i).public }

// process returns node i. The test fails if there is none.
func (p *Cluster) process(i int) *process {
	if i < 0 || i >= len(p.procs) {
		p.tb.Helper()
		p.tb.Fatalf("there is no node %d: the cluster has the nodes 0 to %d", i, len(p.procs)-1)
	}
	return p.procs[i]
}

// Transport returns a transport that opens a connection for each request.
func (*Cluster) Transport() http.RoundTripper { return &http.Transport{DisableKeepAlives: true} }

// Client returns a client of one node.
func (p *Cluster) Client(i int, key string) *client.Client { return p.clients.Client(i, key) }

// Clients returns the factory of the cluster's clients.
func (p *Cluster) Clients() *client.Factory { return p.clients }

// PutUntil uploads content under one Idempotency-Key until it is acknowledged or ctx ends. It
// starts with node number `first`, and moves to the next node after each try. It gives up at once
// after a 4xx other than 409 and 429.
func (p *Cluster) PutUntil(ctx context.Context, first int, key string, content []byte, days int) (client.Upload, error) {
	return p.clients.PutUntil(ctx, first, key, content, days)
}

// Start starts a node's process unless it runs already.
func (p *Cluster) Start(i int) {
	p.tb.Helper()
	proc := p.process(i)
	if proc.cmd != nil {
		return
	}
	log, err := os.OpenFile(proc.log, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		p.tb.Fatal(err)
	}
	defer func() { _ = log.Close() }() // the process keeps its own descriptor
	// Only Kill and Stop may end the process, so its context must never end.
	cmd := exec.CommandContext(context.Background(), proc.args[0], proc.args[1:]...)
	cmd.Stderr = log
	cmd.Env = append(p.environment(), proc.env...)
	if err := cmd.Start(); err != nil {
		p.tb.Fatal(err)
	}
	exited := make(chan struct{})
	proc.cmd, proc.exited, proc.err = cmd, exited, nil
	go func() {
		proc.err = cmd.Wait()
		close(exited)
	}()
}

// Kill ends a node's process with SIGKILL and returns once it has exited.
func (p *Cluster) Kill(i int) {
	p.tb.Helper()
	p.KillAll(i)
}

// KillAll sends SIGKILL to several processes and then waits until all have
// exited.
func (p *Cluster) KillAll(nodes ...int) {
	p.tb.Helper()
	for _, i := range nodes {
		if cmd := p.process(i).cmd; cmd != nil {
			if err := cmd.Process.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
				p.tb.Errorf("kill node %d: %v", i, err)
			}
		}
	}
	for _, i := range nodes {
		if p.process(i).cmd != nil {
			<-p.process(i).exited
			p.process(i).cmd, p.process(i).frozen = nil, false
		}
	}
}

// Stop ends a node's process with SIGTERM. The test fails unless it exits with
// status 0.
func (p *Cluster) Stop(i int) {
	p.tb.Helper()
	cmd := p.process(i).cmd
	if cmd == nil {
		return
	}
	if p.process(i).frozen {
		p.Thaw(i) // a frozen process would never exit
	}
	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		p.tb.Errorf("stop node %d: %v", i, err)
	}
	<-p.process(i).exited
	if err := p.process(i).err; err != nil {
		p.tb.Errorf("node %d was told to stop: %v", i, err)
	}
	p.process(i).cmd = nil
}

// WaitReady waits until every node serves requests.
func (p *Cluster) WaitReady() {
	p.tb.Helper()
	for i := range p.procs {
		wait.For(p.tb, startWait, fmt.Sprintf("node %d ready", i), func() bool { return p.Ready(i) })
	}
}

// Ready reports whether a node serves requests.
func (p *Cluster) Ready(i int) bool {
	a, err := p.Client(i, "").Do(http.MethodGet, "/readyz", nil, nil)
	return err == nil && a.Status == http.StatusOK
}

// Status returns the cluster's status as one node reports it.
func (p *Cluster) Status(i int) (operations.ClusterStatus, error) {
	var s operations.ClusterStatus
	a, err := p.clients.Operator(i).Do(http.MethodGet, "/api/admin/cluster", nil, nil)
	if err != nil {
		return s, err
	}
	if a.Status != http.StatusOK {
		return s, fmt.Errorf("cluster status: %d %s", a.Status, a.Body)
	}
	return s, a.JSON(&s)
}

// WaitLeader returns the index of the leader, as reported by a running node. It ignores a reported
// leader that is frozen or down, because the other nodes notice the loss only after a moment.
func (p *Cluster) WaitLeader() int {
	p.tb.Helper()
	leader := -1
	wait.For(p.tb, leaderWait, "a leader", func() bool {
		for i, proc := range p.procs {
			if proc.cmd == nil || proc.frozen {
				continue
			}
			s, err := p.Status(i)
			if err != nil {
				return false
			}
			for _, m := range s.Nodes {
				if m.Leader {
					leader = p.indexByHTTPAddr(m.HTTP)
				}
			}
			return leader >= 0 && p.procs[leader].cmd != nil && !p.procs[leader].frozen
		}
		return false
	})
	return leader
}

func (p *Cluster) indexByHTTPAddr(addr string) int {
	return slices.IndexFunc(p.procs, func(proc *process) bool { return proc.public == addr })
}

// Account creates an account with a balance in cents and returns its API key. It
// also turns off the rate limit per address, because all load comes from one
// address.
func (p *Cluster) Account(balanceCents int64) string {
	p.tb.Helper()
	p.clients.Configure(0, `{"rate_limit_ip_per_minute":0}`)
	_, key := p.clients.Account(0, balanceCents)
	return key
}

// noPasteRates turns off Paste69's rate limits: all requests of a test come from
// one address.
const noPasteRates = `{"paste69":{"rates":{"write_addr":{"per_second":0},"write_key":{"per_second":0},` +
	`"read_addr":{"per_second":0},"read_key":{"per_second":0}}}}`

// PasteKey creates an account with a Paste69 key and returns the key. It also
// turns off Paste69's rate limits.
func (p *Cluster) PasteKey() string {
	p.tb.Helper()
	p.clients.Configure(0, noPasteRates)
	return p.clients.Key(0, `{"name":"test","api":"paste69"}`)
}

// MasterKey creates an account with a JSONBin master key, and returns the key.
func (p *Cluster) MasterKey() string {
	p.tb.Helper()
	return p.clients.Key(0, `{"api":"jsonbin"}`)
}

// Token creates an account with a PasteWizard token and returns the token.
// perMinute is its rate limit; 0: not limited.
func (p *Cluster) Token(perMinute int64, scopes ...string) string {
	p.tb.Helper()
	return p.clients.Token(0, perMinute, scopes...)
}

// Acked returns the distinct CIDs of acknowledged uploads that have not expired.
func (p *Cluster) Acked() []storage.CID { return p.clients.Journal.Readable(time.Now()) }

// Check starts the nodes that are down and waits until all nodes have converged. It stops all nodes,
// runs fsck on their directories and starts them again, because some damage shows only at a start.
// Then it checks the acknowledged content and the balances. Every upload must have been retried until
// its outcome was known, because balances are compared exactly.
func (p *Cluster) Check() {
	p.tb.Helper()
	p.converge()
	p.StopAndFsck()
	p.converge()
	p.checkContent()
	p.checkBalances()
}

// StopAndFsck stops all nodes and runs [Cluster.Fsck] on each data directory. It returns the reports by node.
func (p *Cluster) StopAndFsck() []offline.FsckReport {
	p.tb.Helper()
	for i := range p.procs {
		p.Stop(i)
	}
	reports := make([]offline.FsckReport, len(p.procs))
	for i := range p.procs {
		reports[i] = p.Fsck(i)
	}
	return reports
}

// Fsck runs "ringbin fsck" on the directory of a stopped node. The test fails if it finds a problem.
func (p *Cluster) Fsck(i int) (report offline.FsckReport) {
	p.tb.Helper()
	out, err := p.Run(i, "fsck", "--data-dir", p.process(i).dir, "--output", "json")
	if err == nil {
		err = json.Unmarshal(out, &report)
	}
	if err != nil {
		p.tb.Errorf("fsck of node %d: %v\n%s", i, err, out)
	}
	return report
}

// Run runs the program of node i with other arguments and returns its standard output.
func (p *Cluster) Run(i int, args ...string) ([]byte, error) {
	proc := p.process(i)
	cmd := exec.CommandContext(p.tb.Context(), proc.args[proc.bin], args...)
	var stderr bytes.Buffer
	cmd.Env, cmd.Stderr = p.environment(), &stderr
	out, err := cmd.Output()
	if err != nil {
		return out, fmt.Errorf("%w: %s", err, &stderr)
	}
	return out, nil
}

// environment returns the environment of all processes. It lacks the developer's RINGBIN_* variables.
func (p *Cluster) environment() []string {
	return []string{"PATH=" + os.Getenv("PATH"), "HOME=" + p.dir, "TMPDIR=" + p.dir}
}

// converge starts the nodes that are down and waits until all nodes have converged.
func (p *Cluster) converge() {
	p.tb.Helper()
	for i := range p.procs {
		p.Start(i)
	}
	p.WaitReady()
	wait.Until(p.tb, convergeWait, "convergence", p.unconvergedReason)
}

// unconvergedReason returns the reason why the nodes have not converged yet, or "".
func (p *Cluster) unconvergedReason() string {
	s, err := p.Status(0)
	if err != nil {
		return err.Error()
	}
	if len(s.Nodes) != len(p.procs) {
		return fmt.Sprintf("%d nodes", len(s.Nodes))
	}
	voters := 0
	for _, m := range s.Nodes {
		if m.Voter {
			voters++
		}
		if !m.Alive || m.Missing != 0 || m.Applied != s.Nodes[0].Applied {
			return fmt.Sprintf("%+v, and %s has applied %d", m, s.Nodes[0].ID, s.Nodes[0].Applied)
		}
	}
	if voters < layout.VoterTarget(len(s.Nodes)) {
		return fmt.Sprintf("%d voters", voters)
	}
	for i := range p.procs {
		if p.process(i).cmd != nil && !p.isSettled(i) {
			return fmt.Sprintf("node %d is not settled", i)
		}
	}
	return ""
}

// isSettled reports whether node i has finished checking that it stores its copies of all uploads
// that it knows of. Until then, the node's status may report too few missing copies.
func (p *Cluster) isSettled(i int) bool {
	b, err := p.AdminGet(i, "/metrics")
	return err == nil && bytes.Contains(b, []byte("\nringbin_replica_unsettled 0\n"))
}

// checkContent reads every acknowledged blob through every node (invariants I1, I2).
func (p *Cluster) checkContent() {
	p.tb.Helper()
	var g errgroup.Group
	g.SetLimit(checksAtOnce)
	for _, cid := range p.Acked() {
		for i := range p.procs {
			g.Go(func() error {
				if _, err := p.Client(i, "").Get(cid); err != nil {
					return fmt.Errorf("I1: acknowledged %s through node %d: %w", cid, i, err)
				}
				return nil
			})
		}
	}
	if err := g.Wait(); err != nil {
		p.tb.Error(err)
	}
}

// checkBalances compares every account's balance, through every node, with the charges that its
// client recorded (invariants I7, I8).
func (p *Cluster) checkBalances() {
	p.tb.Helper()
	for _, a := range p.clients.Journal.Accounts() {
		for _, u := range a.Unknown {
			p.tb.Errorf("the upload with the key %s was given up", u.Idem)
		}
		for i := range p.procs {
			balance, err := p.Client(i, a.Key).JournalledBalance()
			if err != nil {
				p.tb.Errorf("balance through node %d: %v", i, err)
			} else if balance != a.Opening-a.Charged {
				p.tb.Errorf("I7, I8: account %s through node %d has %d cents: opened with %d, charged %d", a.ID, i, balance, a.Opening, a.Charged)
			}
		}
	}
}
