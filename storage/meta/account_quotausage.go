package meta

// Quota is a quota of an account, and how much of it is used.
type Quota struct {
	Setting          string // quota_bytes or free_quota_bytes; "": the account's own quota
	FreeOnly         bool   // content that is paid for does not count
	Bytes, UsedBytes int64
	Items, UsedItems int64
}

// Quotas returns each quota that limits an account, and how much of it is used.
func (s Settings) Quotas(a Account) []Quota {
	var all []Quota
	for i, q := range s.quotas(a, true) {
		r := Quota{FreeOnly: i > 0, Bytes: q.bytes, UsedBytes: q.used.Bytes, Items: q.maxReferences(), UsedItems: q.used.References}
		if a.QuotaBytes == 0 {
			r.Setting = q.reason + "_bytes"
		}
		if q.bytes != 0 {
			all = append(all, r)
		}
	}
	return all
}
