package s3

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"mime/multipart"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"ringbin/storage/meta"
)

// testForm is a form for the bucket photos. An empty value leaves a field out.
type testForm struct {
	conditions string            // further ones of the policy, as JSON behind a comma
	lifetime   time.Duration     // 0: a minute
	secret     string            // "": the right one
	fields     map[string]string // in place of the usual ones
	file       string
	v2         bool        // sign with Signature Version 2
	host       string      // "": that of the rig, with the bucket in the path
	header     http.Header // of the HTTP request; the value DIGEST becomes the SHA-256 of the form
}

func (f testForm) send(t *testing.T, r *rig) received {
	t.Helper()
	now := time.Now().UTC()
	s := signature{date: now.Format(stampFormat), scope: now.Format("20060102") + "/ringbin/s3/aws4_request"}
	if f.secret == "" {
		f.secret = testSecret
	}
	s.deriveSigningKey(f.secret)
	if f.lifetime == 0 {
		f.lifetime = time.Minute
	}
	policy := fmt.Sprintf(`{"expiration":%q,"conditions":[{"bucket":"photos"},["starts-with","$key","up/"],{"x-amz-algorithm":%q},
		{"x-amz-credential":"KEY/%s"},{"x-amz-date":%q}%s]}`, now.Add(f.lifetime).Format(time.RFC3339), algorithm, s.scope, s.date, f.conditions)
	policy = base64.StdEncoding.EncodeToString([]byte(policy))
	if other, ok := f.fields["policy"]; ok {
		policy = other
	}
	values := map[string]string{
		"key": "up/a", "policy": policy, "x-amz-algorithm": algorithm, "x-amz-credential": "KEY/" + s.scope, "X-Amz-Date": s.date,
		"X-Amz-Signature": hex.EncodeToString(hmacSHA256(s.key, policy)),
	}
	if f.v2 {
		values["X-Amz-Signature"], values["AWSAccessKeyId"], values["signature"] = "", "KEY", signV2(f.secret, policy)
	}
	maps.Copy(values, f.fields)
	var body bytes.Buffer
	w := multipart.NewWriter(&body)
	var failed error
	for name, value := range values {
		if value != "" {
			failed = errors.Join(failed, w.WriteField(name, value))
		}
	}
	part, err := w.CreateFormFile("file", "f.txt")
	_, wrote := io.WriteString(part, f.file)
	if err := errors.Join(failed, err, wrote, w.WriteField("after", "ignored"), w.Close()); err != nil {
		t.Fatal(err)
	}
	q, err := http.NewRequestWithContext(t.Context(), post, r.url+"/photos", &body)
	if err != nil {
		t.Fatal(err)
	}
	q.Header.Set("Content-Type", w.FormDataContentType())
	for name := range f.header {
		sum := sha256.Sum256(body.Bytes())
		q.Header.Set(name, strings.ReplaceAll(f.header.Get(name), "DIGEST", "sha-256=:"+base64.StdEncoding.EncodeToString(sum[:])+":"))
	}
	if f.host != "" {
		q.Host, q.URL.Path = f.host, "/"
	}
	return roundTrip(t, q)
}

