package workload

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"ringbin/api/chaos"
	"ringbin/storage"
	"ringbin/testcluster/client"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// Limits of the audits' reads.
const (
	persistMax   = 30 * time.Second // longest time for which an audit retries one read
	checksAtOnce = 8                // concurrent reads of content
)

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
	Shards        int   `json:"shards,omitempty"` // whose node and drive were checked
}

// Auditor compares a cluster with what its clients saw succeed. It uses only the HTTP APIs, so it
// works for nodes in this process and in others. No client may write during an audit.
type Auditor struct {
	Audit

	w     *Clients
	lines []client.Acknowledged
}

// NewAuditor reads the clients' journal and returns an Auditor for it.
func NewAuditor(w *Clients) *Auditor {
	w.tb.Helper()
	lines, err := w.factory.Journal.Lines()
	if err != nil {
		w.tb.Fatalf("journal: %v", err)
	}
	accounts := w.Accounts() // an earlier workload has its own audit, and knows what it has deleted
	lines = slices.DeleteFunc(lines, func(l client.Acknowledged) bool { return accounts[l.Account] == "" })
	return &Auditor{Audit: Audit{Journalled: len(lines)}, w: w, lines: lines}
}

// DurableCIDs returns the CIDs that must still be readable: their upload was acknowledged, they have
// not expired, and no client tried to delete them.
func (a *Auditor) DurableCIDs() []storage.CID {
	deleted := a.w.Deleted()
	seen := map[storage.CID]bool{}
	var cids []storage.CID
	for _, l := range a.lines {
		if (l.What == "upload" || l.What == "extend") && a.w.outlivesOperation(l.Expires) && !deleted[l.CID] && !seen[l.CID] {
			seen[l.CID] = true
			cids = append(cids, l.CID)
		}
	}
	return cids
}

