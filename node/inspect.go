package node

import (
	"cmp"
	"context"
	"time"

	"ringbin/cluster"
	"ringbin/node/internal/coder"
	"ringbin/node/internal/periodic"
	"ringbin/storage"
	"ringbin/storage/clock"
	"ringbin/storage/meta"
	"ringbin/storage/replica"
)

// Audit checks this node's metadata: debits equal credits, each balance is the sum of its entries
// (invariants I5, I6), and each charge has its reference (invariant I7). It returns KindCorrupt and
// the failed check if the metadata is wrong; such a node must not serve (invariant I16).
func (n *Node) Audit(ctx context.Context) (meta.AuditReport, error) {
	return n.fsm.Audit(ctx)
}

// auditEvery is how often a node audits its own metadata.
const auditEvery = 24 * time.Hour

// historyCheckAfter is when a node first reads Raft's files after its start. One that restarts daily has no audit.
const historyCheckAfter = 10 * time.Minute

// runAudits audits this node's metadata and Raft's files until ctx ends: daily, or less often if that takes long. A failed
// audit stops only this node, since the cause is its own disk or its own computation.
func (n *Node) runAudits(ctx context.Context, raft *cluster.Raft) {
	timer := time.NewTicker(cmp.Or(n.cfg.MaintenanceEvery, auditEvery))
	defer timer.Stop()
	var pace periodic.Pace
	verifyHistory := func() {
		if err := raft.VerifyHistory(ctx); err != nil && ctx.Err() == nil {
			n.logger.Warn("a Raft snapshot or an archived entry is unreadable, and a new snapshot will replace it", "err", err)
		}
	}
	for settled := time.After(historyCheckAfter); ; {
		select {
		case <-settled:
			verifyHistory()
			continue
		case <-ctx.Done():
			return
		case <-timer.C:
		}
		if n.cfg.MaintenanceEvery == 0 && !pace.IsDue() {
			continue
		}
		began := time.Now()
		if _, err := n.Audit(ctx); storage.KindOf(err) == storage.KindCorrupt && err != nil {
			n.faults.RecordFatal("metadata audit failed", err)
		} else if err != nil && ctx.Err() == nil {
			n.logger.Warn("metadata not audited", "err", err)
		}
		verifyHistory()
		pace.Rest(began)
	}
}

// StateHash returns the hash of all replicated state, and the index of the last Raft log entry that
// this state contains. Two nodes have the same hash at the same index (invariant I10).
func (n *Node) StateHash() (index uint64, hash [32]byte, err error) {
	return n.fsm.StateHash()
}

// CatchUp returns once this node has applied everything that was committed when CatchUp
// was called. Without a leader it returns KindUnavailable.
func (n *Node) CatchUp(ctx context.Context) error { return n.reads.CatchUp(ctx) }

// IsLeader reports whether this node is the leader.
func (n *Node) IsLeader() bool {
	raft, ok := n.view.Raft()
	return ok && raft.IsLeader()
}

// Rings returns the current ring and the next one, to which content is being copied.
// Either may be nil. The caller must not change them.
func (n *Node) Rings() (cur, next *storage.Ring) { return n.fsm.Ring() }

// Settled reports whether this node has good copies of all content that it owns, as of
// the last entry that it has applied.
func (n *Node) Settled() bool { return n.replicas.Status().Settled() }

// Replication returns how many copies this node still has to fetch or repair.
func (n *Node) Replication() replica.Status { return n.replicas.Status() }

// Placed reports whether the hash ring contains exactly the cluster's members, this node included,
// and no rebalancing is in progress or was left unfinished.
func (n *Node) Placed() bool {
	cur, next := n.fsm.Ring()
	members := n.fsm.Nodes()
	if cur == nil || next != nil || len(cur.Nodes) != len(members) || n.fsm.RingChange().Mixed {
		return false
	}
	for _, m := range members {
		if _, in := cur.Node(m.ID); !in {
			return false
		}
	}
	return n.view.IsMember(n.view.SelfID())
}

// Catalogued returns the replicas and shards of live content in this node's metadata, sorted.
// It begins after the given CID, or with the first one for nil.
func (n *Node) Catalogued(after *storage.CID, limit int) ([]storage.CID, error) {
	return n.listLiveCIDs(after, limit)
}

// Now returns the date of the newest log entry that this node has applied, in Unix
// milliseconds.
func (n *Node) Now() int64 { return n.fsm.Now() }

// Times returns the readings of the cluster's clocks as of the newest log entry that this node has applied.
func (n *Node) Times() clock.Times { return n.fsm.Times() }

