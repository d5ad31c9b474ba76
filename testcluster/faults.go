package testcluster

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"time"

	"ringbin/storage"
	"ringbin/testcluster/client"
	"ringbin/testcluster/wait"
)

// Target selects the node that a fault hits.
type Target string

// The nodes at which a test can aim a fault.
const (
	Leader   Target = "leader"
	Follower Target = "follower"
	Owner    Target = "owner" // a node that stores recently uploaded content
	Everyone Target = "all"   // any node, or all nodes; the fault decides
)

// Fault is a failure that a test can inject and then heal. The cluster's invariants must hold during every fault.
type Fault struct {
	Name string
	// Losing is set for faults that make their node unreachable, so that the cluster can lose its
	// leader. If such a fault hits the leader, RunChaos measures the time without writes.
	Losing bool
	// Single is set for faults that choose their nodes themselves and ignore the [Target].
	Single bool
	// All is set for faults that leave no node running until they are healed.
	All bool
	// Whole is set for faults that destroy a node's blobs. Such a fault may start only when all
	// content is fully replicated. Afterwards the node has to fetch its copies again.
	Whole bool
	// Drive is set for faults that need Options.Drives. If the [Target] has no drives, they hit the next node that has.
	Drive bool
	// partial is set for faults during which the other nodes must acknowledge writes.
	partial bool
	peer    bool // needs a second node
	disk    bool // needs Options.Disks
	power   bool // needs Options.Disks or a simulation
	do      func(f *faultSite) (mend func())
}

// faultSite is what a fault acts on: the cluster, its workload and the node that is hit.
type faultSite struct {
	c *Cluster
	w *clusterWorkload
	i int // index of the node that is hit
	r *rand.Rand
}

func (f *faultSite) otherNodes() []int {
	return slices.DeleteFunc(f.c.members(), func(j int) bool { return j == f.i })
}

// members returns the nodes that have joined and not left, including those that are down.
func (c *Cluster) members() (members []int) {
	for i := range c.nodes {
		if !c.isGone(i) {
			members = append(members, i)
		}
	}
	return members
}

// otherMember returns the member that follows node i, after skipping some.
func (c *Cluster) otherMember(i, skipped int) int {
	members := c.members()
	return members[(slices.Index(members, i)+1+skipped)%len(members)]
}

func (f *faultSite) anyMember() int {
	members := f.c.members()
	return members[f.r.IntN(len(members))]
}

// pause sleeps between the steps of a fault that has several steps. The time is random on purpose:
// the next step may hit at any point of the recovery.
func (f *faultSite) pause() {
	time.Sleep(time.Duration(100+f.r.IntN(400)) * time.Millisecond)
}

