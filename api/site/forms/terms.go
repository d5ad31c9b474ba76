package forms

import (
	"html/template"
	"net/url"
	"strings"

	"ringbin/api/site"
	"ringbin/storage"
)

// Term is a fact that a page has shown, and on which the user relies in sending its form.
type Term struct {
	Name string // identifies the term in the form
	// Statement words the fact as a sentence without its period, such as "An upload costs $0.03 per GiB for 30 days".
	// It must stay the same while the fact does.
	Statement string
	// Basis holds what else must not change, such as an id behind a name. It may be empty.
	Basis string
}

// Terms are the terms of one form. One function builds them, both for the page and for the handler of its form.
type Terms []Term

// Fields returns the hidden inputs that carry the terms.
func (terms Terms) Fields() template.HTML {
	var fields template.HTML
	for _, t := range terms {
		fields += site.HiddenField(site.TermPrefix+t.Name, t.Fingerprint())
	}
	return fields
}

// Fingerprint returns the value of the term's hidden input.
func (t Term) Fingerprint() string { return site.Fingerprint(t.Statement + "\n" + t.Basis) }

// Check returns an error that states the present terms that differ from those in a submitted form, or nil. A request
// that carries no term was not made from a page, so it relies on none.
func (terms Terms) Check(fields url.Values) error {
	var changed []string
	for _, t := range terms {
		name := site.TermPrefix + t.Name
		if fields.Has(name) && fields.Get(name) != t.Fingerprint() {
			changed = append(changed, t.Statement)
		}
	}
	if len(changed) == 0 {
		return nil
	}

	return &storage.Error{
		Op: "forms.Check", Kind: storage.KindConflict,
		Text: "Nothing was done, because something has changed since you opened this page. " + strings.Join(changed, ". ") + ". If you agree, submit the form again",
	}
}

// Check is [Terms.Check] for the submitted form.
func (v *Visit) Check(terms Terms) error { return terms.Check(v.fields) }
