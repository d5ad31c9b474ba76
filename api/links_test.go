package api

import (
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/html"

	"ringbin/testcluster/browser"
	"ringbin/testcluster/testenv"
)

// walk is a node whose pages a test walks through, logged in as an administrator.
type walk struct {
	base, cookie string
	ids          map[string]map[string]bool // of the elements of each page
}

// send sends a request as a browser does, and follows no redirect: a short link leads to a
// host of somebody else.
func (s *walk) send(t *testing.T, method, path, form string) *http.Response {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, s.base+path, strings.NewReader(form))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Accept", "text/html")
	r.Header.Set("Cookie", s.cookie)
	if form != "" {
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	c := &http.Client{
		Transport: &http.Transport{DisableKeepAlives: true}, Timeout: testenv.Scale(30 * time.Second),
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	resp, err := c.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = resp.Body.Close() })
	return resp
}

// get returns the status of a path and the links in its page. The links are URLs without
// a host; all of them lead to the node itself.
func (s *walk) get(t *testing.T, path string) (status int, links []string) {
	t.Helper()
	resp := s.send(t, http.MethodGet, path, "") //nolint:bodyclose // send closes it at the end of the test
	found := []string{resp.Header.Get("Location")}
	if strings.HasPrefix(resp.Header.Get("Content-Type"), "text/html") {
		page, err := html.Parse(resp.Body)
		if err != nil {
			t.Fatal(err)
		}
		s.ids[path] = map[string]bool{}
		for _, n := range browser.Elements(page) {
			found = append(found, browser.Attr(n, "href"), browser.Attr(n, "src"))
			if n.Data == "form" && browser.Attr(n, "method") == "get" {
				found = append(found, browser.Attr(n, "action")+"?"+valuesOfForm(n).Encode())
			}
			s.ids[path][browser.Attr(n, "id")] = true
		}
	} else if _, err := io.Copy(io.Discard, resp.Body); err != nil {
		t.Fatal(err)
	}
	for _, link := range found {
		u, err := resp.Request.URL.Parse(link)
		if err != nil {
			t.Errorf("%s links to %q: %v", path, link, err)
			continue
		}
		if link != "" && u.Host == resp.Request.URL.Host {
			links = append(links, strings.TrimPrefix(u.String(), s.base))
		}
	}
	return resp.StatusCode, links
}

// TestEveryLinkResponds follows every link of every page, from the pages that people open
// first and from a page of each kind that shows somebody's content.
func TestEveryLinkResponds(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const pagesMax = 500
	n, _ := openNode(t)
	s := &walk{base: "http://" + n.Addresses().HTTP, ids: map[string]map[string]bool{}}
	call := func(method, path, body string, header ...string) map[string]any {
		t.Helper()
		a := request(t, method, s.base+path, body, header...)
		v := map[string]any{}
		if err := json.Unmarshal([]byte(a.body), &v); err != nil || a.status >= http.StatusBadRequest {
			t.Fatalf("%s %s: %d %s", method, path, a.status, a.body)
		}
		return v
	}
	text := func(v map[string]any, name string) string {
		t.Helper()
		s, ok := v[name].(string)
		if !ok {
			t.Fatalf("no %s in %v", name, v)
		}
		return s
	}
	operator := []string{"X-Admin-Token", n.AdminToken()}
	account := text(call(http.MethodPost, "/api/admin/accounts", `{"email":"a@example.com","name":"A"}`, operator...), "id")
	keys := "/api/admin/accounts/" + account + "/apikeys"
	token := text(call(http.MethodPost, keys, `{"name":"t","api":"pastewizard","scopes":["read","write","admin"],"rate_limit_per_minute":0}`, operator...), "key")
	key := text(call(http.MethodPost, keys, `{"name":"k","api":"paste69"}`, operator...), "key")
	call(http.MethodPatch, "/api/admin/settings", `{"paste69":{"rates":{"read_addr":{"per_second":0,"burst":0}}},"hide_after_reports":2}`, operator...)

	paste := call(http.MethodPost, "/p?filename=a.md", "# Title\n\n[a link](https://example.com/)\n")
	bearer := []string{"Authorization", "Bearer " + key}
	private := call(http.MethodPost, "/p?private=true&filename=a.png", "\x89PNG\r\n\x1a\n", bearer...)
	link := call(http.MethodPost, "/u?url="+url.QueryEscape("https://example.com/"), "", bearer...)
	note := call(http.MethodPost, "/api/v1/paste_create.php", `{"content":"x"}`, "Content-Type", "application/json", "Authorization", "Bearer "+token)
	login := s.send(t, http.MethodPost, "/login", "key="+token) //nolint:bodyclose // as above
	if s.cookie, _, _ = strings.Cut(login.Header.Get("Set-Cookie"), ";"); s.cookie == "" {
		t.Fatalf("no login: %d", login.StatusCode)
	}

	type visit struct{ path, from string }
	var todo []visit
	for _, path := range []string{
		"/", "/docs", "/stats", "/submit", "/login", "/keys/request", "/dashboard", "/admin/login", "/api_keys.php", "/admin/api_tokens", "/admin/api_logs", "/report",
		strings.TrimPrefix(text(paste, "url"), s.base), strings.TrimPrefix(text(paste, "url"), s.base) + "?view=rendered",
		strings.TrimPrefix(text(paste, "delete_url"), s.base), strings.TrimPrefix(text(private, "url"), s.base) + "?api_key=" + key,
		strings.TrimPrefix(text(link, "stats_url"), s.base) + "?api_key=" + key, strings.TrimPrefix(text(link, "delete_url"), s.base),
		strings.TrimPrefix(text(note, "url"), s.base), strings.TrimPrefix(text(note, "short_url"), s.base),
	} {
		todo = append(todo, visit{path, "the test"})
	}
	_, links := s.get(t, "/nothing1") // the page of an error
	for _, l := range links {
		todo = append(todo, visit{l, "an error"})
	}
	seen := map[string]bool{"/nothing1": true}
	for ; len(todo) > 0 && len(seen) < pagesMax; todo = todo[1:] {
		path, fragment, _ := strings.Cut(todo[0].path, "#")
		if !seen[path] {
			seen[path] = true
			status, links := s.get(t, path)
			if status >= http.StatusBadRequest {
				t.Errorf("%s answers %d; the link is in %s", path, status, todo[0].from)
			}
			for _, l := range links {
				todo = append(todo, visit{l, path})
			}
		}
		if ids := s.ids[path]; fragment != "" && ids != nil && !ids[fragment] {
			t.Errorf("%s has no element %q; the link is in %s", path, fragment, todo[0].from)
		}
	}
	if len(seen) < 30 || len(seen) == pagesMax {
		t.Errorf("%d pages were seen", len(seen))
	}
}
