package api

import (
	"net/http"
	"testing"

	"ringbin/storage"
)

func TestOnlyDocumentsAndPublicBucketsAreIndexed(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	ann := d.login("hashbin")
	const text = "Minutes of a meeting, which are long enough not to be a part of their own content id.\n"
	d.pay(ann, text, "days", "30")
	d.publish(ann, "site", "index.html", "text/html", "<p>Hello")
	cid, paste := storage.SumCID([]byte(text)).String(), d.paste(ann, "content", text)
	request(t, http.MethodPost, d.base+"/u", "url=https://example.com/&ending=short-link", "Authorization", "Bearer "+d.keys["paste69"])

	for path, want := range map[string]string{
		"/": "", "/docs": "", "/stats": "", "/openapi/hashbin.yaml": "", "/favicon.ico": "", "/site/index.html": "",

		"/" + cid: "noindex", "/api/content/" + cid: "noindex", paste: "noindex", "/raw" + paste: "noindex", "/short-link": "noindex",
		"/v3/b/0123456789abcdef01234567": "noindex", "/api/v1/paste_get.php": "noindex", "/dashboard": "noindex",
	} {
		for _, accept := range []string{"text/html", "*/*"} {
			a := d.send(http.MethodGet, path, "", "", "", "Accept", accept)
			if got := a.header.Get("X-Robots-Tag"); got != want {
				t.Errorf("%s as %s: status %d with %q, want %q", path, accept, a.status, got, want)
			}
		}
	}
}
