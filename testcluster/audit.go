package testcluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringbin/node"
	"ringbin/storage"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/workload"
)

// graceMax is the longest time for which unreferenced bytes may stay on a disk,
// as docs/internals/storage.md states.
const graceMax = 24 * time.Hour

// clusterWorkload runs clients that use a cluster as ordinary users do.
type clusterWorkload struct {
	*workload.Clients
	c *Cluster

	retriers *retriers // nil without Chaos.RetriedWrites
}

// startWorkload starts clients. The argument `spenders` is the number of clients that upload content, extend its
// retention and deposit money. Half as many clients, at least one, repeatedly upload and delete the same few
// contents. One client creates and revokes keys, one creates burn-after-read pastes, two use S3, and two read.
// startWorkload turns off the rate limits per address and per key. The seed determines the clients' random choices.
func (c *Cluster) startWorkload(spenders int, seed uint64) *clusterWorkload {
	c.tb.Helper()
	if c.clients.Journal.Path() == "" {
		c.clients.Journal.CreateFile(c.tb)
	}
	c.Configure(`{"rate_limit_ip_per_minute":0,"rate_limit_key_per_minute":0}`)
	w := &clusterWorkload{Clients: workload.Start(c.tb, c, c.clients, spenders, seed), c: c}
	c.tb.Cleanup(func() { _ = w.Stop() }) // a test that cares about the error calls Stop itself
	return w
}

// Audit is the result of the audits at the end of a run. Each violation also
// fails the test.
type Audit = workload.Audit

// Audit checks the cluster's ledger and content against the operations that the clients saw
// succeed. All nodes must be up, and no client may be writing.
func (w *clusterWorkload) Audit() workload.Audit {
	w.c.tb.Helper()
	w.c.require(!w.IsActive(), "Audit needs clients that do not write: call Stop or Pause first")
	defer w.c.faults.muteCalls()()
	w.auditMetadata()
	auditor := workload.NewAuditor(w.Clients)
	auditor.CheckLedger()
	w.auditGarbage(&auditor.Audit)
	w.auditDurability(auditor)
	auditor.Shards = w.c.auditShards()
	w.c.checkNoSecretLeaks()
	return auditor.Audit
}

// auditMetadata lets each running node audit its own ledger (invariant I5).
func (w *clusterWorkload) auditMetadata() {
	w.c.tb.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), testenv.Scale(convergeWait))
	defer cancel()
	for i := range w.c.nodes {
		if n := w.c.Running(i); n != nil {
			if _, err := n.Audit(ctx); err != nil {
				w.c.tb.Errorf("I5: node %d: %v", i, err)
			}
		}
	}
}

// auditDurability reads each blob completely from each node and checks its hash (invariants I1,
// I2). Then it stops each node in turn and repeats the reads. All content is replicated or coded, so it must
// stay readable while any one node is down (invariant I17).
func (w *clusterWorkload) auditDurability(a *workload.Auditor) {
	w.c.tb.Helper()
	cids := a.DurableCIDs()
	a.Blobs = len(cids)
	a.Lost = a.VerifyContent(cids, "")
	a.CheckBuckets("")
	if len(w.c.members()) < 3 {
		return
	}
	for i := range w.c.nodes {
		if w.c.isGone(i) {
			continue
		}
		w.c.Kill(i)
		w.c.WaitLeader()
		without := fmt.Sprintf(" with node %d stopped", i)
		a.LostWithout += a.VerifyContent(sampleCIDs(cids, withoutMax), without)
		a.CheckBuckets(without)
		w.c.Restart(i)
		w.c.WaitReady()
	}
}

// withoutMax limits how many blobs the audit reads again while one node is stopped. If there are
// more, it reads an evenly spaced sample.
const withoutMax = 1500

func sampleCIDs(cids []storage.CID, n int) []storage.CID {
	if len(cids) <= n {
		return cids
	}
	some := make([]storage.CID, 0, n)
	for i := range n {
		some = append(some, cids[i*len(cids)/n])
	}
	return some
}

