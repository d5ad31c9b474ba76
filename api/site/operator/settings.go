package operator

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"html/template"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/search"
	"ringbin/node/service/operations"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// setting is one row of the settings form.
type setting struct {
	meta.SettingInfo

	Current string // the current value, such as 5GiB; a size may be rounded
	Initial string // the default value in this cluster, in the same form
	Changed bool   // the current value is not the default
	Reset   bool   // the visitor asked for the default
	Typed   string // the text in the input field; equals Current until the visitor edits it

	Shown template.HTML // the hidden input beside Typed, see [forms.Edits]
}

func (s setting) field() string { return "set." + s.Name }

// differs reports whether the form holds something else than the current value. A rounded size that was not edited
// keeps its exact value.
func (s setting) differs() bool {
	return s.Reset && s.Changed || strings.TrimSpace(s.Typed) != s.Current
}

// Label returns one of the setting's values as the page shows it outside an input field.
func (s setting) Label(value string) string {
	if s.IsFlag() {
		return cmp.Or(map[string]string{"true": "on", "false": "off"}[value], value)
	}
	if n, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64); err == nil && n > 0 && s.isSize() {
		return site.Pluralize(n, "byte", "bytes")
	}
	return cmp.Or(value, "empty")
}

// isSize reports whether the setting counts bytes.
func (s setting) isSize() bool {
	value, err := s.Parse("1KiB")
	return err == nil && string(value) == "1024"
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
		"cluster": "Cluster", "hashbin": "Uploads", "paste69": "Pastes and links", "jsonbin": "JSON bins", "pastewizard": "Secret pastes", "s3": "Buckets",
	}[g.Name], g.Name)
}

// CountChanged returns the number of settings that differ from their defaults.
func (g group) CountChanged() (n int) {
	for _, s := range g.Settings {
		if s.Changed {
			n++
		}
	}
	return n
}

// Count returns the number of settings.
func (g group) Count() int64 { return int64(len(g.Settings)) }

// allSettings returns every setting with the visitor's edit of it, in the order of the reference documentation. A
// form has only some settings after a search, and in a review.
func allSettings(v *forms.Visit, current, defaults meta.Settings) (all []setting) {
	for _, info := range meta.DescribeSettings() {
		value, initial := info.Value(current), info.Value(defaults)
		row := setting{SettingInfo: info, Changed: !bytes.Equal(value, initial), Reset: v.Field("reset."+info.Name) != ""}
		row.Current, _ = info.Format(value)
		row.Initial, _ = info.Format(initial)

		row.Typed, row.Shown = row.Current, site.ShownText(row.field(), row.Current)
		if len(v.Fields(row.field())) > 0 {
			row.Typed, row.Shown = v.Edits().Text(row.field(), row.Current), v.Edits().Shown(row.field(), row.Current)
		}
		all = append(all, row)
	}
	return all
}

// checkConflicts returns an error if one of the edited settings has changed since the page was shown. A reset counts
// as an edit to the default value.
func checkConflicts(v *forms.Visit, edited []setting) error {
	fields := url.Values{}
	all := forms.NewEdits(fields)
	for _, s := range edited {
		fields.Set(s.field(), s.Typed)
		if s.Reset {
			fields.Set(s.field(), s.Initial)
		} else {
			v.Edits().Has(s.field(), s.Name, s.Current) // lets the visitor overwrite a conflict once it was reported
		}
		if shown := site.ShownPrefix + s.field(); v.Field(shown) != "" {
			fields.Set(shown, v.Field(shown))
		}
		all.Has(s.field(), s.Name, s.Current)
	}
	return all.Err()
}

type settingsPage struct {
	Groups  []group
	Changes []setting // changes that await confirmation; if empty, the page shows the form
	Plan    operations.SettingsPlan
}

func (p *Pages) showSettings(v *forms.Visit) error {
	page, query := settingsPage{}, search.For(v.Field("q"))
	for _, s := range allSettings(v, p.s.Settings(), p.s.Operations.DefaultSettings()) {
		if !query.Matches(s.Name + " " + s.Text) {
			continue
		}
		name, rest, found := strings.Cut(s.Name, ".")
		if !found || rest == "" {
			name = "cluster"
		}
		i := slices.IndexFunc(page.Groups, func(g group) bool { return g.Name == name })
		if i < 0 {
			i = len(page.Groups)
			page.Groups = append(page.Groups, group{Name: name, Open: name == "cluster" || !query.IsEmpty()})
		}
		page.Groups[i].Open = page.Groups[i].Open || s.differs() // after an error, keep edited groups expanded
		page.Groups[i].Settings = append(page.Groups[i].Settings, s)
	}
	return v.Show("settings", "Settings", page)
}

