//go:build unix

package api

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/chromedp/chromedp"

	"ringbin/testcluster/browser"
	"ringbin/testcluster/testenv"
)

// postFromPage is a function that sends a request as a client library would, and describes what the page can see.
const postFromPage = `async (url, keyHeader, key, size, credentials) => {
	const headers = {
		"Content-Type": "application/json", "X-Request-Id": "from-page", "Idempotency-Key": crypto.randomUUID(),
		"traceparent": "00-0123456789abcdef0123456789abcdef-0123456789abcdef-01", [keyHeader]: key,
	};
	try {
		const r = await fetch(url, {method: "POST", headers, credentials, body: JSON.stringify({content: "x".repeat(size)})});
		return [r.ok ? "ok" : r.status, r.headers.get("X-Request-Id"), r.headers.has("Retry-After")].join(" ");
	} catch {
		return "blocked";
	}
}`

// tusFromPage is a function that uploads 100 bytes with tus, and describes what the page can see.
const tusFromPage = `async (base, key) => {
	const headers = {"X-API-Key": key, "Tus-Resumable": "1.0.0"};
	const options = await fetch(base + "/api/uploads", {method: "OPTIONS"});
	const begun = await fetch(base + "/api/uploads", {method: "POST", headers: {...headers, "Upload-Length": "100", "X-Retention-Days": "30"}});
	const sent = await fetch(base + begun.headers.get("Location"), {
		method: "PATCH", body: "x".repeat(100), headers: {...headers, "Upload-Offset": "0", "Content-Type": "application/offset+octet-stream"},
	});
	return [options.headers.get("Tus-Version"), begun.status, sent.headers.get("Upload-Offset"), sent.headers.has("X-Content-Hash")].join(" ");
}`

func TestAPIsFromAnotherOriginInBrowser(t *testing.T) {
	t.Parallel()
	testenv.Long(t)
	ctx, cancel := context.WithTimeout(browser.Start(t), testenv.Scale(browser.Timeout))
	defer cancel()
	b := newBudgetDesk(t)
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, "<!doctype html><title>app</title>")
	}))
	defer app.Close()
	if err := chromedp.Do(ctx, chromedp.Navigate(app.URL)); err != nil {
		t.Fatal(err)
	}

	set := func(patch string) {
		t.Helper()
		if a := request(t, http.MethodPatch, b.base+"/api/admin/settings", patch, "X-Admin-Token", b.n.AdminToken()); a.status != http.StatusOK {
			t.Fatal(a.status, a.body)
		}
	}
	paths := map[string]string{"hashbin": "/api/content", "paste69": "/p", "jsonbin": "/v3/b", "pastewizard": "/api/v1/paste_create.php"}
	months := 1 // only HashBin reads it
	evaluate := func(call string) string {
		t.Helper()
		saw, err := chromedp.Run(ctx, chromedp.Evaluate[string](call, chromedp.EvalAwaitPromise))
		if err != nil {
			t.Fatal(err)
		}
		return saw
	}
	post := func(api, key string, size int, credentials string) string {
		t.Helper()
		url := fmt.Sprintf("%s%s?retention_months=%d", b.base, paths[api], months)
		return evaluate(fmt.Sprintf("(%s)(%q, %q, %q, %d, %q)", postFromPage, url, b.headers[api][0], key, size, credentials))
	}
	expect := func(api, what, got, want string) {
		t.Helper()
		if got != want {
			t.Errorf("%s, %s: the page sees %q, want %q", api, what, got, want)
		}
	}

	expect("hashbin", "by default", post("hashbin", b.headers["hashbin"][1], 1, "omit"), "blocked")

	set(`{"cors_origins":["` + app.URL + `"],"max_upload_bytes":2048,"paste69":{"max_upload":2048,"max_upload_key":2048},
		"jsonbin":{"record_max_bytes":2048},"pastewizard":{"content_max_bytes":2048}}`)
	for api := range paths {
		key := b.headers[api][1]
		expect(api, "a write", post(api, key, 1, "omit"), "ok from-page false")
		expect(api, "with cookies", post(api, key, 1, "include"), "blocked")
		expect(api, "too large", post(api, key, 4096, "omit"), "413 from-page false")
	}
	expect("hashbin", "tus", evaluate(fmt.Sprintf("(%s)(%q, %q)", tusFromPage, b.base, b.headers["hashbin"][1])), "1.0.0 201 100 true")

	// The new URLs need new preflights, which are above the limit too.
	months++
	set(`{"rate_limit_ip_per_minute":1,"paste69":{"rates":{"wrong_secrets_per_minute":1}}}`)
	for api := range paths {
		post(api, "Bearer wrong", 1, "omit")
		expect(api, "above a limit", post(api, "Bearer wrong", 1, "omit"), "429 from-page true")
	}
}
