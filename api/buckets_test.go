package api

import (
	"html"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/lifecycle"

	"ringbin/node"
	"ringbin/node/service/accounts"
	"ringbin/node/service/objects"
	"ringbin/storage/meta"
	"ringbin/testcluster/testenv"
)

// caller returns the rights of a login.
func (d *desk) caller(cookie string) accounts.Caller {
	d.t.Helper()
	_, session, _ := strings.Cut(cookie, "=")
	c, err := d.n.Service().Accounts.Session(d.t.Context(), session)
	if err != nil {
		d.t.Fatal(err)
	}
	return c
}

// bucketDesk is a desk with a bucket.
type bucketDesk struct {
	*desk

	cookie, page string
}

func newBucketDesk(t *testing.T, edits ...func(*node.Config)) bucketDesk {
	t.Helper()
	b := bucketDesk{desk: newDesk(t, edits...), page: "/dashboard/buckets/photos"}
	b.cookie = b.login("hashbin")
	b.fill(http.StatusSeeOther, "/dashboard/buckets", "do", "create", "name", "photos")
	return b
}

// fill sends a form, and expects a status.
func (b bucketDesk) fill(want int, path string, fields ...string) response {
	b.t.Helper()
	form := url.Values{}
	for i := 0; i < len(fields); i += 2 {
		form.Set(fields[i], fields[i+1])
	}
	a := b.post(path, form.Encode(), b.cookie)
	if a.status != want {
		b.t.Fatalf("%s %v: %d, want %d: %s", path, fields, a.status, want, a.body)
	}
	return a
}

func (b bucketDesk) put(key, text string, access ...meta.ObjectProperties) {
	b.t.Helper()
	w := objects.Write{Bucket: "photos", Key: key}
	for _, a := range access {
		w.Properties = a
	}
	b.putObject(b.cookie, w, text)
}

// has checks the newest version of a file. Without a text, there must be no such file.
func (b bucketDesk) has(key, text string) {
	b.t.Helper()
	a := b.get(b.page+"/object?"+url.Values{"key": {key}}.Encode(), b.cookie)
	if text == "" && a.status != http.StatusNotFound || text != "" && a.body != text {
		b.t.Errorf("%s: %d %q, want %q", key, a.status, a.body, text)
	}
}

// ids returns the versions of a file, the newest first.
func (b bucketDesk) ids(key string) (ids []string) {
	b.t.Helper()
	found, err := b.n.Service().Objects.Versions(b.t.Context(), b.caller(b.cookie), objects.VersionList{Bucket: "photos", Prefix: key, Limit: 100})
	if err != nil {
		b.t.Fatal(err)
	}
	for _, v := range found.Versions {
		ids = append(ids, v.Version)
	}
	return ids
}

// People get back what they deleted or replaced, and nothing is lost without a question.
func TestOldVersionsOnPages(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	const key = "2026/a & b.txt"
	versions := b.page + "/versions?" + url.Values{"file": {key}}.Encode()
	b.put(key, "one")
	b.fill(http.StatusSeeOther, b.page+"/settings", "do", "keep")
	b.put(key, "two")
	b.put(key+".bak", "another file")
	if a := b.get(b.page+"?folder=2026/", b.cookie); !strings.Contains(a.body, "old versions: 3\u00a0bytes") {
		t.Errorf("the page of the bucket: %s", a.body)
	}
	if a := b.get(b.page+"/file?"+url.Values{"key": {key}}.Encode(), b.cookie); !strings.Contains(html.UnescapeString(a.body), `href="`+versions+`"`) {
		t.Errorf("the page of the file: %s", a.body)
	}
	if a := b.get(versions, b.cookie); strings.Count(a.body, `value="restore"`) != 1 || strings.Contains(a.body, ".bak") {
		t.Errorf("the page of the versions: %s", a.body)
	}
	old := b.ids(key)[1]
	if a := b.get(b.page+"/object?"+url.Values{"key": {key}, "version": {old}}.Encode(), b.cookie); a.body != "one" {
		t.Errorf("the old version: %d %q", a.status, a.body)
	}
	if a := b.fill(http.StatusSeeOther, versions, "do", "restore", "key", key, "version", old); a.header.Get("Location") != versions {
		t.Errorf("a form leads to %s", a.header.Get("Location"))
	}
	b.has(key, "one")

	b.fill(http.StatusSeeOther, b.page, "do", "drop", "pick", key)
	// A client that deletes it once more adds a marker, too.
	if _, err := b.n.Service().Objects.Delete(t.Context(), b.caller(b.cookie), objects.Name{Bucket: "photos", Key: key}, objects.Condition{}); err != nil {
		t.Fatal(err)
	}
	b.has(key, "")
	if a := b.get(b.page+"/versions?folder=2026/", b.cookie); strings.Count(a.body, `value="undelete"`) != 1 {
		t.Errorf("the page of deleted files: %s", a.body)
	}
	b.fill(http.StatusSeeOther, versions, "do", "undelete", "key", key)
	b.has(key, "one")

	b.fill(http.StatusBadRequest, versions, "do", "erase", "key", key) // without a version this would delete the file
	b.has(key, "one")
	b.fill(http.StatusSeeOther, versions, "do", "erase", "key", key, "version", old)
	if ids := b.ids(key); len(ids) != 3 { // with that of the other file
		t.Errorf("versions after one was deleted for good: %q", ids)
	}

	b.fill(http.StatusSeeOther, b.page+"/settings", "do", "replace")
	b.fill(http.StatusConflict, versions, "do", "restore", "key", key, "version", b.ids(key)[1])
	b.has(key, "one")
}

