package api

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/net/html"

	"ringbin/api/site"
	"ringbin/testcluster/browser"
)

// openTab is a page that stays open in a browser without scripts, so that its forms can be sent later.
type openTab struct {
	response

	d            *desk
	path, cookie string
}

func (d *desk) openTab(path, cookie string) openTab {
	return openTab{d.get(path, cookie), d, path, cookie}
}

// shows checks the page's status and text, see [desk.wantText].
func (p openTab) shows(status int, parts ...string) openTab {
	p.d.t.Helper()
	if p.status != status {
		p.d.t.Errorf("%s: status %d, want %d", p.path, p.status, status)
	}
	p.d.wantText(p.response, parts...)
	return p
}

func (p openTab) elements() []*html.Node {
	p.d.t.Helper()
	document, err := html.Parse(strings.NewReader(p.body))
	if err != nil {
		p.d.t.Fatal(err)
	}
	return browser.Elements(document)
}

// follow opens the last link with this text.
func (p openTab) follow(text string) openTab {
	p.d.t.Helper()
	for _, n := range slices.Backward(p.elements()) {
		if n.Data == "a" && browser.InnerText(n) == text {
			return p.d.openTab(browser.Attr(n, "href"), p.cookie)
		}
	}
	p.d.t.Fatalf("%s has no link %q: %s", p.path, text, p.body)
	return p
}

// press sends the form of the last button whose label begins with `label`, and follows the redirect. `edits` are pairs of
// a field and its value; "" clears a checkbox.
func (p openTab) press(label string, edits ...string) openTab {
	p.d.t.Helper()
	for _, button := range slices.Backward(p.elements()) {
		if button.Data != "button" || !strings.HasPrefix(strings.Join(strings.Fields(browser.InnerText(button)), " "), label) {
			continue
		}
		form := button
		for form.Data != "form" {
			form = form.Parent
		}

		values := valuesOfForm(form)
		if name := browser.Attr(button, "name"); name != "" {
			values.Set(name, browser.Attr(button, "value"))
		}
		for pair := range slices.Chunk(edits, 2) {
			values.Set(pair[0], pair[1])
		}
		return p.send(cmp.Or(browser.Attr(form, "action"), p.path), values)
	}
	p.d.t.Fatalf("%s has no button %q: %s", p.path, label, p.body)
	return p
}

func (p openTab) send(path string, values url.Values) openTab {
	a := p.d.post(path, values.Encode(), p.cookie)
	if a.status != http.StatusSeeOther {
		return openTab{a, p.d, path, p.cookie}
	}
	return p.after(a)
}

// after follows a redirect, with the cookies that it sets.
func (p openTab) after(a response) openTab {
	cookies := p.cookie
	for _, set := range a.header.Values("Set-Cookie") {
		pair, _, _ := strings.Cut(set, ";")
		cookies += "; " + pair
	}
	next := p.d.openTab(strings.TrimPrefix(a.header.Get("Location"), p.d.base), cookies)
	next.cookie = p.cookie
	return next
}

// valuesOfForm returns what a browser sends for a form that the user has not touched.
func valuesOfForm(form *html.Node) url.Values {
	values := url.Values{}
	for _, n := range browser.Elements(form) {
		name, kind := browser.Attr(n, "name"), browser.Attr(n, "type")
		switch {
		case n.Data == "option" && hasAttr(n.Parent, "disabled"), hasAttr(n, "disabled"), kind == "file":
		case n.Data == "option" && !hasAttr(n.Parent, "name"), n.Data != "option" && name == "":
		case n.Data == "textarea":
			values.Add(name, strings.ReplaceAll(browser.InnerText(n), "\n", "\r\n"))
		case n.Data == "option" && (hasAttr(n, "selected") || !values.Has(browser.Attr(n.Parent, "name"))):
			values.Set(browser.Attr(n.Parent, "name"), browser.Attr(n, "value"))
		case n.Data == "input" && (hasAttr(n, "checked") || kind != "checkbox" && kind != "radio"):
			values.Add(name, browser.Attr(n, "value"))
		}
	}
	return values
}

func hasAttr(n *html.Node, key string) bool {
	return slices.ContainsFunc(n.Attr, func(a html.Attribute) bool { return a.Key == key })
}

// formWith returns the first form whose HTML contains `mark`.
func (p openTab) formWith(mark string) *html.Node {
	p.d.t.Helper()
	for _, n := range p.elements() {
		var markup strings.Builder
		if n.Data == "form" && html.Render(&markup, n) == nil && strings.Contains(markup.String(), mark) {
			return n
		}
	}
	p.d.t.Fatalf("no form has %s: %s", mark, p.body)
	return nil
}

// hiddenOf returns the names and values of the hidden inputs in the first form of a page that contains `mark`.
func (d *desk) hiddenOf(page response, mark string) (pairs []string) {
	d.t.Helper()
	for _, n := range browser.Elements(openTab{response: page, d: d}.formWith(mark)) {
		if browser.Attr(n, "type") == "hidden" {
			pairs = append(pairs, browser.Attr(n, "name"), browser.Attr(n, "value"))
		}
	}
	return slices.Clip(pairs)
}

// isGuard reports whether a field carries what its page showed.
func isGuard(name string) bool {
	return strings.HasPrefix(name, site.ShownPrefix) || strings.HasPrefix(name, site.TermPrefix)
}

// guardsIn returns the guards of all forms of a page, for appending to a query.
func (d *desk) guardsIn(page response) string {
	guards := url.Values{}
	for _, n := range (openTab{response: page, d: d}).elements() {
		if name := browser.Attr(n, "name"); isGuard(name) {
			guards.Set(name, browser.Attr(n, "value"))
		}
	}
	return "&" + guards.Encode()
}

// openedForm is one form of an open tab. It keeps its edits from one submission to the next.
type openedForm struct {
	tab    openTab
	fields url.Values
}

// openForm returns the first form of a page with a button for the action.
func (b bucketDesk) openForm(path, action string) openedForm {
	b.t.Helper()
	tab := b.openTab(path, b.cookie)
	fields := valuesOfForm(tab.formWith(`name="do" value="` + action + `"`))
	fields.Set("do", action)
	return openedForm{tab, fields}
}

// send submits the form with edits, which alternate names and values, and checks the text of the page that follows.
func (f openedForm) send(want string, edits ...string) {
	f.tab.d.t.Helper()
	for pair := range slices.Chunk(edits, 2) {
		f.fields.Set(pair[0], pair[1])
	}
	f.tab.d.wantText(f.tab.send(f.tab.path, f.fields).response, want)
}
