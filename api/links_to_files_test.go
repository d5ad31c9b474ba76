package api

import (
	"html"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"ringbin/node"
	"ringbin/node/service/objects"
	"ringbin/storage/meta"
)

func (b bucketDesk) temporaryLink(key string) string {
	b.t.Helper()
	a := b.fill(http.StatusOK, b.page+"/file?key="+url.QueryEscape(key), "do", "link", "life", "an hour")
	return html.UnescapeString(signedLink.FindStringSubmatch(a.body)[1])
}

func TestLinksToTextNameTheCharsetOfThePreview(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	b.fill(http.StatusSeeOther, b.page, "do", "open")
	for key, c := range map[string]struct{ stored, text, want string }{
		"plain":    {"text/plain", "Müller", "text/plain; charset=utf-8"},
		"long":     {"text/plain", "a" + strings.Repeat("ü", 400_000), "text/plain; charset=utf-8"},
		"latin":    {"text/csv", "M\xfcller und Schulze", "text/csv; charset=windows-1252"},
		"declared": {"text/plain; charset=koi8-r", "\xf0\xd2\xc9\xd7\xc5\xd4", "text/plain; charset=koi8-r"},
		"wrong":    {"text/plain; charset=iso-8859-1", "Müller", "text/plain; charset=utf-8"},
		"binary":   {"text/plain", "\x00\x01\xff", "text/plain"},
		"page":     {"text/html", `<meta charset="shift_jis">`, "text/html"},
	} {
		b.putObject(b.cookie, objects.Write{Bucket: "photos", Key: key, Header: meta.ObjectHeader{ContentType: c.stored}}, c.text)
		for _, link := range []string{b.temporaryLink(key), b.base + "/photos/" + key} {
			for accept, want := range map[string]string{"text/html": c.want, "*/*": c.stored} {
				a := request(t, http.MethodGet, link, "", "Accept", accept)
				if got := a.header.Get("Content-Type"); got != want || a.body != c.text {
					t.Errorf("%s for %s: %q with %d bytes, want %q with %d", link, accept, got, len(a.body), want, len(c.text))
				}
			}
		}
	}
}

func TestDeadLinksToFilesShowBrowsersAPage(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t, func(c *node.Config) { c.S3 = "127.0.0.1:0" })
	b.put("gone", "x")
	b.put("private", "x")
	gone := b.temporaryLink("gone")
	b.fill(http.StatusSeeOther, b.page, "do", "drop", "pick", "gone")
	s3Port := "http://" + b.n.Addresses().S3

	for link, want := range map[string]string{
		gone:                       "This file does not exist",
		gone[:len(gone)-3]:         "incomplete",
		b.base + "/photos/private": "private or was deleted",
		s3Port + "/photos/private": "private or was deleted",
	} {
		page := request(t, http.MethodGet, link, "", "Accept", "text/html", "Cookie", b.cookie)
		b.wantText(page, want, "!logged in")
		if hasLayout := strings.Contains(page.body, "style.css"); hasLayout == strings.HasPrefix(link, s3Port+"/") {
			t.Errorf("%s has the site's layout: %t", link, hasLayout)
		}

		for _, header := range [][]string{nil, {"Accept", "text/html", "User-Agent", "Java/17"}} {
			if a := request(t, http.MethodGet, link, "", header...); a.status != page.status || !strings.Contains(a.body, "<Error>") {
				t.Errorf("%s gives a program %d %s, and a browser %d", link, a.status, a.body, page.status)
			}
		}
	}
}

func TestDownloadKeepsPercentSignsInItsName(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	b.put("%41/%41.txt", "x")
	for want, a := range map[string]response{
		"%2541.txt": b.get(b.page+"/object?key=%2541/%2541.txt", b.cookie),
		"%2541.zip": b.fill(http.StatusOK, b.page+"?folder=%2541/", "do", "zip", "pick", "%2541/%2541.txt"),
	} {
		if got := a.header.Get("Content-Disposition"); !strings.HasSuffix(got, "filename*=UTF-8''"+want) {
			t.Errorf("Content-Disposition: %s", got)
		}
	}
}

func TestSearchFoldsNamesAndMatchesPaths(t *testing.T) {
	t.Parallel()
	b := newBucketDesk(t)
	const decomposed = "Tax 2026/Re\u0301sume\u0301.txt"
	for _, key := range []string{decomposed, "Tax 2026/return.pdf", "Tax 2025/return.pdf", "ΟΔΟΣ"} {
		b.put(key, "x")
	}
	b.lists("?q="+url.QueryEscape("résumé"), decomposed)
	b.lists("?q="+url.QueryEscape("οδος"), "ΟΔΟΣ")
	b.lists("?q=tax+2026/return", "Tax 2026/return.pdf")
	b.lists("?q=2026", "Tax 2026/")
}
