package testcluster

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"ringbin/storage"
	"ringbin/testcluster/client"
	"ringbin/testcluster/wait"
	"ringbin/testcluster/workload"
)

// graceMax is the longest time for which unreferenced bytes may stay on a disk,
// as docs/design/deletion.md states.
const graceMax = 24 * time.Hour

// Limits of the audits' reads.
const (
	persistMax   = 30 * time.Second // longest time for which an audit retries one read
	checksAtOnce = 8                // concurrent reads of content
)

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
	c.clients.Configure(c.anyRunning(), `{"rate_limit_ip_per_minute":0,"rate_limit_key_per_minute":0}`)
	return &Workload{Clients: workload.Start(c.tb, c, c.clients, spenders, seed), c: c}
}

// Audit is the result of the audits at the end of a run. Each violation also
// fails the test.
type Audit struct {
	Journalled    int   `json:"journalled"`    // operations in the clients' journal
	Blobs         int   `json:"blobs"`         // acknowledged and not deleted
	Lost          int   `json:"lost"`          // of those blobs, unreadable through some node
	LostWithout   int   `json:"lost_without"`  // of those blobs, unreadable while one node is stopped
	Objects       int   `json:"objects"`       // in buckets of S3
	ObjectsWrong  int   `json:"objects_wrong"` // listings and objects that differ from what the client expects
	Entries       int   `json:"ledger_entries"`
	DoubleCharges int   `json:"double_charges"`
	LostCharges   int   `json:"lost_charges"` // acknowledged, but not in the ledger
	Copies        int   `json:"copies"`
	Garbage       int   `json:"garbage"`      // copies of content that nothing refers to
	GarbageLate   int   `json:"garbage_late"` // garbage copies that should be erased by now
	GarbageBytes  int64 `json:"garbage_bytes"`
}

// Audit checks the cluster's ledger and content against the operations that the clients saw
// succeed. All nodes must be up, and no client may be writing.
func (w *Workload) Audit() Audit {
	w.c.tb.Helper()
	lines, err := w.c.clients.Journal.Lines()
	if err != nil {
		w.c.tb.Fatalf("journal: %v", err)
	}
	a := Audit{Journalled: len(lines)}
	w.auditLedger(&a, lines)
	w.auditGarbage(&a)
	w.auditDurability(&a, lines)
	w.c.checkSecrets()
	return a
}

// durable returns the CIDs that must still be readable: their upload was acknowledged, and no
// client tried to delete them.
func (w *Workload) durable(lines []client.Acknowledged) []storage.CID {
	deleted := w.Deleted()
	seen := map[storage.CID]bool{}
	var cids []storage.CID
	for _, l := range lines {
		if l.What == "upload" && !deleted[l.CID] && !seen[l.CID] {
			seen[l.CID] = true
			cids = append(cids, l.CID)
		}
	}
	return cids
}

// auditDurability reads each blob completely from each node and checks its hash (invariants I1,
// I2). Then it stops each node in turn and repeats the reads. Every blob is replicated, so it must
// stay readable while any one node is down (invariant I17).
func (w *Workload) auditDurability(a *Audit, lines []client.Acknowledged) {
	w.c.tb.Helper()
	cids := w.durable(lines)
	a.Blobs = len(cids)
	a.Lost = w.readAll(cids, "")
	w.auditBuckets(a, "")
	if w.c.Len() < 3 {
		return
	}
	for i := range w.c.nodes {
		if w.c.gone(i) {
			continue
		}
		w.c.Kill(i)
		w.c.WaitLeader()
		without := fmt.Sprintf(" with node %d stopped", i)
		a.LostWithout += w.readAll(sample(cids, withoutMax), without)
		w.auditBuckets(a, without)
		w.c.Restart(i)
		w.c.WaitReady()
	}
}

