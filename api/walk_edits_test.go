package api

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"golang.org/x/net/html"

	"ringbin/api/site"
	"ringbin/testcluster/browser"
	"ringbin/testcluster/testenv"
)

// defaultFields are prefilled with a suggestion, and not with a stored value that the form would write back.
// An entry without a field covers a form that only creates something.
var defaultFields = map[string]string{
	"/submit":                  "creates a paste, perhaps from a copy of another",
	"/report":                  "creates a report",
	"/api_keys.php create":     "creates a token",
	"/admin/api_tokens create": "creates a token",
	"/dashboard/keys create":   "creates a key",
	"/dashboard/bins create":   "creates a bin",

	"/dashboard/bins/:id update keep":                     "an option of this one save",
	"/dashboard/undo undo item":                           "selects what the action covers",
	"/dashboard/undo forget item":                         "selects what the action covers",
	"/dashboard/buckets/:name/undelete undelete deletion": "selects what the action covers",
	"/admin/settings review reset.":                       "never ticked at first, and guarded by the shown value of its setting",
}

// editedValues make the nth valid value of a field that takes no arbitrary text. The key is a field, with its
// action if two forms differ.
var editedValues = map[string]func(n int) string{
	"record":      numbered(`{"n":%d}`),
	"target":      numbered("https://example.com/%d"),
	"email":       numbered("ann%d@example.com"),
	"quota":       numbered("%dGiB"),
	"origins":     numbered("https://%d.example"),
	"max_age":     numbered("%d"),
	"greater":     numbered("%d"),
	"less":        numbered("%d000"),
	"old_days":    numbered("%d"),
	"old_kept":    func(n int) string { return fmt.Sprint(1 + n%100) },
	"upload_days": func(n int) string { return fmt.Sprint(1 + n%7) },
	"date":        dateInDays,
	"until":       dateInDays,

	"rate_limit_per_minute":                         numbered("%d"),
	"/dashboard/buckets/:name/lifecycle save days":  numbered("%d"),
	"/dashboard/buckets/:name/policy policy policy": denyingPolicy,
	"/dashboard/keys/:id policy policy":             keyPolicy,
	"set.hide_after_reports":                        func(n int) string { return fmt.Sprint(2 + n%9) },
	"set.contact":                                   numbered("ops%d@example.com"),
}

// sampledForms have too many fields to edit each, and one template line for all. Each must carry its shown value.
var sampledForms = map[string][]string{
	"/admin/settings review": {"set.hide_after_reports", "set.contact", "set.unlimited_ok"},
}

// namingFields are part of their page's address, so an older page no longer finds its item and is refused.
var namingFields = map[string]string{
	"/dashboard/buckets/:name/file rename name":  "the file's name",
	"/dashboard/buckets/:name/lifecycle save id": "the rule's ID",
	"/dashboard/buckets/:name/cors save id":      "a CORS rule is known by its ID and its origins",
	"/dashboard/buckets/:name/cors save origins": "a CORS rule is known by its ID and its origins",
}

// dependentFields can be changed only together with another field.
var dependentFields = map[string]string{"/dashboard/buckets/:name/versions lock final": "until"}

func numbered(format string) func(int) string {
	return func(n int) string { return fmt.Sprintf(format, n) }
}

// editWalk is the progress of [TestEveryPrefilledFormKeepsAConcurrentChange].
type editWalk struct {
	*showroom

	values            exemptions[func(int) string]
	sampled           exemptions[[]string]
	naming, dependent exemptions[string]
	counter           int // makes each typed value new
}

// Two tabs show each form. The second changes a field, and the first is sent afterwards: untouched, with another field
// edited, and with the same field edited.
func TestEveryPrefilledFormKeepsAConcurrentChange(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	w := &editWalk{
		showroom: newShowroom(t), values: newExemptions("editedValues", editedValues), sampled: newExemptions("sampledForms", sampledForms),
		naming: newExemptions("namingFields", namingFields), dependent: newExemptions("dependentFields", dependentFields), counter: 10,
	}
	defaults := newExemptions("defaultFields", defaultFields)
	pages := w.crawl(anyLink)
	routes := w.wantAllRoutes(pages)

	seen, prefilled, tested := map[*html.Node]bool{}, map[string]bool{}, map[string]bool{}
	obstacles := map[string]string{} // by field; another item's form may take the edit that this one refuses
	for _, page := range pages {
		for _, f := range w.formsOf(page) {
			if seen[f.node] { // by its first button
				continue
			}
			seen[f.node] = true

			for _, name := range w.chooseFields(f, w.guardedFields(f, defaults)) {
				field := fieldName(f, name)
				prefilled[f.action] = true
				if !tested[field] {
					obstacles[field] = w.editConcurrently(&f, name)
					tested[field] = obstacles[field] == ""
				}
			}
		}
	}

	for _, field := range slices.Sorted(maps.Keys(tested)) {
		if !tested[field] {
			t.Errorf("%s could not be changed: %s. Add valid values to editedValues", field, obstacles[field])
		}
	}
	defaults.wantAllUsed(t)
	w.values.wantAllUsed(t)
	w.sampled.wantAllUsed(t)
	w.naming.wantAllUsed(t)
	w.dependent.wantAllUsed(t)
	t.Logf("%d routes, %d pages, %d forms: %d fields of %d actions edited in two tabs, %d mere defaults",
		routes, len(pages), len(seen), len(tested), len(prefilled), len(defaults.used))
}

