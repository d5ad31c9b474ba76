package s3

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"iter"
	"maps"
	"net/http"
	"net/mail"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"ringbin/node/fairshare"
	"ringbin/storage"
)

const (
	algorithm       = "AWS4-HMAC-SHA256"
	stampFormat     = "20060102T150405Z" // of X-Amz-Date
	unsignedPayload = "UNSIGNED-PAYLOAD"
	emptySHA256     = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"

	skewMax          = 15 * time.Minute   // between the clocks of client and node
	presignedMax     = 7 * 24 * time.Hour // lifetime of a signed URL
	signedHeadersMax = 200                // headers that one signature may cover
	shownMax         = 16 << 10           // bytes of a canonical request that a response repeats
	variantsMax      = 64                 // spellings of one canonical request that are tried
	variedMax        = 32 << 10           // bytes of a canonical request for which more than one spelling is tried
	signingKeysMax   = 1024               // derived keys that are cached
)

// Codes of errors about signatures.
const (
	codeExpired      = "signature_expired"
	codeMalformed    = "signature_malformed"
	codeMismatch     = "signature_mismatch"
	codeSkewed       = "time_skewed"
	codeUnsigned     = "header_unsigned"
	codeVersion      = "signature_version"
	codeURLParameter = "signature_parameters"
)

// IsSigned reports whether a request has an AWS signature, in the Authorization header or in the query. A CORS
// preflight never has a signature. It counts as signed if it announces a request with an x-amz- header.
func IsSigned(r *http.Request) bool {
	if strings.HasPrefix(r.Header.Get("Authorization"), "AWS") {
		return true
	}
	for pair := range strings.SplitSeq(r.URL.RawQuery, "&") {
		if name, _, _ := strings.Cut(pair, "="); name == "X-Amz-Signature" || name == "AWSAccessKeyId" {
			return true
		}
	}
	return r.Method == http.MethodOptions &&
		strings.Contains(strings.ToLower(strings.Join(r.Header.Values("Access-Control-Request-Headers"), ",")), "x-amz-")
}

// signature holds the parsed AWS signature of a request.
type signature struct {
	keyID     string
	given     string   // the signature itself
	headers   []string // names of the signed headers, in lower case; version 4 only
	payload   string   // how the body is signed and framed: X-Amz-Content-Sha256
	presigned bool     // it is in the query
	v2        bool     // it is a Signature Version 2

	hostBucket string // the bucket that the host names, or ""; counts in version 2 only

	// The fields below are set only for Signature Version 4. The signatures of the body's chunks use them too.
	date    string // X-Amz-Date
	scope   string // DATE/REGION/s3/aws4_request
	service string // that the scope must name; "": s3
	key     []byte // derived from the secret, and shared with other requests; nil before verify
}

func authError(kind storage.Kind, code, text string) error {
	return &storage.Error{Op: "s3.authError", Kind: kind, Code: code, Text: text}
}

// parseSignature extracts the AWS signature from a request. It checks the syntax, but does not verify the signature.
func parseSignature(r *http.Request, q url.Values) (*signature, error) {
	header := r.Header.Get("Authorization")
	switch {
	case header != "" && (q.Has("X-Amz-Signature") || q.Has("AWSAccessKeyId")):
		return nil, authError(storage.KindInvalid, codeVersion, "Sign the request either in Authorization or in the query, not in both")
	case header != "":
		return parseAuthHeader(r, header, Name)
	case q.Has("X-Amz-Signature"):
		return parsePresignedQuery(r, q)
	case q.Has("AWSAccessKeyId"):
		return &signature{keyID: q.Get("AWSAccessKeyId"), given: q.Get("Signature"), payload: contentSHA256ForV2(r.Header), presigned: true, v2: true}, nil
	}
	return nil, authError(storage.KindForbidden, codeMalformed, "The request is not signed")
}

func parseAuthHeader(r *http.Request, header, service string) (*signature, error) {
	if credential, ok := strings.CutPrefix(header, "AWS "); ok {
		return parseAuthHeaderV2(r, credential)
	}
	rest, ok := strings.CutPrefix(header, algorithm)
	if !ok {
		return nil, authError(storage.KindInvalid, codeVersion, "The signature algorithm is not supported: configure the client to sign with "+algorithm)
	}
	fields := map[string]string{}
	for field := range strings.SplitSeq(rest, ",") {
		name, value, _ := strings.Cut(strings.TrimSpace(field), "=")
		fields[name] = value
	}
	s := &signature{service: service, given: fields["Signature"], payload: r.Header.Get("X-Amz-Content-Sha256"), date: r.Header.Get("X-Amz-Date")}
	if s.payload == "" { // curl sends none with a request that has no body
		s.payload = emptySHA256
	}
	if s.date == "" {
		if t, ok := parseDate(r.Header.Get("Date")); ok {
			s.date = t.UTC().Format(stampFormat)
		}
	}
	return s, s.setCredential(fields["Credential"], fields["SignedHeaders"])
}

