package s3

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// serveSigned returns the response to a signed request, with header names as they are sent.
func serveSigned(r *rig, q *http.Request) *httptest.ResponseRecorder {
	if q.Header.Get("Authorization") == "" {
		sign(q, "KEY", testSecret, Region)
	}
	w := httptest.NewRecorder()
	r.handler.ServeHTTP(w, q)
	return w
}

func TestETagSpelling(t *testing.T) {
	t.Parallel()
	r, _ := newBucket(t)
	for _, q := range []*http.Request{
		request(put, "/photos/a"), request(get, "/photos/a"), request(head, "/photos/a"), request(get, "/photos/a", "If-None-Match: *"),
		request(put, "/photos/b", "X-Amz-Copy-Source: /photos/a"),
	} {
		w := serveSigned(r, q)
		var names strings.Builder
		if err := w.Header().Write(&names); err != nil || !strings.Contains(names.String(), "ETag: ") || strings.Contains(names.String(), "Etag") {
			t.Errorf("%s: %d %v, %v", q.Method, w.Code, w.Header(), err)
		}
	}
}

func TestNotModifiedHasDate(t *testing.T) {
	t.Parallel()
	r, _ := newBucket(t)
	serveSigned(r, request(put, "/photos/a"))
	want := serveSigned(r, request(head, "/photos/a")).Header().Get("Last-Modified")
	if w := serveSigned(r, request(get, "/photos/a", "If-None-Match: *")); w.Code != http.StatusNotModified || w.Header().Get("Last-Modified") != want {
		t.Errorf("%d %v, want 304 with Last-Modified %s", w.Code, w.Header(), want)
	}
}

func TestHeadNamesError(t *testing.T) {
	t.Parallel()
	r, _ := newBucket(t)
	for target, code := range map[string]string{"/photos/a": "NoSuchKey", "/nothing/a": "NoSuchBucket", "/photos/a?" + strings.Repeat("x", 5000): "NotImplemented"} {
		h := serveSigned(r, request(head, target)).Header()
		if text := h.Get("X-Minio-Error-Desc"); h.Get("X-Minio-Error-Code") != code || text == "" || len(text) > 300 {
			t.Errorf("%.20s: %v, want %s with a short description", target, h, code)
		}
	}
	serveSigned(r, request(put, "/photos/a"))
	if w := serveSigned(r, request(head, "/photos/a", `If-Match: "0"`)); w.Code != http.StatusPreconditionFailed || w.Header().Get("X-Minio-Error-Desc") != "" {
		t.Errorf("%d %v, want 412 without a description", w.Code, w.Header())
	}
}

// TestMinIOExtensions checks that each missing extension gets 501 with an alternative.
func TestMinIOExtensions(t *testing.T) {
	t.Parallel()
	r, _ := newBucket(t)
	const iam = "Authorization: AWS4-HMAC-SHA256 Credential=KEY/20130524/us-east-1/iam/aws4_request,SignedHeaders=host,Signature=0"
	for q, advice := range map[*http.Request]string{
		request(post, "/", iam):                                                 "ringbin key create",
		request(post, "/photos/a.csv?select=&select-type=2"):                    "S3 Select",
		request(put, "/minio/admin/v3/add-user?accessKey=app"):                  "ringbin key create",
		request(post, "/minio/admin/v3/service?action=restart"):                 "ringbin key create",
		request(get, "/minio/admin/v3/info?metrics=", "User-Agent: madmin-go"):  "ringbin key create",
		request(get, "/photos?events=b&events=a&suffix=.jpg"):                   "ringbin s3 target add",
		request(put, "/photos/a.tar", "X-Amz-Meta-Snowball-Auto-Extract: true"): "separately",
		request(get, "/photos/a.zip/b", "X-Minio-Extract: true"):                "whole archive",
		request(del, "/photos/a", "X-Minio-Force-Delete: true"):                 "mc rm",
	} {
		if w := serveSigned(r, q); w.Code != http.StatusNotImplemented || !strings.Contains(w.Body.String(), advice) {
			t.Errorf("%s %s: %d %s", q.Method, q.URL, w.Code, w.Body)
		}
	}
	for _, target := range []string{"/minio", "/minio/admin/v3/notes"} {
		if w := serveSigned(r, request(put, target)); w.Code != http.StatusOK {
			t.Errorf("a bucket called minio: PUT %s: %d %s", target, w.Code, w.Body)
		}
	}
}

// The clients of STS and IAM look for the error inside ErrorResponse, and those of S3 outside it.
func TestSTSErrorFormat(t *testing.T) {
	t.Parallel()
	r, _ := newBucket(t)
	const credential, form = "Authorization: AWS4-HMAC-SHA256 Credential=KEY/20130524/us-east-1/", "Content-Type: application/x-www-form-urlencoded; charset=utf-8"
	for name, q := range map[string]*http.Request{
		"IAM":          request(post, "/", credential+"iam/aws4_request,SignedHeaders=host,Signature=0"),
		"in the query": request(post, "/?Action=AssumeRoleWithWebIdentity"),
		"in a form":    request(post, "/", form),
	} {
		w := serveSigned(r, q)
		if want := "<Error><Type>Sender</Type><Code>NotImplemented</Code><Message>ringbin does not support IAM"; !strings.Contains(w.Body.String(), `/">`+want) {
			t.Errorf("%s: %d %s", name, w.Code, w.Body)
		}
	}
	if w := serveSigned(r, request(post, "/photos/a", form)); strings.Contains(w.Body.String(), "ErrorResponse") {
		t.Errorf("a request for an object: %s", w.Body)
	}
}

func TestListWithMetadata(t *testing.T) {
	t.Parallel()
	r, _ := newBucket(t)
	serveSigned(r, request(put, "/photos/a", "Content-Type: text/plain", "X-Amz-Meta-Colour: a&b", "X-Amz-Meta-No*Name: x"))
	const want = "<UserMetadata><content-type>text/plain</content-type><X-Amz-Meta-Colour>a&amp;b</X-Amz-Meta-Colour></UserMetadata>"
	for query, listed := range map[string]bool{"list-type=2": false, "list-type=2&metadata=true": true} {
		if w := serveSigned(r, request(get, "/photos?"+query)); w.Code != http.StatusOK || strings.Contains(w.Body.String(), want) != listed {
			t.Errorf("%s: %d %s", query, w.Code, w.Body)
		}
	}
}

// A compressing proxy marks the ETag as weak, and the client sends it back that way.
func TestWeakETagInWrite(t *testing.T) {
	t.Parallel()
	r, _ := newBucket(t)
	serveSigned(r, request(put, "/photos/a"))
	for etag, status := range map[string]int{`W/"d41d8cd98f00b204e9800998ecf8427e"`: http.StatusOK, `W/"0"`: http.StatusPreconditionFailed} {
		if w := serveSigned(r, request(put, "/photos/a", "If-Match: "+etag)); w.Code != status {
			t.Errorf("%s: %d, want %d", etag, w.Code, status)
		}
	}
}
