package meta

import (
	"slices"

	"ringbin/storage/table"
)

// renewedUploads returns the uploads whose owner has chosen a renewal.
func renewedUploads(r table.Reader, s Settings) (all []refID) {
	table.Scan(r, renewalsPrefix(renewalScheduled), func(k, _ []byte) bool {
		all = append(all, splitExpiryKey(k[1:]))
		return true
	})
	table.Scan(r, key(tableRenewalsWaiting), func(k, _ []byte) bool {
		id, _ := splitWaitingRenewalKey(k, s)
		if u, _ := findOwnUpload(r, id.holder, id.cid); u.ref.Renewal.Days != 0 {
			all = append(all, id)
		}
		return true
	})
	return all
}

// keepRenewals revokes the renewals that were revoked later. A deleted upload returns with its renewal,
// because it might otherwise expire immediately.
func (a *amendment) keepRenewals() {
	const form = `renewal is on again for %d of its uploads, which were deleted later: ask the owner to check "ringbin ls --by-expiry"`
	returning := accountTallies{}
	for _, id := range renewedUploads(a, a.cache.settings) {
		u, _ := findOwnUpload(a, id.holder, id.cid)
		if a.hasRenewedSuccessor(u) {
			continue
		}
		if paidUntil, revoked := a.restrictions.unrenewed[u.id]; revoked {
			a.revokeRenewal(u, paidUntil)
			a.changedItem("upload", id.cid.String(), id.holder, "no longer renewed for account "+id.holder)
		} else if _, exists := findOwnUpload(a.later, id.holder, id.cid); !exists {
			returning.add(id.holder, form, id.cid.String(), 1)
		}
	}
	a.warnOfTallies(returning)
}

// hasRenewedSuccessor reports whether one of an upload's filenames has other, renewed content in the later state. The
// renewal has then moved with the name, and the owner has not revoked it.
func (a *amendment) hasRenewedSuccessor(u ownUpload) bool {
	if u.ref.Filenames == 0 {
		return false
	}
	return slices.ContainsFunc(filenamesIn(a, u.ref.Filenames, displacedFilenamesMax), func(name string) bool {
		later, found := table.Get[filenameRecord](a.later, filenameKey(u.id.holder, name))
		if !found || later.CID == u.id.cid {
			return false
		}
		successor, _ := findOwnUpload(a.later, u.id.holder, later.CID)
		return successor.ref.Renewal.Days != 0
	})
}

// revokeRenewal leaves an upload the time that later renewals have bought, on which its owner relies.
func (a *amendment) revokeRenewal(u ownUpload, paidUntil int64) {
	if !u.ref.Renewal.keepsReference() { // its bytes may be gone
		a.putRenewal(u, renewal{})
		return
	}

	next := u.ref
	next.Renewal = renewal{}
	next.Expires = max(next.Expires, paidUntil)
	a.putRef(&u.blob, u.id, next, &u.ref)
	a.putBlob(u.id.cid, u.blob)
}

// servePausedUploads makes the uploads of an account readable that have expired while their renewal was paused.
func (a *amendment) servePausedUploads(account string) {
	var waiting []refID
	table.Scan(a, key(tableRenewalsWaiting).str(account), func(k, _ []byte) bool {
		id, _ := splitWaitingRenewalKey(k, a.cache.settings)
		waiting = append(waiting, id)
		return true
	})

	for _, id := range waiting {
		if u, _ := findOwnUpload(a, account, id.cid); u.ref.Renewal.State == renewalPaused && u.ref.Renewal != keptWhileLost {
			a.putRenewal(u, scheduledRenewal(u.ref.Renewal.Days))
		}
	}
}