// auditBuckets checks on each running node that every S3 bucket holds what its client expects
// (invariants I1, I4). It checks the listing and each object, and that deleted objects are gone.
func (w *Workload) auditBuckets(a *Audit, how string) {
	w.c.tb.Helper()
	a.Objects = 0
	var wrong atomic.Int64
	var g errgroup.Group
	g.SetLimit(checksAtOnce)
	for _, b := range w.Buckets() {
		looks := []func(*client.Client) error{b.CheckList}
		for name, o := range b.Objects {
			looks = append(looks, func(c *client.Client) error { return b.CheckObject(c, name) })
			if o.ETag != "" {
				a.Objects++
			}
		}
		for i := range w.c.nodes {
			if w.c.Running(i) == nil {
				continue
			}
			for _, look := range looks {
				g.Go(func() error {
					err := answered(func() error { return look(b.Client(w.c.clients, i)) })
					if err != nil {
						wrong.Add(1)
						err = fmt.Errorf("node %d%s: %w", i, how, err)
					}
					return err
				})
			}
		}
	}
	if err := g.Wait(); err != nil {
		w.c.tb.Error(err)
	}
	a.ObjectsWrong += int(wrong.Load())
}

// answered retries the function `ask` for up to 30 seconds while it fails with ErrNoAnswer. Any
// other error is returned at once.
func answered(ask func() error) (err error) {
	_ = persist(func() error { // the outcome is in err
		if err = ask(); errors.Is(err, workload.ErrNoAnswer) {
			return err
		}
		return nil
	})
	return err
}

// withoutMax limits how many blobs the audit reads again while one node is stopped. If there are
// more, it reads an evenly spaced sample.
const withoutMax = 1500

func sample(cids []storage.CID, n int) []storage.CID {
	if len(cids) <= n {
		return cids
	}
	some := make([]storage.CID, 0, n)
	for i := range n {
		some = append(some, cids[i*len(cids)/n])
	}
	return some
}

func (w *Workload) readAll(cids []storage.CID, how string) (lost int) {
	w.c.tb.Helper()
	var g errgroup.Group
	g.SetLimit(checksAtOnce)
	bad := make([]bool, len(cids))
	for i := range w.c.nodes {
		if w.c.Running(i) == nil {
			continue
		}
		for j, cid := range cids {
			g.Go(func() error {
				if err := persist(func() error { _, err := w.c.Client(i, "").Get(cid); return err }); err != nil {
					bad[j] = true // no race: g.Wait below ends one node's reads before the next node's start
					return fmt.Errorf("I1: acknowledged %s through node %d%s: %w", cid, i, how, err)
				}
				return nil
			})
		}
		if err := g.Wait(); err != nil {
			w.c.tb.Error(err)
		}
	}
	for _, b := range bad {
		if b {
			lost++
		}
	}
	return lost
}

// persist retries the function `ask` until it succeeds, for up to 30 seconds, because an election may be running.
func persist(ask func() error) error {
	err := ask()
	for until := time.Now().Add(persistMax); err != nil && time.Now().Before(until); err = ask() {
		time.Sleep(wait.PollEvery)
	}
	return err
}

// entry is one ledger entry, as an account's history shows it.
type entry struct {
	ID     string
	Type   string
	Amount int64  `json:"amount_cents"`
	After  int64  `json:"balance_after_cents"`
	CID    string `json:"cid"`
}

// historyOf asks node i for all ledger entries of the account that owns the API key. The oldest comes first.
func (c *Cluster) historyOf(i int, key string) ([]entry, error) {
	var all []entry
	for cursor := ""; ; {
		a, err := c.Client(i, key).Do(http.MethodGet, "/api/balance/history?limit=100&cursor="+url.QueryEscape(cursor), nil, nil)
		if err != nil {
			return nil, err
		}
		var page struct {
			Entries []entry
			Next    *string `json:"next_cursor"`
		}
		if err := a.JSON(&page); err != nil || a.Status != http.StatusOK {
			return nil, fmt.Errorf("history: %d %s", a.Status, a.Body)
		}
		all = append(all, page.Entries...)
		if page.Next == nil {
			slices.Reverse(all)
			return all, nil
		}
		cursor = *page.Next
	}
}

// entryOf maps an operation's name in the clients' journal to the type of the ledger entry that it creates.
var entryOf = map[string]string{"upload": "upload_payment", "extend": "cid_extension", "deposit": "deposit"}

