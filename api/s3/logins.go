package s3

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"ringbin/api/web/fields"
	"ringbin/node/service/accounts"
	"ringbin/node/service/objects"
)

// This file lets the web dashboard upload files. It sends ordinary S3 requests, but authenticates them with a
// login session instead of a signature. Callers must check that the requests are not cross-site.

// uploading lists the S3 operations that a user of the web dashboard may call without a signature.
var uploading = []string{"PutObject", "CreateMultipartUpload", "UploadPart", "CompleteMultipartUpload", "AbortMultipartUpload"}

// ServeDashboardUpload runs an S3 upload operation for a user who is logged in to the web dashboard. The id that makes
// retries idempotent comes in the query parameter "call". The dashboard can't use the usual header,
// amz-sdk-invocation-id, because requests with that header are routed to the S3 API, which demands a signature.
func (d *Dialect) ServeDashboardUpload(w http.ResponseWriter, r *http.Request, caller accounts.Caller, bucket, key string) error {
	c := d.newCallForUser(w, r, caller, bucket, key)
	defer c.recordTarget()
	return withMessage(c.serveDashboardUpload())
}

func (c *call) serveDashboardUpload() error {
	op, err := c.findOperation()
	if err != nil {
		return err
	}
	if !slices.Contains(uploading, op.name) {
		return unsupportedError(op.name + " with a login")
	}
	if err := c.checkRateLimits(); err != nil {
		return err
	}
	if err := c.checkHeaders(op.name); err != nil {
		return err
	}
	if id := c.query.Get("call"); id != "" {
		c.r = c.r.Clone(c.r.Context())
		c.r.Header.Set("Amz-Sdk-Invocation-Id", id)
	}
	if op.name == "CreateMultipartUpload" { // refuse an unavailable name now, not after the last part
		to, err := c.parseWriteHeaders()
		if err == nil {
			err = c.s.Objects.Check(c.r.Context(), c.caller, to, -1)
		}
		if err != nil {
			return err
		}
		c.r = c.r.Clone(c.r.Context())
		c.r.Header.Del("If-None-Match") // the completion has its own, and the user may decide to replace the object until then
	}
	return c.runOperation(op)
}

// StoreFile stores a file from an HTML form as an object. Unless `replace` is true, it fails if the object exists.
func (d *Dialect) StoreFile(r *http.Request, caller accounts.Caller, bucket, key string, file *fields.Field, replace bool) error {
	c := d.newCallForUser(nil, r.Clone(r.Context()), caller, bucket, key)
	c.r.Header = http.Header{"Content-Type": {file.ContentType}}
	if !replace {
		c.r.Header.Set("If-None-Match", "*")
	}
	c.r.ContentLength, c.r.Body = -1, io.NopCloser(file.Value)
	_, err := c.storeFormFile(0)
	return withMessage(err)
}

func (d *Dialect) newCallForUser(w http.ResponseWriter, r *http.Request, caller accounts.Caller, bucket, key string) *call {
	return &call{s: d.s, w: w, r: r, query: r.URL.Query(), bucket: bucket, key: key, caller: caller, sign: &signature{payload: unsignedPayload}}
}

// PresignURL returns a presigned URL with which anybody can read an object for the duration `life`, at most a
// week. `base` is the URL of the site. The URL ends with the caller's key.
func (d *Dialect) PresignURL(ctx context.Context, c accounts.Caller, base string, at objects.Name, life time.Duration) (string, error) {
	signer, err := d.s.Accounts.LinkCredentials(ctx, c, life)
	if err != nil {
		return "", err
	}
	site, err := url.Parse(base)
	if err != nil {
		return "", err
	}
	now := d.now().UTC()
	s := &signature{date: now.Format(stampFormat), scope: now.Format("20060102") + "/" + Region + "/s3/aws4_request", headers: []string{"host"}, payload: unsignedPayload}
	q := url.Values{
		"X-Amz-Algorithm": {algorithm}, "X-Amz-Credential": {signer.ID + "/" + s.scope}, "X-Amz-Date": {s.date}, "X-Amz-SignedHeaders": {"host"},
		"X-Amz-Expires": {strconv.Itoa(int(life / time.Second))},
	}
	if signer.Token != "" {
		q.Set(sessionToken, signer.Token)
	}
	path := "/" + at.Bucket + "/" + at.Key
	request, _ := joinLineVariants(s.canonicalLines(&http.Request{Method: get, Host: site.Host, URL: &url.URL{Path: path}}, q, isBlank), 0)
	s.deriveSigningKey(signer.Secret)
	q.Set("X-Amz-Signature", s.sign(s.stringToSign(request)))
	return base + uriEncode(path, "/") + "?" + q.Encode(), nil
}