// fieldName names a field in the tables. Numbered rows share a name.
func fieldName(f walkedForm, name string) string {
	return f.action + " " + strings.TrimRight(name, "0123456789")
}

// guardedFields returns the fields that carry what the page showed, and fails for those that should.
func (s *showroom) guardedFields(f walkedForm, defaults exemptions[string]) []string {
	values := f.values()
	editsStoredValues := slices.ContainsFunc(f.controls(), func(n *html.Node) bool { return values.Has(site.ShownPrefix + browser.Attr(n, "name")) })

	var guarded []string
	for _, control := range f.controls() {
		name := browser.Attr(control, "name")
		switch {
		case slices.Contains(guarded, name):
		case values.Has(site.ShownPrefix + name):
			guarded = append(guarded, name)
		case !editsStoredValues && !isPrefilled(control):
		case !defaults.has(fieldName(f, name), f.action+" "+strings.SplitAfter(name, ".")[0], f.action):
			s.t.Errorf("%s on %s could revert a later change. Put {{shown}} beside it and ask forms.Edits, or list it in defaultFields", fieldName(f, name), f.page.path)
		}
	}
	return guarded
}

func isPrefilled(control *html.Node) bool {
	switch kind := browser.Attr(control, "type"); {
	case kind == "checkbox", kind == "radio":
		return hasAttr(control, "checked")
	case control.Data == "select":
		return slices.ContainsFunc(browser.Elements(control), func(option *html.Node) bool { return hasAttr(option, "selected") })
	}
	return browser.Attr(control, "value")+browser.InnerText(control) != ""
}

func (w *editWalk) chooseFields(f walkedForm, guarded []string) []string {
	if sample, isSampled := w.sampled.find(f.action); isSampled {
		return sample
	}
	return guarded
}

// control returns the first control with a name, or an empty node.
func (f walkedForm) control(name string) *html.Node {
	for _, n := range f.controls() {
		if browser.Attr(n, "name") == name {
			return n
		}
	}
	return &html.Node{}
}

// edited returns the values of a form in which one field has a value other than the shown one and `taken`.
func (w *editWalk) edited(f walkedForm, name, taken string) url.Values {
	values, control := f.values(), f.control(name)
	switch own := browser.Attr(control, "value"); {
	case browser.Attr(control, "type") == "checkbox" && hasAttr(control, "checked"):
		values[name] = slices.DeleteFunc(values[name], func(value string) bool { return value == own })
	case browser.Attr(control, "type") == "checkbox":
		values[name] = slices.Insert(values[name], 0, own)
	case control.Data == "select", browser.Attr(control, "type") == "radio":
		choices := slices.DeleteFunc(f.choices(name), func(choice string) bool { return choice == values.Get(name) || choice == taken })
		values[name] = choices[:min(1, len(choices))]
	default:
		nth, found := w.values.find(fieldName(f, name), name)
		if !found {
			nth = numbered("edit%d")
		}
		values.Set(name, w.newValue(nth, values.Get(name), taken))
	}
	return values
}

// newValue skips the taken values, because a field with few valid ones repeats them.
func (w *editWalk) newValue(nth func(int) string, taken ...string) string {
	for {
		w.counter++
		if value := nth(w.counter); !slices.Contains(taken, value) {
			return value
		}
	}
}

// choices returns the values of a list or of a group of radio buttons.
func (f walkedForm) choices(name string) []string {
	var choices []string
	for _, n := range browser.Elements(f.node) {
		isOption := n.Data == "option" && browser.Attr(n.Parent, "name") == name
		if isOption || n.Data == "input" && browser.Attr(n, "name") == name {
			choices = append(choices, browser.Attr(n, "value"))
		}
	}
	return choices
}

// save sends a form, and agrees if the answer asks for confirmation.
func (w *editWalk) save(f walkedForm, values url.Values) walkedPage {
	answer := f.answer(f.post(values, w.cookie), w.cookie)
	if answer.verdict() != saysNothing {
		return answer
	}
	for _, next := range w.formsOf(answer) {
		if _, isOld := w.formIn(f.page, next); !isOld && len(next.controls()) == 0 {
			return next.answer(next.post(next.values(), w.cookie), w.cookie)
		}
	}
	return answer
}

