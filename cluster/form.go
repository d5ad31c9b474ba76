package cluster

import (
	"context"
	"crypto/sha256"
	"encoding/base32"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"ringbin/storage"
)

// progressEvery is the minimum time between two log messages about what a blank node waits for. A
// node is blank until it belongs to a cluster.
const progressEvery = 5 * time.Second

// candidatesMax is the maximum number of join addresses that a node contacts while it looks for a cluster.
// It also limits the number of nodes that can found a new cluster.
const candidatesMax = 64

// Candidate is the id and address with which a node introduces itself. The node is either a
// possible founder of a new cluster, or already a member.
type Candidate struct {
	ID  storage.NodeID `cbor:"1,keyasint"`
	RPC string         `cbor:"2,keyasint"` // host:port
}

// HelloRequest is the message ("hello") with which a node introduces itself to another one.
type HelloRequest struct {
	From Candidate  `cbor:"1,keyasint"`
	Run  ProcessRun `cbor:"2,keyasint,omitzero"`
}

// ProcessRun identifies one process of a node. If two processes have the same node id, they run on
// copies of one data directory.
type ProcessRun struct {
	Nonce uint64 `cbor:"1,keyasint"` // random, new at each start
	// Since is when the process began to take part in consensus, in Unix milliseconds; 0 means not
	// yet.
	Since int64 `cbor:"2,keyasint,omitempty"`
}

// StartedAfter reports whether this process started after another one with the same node id, and so
// has to stop. Both processes agree on which of them started second.
func (r ProcessRun) StartedAfter(other ProcessRun) bool {
	switch {
	case r.Since == 0 && other.Since == 0:
		return r.Nonce > other.Nonce
	case r.Since == 0:
		return true
	case other.Since == 0:
		return false
	case r.Since != other.Since:
		return r.Since > other.Since
	}
	return r.Nonce > other.Nonce
}

// HelloReply is a node's reply to a HelloRequest. It describes the node that replies.
type HelloReply struct {
	Self      Candidate        `cbor:"1,keyasint"`
	Expect    int              `cbor:"2,keyasint"`           // how many founders it waits for
	Seen      []storage.NodeID `cbor:"3,keyasint,omitempty"` // blank nodes that it has found, and itself; sorted
	Promise   []storage.NodeID `cbor:"4,keyasint,omitempty"` // founders with which it promised to form a cluster; sorted
	ClusterID string           `cbor:"5,keyasint,omitempty"` // set on a member
	Run       ProcessRun       `cbor:"6,keyasint,omitzero"`
	// Alive lists the members that seem alive to this node, with the addresses at which it reaches
	// them. The node that sent the hello may be among them.
	Alive []Candidate `cbor:"7,keyasint,omitempty"`
	// Removed is set if this node's cluster has removed the node that sent the hello.
	Removed bool `cbor:"8,keyasint,omitempty"`
}

// FormOptions configure a Formation.
type FormOptions struct {
	Self   Candidate
	Expect int      // number of founders of a new cluster; 0: only join one
	Join   []string // RPC addresses of other founders or of members
	Hello  func(ctx context.Context, addr string, q HelloRequest) (HelloReply, error)
	// Promised lists the founders with which this node promised to form a cluster before it
	// restarted, see [Formation]. It is empty if the node has made no promise.
	Promised []storage.NodeID
	// Promise durably stores this node's promise to form a cluster only with the given founders.
	// Other nodes see the promise only after it is stored.
	Promise   func([]storage.NodeID) error
	ClusterID string // set if this node is already a member
	Logger    *slog.Logger
	Every     time.Duration // pause between two rounds of hellos
}

// FormResult says what a blank node (one without a cluster) does next: bootstrap a new cluster with
// the given founders, or join an existing one. Exactly one field is set.
type FormResult struct {
	Bootstrap []Candidate
	Member    *JoinableCluster
}

