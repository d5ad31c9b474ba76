package api

import (
	"context"
	"encoding/json"
	"net/http"
	"testing"

	"github.com/chromedp/chromedp"

	"ringbin/storage"
	"ringbin/testcluster/browser"
	"ringbin/testcluster/testenv"
)

// In a browser, the pages' own script runs. Scripts of others do not: not in an uploaded
// page, even if the operator serves such pages as HTML, not in a page of the node, and
// not as a service worker.
func TestOnlyOwnScriptsRun(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(browser.Start(t), testenv.Scale(browser.Timeout))
	defer cancel()
	n, _ := openNode(t)
	initPublic(t, n)
	public := "http://" + n.Addresses().HTTP
	if a := request(t, http.MethodPatch, public+"/api/admin/settings", `{"paste69":{"serve_html":true}}`, "X-Admin-Token", n.AdminToken()); a.status != http.StatusOK {
		t.Fatal(a.status, a.body)
	}
	// A CID contains short content, so anybody can name a script on this host without an
	// upload.
	script := "/" + storage.SumCID([]byte(`self.document && (document.title = "ran")`)).String() + ".js"
	page := `<!doctype html><title>quiet</title><p id="end">text</p><script>document.title = "ran"</script><script src="` + script + `"></script>`
	a := request(t, http.MethodPost, public+"/p", page)
	var paste struct{ ID string }
	if err := json.Unmarshal([]byte(a.body), &paste); err != nil || paste.ID == "" {
		t.Fatal(a.status, a.body)
	}

	check := func(what, path, expression string) {
		t.Helper()
		if err := chromedp.Do(ctx, chromedp.Navigate(public+path)); err != nil {
			t.Fatalf("%s: %v", what, err)
		}
		saw, err := chromedp.Run(ctx, chromedp.Evaluate[string](expression, chromedp.EvalAwaitPromise))
		if err != nil || saw != "good" {
			t.Errorf("%s: %q, %v", what, saw, err)
		}
	}
	check("the own script arms the copy buttons", "/"+paste.ID, `(() => {
		const buttons = Array.from(document.querySelectorAll("button[data-copy], button[data-copy-from]"));
		return buttons.length > 0 && buttons.every((b) => !b.hidden) ? "good" : "hidden";
	})()`)
	for _, path := range []string{"/raw/" + paste.ID, "/" + storage.SumCID([]byte(`<title>quiet</title><p id=end><script>document.title=1</script>`)).String() + ".html"} {
		check("an uploaded page", path, `document.title === "quiet" && document.contentType === "text/html" && document.getElementById("end") ? "good" : document.title`)
	}
	load := `new Promise((done) => {
		const s = document.createElement("script");
		s.src = "` + script + `";
		s.onload = () => done(document.title);
		s.onerror = () => done("good");
		document.body.append(s);
	})`
	check("a foreign script in a page of the node", "/"+paste.ID, load)
	// The response of /livez has no policy, so nothing but the node keeps the worker out. The
	// script is in the browser's cache already.
	check("a foreign script as a service worker", "/livez", `fetch("`+script+`").then((r) => r.text()).then(() =>
		navigator.serviceWorker.register("`+script+`", {updateViaCache: "all"})
	).then(() => "installed", (e) => e.message.includes("400") || e.message.includes("bad HTTP response code") ? "good" : e.message)`)
}
