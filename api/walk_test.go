package api

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"mime/multipart"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"golang.org/x/net/html"

	"ringbin/api/paste69"
	"ringbin/api/pastewizard"
	"ringbin/api/site/dashboard"
	"ringbin/api/site/forms"
	"ringbin/api/site/logins"
	"ringbin/api/site/operator"
	"ringbin/api/web"
	"ringbin/node"
	"ringbin/testcluster/browser"
)

// This file has what the walks of edits, actions and lists share. They take the routes and the actions from the
// handlers, and the links, forms and lists from the pages.

// unvisitedRoutes are the pages that no walk opens.
var unvisitedRoutes = map[string]string{
	"/s/:code":             "only redirects",
	"/login/email":         "needs the option smtp-host",
	"/login/signup":        "needs the option smtp-host",
	"/login/oidc":          "needs the option oidc-issuer, and only redirects",
	"/login/oidc/operator": "needs the option oidc-issuer, and only redirects",
	"/login/oidc/callback": "needs the option oidc-issuer, and only redirects",
}

// exemptions is a table of things that a walk treats differently. It remembers which entries were needed.
type exemptions[T any] struct {
	name    string
	entries map[string]T
	used    map[string]bool
}

func newExemptions[T any](name string, entries map[string]T) exemptions[T] {
	return exemptions[T]{name, entries, map[string]bool{}}
}

// find returns the entry of the first key that has one.
func (e exemptions[T]) find(keys ...string) (entry T, found bool) {
	for _, key := range keys {
		if entry, found = e.entries[key]; found {
			e.used[key] = true
			break
		}
	}
	return entry, found
}

func (e exemptions[T]) has(keys ...string) bool {
	_, found := e.find(keys...)
	return found
}

func (e exemptions[T]) wantAllUsed(t *testing.T) {
	t.Helper()
	for _, key := range slices.Sorted(maps.Keys(e.entries)) {
		if !e.used[key] {
			t.Errorf("%s: the entry %q matches nothing. Delete it", e.name, key)
		}
	}
}

// siteMap is what the handlers declare.
type siteMap struct {
	templates map[string]string // the directory of the templates of each pattern that has a page
	actions   []string          // see actionName
	patterns  []string          // including those that have no page
}

// actionName names an action in the tables of the walks.
func actionName(pattern, do string) string { return strings.TrimSpace(pattern + " " + do) }

func newSiteMap(s *node.Service) siteMap {
	m := siteMap{templates: map[string]string{}}
	add := func(templates string, routes []web.Route, actions []forms.Action) {
		for _, r := range routes {
			m.patterns = append(m.patterns, r.Pattern)
			isNamed := slices.ContainsFunc(actions, func(a forms.Action) bool { return a.Pattern == r.Pattern })
			switch {
			case r.Method == http.MethodGet:
				m.templates[r.Pattern] = templates
			case r.Method == http.MethodPost && !isNamed:
				m.actions = append(m.actions, r.Pattern)
			}
		}
		for _, a := range actions {
			m.actions = append(m.actions, actionName(a.Pattern, a.Name))
		}
	}

	users, operators, wizard := dashboard.New(s, dashboard.APIs{}), operator.New(s), pastewizard.New(s)
	add("site/dashboard/templates", users.Routes(), users.Actions())
	add("site/operator/templates", operators.Routes(), operators.Actions())
	add("site/logins/templates", logins.New(s, nil, nil).Routes(), nil)
	add("pastewizard/templates", slices.Collect(maps.Keys(wizard.PageBodyLimits())), wizard.PageActions())
	add("paste69/pages/templates", paste69.BrowserRoutes(), nil)
	m.actions = append(m.actions, "/submit") // no router has it, see [dashboard.IsNewPasteForm]
	for _, r := range paste69.Routes() {
		m.patterns = append(m.patterns, r.Pattern)
	}
	return m
}

// patternOf returns the most literal pattern that matches a path, or "".
func (m siteMap) patternOf(path string) (best string) {
	path, _, _ = strings.Cut(path, "?")
	segments, most := strings.Split(path, "/"), -1
	for _, pattern := range m.patterns {
		literal := 0
		matches := slices.EqualFunc(strings.Split(pattern, "/"), segments, func(want, got string) bool {
			prefix, _, isParameter := strings.Cut(want, ":")
			literal += len(prefix)
			return want == got || isParameter && got != "" && strings.HasPrefix(got, prefix)
		})
		if matches && literal > most {
			best, most = pattern, literal
		}
	}
	return best
}

