package s3

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"ringbin/storage"
)

// The secret of the examples in Amazon's documentation, and their time.
const exampleSecret = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"

var exampleTime = time.Date(2013, 5, 24, 0, 0, 0, 0, time.UTC)

// emptyPayload is the SHA-256 that a request without a body signs.
const emptyPayload = "X-Amz-Content-Sha256: " + emptySHA256

// request builds a request from its target and headers, each as "NAME: VALUE".
func request(method, target string, headers ...string) *http.Request {
	r := httptest.NewRequest(method, target, http.NoBody)
	r.Host = "examplebucket.s3.amazonaws.com"
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		if name == "Host" {
			r.Host = value
			continue
		}
		r.Header.Add(name, value)
	}
	return r
}

func authorization(headers, signature string) string {
	return "Authorization: AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request, SignedHeaders=" + headers + ", Signature=" + signature
}

func verify(r *http.Request, now time.Time) (*signature, error) {
	q := r.URL.Query()
	s, err := parseSignature(r, q)
	if err == nil {
		err = s.verify(r, q, exampleSecret, now)
	}
	return s, err
}

const examplePresigned = "/test.txt?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential=AKIAIOSFODNN7EXAMPLE%2F20130524%2Fus-east-1%2Fs3%2Faws4_request" +
	"&X-Amz-Date=20130524T000000Z&X-Amz-Expires=86400&X-Amz-SignedHeaders=host" +
	"&X-Amz-Signature=aeeed9bbccd4d02ee5c0109b86d86835f995330da4c265957d157751f604d404"

func TestCachedSigningKeyServesOneSecretAndScope(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		signedWith, secret, region string
		day                        int
	}{
		{"old", "old", "here", 0},
		{"old", "old", "here", 0},
		{"old", "old", "there", 0},
		{"old", "old", "here", 1},
		{"old", "new", "here", 0},
		{"new", "new", "here", 0},
	} {
		now := exampleTime.AddDate(0, 0, tt.day)
		r := request(get, "/a", "X-Amz-Date: "+now.Format(stampFormat))
		sign(r, "id", tt.signedWith, tt.region)
		s, err := parseSignature(r, nil)
		check(t, err)
		if err := s.verify(r, nil, tt.secret, now); (err == nil) != (tt.signedWith == tt.secret) {
			t.Errorf("%+v: %v", tt, err)
		}
	}
}

// TestPublishedSignatures checks the examples in Amazon's documentation, and that each fails once
// something in it is changed.
func TestPublishedSignatures(t *testing.T) {
	t.Parallel()
	const stamp = "X-Amz-Date: 20130524T000000Z"
	for name, tt := range map[string]struct {
		r   *http.Request
		now time.Time
	}{
		"get": {r: request(get, "/test.txt", "Range: bytes=0-9", stamp, emptyPayload,
			authorization("host;range;x-amz-content-sha256;x-amz-date", "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41"))},
		"put": {r: request(put, "/test$file.text", "Date: Fri, 24 May 2013 00:00:00 GMT", stamp, "X-Amz-Storage-Class: REDUCED_REDUNDANCY",
			"X-Amz-Content-Sha256: 44ce7dd67c959e0d3524ffac1771dfbba87d2b6b4b4e99e42034a8b803f8b072",
			authorization("date;host;x-amz-content-sha256;x-amz-date;x-amz-storage-class", "98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd"))},
		"subresource": {r: request(get, "/?lifecycle", stamp, emptyPayload,
			authorization("host;x-amz-content-sha256;x-amz-date", "fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543"))},
		"list": {r: request(get, "/?max-keys=2&prefix=J", stamp, emptyPayload,
			authorization("host;x-amz-content-sha256;x-amz-date", "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"))},
		"URL": {r: request(get, examplePresigned), now: exampleTime.Add(86400 * time.Second)},
		"header of version 2": {
			r:   request(get, "/johnsmith/photos/puppy.jpg", "Date: Tue, 27 Mar 2007 19:36:42 +0000", "Authorization: AWS AKIAIOSFODNN7EXAMPLE:bWq2s1WEIj+Ydj0vQ697zp+IXMU="),
			now: time.Date(2007, 3, 27, 19, 36, 42, 0, time.UTC),
		},
		"URL of version 2": {
			r:   request(get, "/johnsmith/photos/puppy.jpg?AWSAccessKeyId=AKIAIOSFODNN7EXAMPLE&Signature=NpgCjnDzrM%2BWFzoENXmpNDUsSn8%3D&Expires=1175139620"),
			now: time.Unix(1175139620, 0),
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if tt.now.IsZero() {
				tt.now = exampleTime
			}
			if !IsSigned(tt.r) {
				t.Error("not told as signed")
			}
			if _, err := verify(tt.r, tt.now); err != nil {
				e, _ := errors.AsType[*storage.Error](err)
				t.Fatal(err, e.Details)
			}
			for what, change := range map[string]func(*http.Request){
				"path":   func(r *http.Request) { r.URL.Path += "x" },
				"method": func(r *http.Request) { r.Method = head },
				"query":  func(r *http.Request) { r.URL.RawQuery += "&acl=x" },
			} {
				changed := tt.r.Clone(t.Context())
				change(changed)
				if _, err := verify(changed, tt.now); storage.CodeOf(err) != codeMismatch {
					t.Errorf("another %s: %v", what, err)
				}
			}
		})
	}
}

