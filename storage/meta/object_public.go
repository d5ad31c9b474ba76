package meta

import (
	"slices"

	"ringbin/storage/access"
)

// HasPublicAccess reports whether the bucket's ACL or policy allows anonymous clients anything. Single objects can be
// public in any bucket without a public access block.
func (b Bucket) HasPublicAccess() bool {
	return b.Public && !b.Block.Has(IgnorePublicACLs) || b.HasPublicPolicy() && !b.Block.Has(RestrictPublicBuckets)
}

// IsWhollyPublic reports whether the bucket's ACL or a grant lets anonymous clients read objects of any name. An object's
// own ACL, or a Deny, can still exempt it.
func (b Bucket) IsWhollyPublic() bool {
	byACL := b.Public && !b.Block.Has(IgnorePublicACLs)
	byPolicy := slices.ContainsFunc(b.Grants, Grant.publishesAll) && !b.Block.Has(RestrictPublicBuckets)
	return byACL || byPolicy
}

func (g Grant) isPublic() bool { return g.Account == "" }

func (g Grant) publishesAll() bool {
	coversAllNames := g.Prefix == "" && !g.Exact && !g.Pattern
	return g.isPublic() && g.Actions&ActionGet != 0 && coversAllNames
}

// ACL returns only the ACL of s, for a renamed or restored object.
func (s ObjectProperties) ACL() ObjectProperties {
	return ObjectProperties{Access: s.Access, AnyHost: s.AnyHost}
}

// requiredLevel returns the lowest feature level at which a bucket policy may contain g.
func (g Grant) requiredLevel() Level {
	if g.AnyHost || g.Pattern {
		return Level4
	}
	return LevelReleased
}

func (c SetBucketText) requiredLevel() Level {
	updates := func(g Grant) bool { return g.Actions&ActionUpdate != 0 }
	implies := func(s access.Statement) bool { return s.Implies }
	if slices.ContainsFunc(c.Grants, updates) || slices.ContainsFunc(c.Policy, implies) {
		return Level7
	}
	if len(c.Policy) > 0 || len(c.ImportRecord) > 0 {
		return Level6
	}
	if c.IfText != nil || c.Kind == TextImport {
		return Level5
	}
	level := LevelReleased
	for _, g := range c.Grants {
		level = max(level, g.requiredLevel())
	}
	return level
}

func (c UpdateObject) requiredLevel() Level {
	return max(anyHostLevel(c.AnyHost), c.Import.requiredLevel(), level5If(c.Match != ObjectMatch{}))
}

// anyHostLevel returns the feature level that a command needs for its flag AnyHost.
func anyHostLevel(anyHost bool) Level {
	if anyHost {
		return Level4
	}
	return LevelReleased
}
