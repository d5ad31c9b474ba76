package testcluster

import (
	"context"
	"fmt"
	"time"

	"ringbin/storage"
	"ringbin/testcluster/workload"
)

// graceMax is the longest time for which unreferenced bytes may stay on a disk,
// as docs/internals/storage.md states.
const graceMax = 24 * time.Hour

// Workload runs clients that use a cluster as ordinary users do.
type Workload struct {
	*workload.Clients
	c *Cluster
}

// StartWorkload starts clients. The argument `spenders` is the number of clients that upload content, extend its
// retention and deposit money. Half as many clients, at least one, repeatedly upload and delete the same few
// contents. One client creates and revokes keys, one creates burn-after-read pastes, two use S3, and two read.
// StartWorkload turns off the rate limits per address and per key. The seed determines the clients' random choices.
func (c *Cluster) StartWorkload(spenders int, seed uint64) *Workload {
	c.tb.Helper()
	c.clients.Configure(c.anyRunningNode(), `{"rate_limit_ip_per_minute":0,"rate_limit_key_per_minute":0}`)
	return &Workload{Clients: workload.Start(c.tb, c, c.clients, spenders, seed), c: c}
}

// Audit is the result of the audits at the end of a run. Each violation also
// fails the test.
type Audit = workload.Audit

// Audit checks the cluster's ledger and content against the operations that the clients saw
// succeed. All nodes must be up, and no client may be writing.
func (w *Workload) Audit() Audit {
	w.c.tb.Helper()
	w.auditMetadata()
	auditor := workload.NewAuditor(w.Clients)
	auditor.CheckLedger()
	w.auditGarbage(&auditor.Audit)
	w.auditDurability(auditor)
	w.c.checkNoSecretLeaks()
	return auditor.Audit
}

// auditMetadata lets each running node audit its own ledger (invariant I5).
func (w *Workload) auditMetadata() {
	w.c.tb.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), convergeWait)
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
// I2). Then it stops each node in turn and repeats the reads. Every blob is replicated, so it must
// stay readable while any one node is down (invariant I17).
func (w *Workload) auditDurability(a *workload.Auditor) {
	w.c.tb.Helper()
	cids := a.DurableCIDs()
	a.Blobs = len(cids)
	a.Lost = a.VerifyContent(cids, "")
	a.CheckBuckets("")
	if w.c.Len() < 3 {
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
// hash ring assigns to it (invariant I17). It may keep any other blob for at most graceMax (invariant I13).
func (w *Workload) auditGarbage(a *Audit) {
	w.c.tb.Helper()
	for i := range w.c.nodes {
		n := w.c.Running(i)
		if n == nil {
			continue
		}
		cur, next := n.Rings()
		live := map[storage.CID]bool{}
		err := forEachListItem(func(after *storage.CID) ([]storage.CID, error) { return n.Catalogued(after, auditPage) }, func(cid storage.CID) {
			live[cid] = cur.Owns(n.ID(), cid) || next != nil && next.Owns(n.ID(), cid)
		}, func(cid storage.CID) storage.CID { return cid })
		if err != nil {
			w.c.tb.Errorf("catalogue of node %d: %v", i, err)
		}
		held := map[storage.CID]bool{}
		err = forEachListItem(func(after *storage.CID) ([]storage.BlobInfo, error) { return n.Held(after, auditPage) }, func(b storage.BlobInfo) {
			held[b.CID] = true
			a.Copies++
			if live[b.CID] {
				return
			}
			a.Garbage++
			a.GarbageBytes += b.CID.Size()
			if n.Times().Running-b.Time > graceMax.Milliseconds() {
				a.GarbageLate++
				w.c.tb.Errorf("I13: node %d keeps %s, which nothing refers to, since %v", i, b.CID, time.UnixMilli(b.Time))
			}
		}, func(b storage.BlobInfo) storage.CID { return b.CID })
		if err != nil {
			w.c.tb.Errorf("blobs of node %d: %v", i, err)
		}
		for cid, mine := range live {
			if mine && !held[cid] {
				w.c.tb.Errorf("I17: node %d owns %s and does not hold it", i, cid)
			}
		}
	}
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
