package meta

import (
	"slices"
)

// Before [Level4], anonymous clients could read only through the S3 domain. On a node without a domain, a public
// ACL or policy had no effect for them, and the dashboard showed the bucket as private. Such a permission must not
// take effect merely because the node was upgraded. So each public permission that is granted from Level4 on
// carries the flag AnyHost, and a node without a domain ignores those that lack it. The buckets, objects and policies that
// 1.0.0 and earlier made public lack it.

// WithoutDomain returns b without the public permissions that need an S3 domain.
func (b Bucket) WithoutDomain() Bucket {
	b.Public = b.Public && b.AnyHost
	if slices.ContainsFunc(b.Grants, Grant.NeedsDomain) {
		b.Grants = slices.DeleteFunc(slices.Clone(b.Grants), Grant.NeedsDomain)
	}
	return b
}

// WithoutDomain returns s without a public ACL that needs an S3 domain.
func (s ObjectProperties) WithoutDomain() ObjectProperties {
	if s.Access == AccessPublic && !s.AnyHost {
		s.Access = AccessAsBucket
	}
	return s
}

// NeedsDomain reports whether g is a public grant that is in effect only on nodes with an S3 domain.
func (g Grant) NeedsDomain() bool { return g.Account == "" && !g.AnyHost }
