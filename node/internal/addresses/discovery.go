package addresses

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fxamacker/cbor/v2"

	"ringbin/cluster"
	"ringbin/cluster/peer"
	"ringbin/node/datadir"
	"ringbin/node/health"
	"ringbin/node/internal/periodic"
	"ringbin/storage"
)

// Times and limits of discovery, which probes the --join addresses in rounds. The first three are
// pauses between two rounds.
const (
	discoveryTick     = time.Second      // while this node knows no leader
	discoveryPending  = 5 * time.Second  // while a member is down, an address has not answered, or the --join line may be wrong
	discoverySettled  = 30 * time.Second // otherwise
	discoveryWithin   = time.Second      // for all answers of a round
	discoveryAddrsMax = 64               // addresses asked in a round
	joinLogEvery      = time.Minute      // between two log lines about a wrong --join line

	formEvery    = 500 * time.Millisecond // between two attempts to find founders or a cluster
	helloTimeout = 5 * time.Second        // for one request to a possible member
)

// discovery records which clusters answered at the --join addresses. It also detects other
// processes that run with this node's id.
type discovery struct {
	nonce uint64       // identifies this process
	since atomic.Int64 // when this process began to take part in consensus, in Unix milliseconds; 0: not yet

	isInWrongCluster atomic.Bool // the last check of the --join addresses has made this node unready

	mu sync.Mutex // protects the fields below
	// original is the address of another process that uses this node's id and started before this one.
	// It is "" if none was found.
	original string
	// rival is the address of a node that was recovered separately from this one, or "". See [Book.isRival].
	rival      string
	joinLogged time.Time // when this node last logged a warning about --join
	// clusters maps --join addresses to the id of the cluster that answered last;
	// "" is a node without one. Addresses of this node are left out.
	clusters   map[string]string
	duplicates map[string]bool // addresses at which a second process may run with this node's id
}

func newDiscovery() *discovery {
	return &discovery{
		nonce:    rand.Uint64(), //nolint:gosec // tells processes apart, and is no secret
		clusters: map[string]string{}, duplicates: map[string]bool{},
	}
}

func (d *discovery) processRun() cluster.ProcessRun {
	return cluster.ProcessRun{Nonce: d.nonce, Since: d.since.Load()}
}

// sendHello asks which node answers at an address, and records that node's identity and cluster.
func (ab *Book) sendHello(ctx context.Context, addr string, q cluster.HelloRequest) (cluster.HelloReply, error) {
	const op = "addresses.sendHello"
	var reply cluster.HelloReply
	q.Run = ab.discovery.processRun()
	body, err := cbor.Marshal(q)
	if err != nil {
		return reply, storage.E(op, storage.KindInternal, err)
	}

	ctx, cancel := context.WithTimeout(ctx, helloTimeout)
	defer cancel()
	b, err := ab.peers.SendHello(ctx, addr, body)
	if err != nil {
		ab.hints.markUnreachable(addr)
		return reply, err
	}

	if err := cbor.Unmarshal(b, &reply); err != nil {
		return reply, storage.E(op, storage.KindInvalid, err)
	}

	ab.recordHello(addr, reply)
	return reply, nil
}

// recordHello records which node answered at an address. If that is another process with this node's id, and
// it started before this one, recordHello stops this node.
func (ab *Book) recordHello(addr string, r cluster.HelloReply) {
	d := ab.discovery
	if r.Self.ID == ab.view.SelfID() {
		ab.recordHelloWithOwnID(addr, r.Run)
		return
	}

	ab.own.recordResponse(addr, false)
	if r.Run.Since == 0 {
		return // the other process may run on a copied data directory, and be about to stop
	}

	if ab.isRival(r) {
		ab.recordRival(addr, r)
		return
	}

	ab.hints.markReachable(r.Self.ID, addr)
	if ab.own.isJoinAddress(addr) {
		d.recordCluster(addr, r.ClusterID)
	}
	if r.ClusterID == "" || r.ClusterID != ab.view.ClusterID() {
		return
	}

	for _, m := range r.Alive {
		if m.ID == ab.view.SelfID() {
			d.addDuplicateIDSuspect(m.RPC)
		} else {
			ab.hints.recordReported(m.ID, m.RPC)
		}
	}
}

// recordHelloWithOwnID handles an answer from this process itself, or from another one with the same node id.
func (ab *Book) recordHelloWithOwnID(addr string, run cluster.ProcessRun) {
	d := ab.discovery
	isThisProcess := run.Nonce == d.nonce
	ab.own.recordResponse(addr, isThisProcess)
	d.forgetCluster(addr)
	if isThisProcess || !d.processRun().StartedAfter(run) {
		return
	}

	d.mu.Lock()
	d.original = addr
	d.mu.Unlock()

	if d.since.Load() != 0 {
		ab.faults.RecordFatal("copied data directory", ab.copiedDirError(addr))
	}
}

