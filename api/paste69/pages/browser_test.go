package pages

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"ringbin/api/site"
	"ringbin/storage"
	"ringbin/testcluster/browser"
	"ringbin/testcluster/testenv"
)

// screensDir is the directory for pictures of the pages. Git ignores it.
const screensDir = "testdata/screens"

// sampleSite serves all sample pages and the media that they embed. The media have the
// headers of real pastes.
func sampleSite(t *testing.T) *httptest.Server {
	t.Helper()
	p := openPages(t)
	pages := map[string]samplePage{}
	for _, sample := range samplePages(t) {
		pages[sample.path] = sample
	}
	var base string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		err := error(&storage.Error{Op: "test", Kind: storage.KindNotFound})
		if sample, found := pages[r.URL.Path]; found {
			err = sample.serve(p, w, r, Site{Base: base, Now: sampleNow, Reports: true})
		} else if site.IsAsset(r.URL.Path) {
			err = nil
			site.ServeAsset(w, r)
		} else if strings.HasPrefix(r.URL.Path, "/raw/") {
			err = nil
			w.Header().Set("Content-Security-Policy", "default-src 'none'; img-src data:; style-src 'unsafe-inline'; sandbox")
			w.Header().Set("X-Content-Type-Options", "nosniff")
			w.Header().Set("Content-Type", map[string]string{".svg": "image/svg+xml", ".ogg": "audio/ogg", ".webm": "video/webm"}[filepath.Ext(r.URL.Path)])
			if filepath.Ext(r.URL.Path) == ".svg" {
				w.Write([]byte(shot))
			}
		}
		if err != nil {
			http.NotFound(w, r)
		}
	}))
	t.Cleanup(server.Close)
	base = server.URL
	return server
}

// Every page opens in a real browser, in both colour schemes, on a desktop and on
// phones. The browser reports no error and nothing that the policy refuses, the style
// sheet has loaded, and no page is wider than the screen.
func TestPagesInBrowser(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	ctx := browser.Start(t)
	server := sampleSite(t)
	if err := os.MkdirAll(screensDir, 0o750); err != nil {
		t.Fatal(err)
	}
	said, err := browser.CollectComplaints(ctx)
	if err != nil {
		t.Fatal(err)
	}
	for i, s := range browser.Screens {
		if i%3 != 0 && !browser.WantsAllScreens() {
			continue
		}
		for _, sample := range samplePages(t) {
			seen, picture, err := browser.OpenAndInspect(ctx, s, server.URL+sample.path)
			if err != nil {
				t.Fatalf("%s on %s: %v", sample.path, s.Name, err)
			}
			for _, complaint := range said.Take() {
				if strings.Contains(complaint, server.URL+sample.path+"\n") { // an error page has the status of one
					continue
				}
				t.Errorf("%s on %s: %s", sample.path, s.Name, complaint)
			}
			if len(seen.TooWide) > 0 {
				t.Errorf("%s on %s is wider than the screen: %q", sample.path, s.Name, seen.TooWide)
			}
			for _, barrier := range seen.Barriers {
				t.Errorf("%s on %s: %s", sample.path, s.Name, barrier)
			}
			if !seen.Styled {
				t.Errorf("%s on %s is not styled", sample.path, s.Name)
			}
			name := strings.ReplaceAll(strings.TrimPrefix(sample.path, "/"), "/", "-")
			if name == "" {
				name = "front"
			}
			if err := os.WriteFile(filepath.Join(screensDir, name+"-"+s.Name+".png"), picture, 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// In a browser, the copy button copies the paste, the line in the URL's fragment is
// marked, and an inline script does not run.
func TestBehaviourInBrowser(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	ctx := browser.Start(t)
	server := sampleSite(t)
	own, err := os.ReadFile("view.go")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(ctx, testenv.Scale(browser.Timeout))
	defer cancel()
	if err := chromedp.Do(ctx, browser.Emulate(browser.Screens[0]), chromedp.Navigate(server.URL+"/code#L10")); err != nil {
		t.Fatal(err)
	}
	grounds, err := chromedp.Run(ctx, chromedp.Evaluate[[]string](
		`["L10", "L11"].map((id) => getComputedStyle(document.getElementById(id)).backgroundColor)`))
	if err != nil || grounds[0] == grounds[1] {
		t.Errorf("line 10 is not marked: %q, %v", grounds, err)
	}
	err = chromedp.Do(ctx,
		chromedp.Evaluate[chromedp.Void](`Object.defineProperty(navigator, "clipboard", {value: {writeText: async (s) => { window.copied = s; }}})`),
		chromedp.Click(chromedp.CSS(`[data-copy-from="code"]`)))
	if err != nil {
		t.Fatal(err)
	}
	copied, err := chromedp.Run(ctx, chromedp.Poll[string](`window.copied`))
	if err != nil || copied != string(own) {
		t.Errorf("copied %d bytes, pasted were %d; %v", len(copied), len(own), err)
	}
	refused, err := chromedp.Run(ctx, chromedp.Evaluate[bool](`(() => {
		const s = document.createElement("script");
		s.textContent = "window.ran = 1";
		document.body.append(s);
		return window.ran === undefined;
	})()`))
	if err != nil || !refused {
		t.Errorf("the policy lets an inline script run; %v", err)
	}
}
