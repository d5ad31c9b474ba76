package s3_test

import (
	"bytes"
	"errors"
	"io"
	"mime/multipart"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"ringbin/testcluster/dialogue"
)

// sent returns the status of a request that needs no other signature.
func sent(t *testing.T, method string, to *url.URL, contentType string, body io.Reader) int {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, to.String(), body)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Content-Type", contentType)
	response, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	_ = response.Body.Close()
	return response.StatusCode
}

// TestKeyForOneFolder checks that a key for photos/2026/ reaches no other name, whichever way a client takes. Its id and its
// secret are chosen.
func TestKeyForOneFolder(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	operator := &dialogue.Dialect{Rules: func(dialogue.Request, dialogue.Response) error { return nil }, IsForeign: func(dialogue.Request) bool { return true }}
	node := operator.NewFixture(t, nil)
	account := node.Call(t, http.MethodPost, "/api/admin/accounts", node.Node.AdminToken(), `{"email":"a@example.com","name":"Test"}`).JSONMember(t, "id")
	client := func(id, more string) *minio.Core {
		body := `{"name":"test","api":"s3","access_key":"` + id + `","secret":"minio123"` + more + `}`
		if got := node.Call(t, http.MethodPost, "/api/admin/accounts/"+account+"/apikeys", node.Node.AdminToken(), body).JSONMember(t, "id"); got != id {
			t.Fatalf("the key has the id %s", got)
		}
		c, err := minio.NewCore(node.Node.Addresses().HTTP, &minio.Options{
			Creds: credentials.NewStaticV4(id, "minio123", ""), Region: "ringbin", BucketLookup: minio.BucketLookupPath,
		})
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	owner, camera := client("minio-owner", ""), client("minio@camera", `,"buckets":["photos/2026/"]`)
	if err := camera.MakeBucket(ctx, "photos", minio.MakeBucketOptions{}); err != nil {
		t.Fatal(err)
	}
	if err := owner.MakeBucket(ctx, "other", minio.MakeBucketOptions{}); err != nil {
		t.Fatal(err)
	}
	for _, at := range []struct {
		bucket, key string
		allowed     bool
	}{{"photos", "2026/a", true}, {"photos", "2025/a", false}, {"other", "2026/a", false}} {
		store := func() {
			if _, err := owner.PutObject(ctx, at.bucket, at.key, strings.NewReader("old"), 3, "", "", minio.PutObjectOptions{}); err != nil {
				t.Fatal(err)
			}
		}
		store()
		signed := func(method string) *url.URL {
			u, err := camera.Presign(ctx, method, at.bucket, at.key, time.Hour, nil)
			if err != nil {
				t.Fatal(err)
			}
			return u
		}
		status := func(code int) error {
			if code >= http.StatusBadRequest {
				return minio.ErrorResponse{StatusCode: code}
			}
			return nil
		}
		for way, do := range map[string]func() error{
			"HEAD": func() error {
				_, err := camera.StatObject(ctx, at.bucket, at.key, minio.StatObjectOptions{})
				return err
			},
			"GET": func() error {
				body, _, _, err := camera.GetObject(ctx, at.bucket, at.key, minio.GetObjectOptions{})
				if err == nil {
					err = body.Close()
				}
				return err
			},
			"attributes": func() error {
				_, err := camera.GetObjectAttributes(ctx, at.bucket, at.key, minio.ObjectAttributesOptions{})
				return err
			},
			"list": func() error {
				_, err := camera.ListObjects(at.bucket, at.key, "", "", 10)
				return err
			},
			"PUT": func() error {
				_, err := camera.PutObject(ctx, at.bucket, at.key, strings.NewReader("new"), 3, "", "", minio.PutObjectOptions{})
				return err
			},
			"copy from": func() error {
				_, err := camera.CopyObject(ctx, at.bucket, at.key, "photos", "2026/copy", nil, minio.CopySrcOptions{}, minio.PutObjectOptions{})
				return err
			},
			"upload in parts": func() error {
				_, err := camera.NewMultipartUpload(ctx, at.bucket, at.key, minio.PutObjectOptions{})
				return err
			},
			"part of another upload": func() error {
				id, err := owner.NewMultipartUpload(ctx, at.bucket, at.key, minio.PutObjectOptions{})
				if err != nil {
					t.Fatal(err)
				}
				_, err = camera.PutObjectPart(ctx, at.bucket, at.key, id, 1, strings.NewReader("new"), 3, minio.PutObjectPartOptions{})
				return err
			},
			"signed GET": func() error { return status(sent(t, http.MethodGet, signed(http.MethodGet), "", http.NoBody)) },
			"signed PUT": func() error {
				return status(sent(t, http.MethodPut, signed(http.MethodPut), "", strings.NewReader("new")))
			},
			"form": func() error {
				policy := minio.NewPostPolicy()
				if err := errors.Join(policy.SetBucket(at.bucket), policy.SetKey(at.key), policy.SetExpires(time.Now().Add(time.Hour))); err != nil {
					t.Fatal(err)
				}
				to, fields, err := camera.PresignedPostPolicy(ctx, policy)
				if err != nil {
					t.Fatal(err)
				}
				var body bytes.Buffer
				form := multipart.NewWriter(&body)
				for name, value := range fields {
					err = errors.Join(err, form.WriteField(name, value))
				}
				file, fileErr := form.CreateFormFile("file", "a")
				if err = errors.Join(err, fileErr); err != nil {
					t.Fatal(err)
				}
				_, err = file.Write([]byte("new"))
				if err = errors.Join(err, form.Close()); err != nil {
					t.Fatal(err)
				}
				return status(sent(t, http.MethodPost, to, form.FormDataContentType(), &body))
			},
			"DeleteObjects": func() error {
				names := make(chan minio.ObjectInfo, 1)
				names <- minio.ObjectInfo{Key: at.key}
				close(names)
				var err error
				for failed := range camera.RemoveObjects(ctx, at.bucket, names, minio.RemoveObjectsOptions{}) {
					err = failed.Err
				}
				store()
				return err
			},
		} {
			err := do()
			response := minio.ToErrorResponse(err)
			denied := response.Code == "AccessDenied" || response.StatusCode == http.StatusForbidden
			if at.allowed && err != nil || !at.allowed && !denied {
				t.Errorf("%s of %s/%s: %v", way, at.bucket, at.key, err)
			}
		}
		o, _, _, err := owner.GetObject(ctx, at.bucket, at.key, minio.GetObjectOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if b, err := io.ReadAll(o); !at.allowed && string(b) != "old" {
			t.Errorf("%s/%s is now %q, %v", at.bucket, at.key, b, err)
		}
		_ = o.Close()
	}
}
