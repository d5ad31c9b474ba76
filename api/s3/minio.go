package s3

import (
	"encoding/xml"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// This file handles what MinIO's clients expect beyond Amazon's API.

// minioSpellings lists the response headers that MinIO does not spell in Go's canonical form. Some clients, such as
// Fluent Bit, compare header names case-sensitively.
var minioSpellings = map[string]string{
	"Etag":                         "ETag",
	"X-Amz-Copy-Source-Version-Id": "x-amz-copy-source-version-id",
	"X-Amz-Delete-Marker":          "x-amz-delete-marker",
	"X-Amz-Expiration":             "x-amz-expiration",
	"X-Amz-Mp-Parts-Count":         "x-amz-mp-parts-count",
	"X-Amz-Tagging-Count":          "x-amz-tagging-count",
	"X-Amz-Version-Id":             "x-amz-version-id",
}

// applyMinIOHeaderCase applies minioSpellings. It must run last, because Header.Get does not find the new names.
func applyMinIOHeaderCase(h http.Header) {
	for canonical, name := range minioSpellings {
		if values, ok := h[canonical]; ok {
			h[name] = values
			delete(h, canonical)
		}
	}
}

// setErrorHeaders describes an error in a response to HEAD, which has no body. Without these headers, MinIO's clients
// guess from the status, and report a wrong secret as denied access and a missing bucket as a missing object.
func setErrorHeaders(h http.Header, e errorResponse) {
	if e.status == http.StatusPreconditionFailed {
		return // the status suffices, and callers of minio-go compare the message that it derives from it
	}
	h.Set("X-Minio-Error-Code", e.code)
	h.Set("X-Minio-Error-Desc", fmt.Sprintf("%+.200q", e.text)) // the text may quote the request
}

// notImplementedError returns a 501 error for a feature, with advice on what to use instead.
func notImplementedError(feature, advice string) error {
	return &storage.Error{Op: "s3.notImplementedError", Kind: storage.KindInvalid, Code: errcode.NotImplemented, Text: "ringbin does not support " + feature + ". " + advice}
}

// rejectMinIOExtensions rejects requests for MinIO extensions that would otherwise be mistaken for S3 operations. It
// depends only on the request, so it can run before authentication.
func (c *call) rejectMinIOExtensions() error {
	h := c.r.Header
	switch {
	case isSTS(c.r) && c.bucket == "":
		return noIdentityAPIError()
	case isMinIOAdminPath(c.r) && strings.Contains(c.r.UserAgent(), "madmin"):
		return noAdminAPIError()
	case c.key == "" && c.query.Has("events") && IsSigned(c.r):
		return notImplementedError("listening for bucket events", "Register a webhook with 'ringbin s3 target add', or run 'mc mirror' without --watch")
	case c.key != "" && strings.EqualFold(h.Get("X-Minio-Extract"), "true"):
		return notImplementedError("reading files inside ZIP archives", "Download the whole archive")
	case c.key != "" && strings.EqualFold(h.Get("X-Minio-Force-Delete"), "true"):
		return notImplementedError("forced deletion of a prefix", "Use 'mc rm --recursive --versions --force'")
	case c.query.Has("lambdaArn"):
		return notImplementedError("object lambdas", "Download the object and transform it in the client")
	}
	return nil
}

// isSTS reports whether a request is for STS or IAM. AssumeRoleWithWebIdentity has no signature, and the SDKs send its
// action in a form.
func isSTS(r *http.Request) bool {
	authorization := r.Header.Get("Authorization")
	if strings.Contains(authorization, "/sts/aws4_request") || strings.Contains(authorization, "/iam/aws4_request") {
		return true
	}
	return r.URL.Path == "/" && strings.HasPrefix(r.URL.Query().Get("Action"), "AssumeRole") || isFormAtRoot(r)
}

// isMinIOAdminPath reports whether a request has a path of MinIO's admin API. The same path names an object if there is
// a bucket called "minio".
func isMinIOAdminPath(r *http.Request) bool {
	return hasAnyPrefix(r.URL.Path, []string{"/minio/admin/", "/minio/kms/", "/minio/metrics/", "/minio/prometheus/", "/minio/v2/metrics/"})
}

func noAdminAPIError() error {
	return notImplementedError("MinIO's admin API",
		"The operator uses 'ringbin key create' for users and policies, 'ringbin account quota' for quotas, and /metrics on the admin port for monitoring")
}

// listedMetadata is what a listing with metadata=true adds to each object. "mc find --tags" and "mc mirror --preserve"
// depend on it.
type listedMetadata struct {
	UserMetadata *listedHeaders
	UserTags     string `xml:",omitempty"`
}

type listedHeaders struct{ Headers []listedHeader }

type listedHeader struct {
	XMLName xml.Name
	Value   string `xml:",chardata"`
}

// elementName matches the header names that are also valid as names of XML elements.
var elementName = regexp.MustCompile(`^[A-Za-z][\w.-]*$`)

// listsMetadata reports whether a listing includes headers and tags.
func (c *call) listsMetadata() bool {
	return c.query.Get("metadata") == "true" && c.caller.Account != ""
}

// listedMetadata returns the headers and tags of a listed object, if the request asks for them and may read them.
func (c *call) listedMetadata(o objects.Object) listedMetadata {
	if !c.listsMetadata() || o.MetadataHidden {
		return listedMetadata{}
	}
	h, headers, tags := http.Header{}, &listedHeaders{}, url.Values{}
	setStoredHeaders(h, o.Header)
	for _, name := range slices.Sorted(maps.Keys(h)) {
		element := strings.ToLower(name)
		if canonical := http.CanonicalHeaderKey(name); strings.HasPrefix(canonical, metaHeader) {
			element = canonical
		}
		if elementName.MatchString(element) {
			headers.Headers = append(headers.Headers, listedHeader{xml.Name{Local: element}, h[name][0]})
		}
	}
	for _, tag := range o.Properties.Tags {
		tags.Set(tag.Key, tag.Value)
	}
	return listedMetadata{UserMetadata: headers, UserTags: strings.ReplaceAll(tags.Encode(), "+", "%20")}
}
