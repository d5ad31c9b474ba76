package processes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"ringbin/node/health"
	"ringbin/testcluster/client"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// Freeze suspends a node's process with SIGSTOP, like a long pause of its
// machine. The node notices nothing until Thaw.
func (p *Cluster) Freeze(i int) {
	p.tb.Helper()
	p.signal(i, syscall.SIGSTOP)
	p.process(i).frozen = true
}

// Thaw resumes a frozen process.
func (p *Cluster) Thaw(i int) {
	p.tb.Helper()
	p.signal(i, syscall.SIGCONT)
	p.process(i).frozen = false
}

func (p *Cluster) signal(i int, sig os.Signal) {
	p.tb.Helper()
	cmd := p.process(i).cmd
	if cmd == nil {
		p.tb.Fatalf("node %d does not run", i)
	}
	if err := cmd.Process.Signal(sig); err != nil {
		p.tb.Fatalf("%s for node %d: %v", sig, i, err)
	}
}

// EndedWithin waits up to d for a node's process to end by itself. It reports
// whether it ended, and its exit error. The process can then be started again.
func (p *Cluster) EndedWithin(i int, d time.Duration) (exited bool, err error) {
	proc := p.process(i)
	if proc.cmd == nil {
		return true, nil
	}
	select {
	case <-proc.exited:
		proc.cmd = nil
		return true, proc.err
	case <-time.After(d):
		return false, nil
	}
}

// Supervise restarts a node when its process has ended by itself, as a service manager does. It polls
// at the given interval. The returned function stops the polling and returns the number of restarts.
func (p *Cluster) Supervise(i int, every time.Duration) (stop func() (restarts int)) {
	p.tb.Helper()
	p.process(i)
	quit, done, restarts := make(chan struct{}), make(chan struct{}), 0
	go func() {
		defer close(done)
		for {
			select {
			case <-quit:
				return
			case <-time.After(every):
			}
			if exited, _ := p.EndedWithin(i, 0); exited {
				p.Start(i)
				restarts++
			}
		}
	}()
	return func() int {
		close(quit)
		<-done
		return restarts
	}
}

// Dir returns a node's data directory.
func (p *Cluster) Dir(i int) string { return p.process(i).dir }

// LogPath returns the path of a node's log file.
func (p *Cluster) LogPath(i int) string { return p.process(i).log }

// LogText returns a node's log so far.
func (p *Cluster) LogText(i int) string {
	b, err := os.ReadFile(p.process(i).log)
	if err != nil {
		p.tb.Fatal(err)
	}
	return string(b)
}

// Wipe deletes all data of a node, as if its disk had been replaced by a blank one. The node must
// not run. When the node starts again, it takes the place of its old member in the cluster.
func (p *Cluster) Wipe(i int) {
	p.tb.Helper()
	if id := p.memberIDAt(p.process(i).public); id != "" {
		p.process(i).env = []string{"RINGBIN_REPLACE=" + id}
	}
	entries, err := os.ReadDir(p.process(i).dir)
	if err != nil {
		p.tb.Fatal(err)
	}
	for _, e := range entries {
		if err := os.RemoveAll(filepath.Join(p.process(i).dir, e.Name())); err != nil {
			p.tb.Fatal(err)
		}
	}
}

// memberIDAt returns the id of the member whose public address is addr, as a running node reports it.
// It returns "" if no node reports such a member.
func (p *Cluster) memberIDAt(addr string) string {
	for i, proc := range p.procs {
		if proc.cmd == nil || proc.frozen {
			continue
		}
		if s, err := p.Status(i); err == nil {
			for _, m := range s.Nodes {
				if m.HTTP == addr {
					return m.ID
				}
			}
		}
	}
	return ""
}

// Add starts another process with the command line of node number `like`, but with its own
// directory and ports. args are additional flags. If a flag is repeated, the last one counts. Add
// returns the new node's index.
func (p *Cluster) Add(like int, args ...string) int {
	p.tb.Helper()
	i, public, admin := len(p.procs), testenv.FreeAddr(p.tb), testenv.FreeAddr(p.tb)
	dir := filepath.Join(p.dir, fmt.Sprintf("n%d", i))
	p.procs = append(p.procs, &process{
		dir: dir, log: dir + ".log", public: public, admin: admin,
		args: slices.Concat(p.process(like).args, []string{
			"--data-dir", dir, "--http", public, "--rpc", testenv.FreeAddr(p.tb), "--gossip", testenv.FreeAddr(p.tb), "--admin", admin, "--bootstrap-expect", "0",
		}, args),
	})
	p.Start(i)
	return i
}

// WaitFor polls until a condition holds. The test fails after 60 seconds.
func (p *Cluster) WaitFor(what string, ok func() bool) {
	p.tb.Helper()
	if ok == nil {
		p.tb.Fatal("WaitFor needs a function that reports the condition")
	}
	wait.For(p.tb, convergeWait, what, ok)
}

// Reasons returns the problems that a node's /healthz lists, as a map from reason code to count.
func (p *Cluster) Reasons(i int) (map[string]int64, error) {
	b, err := p.AdminGet(i, "/healthz")
	if err != nil {
		return nil, err
	}
	var h health.Health
	if err := json.Unmarshal(b, &h); err != nil {
		return nil, err
	}
	reasons := map[string]int64{}
	for _, r := range h.Reasons {
		reasons[r.Code] = r.Count
	}
	return reasons, nil
}

// AdminGet returns the body of an answer from a node's admin port, whatever its
// status.
func (p *Cluster) AdminGet(i int, path string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(context.Background(), testenv.Scale(client.RequestTimeout))
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+p.process(i).admin+path, nil)
	if err != nil {
		return nil, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	b, err := io.ReadAll(resp.Body)
	return b, errors.Join(err, resp.Body.Close())
}

// Forget removes all unacknowledged uploads of an account from the clients' journal, so that [Cluster.Check] expects
// no charge for them. Call it when the test knows that the cluster has rejected them and will never apply them.
func (p *Cluster) Forget(key string) { p.clients.Journal.ForgetUnknown(key) }

// Remove asks node number `via` to remove a dead member from the cluster. An error is only logged, so
// that the caller may try again.
func (p *Cluster) Remove(via int, id string) {
	a, err := p.clients.Operator(via).Do(http.MethodDelete, "/api/admin/cluster/nodes/"+id, nil, nil)
	if err != nil || a.Status >= http.StatusBadRequest {
		p.tb.Logf("remove %s through node %d: %v, %d %s", id, via, err, a.Status, a.Body)
	}
}

// Converged reports whether all nodes have the same state and no copy is missing.
func (p *Cluster) Converged() bool { return p.unconvergedReason() == "" }