// shapeOf is the same for paths that differ only in the item that they show.
func (m siteMap) shapeOf(path string) string {
	path, rawQuery, _ := strings.Cut(path, "?")
	query, _ := url.ParseQuery(rawQuery)
	pattern := m.patternOf(path)
	if i := slices.Index(strings.Split(pattern, "/"), ":kind"); i >= 0 {
		query.Set("kind", strings.Split(path, "/")[i])
	}
	return fmt.Sprint(pattern, slices.Sorted(maps.Keys(query)), query["kind"], query["place"], query["sort"])
}

// walkedPage is an open tab with its parsed document.
type walkedPage struct {
	openTab

	nodes []*html.Node
}

func parsePage(tab openTab) walkedPage {
	if !strings.HasPrefix(tab.header.Get("Content-Type"), "text/html") {
		return walkedPage{openTab: tab}
	}
	return walkedPage{tab, tab.elements()}
}

// resolve returns the path and query of a link, or "" if it leads to another host.
func (p walkedPage) resolve(link string) string {
	here, err := url.Parse(p.d.base + strings.TrimPrefix(p.path, p.d.base))
	if err != nil {
		p.d.t.Fatal(err)
	}
	target, err := here.Parse(link)
	if err != nil || target.Host != here.Host {
		return ""
	}
	return target.RequestURI()
}

// links returns where the page leads, by the links that `accepts`, and by each choice of a form that only reads.
func (p walkedPage) links(accepts func(*html.Node) bool) []string {
	var links []string
	for _, n := range p.nodes {
		if n.Data == "a" && accepts(n) {
			links = append(links, p.resolve(browser.Attr(n, "href")))
		}
		if form := ancestorOf(n, isElement("form")); n.Data == "option" && browser.Attr(form, "method") == "get" {
			values := valuesOfForm(form)
			values.Set(browser.Attr(n.Parent, "name"), browser.Attr(n, "value"))
			links = append(links, p.resolve(browser.Attr(form, "action")+"?"+values.Encode()))
		}
	}
	return slices.DeleteFunc(links, func(link string) bool { return link == "" })
}

func anyLink(*html.Node) bool { return true }

func isElement(name string) func(*html.Node) bool {
	return func(n *html.Node) bool { return n.Data == name }
}

func hasClass(n *html.Node, class string) bool {
	return slices.Contains(strings.Fields(browser.Attr(n, "class")), class)
}

// ancestorOf returns the nearest ancestor that matches, or an empty node.
func ancestorOf(n *html.Node, matches func(*html.Node) bool) *html.Node {
	for a := range n.Ancestors() {
		if matches(a) {
			return a
		}
	}
	return &html.Node{}
}

// verdict is what a page says about the form that led to it.
type verdict string

const (
	saysDone      verdict = "Done"
	saysUnchanged verdict = "Unchanged"
	saysRefused   verdict = "a refusal"
	saysNothing   verdict = "no outcome"
)

func (p walkedPage) verdict() verdict {
	i := slices.IndexFunc(p.nodes, func(n *html.Node) bool { return browser.Attr(n, "id") == "outcome" })
	switch {
	case p.status >= http.StatusBadRequest:
		return saysRefused
	case i < 0:
		return saysNothing
	case hasClass(p.nodes[i], "warn"):
		return saysUnchanged
	}
	return saysDone
}

// describe summarizes the answer to a form, for the message of a failure.
func (p walkedPage) describe() string {
	text := mainText(p.response)
	for _, n := range p.nodes {
		if browser.Attr(n, "id") == "outcome" || browser.Attr(n, "role") == "alert" {
			text = browser.InnerText(n)
		}
	}
	return fmt.Sprintf("%s (%d at %s: %.200s)", p.verdict(), p.status, p.path, text)
}

// walkedForm is a form with one of its buttons.
type walkedForm struct {
	page         walkedPage
	node, button *html.Node
	target       string // the path that it posts to
	action       string // see actionName
}

// values returns what the button sends if the user has touched nothing.
func (f walkedForm) values() url.Values {
	values := valuesOfForm(f.node)
	if name := browser.Attr(f.button, "name"); name != "" {
		values.Set(name, browser.Attr(f.button, "value"))
	}
	return values
}

// controls returns the fields that a user can change.
func (f walkedForm) controls() []*html.Node {
	return slices.DeleteFunc(browser.Elements(f.node), func(n *html.Node) bool {
		isField := n.Data == "input" || n.Data == "textarea" || n.Data == "select"
		return !isField || !hasAttr(n, "name") || hasAttr(n, "disabled") || browser.Attr(n, "type") == "hidden"
	})
}

