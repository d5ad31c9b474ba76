package s3

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringbin/api/web"
	"ringbin/node"
	"ringbin/node/audit"
	"ringbin/node/service/accounts"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/audited"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Name is the name of this API in logs and metrics.
const Name = "s3"

// Region is the S3 region that this server reports. Signatures are accepted whatever region they name.
const Region = "ringbin"

// Services are the node that the S3 API serves, and what the API needs from the router above it.
type Services struct {
	*node.Service

	// ChargeToAccount counts a request against the concurrency limit of `account`, instead of the limit of its client's
	// IP address. It returns the request with the account in its context.
	ChargeToAccount func(r *http.Request, account string) (*http.Request, error)
	// IsSiteSegment reports whether a name is the first path segment of one of the site's own routes. It may be nil.
	IsSiteSegment func(name string) bool
}

// Dialect answers S3's requests on one node.
type Dialect struct {
	s   Services
	now func() time.Time
}

// New returns the handler of S3's requests on a node.
func New(s Services) *Dialect { return &Dialect{s: s, now: time.Now} }

// call is one request.
type call struct {
	s           Services
	w           http.ResponseWriter
	r           *http.Request
	query       url.Values
	bucket, key string    // "": none
	ownHost     bool      // the host is BUCKET.DOMAIN, which serves only this bucket
	prefix      string    // that a proxy has stripped from the signed path
	op          operation // zero for forms, and for objects that are read without a signature
	sign        *signature
	caller      accounts.Caller // anonymous for requests without a signature

	form       *http.Request // the request of a form upload, whose fields have replaced the headers in r
	protection objects.Protection
	sourceKey  *objects.ClientKey // of the object that is copied
}

// ServeHTTP answers a request for which IsS3Request returned true.
func (d *Dialect) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	rec := web.RecordOf(r)
	rec.Dialect, rec.Render = Name, d.WriteError
	if r.ContentLength == 0 && r.Header.Get("Expect") != "" {
		// net/http sends 100 Continue only when a body is first read, which never happens for an empty body.
		// Send it here, or boto3 and the AWS command line would misread the next response on the connection.
		w.WriteHeader(http.StatusContinue)
	}
	setRequestID(w.Header())
	if r.Header["Authorization"] != nil { // an object's own Cache-Control may invite a shared cache to store it
		w.Header().Add("Vary", "Authorization")
	}
	c := &call{s: d.s, w: w, r: r, caller: accounts.Caller{Facts: web.Facts(r, d.s.Service)}}
	c.bucket, c.key, c.ownHost = splitAddress(r, d.s.Config().S3Domain)
	defer c.recordTarget()
	var err error
	if r.Method == http.MethodOptions {
		rec.Route = "Preflight"
		err = c.servePreflight()
	} else {
		c.w = &pageWriter{ResponseWriter: w, s: d.s, r: r, bucket: c.bucket}
		err = d.serve(c, rec)
	}
	if err != nil {
		rec.Err = err
		c.setRefusalHeader(err)
		d.WriteError(c.w, r, err)
	}
}

// splitAddress returns the bucket and the key that a request names. ownHost is true if its host is BUCKET.DOMAIN.
func splitAddress(r *http.Request, domain string) (bucket, key string, ownHost bool) {
	path := strings.TrimPrefix(r.URL.Path, "/")
	if bucket, _ = objects.BucketFromHost(r.Host, domain); bucket != "" {
		return bucket, path, true
	}
	bucket, key, _ = strings.Cut(path, "/")
	return bucket, key, false
}

// serve checks the signature of a request, then the limits and permissions of its key, and carries it out.
func (d *Dialect) serve(c *call, rec *web.Record) (err error) {
	r := c.r
	if c.query, err = url.ParseQuery(r.URL.RawQuery); err != nil {
		return invalidArgumentError("query", "must be percent-encoded")
	}
	if c.bucket == "" && isSignedForSTS(r) {
		rec.Route = "STS"
		return c.serveSTS(d.now())
	}
	if err := c.rejectMinIOExtensions(); err != nil {
		rec.Route = "Unsupported"
		return c.countFailedAuth(err)
	}
	if !IsSigned(r) && c.isFormUpload() {
		rec.Route = "PostObject"
		return c.postObject(d.now())
	}
	if !IsSigned(r) {
		rec.Route = "PublicObject"
		return c.serveAnonymous()
	}
	op, unknown := c.findOperation()
	rec.Route = op.name
	if err := c.authenticate(r.Context(), d.now()); err != nil {
		return c.countFailedAuth(err)
	}
	if err := c.checkRateLimits(); err != nil {
		return err
	}
	if unknown != nil {
		return unknown
	}
	if err := c.checkHeaders(op.name); err != nil {
		return err
	}
	if err := c.checkVersionID(op); err != nil {
		return err
	}
	return c.runOperation(op)
}