// JoinableCluster is a cluster that a blank node can join.
type JoinableCluster struct {
	Via       string // RPC address of a member
	ClusterID string
}

// Formation forms one cluster of exactly the expected number of blank nodes.
//
// Before a node founds a cluster, it promises to do so only with one set of founders. It makes one
// such promise in its life, and stores it durably. It promises a set only when every node in the
// set has discovered exactly that set. It bootstraps only when all of them have promised the set.
// Two clusters could only form from one set of nodes if some node promised twice. All founders
// bootstrap the same configuration, so a founder that bootstraps late joins the same cluster.
type Formation struct {
	o FormOptions

	mu         sync.Mutex // protects the fields below
	self       Candidate
	seen       []storage.NodeID
	promise    []storage.NodeID
	clusterID  string
	lastLogged time.Time
}

// NewFormation returns a Formation that has not asked any node yet.
func NewFormation(o FormOptions) *Formation {
	return &Formation{o: o, self: o.Self, promise: o.Promised, clusterID: o.ClusterID}
}

// DeriveID returns the cluster id for a set of founders. It is a hash of their sorted ids.
func DeriveID(founders []storage.NodeID) string {
	ids := slices.Clone(founders)
	slices.Sort(ids)
	h := sha256.New()
	for _, id := range ids {
		h.Write([]byte(id))
		h.Write([]byte{0})
	}
	return strings.ToLower(base32.StdEncoding.EncodeToString(h.Sum(nil)[:15]))
}

// ReplyToHello returns this node's reply to another node that has introduced itself.
func (f *Formation) ReplyToHello(HelloRequest) HelloReply {
	f.mu.Lock()
	defer f.mu.Unlock()
	return HelloReply{
		Self: f.self, Expect: f.o.Expect, Seen: slices.Clone(f.seen), Promise: slices.Clone(f.promise), ClusterID: f.clusterID,
	}
}

// SetAddress changes the RPC address that this node sends in its hellos and replies.
func (f *Formation) SetAddress(rpc string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.self.RPC = rpc
}

func (f *Formation) selfAsCandidate() Candidate {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.self
}

// MarkAsMember makes ReplyToHello report that this node is a member of a cluster.
func (f *Formation) MarkAsMember(clusterID string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.clusterID = clusterID
}

// Run sends rounds of hellos to the join addresses until this node can bootstrap or join. The error
// is KindUnavailable if ctx has ended, KindInvalid if the options or the cluster secret are wrong,
// and KindConflict if this node has promised to found another cluster. Errors of
// FormOptions.Promise are returned unchanged.
func (f *Formation) Run(ctx context.Context) (FormResult, error) {
	if len(f.o.Join) == 0 {
		return f.foundSingleNodeCluster()
	}
	for {
		res, done, err := f.runRound(ctx)
		if err != nil || done {
			return res, err
		}
		select {
		case <-ctx.Done():
			return FormResult{}, storage.E("cluster.Formation.Run", storage.KindUnavailable, context.Cause(ctx))
		case <-time.After(f.o.Every):
		}
	}
}

// foundSingleNodeCluster founds a cluster of one node.
func (f *Formation) foundSingleNodeCluster() (FormResult, error) {
	if f.o.Expect > 1 {
		return FormResult{}, storage.Invalid("cluster.Formation.Run", "", "bootstrap-expect", "requires --join with the addresses of the initial nodes")
	}
	if err := f.makePromise([]storage.NodeID{f.o.Self.ID}); err != nil {
		return FormResult{}, err
	}
	return FormResult{Bootstrap: []Candidate{f.selfAsCandidate()}}, nil
}

// roundResult has the replies of the other nodes in one round of hellos.
type roundResult struct {
	replies map[storage.NodeID]HelloReply // from nodes without a cluster, including this node
	known   map[storage.NodeID]Candidate  // all nodes that replied, including members
	members []JoinableCluster             // one for each cluster
	failed  []string                      // address: reason
	asked   int                           // how many addresses were asked, excluding this node's own
	foreign []string                      // addresses of nodes with another cluster secret
}

