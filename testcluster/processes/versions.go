package processes

import (
	"os"
	"strings"

	"ringbin/testcluster/testenv"
)

// Replace stops a node with SIGTERM and starts another version of the program on
// its data. It does not wait until the node is ready.
func (p *Cluster) Replace(i int, bin string) {
	p.tb.Helper()
	p.Stop(i)
	p.process(i).args[p.process(i).bin] = bin
	p.Start(i)
}

// SetFlags adds flags to a node's command line, for its next start. If a flag is repeated, the last one
// counts.
func (p *Cluster) SetFlags(i int, flags ...string) {
	p.process(i).args = append(p.process(i).args, flags...)
}

// Join starts one more node, which joins the cluster, and returns its index. It does not wait until
// the node is ready. If a flag is repeated, the last one counts.
func (p *Cluster) Join(bin string, flags ...string) int {
	p.tb.Helper()
	i := len(p.procs)
	p.addNode(bin, testenv.FreeAddr(p.tb), Options{})
	p.process(i).args = append(p.process(i).args, flags...)
	for _, flag := range flags {
		if dir, found := strings.CutPrefix(flag, "--data-dir="); found {
			p.process(i).dir = dir
		}
	}
	p.Start(i)
	return i
}

// Admin returns the address of a node's admin port.
func (p *Cluster) Admin(i int) string { return p.process(i).admin }

// Pid returns the process id of a running node.
func (p *Cluster) Pid(i int) int {
	p.tb.Helper()
	if p.process(i).cmd == nil {
		p.tb.Fatalf("node %d is down: call Start first", i)
	}
	return p.process(i).cmd.Process.Pid
}

// OperatorToken returns the operator's token.
func (p *Cluster) OperatorToken() string { return p.clients.OperatorToken() }

// Secret returns the content of the cluster's secret file.
func (p *Cluster) Secret() []byte {
	p.tb.Helper()
	b, err := os.ReadFile(p.SecretFile())
	if err != nil {
		p.tb.Fatal(err)
	}
	return b
}
