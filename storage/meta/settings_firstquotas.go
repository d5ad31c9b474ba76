package meta

import (
	"cmp"

	"ringbin/storage/table"
)

const (
	// quotaHeadroom is the factor by which content can grow before a quota that the upgrade sets refuses writes.
	quotaHeadroom = 2
	// accountsMeasuredMax bounds the work of [tx.largestFreeUsage].
	accountsMeasuredMax = 100_000
)

// lacksQuotas reports whether a cluster has none of the quotas of Level2, and its operator has not accepted that.
// The first release founded such clusters.
func (s Settings) lacksQuotas() bool {
	return s.FreeQuotaBytes == 0 && s.AnonymousDailyBytes == 0 && !s.UnlimitedOK
}

// migrateQuotas gives a cluster without quotas the limits of a new one. It keeps those that the operator has set, and
// leaves room above what is already stored, so that the upgrade neither refuses writes nor erases deleted content early.
func (t *tx) migrateQuotas(volumeBytes *int64) {
	s := t.cache.settings
	isForming := t.cache.ring == nil // the leader stores the first settings next
	if volumeBytes == nil || isForming || !s.lacksQuotas() {
		return
	}

	usual := settingsWithQuotas(*volumeBytes)
	anonymousQuota := max(usual.AnonymousQuotaBytes, quotaHeadroom*s.unpaidUsage(readAnonymousAccount(t)))
	p := SettingsPatch{
		AnonymousQuotaBytes: new(cmp.Or(s.AnonymousQuotaBytes, anonymousQuota)),
		AnonymousDailyBytes: &usual.AnonymousDailyBytes,
		ConcurrentKey:       new(cmp.Or(s.ConcurrentKey, usual.ConcurrentKey)),
		ConcurrentIP:        new(cmp.Or(s.ConcurrentIP, usual.ConcurrentIP)),
	}
	if s.QuotaBytes == 0 {
		p.FreeQuotaBytes = new(max(usual.FreeQuotaBytes, quotaHeadroom*t.largestFreeUsage()))
	}
	t.setSettings(Header{}, SetSettings{Patch: p})
}

// largestFreeUsage returns the most that an account without a quota of its own stores without paying.
func (t *tx) largestFreeUsage() (largest int64) {
	measured := 0
	table.Scan(t, key(tableAccounts), func(k, v []byte) bool {
		if a := table.Decode[Account](k, v); a.QuotaBytes == 0 {
			largest = max(largest, t.cache.settings.unpaidUsage(a))
		}
		measured++
		return measured < accountsMeasuredMax
	})
	return largest
}

// unpaidUsage returns the smallest quota that holds an account's unpaid content, whether live or deleted.
func (s Settings) unpaidUsage(a Account) int64 {
	quotas := s.quotas(a, true)
	used := quotas[len(quotas)-1].used
	return max(used.Bytes, used.DeletedBytes, used.References*referenceBytes, used.Deleted*referenceBytes)
}
