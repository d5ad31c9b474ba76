package s3

import (
	"crypto/hmac"
	"crypto/sha1" //nolint:gosec // version 2 is defined with it; HMAC does not need collision resistance
	"encoding/base64"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"

	"ringbin/storage"
)

// This file implements AWS Signature Version 2. boto3 uses it by default for presigned URLs and forms in Amazon's
// older regions, and git-annex for all requests. It covers neither the host, nor the body, nor most query parameters.

// signedParametersV2 lists the query parameters that a signature covers. It must include every parameter that selects
// an operation. Otherwise the holder of a presigned upload URL could append ?retention and lock the object.
var signedParametersV2 = []string{
	"accelerate", "acl", "analytics", "attributes", "cors", "delete", "encryption", "inventory", "legal-hold", "lifecycle", "location",
	"logging", "metrics", "notification", "object-lock", "ownershipControls", "partNumber", "policy", "policyStatus", "publicAccessBlock",
	"replication", "requestPayment", "response-cache-control", "response-content-disposition", "response-content-encoding",
	"response-content-language", "response-content-type", "response-expires", "restore", "retention", ImportResource, "select", "select-type",
	"tagging", "torrent", "uploadId", "uploads", "versionId", "versioning", "versions", "website",
}

// omittedParametersV2 lists those of signedParametersV2 that are newer than the signature, and that boto3 or minio-go
// therefore leaves out.
var omittedParametersV2 = []string{
	"attributes", "encryption", "legal-hold", "object-lock", "ownershipControls", "policyStatus", "publicAccessBlock", "retention",
}

// parseAuthHeaderV2 parses the "KEY:SIGNATURE" of an Authorization header.
func parseAuthHeaderV2(r *http.Request, credential string) (*signature, error) {
	id, given, _ := strings.Cut(strings.TrimSpace(credential), ":")
	if id == "" || given == "" {
		return nil, authError(storage.KindInvalid, codeMalformed, "With Signature Version 2, Authorization must have the form AWS KEY:SIGNATURE")
	}
	return &signature{keyID: id, given: given, payload: contentSHA256ForV2(r.Header), v2: true}, nil
}

// contentSHA256ForV2 returns how the body of a request is framed, as a value of X-Amz-Content-Sha256.
func contentSHA256ForV2(h http.Header) string {
	if payload := h.Get("X-Amz-Content-Sha256"); payload != "" {
		return payload
	}
	if h.Get("X-Amz-Trailer") != "" {
		return "STREAMING-UNSIGNED-PAYLOAD-TRAILER"
	}
	return unsignedPayload
}

// checkSignatureVersion rejects Signature Version 2 if the operator has disabled it.
func (c *call) checkSignatureVersion(s *signature) error {
	if s.v2 && c.s.Settings().S3.RequireSignatureV4 {
		return authError(storage.KindInvalid, codeVersion,
			"Signature Version 2 is disabled by the setting s3.require_signature_v4: configure the client to sign with "+algorithm)
	}
	return nil
}

// verifyV2 verifies the signature of a request or a presigned URL.
func (s *signature) verifyV2(r *http.Request, q url.Values, secret string, now time.Time) error {
	date, err := s.checkTimeV2(r.Header, q, now)
	if err != nil {
		return err
	}
	headers, err := s.canonicalHeadersV2(r.Header, q)
	if err != nil {
		return err
	}
	start := strings.Join([]string{
		r.Method, strings.Join(r.Header.Values("Content-Md5"), ","), strings.Join(r.Header.Values("Content-Type"), ","), date, headers,
	}, "\n")
	matches := func(resource string) bool { return s.matchesV2(secret, start+resource) }
	resources := s.canonicalResourcesV2(r.URL, q, "")
	if slices.ContainsFunc(resources, matches) {
		return nil
	}
	i := slices.IndexFunc(omittedParametersV2, q.Has)
	switch {
	case i < 0 || !slices.ContainsFunc(s.canonicalResourcesV2(r.URL, q, omittedParametersV2[i]), matches):
		return signatureMismatchError(start+resources[0], "")
	case s.mayOmitParameterV2(r):
		return nil
	}
	return authError(storage.KindForbidden, codeMismatch, "The secret is right, but the client's Version 2 signature does not cover ?"+
		omittedParametersV2[i]+": configure the client to use Signature Version 4")
}

