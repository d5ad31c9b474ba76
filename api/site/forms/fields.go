package forms

import (
	"errors"
	"html/template"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"ringbin/api/site"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/quantity"
)

// Field returns the submitted value of a form field or, if the form has none, the URL parameter of that name.
func (v *Visit) Field(name string) string { return v.fields.Get(name) }

// Fields returns all submitted values of a form field. A group of checkboxes can have several.
func (v *Visit) Fields(name string) []string { return v.fields[name] }

// Form returns all fields. A handler that reads the body itself adds those that it finds there.
func (v *Visit) Form() url.Values { return v.fields }

// Edits returns the edits in the submitted form.
func (v *Visit) Edits() *Edits { return v.edits }

// FieldOr returns the value with which a template prefills the form field `name`. That is the visitor's input if the
// form was just rejected and the field edited, and `text` otherwise. A page can have several forms, so `do` identifies
// the form by its actions: the values of its submit buttons, separated by spaces.
func (v *Visit) FieldOr(do, name, text string) string {
	if !v.wasRejected(do) {
		return text
	}
	return v.edits.Text(name, text)
}

// Shown returns the hidden input that belongs beside a field that [Visit.FieldOr] prefills with a
// stored value. Checkboxes need [site.ShownTick] or [site.ShownTicks] instead.
func (v *Visit) Shown(do, name, text string) template.HTML {
	if !v.wasRejected(do) {
		return site.ShownText(name, text)
	}
	return v.edits.Shown(name, text)
}

// wasRejected reports whether the submitted form was rejected and its action, the field "do", is one of the
// space-separated actions in the argument.
func (v *Visit) wasRejected(do string) bool {
	return v.Wrong != "" && slices.Contains(strings.Fields(do), v.Field("do"))
}

// IsChecked is like [Visit.FieldOr], for a checkbox.
func (v *Visit) IsChecked(do, name string, otherwise bool) bool {
	if !v.wasRejected(do) {
		return otherwise
	}
	return v.edits.Tick(name, otherwise)
}

// IsAmong is like [Visit.IsChecked], for one of the checkboxes of one name, of which `ticked` are ticked by default.
func (v *Visit) IsAmong(do, name, value string, ticked []string) bool {
	if v.wasRejected(do) {
		ticked = v.edits.Ticks(name, ticked)
	}
	return slices.Contains(ticked, value)
}

// Option is an entry of a list to choose from.
type Option struct {
	Value, Label string
	Chosen       bool
}

// SelectOptions returns the entries of an HTML select element. `all` has pairs of a value and a label. If the form was
// just rejected, the submitted entry is preselected. `do` identifies the form, as in [Visit.FieldOr].
func (v *Visit) SelectOptions(do, name string, all ...string) []Option {
	var options []Option
	for pair := range slices.Chunk(all, 2) {
		options = append(options, Option{pair[0], pair[1], v.wasRejected(do) && v.Field(name) == pair[0]})
	}
	return options
}

// IntField returns a field as an integer. For an empty field it returns the default `otherwise`.
func (v *Visit) IntField(name string, otherwise int64) (int64, error) {
	text := strings.TrimSpace(v.Field(name))
	if text == "" {
		return otherwise, nil
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0, storage.Invalid("forms.IntField", errcode.InvalidParameter, name, "a whole number")
	}
	return n, nil
}

// CentsField parses a form field that holds a dollar amount, such as 12.50, and returns the amount in cents.
func (v *Visit) CentsField(name string) (int64, error) {
	const digits = 2
	whole, part, _ := strings.Cut(strings.TrimPrefix(strings.TrimSpace(v.Field(name)), "$"), ".")
	n, err := strconv.ParseInt(whole+part+strings.Repeat("0", max(0, digits-len(part))), 10, 64)
	if errors.Is(err, strconv.ErrRange) {
		return 0, storage.Invalid("forms.CentsField", errcode.InvalidParameter, name, "smaller")
	}
	if err != nil || len(part) > digits || strings.ContainsAny(part, "+-") {
		return 0, storage.Invalid("forms.CentsField", errcode.InvalidParameter, name, "an amount such as 12.50, with the digits 0 to 9, no commas and at most two decimals")
	}
	return n, nil
}

// QuotaField reads the field "quota", and returns 0 if it is empty. It requires a unit, because a bare number means
// bytes on the command line, which is rarely what the visitor wants.
func (v *Visit) QuotaField() (int64, error) {
	text := strings.TrimSpace(v.Field("quota"))
	if text == "" {
		return 0, nil
	}
	if n, err := quantity.ParseInt(text); err == nil && n > 0 {
		return 0, &storage.Error{Op: "forms.QuotaField", Kind: storage.KindInvalid, Text: "Invalid quota: add a unit, as in " + text + "GiB"}
	}
	size, err := quantity.ParseSize(text)
	if err != nil || size < 0 {
		return 0, &storage.Error{
			Op: "forms.QuotaField", Kind: storage.KindInvalid, Err: err,
			Text: "Invalid quota: enter a size below 8EiB, such as 200GiB or 1.5TB, or leave the field empty",
		}
	}
	return size, nil
}
