package s3

import (
	"encoding/xml"
	"net/http"
	"slices"
	"strings"

	"ringbin/api/web"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// The S3 API can have its own domain (--s3-domain), separate from the host of the web pages. Objects are then at
//
//	BUCKET.DOMAIN/KEY or DOMAIN/BUCKET/KEY
//
// Requests to that domain need a signature, unless they read public data. At BUCKET.DOMAIN each bucket is a
// separate browser origin, so HTML pages in it work as on any web server. At all other hosts, objects are
// sandboxed, so that browsers run no scripts in them.

// Has reports whether a request should be routed to the S3 API. That is so if it has an AWS signature, looks like an
// unsigned request from an S3 client, or is addressed to the API's domain. `domain` is "" if there is none.
func Has(r *http.Request, domain string) bool {
	_, at := objects.BucketAt(r.Host, domain)
	return at || Signed(r) || lacksSignature(r)
}

// visitBucket lists the bucket operations that a policy can allow without a signature.
var visitBucket = []string{"ListObjects", "HeadBucket", "GetBucketLocation"}

// visit answers a request without a signature. Such requests can only read.
func (c *call) visit() error {
	rate, err := c.s.Limits.AdmitAddr(web.ClientAddr(c.r, c.s.Config().TrustedProxies))
	web.SetRate(c.w.Header(), rate)
	if err != nil {
		return err
	}
	unsigned := refuse(storage.KindForbidden, codeUnsigned, "Without a signature, only objects of public buckets can be read")
	if _, public := objects.BucketAt(c.r.Host, c.s.Config().S3Domain); !public {
		return unsigned
	}
	if c.bucket != "" && c.key == "" && (!c.ownHost || c.query.Has("list-type")) {
		op, err := c.findOperation()
		if err != nil || !slices.Contains(visitBucket, op.name) {
			return unsigned
		}
		return op.do(c)
	}
	if c.r.Method != get && c.r.Method != head || c.bucket == "" {
		return unsigned
	}
	for name := range c.query { // unknown parameters pass: a page's scripts may use them
		if name == partNumber || name == "versionId" || slices.ContainsFunc(table, func(op operation) bool { return name != "" && op.level == object && op.subresource == name }) {
			return unsigned
		}
		if strings.HasPrefix(name, "response-") { // else a link could have a text file served as HTML
			return invalid(name, "can only be used in a signed URL")
		}
	}
	if c.key == "" || strings.HasSuffix(c.key, "/") {
		c.key += objects.IndexName
	}
	if err := c.getObject(); err != nil {
		return c.redirectToFolder(err)
	}
	web.RecordOf(c.r).Path = "/" + c.bucket // never log the object's key, which may be confidential
	return nil
}

// redirectToFolder redirects an anonymous request for a missing key, such as /2026, to /2026/ if that folder has an
// index page. Otherwise it returns err.
func (c *call) redirectToFolder(err error) error {
	if storage.CodeOf(err) != "no_such_key" || strings.HasSuffix(c.key, "/"+objects.IndexName) {
		return err
	}
	if _, none := c.s.Objects.Object(c.r.Context(), c.caller, objects.Name{Bucket: c.bucket, Key: c.key + "/" + objects.IndexName}); none != nil {
		return err
	}
	path := c.r.URL.EscapedPath()
	to := "./" + path[strings.LastIndexByte(path, '/')+1:] + "/" // relative: //host/ would lead to another site
	if c.r.URL.RawQuery != "" {
		to += "?" + c.r.URL.RawQuery
	}
	c.w.Header().Set("Location", to)
	return c.respondEmpty(http.StatusFound)
}

// publicACL returns true if x-amz-acl is public-read, false if it is private, and nil otherwise.
func publicACL(h http.Header) *bool {
	switch h.Get("X-Amz-Acl") {
	case aclPublic:
		return new(true)
	case aclPrivate:
		return new(false)
	}
	return nil
}

// putACL makes a bucket, or a version of an object, public or private.
func (c *call) putACL() error {
	public, err := c.parseACL()
	if err != nil {
		return err
	}
	if c.key != "" {
		access := meta.AccessPrivate
		if public {
			access = meta.AccessPublic
		}
		return c.update(objects.Change{Access: &access})
	}
	if err := c.s.Objects.SetPublic(c.r.Context(), c.caller, c.bucket, public); err != nil {
		return err
	}
	return c.respondEmpty(http.StatusOK)
}

// parseACL parses a request to change an ACL, and reports whether it asks for public read access. The ACL may
// be in the header x-amz-acl, or in an XML body of the form that GET ?acl returns.
func (c *call) parseACL() (public bool, err error) {
	if public := publicACL(c.r.Header); public != nil {
		return *public, c.readXML(nil, true)
	}
	var in struct {
		XMLName xml.Name `xml:"AccessControlPolicy"`
		Grants  []struct {
			ID         string `xml:"Grantee>ID"`
			URI        string `xml:"Grantee>URI"`
			Permission string
		} `xml:"AccessControlList>Grant"`
	}
	if err := c.readXML(&in, true); err != nil {
		return false, err
	}
	own := false
	for _, g := range in.Grants {
		switch {
		case g.ID == c.caller.Account && g.Permission == "FULL_CONTROL":
			own = true
		case g.URI == everybody && g.Permission == "READ" && c.s.Config().S3Domain != "":
			public = true
		default:
			return false, refused(codeACL)
		}
	}
	if !own {
		return false, refused(codeACL)
	}
	return public, nil
}