// CheckBuckets checks on each running node that every S3 bucket holds what its client expects
// (invariants I1, I4). It checks the listing and each object, and that deleted objects are gone. The
// text `how` describes the situation in error messages.
func (a *Auditor) CheckBuckets(how string) {
	a.w.tb.Helper()
	a.Objects = 0
	var wrong atomic.Int64
	var g errgroup.Group
	g.SetLimit(checksAtOnce)
	for _, b := range a.w.Buckets() {
		checks := []func(*client.Client) error{b.CheckList}
		for name, o := range b.Objects {
			checks = append(checks, func(c *client.Client) error { return b.CheckObject(c, name) })
			if o.ETag != "" {
				a.Objects++
			}
		}
		for i := range a.w.nodes.Len() {
			if !a.w.nodes.Up(i) {
				continue
			}
			for _, check := range checks {
				g.Go(func() error {
					err := retryUntilResponse(func() error { return check(b.Client(a.w.factory, i)) })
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
		a.w.tb.Error(err)
	}
	a.ObjectsWrong += int(wrong.Load())
}

// retryUntilResponse retries the function `ask` for up to 30 seconds while it fails with ErrNoResponse. Any
// other error is returned at once.
func retryUntilResponse(ask func() error) (err error) {
	_ = retryUntilSuccess(func() error { // the outcome is in err
		if err = ask(); errors.Is(err, ErrNoResponse) {
			return err
		}
		return nil
	})
	return err
}

// VerifyContent reads content completely through each running node and checks its hash (invariants I1,
// I2). It returns the number of CIDs that some node failed to serve.
func (a *Auditor) VerifyContent(cids []storage.CID, how string) (lost int) {
	a.w.tb.Helper()
	var g errgroup.Group
	g.SetLimit(checksAtOnce)
	bad := make([]bool, len(cids))
	for i := range a.w.nodes.Len() {
		if !a.w.nodes.Up(i) {
			continue
		}
		for j, cid := range cids {
			g.Go(func() error {
				if err := retryUntilSuccess(func() error { _, err := a.w.factory.Client(i, "").Get(cid); return err }); err != nil {
					bad[j] = true // no race: g.Wait below ends one node's reads before the next node's start
					return fmt.Errorf("I1: acknowledged %s through node %d%s: %w", cid, i, how, err)
				}
				return nil
			})
		}
		if err := g.Wait(); err != nil {
			a.w.tb.Error(err)
		}
	}
	for _, b := range bad {
		if b {
			lost++
		}
	}
	return lost
}

// retryUntilSuccess retries the function `ask` until it succeeds, for up to 30 seconds, because an election may be
// running.
func retryUntilSuccess(ask func() error) error {
	err := ask()
	for until := time.Now().Add(testenv.Scale(persistMax)); err != nil && time.Now().Before(until); err = ask() {
		time.Sleep(wait.PollEvery)
	}
	return err
}

// entryOf maps an operation's name in the clients' journal to the type of the ledger entry that it creates.
var entryOf = map[string]string{"upload": chaos.UploadPayment, "extend": chaos.Extension}

// CheckLedger compares the ledger with the journal (invariants I5-I8). Each acknowledged operation
// that cost something must have exactly one entry. An operation whose outcome the client never
// learnt may have one entry. There must be no other entries, and all nodes must return the same
// entries.
func (a *Auditor) CheckLedger() {
	a.w.tb.Helper()
	byAccount := map[string][]client.Acknowledged{}
	for _, l := range a.lines {
		byAccount[l.Account] = append(byAccount[l.Account], l)
	}
	abandoned := a.w.Abandoned()
	for id, key := range a.w.Accounts() {
		var first []chaos.Entry
		for i := range a.w.nodes.Len() {
			if !a.w.nodes.Up(i) {
				continue
			}
			var entries []chaos.Entry
			err := retryUntilSuccess(func() (err error) { entries, err = a.w.factory.Client(i, key).FetchLedger(); return err })
			switch {
			case err != nil:
				a.w.tb.Errorf("account %s through node %d: %v", id, i, err)
			case first == nil:
				first = entries
				a.matchLedgerToJournal(id, entries, byAccount[id], abandoned[id])
			case !slices.Equal(first, entries):
				a.w.tb.Errorf("I10: account %s has another history through node %d", id, i)
			}
		}
	}
}

// matchLedgerToJournal compares one account's ledger entries with the operations that its client recorded.
func (a *Auditor) matchLedgerToJournal(id string, entries []chaos.Entry, lines []client.Acknowledged, abandoned []Attempt) {
	a.w.tb.Helper()
	a.Entries += len(entries)
	deposits := map[string]int64{}
	balance := int64(0)
	for i, e := range entries {
		balance += e.Amount
		if e.After != balance || balance < 0 {
			a.w.tb.Errorf("I5, I6: account %s: entry %d, %s, leaves %d, and they add up to %d", id, i, e.ID, e.After, balance)
		}
		if e.IsDeposit() {
			deposits[e.ID] = e.Amount
		}
	}

	var owed, open []chaos.Charge
	depositsOpen := 1 // the opening balance
	for _, g := range abandoned {
		if g.What == "deposit" {
			depositsOpen++
			continue
		}
		open = append(open, chaos.Charge{Type: entryOf[g.What], CID: g.CID.String()})
	}
	for _, l := range lines {
		if l.What != "deposit" {
			owed = append(owed, chaos.Charge{Type: entryOf[l.What], CID: l.CID.String(), Cents: l.Cents})
			continue
		}
		if deposits[l.Entry] != l.Cents {
			a.LostCharges++
			a.w.tb.Errorf("I8: account %s: deposit %s of %d cents is in the ledger with %d", id, l.Idem, l.Cents, deposits[l.Entry])
		}
		delete(deposits, l.Entry)
	}

	if len(deposits) > depositsOpen {
		a.DoubleCharges += len(deposits) - depositsOpen
		a.w.tb.Errorf("I8: account %s: %d deposits or reversals that nobody made", id, len(deposits)-depositsOpen)
	}
	for _, b := range chaos.WrongBills(entries, owed, open) {
		a.DoubleCharges += b.Excess()
		a.LostCharges += b.Missing()
		a.w.tb.Errorf("I7, I8: account %s: %s", id, b)
	}
}
