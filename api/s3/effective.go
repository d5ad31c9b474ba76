package s3

import (
	"slices"

	"ringbin/api/web/policy"
	"ringbin/storage/meta"
)

// effectiveHeader, in a request for an ACL or a policy, asks to omit the public permissions that are stored but have no
// effect (see [meta.Bucket.WithoutDomain]). An export needs that, because setting them again would activate them. The
// response has the header too, with the value "reduced" if something was omitted, and "unchanged" otherwise.
const effectiveHeader = "X-Ringbin-Effective-Access"

// omitsDormant reports whether the response must omit public permissions, and sets effectiveHeader if the client sent
// it. `needsDomain` is true if the document has permissions that need an S3 domain.
func (c *call) omitsDormant(needsDomain bool) bool {
	if c.r.Header.Get(effectiveHeader) == "" {
		return false
	}
	if needsDomain && c.s.Config().S3Domain == "" {
		c.w.Header().Set(effectiveHeader, "reduced")
		return true
	}
	c.w.Header().Set(effectiveHeader, "unchanged")
	return false
}

// policyAsRequested returns the stored policy `text`. If the client sent effectiveHeader, it keeps only the statements
// that are fully in effect, and returns nil if there are none.
func (c *call) policyAsRequested(text []byte) ([]byte, error) {
	if len(text) == 0 || c.r.Header.Get(effectiveHeader) == "" {
		return text, nil
	}
	b, err := c.bucketSettings()
	if err != nil || !c.omitsDormant(slices.ContainsFunc(b.Grants, meta.Grant.NeedsDomain)) {
		return text, err
	}
	return policy.WithoutDormant(b, text)
}