// runOperation carries out an operation, within the permission and the body limit that it declares.
func (c *call) runOperation(op operation) error {
	c.op = op
	q := access.To(op.needs.actions, c.bucket, c.key).OfVersion(c.query.Get("versionId"))
	if err := c.s.Objects.Admit(c.r.Context(), c.caller, op.needs.on, q); err != nil {
		return err
	}
	return op.do(c)
}

// authenticate finds the key that signed a request, and verifies the signature.
func (c *call) authenticate(ctx context.Context, now time.Time) error {
	sign, err := parseSignature(c.r, c.query)
	if err == nil {
		err = c.checkSignatureVersion(sign)
	}
	if err != nil {
		return err
	}
	return c.verify(ctx, sign, now)
}

// sessionToken is the header, parameter or form field with the token of temporary credentials.
const sessionToken = "X-Amz-Security-Token" //nolint:gosec // a name

// findSigner returns the caller and the secret of the credentials that a request names.
func (c *call) findSigner(ctx context.Context, id, token string) (accounts.Caller, string, error) {
	caller, secret, err := c.s.Accounts.Signer(ctx, id, token)
	caller.Facts = c.caller.Facts
	return caller, secret, err
}

// verify is authenticate for a parsed signature.
func (c *call) verify(ctx context.Context, sign *signature, now time.Time) error {
	caller, secret, err := c.findSigner(ctx, sign.keyID, cmp.Or(c.r.Header.Get(sessionToken), c.query.Get(sessionToken), c.query.Get("x-amz-security-token")))
	if err != nil {
		return err
	}
	if c.ownHost {
		sign.hostBucket = c.bucket
	}
	if err := sign.verify(c.r, c.query, secret, now); err != nil && !c.isSignedWithPrefix(sign, caller, secret, now) {
		return err
	}
	c.sign, c.caller = sign, caller
	if sign.presigned || !sign.v2 && strings.Contains(strings.ToLower(c.r.URL.RawQuery), "x-amz-") { // only then is the query signed
		c.r = c.r.WithContext(ctx) // a copy, so that the middleware's request stays unchanged
		c.r.Header = mergeQueryHeaders(c.r.Header, c.query)
	}
	return nil
}

// isSignedWithPrefix reports whether a signature covers the path with the prefix of the site's base URL, which the proxy
// has stripped. If the signer can use a bucket that is named like the prefix, the signature may be meant for that.
func (c *call) isSignedWithPrefix(sign *signature, signer accounts.Caller, secret string, now time.Time) bool {
	base, err := url.Parse(strings.TrimRight(c.s.Config().PasteBaseURL, "/"))
	if err != nil || base.Path == "" || c.ownHost {
		return false
	}
	sent := c.r.Clone(c.r.Context())
	sent.URL.Path, sent.URL.RawPath = base.Path+c.r.URL.Path, base.EscapedPath()+c.r.URL.EscapedPath()
	if sign.verify(sent, c.query, secret, now) != nil {
		return false
	}
	c.prefix = base.EscapedPath()
	first, _, _ := strings.Cut(base.Path[1:], "/")
	_, err = c.s.Objects.Owner(c.r.Context(), signer, first)
	return err != nil && (storage.KindOf(err) == storage.KindNotFound || storage.KindOf(err) == storage.KindForbidden)
}

// setRefusalHeader names the action and the layer of a refusal, also in responses without a body.
func (c *call) setRefusalHeader(err error) {
	if d := access.DecisionOf(err); d.Layer != 0 {
		action := cmp.Or(d.Actions.Name(d.Version), c.op.needs.actions.Name(d.Version), access.PutObject.Name(false)) // a form has no operation
		c.w.Header().Set("X-Ringbin-Refused", action+"; layer="+strconv.Quote(d.Layer.String()))
	}
}

