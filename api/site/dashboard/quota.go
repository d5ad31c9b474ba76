package dashboard

import (
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/storage"
	"ringbin/storage/meta"
	"ringbin/storage/quantity"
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
	for _, q := range d.s.Settings().Rooms(a) {
		if free := max(0, q.Bytes-q.UsedBytes); least.Quota == 0 || free < least.Free {
			least = freeSpace{free, q.Bytes, false}
		}
	}
	return least, nil
}

// QuotaText returns the bucket's exact quota as the form accepts it, or "" if it has none.
func (b bucket) QuotaText() string { return site.FormatQuota(b.QuotaBytes) }

// setBucketQuota saves the field "quota". The field "was" is the quota that the page showed.
func (d *Dashboard) setBucketQuota(v *forms.Visit) error {
	const op = "dashboard.setBucketQuota"
	var size int64
	if text := strings.TrimSpace(v.Field("quota")); text != "" {
		var err error
		if size, err = quantity.ParseSize(text); err != nil || size < 0 || size > 0 && strings.Trim(text, "0123456789") == "" {
			return invalidFormError("“Quota” must be a size with a unit, such as 500MiB or 1.5TB, or empty for no quota", err)
		}
	}
	b, err := d.s.Objects.Bucket(v.R.Context(), v.Caller, v.Params.ByName("name"))
	if err != nil {
		return err
	}
	if v.Field("was") != site.FormatQuota(b.QuotaBytes) && !b.QuotaByOperator {
		now := "removed"
		if b.QuotaBytes != 0 {
			now = "set to " + site.FormatSize(b.QuotaBytes)
		}
		return &storage.Error{Op: op, Kind: storage.KindConflict, Text: "The quota was " + now + " after you opened the page. To replace it with your value, save again"}
	}
	_, err = d.s.Objects.SetQuota(v.R.Context(), v.Caller, b.Name, size)
	return err
}