// ReplyToHello replies to a node that has introduced itself. The reply includes the identity of this
// process and the members that seem alive. It also records the sender's address.
func (ab *Book) ReplyToHello(ctx context.Context, q cluster.HelloRequest) cluster.HelloReply {
	reply := ab.former.ReplyToHello(q)
	reply.Run = ab.discovery.processRun()
	reply.Alive = ab.aliveMembers()
	if reply.Run.Since != 0 { // a start that fails closes the metadata without waiting for this call
		reply.Removed = ab.view.WasRemoved(q.From.ID)
	}
	ab.recordLocalIPOfCall(ctx)
	id, ok := peer.CallingNode(ctx)
	switch {
	case !ok || id != q.From.ID:
	case id == ab.view.SelfID() && q.Run.Nonce != ab.discovery.nonce:
		ab.discovery.addDuplicateIDSuspect(q.From.RPC)
	case id != ab.view.SelfID() && q.Run.Since != 0:
		ab.hints.recordReported(id, q.From.RPC)
	}
	return reply
}

// probeAddresses sends a HelloRequest to all addresses at the same time. It opens new
// connections, since a name may lead to another host than before.
func (ab *Book) probeAddresses(ctx context.Context, addrs []string) {
	ctx, cancel := context.WithTimeout(ctx, discoveryWithin)
	defer cancel()
	ab.peers.CloseIdleByAddr()
	q := cluster.HelloRequest{From: cluster.Candidate{ID: ab.view.SelfID(), RPC: ab.Advertised().RPC}}
	var wg sync.WaitGroup
	for _, addr := range addrs[:min(len(addrs), discoveryAddrsMax)] {
		wg.Go(func() {
			if _, err := ab.sendHello(ctx, addr, q); err != nil {
				ab.view.Logger.Debug("no response to hello", "address", addr, "err", err)
			}
		})
	}
	wg.Wait()
}

// probeDuplicateIDSuspects probes the addresses at which another process is suspected of using this node's id.
func (ab *Book) probeDuplicateIDSuspects(ctx context.Context) {
	if addrs := ab.discovery.takeDuplicateIDSuspects(); len(addrs) > 0 {
		ab.probeAddresses(ctx, addrs)
	}
}

// ProbeAtStart probes the --join addresses and this node's own address from its last run. If another
// process runs on a copy of this node's data directory, it is likely to answer at that last address.
func (ab *Book) ProbeAtStart(ctx context.Context) {
	addrs := ab.own.joinAddresses(ctx, discoveryAddrsMax)
	addrs = addrs[:min(len(addrs), discoveryAddrsMax-1)]
	if last := ab.view.Dir.Identity().Peers[ab.view.SelfID()]; last != "" && !slices.Contains(addrs, last) {
		addrs = append(addrs, last)
	}
	ab.probeAddresses(ctx, addrs)
	ab.probeDuplicateIDSuspects(ctx)
}

// CheckNotACopy returns an error if [Book.ProbeAtStart] found an earlier process with the same node id.
func (ab *Book) CheckNotACopy() error {
	d := ab.discovery
	d.mu.Lock()
	original := d.original
	d.mu.Unlock()
	if original != "" {
		return ab.copiedDirError(original)
	}
	return nil
}

// MarkInConsensus records that this process takes part in consensus from now on. It returns an error if
// the data directory is a copy of a running node's, because that node's id would then vote twice, or if a rival runs.
func (ab *Book) MarkInConsensus(ctx context.Context) error {
	if err := ab.CheckNotACopy(); err != nil {
		return err
	}
	if err := ab.checkNoRivalRuns(); err != nil {
		return err
	}
	ab.discovery.since.Store(time.Now().UnixMilli())
	ab.refreshAdvertisedAddresses(ctx)
	ab.checkJoinList(ctx)
	return nil
}

func (ab *Book) copiedDirError(original string) error {
	return &storage.Error{
		Op: "addresses.CheckNotACopy", Kind: storage.KindConflict, Code: "data_dir_copied",
		Text: fmt.Sprintf("data directory %s is a copy: node %s is already running at %s. "+
			"If that node runs on a trial copy, stop it, and keep this directory. "+
			"Otherwise leave it running; to turn this copy into a new node, "+
			"run \"ringbin cluster rejoin --data-dir %s --yes\"",
			ab.cfg.DataDir, ab.view.SelfID(), original, ab.cfg.DataDir),
	}
}

