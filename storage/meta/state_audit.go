package meta

import (
	"context"
	"fmt"
	"strings"

	"ringbin/storage"
	"ringbin/storage/table"
)

// AuditReport contains the totals of an audit.
type AuditReport struct {
	Index        uint64 `json:"index"`
	Accounts     int64  `json:"accounts"`
	Entries      int64  `json:"entries"`
	References   int64  `json:"references"`
	DebitCents   int64  `json:"debit_cents"`
	CreditCents  int64  `json:"credit_cents"`
	BalanceCents int64  `json:"balance_cents"` // sum of the balances of all accounts
}

// audit holds the totals that one run of [FSM.Audit] has computed from the records read so far.
type audit struct {
	report AuditReport
	sums   map[string]int64 // account -> sum of its entries
	used   map[string]int64 // account -> bytes of its references
	pastes map[string]int64 // account -> pastes
	linked map[string]int64 // account -> short links
	notes  map[string]int64 // account -> notes with content

	deposits map[string]int64 // account -> sum of its deposits
	reversed map[string]int64 // account -> sum of its reversals
	refunded map[string]int64 // reference of a deposit -> sum of its reversals

	usage map[string]Account // account -> Paid and Free
}

func newAudit() *audit {
	return &audit{
		sums: map[string]int64{}, used: map[string]int64{}, pastes: map[string]int64{}, linked: map[string]int64{}, notes: map[string]int64{},
		usage: map[string]Account{}, deposits: map[string]int64{}, reversed: map[string]int64{}, refunded: map[string]int64{},
	}
}

// Audit checks one snapshot of the state. Debits must equal credits, and each balance must be the
// sum of its entries and not below zero (invariants I5, I6). The counters of accounts must match
// their references, pastes, short links and notes. The state must match its hash (invariant I10).
// The error is of KindCorrupt and names the first problem.
func (f *FSM) Audit(ctx context.Context) (AuditReport, error) {
	const op = "meta.Audit"
	if err := f.RecomputeStateHash(ctx); err != nil {
		return AuditReport{}, err
	}
	a := newAudit()
	a.report.Index = f.AppliedIndex()
	err := f.db.ViewSnapshot(func(r table.Reader) {
		for _, step := range a.steps() {
			table.AbortOnError(ctx.Err())
			step(r)
		}
		for _, letter := range []byte{tableUnreferenced, tableCondemned} {
			checkErasureQueue(r, letter)
		}
	})
	switch {
	case err == nil:
		return a.report, nil
	case ctx.Err() != nil:
		return a.report, storage.E(op, storage.KindUnavailable, err)
	}
	return a.report, storage.E(op, storage.KindCorrupt, err)
}

func (a *audit) steps() []func(table.Reader) {
	return []func(table.Reader){a.checkLedgerEntries, a.countReferences, a.countDeletedContent, a.countObjects, a.countUploads, a.countLinks, a.countFilenames, a.countIdempotentResults, a.checkAccounts, a.checkAnonymousUsage, a.checkBins}
}

func (a *audit) checkLedgerEntries(r table.Reader) {
	table.Scan(r, []byte{tableEntries}, func(k, v []byte) bool {
		e := table.Decode[Entry](k, v)
		if e.AmountCents <= 0 || e.Debit == e.Credit {
			table.AbortOnError(fmt.Errorf("entry %s moves %d cents from %s to %s", e.ID, e.AmountCents, e.Debit, e.Credit))
		}
		a.report.Entries++
		for _, side := range []struct {
			name string
			sign int64
			sum  *int64
		}{{e.Debit, -1, &a.report.DebitCents}, {e.Credit, 1, &a.report.CreditCents}} {
			*side.sum += e.AmountCents
			if id, ok := strings.CutPrefix(side.name, customerLedgerAccount("")); ok {
				a.sums[id] += side.sign * e.AmountCents
				if e.Kind == kindDeposit {
					a.deposits[id] += e.AmountCents
				}
			}
		}
		if e.Kind == EntryReversal {
			a.checkReversal(r, e)
		}
		if !e.isPayment() {
			return true
		}
		id, found := readString(r, e.paymentKey())
		if !found || id != e.ID {
			table.AbortOnError(fmt.Errorf("the index of deposits has another entry for the reference of %s", e.ID))
		}
		return true
	})
}

