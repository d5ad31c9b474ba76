package workload

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"ringbin/storage"
	"ringbin/testcluster/client"
	"ringbin/testcluster/wait"
)

// The pace of a billing workload. An expired upload is erased about halfway through a month, so that payments arrive
// before, during and after its erasure.
const (
	// BillingGrace is the deletion grace period that the cluster must have.
	BillingGrace = 4 * time.Second
	// BillingMonth is the shortest time between two skips of the date.
	BillingMonth = 10 * time.Second
	// BillingPeriod is how far the date must skip.
	BillingPeriod = retentionDays * 24 * time.Hour

	billingPause = 300 * time.Millisecond // between two operations of a client
	subscribers  = 3
	debtors      = 4
	undoers      = 2
)

// Billing is a workload of renewals, late extensions, reversals and undos. Its test divides the run into months, each of
// which makes every upload expire or renew exactly once. All charges go into the journal, for [Auditor.CheckLedger].
type Billing struct {
	*Clients

	Renewals     atomic.Int64
	LateRenewals atomic.Int64 // unpaid renewals that a deposit has saved
	Extensions   atomic.Int64 // of expired uploads
	TooLate      atomic.Int64 // extensions that were refused because of the erasure
	Reversals    atomic.Int64

	Undos                atomic.Int64 // of uploads that had a renewal
	UndosAfterRevocation atomic.Int64 // of a filename, after its upload's renewal was revoked
	UndosOfRenewed       atomic.Int64 // of a deletion that came just after the renewal
	UndosOfExpired       atomic.Int64 // of a deletion that came just before it, which restore nothing

	// These fields change only while the clients are paused.
	payers []*payer
	month  int
	began  time.Time // just before the date skipped
}

// StartBilling starts the clients. The function `now` returns the cluster's date.
func StartBilling(tb testing.TB, c Cluster, factory *client.Factory, seed uint64, now func() time.Time) *Billing {
	tb.Helper()
	p := faultProfile(c, seed)
	p.now, p.turnPause = now, billingPause
	b := &Billing{Clients: newClients(tb, runningNodes{c}, factory, p)}

	defer b.Pause()() // each payer must know its client before its first turn
	for i := range subscribers + debtors + undoers {
		who := &payer{b: b}
		turn := who.actAsUndoer
		if i < subscribers {
			turn = who.actAsSubscriber
		} else if i < subscribers+debtors {
			turn = who.actAsDebtor
		}
		who.worker = b.startClient(func(*worker) error { return turn() })
		b.payers = append(b.payers, who)
	}
	return b
}

// NextMonth closes the month and calls skipDate, with the clients paused. The cluster must be healthy.
func (b *Billing) NextMonth(skipDate func()) {
	b.tb.Helper()
	defer b.Pause()()
	b.CloseMonth()
	b.month++
	b.began = time.Now()
	skipDate()
}

// CloseMonth waits for the month's renewals, and reads all that is paid for. The clients must be paused or stopped.
func (b *Billing) CloseMonth() {
	b.tb.Helper()
	for _, p := range b.payers {
		var kept []*paidUpload
		for _, u := range p.uploads {
			if u.renews && u.paidIn < b.month {
				wait.Until(b.tb, stuckAfter, "renewal", func() string { return p.observeRenewal(u) })
			}
			if u.paidIn == b.month {
				kept = append(kept, u)
			}
		}
		p.uploads = kept
	}

	var paid []storage.CID
	for _, p := range b.payers {
		for _, u := range p.uploads {
			paid = append(paid, u.cid)
		}
	}
	NewAuditor(b.Clients).VerifyContent(paid, ", which is paid for")
}

// observeRenewal records the charge of a renewal that was due, or says why its outcome is still open.
func (p *payer) observeRenewal(u *paidUpload) string {
	a, i, err := p.send(u.owner.key, http.MethodGet, u.path()+"/renewal", "")
	if err == nil && a.Status == http.StatusNotFound && u.unfunded {
		return "" // the money came too late, so the ledger must have no charge
	}
	var got struct{ Expires time.Time }
	if err != nil || a.Status != http.StatusOK || a.JSON(&got) != nil || !p.w.outlivesOperation(got.Expires) {
		return fmt.Sprintf("%s is due: %v %d %s", u.cid, err, a.Status, a.Body)
	}

	if err := p.recordPeriod(i, u, got.Expires); err != nil {
		p.w.tb.Error(err)
	}
	if u.wasUnpaid {
		p.b.LateRenewals.Add(1)
	} else {
		p.b.Renewals.Add(1)
	}
	return ""
}
