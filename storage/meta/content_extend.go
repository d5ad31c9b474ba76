package meta

import (
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// ownUpload is an account's upload of one CID, which may have expired.
type ownUpload struct {
	id     refID
	ref    refRecord
	blob   blobRecord
	lapsed bool // ref comes from a lapsedUpload
}

func findOwnUpload(r table.Reader, account string, cid storage.CID) (u ownUpload, found bool) {
	u.id = uploadRef(cid, account)
	u.blob, _ = readBlobRecord(r, cid)
	u.ref, found = u.blob.findReference(r, u.id)
	if found {
		return u, true
	}

	l, found := lapsedUploads.Get(r, lapsedID(account, cid))
	u.ref, u.lapsed = l.Ref, found
	return u, found
}

// hasExpired reports whether the upload is no longer served at the date `now`.
func (u ownUpload) hasExpired(now int64) bool { return u.lapsed || !u.ref.isServedAt(now) }

// isWithdrawn reports whether the content is taken down, or nodes were allowed to erase it.
func (u ownUpload) isWithdrawn() bool {
	isKept := u.blob.References > 0 || u.blob.Unreferenced != 0
	return u.blob.Blocked || !isKept
}

// needsReceipts reports whether the cluster may have stopped maintaining the upload's replicas.
func (u ownUpload) needsReceipts(now int64) bool {
	return u.hasExpired(now) && !u.ref.Renewal.keepsReference()
}

// quotaError returns an error if the account has no room to restore a lapsed upload. Deleted content does not count:
// restoring adds no bytes to the disks, and making room could erase the account's other lapsed uploads.
func (u ownUpload) quotaError(c *cached, a Account, cost int64) *storage.Error {
	if !u.lapsed {
		return nil
	}
	return c.settings.quotaExceededError(c.level, a.withoutDeleted(), storedBytes(u.id.cid), 1, cost == 0)
}

func (c Extend) requiredLevel() Level {
	if c.CostMax != nil || c.IfExpires != 0 || c.Receipts != nil {
		return Level7
	}
	return LevelReleased
}

func (c Extend) receipts() []storage.Receipt {
	if c.Receipts == nil {
		return nil
	}
	return *c.Receipts
}

// CheckConditions returns KindConflict unless the upload's expiry and the cost are what the command accepts.
func (c Extend) CheckConditions(expires, cost int64) error {
	if c.IfExpires != 0 && c.IfExpires != expires {
		return refusalError(storage.KindConflict, errcode.ExpiryChanged, nil)
	}
	return CheckCostLimit(cost, c.CostMax)
}

// CheckCostLimit returns KindConflict (max_cost_exceeded) if a cost is above a client's limit, where nil is no limit.
func CheckCostLimit(cost int64, limit *int64) error {
	if limit != nil && cost > *limit {
		return refusalError(storage.KindConflict, errcode.MaxCostExceeded, map[string]any{"cost_cents": cost, "max_cost_cents": *limit})
	}
	return nil
}

// Extend postpones the expiry of an account's upload by Days, and charges for them. From Level7 on, the upload may
// have expired, and the days then begin now. Applying it returns an [ExtendResult].
type Extend struct {
	Account string      `cbor:"1,keyasint"`
	CID     storage.CID `cbor:"2,keyasint"`
	Days    int         `cbor:"3,keyasint"`
	EntryID string      `cbor:"4,keyasint"`

	// The fields below are set from Level7 on.

	CostMax   *int64 `cbor:"5,keyasint,omitempty"` // most cents that it may cost
	IfExpires int64  `cbor:"6,keyasint,omitempty"` // the expiry that the upload must have
	// Receipts are needed only if the upload has expired. The pointer keeps this released type comparable.
	Receipts *[]storage.Receipt `cbor:"7,keyasint,omitempty"`
}

// ExtendResult is the result of Extend.
type ExtendResult struct {
	CID          storage.CID `cbor:"1,keyasint"`
	CostCents    int64       `cbor:"2,keyasint"`
	BalanceCents int64       `cbor:"3,keyasint"`
	Expires      int64       `cbor:"4,keyasint"`
	Days         int         `cbor:"5,keyasint"`
}

func (t *tx) extend(h Header, c Extend) ExtendResult {
	requireOwnAccount(h, c.Account)
	return t.extendUpload(c, false)
}

// extendUpload adds days to an upload, and charges for them.
func (t *tx) extendUpload(c Extend, isRenewal bool) ExtendResult {
	u, found := findOwnUpload(t, c.Account, c.CID)
	refuseMissingIf(!found || u.isWithdrawn())
	refuseMissingIf(u.hasExpired(t.now.Date) && t.level() < Level7)

	next := u.ref.extendedByDays(t.nowInWholeSeconds(), c.Days)
	isTooFar := c.Days > daysAheadMax || next.Expires > t.now.Date+daysAheadMax*dayMillis
	refuseInvalidIf(c.Days < 1 || isTooFar, "days", "an expiry is at most 36500 days ahead")

	a := t.requireLiveAccount(c.Account)
	cost := t.priceCents(a, c.CID, c.Days)
	table.AbortOnError(c.CheckConditions(u.ref.Expires, cost))
	requireAffordable(a, cost)
	if refused := u.quotaError(t.cache, a, cost); refused != nil {
		table.AbortOnError(refused)
	}

	// Receipts come last, because the proposer collects them only after this refusal, and may have to copy the content.
	if u.needsReceipts(t.now.Date) {
		u.blob, _ = t.requireContentAllowed(c.CID, c.receipts())
	}

	if u.lapsed {
		lapsedUploads.Delete(t, lapsedID(c.Account, c.CID))
	}
	entry := Entry{ID: c.EntryID, Kind: kindExtension, AmountCents: cost, CID: &c.CID, Days: int64(c.Days)}
	entry.Renewal = isRenewal && t.level() >= Level8
	t.addReference(&a, u.id, u.blob, true, refOrNil(!u.lapsed, u.ref), next, entry)
	return ExtendResult{CID: c.CID, CostCents: cost, BalanceCents: a.BalanceCents, Expires: next.Expires, Days: c.Days}
}
