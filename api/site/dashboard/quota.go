package dashboard

import (
	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/storage/meta"
)

// freeSpace is what is left of the quota that a bucket would reach first.
type freeSpace struct {
	Free, Quota int64 // in bytes; Quota is 0 if none applies
	OfBucket    bool  // the quota is the bucket's, and not the account's
}

func (d *Dashboard) bucketFreeSpace(v *forms.Visit, b meta.Bucket) (least freeSpace, err error) {
	a, err := d.s.Accounts.Account(v.R.Context(), v.Caller)
	if err != nil {
		return least, err
	}
	least = freeSpace{max(0, b.QuotaBytes-b.UsedBytes()), b.QuotaBytes, true}
	if b.Account != a.ID { // its objects count toward the owner's quota
		return least, nil
	}
	for _, q := range d.s.Settings().Quotas(a) {
		if free := max(0, q.Bytes-q.UsedBytes); least.Quota == 0 || free < least.Free {
			least = freeSpace{free, q.Bytes, false}
		}
	}
	return least, nil
}

// QuotaText returns the bucket's exact quota as the form accepts it, or "" if it has none.
func (b bucket) QuotaText() string { return site.FormatQuota(b.QuotaBytes) }

func (d *Dashboard) setBucketQuota(v *forms.Visit) error {
	b, err := d.s.Objects.Bucket(v.R.Context(), v.Caller, v.Params.ByName("name"))
	if err != nil {
		return err
	}
	edits := v.Edits()
	if !edits.Has("quota", "The quota", site.FormatQuota(b.QuotaBytes)) {
		return v.Unchanged("The quota was not changed")
	}
	size, err := v.QuotaField()
	if err != nil {
		return err
	}
	if err := edits.Err(); err != nil && !b.QuotaByOperator { // the service refuses that, with a better message
		return err
	}

	after, err := d.s.Objects.SetQuota(v.R.Context(), v.Caller, b.Name, size)
	switch {
	case err != nil:
		return err
	case after.QuotaBytes == b.QuotaBytes:
		return v.Unchanged("The quota was not changed")
	case after.QuotaBytes == 0:
		return v.Done("Removed the quota of " + b.Name)
	}
	return v.Done("Set the quota of " + b.Name + " to " + site.FormatSize(after.QuotaBytes))
}
