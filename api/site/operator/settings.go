package operator

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// setting is one row of the settings form. Its value is in human-readable form, such as "5 GiB".
type setting struct {
	meta.SettingInfo

	Value string
	Typed string // the text in the input field; equals Value until the visitor edits it
	kind  byte   // first character of the value in JSON
}

// Usual returns the setting's default value in human-readable form.
func (s setting) Usual() string { return inUnits(s.Name, plainText(json.RawMessage(s.Default))) }

// IsFlag reports whether the setting is either on or off.
func (s setting) IsFlag() bool { return s.kind == 't' || s.kind == 'f' }

// About returns a rounded, human-readable size to show beside a setting whose value appears as a
// raw byte count. It returns "" for all other settings.
func (s setting) About() string {
	n, err := strconv.ParseInt(s.Value, 10, 64)
	if err != nil || !isSize(s.Name) || n < 1<<10 {
		return ""
	}
	return site.Size(n)
}

// sizeUnits are the units of sizes in bytes, the largest first.
var sizeUnits = []struct {
	name  string
	bytes int64
}{{"TiB", 1 << 40}, {"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}}

// isSize reports whether a setting is a number of bytes.
func isSize(name string) bool {
	return strings.HasSuffix(name, "_bytes") || strings.HasPrefix(name, "paste69.max_upload") || name == "paste69.retention_reference"
}

// inUnits returns a size in the largest unit in which it is a whole number, such as 5 GiB. It returns
// other values as they are.
func inUnits(name, value string) string {
	n, err := strconv.ParseInt(value, 10, 64)
	if err != nil || !isSize(name) || n == 0 {
		return value
	}
	for _, u := range sizeUnits {
		if n%u.bytes == 0 {
			return strconv.FormatInt(n/u.bytes, 10) + " " + u.name
		}
	}
	return value
}

// parseNumber reads a whole number, or a size such as 5 GiB or 10 GB, which it converts to bytes.
func parseNumber(text string) (int64, error) {
	n, err := strconv.ParseInt(text, 10, 64)
	if err == nil {
		return n, nil
	}
	size, err := humanize.ParseBytes(text)
	if err == nil && size > math.MaxInt64 {
		err = strconv.ErrRange
	}
	return int64(size), err
}

// group is a section of the settings page: the settings of one API, or of the whole cluster.
type group struct {
	Name     string // prefix of its settings' names, such as "paste69"
	Settings []setting
	Open     bool // the section is shown expanded
}

// Title returns the heading of the group on the settings page.
func (g group) Title() string {
	return cmp.Or(map[string]string{
		"cluster": "Cluster", "hashbin": "Uploads", "paste69": "Pastes and links", "jsonbin": "JSON", "pastewizard": "Secret pastes", "s3": "Buckets",
	}[g.Name], g.Name)
}

// Count returns the number of settings.
func (g group) Count() int64 { return int64(len(g.Settings)) }

// allSettings returns every setting, in the order of the reference documentation. The callback
// `typed` returns the form's input for a setting, or its current value if the form has none.
func allSettings(s meta.Settings, typed func(name, value string) string) ([]setting, error) {
	text, err := json.Marshal(s)
	if err != nil {
		return nil, &storage.Error{Op: "operator.allSettings", Kind: storage.KindInternal, Err: err}
	}
	values := map[string]json.RawMessage{}
	flatten("", text, values)
	var all []setting
	for _, info := range state.DescribeSettings() {
		value := values[info.Name]
		row := setting{SettingInfo: info, Value: inUnits(info.Name, plainText(value)), kind: '['}
		if len(value) > 0 && value[0] != 'n' { // null is an empty list
			row.kind = value[0]
		}
		row.Typed = typed(info.Name, row.Value)
		all = append(all, row)
	}
	return all, nil
}

// flatten walks nested JSON objects and stores each leaf in the map `values` under its dotted path, such as "a.b".
func flatten(prefix string, text json.RawMessage, values map[string]json.RawMessage) {
	var members map[string]json.RawMessage
	if json.Unmarshal(text, &members) != nil || members == nil {
		values[strings.TrimSuffix(prefix, ".")] = text
		return
	}
	for name, value := range members {
		flatten(prefix+name+".", value, values)
	}
}

// plainText formats a JSON value for an input field: strings without quotes, and lists with commas.
// It returns text that is not JSON as it is.
func plainText(value json.RawMessage) string {
	var word string
	if json.Unmarshal(value, &word) == nil {
		return word
	}
	var list []any
	if json.Unmarshal(value, &list) == nil {
		words := make([]string, len(list))
		for i, item := range list {
			b, _ := json.Marshal(item) // can't fail: numbers and strings only
			words[i] = strings.Trim(string(b), `"`)
		}
		return strings.Join(words, ", ")
	}
	return string(value)
}

// asJSON converts the typed text to the setting's JSON type. If `numbers` is true, the items of a list are integers.
func (s setting) asJSON(numbers bool) (any, error) {
	text := strings.TrimSpace(s.Typed)
	want := s.Range
	if isSize(s.Name) {
		want = "a size such as 500 MiB or 10 GB"
	}
	wrong := &storage.Error{Op: "operator.asJSON", Kind: storage.KindInvalid, Code: "invalid_parameter", Field: s.Name, Text: s.Name + " must be " + want}
	switch s.kind {
	case '"':
		return text, nil
	case 't', 'f':
		on, err := strconv.ParseBool(text)
		if err != nil {
			return nil, wrong
		}
		return on, nil
	case '[':
		list := []any{}
		for item := range strings.SplitSeq(text, ",") {
			if item = strings.TrimSpace(item); item == "" {
				continue
			}
			if numbers {
				n, err := strconv.ParseInt(item, 10, 64)
				if err != nil {
					return nil, wrong
				}
				list = append(list, n)
				continue
			}
			list = append(list, item)
		}
		return list, nil
	}
	n, err := parseNumber(text)
	if err != nil {
		return nil, wrong
	}
	return n, nil
}

// patchOf returns the patch for the settings that were changed.
func patchOf(changed []setting) (p meta.SettingsPatch, err error) {
	tree := map[string]any{}
	for _, s := range changed {
		value, err := s.asJSON(s.Name == "paste69.fetch_ports")
		if err != nil {
			return p, err
		}
		at, path := tree, strings.Split(s.Name, ".")
		for _, part := range path[:len(path)-1] {
			next, _ := at[part].(map[string]any)
			if next == nil {
				next = map[string]any{}
				at[part] = next
			}
			at = next
		}
		at[path[len(path)-1]] = value
	}
	text, err := json.Marshal(tree)
	if err == nil {
		in := json.NewDecoder(bytes.NewReader(text))
		in.DisallowUnknownFields()
		err = in.Decode(&p)
	}
	if err != nil {
		return p, &storage.Error{Op: "operator.patchOf", Kind: storage.KindInvalid, Text: "A value does not fit its setting", Err: err}
	}
	return p, nil
}

type settingsPage struct {
	Groups  []group
	Changes []setting // changes that await confirmation; if empty, the page shows the form
}

// typed returns a function that looks up the form's input for a setting, and falls back to the current value.
func typed(v *forms.Visit) func(name, value string) string {
	return func(name, value string) string {
		if sent := v.Fields("set." + name); len(sent) > 0 {
			return sent[0]
		}
		return value
	}
}

func (p *Pages) showSettings(v *forms.Visit) error {
	all, err := allSettings(p.s.Settings(), typed(v))
	if err != nil {
		return err
	}
	page, search := settingsPage{}, strings.ToLower(strings.TrimSpace(v.Field("q")))
	for _, s := range all {
		if !strings.Contains(strings.ToLower(s.Name+" "+s.Text), search) {
			continue
		}
		name, rest, found := strings.Cut(s.Name, ".")
		if !found || rest == "" {
			name = "cluster"
		}
		i := slices.IndexFunc(page.Groups, func(g group) bool { return g.Name == name })
		if i < 0 {
			i = len(page.Groups)
			page.Groups = append(page.Groups, group{Name: name, Open: name == "cluster" || search != ""})
		}
		page.Groups[i].Open = page.Groups[i].Open || s.Typed != s.Value // after an error, keep edited groups expanded
		page.Groups[i].Settings = append(page.Groups[i].Settings, s)
	}
	return v.Show("settings", "Settings", page)
}

// changes returns the settings that the form changes.
func (p *Pages) changes(v *forms.Visit) ([]setting, meta.SettingsPatch, error) {
	all, err := allSettings(p.s.Settings(), typed(v))
	if err != nil {
		return nil, meta.SettingsPatch{}, err
	}
	all = slices.DeleteFunc(all, func(s setting) bool { return strings.TrimSpace(s.Typed) == s.Value })
	if len(all) == 0 {
		return nil, meta.SettingsPatch{}, &storage.Error{Op: "operator.changes", Kind: storage.KindInvalid, Text: "No setting was changed"}
	}
	patch, err := patchOf(all)
	return all, patch, err
}

// reviewSettings shows what a form would change.
func (p *Pages) reviewSettings(v *forms.Visit) error {
	changes, _, err := p.changes(v)
	if err != nil {
		return err
	}
	return v.Show("settings", "Change settings", settingsPage{Changes: changes})
}

func (p *Pages) applySettings(v *forms.Visit) error {
	_, patch, err := p.changes(v)
	if err != nil {
		return err
	}
	_, err = p.s.SetSettings(v.R.Context(), v.Caller, patch)
	if e, ok := errors.AsType[*storage.Error](err); ok && e.Kind == storage.KindInvalid && e.Text == "" {
		if want, _ := e.Details[e.Field].(string); want != "" {
			explained := *e
			explained.Text = e.Field + " must be " + want
			return &explained
		}
	}
	return err
}