// TestForms sends forms to a bucket. Nothing is stored for those that are refused.
func TestForms(t *testing.T) {
	t.Parallel()
	type values = map[string]string
	const images = `,["starts-with","$Content-Type","image/"]`
	for name, tt := range map[string]struct {
		form   testForm
		status int
		want   string // in the response; for status 204 the key of the object
	}{
		"plain":                   {testForm{file: "hello"}, 204, "up/a"},
		"name of the file":        {testForm{file: "hello", fields: values{"key": "up/${filename}"}}, 204, "up/f.txt"},
		"status 201":              {testForm{file: "hello", conditions: `,{"success_action_status":"201"}`, fields: values{"success_action_status": "201"}}, 201, "<Key>up/a</Key><ETag>&#34;5d41402abc4b2a76b9719d911017c592&#34;</ETag></PostResponse>"},
		"status 200":              {testForm{file: "hello", conditions: `,{"success_action_status":200}`, fields: values{"success_action_status": "200"}}, 200, ""},
		"ignored field":           {testForm{file: "hello", fields: values{"x-ignore-me": "x"}}, 204, "up/a"},
		"size at the limit":       {testForm{file: "hello", conditions: `,["content-length-range",5,"5"]`}, 204, "up/a"},
		"checksum":                {testForm{file: "hello", conditions: `,["eq","$x-amz-checksum-crc32","NhCmhg=="]`, fields: values{"x-amz-checksum-crc32": "NhCmhg=="}}, 204, "up/a"},
		"checksum, no condition":  {testForm{file: "hello", fields: values{"x-amz-checksum-crc32": "NhCmhg=="}}, 204, "up/a"},
		"wrong checksum":          {testForm{file: "hellO", conditions: `,["eq","$x-amz-checksum-crc32","NhCmhg=="]`, fields: values{"x-amz-checksum-crc32": "NhCmhg=="}}, 400, "BadDigest"},
		"too large":               {testForm{file: "hello!", conditions: `,["content-length-range",1,5]`}, 400, "EntityTooLarge"},
		"too small":               {testForm{file: "hell", conditions: `,["content-length-range",5,9]`}, 400, "EntityTooSmall"},
		"elsewhere":               {testForm{file: "hello", fields: values{"key": "else"}}, 403, `requires key to begin with &#34;up/&#34;`},
		"expired":                 {testForm{file: "hello", lifetime: -time.Minute}, 403, "has expired"},
		"field without a word":    {testForm{file: "hello", fields: values{"Content-Type": "text/html"}}, 403, "no condition for the field content-type"},
		"condition is not met":    {testForm{file: "hello", conditions: `,{"acl":"private"}`}, 403, `requires acl to be &#34;private&#34;`},
		"wrong secret":            {testForm{file: "hello", secret: "other"}, 403, "SignatureDoesNotMatch"},
		"no signature":            {testForm{file: "hello", fields: values{"X-Amz-Signature": ""}}, 403, "AccessDenied"},
		"version 2":               {testForm{file: "hello", v2: true}, 204, "up/a"},
		"version 2, wrong secret": {testForm{file: "hello", v2: true, secret: "other"}, 403, "SignatureDoesNotMatch"},
		"version 2, no signature": {testForm{file: "hello", v2: true, fields: values{"signature": ""}}, 400, "InvalidArgument"},
		"version 2, elsewhere":    {testForm{file: "hello", v2: true, fields: values{"key": "else"}}, 403, "AccessDenied"},
		"list of allowed types":   {testForm{file: "hello", conditions: images, fields: values{"Content-Type": "image/png, image/gif"}}, 204, "up/a"},
		"list that ends in HTML":  {testForm{file: "hello", conditions: images, fields: values{"Content-Type": "image/png,text/html"}}, 403, "AccessDenied"},
		"unknown key":             {testForm{file: "hello", fields: values{"x-amz-credential": "RB/20260101/ringbin/s3/aws4_request"}}, 403, "InvalidAccessKeyId"},
		"policy is no JSON":       {testForm{file: "hello", fields: values{"policy": "e30"}}, 400, "InvalidPolicyDocument"},
		"policy without an end":   {testForm{file: "hello", fields: values{"policy": "e30="}}, 400, "InvalidPolicyDocument"},
		"unknown condition":       {testForm{file: "hello", conditions: `,["ends-with","$key","a"]`}, 400, "InvalidPolicyDocument"},
		"large fields":            {testForm{file: "hello", fields: values{"x-ignore-me": strings.Repeat("x", formBytesMax)}}, 400, "MaxPostPreDataLengthExceeded"},
		"encryption":              {testForm{file: "hello", conditions: `,["starts-with","$x-amz-server-side-encryption",""]`, fields: values{"x-amz-server-side-encryption": "aws:kms"}}, 501, "NotImplemented"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, _ := newBucket(t)
			response := tt.form.send(t, r)
			all := r.stored(t)
			if response.status != tt.status || tt.status != 204 && !strings.Contains(response.text, tt.want) {
				t.Errorf("%d %s", response.status, response.text)
			}
			if tt.status >= 400 {
				if len(all) > 0 {
					t.Errorf("stored %v", all)
				}
				return
			}
			if tt.status == 204 && (string(all[tt.want].bytes) != "hello" || response.header.Get("Location") != r.url+"/photos/"+tt.want) {
				t.Errorf("stored %v, Location %s", all, response.header.Get("Location"))
			}
		})
	}
}

// TestFilenameInAllFields checks that ${filename} is escaped as each field requires, and can't inflate a form.
func TestFilenameInAllFields(t *testing.T) {
	t.Parallel()
	values := map[string]string{"x-amz-meta-name": "${filename}", "success_action_redirect": "/?f=${filename}", "tagging": "<Value>${filename}</Value>"}
	want := map[string]string{"x-amz-meta-name": "a&b", "success_action_redirect": "/?f=a%26b", "tagging": "<Value>a&amp;b</Value>"}
	if err := expandFilename(values, `C:\files\a&b`); err != nil || !maps.Equal(values, want) {
		t.Errorf("%v, %v", values, err)
	}
	if err := expandFilename(map[string]string{"key": strings.Repeat("${filename}", 100)}, strings.Repeat("a", 1000)); err == nil {
		t.Error("the fields may grow beyond their limit")
	}
}

