package s3

import (
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/meta"
)

func signV2(secret, text string) string {
	h := hmac.New(sha1.New, []byte(secret))
	h.Write([]byte(text))
	return base64.StdEncoding.EncodeToString(h.Sum(nil))
}

// TestSignatureV2 checks what a signature covers, and that the holder of a presigned URL can't extend it.
func TestSignatureV2(t *testing.T) {
	t.Parallel()
	const date, old = "Fri, 24 May 2013 00:00:00 GMT", "Thu, 23 May 2013 00:00:00 GMT"
	header := func(text string) string { return "Authorization: AWS KEY:" + signV2(exampleSecret, text) }
	link := func(headers string) string {
		return "/b/k?AWSAccessKeyId=KEY&Expires=1975139620&Signature=" + url.QueryEscape(signV2(exampleSecret, "PUT\n\n\n1975139620\n"+headers+"/b/k"))
	}
	private := link("x-amz-acl:private\n") + "&x-amz-acl=private"
	for name, tt := range map[string]struct {
		r    *http.Request
		code string
	}{
		"header":             {request(put, "/b/k?uploadId=u&partNumber=1", "Date: "+date, "Content-Type: a/b", header("PUT\n\na/b\n"+date+"\n/b/k?partNumber=1&uploadId=u")), ""},
		"x-amz-date":         {request(get, "/b/k", "Date: "+old, "X-Amz-Date: "+date, header("GET\n\n\n\nx-amz-date:"+date+"\n/b/k")), ""},
		"sorted by name":     {request(put, link("x-amz-meta-a:1\nx-amz-meta-a-b:2\n"), "X-Amz-Meta-A-B: 2", "X-Amz-Meta-A: 1"), ""},
		"bucket with slash":  {request(get, "/b?prefix=a", "Date: "+date, header("GET\n\n\n"+date+"\n/b/")), ""},
		"object with slash":  {request(get, "/b/k/", "Date: "+date, header("GET\n\n\n"+date+"\n/b/k")), codeMismatch},
		"replayed":           {request(get, "/b/k", "Date: "+old, header("GET\n\n\n"+old+"\n/b/k")), codeSkewed},
		"no signature":       {request(get, "/b/k", "Authorization: AWS KEY"), codeMalformed},
		"URL":                {request(put, link("")), ""},
		"header in the URL":  {request(put, private), ""},
		"added header":       {request(put, link(""), "X-Amz-Copy-Source: /b/secret"), codeMismatch},
		"added parameter":    {request(put, link("")+"&X-Amz-Copy-Source=/b/secret"), codeMismatch},
		"added subresource":  {request(put, link("")+"&retention"), codeMismatch},
		"added content type": {request(put, link(""), "Content-Type: ", "Content-Type: text/html"), codeMismatch},
		"overriding header":  {request(put, private, "X-Amz-Acl: public-read"), codeMismatch},
		"second spelling":    {request(put, private+"&X-Amz-Acl=public-read"), codeURLParameter},
		"merged headers":     {request(put, link("x-amz-meta-a:1\nx-amz-tagging:a\n")+"&x-amz-meta-a=1%0Ax-amz-tagging:a"), codeURLParameter},
	} {
		if _, err := verify(tt.r, exampleTime); storage.CodeOf(err) != tt.code {
			t.Errorf("%s: %v, want %q", name, err, tt.code)
		}
	}
}

// Clients leave newer subresources out of the signature. That must never turn one signed request into another write.
func TestSignatureV2WithOmittedSubresource(t *testing.T) {
	t.Parallel()
	const date, digest = "Fri, 24 May 2013 00:00:00 GMT", "1B2M2Y8AsgTpgAmY7PhCfg=="
	signed := func(method, target, md5, resource string) *http.Request {
		r := request(method, target, "Date: "+date, "Authorization: AWS KEY:"+signV2(exampleSecret, method+"\n"+md5+"\n\n"+date+"\n"+resource))
		if md5 != "" {
			r.Header.Set("Content-Md5", md5)
		}
		return r
	}
	link := "/b/k?AWSAccessKeyId=KEY&Expires=1975139620&Signature=" + url.QueryEscape(signV2(exampleSecret, "GET\n\n\n1975139620\n/b/k"))
	const accepted, useV4, wrongSecret = "", "use Signature Version 4", "check the secret"
	for name, tt := range map[string]struct {
		r    *http.Request
		want string
	}{
		"read":                 {signed(get, "/b/?object-lock=", "", "/b/"), accepted},
		"read of a version":    {signed(get, "/b/k?attributes&versionId=null", "", "/b/k?versionId=null"), accepted},
		"write with a digest":  {signed(put, "/b?object-lock", digest, "/b/"), accepted},
		"write without one":    {signed(put, "/b/k?retention", "", "/b/k"), useV4},
		"deletion":             {signed(del, "/b?publicAccessBlock", digest, "/b"), useV4},
		"presigned URL":        {request(get, link+"&attributes"), useV4},
		"older subresource":    {signed(get, "/b/k?acl", "", "/b/k"), wrongSecret},
		"omitted version":      {signed(get, "/b/k?attributes&versionId=null", "", "/b/k"), wrongSecret},
		"signed another path":  {signed(get, "/b/k?attributes", "", "/b/other"), wrongSecret},
		"signed another query": {signed(get, "/b/k?attributes", "", "/b/k?retention"), wrongSecret},
	} {
		_, err := verify(tt.r, exampleTime)
		if (err == nil) != (tt.want == accepted) || err != nil && !strings.Contains(errorResponseFor(err).text, tt.want) {
			t.Errorf("%s: %v, want %q", name, err, tt.want)
		}
	}
}

