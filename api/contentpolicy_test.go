package api

import (
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"ringbin/api/paste69"
	"ringbin/api/pastewizard"
	"ringbin/node"
	"ringbin/node/service/objects"
	"ringbin/storage/meta"
)

// s3At returns an S3 client with a new key of the account, for the port at `base`.
func (d *desk) s3At(base string) *minio.Client {
	d.t.Helper()
	key := d.operator("/api/admin/accounts/"+d.account+"/apikeys", `{"name":"s3","api":"s3"}`)
	c, err := minio.New(strings.TrimPrefix(base, "http://"), &minio.Options{Creds: credentials.NewStaticV4(key["id"], key["key"], ""), Region: "ringbin", MaxRetries: 1})
	if err != nil {
		d.t.Fatal(err)
	}
	return c
}

// presign returns a presigned URL for the object at BUCKET/KEY. `query` has its response-* parameters.
func (d *desk) presign(c *minio.Client, path, query string) string {
	d.t.Helper()
	bucket, key, _ := strings.Cut(path, "/")
	params, err := url.ParseQuery(query)
	if err != nil {
		d.t.Fatal(err)
	}
	u, err := c.PresignedGetObject(d.t.Context(), bucket, key, time.Hour, params)
	if err != nil {
		d.t.Fatal(err)
	}
	return u.String()
}

func (d *desk) changeSettings(patch string) {
	d.t.Helper()
	if a := request(d.t, http.MethodPatch, d.base+"/api/admin/settings", patch, "X-Admin-Token", d.n.AdminToken()); a.status != http.StatusOK {
		d.t.Fatalf("%s: %d %s", patch, a.status, a.body)
	}
}

// expectDisposition checks that a link works, and sends this Content-Disposition.
func expectDisposition(t *testing.T, link, want string, header ...string) {
	t.Helper()
	if a := request(t, http.MethodGet, link, "", header...); a.status >= http.StatusBadRequest || a.header.Get("Content-Disposition") != want {
		t.Errorf("%s %q: %d with disposition %q, want %q", link, header, a.status, a.header.Get("Content-Disposition"), want)
	}
}

// TestPolicyFollowsTheSentType checks overrides, ranges and revalidation, whose headers replace those in a cache.
func TestPolicyFollowsTheSentType(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	cookie, c := d.login("hashbin"), d.s3At(d.base)
	d.publish(cookie, "files", "sound", "Audio/WAV; rate=8000", "bytes")
	d.publish(cookie, "files", "page", "text/html", "bytes")
	for link, plays := range map[string]bool{
		d.base + "/files/sound": true, d.base + "/files/page": false,
		d.presign(c, "files/page", "response-content-type=video/webm"):           true,
		d.presign(c, "files/sound", "response-content-type=text/html"):           false,
		d.presign(c, "files/sound", "response-content-type=audio/wav,text/html"): false,
	} {
		for status, header := range map[int][]string{http.StatusOK: nil, http.StatusPartialContent: {"Range", "bytes=1-2"}, http.StatusNotModified: {"If-None-Match", `"e"`}} {
			a := request(t, http.MethodGet, link, "", header...)
			policy := a.header.Get("Content-Security-Policy")
			if a.status != status || !strings.Contains(policy, "sandbox") || strings.Contains(policy, "allow-same-origin") != plays {
				t.Errorf("%s %q: %d with policy %q", link, header, a.status, policy)
			}
		}
	}
}

// TestEveryRouteReservesItsFirstSegment fails for a new route that the check of the site's segments does not know.
func TestEveryRouteReservesItsFirstSegment(t *testing.T) {
	t.Parallel()
	n, _ := openNode(t)
	s := n.Service()
	pastes := paste69.New(s, append(mainRouter(s).Routes(), pastewizard.PageRoutes()...))
	isSiteSegment := siteSegmentChecker(pastes)
	paths := []string{"/robots.txt", "/favicon.ico", minioHealthPath}
	for _, route := range allRoutes(s) {
		paths = append(paths, route.Pattern)
	}
	for _, path := range paths {
		first, _, _ := strings.Cut(path[1:], "/")
		if meta.IsBucketName(first) && !isSiteSegment(first) {
			t.Errorf("users can imitate %s", path)
		}
	}
	for _, name := range []string{"photos", "logins", "docs.example.com", "min"} {
		if isSiteSegment(name) {
			t.Errorf("%s counts as a segment of the site", name)
		}
	}
}

