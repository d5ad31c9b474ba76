package site

import (
	"bytes"
	"compress/gzip"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"ringbin/testcluster/browser"
)

// Text has the contrast of WCAG level AA on each of its backgrounds, in both colour
// schemes. So do the edges of controls and the curves.
func TestStyle(t *testing.T) {
	t.Parallel()
	css, err := files.ReadFile("assets/style.css")
	if err != nil {
		t.Fatal(err)
	}
	for _, fault := range browser.ContrastViolations(css, []browser.Contrast{
		{Front: "ink soft accent", Back: "ground sheet sunk wash", Min: 4.5},
		{Front: "ink", Back: "mark warn-wash bad-wash", Min: 4.5},
		{Front: "accent", Back: "warn-wash", Min: 4.5},
		{Front: "bad", Back: "ground sheet bad-wash", Min: 4.5},
		{Front: "warn", Back: "warn-wash sheet", Min: 4.5},
		{Front: "c-comment c-keyword c-string c-number c-name accent bad", Back: "sheet sunk mark", Min: 4.5},
		{Front: "on-accent", Back: "accent", Min: 4.5},
		{Front: "on-bad", Back: "bad", Min: 4.5},
		{Front: "edge second accent", Back: "ground sheet", Min: 3},
	}) {
		t.Error(fault)
	}
}

// The sheet and the script stay small, as packed bytes.
func TestAssetsAreSmall(t *testing.T) {
	t.Parallel()
	for name, maximum := range map[string]int{"style.css": 8 << 10, scriptName: 8 << 10, "bucket.js": 4 << 10, "compose.js": 5 << 10, "results.js": 2 << 10, "icon.svg": 1 << 10} {
		if a, found := assets()[name]; !found || len(a.compressed) > maximum {
			t.Errorf("%s has %d packed bytes, of at most %d", name, len(a.compressed), maximum)
		}
	}
}

func TestServeAsset(t *testing.T) {
	t.Parallel()
	css := assets()["style.css"]
	for _, tt := range []struct {
		path, encoding, tag string
		status              int
		cache               string
	}{
		{"/assets/style.css", "", "", 200, CacheCheck},
		{"/assets/style.css?v=old", "gzip, br", "", 200, CacheCheck},
		{"/assets/style.css?v=" + css.version, "gzip;q=0", "", 200, cacheKeep},
		{"/assets/style.css", "gzip", `W/"` + css.version + `"`, 304, CacheCheck},
		{"/assets/style.css", "gzip", `W/"other"`, 200, CacheCheck},
	} {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, tt.path, http.NoBody)
		r.Header.Set("Accept-Encoding", tt.encoding)
		r.Header.Set("If-None-Match", tt.tag)
		w := httptest.NewRecorder()
		ServeAsset(w, r)
		h, body := w.Header(), io.Reader(w.Body)
		if w.Code != tt.status || h.Get("Cache-Control") != tt.cache || h.Get("ETag") == "" {
			t.Errorf("%+v: %d %v", tt, w.Code, h)
		}
		if tt.status != http.StatusOK {
			continue
		}
		if h.Get("Content-Encoding") == "gzip" {
			var err error
			if body, err = gzip.NewReader(body); err != nil {
				t.Fatal(err)
			}
		}
		if got, err := io.ReadAll(body); err != nil || !bytes.Equal(got, css.plain) {
			t.Errorf("%+v: %d bytes, %v", tt, len(got), err)
		}
	}
	for path, want := range map[string]bool{
		"/assets/style.css": true, "/favicon.ico": true, "/robots.txt": true, "/assets/": false, "/assets/x.css": false, "/assets/../site.go": false, "/style.css": false, "/": false,
	} {
		if IsAsset(path) != want {
			t.Errorf("%s is an asset: %t", path, !want)
		}
	}
}
