// Package membership manages a node's own membership: founding or joining a cluster, its name and record, and
// its removal. The leader's side is in package membermanager.
package membership

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/cluster"
	"ringbin/cluster/peer"
	"ringbin/node/datadir"
	"ringbin/node/internal/addresses"
	"ringbin/node/internal/consensus"
	"ringbin/node/internal/faults"
	"ringbin/node/internal/floor"
	"ringbin/node/internal/keyring"
	"ringbin/node/internal/localview"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
	"ringbin/storage/replica"
)

// Intervals and timeouts for joining a cluster, and for a member's periodic tasks.
const (
	joinEvery     = 2 * time.Second  // between two requests to join
	announceEvery = 2 * time.Second  // between two checks of a member's own tasks
	joinTimeout   = 10 * time.Second // for one request to join
)

// Config has the node's options that concern its membership. Package node documents them.
type Config struct {
	Name      string
	Zone      string
	Capacity  uint64
	NoContent bool
	Join      []string
	Replace   string
	Version   string

	DataDir      string
	Drives       []string
	DriveTimeout time.Duration
	FS           vfs.FS
}

// Options are the dependencies of a Member.
type Options struct {
	View      *localview.View
	Config    Config
	Addresses *addresses.Book
	Peers     *peer.Client
	State     *state.State
	Reads     *consensus.ReadBarrier
	Replicas  *replica.Replicator
	Keys      *keyring.Keyring
	Faults    *faults.Recorder
}

// Member manages this node's own membership. It founds or joins a cluster, keeps the node's name and
// its entry in the member list current, and stops the node once it has been removed.
type Member struct {
	view      *localview.View
	cfg       Config
	addresses *addresses.Book
	peers     *peer.Client
	state     *state.State
	reads     *consensus.ReadBarrier
	replicas  *replica.Replicator
	keys      *keyring.Keyring
	faults    *faults.Recorder

	name        atomic.Pointer[string] // see preferredName
	joinProblem atomic.Pointer[string] // why this node has not joined yet; nil: no attempt has failed
	leaving     atomic.Bool            // whether this node was draining when it was last listed as a member

	// Only the goroutine of RunPeriodicTasks uses the fields below.
	nameConflict     bool          // another member has the name in Config.Name
	orderTerm        uint64        // last Raft term in which Config.Replace was sent
	removed          bool          // this node was removed from the cluster
	reconciledRing   atomic.Uint64 // version of the newest ring for which a check of this node's copies was scheduled
	notifiedNextRing atomic.Uint64 // version of the newest next ring that replication was notified of
}

// New returns a Member that has not joined yet; see [Member.BootstrapOrJoin].
func New(o Options) *Member {
	ms := &Member{
		view:      o.View,
		cfg:       o.Config,
		addresses: o.Addresses,
		peers:     o.Peers,
		state:     o.State,
		reads:     o.Reads,
		replicas:  o.Replicas,
		keys:      o.Keys,
		faults:    o.Faults,
	}

	ms.setName(ms.preferredName())
	return ms
}

// BootstrapOrJoin makes this node a member, of a new cluster or of the one that it finds.
// It returns once this node's Raft log contains the membership.
func (ms *Member) BootstrapOrJoin(ctx context.Context, raft *cluster.Raft) error {
	// A node that stopped halfway through joining has Raft state, but no cluster id yet. Such a node
	// resumes the join.
	id := ms.view.Dir.Identity()
	joining := raft.HasState() && id.Cluster == "" && len(id.Promise) == 0
	if raft.HasState() && !joining {
		return ms.recoverClusterID()
	}

	if joining && len(ms.cfg.Join) == 0 {
		return storage.Invalid("membership.BootstrapOrJoin",
			"", "join", "this node was joining a cluster: specify the addresses again")
	}

	if ms.cfg.NoContent && len(ms.cfg.Join) == 0 { // checked before the node commits itself to founding a cluster
		return &storage.Error{
			Op: "membership.BootstrapOrJoin", Kind: storage.KindInvalid,
			Text: "no-content: this node would be the only member, so nothing could be stored: " +
				"use --join with the addresses of nodes that store content",
		}
	}

	if len(ms.cfg.Join) == 0 { // likewise
		if err := CheckMayFoundCluster(ms.cfg); err != nil {
			return err
		}
	}

	res, err := ms.addresses.FindCluster(ctx)
	if err != nil {
		return err
	}

	if joining && res.Member == nil {
		return &storage.Error{
			Op: "membership.BootstrapOrJoin", Kind: storage.KindConflict,
			Text: "this node was joining a cluster and found none: check --join, and start that cluster. " +
				"To create a new one, use another data directory, and keep this one, which may hold content",
		}
	}

	if res.Member != nil {
		return ms.join(ctx, raft, *res.Member)
	}
	return ms.bootstrap(raft, res)
}