// TestFormHeaders checks that the HTTP headers of a form are applied or refused, like its fields.
func TestFormHeaders(t *testing.T) {
	t.Parallel()
	const tagged = `,{"x-amz-meta-a":"b"}`
	r, _ := newBucket(t)
	wrong := http.Header{"Content-Md5": {"XUFAKrxLKna5cZ2REBfFkg=="}}
	for name, tt := range map[string]struct {
		form   testForm
		status int
		want   string
	}{
		"resumed":           {testForm{header: http.Header{"Content-Range": {"bytes 5-9/10"}}}, 400, "Content-Range"},
		"digest":            {testForm{header: http.Header{"Content-Digest": {"DIGEST"}}}, 204, ""},
		"wrong digest":      {testForm{header: wrong}, 400, "Content-MD5"},
		"with a large file": {testForm{header: wrong, file: strings.Repeat("a", 100_000)}, 400, "Content-MD5"},
		"condition":         {testForm{header: http.Header{"If-Match": {"*"}}}, 404, "NoSuchKey"},
		"not a field":       {testForm{header: http.Header{"X-Amz-Meta-A": {"b"}}}, 501, "x-amz-meta-a"},
		"repeats a field":   {testForm{header: http.Header{"X-Amz-Meta-A": {"b"}}, conditions: tagged, fields: map[string]string{"x-amz-meta-a": "b"}}, 204, ""},
		"rejected field":    {testForm{conditions: `,{"x-amz-write-offset-bytes":"5"}`, fields: map[string]string{"x-amz-write-offset-bytes": "5"}}, 501, "offset"},
		"another owner":     {testForm{conditions: `,{"x-amz-expected-bucket-owner":"a"}`, fields: map[string]string{"x-amz-expected-bucket-owner": "a"}}, 403, "owner"},
	} {
		r.empty(t, "photos")
		got := tt.form.send(t, r)
		if _, stored := r.stored(t)["up/a"]; got.status != tt.status || !strings.Contains(got.text, tt.want) || stored != (tt.status == 204) {
			t.Errorf("%s: %d %s, stored: %t", name, got.status, got.text, stored)
		}
	}
}

// TestFormAtHost sends a form to the host of its bucket.
func TestFormAtHost(t *testing.T) {
	t.Parallel()
	r, _ := newBucket(t)
	response := testForm{file: "hello", host: "photos." + TestDomain}.send(t, r)
	if response.status != http.StatusNoContent || response.header.Get("Location") != "http://photos."+TestDomain+"/up/a" || string(r.stored(t)["up/a"].bytes) != "hello" {
		t.Errorf("%+v", response)
	}
}

// TestFormRedirects checks that a browser is sent on, and that the object keeps the headers of the form.
func TestFormRedirects(t *testing.T) {
	t.Parallel()
	r, _ := newBucket(t)
	to, err := json.Marshal("https://app.example/done?a=b")
	if err != nil {
		t.Fatal(err)
	}
	response := testForm{
		file: "hello", conditions: `,{"success_action_redirect":` + string(to) + `},["starts-with","$Content-Type","text/"],["starts-with","$x-amz-meta-colour",""],["starts-with","$tagging",""]`,
		fields: map[string]string{
			"success_action_redirect": "https://app.example/done?a=b", "Content-Type": "text/plain", "x-amz-meta-colour": "blue",
			"tagging": "<Tagging><TagSet><Tag><Key>team</Key><Value>a &amp; b</Value></Tag></TagSet></Tagging>",
		},
	}.send(t, r)
	want := "https://app.example/done?a=b&bucket=photos&etag=%225d41402abc4b2a76b9719d911017c592%22&key=up%2Fa"
	if response.status != http.StatusSeeOther || response.header.Get("Location") != want {
		t.Errorf("%+v", response)
	}
	o := r.stored(t)["up/a"]
	if o.Header.ContentType != "text/plain" || o.Header.Meta["colour"] != "blue" || !slices.Equal(o.Properties.Tags, []meta.Tag{{Key: "team", Value: "a & b"}}) {
		t.Errorf("stored %+v", o)
	}
}
