package meta

import "ringbin/storage"

// From Level8 on, an owner who tries to extend lost content pays nothing, and the upload is kept in case a copy returns.
// It then has a paused renewal. If the owner has chosen none, that has a period of 0 days, which is never charged.

// foundAgainMillis is the least time that such an upload has left when a copy returns. It is longer than the notice
// that the owner gets of an expiry.
const foundAgainMillis = monthDays * dayMillis

// keptWhileLost is the renewal of an upload that has none of its owner's choice, and is kept because it is lost.
var keptWhileLost = renewal{State: renewalPaused}

// KeepLostUpload keeps an upload without charge until a copy of its content returns. The proposer has found none.
// Applying it returns nothing.
type KeepLostUpload struct {
	Account string      `cbor:"1,keyasint"`
	CID     storage.CID `cbor:"2,keyasint"`
}

func (t *tx) keepLostUpload(h Header, c KeepLostUpload) none {
	requireOwnAccount(h, c.Account)
	t.requireLiveAccount(c.Account)
	u, found := findOwnUpload(t, c.Account, c.CID)
	refuseMissingIf(!found || u.isWithdrawn() || u.needsReceipts(t.now.Date))

	if !u.ref.Renewal.keepsReference() {
		t.putRenewal(u, renewal{Days: u.ref.Renewal.Days, State: renewalPaused})
	}
	return none{}
}

// releaseFoundUpload ends the state keptWhileLost, and leaves the owner time to repeat the extension.
func (t *tx) releaseFoundUpload(u ownUpload) {
	next := u.ref
	next.Renewal = renewal{}
	next.Expires = max(next.Expires, t.nowInWholeSeconds()+foundAgainMillis)
	t.putRef(&u.blob, u.id, next, &u.ref)
	t.putBlob(u.id.cid, u.blob)
}
