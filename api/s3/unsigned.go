package s3

import (
	"net/http"
	"strings"
)

// ownMarks lists the names and name prefixes of headers that only Amazon's SDKs send. Matching every X-Amz- header
// would be too broad: Amazon's CloudFront and SNS add such headers to requests that have nothing to do with S3.
var ownMarks = []string{
	"Amz-Sdk-", "X-Amz-Acl", "X-Amz-Checksum-", "X-Amz-Content-Sha256", "X-Amz-Copy-Source", "X-Amz-Decoded-Content-Length", "X-Amz-Meta-", "X-Amz-Sdk-",
	"X-Amz-Storage-Class", "X-Amz-Target",
}

// isUnsignedS3Request reports whether an unsigned request looks as if it came from an S3 client. Without this check,
// the request would be routed to the pastebin API, which would store the body of a CreateBucket as a paste.
func isUnsignedS3Request(r *http.Request) bool {
	for name := range r.Header {
		if hasAnyPrefix(name, ownMarks) {
			return true
		}
	}
	for pair := range strings.SplitSeq(r.URL.RawQuery, "&") {
		if name, _, _ := strings.Cut(pair, "="); name == "list-type" || name == "x-id" || r.URL.Path == "/" && strings.HasPrefix(pair, "Action=AssumeRole") {
			return true
		}
	}
	return false
}