// bootstrap founds a cluster with the nodes that have agreed to do so.
func (ms *Member) bootstrap(raft *cluster.Raft, res cluster.FormResult) error {
	if len(ms.cfg.Join) > 0 { // only now is it known that there is no cluster to join
		if err := CheckMayFoundCluster(ms.cfg); err != nil {
			return err
		}
	}

	ids := make([]storage.NodeID, 0, len(res.Bootstrap))
	for _, c := range res.Bootstrap {
		ids = append(ids, c.ID)
		ms.addresses.RecordSaved(c.ID, c.RPC)
	}

	if err := ms.addresses.SavePeerAddresses(); err != nil {
		return err
	}
	// Ignore KindConflict: it means that another founding node has already requested this node's vote or
	// sent it log entries. This node then gets the same configuration by replication.
	if err := raft.Bootstrap(ids); err != nil && storage.KindOf(err) != storage.KindConflict {
		return err
	}
	return ms.addresses.SaveClusterID(cluster.DeriveID(ids))
}

// recoverClusterID writes the cluster's id to node.json if the node crashed after
// Raft's log was bootstrapped and before the id was written.
func (ms *Member) recoverClusterID() error {
	id := ms.view.Dir.Identity()
	if id.Cluster != "" {
		return nil
	}
	if len(id.Promise) == 0 {
		return storage.E("membership.recoverClusterID",
			storage.KindCorrupt, errors.New("raft has state, node.json names no cluster"))
	}
	return ms.addresses.SaveClusterID(cluster.DeriveID(id.Promise))
}

func (ms *Member) join(ctx context.Context, raft *cluster.Raft, m cluster.JoinableCluster) error {
	changes, stop := raft.WatchLeadership()
	defer stop()

	for {
		if raft.HasState() && ms.view.InRaftConfiguration(ms.view.SelfID()) {
			return ms.addresses.SaveClusterID(m.ClusterID)
		}

		if err := ms.sendJoinRequest(ctx, m.Via); err != nil {
			if refused := permanentJoinError(err); refused != nil {
				return refused
			}
			ms.recordJoinWaitReason(m.Via, err)
		}

		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-changes:
		case <-time.After(joinEvery):
		}
		m.Via = ms.addresses.NextJoinAddress(m) // the node at the first address may be gone by now
	}
}

func (ms *Member) sendJoinRequest(ctx context.Context, via string) error {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()

	// An older leader would admit this node, which could then neither serve nor take its share of the content.
	members, err := ms.addresses.MemberAddresses(ctx, via)
	if err != nil {
		return err
	}
	if err := floor.RefuseOlderNodes(ctx, ms.peers, members); err != nil {
		return err
	}

	reply, err := ms.peers.RequestJoin(ctx, via, ms.JoinRequest())
	if err != nil {
		return err
	}
	ms.adoptName(reply)
	for _, a := range reply.Nodes {
		ms.addresses.RecordSaved(a.ID, a.RPC)
	}
	return ms.addresses.SavePeerAddresses()
}

