package meta

import (
	"slices"

	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
)

// Ownership is a bucket's object ownership control. The bucket's owner always owns all objects, so a value under which
// an uploader would own them is allowed only while no other account can upload.
type Ownership uint8

// The values of Ownership. All except OwnershipUnset need Level5.
const (
	OwnershipUnset     Ownership = iota
	OwnershipEnforced            // BucketOwnerEnforced: ACLs have no effect, and public ones are refused
	OwnershipPreferred           // BucketOwnerPreferred
	OwnershipWriter              // ObjectWriter
)

var ownershipNames = []string{"", "BucketOwnerEnforced", "BucketOwnerPreferred", "ObjectWriter"}

// String returns S3's name for the value, or "" for OwnershipUnset.
func (o Ownership) String() string { return ownershipNames[o] }

// ParseOwnership is the inverse of [Ownership.String].
func ParseOwnership(name string) (o Ownership, ok bool) {
	i := slices.Index(ownershipNames, name)
	return Ownership(max(i, 0)), i >= 0
}

// checkOwnership refuses a command after which the bucket's ownership control would be untrue.
func (b Bucket) checkOwnership() {
	refuseInvalidIf(b.Ownership > OwnershipWriter, "ownership", "0 to 3")
	refuseIf(b.Ownership == OwnershipEnforced && b.Public, storage.KindInvalid, errcode.PublicBucketACL)
	refuseIf(b.hasForeignOwners(), storage.KindInvalid, errcode.ForeignWriters)
}

// hasForeignOwners reports whether the ownership control would let a member or a guest own objects.
func (b Bucket) hasForeignOwners() bool {
	othersWrite := b.letsOthers(access.PutObject) || slices.ContainsFunc(b.Members, func(m Member) bool { return m.Role == Writer })
	return (b.Ownership == OwnershipPreferred || b.Ownership == OwnershipWriter) && othersWrite
}

// admitForeignWriters is [Bucket.checkOwnership] for a command that shares the bucket. The control of a new bucket
// was ignored below Level5, so it must not make a policy fail that was accepted then. Later logs contain such policies.
func (b *Bucket) admitForeignWriters() {
	if b.InitialOwnership && b.hasForeignOwners() {
		b.Ownership, b.InitialOwnership = OwnershipUnset, false
	}
	b.checkOwnership()
}