// RunDiscovery periodically checks which nodes answer at the --join addresses, while this node is a member.
func (ab *Book) RunDiscovery(ctx context.Context) {
	var last time.Time
	periodic.Repeat(ctx, discoveryTick, nil, func(ctx context.Context) {
		if time.Since(last) < ab.discoveryInterval() {
			return
		}
		addrs := ab.own.joinAddresses(ctx, discoveryAddrsMax)
		ab.discovery.pruneClusters(ab.own.isJoinAddress)
		ab.probeAddresses(ctx, addrs)
		ab.probeDuplicateIDSuspects(ctx)
		ab.checkJoinList(ctx)
		ab.refreshAdvertisedAddresses(ctx)
		last = time.Now()
	})
}

// discoveryInterval returns the pause before the --join addresses are asked again.
func (ab *Book) discoveryInterval() time.Duration {
	raft, _ := ab.view.Raft()
	if _, _, led := raft.Leader(); !led || ab.discovery.hasDuplicateIDSuspects() {
		return discoveryTick
	}

	var accepted string
	if line := ab.view.Dir.Identity().Join; line != nil {
		accepted = *line
	}

	_, wrong := ab.WrongClusterReasons()
	isListNew := ab.canonicalJoinList() != accepted
	if wrong || isListNew || ab.own.awaitsJoinResponse() {
		return discoveryPending
	}

	for _, m := range ab.view.FSM.Nodes() {
		if !ab.view.Placement().Alive(m.ID) {
			return discoveryPending
		}
	}
	return discoverySettled
}

// canonicalJoinList returns the --join addresses as one string, sorted and without duplicates, for comparisons.
func (ab *Book) canonicalJoinList() string {
	addrs := slices.Clone(ab.cfg.Join)
	slices.Sort(addrs)
	return strings.Join(slices.Compact(addrs), ",")
}

// checkJoinList decides whether this node may serve with its current list of --join addresses (its
// join line), and records the decision in node.json.
//
// A node may already belong to one cluster, for example after a trial run alone, and then be given
// the addresses of another. It must not become ready, or clients would write to two clusters. But a
// node that already serves must not stop because another machine was wiped, or because of an upgrade.
//
// To distinguish these cases, node.json stores the last accepted list, and only a changed list can make
// the node unready. A list is accepted when the node becomes a member with it, or finds a member of its
// own cluster through it. Older versions stored no list, so the first one after an upgrade is accepted.
func (ab *Book) checkJoinList(ctx context.Context) {
	id := ab.view.Dir.Identity()
	line := ab.canonicalJoinList()
	if id.Cluster == "" {
		return
	}

	same, foreign := ab.discovery.classifyJoinClusters(ab.view.ClusterID())
	accept := id.Join == nil || same
	wrong := !accept && *id.Join != line && len(foreign) > 0
	isSaved := id.Join != nil && *id.Join == line && id.WrongJoin == ""
	switch {
	case accept && !isSaved:
		ab.saveJoinList(func(r *datadir.Identity) {
			r.Join = &line
			r.WrongJoin = ""
		})
	case wrong && id.WrongJoin != line:
		ab.saveJoinList(func(r *datadir.Identity) { r.WrongJoin = line })
	}

	_, unready := ab.WrongClusterReasons()
	ab.discovery.isInWrongCluster.Store(unready)
	ab.logWrongCluster(ctx, id.Cluster)
}

// IsInWrongCluster is a cheap form of [Book.WrongClusterReasons], which reports only whether the node is unready.
func (ab *Book) IsInWrongCluster() bool { return ab.discovery.isInWrongCluster.Load() }

// logWrongCluster logs at intervals that --join leads to another cluster, if it does.
func (ab *Book) logWrongCluster(ctx context.Context, ownCluster string) {
	reason, unready := ab.WrongClusterReasons()
	if reason.Code == "" {
		return
	}

	d := ab.discovery
	d.mu.Lock()
	isDue := time.Since(d.joinLogged) >= joinLogEvery
	if isDue {
		d.joinLogged = time.Now()
	}
	d.mu.Unlock()

	if !isDue {
		return
	}

	level := slog.LevelWarn
	if unready {
		level = slog.LevelError
	}

	ab.view.Logger.Log(ctx, level, "--join names another cluster",
		"reason", reason.Text, "cluster", ownCluster, "ready", !unready, "do", health.AdviceFor(reason.Code).Do)
}

func (ab *Book) saveJoinList(change func(*datadir.Identity)) {
	if err := ab.view.Dir.UpdateIdentity(change); err != nil {
		ab.view.Logger.Error("failed to save --join", "err", err)
	}
}

