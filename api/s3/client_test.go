package s3

import (
	"bytes"
	"crypto/tls"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

// newClient returns a client of another author for a rig, over HTTP or over HTTPS. Over HTTPS, clients
// send other forms of bodies.
func newClient(t *testing.T, r *rig, secure, trailing bool) *minio.Client {
	t.Helper()
	server := httptest.NewUnstartedServer(r.handler)
	if secure {
		server.StartTLS()
	} else {
		server.Start()
	}
	t.Cleanup(server.Close)
	_, address, _ := strings.Cut(server.URL, "://")
	c, err := minio.New(address, &minio.Options{
		Creds: credentials.NewStaticV4("KEY", testSecret, ""), Secure: secure, Region: "ringbin", BucketLookup: minio.BucketLookupPath,
		TrailingHeaders: trailing,
		Transport:       &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}},
	})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// TestClient stores and reads content with minio-go in each of its ways.
func TestClient(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct{ secure, trailing bool }{
		"HTTP": {}, "HTTP, trailing checksums": {trailing: true}, "HTTPS": {secure: true}, "HTTPS, trailing checksums": {true, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx := t.Context()
			r := newRig(t)
			c := newClient(t, r, tt.secure, tt.trailing)
			if err := c.MakeBucket(ctx, "photos", minio.MakeBucketOptions{}); err != nil {
				t.Fatal(err)
			}
			for _, size := range []int{0, 6, 100_000, 6 << 20} {
				content := make([]byte, size)
				_, _ = rand.NewChaCha8([32]byte{1}).Read(content)
				for _, part := range []uint64{0, 5 << 20} {
					o := minio.PutObjectOptions{PartSize: part, UserMetadata: map[string]string{"colour": "blue"}}
					put, err := c.PutObject(ctx, "photos", "a b+ü%2F", bytes.NewReader(content), int64(size), o)
					if err != nil {
						t.Fatalf("%d bytes in parts of %d: %v", size, part, err)
					}
					o2, err := c.GetObject(ctx, "photos", "a b+ü%2F", minio.GetObjectOptions{Checksum: true})
					if err != nil {
						t.Fatal(err)
					}
					got, err := io.ReadAll(o2)
					info, statErr := o2.Stat()
					if err != nil || statErr != nil || !bytes.Equal(got, content) || info.ETag != put.ETag || info.UserMetadata["Colour"] != "blue" {
						t.Errorf("%d bytes in parts of %d: got %d, %+v, %v", size, part, len(got), info, err)
					}
				}
			}
			for o := range c.ListObjects(ctx, "photos", minio.ListObjectsOptions{Recursive: true}) {
				if o.Err != nil || o.Key != "a b+ü%2F" || o.Size != 6<<20 {
					t.Errorf("listed %+v", o)
				}
			}
			link, err := c.PresignedGetObject(ctx, "photos", "a b+ü%2F", time.Hour, url.Values{"response-content-type": {"text/plain"}})
			if err != nil {
				t.Fatal(err)
			}
			r.get(t, link.String())
			if err := c.RemoveObject(ctx, "photos", "a b+ü%2F", minio.RemoveObjectOptions{}); err != nil {
				t.Error(err)
			}
			if err := c.RemoveBucket(ctx, "photos"); err != nil {
				t.Error(err)
			}
		})
	}
}

// TestSignedUpload checks that a URL for an upload needs no other header, that headers in its query
// count, and that checksums there do not.
func TestSignedUpload(t *testing.T) {
	t.Parallel()
	r, _ := newBucket(t)
	c := newClient(t, r, false, false)
	send := func(extra url.Values, headers http.Header) int {
		link, err := c.Presign(t.Context(), put, "photos", "a", time.Hour, extra)
		if err != nil {
			t.Fatal(err)
		}
		q, err := http.NewRequestWithContext(t.Context(), put, link.String(), strings.NewReader("hello"))
		if err != nil {
			t.Fatal(err)
		}
		if headers != nil {
			q.Header = headers
		}
		response, err := http.DefaultTransport.RoundTrip(q)
		if err != nil {
			t.Fatal(err)
		}
		_ = response.Body.Close()
		return response.StatusCode
	}
	if status := send(url.Values{"x-amz-checksum-crc32": {"AAAAAA=="}, "x-amz-sdk-checksum-algorithm": {"CRC32"}, "x-amz-meta-colour": {"blue"}}, nil); status != http.StatusOK {
		t.Errorf("status %d", status)
	}
	if o := r.stored(t)["a"]; string(o.bytes) != "hello" || o.Header.Meta["colour"] != "blue" {
		t.Errorf("stored %+v", o)
	}
	for query, want := range map[string]int{
		"x-amz-checksum-sha256=LPJNul%2Bwow4m6DsqxbninhsWHlwfp0JecwQzYpOLmCQ=":                                       http.StatusOK,
		"x-amz-checksum-sha256=MPJNul%2Bwow4m6DsqxbninhsWHlwfp0JecwQzYpOLmCQ=":                                       http.StatusBadRequest,
		"X-Amz-Checksum-Crc32=AAAAAQ==&x-amz-sdk-checksum-algorithm=CRC32":                                           http.StatusBadRequest,
		"x-amz-checksum-sha256=47DEQpj8HBSa%2B/TImW%2B5JCeuQeRkm5NMpJWZG3hSuFU=":                                     http.StatusBadRequest, // of nothing
		"x-amz-checksum-sha256=47DEQpj8HBSa%2B/TImW%2B5JCeuQeRkm5NMpJWZG3hSuFU=&x-amz-sdk-checksum-algorithm=SHA256": http.StatusOK,
		"x-amz-checksum-xxhash3=AAAAAAAAAAA=":                                                                        http.StatusNotImplemented,
	} {
		extra, err := url.ParseQuery(query)
		if status := send(extra, nil); err != nil || status != want {
			t.Errorf("%s: status %d, %v", query, status, err)
		}
	}
	if status := send(url.Values{"x-amz-server-side-encryption": {"AES256"}}, nil); status != http.StatusNotImplemented {
		t.Errorf("encryption that the query asks for: %d", status)
	}
	if status := send(nil, http.Header{"X-Amz-Copy-Source": {"/photos/a"}}); status != http.StatusForbidden {
		t.Errorf("made a copy: %d", status)
	}
}