// TestRefusedSignatures checks the rules that go beyond the signature itself.
func TestRefusedSignatures(t *testing.T) {
	t.Parallel()
	const minute = time.Minute
	signed := func(headers ...string) *http.Request {
		r := request(get, "/test.txt", append(headers, "X-Amz-Date: 20130524T000000Z", emptyPayload)...)
		sign(r, "AKIAIOSFODNN7EXAMPLE", exampleSecret, "us-east-1")
		return r
	}
	with := func(r *http.Request, name, value string) *http.Request {
		r.Header.Set(name, value)
		return r
	}
	for name, tt := range map[string]struct {
		r     *http.Request
		later time.Duration
		code  string
	}{
		"in time":                    {r: signed(), later: 15 * minute},
		"clock behind":               {r: signed(), later: -15 * minute},
		"too old":                    {r: signed(), later: 15*minute + 1, code: codeSkewed},
		"from the future":            {r: signed(), later: -15*minute - 1, code: codeSkewed},
		"URL before its time":        {r: request(get, examplePresigned), later: -15*minute - 1, code: codeExpired},
		"URL after its time":         {r: request(get, examplePresigned), later: 24*time.Hour + 1, code: codeExpired},
		"URL for too long":           {r: request(get, strings.Replace(examplePresigned, "=86400", "=604801", 1)), code: codeURLParameter},
		"URL without an end":         {r: request(get, strings.Replace(examplePresigned, "&X-Amz-Expires=86400", "", 1)), code: codeURLParameter},
		"URL made a copy":            {r: request(get, examplePresigned, "X-Amz-Copy-Source: /b/k"), code: codeUnsigned},
		"one more header":            {r: with(signed(), "X-Amz-Acl", "private"), code: codeUnsigned},
		"changed header":             {r: with(signed("X-Amz-Acl: private"), "X-Amz-Acl", "public-read"), code: codeMismatch},
		"another host":               {r: with(signed(), "X-Other", "1"), later: 0},
		"rewritten Accept-Encoding":  {r: with(signed("Accept-Encoding: identity"), "Accept-Encoding", "gzip, br")},
		"rewritten Accept-Encoding ": {r: with(signed("Accept-Encoding: gzip"), "Accept-Encoding", "br")},
		"wide space, kept":           {r: signed("X-Amz-Meta-Title: Titre\u00a0: x")},
		"wide space, folded":         {r: with(signed("X-Amz-Meta-Title: a b"), "X-Amz-Meta-Title", "a\u3000b")},
		"wide space, dropped":        {r: with(signed("X-Amz-Meta-Title: ab"), "X-Amz-Meta-Title", "a\u3000b"), code: codeMismatch},
		"rewritten Range":            {r: with(signed("Range: bytes=0-9"), "Range", "bytes=0-8"), code: codeMismatch},
		"host not signed": {
			r: request(get, "/", "X-Amz-Date: 20130524T000000Z", emptyPayload, authorization("x-amz-content-sha256;x-amz-date", "0")), code: codeUnsigned,
		},
		"version 2":    {r: request(get, "/", "Authorization: AWS AKIAIOSFODNN7EXAMPLE:NpgCjnDzrM+WFzoENXmpNDUsSn8="), code: codeUnsigned},
		"version 4A":   {r: request(get, "/", "Authorization: AWS4-ECDSA-P256-SHA256 Credential=x"), code: codeVersion},
		"twice":        {r: request(get, examplePresigned, authorization("host", "0")), code: codeVersion},
		"no service":   {r: request(get, "/", "Authorization: AWS4-HMAC-SHA256 Credential=A/20130524/us-east-1/ec2/aws4_request,SignedHeaders=host,Signature=0"), code: codeMalformed},
		"nothing":      {r: request(get, "/", "Authorization: AWS4-HMAC-SHA256"), code: codeMalformed},
		"no date":      {r: request(get, "/", authorization("host", "0")), code: codeMalformed},
		"upload by V2": {r: request(put, "/a/b?AWSAccessKeyId=A&Signature=x&Expires=1975139620"), code: codeMismatch},
		"expired V2":   {r: request(get, "/a/b?AWSAccessKeyId=A&Signature=x&Expires=1175139620"), code: codeExpired},
		"endless V2":   {r: request(get, "/a/b?AWSAccessKeyId=A&Signature=x"), code: codeURLParameter},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if !IsSigned(tt.r) {
				t.Error("not told as signed")
			}
			if _, err := verify(tt.r, exampleTime.Add(tt.later)); storage.CodeOf(err) != tt.code {
				t.Errorf("%v, want %q", err, tt.code)
			}
		})
	}
}

