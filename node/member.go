package node

import (
	"context"
	"errors"
	"maps"
	"net"
	"slices"
	"time"

	"ringbin/cluster"
	"ringbin/node/datadir"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// Intervals and timeouts for joining a cluster, and for a member's periodic tasks.
const (
	formEvery     = 500 * time.Millisecond // between two attempts to find founders or a cluster
	joinEvery     = 2 * time.Second        // between two requests to join
	announceEvery = 2 * time.Second        // between two checks of a member's own duties
	memberRPC     = 5 * time.Second        // timeout of a request to a possible member; joining may take twice as long
)

// becomeMember makes this node a member, of a new cluster or of the one that it finds.
// It returns once this node's Raft log contains the membership.
func (n *Node) becomeMember(ctx context.Context, raft *cluster.Raft) error {
	// A node that stopped halfway through joining has Raft state, but no cluster id yet. Such a node
	// resumes the join.
	id := n.dir.Identity()
	joining := raft.HasState() && id.Cluster == "" && len(id.Promise) == 0
	if raft.HasState() && !joining {
		return n.completeMembership()
	}
	if joining && len(n.cfg.Join) == 0 {
		return storage.Invalid("node.becomeMember", "", "join", "this node was joining a cluster: the addresses are needed once more")
	}
	res, err := n.addresses.former.Run(ctx)
	if err != nil {
		return err
	}
	if joining && res.Member == nil {
		return &storage.Error{
			Op: "node.becomeMember", Kind: storage.KindConflict,
			Text: "this node was joining a cluster and found none: wipe its data directory to found one",
		}
	}
	if res.Member != nil {
		return n.join(ctx, raft, *res.Member)
	}
	ids := make([]storage.NodeID, 0, len(res.Bootstrap))
	for _, c := range res.Bootstrap {
		ids = append(ids, c.ID)
		n.addresses.hints.save(c.ID, c.RPC)
	}
	if err := n.addresses.keepHints(); err != nil {
		return err
	}
	// Ignore KindConflict: it means that another founding node has already requested this node's vote or
	// sent it log entries. This node then gets the same configuration by replication.
	if err := raft.Bootstrap(ids); err != nil && storage.KindOf(err) != storage.KindConflict {
		return err
	}
	return n.setCluster(cluster.IDOf(ids))
}

// completeMembership writes the cluster's id to node.json if the node crashed after
// Raft's log was bootstrapped and before the id was written.
func (n *Node) completeMembership() error {
	id := n.dir.Identity()
	if id.Cluster != "" {
		return nil
	}
	if len(id.Promise) == 0 {
		return storage.E("node.completeMembership", storage.KindCorrupt, errors.New("raft has state, node.json names no cluster"))
	}
	return n.setCluster(cluster.IDOf(id.Promise))
}

func (n *Node) setCluster(id string) error {
	n.addresses.former.SetMember(id)
	line := n.addresses.joinLine() // the accepted --join line: see checkJoinLine
	return n.dir.Update(func(r *datadir.Identity) { r.Cluster, r.Join, r.WrongJoin = id, &line, "" })
}

// promise writes to disk the set of founding nodes with which this node agrees to form a cluster.
// Other nodes may rely on that agreement only after the write has finished.
func (ab *addressBook) promise(ids []storage.NodeID) error {
	return ab.dir.Update(func(r *datadir.Identity) { r.Promise = ids })
}

func (n *Node) join(ctx context.Context, raft *cluster.Raft, m cluster.JoinableCluster) error {
	changes, stop := raft.Watch()
	defer stop()
	for ; ; m.Via = n.addresses.discovery.next(m) { // the node at the first address may be gone by now
		if raft.HasState() && n.inConfiguration(n.self()) {
			return n.setCluster(m.ClusterID)
		}
		if err := n.askToJoin(ctx, m.Via); err != nil {
			if refused := refusal(err); refused != nil {
				return refused
			}
			n.reportWaiting(m.Via, err)
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-changes:
		case <-time.After(joinEvery):
		}
	}
}

func (n *Node) askToJoin(ctx context.Context, via string) error {
	ctx, cancel := context.WithTimeout(ctx, 2*memberRPC)
	defer cancel()
	reply, err := n.peers.JoinAddr(ctx, via, n.joinRequest())
	if err != nil {
		return err
	}
	n.takeName(reply)
	for _, a := range reply.Nodes {
		n.addresses.hints.save(a.ID, a.RPC)
	}
	return n.addresses.keepHints()
}

// record returns this node's entry for the cluster's replicated list of members.
func (n *Node) record() meta.Node {
	at := n.addresses.advertised()
	return meta.Node{
		ID: n.self(), Name: n.nodeName(), Incarnation: n.dir.Identity().Incarnation,
		RPC: at.RPC, Gossip: at.Gossip, HTTP: at.HTTP,
		Zone: n.cfg.Zone, Capacity: n.cfg.Capacity, Version: n.cfg.Version, Level: n.levelInBook(n.fsm.KnownLevel()),
	}
}

// runMember runs the background tasks of a member until ctx ends. It keeps this node's entry in the replicated
// member list current, and saves the peers' addresses for the next start. It also notifies the replicator when
// the hash ring changes, and detects whether this node was removed.
func (n *Node) runMember(ctx context.Context) {
	changes, stop := n.fsm.Watch()
	defer stop()
	timer := time.NewTicker(announceEvery)
	defer timer.Stop()
	for {
		var peersChanged <-chan struct{}
		if g := n.gossipNow.Load(); g != nil { // reopenGossip replaces it
			peersChanged = g.Events()
		}
		n.memberDuties(ctx)
		select {
		case <-ctx.Done():
			return
		case <-changes:
		case <-peersChanged:
			// A member that came back may have copies that this node could not fetch before.
			if st := n.replicas.Status(); st.Missing > 0 || st.Corrupt > 0 || st.Lost > 0 {
				n.replicas.ScheduleReconcile()
			}
		case <-timer.C:
		}
	}
}

func (n *Node) memberDuties(ctx context.Context) {
	raft, ok := n.raft()
	if !ok {
		return
	}
	n.keepFormat()
	n.recordLeaving()
	n.detectRemoval(ctx)
	n.ringDuties()
	leader, term, led := raft.Leader()
	if !led {
		return
	}
	n.keys.keepSecretMarks()
	n.repeatOrder(ctx, leader, term)
	n.settleName()
	if m, ok := n.fsm.Node(n.self()); n.inConfiguration(n.self()) && (!ok || m != n.record()) {
		if err := n.state.Run(ctx, meta.PutNode{Node: n.record()}); err != nil {
			n.logger.Debug("own record not written yet", "err", err)
		}
	}
	if err := n.addresses.keepHints(); err != nil {
		n.logger.Error("addresses not written down", "err", err)
	}
}

// ClusterHosts returns the names and addresses of all nodes' hosts, sorted. Requests
// that a node makes on behalf of a user must not go to these hosts.
func (s *Service) ClusterHosts() []string {
	known := s.n.fsm.Nodes()
	known = append(known, s.n.record())
	seen := map[string]bool{}
	for _, m := range known {
		for _, addr := range []string{m.RPC, m.Gossip, m.HTTP} {
			if host, _, err := net.SplitHostPort(addr); err == nil && host != "" {
				seen[host] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(seen))
}
