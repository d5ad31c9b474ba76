package s3

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/net/http/httpguts"

	"ringbin/node/service/objects"
	"ringbin/storage/meta"
)

const (
	metaHeader     = "X-Amz-Meta-"
	defaultType    = "binary/octet-stream" // of objects without Content-Type
	keptHeadersMax = 8 << 10               // bytes of all headers that an object keeps
	invocationMax  = 100                   // bytes of amz-sdk-invocation-id; longer ones are ignored
)

// unsupportedHeaders lists the name prefixes of headers that ask for unsupported features. Such a request is
// refused, because otherwise the client would assume that the feature, such as encryption, was applied.
var unsupportedHeaders = []string{
	"X-Amz-Copy-Source-Server-Side-Encryption-", "X-Amz-Grant-", "X-Amz-If-Match-",
	"X-Amz-Rename-Source", encryptionHeader + "-", "X-Amz-Website-Redirect-Location", "X-Amz-Write-Offset-Bytes",
}

// Values of x-amz-acl.
const (
	aclPrivate = "private"
	aclPublic  = "public-read"
	aclOwner   = "bucket-owner-full-control" // makes an object neither public nor private
)

// rejectUnsupportedHeaders refuses requests that ask for a feature which this server lacks.
func rejectUnsupportedHeaders(h http.Header) error {
	for name, values := range h {
		if !strings.HasPrefix(name, "X-Amz-") || strings.Join(values, "") == "" {
			continue
		}
		if hasAnyPrefix(name, unsupportedHeaders) {
			return unsupportedError(strings.ToLower(name))
		}
	}
	if class := h.Get("X-Amz-Storage-Class"); class != "" && !slices.Contains(storageClasses, class) {
		return codedError(codeStorageClass)
	}
	return rejectMinIOUploadExtensions(h)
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
// Checksums are listed because the client signed the URL before it had the body, so they describe an empty body.
var ownParameters = []string{
	"X-Amz-Algorithm", "X-Amz-Checksum-", "X-Amz-Content-Sha256", "X-Amz-Credential", "X-Amz-Date", "X-Amz-Decoded-Content-Length", "X-Amz-Expires",
	"X-Amz-Sdk-Checksum-Algorithm", "X-Amz-Security-Token", "X-Amz-Signature", "X-Amz-Signedheaders", "X-Amz-Trailer",
}

// mergeQueryHeaders returns a copy of the headers, plus the x-amz- headers that some clients send as query
// parameters of a signed URL.
func mergeQueryHeaders(h http.Header, q url.Values) http.Header {
	all := h.Clone()
	for parameter, values := range q {
		name := http.CanonicalHeaderKey(parameter)
		if strings.HasPrefix(name, "X-Amz-") && !hasAnyPrefix(name, ownParameters) && all[name] == nil {
			all[name] = values
		}
	}
	return all
}

// storedHeaders returns the headers of an upload that are stored with the object.
func storedHeaders(h http.Header) (meta.ObjectHeader, error) {
	kept := meta.ObjectHeader{Meta: map[string]string{}}
	total := 0
	add := func(name, value string) error {
		if !utf8.ValidString(value) || !httpguts.ValidHeaderFieldValue(value) {
			return invalidArgumentError(strings.ToLower(name), "must be UTF-8 without control characters")
		}
		if total += len(name) + len(value); total > keptHeadersMax {
			return codedError("metadata_too_large")
		}
		return nil
	}
	for name, field := range storedHeaderFields(&kept) {
		*field = strings.Join(h.Values(name), ", ")
		if name == "Content-Encoding" {
			*field = stripAWSChunked(*field)
		}
		if err := add(name, *field); err != nil {
			return kept, err
		}
	}
	for name, values := range h {
		key, ok := strings.CutPrefix(name, metaHeader)
		if !ok {
			continue
		}
		value := strings.Join(values, ",")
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

// parsePrecondition parses the precondition of a write or deletion from the headers If-Match and If-None-Match.
func parsePrecondition(h http.Header) (objects.Condition, error) {
	match, none := h.Get("If-Match"), h.Get("If-None-Match")
	cond := objects.Condition{Absent: none == "*", ETag: unquoteETag(match)}
	switch {
	case none != "" && none != "*":
		return cond, unsupportedError("If-None-Match with an ETag")
	case match == "*" || strings.Contains(match, ","):
		return cond, unsupportedError("If-Match with anything but one ETag")
	case match != "" && cond.ETag == "":
		return cond, invalidArgumentError("If-Match", wantETag)
	case match != "" && none != "":
		return cond, invalidArgumentError("If-Match", "can't be combined with If-None-Match")
	}
	if id := h.Get("Amz-Sdk-Invocation-Id"); cond != (objects.Condition{}) && len(id) <= invocationMax && utf8.ValidString(id) {
		cond.Invocation = id
	}
	return cond, nil
}

// failedPreconditionHeader returns the name of the header for which a request got 412, or "" if several may be the
// cause.
func failedPreconditionHeader(r *http.Request) string {
	// In each group, a header makes the later ones irrelevant.
	groups := [][]string{{"If-Match", "If-Unmodified-Since"}}
	if r.Method != get && r.Method != head {
		groups = [][]string{
			{"If-Match", "If-None-Match"},
			{"x-amz-copy-source-If-Match", "x-amz-copy-source-If-Unmodified-Since"},
			{"x-amz-copy-source-If-None-Match", "x-amz-copy-source-If-Modified-Since"},
		}
	}
	var found []string
	for _, names := range groups {
		if i := slices.IndexFunc(names, func(name string) bool { return r.Header.Get(name) != "" }); i >= 0 {
			found = append(found, names[i])
		}
	}
	if len(found) != 1 {
		return ""
	}
	return found[0]
}

// wantETag is the error text for an empty quoted ETag (""), which a client sends if it has lost the real one.
// Such a request is refused, because ignoring the ETag would run it without its precondition.
const wantETag = "must be a non-empty ETag"

// unquoteETag returns an ETag without its quotes, and without the prefix W/ that compressing proxies add.
func unquoteETag(etag string) string {
	return strings.Trim(strings.TrimPrefix(strings.TrimSpace(etag), "W/"), `"`)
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
	from := objects.Source{Name: objects.Name{Version: version}, Match: unquoteETag(h.Get(name + "-if-match")), NoneMatch: unquoteETag(h.Get(name + "-if-none-match"))}
	if from.Match == "" && h.Get(name+"-if-match") != "" {
		return from, invalidArgumentError(name+"-if-match", wantETag)
	}
	from.Bucket, from.Key, _ = strings.Cut(strings.TrimPrefix(path, "/"), "/")
	if from.Key == "" {
		return from, invalidArgumentError(name, "must be /BUCKET/KEY")
	}
	for header, field := range map[string]*int64{
		name + "-if-modified-since": &from.ModifiedSince, name + "-if-unmodified-since": &from.Unmodified,
	} {
		text := h.Get(header)
		if text == "" {
			continue
		}
		at, err := http.ParseTime(text)
		if err != nil || at.Before(time.Unix(1, 0)) {
			return from, invalidArgumentError(header, "must be an HTTP date")
		}
		*field = at.UnixMilli()
	}
	return from, nil
}