func TestSignatureV2CoversAllSubresources(t *testing.T) {
	t.Parallel()
	if !slices.IsSorted(signedParametersV2) {
		t.Error("the parameters must be sorted, because they are signed in this order")
	}
	for _, op := range table {
		if op.subresource != "" && !slices.Contains(signedParametersV2, op.subresource) {
			t.Errorf("a presigned URL can be turned into %s", op.name)
		}
	}
}

// TestRequireSignatureV4 uploads with a header, a presigned URL and a form, with and without the setting.
func TestRequireSignatureV4(t *testing.T) {
	t.Parallel()
	r, _ := newBucket(t)
	for _, required := range []bool{false, true} {
		r.set(t, meta.SettingsPatch{S3: &meta.S3Patch{RequireSignatureV4: &required}})
		upload := func(query string, header http.Header) received {
			q, err := http.NewRequestWithContext(t.Context(), put, r.url+"/photos/a"+query, strings.NewReader("hello"))
			if err != nil {
				t.Fatal(err)
			}
			q.Header = header
			return roundTrip(t, q)
		}
		signed := func(date string) string { return signV2(testSecret, "PUT\n\n\n"+date+"\n/photos/a") }
		date, expires := time.Now().UTC().Format(http.TimeFormat), strconv.FormatInt(time.Now().Add(time.Hour).Unix(), 10)
		for name, got := range map[string]received{
			"header": upload("", http.Header{"Date": {date}, "Authorization": {"AWS KEY:" + signed(date)}}),
			"URL":    upload("?AWSAccessKeyId=KEY&Expires="+expires+"&Signature="+url.QueryEscape(signed(expires)), http.Header{}),
			"form":   testForm{file: "hello", v2: true}.send(t, r),
		} {
			if got.status >= 300 != required || strings.Contains(got.text, "s3.require_signature_v4") != required {
				t.Errorf("%s, required %t: %d %s", name, required, got.status, got.text)
			}
		}
	}
}

// TestChecksumInURLV2 uploads an object and a part to URLs as boto3 signs them, with the checksum in the query.
func TestChecksumInURLV2(t *testing.T) {
	t.Parallel()
	r, _ := newBucket(t)
	u, err := r.Objects.Begin(t.Context(), r.owner, objects.Write{Bucket: "photos", Key: "a"})
	if err != nil {
		t.Fatal(err)
	}
	const sum, expires = "NhCmhg==", "4000000000" // the CRC32 of "hello"
	for _, resource := range []string{"/photos/a?", "/photos/a?partNumber=1&uploadId=" + u.ID + "&"} {
		signed := signV2(testSecret, "PUT\n\n\n"+expires+"\nx-amz-checksum-crc32:"+sum+"\n"+resource[:len(resource)-1])
		query := url.Values{"AWSAccessKeyId": {"KEY"}, "Expires": {expires}, "Signature": {signed}, "x-amz-checksum-crc32": {sum}}
		for body, want := range map[string]int{"hello": http.StatusOK, "hellO": http.StatusBadRequest} {
			q, err := http.NewRequestWithContext(t.Context(), put, r.url+resource+query.Encode(), strings.NewReader(body))
			if err != nil {
				t.Fatal(err)
			}
			if got := roundTrip(t, q); got.status != want {
				t.Errorf("%s with %s: %d %s", resource, body, got.status, got.text)
			}
		}
	}
}