// WrongClusterReasons returns a health problem if --join addresses belong to another cluster. It also reports
// whether the problem makes this node unready. For an address that has stopped answering, the last
// answer counts.
func (ab *Book) WrongClusterReasons() (reason health.Reason, unready bool) {
	id := ab.view.Dir.Identity()
	line := ab.canonicalJoinList()
	if id.Cluster == "" || id.Join == nil || line == "" {
		return health.Reason{}, false
	}

	same, foreign := ab.discovery.classifyJoinClusters(ab.view.ClusterID())
	// The node is unready if its --join list has changed and leads, or last led, only to other clusters. The old result
	// stops counting once a node without a cluster answers, because that node was probably wiped to join this cluster.
	isListNew := *id.Join != line
	wasWrong := id.WrongJoin == line && !ab.discovery.hasUnjoinedNode()
	unready = !same && isListNew && (len(foreign) > 0 || wasWrong)

	switch {
	case unready && len(foreign) == 0:
		return health.Reason{
			Code:  health.CodeWrongCluster,
			Count: 1,
			Text:  "the addresses in --join belonged to another cluster when they last responded",
		}, true
	case unready:
		return health.Reason{
			Code:  health.CodeWrongCluster,
			Count: int64(len(foreign)),
			Text:  "this node's data directory belongs to a different cluster than " + strings.Join(foreign, ", "),
		}, true
	case len(foreign) > 0:
		return health.Reason{
			Code:  health.CodeForeignJoin,
			Count: int64(len(foreign)),
			Text:  "--join names nodes of another cluster: " + strings.Join(foreign, ", "),
		}, false
	}
	return health.Reason{}, false
}

// duplicatesMax is the maximum number of stored addresses at which another process may be using this node's id.
const duplicatesMax = 64

// recordCluster stores the cluster id of the node that answered at an address. ClusterID is "" if
// that node belongs to no cluster.
func (d *discovery) recordCluster(addr, clusterID string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.clusters[addr] = clusterID
}

// forgetCluster deletes the cluster id recorded for an address. It is called when the address turns out to be this
// node's own.
func (d *discovery) forgetCluster(addr string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.clusters, addr)
}

// pruneClusters deletes the recorded cluster ids of all addresses for which isJoinAddress returns false. Addresses
// become obsolete when a host name in --join no longer resolves to them.
func (d *discovery) pruneClusters(inJoin func(addr string) bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.clusters, func(addr, _ string) bool { return !inJoin(addr) })
}

// nextJoinAddress returns the address to try after a join attempt through the address m.Via. It cycles through the
// --join addresses at which members of the same cluster have answered.
func (d *discovery) nextJoinAddress(m cluster.JoinableCluster) string {
	d.mu.Lock()
	defer d.mu.Unlock()

	var members []string
	for addr, id := range d.clusters {
		if id == m.ClusterID {
			members = append(members, addr)
		}
	}

	if len(members) == 0 {
		return m.Via
	}

	slices.Sort(members)
	at, found := slices.BinarySearch(members, m.Via)
	if found {
		at++
	}
	return members[at%len(members)]
}

// classifyJoinClusters reports whether another member of this node's cluster, whose id is `own`,
// answered at a --join address. It also returns the addresses at which other clusters answered.
func (d *discovery) classifyJoinClusters(own string) (same bool, foreign []string) {
	d.mu.Lock()
	defer d.mu.Unlock()

	for _, addr := range slices.Sorted(maps.Keys(d.clusters)) {
		switch d.clusters[addr] {
		case "":
		case own:
			same = true
		default:
			foreign = append(foreign, addr)
		}
	}
	return same, foreign
}

// hasUnjoinedNode reports whether a node without a cluster answered at a --join address.
func (d *discovery) hasUnjoinedNode() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Contains(slices.Collect(maps.Values(d.clusters)), "")
}

// addDuplicateIDSuspect records an address at which a second process may run with this node's id.
func (d *discovery) addDuplicateIDSuspect(addr string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if addr != "" && len(d.duplicates) < duplicatesMax {
		d.duplicates[addr] = true
	}
}

// hasDuplicateIDSuspects reports whether there is an address at which another process may be using this node's id.
func (d *discovery) hasDuplicateIDSuspects() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.duplicates) > 0
}

// takeDuplicateIDSuspects returns and clears the addresses at which another process may run with this node's id.
func (d *discovery) takeDuplicateIDSuspects() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	addrs := slices.Sorted(maps.Keys(d.duplicates))
	clear(d.duplicates)
	return addrs
}