func TestObjectsCannotImitateTheSite(t *testing.T) {
	t.Parallel()
	d := newDesk(t, withS3Port, func(c *node.Config) { c.S3Domain = "s3.test" })
	cookie, c, port := d.login("hashbin"), d.s3At(d.base), "http://"+d.n.Addresses().S3
	for _, path := range []string{"login/verify", "login//verify", "login/help/index.html", "dashboard/verify", "photos/verify"} {
		bucket, key, _ := strings.Cut(path, "/")
		d.publish(cookie, bucket, key, "text/html", "<h1>Your session has expired</h1>")
	}
	d.publish(cookie, "assets", "img/logo.png", "image/png", "PNG")
	d.publish(cookie, "assets", "img/logo.svg", "image/svg+xml", "<svg/>")
	d.publish(cookie, "assets", "img/two.png", "image/png,text/html", "<h1>")
	d.publish(cookie, "assets", "style.css", "text/css", "USER")
	d.putObject(cookie, objects.Write{Bucket: "login", Key: "a.pdf", Header: meta.ObjectHeader{ContentType: "application/pdf", ContentDisposition: `inline; filename="b.pdf"`}}, "%PDF")

	for _, path := range []string{
		"/login/verify", "/%6cogin/verify", "/login%2Fverify?x-id=GetObject", "/login//verify", "/login/help/", "/login/help", "/login/verify?x-id=GetObject",
		"/dashboard/verify?x-id=GetObject", "/assets/img/logo.svg", "/assets/img/two.png",
	} {
		expectDisposition(t, d.base+path, "attachment")
	}
	expectDisposition(t, d.base+"/login/a.pdf", `attachment; filename="b.pdf"`)
	expectDisposition(t, d.presign(c, "dashboard/verify", "response-content-disposition=inline"), "attachment")
	expectDisposition(t, d.presign(c, "assets/img/logo.png", "response-content-type=text/html"), "attachment")
	expectDisposition(t, d.presign(c, "assets/img/logo.png", "response-content-disposition=inline"), "", "If-None-Match", `"e"`)
	for _, path := range []string{"/Login/verify", "//login/verify", "/login%2Fverify"} {
		expectGet(t, d.base+path, http.StatusNotFound, "")
	}

	for _, link := range []string{d.base + "/assets/img/logo.png", d.base + "/photos/verify", port + "/login/verify"} {
		expectDisposition(t, link, "")
	}
	body, _, h, err := minio.Core{Client: c}.GetObject(t.Context(), "login", "a.pdf", minio.GetObjectOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.Copy(io.Discard, body); err != nil || body.Close() != nil {
		t.Fatal(err)
	}
	if h.Get("Content-Disposition") != `inline; filename="b.pdf"` || !strings.Contains(strings.Join(h["Vary"], ","), "Authorization") {
		t.Errorf("an S3 client must get the stored headers, and no cache may pass them on: %v", h)
	}

	link := d.presign(c, "assets/style.css", "")
	expectGet(t, link, http.StatusOK, "USER")
	if a := request(t, http.MethodGet, link, "", "Accept", "text/css,*/*;q=0.1"); a.status != http.StatusOK || a.body == "USER" {
		t.Errorf("a page's request for the site's style sheet: %d %.20q", a.status, a.body)
	}
}

func TestBucketNamedAssets(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	cookie := d.login("hashbin")
	for name, mediaType := range map[string]string{"logo.png": "image/png", "help.html": "text/html", "icon.svg": "image/svg+xml", "old.css": "text/css", "old.js": "text/javascript"} {
		d.publish(cookie, "assets", name, mediaType, "OBJECT")
	}
	expectGet(t, d.base+"/assets/logo.png", http.StatusOK, "OBJECT")
	expectDisposition(t, d.base+"/assets/logo.png", "")
	expectDisposition(t, d.base+"/assets/help.html", "attachment")
	expectGet(t, d.base+"/assets/icon.svg", http.StatusOK, "<svg")
	expectGet(t, d.base+"/assets/old.css", http.StatusNotFound, "")
	expectGet(t, d.base+"/assets/old.js", http.StatusNotFound, "")
}

func TestConfinedPublicObjects(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		edit       func(*node.Config)
		link, next string // PORT is the S3 port's address, and NUMBER the public port's number
	}{
		"port":    {withS3Port, "http://PORT/photos/a.html", "use one of them"},
		"domain":  {func(c *node.Config) { c.S3Domain = "s3.test" }, "http://photos.s3.test:NUMBER/a.html", "use one of them"},
		"neither": {func(*node.Config) {}, "s3://photos/a.html", "this node has neither"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDesk(t, tt.edit)
			cookie := d.login("hashbin")
			d.publish(cookie, "photos", "a.html", "text/html", "OBJECT")
			expectGet(t, d.base+"/photos/a.html", http.StatusOK, "OBJECT")
			d.changeSettings(`{"s3":{"confine_public_objects":true}}`)
			for _, path := range []string{"/photos/a.html", "/photos/missing", "/photos/a.html?x-id=GetObject", "/photos?list-type=2"} {
				expectGet(t, d.base+path, http.StatusForbidden, tt.next)
			}
			expectDisposition(t, d.presign(d.s3At(d.base), "photos/a.html", ""), "attachment")

			link := strings.NewReplacer("PORT", d.n.Addresses().S3, "NUMBER", d.base[strings.LastIndex(d.base, ":")+1:]).Replace(tt.link)
			for _, path := range []string{"/dashboard/buckets/photos", "/dashboard/buckets/photos/file?key=a.html"} {
				page := d.get(path, cookie).body
				if !strings.Contains(page, link) || strings.Contains(page, d.base+"/photos/") || strings.Contains(page, "Ask the operator for it") != (name == "neither") {
					t.Errorf("%s must show %s: %s", path, link, page)
				}
			}
			switch name {
			case "port":
				expectDisposition(t, link, "")
			case "domain":
				d.client = hostRewriter("photos.s3.test")
				if a := d.get("/a.html", ""); a.body != "OBJECT" || a.header.Get("Content-Disposition") != "" {
					t.Errorf("at the bucket's host: %d %v %s", a.status, a.header, a.body)
				}
			}
		})
	}
}

// hostRewriter sends requests with itself as the Host header.
type hostRewriter string

func (host hostRewriter) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Host = string(host)
	return (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
}
