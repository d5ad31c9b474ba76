//go:build !quick

package testcluster_test

import (
	"html"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"ringbin/api/site"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

var termInput = regexp.MustCompile(`name="(` + regexp.QuoteMeta(site.TermPrefix) + `\w+)" value="([^"]*)"`)

// operatorPages is a browser without scripts on the operator's pages of one node.
type operatorPages struct {
	t      *testing.T
	base   string
	client *http.Client
}

// fetch returns the page that follows a GET or, if `form` is not empty, a POST with the terms of the page `from`.
func (p operatorPages) fetch(path, form, from string) string {
	p.t.Helper()
	method := http.MethodGet
	if form != "" {
		method = http.MethodPost
	}
	for _, m := range termInput.FindAllStringSubmatch(from, -1) {
		form += "&" + url.Values{m[1]: {m[2]}}.Encode()
	}

	r, err := http.NewRequestWithContext(p.t.Context(), method, p.base+path, strings.NewReader(form))
	if err != nil {
		p.t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.Header.Set("Origin", p.base)
	response, err := p.client.Do(r)
	if err != nil {
		p.t.Fatal(err)
	}
	defer func() { _ = response.Body.Close() }()

	body, err := io.ReadAll(response.Body)
	if err != nil {
		p.t.Fatal(err)
	}
	return html.UnescapeString(string(body))
}

func (p operatorPages) want(page string, texts ...string) {
	p.t.Helper()
	for _, text := range texts {
		if !strings.Contains(page, text) {
			p.t.Fatalf("want %q in: %s", text, page)
		}
	}
}

func TestDrainThatStopsUploadsSaysSo(t *testing.T) {
	testenv.Long(t)
	c := testcluster.Start(t, 3, testcluster.Options{})
	c.WaitReady()
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	p := operatorPages{t, "http://" + c.Node(0).Addresses().HTTP, &http.Client{Jar: jar, Transport: c.Transport()}}
	p.fetch("/admin/login", "token="+url.QueryEscape(c.AdminToken()), "")

	const (
		drained, down = "/admin/nodes/n1", "/admin/nodes/n2"
		warning       = "ploads will fail until you bring back n2"
		outage        = "Uploads fail, because too few nodes are up"
	)
	shows := func(path, text string) bool { return strings.Contains(p.fetch(path, "", ""), text) }
	old := p.fetch(drained, "", "")
	c.Stop(2)
	c.WaitLeader()
	c.WaitFor("the warning", func() bool { return shows(drained, warning) })
	if shows("/admin", outage) || shows(down, warning) {
		t.Error("one node that is down stops no upload, and neither does its removal")
	}

	refused := p.fetch(drained, "do=drain&force=1", old)
	p.want(refused, "Nothing was done", "n2 is unreachable")
	p.want(p.fetch(drained, "do=drain", refused), "U"+warning, "select the checkbox")
	p.want(p.fetch(drained, "do=drain&force=1", refused), "Started to drain n1: u"+warning)
	c.WaitFor("the outage on the cluster page", func() bool { return shows("/admin", outage) })

	p.want(p.fetch(drained, "do=stay", p.fetch(drained, "", "")), "Canceled the drain")
	c.WaitFor("the end of the outage", func() bool { return !shows("/admin", outage) })

	old = p.fetch(down, "", "")
	c.Restart(2)
	c.WaitFor("the return of n2", func() bool { return shows(down, "Drain this node") })
	p.want(p.fetch(down, "do=remove&typed=n2", old), "Nothing was done", "n2 is up")
}
