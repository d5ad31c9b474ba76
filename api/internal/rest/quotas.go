package rest

import (
	"ringbin/api/web"
	"ringbin/storage/meta"
)

// QuotaJSON is one quota of an account.
type QuotaJSON struct {
	Setting   *string `json:"setting"` // null: the account has a quota of its own
	FreeOnly  bool    `json:"free_only"`
	Bytes     int64   `json:"bytes"`
	UsedBytes int64   `json:"used_bytes"`
	Items     int64   `json:"items"`
	UsedItems int64   `json:"used_items"`
}

// RenderQuotas returns an account's quotas. The result is never nil.
func RenderQuotas(all []meta.Quota) []QuotaJSON {
	quotas := make([]QuotaJSON, len(all))
	for i, q := range all {
		quotas[i] = QuotaJSON{web.OrNull(q.Setting), q.FreeOnly, q.Bytes, q.UsedBytes, q.Items, q.UsedItems}
	}
	return quotas
}