// A lock keeps a version until its date, and a wrong date stays in its field.
func TestLocksOnPages(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	versions, until := b.page+"/versions?file=a", time.Now().UTC().AddDate(0, 0, 3).Format(time.DateOnly)
	b.fill(http.StatusConflict, b.page+"/settings", "do", "locks")
	b.fill(http.StatusSeeOther, b.page+"/settings", "do", "keep")
	b.fill(http.StatusSeeOther, b.page+"/settings", "do", "locks")
	b.fill(http.StatusConflict, b.page+"/settings", "do", "replace")
	b.put("a", "one")
	b.put("a", "two")
	old := b.ids("a")[1]
	if a := b.fill(http.StatusBadRequest, versions, "do", "lock", "key", "a", "version", old, "until", "2001-02-03"); strings.Count(a.body, `value="2001-02-03"`) != 1 || !strings.Contains(a.body, "date must be in the future, and at most 3650 days") {
		t.Errorf("a date in the past: %s", a.body)
	}
	b.fill(http.StatusSeeOther, versions, "do", "lock", "key", "a", "version", old, "until", until, "final", "1")
	if a := b.get(versions, b.cookie); !strings.Contains(a.body, "locked until "+until) || strings.Contains(a.body, `value="erase"`) {
		t.Errorf("the page of a locked version: %s", a.body)
	}
	if a := b.fill(http.StatusForbidden, versions, "do", "erase", "key", "a", "version", old); !strings.Contains(a.body, "This version is locked") {
		t.Errorf("a locked version: %s", a.body)
	}
}

// Everybody reads a shared folder and nothing else. A private file stays private when it is restored.
func TestSharedFolderOnPages(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t, func(c *node.Config) { c.S3Domain = "s3.localhost" })
	b.put("2026/a", "for everybody")
	b.put("2025/a", "for me")
	seen := func(key string) (status int) {
		t.Helper()
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, b.base+"/"+key, http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		r.Host = "photos.s3.localhost"
		resp, err := http.DefaultTransport.RoundTrip(r)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = resp.Body.Close() }()
		_, _ = io.Copy(io.Discard, resp.Body)
		return resp.StatusCode
	}
	folder := b.page + "?folder=2026/"
	b.fill(http.StatusBadRequest, b.page, "do", "share") // the whole bucket has a form of its own
	b.fill(http.StatusSeeOther, folder, "do", "share")
	if mine, shared := seen("2025/a"), seen("2026/a"); mine != http.StatusForbidden || shared != http.StatusOK {
		t.Errorf("strangers get %d and %d", mine, shared)
	}
	if a := b.get(b.page, b.cookie); !strings.Contains(a.body, `folder=2026%2F">2026/</a></p>`) {
		t.Errorf("the bucket does not name its shared folder: %s", a.body)
	}
	if a := b.get(folder, b.cookie); !strings.Contains(a.body, `Stop sharing 2026/`) {
		t.Errorf("the page of the folder: %s", a.body)
	}
	b.fill(http.StatusSeeOther, folder, "do", "unshare", "shared", "2026/")
	if status := seen("2026/a"); status != http.StatusForbidden {
		t.Errorf("after the end strangers get %d", status)
	}

	b.fill(http.StatusSeeOther, b.page, "do", "open")
	b.fill(http.StatusSeeOther, b.page+"/settings", "do", "keep")
	private := meta.ObjectProperties{Access: meta.AccessPrivate}
	b.put("secret", "one", private)
	b.put("secret", "two", private)
	b.fill(http.StatusSeeOther, b.page+"/versions", "do", "restore", "key", "secret", "version", b.ids("secret")[1])
	b.has("secret", "one")
	if public, private := seen("2025/a"), seen("secret"); public != http.StatusOK || private != http.StatusForbidden {
		t.Errorf("strangers get %d for a file of a public bucket, and %d for a private one", public, private)
	}
}

// Listings omit expired objects before the leader has removed them, and a bucket that looks empty must be deletable.
func TestDeleteBucketOfExpiredObjects(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	d := newDesk(t)
	c, ctx := d.s3At(d.base), t.Context()
	past := lifecycle.Expiration{Date: lifecycle.ExpirationDate{Time: time.Date(2015, 1, 1, 0, 0, 0, 0, time.UTC)}}
	rules := &lifecycle.Configuration{Rules: []lifecycle.Rule{{ID: "old", Status: "Enabled", RuleFilter: lifecycle.Filter{Prefix: "old/"}, Expiration: past}}}
	for _, tt := range []struct{ bucket, key, want string }{{"expired", "old/a", ""}, {"kept", "new/a", "BucketNotEmpty"}} {
		if err := c.MakeBucket(ctx, tt.bucket, minio.MakeBucketOptions{}); err != nil {
			t.Fatal(err)
		}
		if _, err := c.PutObject(ctx, tt.bucket, tt.key, strings.NewReader("a"), 1, minio.PutObjectOptions{}); err != nil {
			t.Fatal(err)
		}
		if err := c.SetBucketLifecycle(ctx, tt.bucket, rules); err != nil {
			t.Fatal(err)
		}
		if err := c.RemoveBucket(ctx, tt.bucket); minio.ToErrorResponse(err).Code != tt.want || (err == nil) != (tt.want == "") {
			t.Errorf("%s: %v, want %q", tt.bucket, err, tt.want)
		}
	}
}