// TestHeadersChangedInTransit signs a header with one value, and delivers the request with another one or without it.
func TestHeadersChangedInTransit(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ name, signed, sent, code string }{
		{"Expect", "100-continue", "", ""},
		{"Expect", "100-Continue", "", ""},
		{"Connection", "keep-alive", "close", ""},
		{"If-None-Match", "*", "", codeMismatch},
		{"Host", "store.example", "store.example:443", ""},
		{"Host", "store.example:80", "store.example", ""},
		{"Host", "[::1]:443", "[::1]", ""},
		{"Host", "store.example", "store.example:8443", codeMismatch},
		{"Host", "store.example:80", "store.example:443", codeMismatch},
	} {
		r := request(put, "/a", tt.name+": "+tt.signed, "Accept-Encoding: gzip", "X-Amz-Date: 20130524T000000Z")
		sign(r, "KEY", exampleSecret, "us-east-1")
		r.Header.Del("Accept-Encoding")
		r.Header.Del(tt.name)
		if tt.name == "Host" {
			r.Host = tt.sent
		} else if tt.sent != "" {
			r.Header.Set(tt.name, tt.sent)
		}
		if _, err := verify(r, exampleTime); storage.CodeOf(err) != tt.code {
			t.Errorf("%+v: %v", tt, err)
		}
	}
}

// X-Amz-Content-Sha256 need not be among the signed headers, but its value is still protected.
func TestUnlistedPayloadHeader(t *testing.T) {
	t.Parallel()
	for payload, code := range map[string]string{unsignedPayload: "", emptySHA256: codeMismatch} {
		if _, err := verify(request(get, examplePresigned, "X-Amz-Content-Sha256: "+payload), exampleTime); storage.CodeOf(err) != code {
			t.Errorf("%s: %v, want %q", payload, err, code)
		}
	}
}

