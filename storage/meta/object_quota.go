package meta

import (
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// SetBucketQuota sets or removes the quota of a bucket. A command without an actor is the operator's, and the owner
// cannot change a quota that it sets. Applying it returns the [Bucket].
type SetBucketQuota struct {
	Name  string `cbor:"1,keyasint"`
	Bytes int64  `cbor:"2,keyasint,omitempty"` // 0: no quota
}

func (t *tx) setBucketQuota(h Header, c SetBucketQuota) Bucket {
	refuseInvalidIf(c.Bytes < 0, "quota_bytes", "0 or more")
	b := t.requireManagedBucket(h, c.Name, access.PutExtension)
	operator := t.client(h).System
	refuseIf(b.QuotaByOperator && !operator, storage.KindConflict, errcode.OperatorQuota)
	b.QuotaBytes, b.QuotaByOperator = c.Bytes, operator && c.Bytes != 0
	b.QuotaLimitsItems = c.Bytes != 0 && !b.isExemptAt(t.level())
	t.putBucket(b)
	return b
}

// UsedBytes returns what counts toward the bucket's quota: the full sizes of its objects, of their old versions and
// of the parts of unfinished uploads.
func (b Bucket) UsedBytes() int64 { return b.Bytes + b.OldBytes + b.PartBytes }

// quotaExceededError returns an error if `size` bytes that replace `freed` bytes would exceed the bucket's quota. A
// write that does not enlarge the bucket is always allowed, also after the quota was lowered below the usage.
func (b Bucket) quotaExceededError(size, freed int64) *storage.Error {
	if size <= freed {
		return nil
	}
	return quota{reason: "bucket_quota", bytes: b.QuotaBytes, used: Usage{Bytes: b.UsedBytes() - freed}}.checkBytes(size)
}

// requireWithinQuota refuses the command if [Bucket.quotaExceededError] does.
func (b Bucket) requireWithinQuota(size, freed int64) {
	if refused := b.quotaExceededError(size, freed); refused != nil {
		table.AbortOnError(refused)
	}
}

// requireRoomForItems refuses the command if more items would exceed the bucket's quota.
func (t *tx) requireRoomForItems(b Bucket, more int64) {
	limitsItems := b.QuotaLimitsItems || t.level() >= Level8
	if !limitsItems || more <= 0 {
		return
	}

	used := Usage{References: b.Objects + b.Versions + b.Uploads + b.ExtraItems}
	if refused := (quota{reason: "bucket_quota", bytes: b.QuotaBytes, used: used}).check(0, more); refused != nil {
		table.AbortOnError(refused)
	}
}

// itemsOf returns how many items a version counts as, or 0 for nil.
func itemsOf(o *Object) int64 {
	switch {
	case o == nil:
		return 0
	case o.Marker:
		return max(o.References, 1)
	}
	return 1 + o.References
}

// countExtraItems changes b.ExtraItems. Versions from before Level6 were never added, so the count stops at 0.
func (t *tx) countExtraItems(b *Bucket, n int64) {
	if t.level() >= Level6 {
		b.ExtraItems = max(b.ExtraItems+n, 0)
	}
}

// addUploadItems adds items to an unfinished upload and to its bucket, within the quota. The caller writes both.
func (t *tx) addUploadItems(b *Bucket, u *Upload, n int64) {
	if t.level() >= Level6 {
		t.requireRoomForItems(*b, n)
		u.ExtraItems += n
		b.ExtraItems += n
	}
}

// sizeOf returns the size of a version, or 0 for nil.
func sizeOf(o *Object) int64 {
	if o == nil {
		return 0
	}
	return o.Size
}

// countPartBytes adds the change in size of an unfinished upload to the upload and to its bucket, which it writes. The
// caller writes the upload. Parts from before Level5 were never added, so the count stops at 0 when they are removed.
func (t *tx) countPartBytes(b Bucket, u *Upload, growth int64) {
	if t.level() < Level5 {
		return
	}
	growth = max(growth, -u.PartBytes)
	u.PartBytes += growth
	b.PartBytes += growth
	t.putBucket(b)
}

// uncountUpload subtracts an upload that is no longer unfinished from the bucket's counters.
func (b *Bucket) uncountUpload(u Upload) {
	b.Uploads--
	b.PartBytes -= u.PartBytes
	b.ExtraItems = max(b.ExtraItems-u.ExtraItems, 0)
}
