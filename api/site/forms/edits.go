package forms

import (
	"html/template"
	"net/url"
	"slices"
	"strings"

	"ringbin/api/site"
	"ringbin/storage"
)

// Edits tells which prefilled fields of a form the user has edited, so that an older page reverts no later change.
// It compares each field with what the page showed, see [site.ShownText]. A field that comes without that counts as
// edited.
type Edits struct {
	fields    url.Values
	conflicts []conflict
}

// conflict is a field that both the user and another request have changed, to different values.
type conflict struct{ name, label, current string }

// quotedMax is the length in bytes of the longest value that the message of a conflict repeats.
const quotedMax = 200

// NewEdits returns the edits in the fields of a submitted form.
func NewEdits(fields url.Values) *Edits { return &Edits{fields: fields} }

// Has reports whether the user has edited a text field, and its text differs from `current`, which is the text that
// the page would show now. If that has changed too, Has records a conflict under the field's label, see [Edits.Err].
func (e *Edits) Has(name, label, current string) bool {
	if !e.isEdited(name) || site.Fingerprint(e.fields.Get(name)) == site.Fingerprint(current) {
		return false
	}

	if shown, known := e.shown(name); known && shown != site.Fingerprint(current) {
		e.conflicts = append(e.conflicts, conflict{name, label, current})
	}
	return true
}

// HasTick reports whether the user has switched a checkbox, and its state differs from the current one.
func (e *Edits) HasTick(name string, current bool) bool {
	return e.isSwitched(name) && e.isTicked(name) != current
}

// Ticks returns the current values of a group of checkboxes, with those that the user has ticked, and without those
// that the user has cleared.
func (e *Edits) Ticks(name string, current []string) []string {
	ticked := e.fields[name]
	shown, known := e.fields[site.ShownPrefix+name]
	if !known {
		return ticked
	}

	isCleared := func(value string) bool { return slices.Contains(shown, value) && !slices.Contains(ticked, value) }
	merged := slices.DeleteFunc(slices.Clone(current), isCleared)
	for _, value := range ticked {
		if !slices.Contains(shown, value) && !slices.Contains(merged, value) {
			merged = append(merged, value)
		}
	}
	return merged
}

// Err returns an error that names the conflicts that [Edits.Has] has found, or nil. The handler must then change nothing.
func (e *Edits) Err() error {
	if len(e.conflicts) == 0 {
		return nil
	}

	sentences := []string{"Nothing was saved"}
	for _, c := range e.conflicts {
		sentences = append(sentences, c.describe())
	}
	sentences = append(sentences, "Your input is still in the form. Submit it again to replace that change")
	return &storage.Error{Op: "forms.Edits", Kind: storage.KindConflict, Text: strings.Join(sentences, ". ")}
}

func (c conflict) describe() string {
	switch {
	case c.current == "":
		return c.label + " was cleared after you opened this page"
	case len(c.current) > quotedMax || strings.Contains(c.current, "\n"):
		return c.label + " was changed after you opened this page"
	}
	return c.label + " was changed to “" + c.current + "” after you opened this page"
}

// Text returns the text of a field in the form that is shown again after a refusal: the user's if it was edited, and
// otherwise the current one.
func (e *Edits) Text(name, current string) string {
	if e.isEdited(name) {
		return e.fields.Get(name)
	}
	return current
}

// Shown returns the hidden input beside [Edits.Text]. An edit keeps its original base until its conflict was reported,
// so that a refusal for another reason hides no conflict.
func (e *Edits) Shown(name, current string) template.HTML {
	isReported := slices.ContainsFunc(e.conflicts, func(c conflict) bool { return c.name == name })
	if shown, known := e.shown(name); known && e.isEdited(name) && !isReported {
		return site.HiddenField(site.ShownPrefix+name, shown)
	}
	return site.ShownText(name, current)
}

// Tick is like [Edits.Text], for a checkbox.
func (e *Edits) Tick(name string, current bool) bool {
	if e.isSwitched(name) {
		return e.isTicked(name)
	}
	return current
}

func (e *Edits) shown(name string) (value string, known bool) {
	return e.fields.Get(site.ShownPrefix + name), e.fields.Has(site.ShownPrefix + name)
}

func (e *Edits) isEdited(name string) bool {
	shown, known := e.shown(name)
	return !known || shown != site.Fingerprint(e.fields.Get(name))
}

func (e *Edits) isTicked(name string) bool { return e.fields.Get(name) != "" }

func (e *Edits) isSwitched(name string) bool {
	shown, known := e.shown(name)
	return !known || (shown == "1") != e.isTicked(name)
}