func TestPresignedURLNeedNotSignTheClientKey(t *testing.T) {
	t.Parallel()
	own, source := clientKeyFields[clientKeyHeaders], clientKeyFields[sourceKeyHeaders]
	signed := []string{"host", strings.ToLower(own[0])}
	for name, tt := range map[string]struct {
		s       signature
		sent    []string
		allowed bool
	}{
		"the algorithm is signed":     {signature{presigned: true, headers: signed}, own[:], true},
		"the algorithm is not signed": {signature{presigned: true, headers: signed[:1]}, own[1:], false},
		"the key of a source":         {signature{presigned: true, headers: signed}, source[1:], false},
		"not presigned":               {signature{headers: signed}, own[:], false},
	} {
		h := http.Header{}
		for _, header := range tt.sent {
			h.Set(header, "x")
		}
		if err := tt.s.checkSignedHeaders(h); (err == nil) != tt.allowed {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestOthersAreNotSigned checks that requests of other APIs do not count as S3's.
func TestOthersAreNotSigned(t *testing.T) {
	t.Parallel()
	for target, headers := range map[string][]string{
		"/photos/a.jpg":            nil,
		"/p?Signature=x&Expires=1": {"Authorization: Bearer AWS4"},
		"/p?url=https%3A%2F%2Fb%2Fk%3FX-Amz-Signature%3Dx": {"X-Amz-Date: 20130524T000000Z"},
	} {
		if IsSigned(request(get, target, headers...)) {
			t.Errorf("%s counts as signed", target)
		}
	}
	if r := request(http.MethodOptions, "/b/k", "Access-Control-Request-Headers: content-type"); IsSigned(r) {
		t.Error("a preflight for another API counts as signed")
	}
	if r := request(http.MethodOptions, "/b/k", "Access-Control-Request-Headers: authorization,x-amz-date"); !IsSigned(r) {
		t.Error("a preflight for S3 does not count as signed")
	}
}

// TestPublishedChunks checks the examples of chunked uploads in Amazon's documentation.
func TestPublishedChunks(t *testing.T) {
	t.Parallel()
	content := strings.Repeat("a", 66560)
	body := func(signatures [3]string, trailer string) string {
		return "10000;chunk-signature=" + signatures[0] + "\r\n" + content[:65536] + "\r\n" +
			"400;chunk-signature=" + signatures[1] + "\r\n" + content[65536:] + "\r\n" +
			"0;chunk-signature=" + signatures[2] + "\r\n" + trailer + "\r\n"
	}
	for name, tt := range map[string]struct{ payload, seed, body string }{
		"chunks": {
			"STREAMING-AWS4-HMAC-SHA256-PAYLOAD", "4f232c4386841ef735655705268965c44a0e4690baa4adea153f7db9fa80a0a9", body([3]string{
				"ad80c730a21e5b8d04586a2213dd63b9a0e99e0e2307b0ade35a65485a288648",
				"0055627c9e194cb4542bae2aa5492e3c1575bbb81b612b7d234b86a503ef5497",
				"b6c6ea8a5354eaf15b3cb7646744f4275b71ea724fed81ceb9323e279d449df9",
			}, ""),
		},
		"trailer": {
			"STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER", "106e2a8a18243abcf37539882f36619c00e2dfc72633413f02d3b74544bfeb8e", body([3]string{
				"b474d8862b1487a5145d686f57f013e54db672cee1c953b3010fb58501ef5aa2",
				"1c1344b170168f8e65b41376b44b20fe354e373826ccbbe2c1d40a8cae51e5c7",
				"2ca2aba2005185cf7159c6277faf83795951dd77a3a99e6e65d5c9f85863f992",
			}, "x-amz-checksum-crc32c:sOO8/Q==\r\nx-amz-trailer-signature:d81f82fc3505edab99d459891051a732e8730629a2e4a59689829ca17fe2e435\r\n"),
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			headers := []string{
				"Host: s3.amazonaws.com", "X-Amz-Date: 20130524T000000Z", "X-Amz-Storage-Class: REDUCED_REDUNDANCY", "Content-Encoding: aws-chunked",
				"X-Amz-Decoded-Content-Length: 66560", "X-Amz-Content-Sha256: " + tt.payload,
			}
			signed := "content-encoding;content-length;host;x-amz-content-sha256;x-amz-date;x-amz-decoded-content-length;x-amz-storage-class"
			length := int64(66824)
			if name == "trailer" {
				headers = append(headers, "X-Amz-Trailer: x-amz-checksum-crc32c")
				signed, length = "content-encoding;host;x-amz-content-sha256;x-amz-date;x-amz-decoded-content-length;x-amz-storage-class;x-amz-trailer", 66946
			}
			r := request(put, "/examplebucket/chunkObject.txt", append(headers, authorization(signed, tt.seed))...)
			r.ContentLength, r.Body = length, io.NopCloser(strings.NewReader(tt.body))
			s, err := verify(r, exampleTime)
			if err != nil {
				t.Fatal(err)
			}
			b, err := newBody(r, s, true)
			if err != nil {
				t.Fatal(err)
			}
			got, err := io.ReadAll(b)
			if err != nil || !bytes.Equal(got, []byte(content)) {
				t.Errorf("%d bytes, %v", len(got), err)
			}
			if _, _, err := b.verify(); err != nil {
				t.Error(err)
			}
		})
	}
}

// The names of parameters are in order, even if one begins with another.
func TestCanonicalQuery(t *testing.T) {
	t.Parallel()
	q := url.Values{"x-amz-meta-file-name": {"2"}, "x-amz-meta-file": {"1", "0"}, "a1": {""}, "a": {"="}, "X-Amz-Signature": {"s"}}
	want := []string{
		"a=%3D&a1=&x-amz-meta-file=0&x-amz-meta-file=1&x-amz-meta-file-name=2",
		"a=%3D&a1=&x-amz-meta-file=1&x-amz-meta-file=0&x-amz-meta-file-name=2",
	}
	if got := canonicalQueries(q); !slices.Equal(got, want) {
		t.Errorf("%s, want %s", got, want)
	}
}

// TestSignedDate reads the time of a signature from Date, in the forms that clients write.
func TestSignedDate(t *testing.T) {
	t.Parallel()
	for _, date := range []string{"Fri, 24 May 2013 00:00:00 GMT", "Fri, 24 May 2013 00:00:00 -0000", "Friday, 24-May-13 00:00:00 GMT"} {
		r := request(get, "/test.txt", "Date: "+date, authorization("date;host", "0"))
		if s, err := parseSignature(r, nil); err != nil || s.date != "20130524T000000Z" {
			t.Errorf("%s: %+v, %v", date, s, err)
		}
	}
}