// OwnMemberRecord returns this node's entry for the cluster's replicated list of members.
func (ms *Member) OwnMemberRecord() meta.Node {
	at := ms.addresses.Advertised()
	return meta.Node{
		ID:          ms.view.SelfID(),
		Name:        ms.NodeName(),
		Incarnation: ms.view.Dir.Identity().Incarnation,
		RPC:         at.RPC,
		Gossip:      at.Gossip,
		HTTP:        at.HTTP,
		Zone:        ms.cfg.Zone,
		Capacity:    ms.Capacity(),
		Version:     ms.cfg.Version,
		Level:       ms.view.LevelForMemberRecord(ms.view.FSM.KnownLevel()),
	}
}

// RunPeriodicTasks runs the background tasks of a member until ctx ends. It keeps this node's entry in the replicated
// member list current, and saves the peers' addresses for the next start. It also notifies the replicator when
// the hash ring changes, and detects whether this node was removed.
func (ms *Member) RunPeriodicTasks(ctx context.Context) {
	changes, stop := ms.view.FSM.Watch()
	defer stop()

	timer := time.NewTicker(announceEvery)
	defer timer.Stop()
	for {
		var peersChanged <-chan struct{}
		if g := ms.view.Gossip(); g != nil { // reopenGossip replaces it
			peersChanged = g.Changes()
		}

		ms.RunTasksOnce(ctx)
		select {
		case <-ctx.Done():
			return
		case <-changes:
		case <-peersChanged:
			// A member that came back may have copies that this node could not fetch before.
			if st := ms.replicas.Status(); st.Missing > 0 || st.Corrupt > 0 || st.Lost > 0 {
				ms.replicas.RetryUnrestored()
			}
		case <-timer.C:
		}
	}
}

// RunTasksOnce is one round of [Member.RunPeriodicTasks].
func (ms *Member) RunTasksOnce(ctx context.Context) {
	raft, ok := ms.view.Raft()
	if !ok {
		return
	}

	ms.saveLevel()
	if ms.view.Dir.Identity().Format == datadir.FormatJournal {
		raft.StartJournal()
	}
	ms.refreshLeavingFlag()
	ms.detectRemoval(ctx)
	ms.notifyRingChange()
	leader, term, led := raft.Leader()
	if !led {
		return
	}

	ms.keys.SaveSecretFingerprints()
	ms.resendReplaceRequest(ctx, leader, term)

	err := ms.updateOwnRecord(ctx)
	if storage.CodeOf(err) == errcode.NeededForCopies {
		ms.stopBecauseReplicasNeeded()
	} else if err != nil {
		ms.view.Logger.Debug("this node's member record is not written yet", "err", err)
	}

	if err := ms.addresses.SavePeerAddresses(); err != nil {
		ms.view.Logger.Error("failed to save addresses", "err", err)
	}
}

// updateOwnRecord writes this node's entry in the replicated member list, unless that entry is current.
func (ms *Member) updateOwnRecord(ctx context.Context) error {
	// Only the member list stores the number of a generated name. After a crash, this node's copy of the list can be
	// empty, and an entry based on it would drop the number and take another member's name.
	if ms.cfg.Name == "" && !ms.reads.HasCaughtUp() {
		if err := ms.reads.CatchUp(ctx); err != nil {
			return err
		}
	}

	ms.resolveNameConflict()
	record, listed := ms.view.FSM.Node(ms.view.SelfID())
	isCurrent := listed && record == ms.OwnMemberRecord()
	if isCurrent || !ms.view.InRaftConfiguration(ms.view.SelfID()) {
		return nil
	}
	if err := ms.checkShardsNotNeeded(ctx); err != nil {
		return err
	}
	return ms.state.RunCommand(ctx, meta.PutNode{Node: ms.OwnMemberRecord()})
}

// JoinRequest returns the request with which this node joins a cluster.
func (ms *Member) JoinRequest() peer.JoinRequest {
	self := ms.OwnMemberRecord()
	return peer.JoinRequest{
		ID:          self.ID,
		Incarnation: self.Incarnation,
		RPC:         self.RPC,
		Gossip:      self.Gossip,
		HTTP:        self.HTTP,
		Zone:        self.Zone,
		Capacity:    self.Capacity,
		Version:     self.Version,
		Level:       uint64(ms.view.FSM.KnownLevel()),
		WantedName:  self.Name,
		NameGiven:   ms.cfg.Name != "",
		Replace:     ms.cfg.Replace,
	}
}