// findRenamed returns a form whose page has got a new address, from the answer to the form that changed it.
func (w *editWalk) findRenamed(old walkedForm, answer walkedPage, name, value string) (walkedForm, bool) {
	for _, path := range append([]string{answer.resolve("")}, answer.links(anyLink)...) {
		if w.patternOf(path) != w.patternOf(old.page.path) {
			continue
		}
		if f, found := w.reopen(path, old); found && f.values().Get(name) == value {
			return f, true
		}
	}
	return old, false
}

// editConcurrently tests one field, and sets it back if it can. If the second tab cannot change the field, it returns
// why. It updates the form, whose page may have a new address afterwards.
func (w *editWalk) editConcurrently(f *walkedForm, name string) (obstacle string) {
	w.restoreLogins()
	stale, found := w.reopen(f.page.path, *f)
	if !found {
		return "its form has disappeared from " + f.page.path
	}

	change := w.edited(stale, name, "")
	if companion, isDependent := w.dependent.find(fieldName(stale, name)); isDependent {
		change[companion] = w.edited(stale, companion, "")[companion]
	}
	answer := w.save(stale, change)
	changed, found := w.reopen(stale.page.path, stale)
	isRenamed := answer.verdict() == saysDone && w.naming.has(fieldName(stale, name))
	if isRenamed {
		changed, found = w.findRenamed(stale, answer, name, change.Get(name))
	}
	if !found || slices.Equal(changed.values()[name], stale.values()[name]) {
		return answer.describe()
	}
	*f = changed

	w.sendStaleForm(stale, changed, name, isRenamed)

	if latest, found := w.reopen(changed.page.path, changed); found && !isRenamed {
		original := latest.values()
		for _, control := range stale.controls() {
			original[browser.Attr(control, "name")] = stale.values()[browser.Attr(control, "name")]
		}
		w.save(latest, original)
	}
	return ""
}

// sendStaleForm sends the first tab's form in three ways, after the second tab has changed the field `name`.
func (w *editWalk) sendStaleForm(stale, changed walkedForm, name string, isRenamed bool) {
	field, want := fieldName(stale, name), changed.values()[name]
	send := func(how string, values url.Values) walkedPage {
		answer := w.save(stale, values)
		if now, _ := w.reopen(changed.page.path, changed); now.node == nil || !slices.Equal(now.values()[name], want) {
			w.t.Errorf("%s: an older form %s has reverted the change, and answers %s. Apply only what forms.Edits reports", field, how, answer.describe())
		}
		return answer
	}

	if answer := send("without edits", stale.values()); answer.verdict() == saysDone {
		w.t.Errorf("%s: an older form without edits answers %s. It must end with Visit.Unchanged", field, answer.describe())
	}

	if other := w.otherField(stale, name); other != "" {
		answer := send("with an edit of "+other, w.edited(stale, other, changed.values().Get(other)))
		mayRefuse := isRenamed || !maps.EqualFunc(termsOf(stale), termsOf(changed), slices.Equal)
		if answer.verdict() != saysDone && !mayRefuse {
			w.t.Errorf("%s: an older form with an edit of %s answers %s, although the edits do not conflict", field, other, answer.describe())
		}
	}

	if browser.Attr(stale.control(name), "type") == "checkbox" { // it has no third value
		return
	}
	values := w.edited(stale, name, changed.values().Get(name))
	answer := send("with another edit of it", values)
	if isRenamed && answer.verdict() == saysUnchanged { // its item is gone, and its form too
		return
	}

	isConflict := answer.status == http.StatusConflict || isRenamed && answer.verdict() == saysRefused
	keepsInput := slices.ContainsFunc(answer.nodes, func(n *html.Node) bool { return n.Data == "form" && valuesOfForm(n).Get(name) == values.Get(name) })
	if !isConflict || !keepsInput {
		w.t.Errorf("%s: an edit in both tabs answers %s, and keeps the input: %t. Return Edits.Err, and prefill with FieldOr", field, answer.describe(), keepsInput)
	}
}

// otherField returns a guarded text field beside `name` whose edit keeps the page's address, or "".
func (w *editWalk) otherField(f walkedForm, name string) string {
	for _, other := range w.chooseFields(f, w.guardedFields(f, newExemptions("defaultFields", defaultFields))) {
		_, isNaming := namingFields[fieldName(f, other)]
		if other != name && !isNaming && browser.Attr(f.control(other), "type") != "checkbox" {
			return other
		}
	}
	return ""
}

func termsOf(f walkedForm) url.Values {
	terms := f.values()
	maps.DeleteFunc(terms, func(name string, _ []string) bool { return !strings.HasPrefix(name, site.TermPrefix) })
	return terms
}
