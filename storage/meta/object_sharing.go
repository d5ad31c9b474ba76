package meta

import (
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// The account that owns a bucket may do everything in it. Four mechanisms control what others may do:
//
//   - Its members; see [Member].
//   - The bucket policy. Its parsed grants are in the bucket's record, and its text is a [BucketText].
//   - ACLs. Everybody may read a public object, or the objects of a public bucket.
//   - The public access block. It refuses or suspends public rights; see [BlockFlags].
//
// [Client.Decide] evaluates them.

// Grant is one permission of a bucket policy: it allows Account the Actions on objects whose names begin
// with Prefix. To list objects, a client needs a grant that covers the prefix in its request.
type Grant struct {
	Account string  `cbor:"1,keyasint,omitempty"` // empty: everybody, with or without a key
	Actions Actions `cbor:"2,keyasint"`
	Prefix  string  `cbor:"3,keyasint,omitempty"`
	Exact   bool    `cbor:"4,keyasint,omitempty"` // only Prefix itself
	Pattern bool    `cbor:"5,keyasint,omitempty"` // Prefix has the wildcards * or ?, and must match the whole name
	AnyHost bool    `cbor:"6,keyasint,omitempty"` // see [Bucket.WithoutDomain]
}

// PublicBlock is a bucket's public access block: it can suspend the rights that are granted to everybody.
type PublicBlock uint8

const (
	// BlockUnset means that the owner never configured a public access block. It behaves like BlockNothing.
	BlockUnset PublicBlock = iota
	// BlockNothing turns the public access block off: public policies and ACLs take effect.
	BlockNothing
	// BlockPublic suspends all public rights and refuses new ones.
	BlockPublic
	// blockPartial is added to the [BlockFlags] of a block that has only some of them. From Level5 on.
	blockPartial PublicBlock = 1 << 4
)

// BlockFlags is a set of the four settings of a public access block.
type BlockFlags uint8

// The settings of a public access block, named as in S3.
const (
	BlockPublicACLs       BlockFlags = 1 << iota // refuse new public ACLs
	IgnorePublicACLs                             // suspend public ACLs
	BlockPublicPolicy                            // refuse a new policy with public grants
	RestrictPublicBuckets                        // suspend a policy with public grants

	allBlockFlags = BlockPublicACLs | IgnorePublicACLs | BlockPublicPolicy | RestrictPublicBuckets
)

// NewPublicBlock returns the block that has exactly these flags.
func NewPublicBlock(flags BlockFlags) PublicBlock {
	if flags == 0 {
		return BlockNothing
	}
	if flags == allBlockFlags {
		return BlockPublic
	}
	return blockPartial | PublicBlock(flags)
}

// IsPartial reports whether some flags are set, but not all.
func (p PublicBlock) IsPartial() bool { return p&blockPartial != 0 }

// Has reports whether one of the flags is set.
func (p PublicBlock) Has(flags BlockFlags) bool {
	return p == BlockPublic || p.IsPartial() && BlockFlags(p)&flags != 0
}

// Limits of a bucket's grants. The bucket's record is rewritten with every write of an object, so it must stay small.
const (
	GrantsMax     = 100
	GrantsTextMax = 4096 // bytes of all accounts and prefixes

	GrantsWildcardMax = access.WildcardMax
)

// Allows reports whether an account may perform one of the actions in `actions` on the named object. `account` is empty
// for a client without an API key. For a listing, `name` is the requested prefix.
func (b Bucket) Allows(account string, actions Actions, name string) bool {
	current, versions := actions.translate(grantMeanings)
	c, q := clientOfAccount(account), access.To(current|access.Own, b.Name, name)
	return c.Decide(&b, q).Allowed || c.Decide(&b, q.For(versions).OfVersion(VersionNull)).Allowed
}

// IsPublic reports whether the ACL of an object, or else that of the bucket, lets everybody read
// the object.
func (b Bucket) IsPublic(o Object) bool {
	return b.Ownership != OwnershipEnforced && (o.Properties.Access == AccessPublic || o.Properties.Access == AccessAsBucket && b.Public)
}

// Shows reports whether an account may read an object. `account` is empty for a client without a
// key. `version` is the version id that the client asks for, or empty.
func (b Bucket) Shows(account string, o Object, version string) bool {
	return clientOfAccount(account).DecideRead(&b, o, access.To(access.GetObject, b.Name, o.Key).OfVersion(version)).Allowed
}

// CheckProperties returns KindForbidden if the client may not give an object the ACL or lock in s. Only the bucket's owner
// may lock an object or make it public (access_denied). Nobody may make it public while the bucket's public access
// block has BlockPublicACLs (public_blocked), or while ACLs are disabled (KindInvalid, acls_disabled).
func (b Bucket) CheckProperties(a Actor, s ObjectProperties) error {
	switch {
	case (s.Access == AccessPublic || s.Lock != (ObjectLock{})) && !clientOfActor(a).Decide(&b, access.To(access.Own, b.Name, "")).Allowed:
		return setRefusalOp(opCheckProperties, refusalError(storage.KindForbidden, errcode.AccessDenied, nil))
	case s.Access == AccessPublic && b.Ownership == OwnershipEnforced:
		return setRefusalOp(opCheckProperties, refusalError(storage.KindInvalid, errcode.ACLsDisabled, nil))
	case s.Access == AccessPublic && b.Block.Has(BlockPublicACLs):
		return setRefusalOp(opCheckProperties, refusalError(storage.KindForbidden, errcode.PublicBlocked, nil))
	}
	return nil
}

// checkGrants refuses the command if a bucket policy is too large, names an unknown account, or grants public
// access while that is blocked.
func (t *tx) checkGrants(b Bucket, grants []Grant) {
	for _, g := range grants {
		refuseIf(g.isPublic() && b.Block.Has(BlockPublicPolicy), storage.KindForbidden, errcode.PublicBlocked)
		if _, ok := t.getAccount(g.Account); !ok && g.Account != "" {
			table.AbortOnError(storage.Invalid("", errcode.InvalidGrants, "Principal", "there is no account "+g.Account))
		}
	}
	table.AbortOnError(CheckGrantLimits(grants))
}

// CheckGrantLimits returns KindInvalid (invalid_grants) if the grants exceed the limits of one bucket.
func CheckGrantLimits(grants []Grant) error {
	text, wildcards := 0, 0
	for _, g := range grants {
		text += len(g.Account) + len(g.Prefix)
		if g.Pattern {
			wildcards += access.WildcardBytes(g.Prefix)
		}
	}
	switch {
	case len(grants) > GrantsMax || text > GrantsTextMax:
		return storage.Invalid("", errcode.InvalidGrants, "Statement", "at most 100 rights, with 4096 bytes of accounts and prefixes")
	case wildcards > GrantsWildcardMax:
		return storage.Invalid("", errcode.InvalidGrants, "Resource", "at most 256 bytes in all patterns that have a ? after a *")
	}
	return nil
}