// Faults are the faults that work with all nodes in one process. Faults that need a signal, a small
// file system or a damaged database are tested with real processes.
var Faults = slices.Concat([]Fault{
	{Name: "kill", Losing: true, do: func(f *faultSite) func() {
		f.c.Kill(f.i)
		return f.restart
	}},
	{Name: "restart", Losing: true, do: func(f *faultSite) func() {
		f.c.Stop(f.i)
		return f.restart
	}},
	{Name: "power loss", power: true, Losing: true, do: func(f *faultSite) func() {
		f.c.LosePower(f.r.IntN(101), f.r, f.i)
		return f.restart
	}},
	{Name: "power loss of all", power: true, Single: true, All: true, Losing: true, do: func(f *faultSite) func() {
		all := append(f.otherNodes(), f.i)
		f.c.LosePower(f.r.IntN(101), f.r, all...)
		return f.c.restartAll
	}},
	{Name: "kill of all", Single: true, All: true, Losing: true, do: func(f *faultSite) func() {
		runConcurrently(append(f.otherNodes(), f.i), f.c.Kill)
		return f.c.restartAll
	}},
	{Name: "rolling restart", Single: true, do: func(f *faultSite) func() {
		for j := range f.c.nodes {
			f.c.Stop(j)
			f.c.Restart(j)
			f.c.WaitReady()
		}
		return func() {}
	}},
	{Name: "blobs wiped", Whole: true, do: func(f *faultSite) func() {
		f.c.WipeBlobs(f.i)
		return f.restart
	}},
	{Name: "isolated", peer: true, Losing: true, do: func(f *faultSite) func() {
		f.c.Isolate(f.i)
		return f.c.Heal
	}},
	{Name: "hears nobody", peer: true, Losing: true, do: func(f *faultSite) func() {
		for _, j := range f.otherNodes() {
			f.c.Partition(j, f.i)
		}
		return f.c.Heal
	}},
	{Name: "heard by nobody", peer: true, Losing: true, do: func(f *faultSite) func() {
		for _, j := range f.otherNodes() {
			f.c.Partition(f.i, j)
		}
		return f.c.Heal
	}},
	{Name: "one link cut", peer: true, do: func(f *faultSite) func() {
		j := f.otherNodes()[f.r.IntN(len(f.otherNodes()))]
		f.c.Partition(f.i, j)
		f.c.Partition(j, f.i)
		return f.c.Heal
	}},
	{Name: "one direction cut", peer: true, do: func(f *faultSite) func() {
		f.c.Partition(f.i, f.otherNodes()[f.r.IntN(len(f.otherNodes()))])
		return f.c.Heal
	}},
	{Name: "gossip dead", peer: true, do: func(f *faultSite) func() {
		f.c.CutGossip(f.i)
		return f.c.Heal
	}},
	{Name: "only gossip lives", peer: true, Losing: true, do: func(f *faultSite) func() {
		f.c.CutStreams(f.i)
		return f.c.Heal
	}},
	{Name: "slow network", peer: true, do: func(f *faultSite) func() {
		f.c.SetLinkFaultsOf(f.i, LinkFaults{Delay: time.Duration(1+f.r.IntN(60)) * time.Millisecond, Jitter: 30 * time.Millisecond})
		return f.c.Heal
	}},
	{Name: "narrow network", peer: true, do: func(f *faultSite) func() {
		f.c.SetLinkFaultsOf(f.i, LinkFaults{BytesPerSecond: 200 << 10})
		return f.c.Heal
	}},
	{Name: "lossy network", peer: true, do: func(f *faultSite) func() {
		f.c.SetLinkFaultsOf(f.i, LinkFaults{Reset: 0.01 + 0.1*f.r.Float64(), Loss: 0.2 * f.r.Float64(), Jitter: 5 * time.Millisecond})
		return f.c.Heal
	}},
	{Name: "slow disk", disk: true, do: func(f *faultSite) func() {
		f.slowDisk(time.Duration(20+f.r.IntN(500)) * time.Millisecond)
		return f.healDisk
	}},
	{Name: "stalled disk", disk: true, do: func(f *faultSite) func() {
		f.stallDisk()
		return f.healDisk
	}},
	{Name: "disk full", disk: true, do: func(f *faultSite) func() {
		f.c.Disk(f.i).Set(Trouble{Full: true})
		return f.healDisk
	}},
	{Name: "large blobs fail", disk: true, do: func(f *faultSite) func() {
		f.c.Disk(f.i).Set(Trouble{NoBlobs: true})
		return f.healDisk
	}},
	{Name: "clock an hour ahead", do: func(f *faultSite) func() { return f.skewClock(time.Hour) }},
	{Name: "clock an hour behind", do: func(f *faultSite) func() { return f.skewClock(-time.Hour) }},
	{Name: "clock minutes ahead", do: func(f *faultSite) func() { return f.skewClock(3 * time.Minute) }},
	{Name: "clock a year ahead", peer: true, do: func(f *faultSite) func() { return f.skewClock(365 * 24 * time.Hour) }},
	{Name: "leadership flaps", peer: true, Single: true, do: func(f *faultSite) func() {
		for range 3 {
			f.c.HandOver()
			f.pause()
		}
		return func() {}
	}},
	{Name: "uploads break off", Single: true, do: func(f *faultSite) func() {
		for range 20 {
			f.abortUploadMidway(f.anyMember())
		}
		return func() {}
	}},
	{Name: "slow clients", do: func(f *faultSite) func() { return f.startSlowClients() }},
}, driveFaults, partialFaults, clientLinkFaults())

func (f *faultSite) restart() { f.c.Restart(f.i) }

// slowDisk delays syncs. A [Trouble] also delays those during which Pebble holds a mutex, which would stop virtual
// time, so a simulation uses syncDelays.
func (f *faultSite) slowDisk(mean time.Duration) {
	if sim := f.c.Sim(); sim != nil {
		sim.machine(f.i).slow.Store(int64(2 * mean))
		return
	}
	f.c.Disk(f.i).Set(Trouble{Sync: mean})
}

// stallDisk blocks writes, or in a simulation the syncs that slowDisk delays.
func (f *faultSite) stallDisk() {
	if sim := f.c.Sim(); sim != nil {
		sim.machine(f.i).stall.Store(true)
		return
	}
	f.c.Disk(f.i).Set(Trouble{Stalled: true})
}