// identity tells a form from the others of its page, whatever its fields show.
func (f walkedForm) identity() string {
	parts := []string{f.action, browser.Attr(f.button, "name"), browser.Attr(f.button, "value")}
	for _, n := range browser.Elements(f.node) {
		name := browser.Attr(n, "name")
		if browser.Attr(n, "type") == "hidden" && !isGuard(name) {
			parts = append(parts, name, browser.Attr(n, "value"))
		}
	}
	return strings.Join(parts, " ")
}

// formsOf returns a form for each button that posts.
func (m siteMap) formsOf(p walkedPage) []walkedForm {
	var all []walkedForm
	for _, button := range p.nodes {
		if button.Data != "button" || browser.Attr(button, "type") == "button" || hasAttr(button, "disabled") {
			continue
		}
		form := ancestorOf(button, isElement("form"))
		if cmp.Or(browser.Attr(button, "formmethod"), browser.Attr(form, "method")) != "post" {
			continue
		}

		f := walkedForm{page: p, node: form, button: button, target: p.resolve(browser.Attr(form, "action"))}
		values := f.values()
		f.action = actionName(m.patternOf(f.target), cmp.Or(values.Get("do"), values.Get("action")))
		all = append(all, f)
	}
	return all
}

// post sends the form with these values, and with a small file if it takes one.
func (f walkedForm) post(values url.Values, cookie string) response {
	d := f.page.d
	if browser.Attr(f.node, "enctype") != "multipart/form-data" {
		return d.post(f.target, values.Encode(), cookie)
	}

	var body bytes.Buffer
	w := multipart.NewWriter(&body)
	for _, n := range browser.Elements(f.node) { // in the order of the page, on which the handlers rely
		name := browser.Attr(n, "name")
		switch {
		case browser.Attr(n, "type") == "file":
			part, _ := w.CreateFormFile(name, "walk.txt") // a buffer takes every write
			_, _ = part.Write([]byte(strings.Repeat("uploaded by a form ", 10)))
		case values.Has(name):
			_ = w.WriteField(name, values.Get(name))
		}
	}
	_ = w.Close()
	return d.send(http.MethodPost, f.target, w.FormDataContentType(), body.String(), cookie)
}

// answer returns the page on which the response to the form ends.
func (f walkedForm) answer(a response, cookie string) walkedPage {
	t := f.page.d.t
	t.Helper()
	tab := openTab{a, f.page.d, f.target, cookie}
	if a.status == http.StatusSeeOther {
		tab = tab.after(a)
	}

	page := parsePage(tab)
	if page.status >= http.StatusInternalServerError {
		t.Errorf("%s failed: %s", f.action, page.describe())
	}
	return page
}

// pagesPerShapeMax bounds a crawl. It is more than the furniture has of any one kind.
const pagesPerShapeMax = 12

// crawl opens the known pages and follows the links that it `accepts`. It returns the pages that answered.
func (s *showroom) crawl(accepts func(*html.Node) bool) []walkedPage {
	var pages []walkedPage
	seen, shapes := map[string]bool{}, map[string]int{}
	for todo := slices.Clone(s.entrances); len(todo) > 0; todo = todo[1:] {
		path := todo[0]
		if seen[path] {
			continue
		}
		seen[path] = true

		shape := s.shapeOf(path)
		if _, isPage := s.templates[s.patternOf(path)]; !isPage || shapes[shape] == pagesPerShapeMax {
			continue
		}
		shapes[shape]++

		page := s.open(path)
		if page.status >= http.StatusInternalServerError {
			s.t.Errorf("a link leads to %s", page.describe())
		}
		if page.status < http.StatusBadRequest {
			pages = append(pages, page)
			todo = append(todo, page.links(accepts)...)
		}
	}
	return pages
}

// wantAllRoutes fails for each route that none of the pages belongs to, and returns the number of the others.
func (s *showroom) wantAllRoutes(pages []walkedPage) int {
	s.t.Helper()
	visited := map[string]bool{}
	for _, p := range pages {
		visited[s.patternOf(p.path)] = true
	}

	unvisited := newExemptions("unvisitedRoutes", unvisitedRoutes)
	for _, pattern := range slices.Sorted(maps.Keys(s.templates)) {
		// Two packages declare the path of pastes, under different names, and patternOf knows only one.
		if !visited[s.patternOf(pattern)] && !unvisited.has(pattern) {
			s.t.Errorf("no link leads to %s. Let furnish create what the page shows, and add it to the entrances if no page links to it", pattern)
		}
	}
	unvisited.wantAllUsed(s.t)
	return len(s.templates) - len(unvisited.used)
}
