package meta

import "ringbin/storage/table"

// warnOfRevivedRenewals reports the accounts whose renewals have ended in the later state. It does not revoke them,
// because that would let the uploads expire that the restore is meant to bring back.
func (a *amendment) warnOfRevivedRenewals() {
	const form = `renewal is on again for %d of its uploads, although it ended later: ask the owner to check "ringbin ls --by-expiry"`
	revived := accountTallies{}
	count := func(id refID) {
		if u, _ := findOwnUpload(a, id.holder, id.cid); u.ref.Renewal == keptWhileLost {
			return
		}
		if later, _ := findOwnUpload(a.later, id.holder, id.cid); later.ref.Renewal.Days == 0 {
			revived.add(id.holder, form, id.cid.String(), tallyPart{amount: 1})
		}
	}
	table.Scan(a, renewalsPrefix(renewalScheduled), func(k, _ []byte) bool {
		count(splitExpiryKey(k[1:]))
		return true
	})
	table.Scan(a, key(tableRenewalsWaiting), func(k, _ []byte) bool {
		id, _ := splitWaitingRenewalKey(k, a.cache.settings)
		count(id)
		return true
	})

	a.warnOfTallies(revived)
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
