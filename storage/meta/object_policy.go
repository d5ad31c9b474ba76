package meta

import (
	"slices"

	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// The parsed statements of a policy are in the record of its bucket or key, so that one read gives a decision all that it
// needs, from one point in the log.

// Temporary describes the temporary credentials of a command, which act for the key in its [Actor].
type Temporary struct {
	KeyIndex uint64        `cbor:"1,keyasint,omitempty"` // see [Key].Index. A later key can have the same id
	Policy   access.Policy `cbor:"2,keyasint,omitempty"` // nil: all rights of the key
}

// ScopePolicy returns the policy that allows what the scopes of an S3 key allow in all buckets.
func ScopePolicy(scopes ...string) access.Policy {
	actions := Key{Scopes: scopes}.ObjectRights().statements()[0].Actions
	return access.Policy{{Number: 1, Accounts: []string{access.Everybody}, Actions: actions, Versions: actions, Resources: []string{"*"}}}
}

// ForPolicies returns the mode as conditions test it.
func (m EncryptionMode) ForPolicies() access.Encryption {
	switch m {
	case WithClusterKey:
		return access.ClusterKey
	case WithClientKey:
		return access.ClientKey
	case Unencrypted:
	}
	return access.Plain
}

// HasPolicy reports whether the bucket has a policy.
func (b Bucket) HasPolicy() bool { return len(b.Grants)+len(b.Policy) > 0 }

// HasPublicPolicy reports whether the policy allows anonymous clients something, unless public access is blocked.
func (b Bucket) HasPublicPolicy() bool {
	return slices.ContainsFunc(b.Grants, Grant.isPublic) || slices.ContainsFunc(b.Policy, access.Statement.IsPublic)
}

// letsOthers reports whether the policy allows another account than the owner one of the actions.
func (b Bucket) letsOthers(actions access.Actions) bool {
	return b.lets(func(account string) bool { return account != b.Account }, actions)
}

// LetsUpload reports whether the policy allows an account to upload under any name, and under any conditions.
func (b Bucket) LetsUpload(account string) bool {
	return b.lets(func(named string) bool { return named == account }, access.PutObject)
}

func (b Bucket) lets(fits func(account string) bool, actions access.Actions) bool {
	inGrant := func(g Grant) bool {
		r := g.statement()
		return fits(g.Account) && (r.Actions|r.Versions)&actions != 0
	}
	return slices.ContainsFunc(b.Grants, inGrant) || slices.ContainsFunc(b.Policy, func(s access.Statement) bool {
		return !s.Deny && slices.ContainsFunc(s.Accounts, fits) && (s.Actions|s.Versions)&actions != 0
	})
}

// checkBucketPolicy is [tx.checkGrants] for statements.
func (t *tx) checkBucketPolicy(b Bucket, p access.Policy) {
	refuseInvalidIf(p.CheckLimits(access.PolicyBytesMax) != nil, "policy", "within the limits")
	for _, s := range p {
		refuseIf(s.IsPublic() && b.Block.Has(BlockPublicPolicy), storage.KindForbidden, errcode.PublicBlocked)
		for _, account := range s.Accounts {
			if _, ok := t.getAccount(account); !ok && account != access.Everybody {
				table.AbortOnError(storage.Invalid("", errcode.InvalidGrants, "Principal", "there is no account "+account))
			}
		}
	}
}

// DecideProperties returns a refusal if a policy forbids the ACL, lock or tags in p for the upload q. Tags need no Allow.
func (c Client) DecideProperties(b *Bucket, q access.Request, p ObjectProperties) access.Decision {
	n := needs(nil).and(p.Access == AccessPublic, access.PutACL).and(p.Lock.Mode != LockNone, access.PutRetention).
		and(p.Lock.Hold, access.PutLegalHold).and(len(p.Tags) > 0, access.PutTagging)
	for _, actions := range n {
		if d := c.Decide(b, q.For(actions)); d.Denied || d.RefusedByPolicy() && actions != access.PutTagging {
			return d
		}
	}
	return access.Decision{Allowed: true}
}

// DecideErasure has Denied set if a Deny keeps the client from deleting any version in a bucket. It must not have that
// version deleted by a lifecycle rule or by another account either. The owner in person may, who can remove the Deny anyway.
func (c Client) DecideErasure(b Bucket) access.Decision { return c.decideErasureBelow(b, "") }

func (c Client) decideErasureBelow(b Bucket, prefix string) access.Decision {
	if c.InPerson {
		b.Policy = nil
	}
	return c.Decide(&b, access.Request{Actions: access.DeleteObject, Bucket: b.Name, Name: prefix, Version: true, Extent: access.SomeObject})
}

// requireMayExpire refuses a command after which the lifecycle rules of b would erase what a Deny protects from its client.
// The rules in `inEffect` were erasing the same before the command. Below Level7, any Deny in the bucket blocks every rule.
func (t *tx) requireMayExpire(h Header, b Bucket, inEffect []ExpiryRule) {
	if t.level() < Level7 {
		requireNotDenied(t.client(h).DecideErasure(b))
		return
	}

	d := t.client(h).Deleting(b)
	for _, r := range b.Rules {
		if r.expires() && !slices.ContainsFunc(inEffect, r.Equal) {
			requireNotDenied(d.client.decideErasureBelow(d.bucket, r.Prefix))
		}
	}
}