// GossipAlive reports whether gossip considers a node alive, which can be wrong.
func (n *Node) GossipAlive(id storage.NodeID) bool { return n.view.Placement().Alive(id) }

// Held lists copies on this node with the metadata stored beside them, sorted by CID.
// It begins after the given CID, or with the first one for nil.
func (n *Node) Held(after *storage.CID, limit int) ([]storage.BlobInfo, error) {
	return n.store.List(after, limit)
}

// StoreStats returns the number and the size of the blobs in this node's store.
func (n *Node) StoreStats() storage.StoreStats { return n.store.Stats() }

// Standings returns, for each CID, the metadata that decides whether this node may erase its copy.
// The CIDs must be sorted.
func (n *Node) Standings(cids []storage.CID) ([]storage.Standing, error) {
	return n.erasureStandings(cids)
}

// Erased returns how many blobs and bytes this node has erased for the given reason since it started.
func (n *Node) Erased(f storage.Fate) (blobs, bytes int64) {
	e := n.replicas.ErasedTotals(f)
	return e.Blobs, e.Bytes
}

// Collect checks all copies on this node once, and erases those that may be erased.
func (n *Node) Collect(ctx context.Context) error {
	if err := n.reads.CatchUp(ctx); err != nil {
		return err
	}
	return n.replicas.CollectGarbage(ctx)
}

// Holdings counts the blobs on a node's disk, grouped by their garbage collection state.
type Holdings struct {
	Live    Holding // this node owns them, and a reference names them
	Waiting Holding // without a live reference or taken down, and not yet marked for erasure on all nodes
	Grace   Holding // stored or confirmed within the deletion grace period, but no reference names them or this node does not own them
	ToErase Holding // the next pass erases them; moved copies only after their new owners have confirmed good copies
}

// Holding is the number and total size of a node's blobs that are in one garbage collection state.
type Holding struct {
	Blobs, Bytes int64
	CIDs         []storage.CID // at most holdingMax
}

const (
	holdingPage = 1000
	holdingMax  = 10_000 // CIDs listed for each reason
)

func (h *Holding) add(cid storage.CID) {
	h.Blobs++
	h.Bytes += cid.Size()
	if len(h.CIDs) < holdingMax {
		h.CIDs = append(h.CIDs, cid)
	}
}

// Holdings groups the blobs on this node by their garbage collection state. Once the cluster has been idle
// for long enough, all blobs are in Holdings.Live or Holdings.Grace.
func (n *Node) Holdings(ctx context.Context) (Holdings, error) {
	var all Holdings
	for after := (*storage.CID)(nil); ; {
		page, err := n.store.List(after, holdingPage)
		if err != nil {
			return all, err
		}
		cids := make([]storage.CID, len(page))
		for i := range page {
			cids[i] = page[i].CID
		}
		standings, err := n.fsm.Standings(n.view.SelfID(), cids)
		if err != nil {
			return all, err
		}
		for i, st := range standings {
			switch {
			case st.Fate(page[i]) != storage.FateKeep:
				all.ToErase.add(cids[i])
			case st.Waiting:
				all.Waiting.add(cids[i])
			case st.Referenced && st.Owned:
				all.Live.add(cids[i])
			default:
				all.Grace.add(cids[i])
			}
		}
		if len(page) < holdingPage {
			return all, nil
		}
		if err := ctx.Err(); err != nil {
			return all, storage.E("node.Holdings", storage.KindUnavailable, err)
		}
		after = &cids[len(cids)-1]
	}
}

// Drives returns the state of the node's drives. It causes no I/O on them.
func (n *Node) Drives() []storage.DriveStatus { return n.reporter.Drives() }

// ProbeDrives tests all drives now, which wakes idle ones. The node then knows of drives that were
// removed, exchanged or added while it had no reason to access them.
func (n *Node) ProbeDrives(ctx context.Context) {
	n.drives.Probe(ctx)
}

// RemoveDrive starts moving the blobs off the drive at a path; [Node.Drives] shows the progress. If
// the drive is out of service, the node stops expecting it.
func (n *Node) RemoveDrive(path string) error { return n.store.RemoveDrive(path) }

// Form returns the form of some content, or of the content that a shard belongs to, in this node's metadata.
func (n *Node) Form(cid storage.CID) (storage.Form, error) { return n.fsm.Form(cid) }

// Coding returns the progress of this node's share of the conversions between replicas and shards.
func (n *Node) Coding() coder.Status { return n.coder.Status() }