// parseDate parses a date header in any of the formats that clients send.
func parseDate(text string) (time.Time, bool) {
	t, err := http.ParseTime(text)
	if err != nil {
		t, err = mail.ParseDate(text) // boto3 ends it with -0000
	}
	if err != nil {
		t, err = time.Parse(stampFormat, text)
	}
	return t, err == nil
}

func parsePresignedQuery(r *http.Request, q url.Values) (*signature, error) {
	if q.Get("X-Amz-Algorithm") != algorithm {
		return nil, authError(storage.KindInvalid, codeURLParameter, "X-Amz-Algorithm must be "+algorithm)
	}
	s := &signature{given: q.Get("X-Amz-Signature"), payload: q.Get("X-Amz-Content-Sha256"), date: q.Get("X-Amz-Date"), presigned: true}
	if s.payload == "" {
		s.payload = r.Header.Get("X-Amz-Content-Sha256")
	}
	if s.payload == "" {
		s.payload = unsignedPayload
	}
	return s, s.setCredential(q.Get("X-Amz-Credential"), q.Get("X-Amz-SignedHeaders"))
}

func (s *signature) setCredential(credential, headers string) error {
	id, scope, _ := strings.Cut(credential, "/")
	parts := strings.Split(scope, "/")
	if id == "" || len(parts) != 4 || parts[2] != cmp.Or(s.service, Name) || parts[3] != "aws4_request" || s.given == "" || headers == "" {
		return authError(storage.KindInvalid, codeMalformed, "The signature must have a Credential of the form KEY/DATE/REGION/s3/aws4_request, SignedHeaders and a Signature")
	}
	s.keyID, s.scope, s.headers = id, scope, strings.Split(headers, ";")
	if len(s.headers) > signedHeadersMax {
		return authError(storage.KindInvalid, codeMalformed, "At most "+strconv.Itoa(signedHeadersMax)+" headers can be signed")
	}
	return nil
}

// verify checks the signature of a request at the time now. Afterwards s can verify the chunks of
// the body.
func (s *signature) verify(r *http.Request, q url.Values, secret string, now time.Time) error {
	if s.v2 {
		return s.verifyV2(r, q, secret, now)
	}
	if err := s.checkTime(q, now); err != nil {
		return err
	}
	if err := s.checkSignedHeaders(r.Header); err != nil {
		return err
	}
	s.deriveSigningKey(secret)
	var wrong error
	for request := range s.canonicalRequests(r, q) {
		text := s.stringToSign(request)
		if s.matches(text) {
			return nil
		}
		if wrong == nil {
			wrong = signatureMismatchError(text, request)
		}
	}
	return wrong
}

// signingKeys caches derived keys, because a client signs with the same one all day. It is indexed by a hash of the scope
// and the secret, never by the key's id, so it needs no invalidation when a key is replaced or revoked.
var signingKeys = fairshare.NewRecent[[]byte](signingKeysMax)

// deriveSigningKey computes the key of the signature from the secret.
func (s *signature) deriveSigningKey(secret string) {
	name := hexSHA256(s.scope + "/" + secret) // unambiguous, because a scope has exactly four parts
	if key, found := signingKeys.Lookup(name); found {
		s.key = key
		return
	}
	key := []byte("AWS4" + secret)
	for part := range strings.SplitSeq(s.scope, "/") {
		key = hmacSHA256(key, part)
	}
	s.key = signingKeys.GetOrCreate(name, func() []byte { return key })
}

// signatureMismatchError returns the error for a wrong signature. Its details have the text that the node expected to
// be signed, so that users can see which header a proxy has changed. They contain no secret.
func signatureMismatchError(stringToSign, canonicalRequest string) error {
	e := &storage.Error{Op: "s3.signatureMismatchError", Kind: storage.KindForbidden, Code: codeMismatch, Details: map[string]any{}}
	if max(len(stringToSign), len(canonicalRequest)) <= shownMax {
		e.Details[detailStringToSign], e.Details[detailRequest] = withoutClientKeys(stringToSign), withoutClientKeys(canonicalRequest)
	}
	return e
}

