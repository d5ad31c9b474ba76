package testcluster

import (
	"math/rand/v2"
	"net/http"
	"testing"

	"ringbin/node"
	"ringbin/testcluster/internal/leaks"
	"ringbin/testcluster/internal/links"
	"ringbin/testcluster/internal/simdisk"
	"ringbin/testcluster/testenv"
)

// environment provides the nodes' network and disks, and the clients' connections. One
// implementation uses real loopback connections and files, and the other simulates them. All
// other code of clusters and tests is the same for both.
type environment interface {
	// configure sets the addresses, directory and network of node i.
	configure(i int, c *node.Config)
	// readdress gives node i new addresses.
	readdress(i int, c *node.Config)
	// beforeOpen is called each time before node i is opened.
	beforeOpen(i int, c *node.Config)
	// crashNode crashes node i: its machine or process ends without a clean shutdown.
	crashNode(i int, how stopMode)
	// setCut defines which kinds of traffic are cut from one node to another. It replaces earlier cuts
	// in that direction.
	setCut(from, to int, cut links.Cuts)
	// network returns the links between the nodes, with their cuts, delays and losses.
	network() *links.Links
	// transport returns a transport that reaches the nodes.
	transport() http.RoundTripper
	// randomSeed returns the seed from which faults are drawn.
	randomSeed() uint64
	// finish is called after all nodes are closed and the test is over.
	finish(failed bool)
}

// stopMode is how a test takes a node down: by a clean shutdown, a kill or a power loss.
type stopMode int

const (
	stopped   stopMode = iota // clean shutdown
	killed                    // kill -9: all writes so far are kept, but no shutdown code takes effect
	powerLost                 // unsynced writes may be lost, and peers get no TCP reset
)

// loopback is the environment that uses real loopback connections and real files.
type loopback struct {
	tb    testing.TB
	dir   string
	seed  uint64
	links *links.Links
}

// newEnvironment returns the simulation that a test runs in, or else a loopback environment with its files in dir.
func newEnvironment(tb testing.TB, dir string) environment {
	tb.Helper()
	if sim := SimOf(tb); sim != nil {
		return sim
	}
	leaks.Watch(tb) // synctest reports leaked goroutines itself
	seed := testenv.Seed(tb)
	return &loopback{tb: tb, dir: dir, seed: seed, links: links.New(seed)}
}

// newDisk returns an empty simulated disk for node i.
func (c *Cluster) newDisk(i int, dataDir string) *simdisk.Disk {
	disk := simdisk.New(dataDir, rand.New(rand.NewPCG(c.environment.randomSeed(), uint64(i))))
	disk.Watch(func(t Trouble) { c.faults.addCall("Disk(%d).Set(%+v)", i, t) })
	return disk
}

func (s *Sim) randomSeed() uint64 { return s.seed }

func (l *loopback) randomSeed() uint64 { return l.seed }

func (l *loopback) configure(i int, c *node.Config) {
	c.DataDir = l.dir + "/" + c.Name
	c.HTTP, c.RPC, c.Gossip, c.Admin = testenv.FreeAddr(l.tb), testenv.FreeAddr(l.tb), testenv.FreeAddr(l.tb), "127.0.0.1:0"
	c.Network = l.links.Network(i)
}

func (l *loopback) readdress(i int, c *node.Config) { l.configure(i, c) }

func (*loopback) beforeOpen(int, *node.Config) {}

// crashNode simulates a crash of node i by breaking all its connections. The node's goroutines keep
// running until it is closed, but they can no longer affect other nodes.
func (l *loopback) crashNode(i int, _ stopMode) { l.links.Sever(i) }

func (l *loopback) setCut(from, to int, cut links.Cuts) { l.links.Cut(from, to, cut) }

func (l *loopback) network() *links.Links { return l.links }

func (*loopback) transport() http.RoundTripper { return &http.Transport{DisableKeepAlives: true} }

func (*loopback) finish(bool) {}
