package meta

import "ringbin/storage/table"

// keptQuota is the operator's quota of a deleted bucket. It applies again if the account creates a bucket of that name,
// because any key that may write to a bucket may also delete and create it.
type keptQuota struct {
	Account     string `cbor:"1,keyasint"`
	Bucket      string `cbor:"2,keyasint"`
	Bytes       int64  `cbor:"3,keyasint"`
	LimitsItems bool   `cbor:"4,keyasint,omitempty"`
}

func (q keptQuota) id() string { return q.Account + "\x00" + q.Bucket }

var keptQuotas = declareTable(records[keptQuota]{
	Table: table.Table[keptQuota]{
		Name: "quota of a deleted bucket", Letter: tableKeptQuotas, ID: keptQuota.id,
		Key:  func(id string) []byte { return key(tableKeptQuotas).str(id) },
		Rows: func(keptQuota) []table.Row { return nil },
	},
	extraCheck: func(c *check, q keptQuota) { c.checkOwnerExists(q.Account, "the quota of bucket "+q.Bucket) },
})

func (t *tx) keepOperatorQuota(b Bucket) {
	if b.QuotaByOperator && t.level() >= Level6 {
		keptQuotas.put(t, keptQuota{b.Account, b.Name, b.QuotaBytes, b.QuotaLimitsItems})
	}
}

func (t *tx) restoreOperatorQuota(b *Bucket) {
	if q, found := keptQuotas.Get(t, keptQuota{Account: b.Account, Bucket: b.Name}.id()); found {
		b.QuotaBytes, b.QuotaByOperator, b.QuotaLimitsItems = q.Bytes, true, q.LimitsItems
		keptQuotas.remove(t, q.id())
	}
}

func (s *purgeStep) removeKeptQuotas() (done bool) {
	return s.removeIndexed(tableKeptQuotas, 0, func(bucket string) {
		keptQuotas.remove(s.tx, keptQuota{Account: s.job.Account, Bucket: bucket}.id())
	})
}