func (a *audit) checkReversal(r table.Reader, e Entry) {
	deposit, found := findDeposit(r, e.Reference)
	a.refunded[e.Reference] += e.AmountCents
	if !found || deposit.Credit != e.Debit || deposit.AmountCents < a.refunded[e.Reference] {
		table.AbortOnError(fmt.Errorf("entry %s reverses %d cents that were not deposited with its reference", e.ID, e.AmountCents))
	}
	a.reversed[strings.TrimPrefix(e.Debit, customerLedgerAccount(""))] += e.AmountCents
}

func (a *audit) countReferences(r table.Reader) {
	forEachReference(r, func(id refID, ref refRecord) {
		a.report.References++
		account := id.holder
		if id.kind == refPaste {
			p, ok := table.Get[Paste](r, pasteKey(id.holder))
			if !ok {
				table.AbortOnError(fmt.Errorf("reference of paste %s, which is not there", id.holder))
			}
			account = p.Account
			a.pastes[account]++
		}
		if id.hasAccountField() {
			account = ref.Account
		}
		if id.kind == refNote {
			a.notes[account]++
		}
		a.used[account] += storedBytes(id.cid)
		if ref.Class != classNone {
			a.updateRecomputedUsage(account, func(u *Account) { u.usageOfClass(ref.Class).addReferences(id.cid, 1) })
		}
		b, ok := readBlobRecord(r, id.cid)
		if !ok || b.References < 1 {
			table.AbortOnError(fmt.Errorf("reference to blob %s without its record", id.cid.LogValue()))
		}
	})
}

func (a *audit) countLinks(r table.Reader) {
	table.Scan(r, []byte{tableLinks}, func(k, v []byte) bool {
		l := table.Decode[Link](k, v)
		a.linked[l.Account]++
		a.updateRecomputedUsage(l.Account, func(u *Account) { u.Free.References += l.References })
		return true
	})
}

func (a *audit) checkAccounts(r table.Reader) {
	level, _ := table.Get[Level](r, singletonKey(singleLevel))
	table.Scan(r, []byte{tableAccounts}, func(k, v []byte) bool {
		acc := table.Decode[Account](k, v)
		if !acc.IsDeleted() {
			a.report.Accounts++
		}
		a.report.BalanceCents += acc.BalanceCents
		switch {
		case acc.BalanceCents != a.sums[acc.ID]:
			table.AbortOnError(fmt.Errorf("account %s has %d cents, its entries say %d", acc.ID, acc.BalanceCents, a.sums[acc.ID]))
		case level >= Level2 && acc.DepositedCents != a.deposits[acc.ID]:
			table.AbortOnError(fmt.Errorf("account %s counts deposits of %d cents, its entries say %d", acc.ID, acc.DepositedCents, a.deposits[acc.ID]))
		case acc.ReversedCents != a.reversed[acc.ID]:
			table.AbortOnError(fmt.Errorf("account %s counts reversals of %d cents, its entries say %d", acc.ID, acc.ReversedCents, a.reversed[acc.ID]))
		case acc.BalanceCents < 0:
			table.AbortOnError(fmt.Errorf("account %s has %d cents", acc.ID, acc.BalanceCents))
		case acc.UsedBytes != a.used[acc.ID]:
			table.AbortOnError(fmt.Errorf("account %s uses %d bytes, its references say %d", acc.ID, acc.UsedBytes, a.used[acc.ID]))
		case acc.Pastes != a.pastes[acc.ID] || acc.Links != a.linked[acc.ID]:
			table.AbortOnError(fmt.Errorf("account %s counts %d pastes and %d short links, and has %d and %d",
				acc.ID, acc.Pastes, acc.Links, a.pastes[acc.ID], a.linked[acc.ID]))
		case acc.Notes != a.notes[acc.ID]:
			table.AbortOnError(fmt.Errorf("account %s counts %d notes with content, and has %d", acc.ID, acc.Notes, a.notes[acc.ID]))
		}
		a.checkUsage(acc)
		return true
	})
}

// checkAnonymousUsage checks the counters of content that was uploaded without an account.
func (a *audit) checkAnonymousUsage(r table.Reader) {
	all := readAnonymousAccount(r)
	if all.UsedBytes != a.used[anonymous] {
		table.AbortOnError(fmt.Errorf("anonymous references use %d bytes, they say %d", all.UsedBytes, a.used[anonymous]))
	}
	a.checkUsage(all)
}
