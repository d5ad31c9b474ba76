package testcluster

import (
	"context"
	"errors"
	"net"
	"net/http"

	"ringbin/api"
	"ringbin/node"
	"ringbin/testcluster/client"
	"ringbin/testcluster/internal/simnet"
	"ringbin/testcluster/testenv"
)

// secondHosts is added to the number of a node to get the network endpoint of its second process.
const secondHosts = 100

// SecondProcess is a node that an operator has started on the machine of a member, with other addresses. It shares
// that machine's disk and drives, and ends when the machine crashes. The checks at the end of a test ignore it.
type SecondProcess struct {
	c       *Cluster
	i       int
	node    *node.Node
	host    *simnet.Host
	clients *client.Factory
}

// StartSecondProcess starts another process on the machine of node i, which may be running, and waits until it is
// ready. It has the node's configuration, except for its addresses and for what `change` does. The error says why
// the process has refused to start, or has not become ready within 8 seconds. The cluster must run in a simulation.
func (c *Cluster) StartSecondProcess(i int, change func(*node.Config)) (*SecondProcess, error) {
	c.tb.Helper()
	m := c.simulatedMachine(i)
	if c.nodes[i].second != nil {
		c.tb.Fatalf("the machine of node %d has a second process already", i)
	}
	p := &SecondProcess{c: c, i: i, host: c.Sim().net.Start(secondHosts + i)}
	cfg := c.Config(i)
	for _, addr := range []*string{&cfg.HTTP, &cfg.RPC, &cfg.Gossip, &cfg.Admin} {
		_, port, _ := net.SplitHostPort(*addr) // the node has accepted the address
		*addr = net.JoinHostPort(simnet.IP(secondHosts+i), port)
	}
	m.updateFreeSpace()
	cfg.Network, cfg.FS, cfg.Logger = p.host, c.fsWithDrives(i, m.disk()), cfg.Logger.With("process", "second")
	if change != nil {
		change(&cfg)
	}
	p.clients = client.New(c.tb, oneAddress{cfg.HTTP, c.Transport()}, c.secret)

	ctx, cancel := context.WithTimeout(context.Background(), refusalWait)
	defer cancel()
	var err error
	if p.node, err = node.Open(ctx, cfg, api.New); err != nil {
		return nil, err
	}
	if err := p.node.WaitReady(ctx); err != nil {
		return nil, errors.Join(err, p.node.Close(cancelledContext()))
	}
	c.nodes[i].second = p
	c.tb.Cleanup(p.Stop)
	return p, nil
}

// Node returns the node that runs in the process.
func (p *SecondProcess) Node() *node.Node { return p.node }

// Client returns a client of the process. The cluster's journal does not record its requests.
func (p *SecondProcess) Client(key string) *Client { return p.clients.Client(0, key) }

// Stop stops the process as SIGTERM does. It does nothing if the process has ended.
func (p *SecondProcess) Stop() {
	p.c.tb.Helper()
	if p.c.nodes[p.i].second != p {
		return
	}
	p.c.nodes[p.i].second = nil
	ctx, cancel := context.WithTimeout(context.Background(), testenv.Scale(closeWait))
	defer cancel()
	if err := p.node.Close(ctx); err != nil {
		p.c.tb.Errorf("closing the second process of node %d: %v", p.i, err)
	}
}

// PowerLoss cuts the power of the machine, which also takes the member down.
func (p *SecondProcess) PowerLoss() {
	p.c.tb.Helper()
	p.c.crashProcessOrMachine(p.i, powerLost)
	p.c.stop(cancelledContext(), p.i)
}

// crashSecondProcess takes the second process of a machine off the network, if there is one. The caller then
// replaces the machine's volumes, and calls release to close the process.
func (c *Cluster) crashSecondProcess(i int, how stopMode) (release func()) {
	p := c.nodes[i].second
	if p == nil {
		return func() {}
	}
	c.nodes[i].second = nil
	p.host.Disconnect(how == powerLost)
	return func() { _ = p.node.Close(cancelledContext()) } // may fail, because its drives are gone
}

// oneAddress lets clients reach a single process.
type oneAddress struct {
	addr      string
	transport http.RoundTripper
}

// Len implements client.Nodes.
func (oneAddress) Len() int { return 1 }

// Addr implements client.Nodes.
func (a oneAddress) Addr(int) string { return a.addr }

// Transport implements client.Nodes.
func (a oneAddress) Transport() http.RoundTripper { return a.transport }
