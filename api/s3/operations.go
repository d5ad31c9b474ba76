package s3

import (
	"cmp"
	"encoding/xml"
	"fmt"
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

// level is what a request's path addresses: the whole service, a bucket or an object.
type level uint8

const (
	service level = iota // "/"
	bucket               // "/BUCKET"
	object               // "/BUCKET/KEY"
)

// operation is one S3 operation, such as PutObject, named as in Amazon's documentation. The name also labels
// the route in the access log and in the metrics.
type operation struct {
	name        string
	method      string
	level       level
	subresource string // the parameter that selects it; "": none
	copies      bool   // it has x-amz-copy-source
	needs       permission
	body        bodyLimit
	do          func(*call) error
}

// permission is the action that an operation needs. If the operation parses a document, it is checked against the bucket
// before the body is read. For the others the scopes suffice here, because the object service checks the bucket before it
// does any work.
type permission struct {
	actions access.Actions
	on      objects.Resource
}

func may(a access.Actions) permission       { return permission{a, objects.OnKey} }
func mayChange(a access.Actions) permission { return permission{a, objects.OnObject} }
func mayManage(a access.Actions) permission { return permission{a, objects.OnBucket} }

var mayDeleteMany = permission{access.DeleteObject, objects.OnSomeObjects}

const (
	get  = http.MethodGet
	head = http.MethodHead
	post = http.MethodPost
	put  = http.MethodPut
	del  = http.MethodDelete
)

// operations returns all S3 operations that this server supports. A request with an unlisted subresource, a
// query parameter such as ?website, gets 501. It is never treated as a request for the bucket or object itself:
// DELETE /BUCKET?website must not delete the bucket.
func operations() []operation {
	return []operation{
		{name: "ListBuckets", method: get, level: service, needs: may(access.ListBuckets), body: noBody, do: (*call).listBuckets},

		{name: "CreateBucket", method: put, level: bucket, needs: may(access.CreateBucket), body: settingsBody, do: (*call).createBucket},
		{name: "HeadBucket", method: head, level: bucket, needs: may(access.HeadBucket), body: noBody, do: (*call).headBucket},
		{name: "DeleteBucket", method: del, level: bucket, needs: mayManage(access.DeleteBucket), body: noBody, do: (*call).deleteBucket},
		{name: "ListObjects", method: get, level: bucket, needs: may(access.ListObjects), body: noBody, do: (*call).listObjects},
		{name: "ListObjectVersions", method: get, level: bucket, subresource: "versions", needs: may(access.ListVersions), body: noBody, do: (*call).listVersions},
		{name: "ListMultipartUploads", method: get, level: bucket, subresource: "uploads", needs: may(access.ListUploads), body: noBody, do: (*call).listMultipartUploads},
		{name: "DeleteObjects", method: post, level: bucket, subresource: "delete", needs: mayDeleteMany, body: listBody, do: (*call).deleteObjects},
		{name: "PutBucketAcl", method: put, level: bucket, subresource: "acl", needs: mayManage(access.PutBucketACL), body: settingsBody, do: (*call).putACL},
		{name: "GetBucketAcl", method: get, level: bucket, subresource: "acl", needs: may(access.GetBucketACL), body: noBody, do: (*call).getACL},
		{name: "GetBucketLifecycleConfiguration", method: get, level: bucket, subresource: "lifecycle", needs: may(access.GetLifecycle), body: noBody, do: (*call).getLifecycle},
		{name: "PutBucketLifecycleConfiguration", method: put, level: bucket, subresource: "lifecycle", needs: mayManage(access.PutLifecycle), body: settingsBody, do: (*call).putLifecycle},
		{name: "DeleteBucketLifecycle", method: del, level: bucket, subresource: "lifecycle", needs: mayManage(access.PutLifecycle), body: noBody, do: (*call).deleteLifecycle},
		{name: "GetBucketCors", method: get, level: bucket, subresource: "cors", needs: may(access.GetCORS), body: noBody, do: (*call).getCORS},
		{name: "PutBucketCors", method: put, level: bucket, subresource: "cors", needs: mayManage(access.PutCORS), body: settingsBody, do: (*call).putCORS},
		{name: "DeleteBucketCors", method: del, level: bucket, subresource: "cors", needs: mayManage(access.PutCORS), body: noBody, do: (*call).deleteCORS},
		{name: "GetBucketVersioning", method: get, level: bucket, subresource: "versioning", needs: may(access.GetVersioning), body: noBody, do: (*call).getVersioning},
		{name: "PutBucketVersioning", method: put, level: bucket, subresource: "versioning", needs: mayManage(access.PutVersioning), body: settingsBody, do: (*call).putVersioning},
		{name: "GetObjectLockConfiguration", method: get, level: bucket, subresource: "object-lock", needs: may(access.GetLock), body: noBody, do: (*call).getObjectLockConfig},
		{name: "PutObjectLockConfiguration", method: put, level: bucket, subresource: "object-lock", needs: mayManage(access.PutLock), body: settingsBody, do: (*call).putObjectLockConfig},
		{name: "GetBucketTagging", method: get, level: bucket, subresource: "tagging", needs: may(access.GetBucketTags), body: noBody, do: (*call).getBucketTags},
		{name: "PutBucketTagging", method: put, level: bucket, subresource: "tagging", needs: mayManage(access.PutBucketTags), body: settingsBody, do: (*call).putBucketTags},
		{name: "DeleteBucketTagging", method: del, level: bucket, subresource: "tagging", needs: mayManage(access.PutBucketTags), body: noBody, do: (*call).deleteBucketTags},
		{name: "GetBucketEncryption", method: get, level: bucket, subresource: "encryption", needs: may(access.GetEncryption), body: noBody, do: (*call).getEncryption},
		{name: "PutBucketEncryption", method: put, level: bucket, subresource: "encryption", needs: mayManage(access.PutEncryption), body: settingsBody, do: (*call).putEncryption},
		{name: "DeleteBucketEncryption", method: del, level: bucket, subresource: "encryption", needs: mayManage(access.PutEncryption), body: noBody, do: (*call).deleteEncryption},
		{name: "GetBucketNotificationConfiguration", method: get, level: bucket, subresource: "notification", needs: may(access.GetEvents), body: noBody, do: (*call).getNotification},
		{name: "PutBucketNotificationConfiguration", method: put, level: bucket, subresource: "notification", needs: mayManage(access.PutEvents), body: settingsBody, do: (*call).putNotification},
		{name: "GetBucketLocation", method: get, level: bucket, subresource: "location", needs: may(access.GetLocation), body: noBody, do: (*call).getLocation},

		{name: "PutBucketPolicy", method: put, level: bucket, subresource: "policy", needs: mayManage(access.PutPolicy), body: policyBody, do: (*call).putPolicy},
		{name: "GetBucketPolicy", method: get, level: bucket, subresource: "policy", needs: may(access.GetPolicy), body: noBody, do: (*call).getPolicy},
		{name: "DeleteBucketPolicy", method: del, level: bucket, subresource: "policy", needs: mayManage(access.DeletePolicy), body: noBody, do: (*call).deletePolicy},
		{name: "GetBucketPolicyStatus", method: get, level: bucket, subresource: "policyStatus", needs: may(access.GetPolicyStatus), body: noBody, do: (*call).getPolicyStatus},
		{name: "PutPublicAccessBlock", method: put, level: bucket, subresource: "publicAccessBlock", needs: mayManage(access.PutPublicBlock), body: settingsBody, do: (*call).putPublicBlock},
		{name: "GetPublicAccessBlock", method: get, level: bucket, subresource: "publicAccessBlock", needs: may(access.GetPublicBlock), body: noBody, do: (*call).getPublicBlock},
		{name: "DeletePublicAccessBlock", method: del, level: bucket, subresource: "publicAccessBlock", needs: mayManage(access.PutPublicBlock), body: noBody, do: (*call).deletePublicBlock},
		{name: "PutBucketOwnershipControls", method: put, level: bucket, subresource: "ownershipControls", needs: mayManage(access.PutOwnership), body: settingsBody, do: (*call).putOwnership},
		{name: "GetBucketOwnershipControls", method: get, level: bucket, subresource: "ownershipControls", needs: may(access.GetOwnership), body: noBody, do: (*call).getOwnership},
		{name: "DeleteBucketOwnershipControls", method: del, level: bucket, subresource: "ownershipControls", needs: mayManage(access.PutOwnership), body: noBody, do: (*call).deleteOwnership},

		{name: "GetObject", method: get, level: object, needs: may(access.GetObject), body: noBody, do: (*call).getObject},
		{name: "HeadObject", method: head, level: object, needs: may(access.GetObject), body: noBody, do: (*call).getObject},
		{name: "PutObject", method: put, level: object, needs: may(access.PutObject), body: streamedBody, do: (*call).putObject},
		{name: "CopyObject", method: put, level: object, copies: true, needs: may(access.PutObject), body: noBody, do: (*call).copyObject},
		{name: "DeleteObject", method: del, level: object, needs: may(access.DeleteObject), body: noBody, do: (*call).deleteObject},
		{name: "GetObjectRetention", method: get, level: object, subresource: "retention", needs: may(access.GetRetention), body: noBody, do: (*call).getRetention},
		{name: "PutObjectAcl", method: put, level: object, subresource: "acl", needs: mayChange(access.PutACL | access.PutObject), body: settingsBody, do: (*call).putACL},
		{name: "PutObjectRetention", method: put, level: object, subresource: "retention", needs: mayChange(access.PutRetention), body: settingsBody, do: (*call).putRetention},
		{name: "GetObjectLegalHold", method: get, level: object, subresource: "legal-hold", needs: may(access.GetLegalHold), body: noBody, do: (*call).getLegalHold},
		{name: "PutObjectLegalHold", method: put, level: object, subresource: "legal-hold", needs: mayChange(access.PutLegalHold), body: settingsBody, do: (*call).putLegalHold},
		{name: "GetObjectTagging", method: get, level: object, subresource: "tagging", needs: may(access.GetTagging), body: noBody, do: (*call).getObjectTags},
		{name: "PutObjectTagging", method: put, level: object, subresource: "tagging", needs: mayChange(access.PutTagging), body: settingsBody, do: (*call).putObjectTags},
		{name: "DeleteObjectTagging", method: del, level: object, subresource: "tagging", needs: mayChange(access.DeleteTagging), body: noBody, do: (*call).deleteObjectTags},
		{name: "GetObjectAttributes", method: get, level: object, subresource: attributes, needs: may(access.GetAttributes), body: noBody, do: (*call).getAttributes},

		{name: "CreateMultipartUpload", method: post, level: object, subresource: "uploads", needs: may(access.PutObject), body: noBody, do: (*call).createMultipartUpload},
		{name: "UploadPart", method: put, level: object, subresource: "uploadId", needs: may(access.PutObject), body: streamedBody, do: (*call).uploadPart},
		{name: "UploadPartCopy", method: put, level: object, subresource: "uploadId", copies: true, needs: may(access.PutObject), body: noBody, do: (*call).copyPart},
		{name: "ListParts", method: get, level: object, subresource: "uploadId", needs: may(access.ListParts), body: noBody, do: (*call).listParts},
		{name: "CompleteMultipartUpload", method: post, level: object, subresource: "uploadId", needs: mayChange(access.PutObject), body: listBody, do: (*call).completeMultipartUpload},
		{name: "AbortMultipartUpload", method: del, level: object, subresource: "uploadId", needs: may(access.AbortUpload), body: noBody, do: (*call).abortMultipartUpload},

		{name: "GetImportLimits", method: get, level: service, subresource: ImportResource, needs: may(access.ListBuckets), body: noBody, do: (*call).getImportLimits},
		{name: "GetBucketImport", method: get, level: bucket, subresource: ImportResource, needs: may(access.GetExtension), body: noBody, do: (*call).getImportRecord},
		{name: "PutBucketImport", method: put, level: bucket, subresource: ImportResource, needs: mayManage(access.PutExtension), body: policyBody, do: (*call).putImportRecord},

		// Bucket features that ringbin lacks. Clients query them routinely, and carry on if they are reported as
		// not set.
		{name: "GetBucketAccelerateConfiguration", method: get, level: bucket, subresource: "accelerate", needs: may(access.GetUnsupported), body: noBody, do: emptyElementHandler("AccelerateConfiguration")},
		{name: "GetBucketLogging", method: get, level: bucket, subresource: "logging", needs: may(access.GetUnsupported), body: noBody, do: emptyElementHandler("BucketLoggingStatus")},
		{name: "GetBucketReplication", method: get, level: bucket, subresource: "replication", needs: may(access.GetUnsupported), body: noBody, do: notConfiguredHandler("ReplicationConfigurationNotFoundError")},
		{name: "GetBucketRequestPayment", method: get, level: bucket, subresource: "requestPayment", needs: may(access.GetUnsupported), body: noBody, do: (*call).getRequestPayment},
		{name: "GetBucketWebsite", method: get, level: bucket, subresource: "website", needs: may(access.GetUnsupported), body: noBody, do: notConfiguredHandler("NoSuchWebsiteConfiguration")},
		{name: "GetObjectAcl", method: get, level: object, subresource: "acl", needs: may(access.GetACL), body: noBody, do: (*call).getACL},
	}
}

// Route describes an operation by the request that selects it.
type Route struct {
	Name, Method string
	Pattern      string // such as /:bucket/*key?tagging
	Copies       bool   // the request has x-amz-copy-source
	BodyMax      int64  // the largest body that is read into memory; 0 if none is
}

// Routes returns all operations, for tests that must cover each of them.
func Routes() []Route {
	all := make([]Route, len(table))
	for i, op := range table {
		pattern := [...]string{service: "/", bucket: "/:bucket", object: "/:bucket/*key"}[op.level] + "?" + op.subresource
		all[i] = Route{Name: op.name, Method: op.method, Pattern: strings.TrimSuffix(pattern, "?"), Copies: op.copies, BodyMax: max(int64(op.body), 0)}
	}
	return all
}

// table caches the list of supported S3 operations. It must not be modified.
var table = operations()

// otherSubresources lists query parameters that select an S3 operation which is not in `table`. Other
// unsupported operations are recognised by a parameter without a value, but these parameters can have one.
var otherSubresources = []string{"analytics", "append", "intelligent-tiering", "inventory", "metrics", partNumber}

// plainParameters lists ordinary query parameters. They never count as a subresource, even if their value is empty.
var plainParameters = []string{
	"continuation-token", "delimiter", "encoding-type", "fetch-owner", "key-marker", "list-type", "marker", "max-buckets", "max-keys", "max-parts",
	"max-uploads", "part-number-marker", "prefix", "start-after", "upload-id-marker", "version-id-marker", "versionId", "x-id",
}

// findOperation finds the S3 operation that a request asks for. If none matches, it returns an error for the client,
// and a placeholder operation named "Unsupported".
func (c *call) findOperation() (operation, error) {
	at := service
	switch {
	case c.key != "":
		at = object
	case c.bucket != "":
		at = bucket
	}
	if c.query.Has("select") || c.query.Has("select-type") {
		return operation{name: "Unsupported"}, notImplementedError("S3 Select", "Download the object and query it in the client")
	}
	subresource, err := subresourceOf(c.query, at)
	if err != nil {
		return operation{name: "Unsupported"}, err
	}
	if subresource == partNumber && at == object && (c.r.Method == get || c.r.Method == head) {
		subresource = "" // it selects a part of the object
	}
	copies := c.r.Method == put && mergeQueryHeaders(c.r.Header, c.query).Get("X-Amz-Copy-Source") != ""
	known := false
	var allow []string
	for _, op := range table {
		if op.level != at || op.subresource != subresource {
			continue
		}
		if op.method == c.r.Method && op.copies == copies {
			return op, nil
		}
		known = true
		if !slices.Contains(allow, op.method) {
			allow = append(allow, op.method)
		}
	}
	if known && c.r.Method == del && slices.Contains(deletable, subresource) {
		return operation{name: "DeleteUnset", needs: may(access.GetUnsupported), body: noBody, do: (*call).deleteUnsupportedConfig}, nil
	}
	if known && subresource == "" {
		c.w.Header().Set("Allow", strings.Join(allow, ", "))
		return operation{name: "Unsupported"}, web.ErrMethodNotAllowed
	}
	return operation{name: "Unsupported"}, unsupportedParameterError(subresource)
}

// subresourceOf returns the query parameter that selects an S3 operation (a "subresource", such as ?acl), or "".
// It takes any unknown parameter without a value for a subresource, since most subresources have no value.
func subresourceOf(q map[string][]string, at level) (string, error) {
	var found []string
	for name, values := range q {
		known := slices.Contains(otherSubresources, name) ||
			slices.ContainsFunc(table, func(op operation) bool { return op.subresource == name })
		empty := strings.Join(values, "") == "" && !slices.Contains(plainParameters, name) && !strings.HasPrefix(strings.ToLower(name), "x-amz-")
		if known || empty {
			found = append(found, name)
		}
	}
	slices.Sort(found)
	if at == object && slices.Equal(found, []string{partNumber, "uploadId"}) {
		return "uploadId", nil
	}
	switch len(found) {
	case 0:
		return "", nil
	case 1:
		return found[0], nil
	}
	return "", invalidArgumentError("query", "names two subresources: "+strings.Join(found, ", "))
}

func unsupportedParameterError(name string) error {
	return storage.Invalid("s3.unsupportedParameterError", errcode.NotImplemented, "query", fmt.Sprintf("this server does not have the function %q with this method", name))
}

// requireExists returns an error unless the bucket of a request exists, and the caller may know that.
func (c *call) requireExists() error {
	_, err := c.s.Objects.Locate(c.r.Context(), c.caller, cmp.Or(c.op.needs.actions&access.Locate, access.Enter), c.bucket)
	return err
}

// bucketSettings returns the bucket of an operation that reads one of its settings.
func (c *call) bucketSettings() (meta.Bucket, error) {
	return c.s.Objects.BucketFor(c.r.Context(), c.caller, c.op.needs.actions, c.bucket)
}

// notConfiguredHandler returns a handler that answers 404 with the given S3 error code, to report a configuration as
// not set.
func notConfiguredHandler(code string) func(*call) error {
	return func(c *call) error {
		if err := c.requireExists(); err != nil {
			return err
		}
		return notConfiguredError(code)
	}
}

func notConfiguredError(code string) error {
	return &storage.Error{Op: "s3.notConfiguredHandler", Kind: storage.KindNotFound, Code: codeNotConfigured, Details: map[string]any{detailCode: code}}
}

// emptyElementHandler returns an operation that responds with an empty XML element of the given name.
func emptyElementHandler(element string) func(*call) error {
	return func(c *call) error {
		return c.respondIfExists(struct {
			XMLName   xml.Name
			Namespace string `xml:"xmlns,attr"`
		}{XMLName: xml.Name{Local: element}, Namespace: namespace})
	}
}

func (c *call) respondIfExists(v any) error {
	if err := c.requireExists(); err != nil {
		return err
	}
	return c.respond(v)
}

func (c *call) getRequestPayment() error {
	return c.respondIfExists(struct {
		XMLName   xml.Name `xml:"RequestPaymentConfiguration"`
		Namespace string   `xml:"xmlns,attr"`
		Payer     string
	}{Namespace: namespace, Payer: "BucketOwner"})
}

// owner is an account in S3's format.
type owner struct {
	ID          string
	DisplayName string
}

func (c *call) owner() owner { return owner{c.caller.Account, c.caller.Account} }

// everybody is the URI of the S3 group that includes all users, even anonymous ones.
const everybody = "http://acs.amazonaws.com/groups/global/AllUsers"

// getACL handles GetBucketAcl and GetObjectAcl. The owner always has FULL_CONTROL. If the bucket or object is
// public, all users also have READ.
func (c *call) getACL() error {
	type grantee struct {
		Namespace string `xml:"xmlns:xsi,attr"`
		Type      string `xml:"xsi:type,attr"`

		ID          string `xml:",omitempty"` // of an account
		DisplayName string `xml:",omitempty"`
		URI         string `xml:",omitempty"` // of a group
	}
	type grant struct {
		Grantee    grantee
		Permission string
	}
	acl, err := c.s.Objects.ReadACL(c.r.Context(), c.caller, c.objectName())
	if err != nil {
		return err
	}

	public := acl.Public
	if c.omitsDormant(public && acl.NeedsDomain) {
		public = false
	}
	own := owner{acl.Owner, acl.Owner}
	grants := []grant{{grantee{Namespace: schemaInstance, Type: "CanonicalUser", ID: own.ID, DisplayName: own.DisplayName}, "FULL_CONTROL"}}
	if public {
		grants = append(grants, grant{grantee{Namespace: schemaInstance, Type: "Group", URI: everybody}, "READ"})
	}
	return c.respond(struct {
		XMLName   xml.Name `xml:"AccessControlPolicy"`
		Namespace string   `xml:"xmlns,attr"`
		Owner     owner
		Grants    []grant `xml:"AccessControlList>Grant"`
	}{
		Namespace: namespace, Owner: own, Grants: grants,
	})
}
