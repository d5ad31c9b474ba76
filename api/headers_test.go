//go:build unix

package api

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7/pkg/signer"

	"ringbin/api/s3"
	"ringbin/api/web"
)

// TestHeaderPageIsCurrent compares the manual's table with the code. With RINGBIN_DOCS=1 it rewrites the table.
func TestHeaderPageIsCurrent(t *testing.T) {
	t.Parallel()
	const path, heading = "../docs/reference/headers.md", "| Header | Verdicts |\n|---|---|\n"
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	intro, _, _ := strings.Cut(string(page), heading)
	want := intro + heading + headerTable()
	if os.Getenv("RINGBIN_DOCS") == "1" {
		if err := os.WriteFile(path, []byte(want), 0o600); err != nil {
			t.Fatal(err)
		}
	} else if string(page) != want {
		t.Errorf("%s is outdated: run make docs", path)
	}
}

// headerTable returns the rows of the manual's table, and lists of the headers that have one verdict in all requests.
// Headers with the same verdicts share a row.
func headerTable() string {
	var cells []string
	namesByCell, always := map[string][]string{}, map[web.Verdict][]string{}
	for _, rule := range web.HeaderRules() {
		exceptions, otherwise := splitDecisions(rule.Decisions)
		if len(exceptions) == 0 {
			always[otherwise] = append(always[otherwise], rule.Names...)
			continue
		}

		cell := describeVerdicts(exceptions, otherwise)
		if namesByCell[cell] == nil {
			cells = append(cells, cell)
		}
		namesByCell[cell] = append(namesByCell[cell], rule.Names...)
	}

	var page strings.Builder
	for _, cell := range cells {
		fmt.Fprintf(&page, "| `%s` | %s |\n", strings.Join(namesByCell[cell], "`, `"), cell)
	}
	for _, verdict := range []web.Verdict{web.Applied, web.Harmless, web.Rejected} {
		fmt.Fprintf(&page, "\n## Always %s\n\n`%s`\n", verdict, strings.Join(always[verdict], "`, `"))
	}
	return page.String()
}

// splitDecisions returns the verdict of a rule's last decision, which fits all requests, and the decisions before it.
// It omits those at the end that have the same verdict, because they differ only in their reason.
func splitDecisions(decisions []web.Decision) (exceptions []web.Decision, otherwise web.Verdict) {
	otherwise = decisions[len(decisions)-1].Verdict
	for len(decisions) > 0 && decisions[len(decisions)-1].Verdict == otherwise {
		decisions = decisions[:len(decisions)-1]
	}
	return decisions, otherwise
}

// describeVerdicts keeps the order of the decisions, because the first that fits counts. The page states that a
// header is harmless if none fits.
func describeVerdicts(exceptions []web.Decision, otherwise web.Verdict) string {
	var sentences []string
	for i, d := range exceptions {
		if i > 0 && d.Verdict == exceptions[i-1].Verdict {
			sentences[len(sentences)-1] += "; " + describeScope(d)
			continue
		}
		verdict := strings.ToUpper(string(d.Verdict[:1])) + string(d.Verdict[1:])
		sentences = append(sentences, "**"+verdict+":** "+describeScope(d))
	}
	if otherwise != web.Harmless {
		sentences = append(sentences, "Otherwise **"+string(otherwise)+"**")
	}
	return strings.Join(sentences, ". ")
}

func describeScope(d web.Decision) string {
	words := map[string]string{
		"s3": "S3", "paste69": "Paste69", "jsonbin": "JSONBin", "pastewizard": "PasteWizard", "dashboard": "the dashboard",
		web.RouteS3Form: "S3 form headers", "/dashboard/buckets/:name": "dashboard uploads",
	}
	var all []string
	for _, scope := range d.On {
		if strings.Contains(scope, "/") && words[scope] == "" {
			scope = "`" + scope + "`"
		}
		all = append(all, cmp.Or(words[scope], scope))
	}
	if d.When != "" {
		all = append(all, "if "+d.When)
	}
	return strings.Join(all, ", ")
}

