package browser

import (
	"fmt"
	"slices"
	"strings"

	"golang.org/x/net/html"
)

// Elements returns all elements below a node.
func Elements(n *html.Node) []*html.Node {
	var all []*html.Node
	for d := range n.Descendants() {
		if d.Type == html.ElementNode {
			all = append(all, d)
		}
	}
	return all
}

// Attr returns the value of an element's attribute, or "".
func Attr(n *html.Node, key string) string {
	for _, a := range n.Attr {
		if a.Key == key {
			return a.Val
		}
	}
	return ""
}

// FindForbiddenMarkup lists the forbidden things that a page contains: inline scripts and styles, event
// handlers, resources from other hosts, links that run scripts, duplicate ids, and references to
// missing ids.
func FindForbiddenMarkup(document *html.Node, base string) []string {
	var found []string
	ids := map[string]bool{}
	fault := func(form string, a ...any) { found = append(found, fmt.Sprintf(form, a...)) }
	for _, n := range Elements(document) {
		if wrong := elementViolation(n); wrong != "" {
			fault("%s", wrong)
		}
		for _, a := range n.Attr {
			if wrong := attrViolation(n.Data, a, base); wrong != "" {
				fault("%s", wrong)
			}
			if a.Key == "id" && ids[a.Val] {
				fault("id %q is there twice", a.Val)
			}
			if a.Key == "id" {
				ids[a.Val] = true
			}
		}
	}
	for _, n := range Elements(document) { // references must have a target
		for _, key := range []string{"for", "aria-labelledby"} {
			for ref := range strings.FieldsSeq(Attr(n, key)) {
				if !ids[ref] {
					fault("%s=%q refers to nothing", key, ref)
				}
			}
		}
	}
	return found
}

// LinksOutsidePrefix lists a page's href, src and action attributes whose absolute path does not begin with prefix.
func LinksOutsidePrefix(document *html.Node, prefix string) []string {
	var found []string
	for _, n := range Elements(document) {
		for _, key := range []string{"href", "src", "action"} {
			if v := Attr(n, key); strings.HasPrefix(v, "/") && !strings.HasPrefix(v, prefix+"/") {
				found = append(found, fmt.Sprintf("<%s %s=%q> leaves the prefix", n.Data, key, v))
			}
		}
	}
	return found
}

// elementViolation describes what is wrong with an element itself, or returns "".
func elementViolation(n *html.Node) string {
	switch n.Data {
	case "style", "object", "embed", "base":
		return "<" + n.Data + ">"
	case "script":
		if n.FirstChild != nil || Attr(n, "src") == "" {
			return "inline script"
		}
	case "meta":
		if Attr(n, "http-equiv") != "" {
			return "http-equiv"
		}
	}
	return ""
}

// attrViolation describes what is wrong with an attribute of an element, or returns
// "".
func attrViolation(element string, a html.Attribute, base string) string {
	local := strings.HasPrefix(a.Val, base+"/") || strings.HasPrefix(a.Val, "/") && !strings.HasPrefix(a.Val, "//")
	scheme, _, isAbsolute := strings.Cut(strings.ToLower(a.Val), ":")
	switch {
	case strings.HasPrefix(a.Key, "on"), a.Key == "style", a.Key == "srcset", a.Key == "formaction":
		return fmt.Sprintf("%s on <%s>", a.Key, element)
	case !local && (a.Key == "src" || a.Key == "action" || a.Key == "href" && element == "link"):
		return fmt.Sprintf("<%s> loads %s", element, a.Val)
	case a.Key == "href" && isAbsolute && slices.Contains([]string{"javascript", "data", "vbscript"}, strings.TrimSpace(scheme)):
		return "link to " + a.Val
	}
	return ""
}

// InnerText returns the text below a node.
func InnerText(n *html.Node) string {
	var b strings.Builder
	for d := range n.Descendants() {
		if d.Type == html.TextNode {
			b.WriteString(d.Data)
		}
	}
	return b.String()
}
