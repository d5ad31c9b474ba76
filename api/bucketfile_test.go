package api

import (
	"html"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"strings"
	"testing"

	"ringbin/node"
	"ringbin/node/service/objects"
	"ringbin/storage/meta"
)

var signedLink = regexp.MustCompile(`<code>([^<]*X-Amz-Signature[^<]*)</code>`)

// A link opens one file for everybody, also one with an odd name, until its key is revoked.
func TestLinksToFiles(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	const key = "2026/50% off & more+.txt"
	b.put(key, "for friends")
	b.put("other", "for me")
	page := b.page + "/file?" + url.Values{"key": {key}}.Encode()
	var links []string
	for _, life := range []string{"an hour", "a week"} {
		a := b.fill(http.StatusOK, page, "do", "link", "life", life)
		found := signedLink.FindStringSubmatch(a.body)
		if found == nil || a.header.Get("Cache-Control") != "private, no-store, no-transform" {
			t.Fatalf("%v %s", a.header, a.body)
		}
		links = append(links, html.UnescapeString(found[1]))
	}
	for _, link := range links {
		if a := request(t, http.MethodGet, link, ""); a.status != http.StatusOK || a.body != "for friends" || !strings.Contains(a.header.Get("Content-Security-Policy"), "sandbox") {
			t.Errorf("%s: %d %v %s", link, a.status, a.header, a.body)
		}
		if a := request(t, http.MethodGet, strings.Replace(link, "/2026/", "/2025/", 1), ""); a.status != http.StatusForbidden {
			t.Errorf("the signature opens another file: %d", a.status)
		}
		if a := request(t, http.MethodPut, link, "changed"); a.status != http.StatusForbidden {
			t.Errorf("the signature allows a change: %d", a.status)
		}
	}
	if !strings.Contains(links[0], "X-Amz-Expires=3600&") || !strings.Contains(links[1], "X-Amz-Expires=604800&") {
		t.Errorf("the links end at other times: %q", links)
	}
	b.fill(http.StatusBadRequest, page, "do", "link", "life", "for ever")

	login, err := b.n.Service().Accounts.Authenticate(t.Context(), "hashbin", b.keys["hashbin"])
	if a := b.get("/dashboard/keys", b.cookie); err != nil || strings.Contains(a.body, "/dashboard/keys/RB") {
		t.Fatalf("%v; the keys are %s", err, a.body)
	}
	b.fill(http.StatusSeeOther, "/dashboard/keys/"+login.Key, "do", "revoke")
	if a := request(t, http.MethodGet, links[1], ""); a.status != http.StatusForbidden {
		t.Errorf("after its key was revoked, the link gives %d", a.status)
	}
}

// The page of a file shows pictures and text. Nothing in a file runs, or is part of the page.
func TestPreviewsOfFiles(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t, func(c *node.Config) { c.S3Domain = "s3.localhost" })
	for _, tt := range []struct {
		name, mediaType, text, shown, sent string // sent is the type of the bytes for the page
	}{
		{"a.png", "image/png", "\x89PNG", `<img src="`, "image/png"},
		{"a.svg", "image/svg+xml", "<svg onload=alert(1)>", `<img src="`, "image/svg+xml"},
		{"a.pdf", "application/pdf", "%PDF", `<iframe src="`, "application/pdf"},
		{"a.html", "text/html", "<script>alert(1)</script>", "&lt;", "application/octet-stream"},
		{"a.txt", "", "Grüße", "Grüße", "application/octet-stream"},
		{"a.heic", "image/heic", "\x00\x01", "No preview is available", "application/octet-stream"},
		{"long", "text/plain", strings.Repeat("ü", 40_000), "Only the first 64\u00a0KiB are shown", "application/octet-stream"},
	} {
		b.putObject(b.cookie, objects.Write{Bucket: "photos", Key: tt.name, Header: meta.ObjectHeader{ContentType: tt.mediaType}}, tt.text)
		a := b.get(b.page+"/file?key="+tt.name, b.cookie)
		if a.status != http.StatusOK || !strings.Contains(a.body, tt.shown) || strings.Contains(a.body, "alert(1)</script>") {
			t.Errorf("%s: %d %.3000s", tt.name, a.status, a.body)
		}
		a = b.get(b.page+"/object?show=1&key="+tt.name, b.cookie)
		if a.header.Get("Content-Type") != tt.sent || !strings.Contains(a.header.Get("Content-Security-Policy"), "sandbox") || a.body != tt.text {
			t.Errorf("the bytes of %s: %v", tt.name, a.header)
		}
	}
	b.fill(http.StatusSeeOther, b.page, "do", "open")
	if a := b.get(b.page, b.cookie); !regexp.MustCompile(`data-copy="http://photos\.s3\.localhost:\d+/a\.png"`).MatchString(a.body) {
		t.Errorf("the page has no public link: %s", a.body)
	}
	if a := b.get(b.page+"/file?key=missing", b.cookie); a.status != http.StatusNotFound {
		t.Errorf("a missing file: %d", a.status)
	}
}

func TestPagesSayWhenTheyGuessACharset(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	for _, tt := range []struct {
		text, contentType string
		isGuessed         bool
	}{
		{strings.Repeat("a", 1300) + "café €\xff", "text/plain", true},
		{"caf\xe9 au lait", "text/plain; charset=windows-1252", false},
		{"\xff\xfeh\x00i\x00", "text/plain", false},
		{"café", "text/plain", false},
	} {
		b.putObject(b.cookie, objects.Write{Bucket: "photos", Key: "a.txt", Header: meta.ObjectHeader{ContentType: tt.contentType}}, tt.text)
		link := request(t, http.MethodPost, b.base+"/p", tt.text, "X-Api-Key", b.keys["paste69"], "Content-Type", tt.contentType, "Accept", "text/plain").body
		id := strings.TrimSuffix(path.Base(strings.TrimSpace(link)), ".txt")

		for _, page := range []string{b.page + "/file?key=a.txt", "/p/" + id, "/?from=" + id} {
			a := b.get(page, b.cookie)
			if a.status != http.StatusOK || strings.Contains(a.body, "may be shown wrongly") != tt.isGuessed {
				t.Errorf("%s with %.20q: status %d, want the warning: %t", page, tt.text, a.status, tt.isGuessed)
			}
		}
	}
}