// changedSettings returns the settings that the form changes, which may be none.
func (p *Pages) changedSettings(v *forms.Visit) (changed []setting, patch meta.SettingsPatch, err error) {
	const op = "operator.changedSettings"
	current, defaults := p.s.Settings(), p.s.Operations.DefaultSettings()
	changed = slices.DeleteFunc(allSettings(v, current, defaults), func(s setting) bool { return !s.differs() })
	if err := checkConflicts(v, changed); err != nil {
		return nil, patch, err
	}

	for _, s := range changed {
		value, err := s.Parse(s.Typed)
		if s.Reset {
			value, err = s.Value(defaults), nil
			if typed := strings.TrimSpace(s.Typed); typed != s.Current && typed != s.Initial {
				err = errors.New("either enter a new value or reset it to the default")
			}
		}
		if err == nil {
			err = s.Set(&patch, current, value)
		}
		if err != nil {
			return nil, patch, &storage.Error{Op: op, Kind: storage.KindInvalid, Code: errcode.InvalidParameter, Field: s.Name, Text: s.Name + ": " + err.Error()}
		}
	}
	return changed, patch, explainSettingError(current.CheckPatch(patch))
}

// reviewSettings shows what a form would change.
func (p *Pages) reviewSettings(v *forms.Visit) error {
	changes, patch, err := p.changedSettings(v)
	if err != nil {
		return err
	}
	if len(changes) == 0 {
		return v.Unchanged(noEdits)
	}

	plan, err := p.s.Operations.PlanSettings(v.R.Context(), v.Caller, patch)
	if err != nil {
		return explainSettingError(err)
	}
	return v.Show("settings", "Change settings", settingsPage{Changes: changes, Plan: plan})
}

// ClosesPages reports whether the changes lock the operator out of these pages, which exist only while admin_api is on.
func (page settingsPage) ClosesPages() bool {
	return slices.ContainsFunc(page.Changes, func(s setting) bool { return s.Name == "admin_api" })
}

// ShownLoss returns the value of the field "final", which carries the figures that the operator confirms.
func (page settingsPage) ShownLoss() (string, error) {
	text, err := json.Marshal(page.Plan.Grace.GraceLoss)
	return string(text), err
}

// checkGraceLoss refuses a form whose review did not show what becomes final. The plan may be nil.
func checkGraceLoss(v *forms.Visit, plan *operations.GracePlan) error {
	var shown meta.GraceLoss
	wasShown := json.Unmarshal([]byte(v.Field("final")), &shown) == nil
	if plan == nil || wasShown && !plan.Exceeds(shown) {
		return nil
	}
	return &storage.Error{
		Op: "operator.checkGraceLoss", Kind: storage.KindConflict,
		Text: "Nothing was changed, because more would become final than the page had shown. Review the figures below, and apply the changes again",
	}
}

func (p *Pages) applySettings(v *forms.Visit) error {
	before := p.s.Settings()
	changes, patch, err := p.changedSettings(v)
	if err != nil {
		return err
	}
	if len(changes) == 0 {
		return v.Unchanged(noEdits)
	}

	shortensGrace := patch.DeletionGraceSeconds != nil && *patch.DeletionGraceSeconds < before.DeletionGraceSeconds
	if shortensGrace {
		plan, err := p.s.Operations.PlanSettings(v.R.Context(), v.Caller, patch)
		if err != nil {
			return explainSettingError(err)
		}
		if err := checkGraceLoss(v, plan.Grace); err != nil {
			v.Refuse(err)
			return v.Show("settings", "Change settings", settingsPage{Changes: changes, Plan: plan})
		}
	}

	after, err := p.s.Operations.SetSettings(v.R.Context(), v.Caller, patch)
	if err != nil {
		return explainSettingError(err)
	}

	var results []string
	for _, s := range changes {
		if value := s.Value(after); !bytes.Equal(value, s.Value(before)) {
			text, _ := s.Format(value)
			results = append(results, s.Name+" from "+s.Label(s.Current)+" to "+s.Label(text))
		}
	}
	if len(results) == 0 {
		return v.Unchanged(noEdits)
	}
	if !after.AdminAPI {
		v.Next = "/"
	}
	return v.Done("Changed " + strings.Join(results, "; "))
}

// explainSettingError gives the error for an invalid value a message with the setting's name and range.
func explainSettingError(err error) error {
	if e, ok := errors.AsType[*storage.Error](err); ok && e.Kind == storage.KindInvalid && e.Text == "" {
		if want, _ := e.Details[e.Field].(string); want != "" {
			explained := *e
			explained.Text = e.Field + " " + want
			return &explained
		}
	}
	return err
}