// stringToSign returns the text that is signed for a canonical request.
func (s *signature) stringToSign(request string) string {
	return strings.Join([]string{algorithm, s.date, s.scope, hexSHA256(request)}, "\n")
}

// sign returns the signature of a text.
func (s *signature) sign(text string) string { return hex.EncodeToString(hmacSHA256(s.key, text)) }

// matches compares the signature of a text with the given one in constant time.
func (s *signature) matches(text string) bool {
	return hmac.Equal([]byte(s.sign(text)), []byte(s.given))
}

func (s *signature) checkTime(q url.Values, now time.Time) error {
	signed, err := time.Parse(stampFormat, s.date)
	if err != nil || !strings.HasPrefix(s.scope, s.date[:len("20060102")]+"/") {
		return authError(storage.KindForbidden, codeMalformed, "X-Amz-Date must be a time such as "+stampFormat+", on the same day as the Credential")
	}
	age := now.Sub(signed)
	if !s.presigned {
		return checkClockSkew(age)
	}
	seconds, err := strconv.Atoi(q.Get("X-Amz-Expires"))
	switch {
	case err != nil || seconds < 1 || seconds > int(presignedMax/time.Second):
		return authError(storage.KindInvalid, codeURLParameter, "X-Amz-Expires must be a number of seconds from 1 to 604800")
	case age < -skewMax:
		return authError(storage.KindForbidden, codeExpired, "The URL is not valid yet")
	case age > time.Duration(seconds)*time.Second:
		return authError(storage.KindForbidden, codeExpired, "The URL has expired")
	}
	return nil
}

// checkClockSkew rejects a request whose date is too far from the node's time.
func checkClockSkew(age time.Duration) error {
	if age.Abs() > skewMax {
		return authError(storage.KindForbidden, codeSkewed, "The clocks of client and server differ by more than 15 minutes: set the client's clock")
	}
	return nil
}

// checkSignedHeaders returns an error unless the signature covers Host and every x-amz- header. Otherwise the holder
// of a presigned upload URL could add x-amz-copy-source and copy any of the signer's objects.
func (s *signature) checkSignedHeaders(h http.Header) error {
	if !slices.Contains(s.headers, "host") {
		return authError(storage.KindForbidden, codeUnsigned, "The header host must be signed")
	}
	for name := range h {
		if name == "X-Amz-Content-Sha256" { // always signed, as the last line of the canonical request
			continue
		}
		if lower := strings.ToLower(name); strings.HasPrefix(lower, "x-amz-") && !slices.Contains(s.headers, lower) && !s.leavesKeyToHolder(name) {
			return authError(storage.KindForbidden, codeUnsigned, "The header "+lower+" must be signed")
		}
	}
	return nil
}

// leavesKeyToHolder reports whether a header is an SSE-C key or its MD5, and a presigned URL signs their algorithm. The
// signer then need not know the key.
func (s *signature) leavesKeyToHolder(name string) bool {
	for _, names := range clientKeyFields {
		if slices.Contains(names[1:], name) {
			return s.presigned && slices.Contains(s.headers, strings.ToLower(names[0]))
		}
	}
	return false
}

// isBlank reports whether r is a space or a tab. The AWS SDKs for Go and JavaScript collapse only these in a header
// value before they sign it. Python's and others also collapse Unicode spaces, such as the no-break space.
func isBlank(r rune) bool { return r == ' ' || r == '\t' }

// proxiedHeaders maps headers that clients sign, but proxies rewrite or remove, to their usual original values.
// Accepting these values is safe, because the headers do not affect what a request does.
var proxiedHeaders = map[string][]string{
	"accept-encoding":   {"identity", "gzip"},
	"connection":        {"keep-alive", "Keep-Alive", "close"},
	"expect":            {"100-continue", "100-Continue"},
	"transfer-encoding": {"chunked"},
}

// canonicalRequests yields the normalised forms of a request from which the client may have computed its signature.
// The first is the one that Amazon specifies, for the request as it arrived.
func (s *signature) canonicalRequests(r *http.Request, q url.Values) iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, isSpace := range []func(rune) bool{isBlank, unicode.IsSpace} {
			lines := s.canonicalLines(r, q, isSpace)
			for n := range variantsMax {
				request, ok := joinLineVariants(lines, n)
				if !ok {
					break
				}
				if !yield(request) {
					return
				}
				if len(request) > variedMax {
					break
				}
			}
		}
	}
}

