package s3

import (
	"net/http"
	"strings"
)

// ownMarks lists the names and name prefixes of headers that only S3 clients send. The prefix X-Amz- alone
// would not do: CloudFront adds X-Amz-Cf-Id to each request, and notifications have X-Amz-Sns-Topic-Arn.
var ownMarks = []string{
	"Amz-Sdk-", "X-Amz-Acl", "X-Amz-Checksum-", "X-Amz-Content-Sha256", "X-Amz-Copy-Source", "X-Amz-Decoded-Content-Length", "X-Amz-Meta-", "X-Amz-Sdk-",
	"X-Amz-Storage-Class",
}

// lacksSignature reports whether a request without a signature comes from a client of S3 that has no key.
// Without this check, another API would store the body of such a client's CreateBucket as a paste.
func lacksSignature(r *http.Request) bool {
	for name := range r.Header {
		if hasPrefix(name, ownMarks) {
			return true
		}
	}
	for pair := range strings.SplitSeq(r.URL.RawQuery, "&") {
		if name, _, _ := strings.Cut(pair, "="); name == "list-type" || name == "x-id" {
			return true
		}
	}
	return false
}