func (f *Formation) runRound(ctx context.Context) (FormResult, bool, error) {
	m := f.sendHellos(ctx)
	f.mu.Lock()
	promise := f.promise
	f.mu.Unlock()
	if len(m.members) > 0 {
		return f.handleExistingCluster(m, promise)
	}
	// If most other nodes have another secret, this node's secret is the wrong one.
	if len(m.foreign) > m.asked/2 {
		return FormResult{}, false, WrongSecretError("cluster.Formation.Run", m.foreign)
	}
	if f.o.Expect == 0 {
		f.logProgress("waiting for a member to join", "unreachable", strings.Join(m.failed, "; "))
		return FormResult{}, false, nil
	}
	ids := slices.Sorted(maps.Keys(m.replies))
	f.mu.Lock()
	f.seen = ids
	f.mu.Unlock()
	switch {
	case len(promise) > 0:
		return f.awaitPromises(m, promise)
	case len(ids) > f.o.Expect:
		f.logProgress("more new nodes than --bootstrap-expect: not forming a cluster", "expected", f.o.Expect, "found", formatIDs(ids))
	case len(ids) < f.o.Expect:
		f.logProgress("waiting for founders", "expected", f.o.Expect, "found", formatIDs(ids), "unreachable", strings.Join(m.failed, "; "))
	case f.allAgreeOnFounders(m, ids):
		if err := f.makePromise(ids); err != nil {
			return FormResult{}, false, err
		}
	}
	return FormResult{}, false, nil
}

// handleExistingCluster decides what this node does after it has found an existing cluster. Normally it joins. If it
// had promised to be a founder of that cluster, it bootstraps instead. That is safe, because the cluster can exist
// only if all founders made the same promise.
func (f *Formation) handleExistingCluster(found roundResult, promise []storage.NodeID) (FormResult, bool, error) {
	m := found.members[0]
	if len(promise) > 0 {
		for _, other := range found.members {
			if other.ClusterID == DeriveID(promise) {
				return FormResult{Bootstrap: found.founders(promise)}, true, nil
			}
		}
		return FormResult{}, false, &storage.Error{
			Op: "cluster.Formation.Run", Kind: storage.KindConflict,
			Text: "this node has already agreed to form a different cluster: check --join. To join this one, move its data directory aside",
			Err:  fmt.Errorf("promised %s, met %s through %s", DeriveID(promise), m.ClusterID, m.Via),
		}
	}
	if len(found.members) > 1 {
		// Join none of the clusters: any could be the wrong one, and a node can't switch clusters later.
		f.logProgress("the join addresses belong to different clusters: this node will not join any of them. Remove the unintended nodes from --join",
			"clusters", formatMemberships(found.members))
		return FormResult{}, false, nil
	}
	return FormResult{Member: &m}, true, nil
}

func (m roundResult) founders(ids []storage.NodeID) []Candidate {
	founders := make([]Candidate, len(ids))
	for i, id := range ids {
		founders[i] = Candidate{ID: id, RPC: m.known[id].RPC}
	}
	return founders
}

// allAgreeOnFounders reports whether all nodes that replied agree that the nodes in ids found the new cluster. Each
// must expect the same number of founders, have discovered exactly these nodes, and have promised no other set of
// founders.
func (f *Formation) allAgreeOnFounders(m roundResult, ids []storage.NodeID) bool {
	for id, r := range m.replies {
		if id == f.o.Self.ID {
			continue
		}
		if r.Expect != f.o.Expect {
			f.logProgress("founders have different values for --bootstrap-expect", "expected", f.o.Expect, "other", string(id), "other_expects", r.Expect)
			return false
		}
		if !slices.Equal(r.Seen, ids) || len(r.Promise) > 0 && !slices.Equal(r.Promise, ids) {
			return false
		}
	}
	return true
}

