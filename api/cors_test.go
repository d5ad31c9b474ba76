package api

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"ringbin/api/admin"
	"ringbin/api/hashbin"
	"ringbin/api/jsonbin"
	"ringbin/api/paste69"
	"ringbin/api/pastewizard"
	"ringbin/node"
)

const appOrigin = "https://app.example"

// createPaths has a path of each API to which a page can send POST.
var createPaths = []string{"/api/content", "/p", "/v3/b", "/api/v1/paste_create.php"}

// openWithSettings starts a node that has an account, applies a patch to its settings, and returns its public URL.
func openWithSettings(t *testing.T, patch string) (*node.Node, string) {
	t.Helper()
	n, _ := openNode(t)
	initPublic(t, n)
	public := "http://" + n.Addresses().HTTP
	if a := request(t, http.MethodPatch, public+"/api/admin/settings", patch, "X-Admin-Token", n.AdminToken()); a.status != http.StatusOK {
		t.Fatal(a.status, a.body)
	}
	return n, public
}

func listsName(list, name string) bool {
	return slices.Contains(strings.Split(strings.ToLower(list), ", "), strings.ToLower(name))
}

// describedHeaders returns the request and response headers that the OpenAPI descriptions name.
func describedHeaders(t *testing.T) (sent, received []string) {
	t.Helper()
	for _, text := range [][]byte{hashbin.OpenAPI, admin.OpenAPI, paste69.OpenAPI, jsonbin.OpenAPI, pastewizard.OpenAPI} {
		doc, err := openapi3.NewLoader().LoadFromData(text)
		if err != nil {
			t.Fatal(err)
		}
		for _, scheme := range doc.Components.SecuritySchemes {
			if scheme.Value.In == "header" {
				sent = append(sent, scheme.Value.Name)
			}
		}
		for path, item := range doc.Paths.Map() {
			if strings.HasPrefix(path, "/api/admin/backup/") { // for ringbin's own backups
				continue
			}
			for _, op := range item.Operations() {
				for _, p := range slices.Concat(item.Parameters, op.Parameters) {
					if p.Value.In == "header" {
						sent = append(sent, p.Value.Name)
					}
				}
				for _, response := range op.Responses.Map() {
					received = slices.AppendSeq(received, maps.Keys(response.Value.Headers))
				}
			}
		}
	}
	return sent, received
}

// A header that is added to an OpenAPI description fails this test until web/cors.go lists it.
func TestAPIsShareCORSLists(t *testing.T) {
	t.Parallel()
	n, public := openWithSettings(t, `{"cors_origins":["`+appOrigin+`"]}`)
	sent, received := describedHeaders(t)
	sent = append(sent, "Authorization", "Content-Type", "X-Request-Id", "Idempotency-Key", "traceparent", "Tus-Resumable", "Upload-Offset", "X-Content-Hash")
	received = append(received, "X-Request-Id", "X-Node", "X-Outcome", "Idempotency-Replayed", "RateLimit-Remaining", "Location", "Upload-Offset")
	received = append(received, "Idempotency-Supported", "X-Content-Hash")
	received = slices.DeleteFunc(received, func(name string) bool { return name == "Cache-Control" }) // browsers always show it

	urls := []string{"http://" + n.Addresses().Admin + "/api/admin/settings"}
	for _, path := range createPaths {
		urls = append(urls, public+path)
	}
	for _, url := range urls {
		preflight := request(t, http.MethodOptions, url, "", "Origin", appOrigin, "Access-Control-Request-Method", http.MethodPatch).header
		response := request(t, http.MethodPost, url, "", "Origin", appOrigin).header
		for header, names := range map[string][]string{
			preflight.Get("Access-Control-Allow-Methods"): {http.MethodPatch, http.MethodDelete},
			preflight.Get("Access-Control-Allow-Headers"): sent,
			response.Get("Access-Control-Expose-Headers"): received,
		} {
			for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
				if !listsName(header, name) {
					t.Errorf("%s: %s is not in %q", url, name, header)
				}
			}
		}
		if preflight.Get("Access-Control-Allow-Credentials") != "" || response.Get("Access-Control-Allow-Credentials") != "" {
			t.Errorf("%s accepts cookies from another origin", url)
		}
	}
}

