package s3

import (
	"crypto/hmac"
	"crypto/sha1" //nolint:gosec // version 2 is defined with it; HMAC does not need collision resistance
	"encoding/base64"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringbin/storage"
)

// signedParametersV2 lists the parameters that a signature of version 2 covers.
var signedParametersV2 = []string{
	"acl", "cors", "delete", "lifecycle", "location", "logging", "notification", "partNumber", "policy", "requestPayment",
	"response-cache-control", "response-content-disposition", "response-content-encoding", "response-content-language",
	"response-content-type", "response-expires", "restore", "tagging", "torrent", "uploadId", "uploads", "versionId",
	"versioning", "versions", "website",
}

// verifyV2 verifies a presigned URL that uses the old AWS Signature Version 2. Such URLs allow only GET and
// HEAD. s3cmd creates them, and so does boto3 if it is configured with one of Amazon's regions.
func (s *signature) verifyV2(r *http.Request, q url.Values, secret string, now time.Time) error {
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		return refuse(storage.KindInvalid, codeVersion, "URLs with signatures of version 2 can only read: sign with version 4, for which the region must be set to ringbin")
	}
	expires, err := strconv.ParseInt(q.Get("Expires"), 10, 64)
	if err != nil {
		return refuse(storage.KindInvalid, codeURLParameter, "Expires must be a time in Unix seconds")
	}
	if now.Unix() > expires {
		return refuse(storage.KindForbidden, codeExpired, "The URL has expired")
	}
	bucketPath := ""
	if s.hostBucket != "" {
		bucketPath = "/" + s.hostBucket
	}
	text := stringToSignV2(r, q, bucketPath)
	h := hmac.New(sha1.New, []byte(secret))
	h.Write([]byte(text))
	if !hmac.Equal([]byte(base64.StdEncoding.EncodeToString(h.Sum(nil))), []byte(s.given)) {
		return mismatch(text, "")
	}
	return nil
}

// stringToSignV2 returns the text from which AWS Signature Version 2 is computed. bucketPath is "/BUCKET" if the
// bucket's name is part of the host name, and "" otherwise.
func stringToSignV2(r *http.Request, q url.Values, bucketPath string) string {
	var headers, parameters []string
	for name, values := range r.Header {
		if lower := strings.ToLower(name); strings.HasPrefix(lower, "x-amz-") {
			headers = append(headers, lower+":"+strings.Join(values, ",")+"\n")
		}
	}
	slices.Sort(headers)
	for _, name := range signedParametersV2 {
		switch {
		case !q.Has(name):
		case q.Get(name) == "":
			parameters = append(parameters, name)
		default:
			parameters = append(parameters, name+"="+q.Get(name))
		}
	}
	text := strings.Join([]string{r.Method, r.Header.Get("Content-Md5"), r.Header.Get("Content-Type"), q.Get("Expires"), ""}, "\n") +
		strings.Join(headers, "") + bucketPath + r.URL.EscapedPath()
	if len(parameters) > 0 {
		text += "?" + strings.Join(parameters, "&")
	}
	return text
}