func (f *faultSite) healDisk() {
	f.c.Disk(f.i).Set(Trouble{})
	if sim := f.c.Sim(); sim != nil {
		sim.machine(f.i).slow.Store(0)
		sim.machine(f.i).stall.Store(false)
	}
}

func (f *faultSite) skewClock(ahead time.Duration) (mend func()) {
	f.c.SetClock(f.i, ahead)
	return func() { f.c.SetClock(f.i, 0) }
}

// dial connects to a node's public port, as a client does.
func (c *Cluster) dial(i int) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if sim := c.Sim(); sim != nil {
		return sim.clients.DialContext(ctx, "tcp", c.Addr(i))
	}
	return new(net.Dialer).DialContext(ctx, "tcp", c.Addr(i))
}

// abortUploadMidway starts an upload and hangs up at a random point: within the headers,
// before the body, within the body, or before its last byte.
func (f *faultSite) abortUploadMidway(i int) {
	conn, err := f.c.dial(i)
	if err != nil {
		return // another fault has taken the node down
	}
	defer func() { _ = conn.Close() }()
	body := make([]byte, 100+f.r.IntN(400<<10))
	for k := range body {
		body[k] = byte(f.r.Uint32())
	}
	var key string
	for _, key = range f.w.Accounts() {
		break
	}
	head := fmt.Sprintf("POST /api/content HTTP/1.1\r\nHost: %s\r\nAuthorization: Bearer %s\r\nX-Retention-Days: 30\r\nContent-Length: %d\r\n",
		f.c.nodes[i].cfg.HTTP, key, len(body))
	if f.r.IntN(2) == 0 { // otherwise the node must store the body before it knows its CID
		head += "X-Content-Hash: " + storage.SumCID(body).String() + "\r\n"
	}
	head += client.BuiltInHeader + ": 1\r\n\r\n"
	all := head + string(body)
	ends := []int{len(head) / 2, len(head), len(head) + f.r.IntN(len(body)), len(all) - 1}
	_, _ = io.WriteString(conn, all[:ends[f.r.IntN(len(ends))]]) // the node may hang up first
}

// slowClientsMax is the number of connections that send part of a request header and then stall.
const slowClientsMax = 64

func (f *faultSite) startSlowClients() (mend func()) {
	var conns []net.Conn
	for k := range slowClientsMax {
		conn, err := f.c.dial(f.i)
		if err != nil {
			break
		}
		conns = append(conns, conn)
		head := "POST /api/content HTTP/1.1\r\nHost: x\r\nX-Slow: "
		if k%2 == 0 {
			head += strings.Repeat("a", 4<<10)
		}
		_, _ = io.WriteString(conn, head) // the node may hang up first
	}
	return func() {
		for _, conn := range conns {
			_ = conn.Close()
		}
	}
}

// chooseFaultSite chooses the node that a fault hits.
func (c *Cluster) chooseFaultSite(w *clusterWorkload, fault Fault, target Target, r *rand.Rand) *faultSite {
	c.tb.Helper()
	f := &faultSite{c: c, w: w, r: r}
	leader := c.leaderOrAnyNode(r)
	switch target {
	case Leader:
		f.i = leader
	case Follower:
		f.i = c.otherMember(leader, r.IntN(max(1, len(c.members())-1)))
	case Owner:
		f.i = c.ownerOfLastUpload(w, leader)
	case Everyone:
		f.i = f.anyMember()
	}
	if fault.Drive {
		f.i = c.nextNodeWithDrives(f.i)
	}
	return f
}

// leaderOrAnyNode returns the leader. If no node leads for a few seconds, because of
// another fault, it returns any running node.
func (c *Cluster) leaderOrAnyNode(r *rand.Rand) int {
	c.tb.Helper()
	leader := c.anyRunningNode()
	for until := time.Now().Add(c.scaleWithElections(startWait / 20)); time.Now().Before(until); time.Sleep(wait.PollEvery) {
		for _, i := range r.Perm(c.Len()) {
			if n := c.Running(i); n != nil && n.IsLeader() {
				return i
			}
		}
	}
	return leader
}

// ownerOfLastUpload returns the index of the first node that the hash ring assigns to a previously uploaded blob.
// It reads the ring from node number `fallback`, and returns that number if it finds no running owner.
func (c *Cluster) ownerOfLastUpload(w *clusterWorkload, fallback int) int {
	n := c.Running(fallback)
	if n == nil {
		return fallback
	}
	ring, _ := n.Rings()
	if ring == nil {
		return fallback
	}
	first := ring.OwnersOf(w.LastUpload())[0].ID
	for i := range c.nodes {
		if n := c.Running(i); n != nil && n.ID() == first {
			return i
		}
	}
	return fallback
}