// recordSigner names the key in the request's log line, once its signature is verified.
func (c *call) recordSigner() {
	who := audit.Identity{Account: c.caller.Account, Key: c.caller.Key, Temporary: c.caller.TemporaryName()}
	switch {
	case c.sign.keyID == "": // a login of the dashboard, which is recorded already
		return
	case c.sign.presigned:
		who.Via = audit.ViaPresigned
	case !IsSigned(c.r):
		who.Via = audit.ViaForm
	}
	audit.From(c.r.Context()).Identify(who)
}

// recordTarget adds the bucket or object that a request names to the audit log, unless a service has recorded what
// happened to it. Without a known key the path may be anything, such as another API's link with its secret.
func (c *call) recordTarget() {
	trail := audit.From(c.r.Context())
	if !trail.WantsTargets() || trail.Identity().Key == "" || !isBucketName(c.bucket) {
		return
	}
	target := audited.Target{Kind: audited.Object, Name: audited.Name{Bucket: c.bucket, Key: c.key}}
	if c.key == "" {
		if !trail.HasTargets() {
			trail.Add(audited.Target{Kind: audited.Bucket, Name: target.Name})
		}
		return
	}
	if version := c.query.Get("versionId"); meta.IsVersionID(version) {
		target.Version = version
	}
	if from, err := parseCopySource(c.r.Header); err == nil {
		target.Source = audited.Name{Bucket: from.Bucket, Key: from.Key, Version: from.Version}
	}
	trail.Add(target)
}

// checkRateLimits counts an authenticated request against the limits of its key and of its account.
func (c *call) checkRateLimits() error {
	c.recordSigner()
	if isBucketName(c.bucket) {
		web.RecordOf(c.r).Path = "/" + c.bucket // never log the object's key, which may be confidential
	}
	err := c.s.Limits.AdmitCaller(c.r.Context(), c.caller)
	if err != nil {
		return err
	}
	c.r, err = c.s.ChargeToAccount(c.r, c.caller.Account)
	return err
}

// rateLimitAnonymous counts a request without a signature against the rate limit of its client's address.
func (c *call) rateLimitAnonymous() error {
	return c.s.Limits.AdmitAddr(c.r.Context(), web.ClientAddr(c.r, c.s.Config().TrustedProxies))
}

// checkExpectedOwner refuses a request whose X-Amz-*Expected-Bucket-Owner headers do not match the buckets' actual
// owners. If the caller has no access to a bucket, it assumes that the caller is the owner; the operation then fails
// later.
func (c *call) checkExpectedOwner() error {
	const ofSource = "X-Amz-Source-Expected-Bucket-Owner"
	for _, name := range []string{"X-Amz-Expected-Bucket-Owner", ofSource} {
		expected, bucket := c.r.Header.Get(name), c.bucket
		if expected == "" {
			continue
		}
		if name == ofSource {
			source, _ := parseCopySource(c.r.Header)
			bucket = source.Bucket
		}
		owner, err := c.s.Objects.Owner(c.r.Context(), c.caller, bucket)
		if err != nil {
			owner = c.caller.Account
		}
		if owner != expected {
			return &storage.Error{Op: "s3.checkExpectedOwner", Kind: storage.KindForbidden, Code: errcode.AccessDenied, Text: strings.ToLower(name) + " names another account than that of the bucket"}
		}
	}
	return nil
}

// countFailedAuth counts a request without a valid signature against the rate limit of its address. It
// returns err, or KindRateLimited if that limit is reached.
func (c *call) countFailedAuth(err error) error {
	if !slices.Contains([]storage.Kind{storage.KindInvalid, storage.KindForbidden, storage.KindUnauthenticated}, storage.KindOf(err)) {
		return err
	}
	if limited := c.rateLimitAnonymous(); limited != nil {
		return limited
	}
	return err
}

// isBucketName reports whether s has a valid length for a bucket name, and only characters that are allowed in one.
func isBucketName(s string) bool {
	return len(s) >= 3 && len(s) <= 63 && strings.Trim(s, "abcdefghijklmnopqrstuvwxyz0123456789.-") == ""
}

// setRequestID copies the request's id to the header in which clients of S3 look for it.
func setRequestID(h http.Header) { h["X-Amz-Request-Id"] = h["X-Request-Id"] }