// permanentJoinError returns the error if only the operator can make the join succeed, and nil if a retry may.
func permanentJoinError(err error) error {
	e, ok := errors.AsType[*storage.Error](err)
	if !ok || !slices.Contains([]string{errcode.NameTaken, errcode.NotReplaced, errcode.OlderNode}, e.Code) {
		return nil
	}
	return &storage.Error{Op: e.Op, Kind: e.Kind, Code: e.Code, Field: e.Field, Text: e.Text} // without the errors of the nodes in between
}

// recordJoinWaitReason stores why this node has not joined yet, for the health report. It logs the reason when it has
// changed.
func (ms *Member) recordJoinWaitReason(via string, err error) {
	text := err.Error()
	if e, ok := errors.AsType[*storage.Error](err); ok && e.Text != "" {
		text = e.Text
	}
	was := ms.joinProblem.Swap(&text)
	if was == nil || *was != text {
		ms.view.Logger.Warn("still joining the cluster", "via", via, "why", text, "err", err)
	}
}

// JoinProblem returns why this node has not joined yet, or "" if no attempt has failed.
func (ms *Member) JoinProblem() string {
	if why := ms.joinProblem.Load(); why != nil {
		return *why
	}
	return ""
}

// adoptName adopts the name that the leader chose for this node.
func (ms *Member) adoptName(reply peer.JoinReply) {
	if ms.cfg.Name == "" {
		ms.setName(reply.Name)
	}
}

// resendReplaceRequest resends the operator's --replace request to each new leader, because leaders keep it only in
// memory. It does nothing once this node has replaced the dead member.
func (ms *Member) resendReplaceRequest(ctx context.Context, leader storage.NodeID, term uint64) {
	if ms.cfg.Replace == "" || ms.orderTerm == term || leader == ms.view.SelfID() {
		return
	}
	for old, successor := range ms.view.FSM.Replacements() {
		if m, _ := ms.view.FSM.Node(old); successor != ms.view.SelfID() || !MatchesMember(ms.cfg.Replace, m) {
			continue
		}
		if _, err := ms.peers.ForwardJoin(ctx, leader, ms.JoinRequest()); err != nil {
			ms.view.Logger.Debug("the leader has not recorded yet which member this node replaces", "err", err)
			return
		}
		ms.orderTerm = term
	}
}

// saveLevel records the cluster's level in node.json, for the next start, which reads it before the metadata. The format
// makes older releases refuse to open the directory. It allows the journal only once no member can go back to 1.4.0.
func (ms *Member) saveLevel() {
	level := ms.view.FSM.Level()
	format := datadir.FormatForLevel(level)
	if level >= meta.Level8 {
		format = datadir.FormatJournal
	}
	if saved := ms.view.Dir.Identity(); level <= saved.Level && format <= saved.Format {
		return
	}

	err := ms.view.Dir.UpdateIdentity(func(id *datadir.Identity) {
		id.Format = max(id.Format, format)
		id.Level = max(id.Level, level)
	})
	if err != nil {
		ms.view.Logger.Error("failed to save the cluster's level in the data directory", "err", err)
	}
}

// notifyRingChange notifies the replicator when the current or the next hash ring has a new version. It ignores the
// progress of single partitions during rebalancing, so that the replicator does not rescan all blobs each time.
func (ms *Member) notifyRingChange() {
	cur, next := ms.view.FSM.Ring()
	if cur != nil && ms.reconciledRing.Load() != cur.Version {
		ms.reconciledRing.Store(cur.Version)
		ms.replicas.ScheduleReconcile()
	}
	if next != nil && ms.notifiedNextRing.Load() != next.Version {
		ms.notifiedNextRing.Store(next.Version)
		ms.replicas.OnRingChange()
	}
}