// mayOmitParameterV2 reports whether a request is safe although its signature does not name the operation. It must not
// let the signature of another request change anything, so a write needs Content-MD5, which binds its document. A
// presigned URL grants only what it names, because its holder does not have the key.
func (s *signature) mayOmitParameterV2(r *http.Request) bool {
	return !s.presigned && (r.Method == get || r.Method == put && r.Header.Get("Content-Md5") != "")
}

// matchesV2 compares the signature of a text with the given one in constant time.
func (s *signature) matchesV2(secret, text string) bool {
	h := hmac.New(sha1.New, []byte(secret))
	h.Write([]byte(text))
	return hmac.Equal([]byte(base64.StdEncoding.EncodeToString(h.Sum(nil))), []byte(s.given))
}

// checkTimeV2 checks that the signature is valid at the time now, and returns the date line of the string to sign.
func (s *signature) checkTimeV2(h http.Header, q url.Values, now time.Time) (string, error) {
	if s.presigned {
		expires, err := strconv.ParseInt(q.Get("Expires"), 10, 64)
		if err != nil {
			return "", authError(storage.KindInvalid, codeURLParameter, "Expires must be a time in Unix seconds")
		}
		if now.Unix() > expires {
			return "", authError(storage.KindForbidden, codeExpired, "The URL has expired")
		}
		return q.Get("Expires"), nil
	}
	date, line := h.Get("X-Amz-Date"), "" // X-Amz-Date is signed among the other x-amz- headers
	if date == "" {
		date, line = h.Get("Date"), h.Get("Date")
	}
	signed, ok := parseDate(date)
	if !ok {
		return "", authError(storage.KindForbidden, codeUnsigned, "The request needs a valid Date or X-Amz-Date header")
	}
	return line, checkClockSkew(now.Sub(signed))
}

// canonicalHeadersV2 returns a line for each x-amz- header. In a presigned URL, x-amz- query parameters take effect
// as headers, so they are signed as such.
func (s *signature) canonicalHeadersV2(h http.Header, q url.Values) (string, error) {
	signed := map[string][]string{}
	for parameter, values := range q {
		name := strings.ToLower(parameter)
		if !s.presigned || !strings.HasPrefix(name, "x-amz-") {
			continue
		}
		// A line break or a second spelling would let two different requests share one string to sign.
		if signed[name] != nil || !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(strings.Join(values, ",")) {
			return "", authError(storage.KindInvalid, codeURLParameter, "Each x-amz- query parameter must be a valid HTTP header, with only one spelling")
		}
		signed[name] = values
	}
	for header, values := range h {
		if name := strings.ToLower(header); strings.HasPrefix(name, "x-amz-") {
			signed[name] = values
		}
	}
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(signed)) {
		b.WriteString(name + ":" + strings.TrimSpace(strings.Join(signed[name], ",")) + "\n")
	}
	return b.String(), nil
}

// canonicalResourcesV2 returns the path with its signed parameters, except `omitted`. Clients sign a bucket with or
// without a final slash, whichever they send, so a bucket has both spellings.
func (s *signature) canonicalResourcesV2(u *url.URL, q url.Values, omitted string) []string {
	var parameters []string
	for _, name := range signedParametersV2 {
		switch {
		case !q.Has(name) || name == omitted:
		case q.Get(name) == "":
			parameters = append(parameters, name)
		default:
			parameters = append(parameters, name+"="+q.Get(name))
		}
	}
	path, query := u.EscapedPath(), ""
	if s.hostBucket != "" {
		path = "/" + s.hostBucket + path
	}
	if len(parameters) > 0 {
		query = "?" + strings.Join(parameters, "&")
	}
	if name, key, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/"); name != "" && key == "" {
		return []string{"/" + name + "/" + query, "/" + name + query}
	}
	return []string{path + query}
}