// serveDirectly passes a request to the node's handlers. It signs those for S3, and gives others no credentials.
func (b *budgetDesk) serveDirectly(api string, r *http.Request) *httptest.ResponseRecorder {
	b.sent++
	r.RemoteAddr = fmt.Sprintf("10.0.%d.%d:1", b.sent>>8&255, b.sent&255) // avoids the rate limits of addresses
	r.Header.Set("Sec-Fetch-Site", "same-origin")
	handler, w := b.handlers.Public, httptest.NewRecorder()
	switch api {
	case "s3":
		r.Header.Set("X-Amz-Content-Sha256", cmp.Or(r.Header.Get("X-Amz-Content-Sha256"), "UNSIGNED-PAYLOAD"))
		r = signer.SignV4(*r, b.s3Key["id"], b.s3Key["key"], "", s3.Region)
	case "admin":
		handler = b.handlers.Admin
	}
	handler.ServeHTTP(w, r)
	return w
}

// TestEveryWriteChecksItsHeaders sends each header of the table to each route that writes. Those for S3 name nothing
// that exists, and the others have no credentials, so a rejection must come before any work.
func TestEveryWriteChecksItsHeaders(t *testing.T) {
	t.Parallel()
	b := newBudgetDesk(t)
	note := request(t, http.MethodPost, b.base+"/api/v1/paste_create.php", `{"content":"a"}`, "Content-Type", budgetJSON, "Authorization", b.headers["pastewizard"][1])
	_, hash, _ := strings.Cut(note.body, `"hash":"`)
	b.ids["note"], _, _ = strings.Cut(hash, `"`)
	scopes := map[string]bool{"PostObject": true, web.RouteS3Form: true} // TestFormHeaders in package s3 covers these
	for _, route := range allRoutes(b.n.Service()) {
		if slices.Contains([]string{http.MethodGet, http.MethodHead, http.MethodOptions}, route.Method) || route.String() == "s3 POST /:bucket" {
			continue
		}
		api, name := cmp.Or(map[string]string{"admin": "hashbin"}[route.api], route.api), route.Pattern
		if strings.HasPrefix(name, "/dashboard") || name == "/submit" {
			api = "dashboard"
		}
		for _, op := range s3.Routes() {
			if api == "s3" && op.Method == route.Method && op.Pattern == route.Pattern && op.Copies == route.copies {
				name = op.Name
			}
		}
		for _, scope := range []string{api, name, route.Method, route.Method + " " + name} {
			scopes[scope] = true
		}
		for _, rule := range web.HeaderRules() {
			for _, header := range rule.Names {
				b.tryHeader(route, api, name, strings.ReplaceAll(header, "*", "other"))
			}
		}
	}
	for _, rule := range web.HeaderRules() {
		for _, d := range rule.Decisions {
			if i := slices.IndexFunc(d.On, func(scope string) bool { return !scopes[scope] }); i >= 0 {
				t.Errorf("the rule for %s names %s, which does not exist", rule.Names[0], d.On[i])
			}
		}
	}
}

