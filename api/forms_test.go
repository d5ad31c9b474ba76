package api

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"ringbin/node/service/objects"
)

// formOf returns a form with a file, whose other fields are given as names and values.
func formOf(pairs ...string) string {
	var b strings.Builder
	for i := 0; i < len(pairs); i += 2 {
		b.WriteString("--x\r\nContent-Disposition: form-data; name=\"" + pairs[i] + "\"\r\n\r\n" + pairs[i+1] + "\r\n")
	}
	return b.String() + "--x\r\nContent-Disposition: form-data; name=\"file\"; filename=\"f.txt\"\r\n\r\nprivate\r\n--x--\r\n"
}

const formType = "multipart/form-data; boundary=x"

// TestFormsForBuckets checks that forms for buckets reach the S3 API on the port that all APIs share, and that no other
// API makes a paste of their file.
func TestFormsForBuckets(t *testing.T) {
	t.Parallel()
	c := openCustomer(t)
	var key struct{ ID, Key string }
	made := request(t, http.MethodPost, c.base+"/api/admin/accounts/"+c.account+"/apikeys", `{"name":"k","api":"s3"}`,
		"X-Admin-Token", c.n.AdminToken(), "Content-Type", "application/json")
	if err := json.Unmarshal([]byte(made.body), &key); err != nil {
		t.Fatal(err)
	}
	caller, _, err := c.n.Service().Accounts.Key(t.Context(), key.ID)
	if err == nil {
		_, err = c.n.Service().Objects.CreateBucket(t.Context(), caller, objects.NewBucket{Name: "photos"})
	}
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now().UTC()
	scope := now.Format("20060102") + "/ringbin/s3/aws4_request"
	policy := base64.StdEncoding.EncodeToString([]byte(`{"expiration":"` + now.Add(time.Hour).Format(time.RFC3339) +
		`","conditions":[{"bucket":"photos"},{"key":"a"},["starts-with","$x-amz-algorithm",""],["starts-with","$x-amz-credential",""]]}`))
	sum := []byte("AWS4" + key.Key)
	for _, text := range append(strings.Split(scope, "/"), policy) {
		h := hmac.New(sha256.New, sum)
		h.Write([]byte(text))
		sum = h.Sum(nil)
	}
	form := formOf("key", "a", "policy", policy, "x-amz-algorithm", "AWS4-HMAC-SHA256", "x-amz-credential", key.ID+"/"+scope, "x-amz-signature", hex.EncodeToString(sum))
	for _, tt := range []struct {
		method, path, body string
		header             []string
		status             int
		want               string
	}{
		{http.MethodPost, "/photos", form, nil, 204, ""},
		{http.MethodPost, "/photos/", form, []string{"X-Api-Key", c.newKey(c.account, "hashbin", "")}, 204, ""},
		{http.MethodPost, "/photos", formOf("key", "a"), nil, 403, "<Code>AccessDenied</Code>"},
		{http.MethodPost, "/photos", form, []string{"Content-Type", "text/plain"}, 405, `"success":false`},
		{http.MethodPost, "/upload", form, nil, 403, "<Code>AccessDenied</Code>"}, // the policy names another bucket
		{http.MethodPost, "/documents", form, nil, 403, "<Code>AccessDenied</Code>"},
		{http.MethodPost, "/admin/", form, nil, 403, "<Code>AccessDenied</Code>"},
		{http.MethodPost, "/dashboard", form, nil, 403, "<Code>AccessDenied</Code>"},
		{http.MethodPost, "/documents", formOf("policy", policy), nil, 403, "<Code>AccessDenied</Code>"},
		{http.MethodPost, "/", form, nil, 400, "This form is for an S3 bucket"},
		{http.MethodPost, "/", formOf("AWSAccessKeyId", "nobody"), nil, 400, "This form is for an S3 bucket"},
		{http.MethodPost, "/upload", formOf("policy", "accepted", "comment", strings.Repeat("x", 40<<10)), nil, 200, `"success":true`},
		{http.MethodPost, "/upload", formOf(), nil, 200, `"success":true`},
		{http.MethodOptions, "/photos", "", []string{"Access-Control-Request-Method", "POST", "Origin", "https://app.example"}, 204, ""},
	} {
		a := request(t, tt.method, c.base+tt.path, tt.body, append([]string{"Content-Type", formType}, tt.header...)...)
		if a.status != tt.status || !strings.Contains(a.body, tt.want) || tt.want == "" && a.header.Get("X-Amz-Request-Id") == "" {
			t.Errorf("%s %s %v: %d %s", tt.method, tt.path, tt.header, a.status, a.body)
		}
	}
	if o, err := c.n.Service().Objects.Object(t.Context(), caller, objects.Name{Bucket: "photos", Key: "a"}); err != nil || o.Size != int64(len("private")) {
		t.Errorf("%+v, %v", o, err)
	}
}