// auditLedger compares the ledger with the journal (invariants I5-I8). Each acknowledged operation
// that cost something must have exactly one entry. An operation whose outcome the client never
// learnt may have one entry. There must be no other entries, and all nodes must return the same
// entries.
func (w *Workload) auditLedger(a *Audit, lines []client.Acknowledged) {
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
	byAccount := map[string][]client.Acknowledged{}
	for _, l := range lines {
		byAccount[l.Account] = append(byAccount[l.Account], l)
	}
	abandoned := w.Abandoned()
	for id, key := range w.Accounts() {
		var first []entry
		for i := range w.c.nodes {
			if w.c.Running(i) == nil {
				continue
			}
			var entries []entry
			err := persist(func() (err error) { entries, err = w.c.historyOf(i, key); return err })
			switch {
			case err != nil:
				w.c.tb.Errorf("account %s through node %d: %v", id, i, err)
			case first == nil:
				first = entries
				w.join(a, id, entries, byAccount[id], abandoned[id])
			case !slices.Equal(first, entries):
				w.c.tb.Errorf("I10: account %s has another history through node %d", id, i)
			}
		}
	}
}

// bill is the map key for counting ledger entries: the entry's type and the CID that was paid for.
type bill struct{ kind, cid string }

// join compares one account's ledger entries with the operations that its client recorded.
func (w *Workload) join(a *Audit, id string, entries []entry, lines []client.Acknowledged, abandoned []workload.Attempt) {
	w.c.tb.Helper()
	a.Entries += len(entries)
	paid, deposits := map[bill]int{}, map[string]int64{}
	balance := int64(0)
	for i, e := range entries {
		balance += e.Amount
		if e.After != balance || balance < 0 {
			w.c.tb.Errorf("I5, I6: account %s: entry %d, %s, leaves %d, and they add up to %d", id, i, e.ID, e.After, balance)
		}
		if e.Type == "deposit" {
			deposits[e.ID] = e.Amount
			continue
		}
		paid[bill{e.Type, e.CID}]++
	}
	owed, open := map[bill]int{}, map[bill]int{}
	depositsOpen := 1 // the opening balance
	for _, g := range abandoned {
		if g.What == "deposit" {
			depositsOpen++
			continue
		}
		open[bill{entryOf[g.What], g.CID.String()}]++
	}
	for _, l := range lines {
		switch {
		case l.What == "deposit":
			if deposits[l.Entry] != l.Cents {
				a.LostCharges++
				w.c.tb.Errorf("I8: account %s: deposit %s of %d cents is in the ledger with %d", id, l.Idem, l.Cents, deposits[l.Entry])
			}
			delete(deposits, l.Entry)
		case l.Cents > 0:
			owed[bill{entryOf[l.What], l.CID.String()}]++
		}
	}
	if len(deposits) > depositsOpen {
		a.DoubleCharges += len(deposits) - depositsOpen
		w.c.tb.Errorf("I8: account %s: %d deposits that nobody made", id, len(deposits)-depositsOpen)
	}
	for b, n := range paid {
		if most := owed[b] + open[b]; n > most {
			a.DoubleCharges += n - most
			w.c.tb.Errorf("I7, I8: account %s: %d times %s for %s, and %d acknowledged", id, n, b.kind, b.cid, owed[b])
		}
	}
	for b, n := range owed {
		if paid[b] < n {
			a.LostCharges += n - paid[b]
			w.c.tb.Errorf("I7: account %s: %d times %s for %s, and %d acknowledged", id, paid[b], b.kind, b.cid, n)
		}
	}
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
		err := pages(func(after *storage.CID) ([]storage.CID, error) { return n.Catalogued(after, auditPage) }, func(cid storage.CID) {
			live[cid] = cur.Owns(n.ID(), cid) || next != nil && next.Owns(n.ID(), cid)
		}, func(cid storage.CID) storage.CID { return cid })
		if err != nil {
			w.c.tb.Errorf("catalogue of node %d: %v", i, err)
		}
		held := map[storage.CID]bool{}
		err = pages(func(after *storage.CID) ([]storage.BlobInfo, error) { return n.Held(after, auditPage) }, func(b storage.BlobInfo) {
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

// pages calls the function `each` for every item of a paginated list. The function `page` returns
// the items that follow the given CID.
func pages[T any](page func(after *storage.CID) ([]T, error), each func(T), cidOf func(T) storage.CID) error {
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