// auditGarbage checks that each node's disk holds the right blobs. A node must have every live blob that the
// hash ring assigns to it (invariant I17). Garbage collection must erase any other blob that is overdue (invariant I13).
func (w *clusterWorkload) auditGarbage(a *workload.Audit) {
	w.c.tb.Helper()
	for i := range w.c.nodes {
		n := w.c.Running(i)
		if n == nil {
			continue
		}
		cur, next := n.Rings()
		live := map[storage.CID]bool{}
		err := forEachCatalogued(n, func(cid storage.CID) {
			live[cid] = cur.Owns(n.ID(), cid) || next != nil && next.Owns(n.ID(), cid)
		})
		if err != nil {
			w.c.tb.Errorf("catalogue of node %d: %v", i, err)
		}
		held := map[storage.CID]bool{}
		var overdue []storage.CID
		err = forEachReplica(n, func(b storage.BlobInfo) {
			held[b.CID] = true
			a.Copies++
			if live[b.CID] {
				return
			}
			a.Garbage++
			a.GarbageBytes += b.CID.Size()
			if w.isOverdue(n, b) {
				overdue = append(overdue, b.CID)
			}
		})
		if err != nil {
			w.c.tb.Errorf("blobs of node %d: %v", i, err)
		}
		for cid, mine := range live {
			if mine && !held[cid] {
				w.c.tb.Errorf("I17: node %d owns %s and does not hold it", i, cid)
			}
		}
		a.GarbageLate += w.auditErasure(i, overdue)
	}
}

// isOverdue reports whether a replica is older than graceMax, and its node's metadata gives no reason to keep it.
// A blob that another form has replaced has only the grace period.
//
// Age alone proves nothing. A grace period starts with the deletion or the ring change, not with the upload. A replica
// also carries the time of the last log entry that its node had applied, which is far in the past while a restarted
// node catches up, and 0 if a crash has cost it all of its unsynced metadata.
func (w *clusterWorkload) isOverdue(n *node.Node, b storage.BlobInfo) bool {
	w.c.tb.Helper()
	standings, err := n.Standings([]storage.CID{b.CID})
	if err != nil {
		w.c.tb.Errorf("metadata of %s: %v", b.CID, err)
		return false
	}
	s := standings[0]
	if s.Replaced {
		return s.Settled && !s.Fallback && s.Now-b.Time > s.Grace
	}
	needed := s.Waiting || s.Referenced && (s.Owned || !s.Settled)
	return !needed && s.Now-b.Time > graceMax.Milliseconds()
}

// auditErasure runs a pass of garbage collection on node i, and returns how many of its overdue replicas remain.
// The node's own next pass may be minutes away.
func (w *clusterWorkload) auditErasure(i int, overdue []storage.CID) (remaining int) {
	w.c.tb.Helper()
	if len(overdue) == 0 {
		return 0
	}
	err := errors.Join(w.c.collect(i), forEachReplica(w.c.Node(i), func(b storage.BlobInfo) {
		if slices.Contains(overdue, b.CID) {
			remaining++
			w.c.tb.Errorf("I13: node %d keeps %s, which nothing refers to, since %v", i, b.CID, time.UnixMilli(b.Time))
		}
	}))
	if err != nil {
		w.c.tb.Errorf("garbage collection on node %d: %v", i, err)
	}
	return remaining
}

func forEachReplica(n *node.Node, each func(storage.BlobInfo)) error {
	page := func(after *storage.CID) ([]storage.BlobInfo, error) { return n.Held(after, auditPage) }
	return forEachListItem(page, each, func(b storage.BlobInfo) storage.CID { return b.CID })
}

const auditPage = 1000

// forEachListItem calls the function `each` for every item of a paginated list. The function `page` returns
// the items that follow the given CID.
func forEachListItem[T any](page func(after *storage.CID) ([]T, error), each func(T), cidOf func(T) storage.CID) error {
	var after *storage.CID
	for {
		items, err := page(after)
		if err != nil {
			return err
		}
		for _, it := range items {
			each(it)
		}
		if len(items) < auditPage {
			return nil
		}
		last := cidOf(items[len(items)-1])
		after = &last
	}
}