// joinLineVariants joins one spelling of each line. It returns the nth combination, or false if there are not that
// many.
func joinLineVariants(lines [][]string, n int) (string, bool) {
	chosen := make([]string, len(lines))
	for i, spellings := range lines {
		chosen[i], n = spellings[n%len(spellings)], n/len(spellings)
	}
	return strings.Join(chosen, "\n"), n == 0
}

// canonicalLines returns the possible spellings of each line of the canonical request. In header values, each run of
// characters that satisfy isSpace is collapsed to one space.
func (s *signature) canonicalLines(r *http.Request, q url.Values, isSpace func(rune) bool) [][]string {
	lines := [][]string{{r.Method}, {canonicalPath(r.URL)}, canonicalQueries(q)}
	for _, name := range s.headers {
		var spellings []string
		for _, value := range signedHeaderVariants(r, name) {
			if line := name + ":" + strings.Join(strings.FieldsFunc(value, isSpace), " "); !slices.Contains(spellings, line) {
				spellings = append(spellings, line)
			}
		}
		lines = append(lines, spellings)
	}
	return append(lines, []string{""}, []string{strings.Join(s.headers, ";")}, []string{s.payload})
}

// signedHeaderVariants returns the value of a header, followed by the other values that the client may have signed for
// it.
func signedHeaderVariants(r *http.Request, name string) []string {
	value := strings.Join(r.Header.Values(name), ",")
	switch name { // net/http keeps some headers elsewhere
	case "host":
		return hostVariants(r.Host)
	case "content-length":
		value = strconv.FormatInt(r.ContentLength, 10)
	case "transfer-encoding":
		value = strings.Join(r.TransferEncoding, ",")
	}
	return append([]string{value}, proxiedHeaders[name]...)
}

// hostVariants returns a host with and without a default port, because the program that signs a URL and the one
// that requests it may disagree. Behind a proxy, the node can't tell which scheme the client used.
func hostVariants(host string) []string {
	switch u := (url.URL{Host: host}); u.Port() {
	case "":
		return []string{host, host + ":443", host + ":80"}
	case "80", "443":
		return []string{host, strings.TrimSuffix(host, ":"+u.Port())}
	}
	return []string{host}
}

// canonicalPath returns the path with all characters percent-encoded, except unreserved ones. A slash that the
// client encoded stays encoded.
func canonicalPath(u *url.URL) string {
	var b strings.Builder
	b.Grow(len(u.Path))
	for i, segment := range strings.Split(u.EscapedPath(), "/") {
		if i > 0 {
			b.WriteByte('/')
		}
		plain, err := url.PathUnescape(segment)
		if err != nil { // never: net/http has parsed the path
			plain = segment
		}
		b.WriteString(uriEncode(plain, ""))
	}
	return b.String()
}

// canonicalQueries returns the query sorted by name and value. If a parameter is repeated, it also returns the query
// with the values in their original order, which is how minio-go signs it.
func canonicalQueries(q url.Values) []string {
	if len(q) == 0 {
		return []string{""}
	}
	encoded := map[string][]string{}
	for name, values := range q {
		if name == "X-Amz-Signature" {
			continue
		}
		name = uriEncode(name, "")
		for _, value := range values {
			encoded[name] = append(encoded[name], name+"="+uriEncode(value, ""))
		}
	}
	var sorted, asSent []string
	for _, name := range slices.Sorted(maps.Keys(encoded)) {
		asSent = append(asSent, encoded[name]...)
		slices.Sort(encoded[name])
		sorted = append(sorted, encoded[name]...)
	}
	return slices.Compact([]string{strings.Join(sorted, "&"), strings.Join(asSent, "&")})
}

// uriEncode percent-encodes all bytes, except unreserved characters and those in the argument `keep`.
func uriEncode(s, keep string) string {
	const digits = "0123456789ABCDEF"
	var b strings.Builder
	b.Grow(len(s))
	for i := range len(s) {
		c := s[i]
		switch {
		case c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z', c >= '0' && c <= '9', strings.IndexByte("-._~", c) >= 0, strings.IndexByte(keep, c) >= 0:
			b.WriteByte(c)
		default:
			b.Write([]byte{'%', digits[c>>4], digits[c&15]})
		}
	}
	return b.String()
}

func hmacSHA256(key []byte, text string) []byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte(text))
	return h.Sum(nil)
}

func hexSHA256(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:])
}
