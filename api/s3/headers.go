package s3

import (
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"

	"ringbin/api/web"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

const (
	metaHeader     = "X-Amz-Meta-"
	defaultType    = "binary/octet-stream" // of objects without Content-Type
	keptHeadersMax = 8 << 10               // bytes of all headers that an object keeps
)

// Values of x-amz-acl.
const (
	aclPrivate = "private"
	aclPublic  = "public-read"
	aclOwner   = "bucket-owner-full-control" // makes an object neither public nor private
)

// checkHeaders checks the headers of a request against the table that all APIs share, and the values of those that
// select an ACL, an encryption, a storage class or an owner.
func (c *call) checkHeaders(operation string) error {
	if err := checkHeaderTable(c.r, operation); err != nil {
		return err
	}
	if class := c.r.Header.Get("X-Amz-Storage-Class"); class != "" && !slices.Contains(storageClasses, class) {
		return codedError(codeStorageClass)
	}
	if err := c.checkACL(); err != nil {
		return err
	}
	if err := c.parseEncryption(); err != nil {
		return err
	}
	if err := c.parseImportRecord(); err != nil {
		return err
	}
	return c.checkExpectedOwner()
}

// checkHeaderTable is [web.CheckHeaders] with S3's error codes. Clients that probe for a feature or a condition expect
// NotImplemented.
func checkHeaderTable(r *http.Request, operation string) error {
	err := web.CheckHeaders(r, web.APIS3, operation)
	if e, ok := errors.AsType[*storage.Error](err); ok && hasAnyPrefix(e.Field, []string{"If", "x-amz-", "X-Minio-"}) {
		e.Code = errcode.NotImplemented
	}
	return err
}

// storageClasses lists the classes that an upload may name. All objects are stored as STANDARD, which meets
// the guarantees of all other classes.
var storageClasses = []string{
	storageClass, "DEEP_ARCHIVE", "EXPRESS_ONEZONE", "GLACIER", "GLACIER_IR", "INTELLIGENT_TIERING", "ONEZONE_IA", "REDUCED_REDUNDANCY", "STANDARD_IA",
}

func hasAnyPrefix(name string, all []string) bool {
	for _, prefix := range all {
		if strings.HasPrefix(name, prefix) {
			return true
		}
	}
	return false
}

// ownParameters lists the exceptions to the rule that X-Amz- query parameters of a presigned URL count as headers.
var ownParameters = []string{
	"X-Amz-Algorithm", "X-Amz-Checksum-Mode", "X-Amz-Content-Sha256", "X-Amz-Credential", "X-Amz-Date", "X-Amz-Decoded-Content-Length", "X-Amz-Expires",
	"X-Amz-Sdk-Checksum-Algorithm", "X-Amz-Security-Token", "X-Amz-Signature", "X-Amz-Signedheaders", "X-Amz-Trailer",
}

// mergeQueryHeaders returns a copy of the headers, plus the x-amz- headers that some clients send as query
// parameters of a signed URL.
func mergeQueryHeaders(h http.Header, q url.Values) http.Header {
	all := h.Clone()
	for parameter, values := range q {
		name := http.CanonicalHeaderKey(parameter)
		if strings.HasPrefix(name, "X-Amz-") && !hasAnyPrefix(name, ownParameters) && all[name] == nil && !isPlaceholderChecksum(name, values[0], q) {
			all[name] = values
		}
	}
	return all
}

// isPlaceholderChecksum reports whether a query parameter is the checksum that the JavaScript SDK computes when it signs
// a URL without having the body. That is the CRC of nothing, or another checksum of nothing together with the parameter
// in which the SDK names its algorithm.
func isPlaceholderChecksum(name, value string, q url.Values) bool {
	return web.IsChecksumOfNothing(name, value) && (strings.HasPrefix(name, checksumHeader+"Crc") || q.Has("x-amz-sdk-checksum-algorithm"))
}

// storedHeaders returns the headers of an upload that are stored with the object.
func storedHeaders(h http.Header) (meta.ObjectHeader, error) {
	kept := meta.ObjectHeader{Meta: map[string]string{}}
	total := 0
	add := func(name, value string) error {
		if !httpguts.ValidHeaderFieldValue(value) {
			return invalidArgumentError(strings.ToLower(name), "must not contain control characters")
		}
		if total += len(name) + len(value); total > keptHeadersMax {
			return codedError(errcode.MetadataTooLarge)
		}
		return nil
	}
	for name, field := range storedHeaderFields(&kept) {
		*field = StoredHeader(name, strings.Join(h.Values(name), ", "))
		if err := add(name, *field); err != nil {
			return kept, err
		}
	}
	for name, values := range h {
		key, ok := strings.CutPrefix(name, metaHeader)
		if !ok {
			continue
		}
		value := web.HeaderToUTF8(strings.Join(values, ","))
		if err := add(name, value); err != nil {
			return kept, err
		}
		kept.Meta[strings.ToLower(key)] = value
	}
	return kept, nil
}

// storedHeaderFields maps the names of the standard HTTP headers that an object stores to their fields in h.
func storedHeaderFields(h *meta.ObjectHeader) map[string]*string {
	return map[string]*string{
		"Cache-Control": &h.CacheControl, "Content-Disposition": &h.ContentDisposition, "Content-Encoding": &h.ContentEncoding,
		"Content-Language": &h.ContentLanguage, "Content-Type": &h.ContentType, "Expires": &h.Expires,
	}
}

// stripAWSChunked removes "aws-chunked" from a Content-Encoding value. That token describes how the request body
// was transferred, and must not be stored with the object.
func stripAWSChunked(encoding string) string {
	var kept []string
	for one := range strings.SplitSeq(encoding, ",") {
		if one = strings.TrimSpace(one); one != "" && !strings.EqualFold(one, "aws-chunked") {
			kept = append(kept, one)
		}
	}
	return strings.Join(kept, ", ")
}

// setStoredHeaders copies the headers that are stored with an object to the response.
func setStoredHeaders(h http.Header, kept meta.ObjectHeader) {
	for name, field := range storedHeaderFields(&kept) {
		if *field != "" {
			h.Set(name, *field)
		}
	}
	if kept.ContentType == "" {
		h.Set("Content-Type", defaultType)
	}
	for key, value := range kept.Meta {
		h[strings.ToLower(metaHeader)+key] = []string{value} // in lower case, since boto3 does not ignore the case
	}
}

// parseCopySource returns the object that a request copies, with its conditions.
func parseCopySource(h http.Header) (objects.Source, error) {
	const name = "x-amz-copy-source"
	path, query, _ := strings.Cut(h.Get(name), "?")
	path, err := url.QueryUnescape(path) // S3 reads a plus as a space here
	if err != nil {
		return objects.Source{}, invalidArgumentError(name, "must be percent-encoded")
	}
	version, ok := strings.CutPrefix(query, "versionId=")
	if query != "" && (!ok || !meta.IsVersionID(version)) {
		return objects.Source{}, codedError(codeInvalidVersion)
	}
	from := objects.Source{Name: objects.Name{Version: version}}
	from.Bucket, from.Key, _ = strings.Cut(strings.TrimPrefix(path, "/"), "/")
	if from.Key == "" {
		return from, invalidArgumentError(name, "must be /BUCKET/KEY")
	}
	err = parseSourceConditions(h, &from)
	return from, err
}