// tryHeader checks that a route rejects a header if and only if the table says so.
func (b *budgetDesk) tryHeader(route budgetRoute, api, name, header string) {
	const md5OfNothing = "1B2M2Y8AsgTpgAmY7PhCfg=="
	values := map[string]string{
		"Content-MD5": md5OfNothing, "Digest": "md5=" + md5OfNothing, "Content-Digest": "md5=:" + md5OfNothing + ":", "Repr-Digest": "md5=:" + md5OfNothing + ":",
		"Content-Transfer-Encoding": "base64", "Trailer": "Digest", "x-amz-meta-snowball-auto-extract": "true",
	}
	path := strings.Replace(route.Pattern, "/p/:hash", "/p/"+b.ids["note"], 1) // other ids belong to Paste69
	r := httptest.NewRequestWithContext(b.t.Context(), route.Method, b.base+patternParameter.ReplaceAllString(path, "No_Such"), http.NoBody)
	if route.copies {
		r.Header.Set("X-Amz-Copy-Source", "/No_Such/a")
	}
	r.Header.Set(header, cmp.Or(values[header], "7"))
	if api != "s3" && s3.IsS3Request(r, "") || header == "x-amz-copy-source" && r.Method == http.MethodPut {
		return // the header selects another API or operation
	}
	want := web.DecideHeader(r, api, name, header)
	w := b.serveDirectly(route.api, r)
	body := strings.ToLower(w.Body.String())
	rejected := strings.Contains(body, "cannot accept the header "+strings.ToLower(header)+". ") && (w.Code == http.StatusBadRequest || w.Code == http.StatusNotImplemented)
	if want.Verdict == "" || rejected != (want.Verdict == web.Rejected) {
		b.t.Errorf("%s with %s: the table says %q, but the response is %d %.300s", route, header, want.Verdict, w.Code, w.Body)
	}
}

// TestUploadsMatchTheirHeaders sends real uploads to every API, first with headers that must prevent them.
func TestUploadsMatchTheirHeaders(t *testing.T) {
	t.Parallel()
	b := newBudgetDesk(t)
	b.set(`{"price_cents_per_gib_month":0}`)
	const record = `{"content":"a"}`
	form := func(field string) string {
		return partStart + field + "; filename=a.json\r\n\r\n" + record + "\r\n--b--\r\n"
	}
	for _, upload := range []struct{ api, method, path, contentType, body string }{
		{"s3", http.MethodPut, "/photos/a", budgetJSON, record},
		{"s3", http.MethodPut, "/photos?tagging", budgetXML, "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>"},
		{"hashbin", http.MethodPost, "/api/content?retention_months=1", "text/plain", strings.Repeat("a", 100)},
		{"hashbin", http.MethodPost, "/api/content", budgetParts, form("content")},
		{"hashbin", http.MethodPost, "/api/auth/apikeys", budgetJSON, `{"name":"a"}`},
		{"paste69", http.MethodPut, "/a.txt", "text/plain", record},
		{"paste69", http.MethodPost, "/p", budgetJSON, record},
		{"paste69", http.MethodPost, "/p", budgetParts, form("file")},
		{"jsonbin", http.MethodPut, "/v3/b/" + b.ids["/v3/b/"], budgetJSON, record},
		{"jsonbin", http.MethodPost, "/v3/xl/b", budgetParts, form("xlbin")},
		{"pastewizard", http.MethodPost, "/api/v1/paste_create.php", budgetJSON, record},
	} {
		digest := func(body string) string {
			sum := sha256.Sum256([]byte(body))
			return "sha-256=:" + base64.StdEncoding.EncodeToString(sum[:]) + ":"
		}
		size := len(upload.body)
		for _, try := range []struct {
			header, value string
			accepted      bool
		}{
			{"Content-Range", fmt.Sprintf("bytes 10-%d/%d", size+9, size+10), false},
			{"Content-Digest", digest("other"), false},
			{"Content-Range", fmt.Sprintf("bytes 0-%d/%d", size-1, size), true},
			{"Content-Digest", digest(upload.body), true},
		} {
			r := httptest.NewRequestWithContext(t.Context(), upload.method, b.base+upload.path, strings.NewReader(upload.body))
			r.Header.Set("Content-Type", upload.contentType)
			r.Header.Set(b.headers[upload.api][0], b.headers[upload.api][1])
			r.Header.Set(try.header, try.value)
			w := b.serveDirectly(upload.api, r)
			refused := w.Code == http.StatusBadRequest && strings.Contains(w.Body.String(), try.header)
			if try.accepted && w.Code/100 != 2 || !try.accepted && !refused {
				t.Errorf("%s %s with %s: %s: %d %.300s", upload.method, upload.path, try.header, try.value, w.Code, w.Body)
			}
		}
	}
}
