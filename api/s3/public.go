package s3

import (
	"encoding/xml"
	"net/http"
	"slices"
	"strings"

	"ringbin/api/web"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// IsS3Request reports whether a request should be routed to the S3 API. That is so if it has an AWS signature, looks
// like an unsigned request from an S3 client, or is addressed to the API's domain. `domain` is "" if there is none.
func IsS3Request(r *http.Request, domain string) bool {
	_, at := objects.BucketFromHost(r.Host, domain)
	return at || IsSigned(r) || isUnsignedS3Request(r)
}

// forVisitors lists the operations besides downloads that a bucket can allow without a signature.
var forVisitors = []string{"ListObjects", "HeadBucket", "GetBucketLocation", "GetObjectAttributes"}

// attributes is the subresource of GetObjectAttributes.
const attributes = "attributes"

// visitOperation carries out one of [forVisitors], and returns `refusal` for any other operation.
func (c *call) visitOperation(refusal error) error {
	op, err := c.findOperation()
	if err != nil || !slices.Contains(forVisitors, op.name) {
		return refusal
	}
	c.op = op
	return op.do(c)
}

// serveAnonymous answers a request without a signature. Such requests can only read.
func (c *call) serveAnonymous() error {
	if err := c.rateLimitAnonymous(); err != nil {
		return err
	}
	if err := c.checkConfinement(); err != nil {
		return err
	}
	unsigned := authError(storage.KindForbidden, codeUnsigned, "Without a signature, only objects of public buckets can be read")
	if c.bucket != "" && c.key == "" && (!c.ownHost || c.query.Has("list-type")) {
		return c.visitOperation(unsigned)
	}
	if c.r.Method != get && c.r.Method != head || c.bucket == "" {
		return unsigned
	}
	for name := range c.query { // unknown parameters pass: a page's scripts may use them
		if name != attributes && slices.ContainsFunc(table, func(op operation) bool { return name != "" && op.level == object && op.subresource == name }) {
			return unsigned
		}
		if strings.HasPrefix(name, "response-") { // else a link could have a text file served as HTML
			return invalidArgumentError(name, "can only be used in a signed URL")
		}
	}
	if c.query.Has("versionId") && !meta.IsVersionID(c.query.Get("versionId")) {
		return unsigned
	}
	if err := c.parseClientKeys(); err != nil {
		return err
	}
	if c.query.Has(attributes) {
		return c.visitOperation(unsigned)
	}
	c.key = withIndex(c.key)
	if err := c.getObject(); err != nil {
		return c.redirectToFolder(err)
	}
	web.RecordOf(c.r).Path = "/" + c.bucket // never log the object's key, which may be confidential
	return nil
}

// withIndex returns the key that an anonymous request reads: for a folder, that of its index page.
func withIndex(key string) string {
	if key == "" || strings.HasSuffix(key, "/") {
		return key + objects.IndexName
	}
	return key
}

// ObjectAt returns the object version that a GET request reads, whether or not it exists. Its key is "" if the request
// names a bucket or the service. `domain` is that of the API, or "".
func ObjectAt(r *http.Request, domain string) objects.Name {
	bucket, key, ownHost := splitAddress(r, domain)
	query := r.URL.Query()
	if !IsSigned(r) && (key != "" || ownHost && !query.Has("list-type")) {
		key = withIndex(key)
	}
	return objects.Name{Bucket: bucket, Key: key, Version: query.Get("versionId")}
}

// redirectToFolder redirects an anonymous request for a missing key, such as /2026, to /2026/ if that folder has an
// index page. Otherwise it returns err.
func (c *call) redirectToFolder(err error) error {
	if storage.CodeOf(err) != errcode.NoSuchKey || strings.HasSuffix(c.key, "/"+objects.IndexName) {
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

// cannedACLs maps the values of x-amz-acl to the access that they give to an object. An ACL never gives more than
// it names: this server has no group of authenticated users, and write access has no meaning for an object.
var cannedACLs = map[string]meta.ObjectAccess{
	aclOwner:             meta.AccessAsBucket,
	aclPrivate:           meta.AccessPrivate,
	"authenticated-read": meta.AccessPrivate,
	"aws-exec-read":      meta.AccessPrivate,
	"bucket-owner-read":  meta.AccessPrivate,
	aclPublic:            meta.AccessPublic,
	"public-read-write":  meta.AccessPublic,
}

// checkACL refuses a canned ACL that this server can't apply to the request's bucket or object.
func (c *call) checkACL() error {
	acl := c.r.Header.Get("X-Amz-Acl")
	if (acl == "authenticated-read" || acl == "public-read-write") && c.blocksPublicACLs() {
		return codedError(errcode.PublicBlocked)
	}
	if _, ofObjects := cannedACLs[acl]; acl == "" || acl == aclOwner || acl == aclPrivate || acl == aclPublic || ofObjects && c.key != "" {
		return nil
	}
	return codedError(codeACL)
}

// blocksPublicACLs reports whether a partial public access block refuses all ACLs that Amazon counts as public. It only
// chooses the response: Apply refuses those that make something public here, under a complete block too.
func (c *call) blocksPublicACLs() bool {
	b, err := c.s.Objects.BucketFor(c.r.Context(), c.caller, access.Inspect, c.bucket)
	return err == nil && b.Block.IsPartial() && b.Block.Has(meta.BlockPublicACLs)
}

// parseCannedACL returns true if x-amz-acl grants public access, false if it denies it, and nil otherwise.
func parseCannedACL(h http.Header) *bool {
	if acl := cannedACLs[h.Get("X-Amz-Acl")]; acl != meta.AccessAsBucket {
		return new(acl == meta.AccessPublic)
	}
	return nil
}

// putACL makes a bucket, or a version of an object, public or private.
func (c *call) putACL() error {
	public, err := c.parseACL()
	if err != nil {
		return err
	}
	if public && c.caller.KeepsUploadsPrivate() { // MinIO gives the same response, which s3cmd ignores
		return notImplementedError("public ACLs with a key from MinIO", "Use a bucket policy, as with 'mc anonymous set download', or another key")
	}
	if c.key != "" {
		return c.putObjectACL(public)
	}
	if err := c.s.Objects.SetPublic(c.r.Context(), c.caller, c.bucket, public); err != nil {
		return err
	}
	return c.respondEmpty(http.StatusOK)
}

// putObjectACL sets the ACL of an object. After a copy, s3cmd sends the document that it has read from the source. If
// that changes nothing, the right to upload is enough.
func (c *call) putObjectACL(public bool) error {
	condition, err := parsePrecondition(c.r.Header)
	if err != nil {
		return err
	}

	if isDocument := parseCannedACL(c.r.Header) == nil; isDocument {
		version, isRepeat, err := c.s.Objects.RepeatACL(c.r.Context(), c.caller, c.objectName(), public, condition)
		if err != nil {
			return err
		}
		if isRepeat {
			c.setVersionHeader(version)
			return c.respondEmpty(http.StatusOK)
		}
	}

	acl := meta.AccessPrivate
	if public {
		acl = meta.AccessPublic
	}
	return c.updateProperties(objects.Change{Access: &acl})
}

// isOwner reports whether an ACL may name an account as the owner: the caller, or the one that GET ?acl names.
func (c *call) isOwner(account string) bool {
	if account == c.caller.Account {
		return true
	}
	bucketOwner, err := c.s.Objects.Owner(c.r.Context(), c.caller, c.bucket)
	return err == nil && account == bucketOwner
}

// parseACL parses a request to change an ACL, and reports whether it asks for public read access. The ACL may
// be in the header x-amz-acl, or in an XML body of the form that GET ?acl returns.
func (c *call) parseACL() (public bool, err error) {
	if public := parseCannedACL(c.r.Header); public != nil {
		return *public, c.readXML(nil, true)
	}
	var in struct {
		XMLName xml.Name `xml:"AccessControlPolicy"`
		Owner   owner    // ignored: an ACL can't change the owner
		Grants  []struct {
			ID         string `xml:"Grantee>ID"`
			URI        string `xml:"Grantee>URI"`
			Name       string `xml:"Grantee>DisplayName"`
			Email      string `xml:"Grantee>EmailAddress"`
			Type       string `xml:"Grantee>Type"` // some clients repeat the attribute xsi:type as an element
			Permission string
		} `xml:"AccessControlList>Grant"`
	}
	if err := c.readXML(&in, true); err != nil {
		return false, err
	}
	own := false
	for _, g := range in.Grants {
		switch {
		case g.Permission == "FULL_CONTROL" && c.isOwner(g.ID):
			own = true
		case g.URI == everybody && g.Permission == "READ":
			public = true
		default:
			return false, codedError(codeACL)
		}
	}
	if !own {
		return false, codedError(codeACL)
	}
	return public, nil
}