// awaitPromises checks whether every node in `promise` has agreed to found a cluster of exactly these nodes.
// If so, it returns true and the founders with which this node bootstraps. It does not block.
func (f *Formation) awaitPromises(m roundResult, promise []storage.NodeID) (FormResult, bool, error) {
	founders := make([]Candidate, 0, len(promise))
	var waiting []string
	for _, id := range promise {
		r, ok := m.replies[id]
		if !ok || id != f.o.Self.ID && !slices.Equal(r.Promise, promise) {
			waiting = append(waiting, string(id))
			continue
		}
		founders = append(founders, r.Self)
	}
	if len(waiting) > 0 {
		f.logProgress("waiting for founders' promises", "of", strings.Join(waiting, " "), "unreachable", strings.Join(m.failed, "; "))
		return FormResult{}, false, nil
	}
	return FormResult{Bootstrap: founders}, true, nil
}

func (f *Formation) makePromise(ids []storage.NodeID) error {
	if err := f.o.Promise(ids); err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.promise = ids
	return nil
}

// sendHellos introduces this node to the nodes at all join addresses, and collects their replies.
func (f *Formation) sendHellos(ctx context.Context) roundResult {
	type result struct {
		addr  string
		reply HelloReply
		err   error
	}
	self := f.selfAsCandidate()
	addrs := f.o.Join[:min(len(f.o.Join), candidatesMax)]
	results := make(chan result, len(addrs))
	var wg sync.WaitGroup
	for _, addr := range addrs {
		wg.Go(func() {
			r, err := f.o.Hello(ctx, addr, HelloRequest{From: self})
			results <- result{addr: addr, reply: r, err: err}
		})
	}
	wg.Wait()
	close(results)
	m := roundResult{
		replies: map[storage.NodeID]HelloReply{self.ID: f.ReplyToHello(HelloRequest{})},
		known:   map[storage.NodeID]Candidate{self.ID: self},
	}
	for a := range results {
		if a.err == nil {
			m.known[a.reply.Self.ID] = a.reply.Self
		}
		if a.err != nil || a.reply.Self.ID != self.ID {
			m.asked++
		}
		if IsSecretMismatch(a.err) {
			m.foreign = append(m.foreign, a.addr)
		}
		switch {
		case a.err != nil:
			m.failed = append(m.failed, a.addr+": "+a.err.Error())
		case a.reply.ClusterID != "" && a.reply.Self.ID != self.ID:
			m.members = append(m.members, JoinableCluster{Via: a.addr, ClusterID: a.reply.ClusterID})
		case a.reply.Self.ID != self.ID:
			m.replies[a.reply.Self.ID] = a.reply
		}
	}
	slices.Sort(m.failed)
	slices.Sort(m.foreign)
	slices.SortFunc(m.members, func(a, b JoinableCluster) int { return strings.Compare(a.ClusterID+a.Via, b.ClusterID+b.Via) })
	m.members = slices.CompactFunc(m.members, func(a, b JoinableCluster) bool { return a.ClusterID == b.ClusterID })
	return m
}

// logProgress logs what this node waits for, at most once every progressEvery.
func (f *Formation) logProgress(msg string, args ...any) {
	f.mu.Lock()
	quiet := time.Since(f.lastLogged) < progressEvery
	if !quiet {
		f.lastLogged = time.Now()
	}
	f.mu.Unlock()
	if !quiet {
		f.o.Logger.Info(msg, args...) //nolint:sloglint // constants of this file
	}
}

func formatIDs(ids []storage.NodeID) string {
	text := make([]string, len(ids))
	for i, id := range ids {
		text[i] = string(id)
	}
	return strings.Join(text, " ")
}

func formatMemberships(members []JoinableCluster) string {
	text := make([]string, len(members))
	for i, m := range members {
		text[i] = m.ClusterID + " at " + m.Via
	}
	return strings.Join(text, ", ")
}
