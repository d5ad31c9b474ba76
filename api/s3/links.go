package s3

import (
	"net/http"

	"ringbin/node/audit"
	"ringbin/node/service/accounts"
)

// Opens reports whether any holder of the URL of r can read its object: because the object is public, or because the
// URL has a valid signature of a key that may read it. r is a GET request that no client sent, so Opens counts it
// against no limit and adds nothing to the audit log.
func (d *Dialect) Opens(r *http.Request) bool {
	ctx, _ := audit.WithTrail(r.Context(), false)
	domain := d.s.Config().S3Domain
	c := &call{s: d.s, r: r, query: r.URL.Query()}
	c.bucket, c.key, c.ownHost = splitAddress(r, domain)
	var reader accounts.Caller
	if IsSigned(r) && c.authenticate(ctx, d.now()) == nil {
		reader = c.caller
	}
	reader.Facts.Any = true
	_, err := d.s.Objects.Object(ctx, reader, ObjectAt(r, domain))
	return err == nil
}
