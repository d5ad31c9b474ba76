package meta

import (
	"slices"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// From Level7 on, an owner can have an upload renewed from the balance. Three rules make that safe:
//
//   - The command that charges a period also moves the expiry, so that no later command finds this period due.
//   - A charge cannot be undone, so a renewal is due by the settled date. It never pays for time that has passed.
//   - Until a renewal has failed for lack of money, its reference is not in tableExpiry, so no sweep can remove it.

// renewalLeadMillis is how long before an upload's expiry its renewal is due.
const renewalLeadMillis = dayMillis

const (
	monthDays   = 30
	renewDueMax = 500 // uploads that one RenewDue handles
)

// renewalState is stored in keys, where it must differ from the kinds of references.
type renewalState byte

const (
	// renewalScheduled has not been tried yet. The upload is served even after its expiry, which downtime or a wrong
	// clock can cause.
	renewalScheduled renewalState = 1
	// renewalPaused was due while the account was disabled, or the content was taken down or lost. The owner cannot
	// use it, so nothing is charged. The upload expires, but keeps its reference.
	renewalPaused renewalState = 2
	// renewalUnpaid cost more than the balance. The upload expires and lapses like any other.
	renewalUnpaid renewalState = 3
)

// renewal is an upload's choice of renewal. The zero value means none.
type renewal struct {
	Days  int          `cbor:"1,keyasint"`
	State renewalState `cbor:"2,keyasint"`
}

// keepsReference reports whether the upload must stay stored, whatever its expiry.
func (n renewal) keepsReference() bool {
	return n.State == renewalScheduled || n.State == renewalPaused
}

// isWaiting reports whether the renewal was due, and needs a [RetryRenewal].
func (n renewal) isWaiting() bool { return n.State == renewalPaused || n.State == renewalUnpaid }

// scheduledRenewal returns the renewal for a period that is paid for. 0 days mean none.
func scheduledRenewal(days int) renewal {
	if days == 0 {
		return renewal{}
	}
	return renewal{Days: days, State: renewalScheduled}
}

func renewalsPrefix(s renewalState) keyBuilder { return key(tableRenewals).byte(byte(s)) }

// hasRenewal reports whether an upload of the content has a renewal in the state s, which must keep its reference.
func (b blobRecord) hasRenewal(r table.Reader, cid storage.CID, s renewalState) bool {
	if b.Only.Kind != 0 || b.References == 0 {
		return b.Only.Ref.Renewal.State == s
	}
	_, found := lastTimeInIndex(r, key(tableRefsExpiring).cid(cid).byte(byte(s)))
	return found
}

// SetRenewal chooses or revokes the renewal of an upload, and charges nothing. Applying it returns nothing.
type SetRenewal struct {
	Account string      `cbor:"1,keyasint"`
	CID     storage.CID `cbor:"2,keyasint"`
	Days    int         `cbor:"3,keyasint"` // of each period; 0 revokes
}

func (t *tx) setRenewal(h Header, c SetRenewal) none {
	requireOwnAccount(h, c.Account)
	refuseInvalidIf(c.Days < 0 || c.Days > daysAheadMax || c.Days%monthDays != 0, "days", "a multiple of 30, at most 36480")
	t.requireLiveAccount(c.Account)
	u, found := findOwnUpload(t, c.Account, c.CID)
	refuseMissingIf(!found || u.isWithdrawn())

	next := scheduledRenewal(c.Days)
	switch {
	case u.ref.Renewal == keptWhileLost:
		next.State = renewalPaused
	case c.Days == 0:
	case u.ref.Renewal.Days != 0:
		next.State = u.ref.Renewal.State
	case u.hasExpired(t.now.Date):
		table.AbortOnError(&storage.Error{Kind: storage.KindConflict, Code: errcode.Conflict, Text: "The upload has expired: extend it first"})
	}
	t.putRenewal(u, next)
	return none{}
}

// putRenewal changes the renewal of an upload. One that ended earlier then no longer returns.
func (t *tx) putRenewal(u ownUpload, n renewal) { t.putRenewals(u, n, endedRenewal{}) }

// putRenewals changes the present and the ended renewal of an upload, and nothing else.
func (t *tx) putRenewals(u ownUpload, n renewal, ended endedRenewal) {
	if u.lapsed {
		l := lapsedUploads.MustGet(t, lapsedID(u.id.holder, u.id.cid))
		l.Ref.Renewal, l.Ref.Ended = n, ended
		lapsedUploads.Set(t, l)
		return
	}

	next := u.ref
	next.Renewal, next.Ended = n, ended
	t.putRef(&u.blob, u.id, next, &u.ref)
	t.putBlob(u.id.cid, u.blob)
}

// RenewDue tries the renewals that are due, the earliest first, and at most one for each ledger entry id. Applying it
// returns how many it has tried, as an int.
type RenewDue struct {
	EntryIDs []string      `cbor:"1,keyasint"`
	Lost     []storage.CID `cbor:"2,keyasint,omitempty"` // content without a copy, whose renewals are paused
}

func (t *tx) renewDue(h Header, c RenewDue) int {
	requireOperator(h)
	refuseInvalidIf(len(c.EntryIDs) < 1 || len(c.EntryIDs) > renewDueMax, "entry_ids", "1 to 500")

	due := dueRenewalKeys(t, t.now.Settled, len(c.EntryIDs))
	for i, k := range due {
		id := splitExpiryKey(k[1:])
		u, found := findOwnUpload(t, id.holder, id.cid)
		abortDamagedIf(!found || u.lapsed, "renewal without its reference")
		t.tryRenewal(u, RetryRenewal{EntryID: c.EntryIDs[i], Lost: slices.Contains(c.Lost, id.cid)})
	}
	return len(due)
}

func dueRenewalKeys(r table.Reader, settled int64, limit int) [][]byte {
	end := renewalsPrefix(renewalScheduled).time(settled + renewalLeadMillis + 1)
	return table.Keys(r, renewalsPrefix(renewalScheduled), end, limit)
}

// DueRenewals returns the content of each renewal, up to limit, that a [RenewDue] would try at a settled date.
func (f *FSM) DueRenewals(settled int64, limit int) (cids []storage.CID, err error) {
	err = f.view("DueRenewals", func(r table.Reader) {
		for _, k := range dueRenewalKeys(r, settled, limit) {
			cids = append(cids, splitExpiryKey(k[1:]).cid)
		}
	})
	return cids, err
}

// RetryRenewal tries a paused or unpaid renewal again. It does nothing if the renewal no longer waits. Applying it returns
// nothing.
type RetryRenewal struct {
	Account  string            `cbor:"1,keyasint"`
	CID      storage.CID       `cbor:"2,keyasint"`
	EntryID  string            `cbor:"3,keyasint"`
	Receipts []storage.Receipt `cbor:"4,keyasint,omitempty"` // as for [Extend]
	Lost     bool              `cbor:"5,keyasint,omitempty"` // no copy was found, so the renewal is paused
}

func (t *tx) retryRenewal(h Header, c RetryRenewal) none {
	requireOperator(h)
	if u, _ := findOwnUpload(t, c.Account, c.CID); u.ref.Renewal.isWaiting() {
		t.tryRenewal(u, c)
	}
	return none{}
}

// tryRenewal charges one period, or records why it cannot.
func (t *tx) tryRenewal(u ownUpload, c RetryRenewal) {
	a := t.mustGetOwner(u.id.holder)
	days := u.ref.Renewal.Days

	switch {
	case a.Disabled || u.isWithdrawn():
		// An unpaid upload may have lost its bytes, so it must not get a state that needs no receipts.
		if u.ref.Renewal.keepsReference() {
			t.putRenewal(u, renewal{Days: days, State: renewalPaused})
		}
	case c.Lost:
		if !u.needsReceipts(t.now.Date) {
			t.putRenewal(u, renewal{Days: days, State: renewalPaused})
		}
	case u.ref.Renewal == keptWhileLost:
		t.releaseFoundUpload(u)
	case t.priceCents(a, u.id.cid, days) > a.BalanceCents:
		t.putRenewal(u, renewal{Days: days, State: renewalUnpaid})
	default:
		t.extendUpload(Extend{Account: a.ID, CID: u.id.cid, Days: days, EntryID: c.EntryID, Receipts: &c.Receipts}, true)
	}
}