// Clients ask for an API's capabilities with OPTIONS, also from a page.
func TestPlainOptionsReachesTheAPI(t *testing.T) {
	t.Parallel()
	_, public := openWithSettings(t, `{"cors_origins":["`+appOrigin+`"]}`)
	for path, header := range map[string]string{"/api/uploads": "Tus-Version", "/p": "Idempotency-Supported", "/v3/b": "Idempotency-Supported"} {
		a := request(t, http.MethodOptions, public+path, "", "Origin", appOrigin)
		if a.status != http.StatusNoContent || a.header.Get(header) == "" || a.header.Get("Access-Control-Allow-Origin") == "" {
			t.Errorf("%s: %d %v", path, a.status, a.header)
		}
	}
}

func TestPreflightAllowsFurtherHeaders(t *testing.T) {
	t.Parallel()
	_, public := openWithSettings(t, `{"cors_origins":["*"]}`)
	for _, path := range createPaths {
		allowed := func(requested string) string {
			a := request(t, http.MethodOptions, public+path, "",
				"Origin", appOrigin, "Access-Control-Request-Method", http.MethodPost, "Access-Control-Request-Headers", requested)
			return a.header.Get("Access-Control-Allow-Headers")
		}
		listed, longest := allowed(""), strings.Repeat("x", 4096)
		for requested, further := range map[string]string{
			"content-type,sentry-trace,  x-requested-with": ", sentry-trace, x-requested-with",
			`x-a, "b"`:    "",
			longest:       ", " + longest,
			longest + "x": "",
		} {
			if got := allowed(requested); got != listed+further {
				t.Errorf("%s: %.50q is allowed %q", path, requested, got)
			}
		}
	}
}

func TestPublicContentAllowsOnlyReads(t *testing.T) {
	t.Parallel()
	_, public := openWithSettings(t, `{"cors_origins":["`+appOrigin+`"]}`)
	methods := func(path, origin, method string) string {
		return request(t, http.MethodOptions, public+path, "", "Origin", origin, "Access-Control-Request-Method", method).header.Get("Access-Control-Allow-Methods")
	}
	const content, other = "/api/content/AAAAAAAA", "https://other.example"

	if got := methods(content, other, http.MethodGet); got != "GET, HEAD, OPTIONS" {
		t.Errorf("any origin may send %q", got)
	}
	for path, method := range map[string]string{
		content: http.MethodDelete, content + "/renewal": http.MethodGet, "/healthz": http.MethodGet, "/%61pi/balance": http.MethodGet,
	} {
		if got := methods(path, other, method); got != "" {
			t.Errorf("any origin may send %q to %s", got, path)
		}
	}
	if got := methods(content, appOrigin, http.MethodDelete); !listsName(got, http.MethodDelete) {
		t.Errorf("a listed origin may send only %q", got)
	}
}

// The middleware refuses requests before any API sees them.
func TestRefusalsAreReadableFromOtherOrigins(t *testing.T) {
	t.Parallel()
	n, _ := openWithSettings(t, `{"cors_origins":["`+appOrigin+`"]}`)
	f, _, _ := testFront(t)
	full := f.withNext(http.NotFoundHandler(), newPublicHandler(n.Service()).writeError)
	full.slots = nil // no request gets one
	send := func(method, path string) (status int, isReadable bool) {
		r := httptest.NewRequestWithContext(t.Context(), method, path, http.NoBody)
		r.Header.Set("Origin", appOrigin)
		r.Header.Set("Access-Control-Request-Method", http.MethodPut)
		w := httptest.NewRecorder()
		full.ServeHTTP(w, r)
		return w.Code, w.Header().Get("Access-Control-Allow-Origin") != ""
	}

	for _, path := range createPaths {
		for method, want := range map[string]int{http.MethodOptions: http.StatusNoContent, http.MethodPost: http.StatusServiceUnavailable} {
			if status, isReadable := send(method, path); status != want || !isReadable {
				t.Errorf("%s %s: status %d, readable: %t", method, path, status, isReadable)
			}
		}
	}
	for _, path := range []string{"/photos/a.jpg", "/assets/a.jpg"} {
		if status, isReadable := send(http.MethodOptions, path); status != http.StatusServiceUnavailable || isReadable {
			t.Errorf("%s may be in a bucket, but its preflight gets %d, readable: %t", path, status, isReadable)
		}
	}
}

func TestNoOtherOriginReadsAUsersPage(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	cookie := d.login("hashbin")
	for _, path := range []string{"/", "/docs", "/dashboard"} {
		page := d.get(path, cookie)
		d.wantText(page, "$12.48")
		if origin := page.header.Get("Access-Control-Allow-Origin"); origin != "" {
			t.Errorf("%s shows the balance to the origin %s", path, origin)
		}
	}
}
