package dashboard

import (
	"errors"
	"fmt"
	"html/template"
	"slices"
	"strconv"
	"strings"

	"ringbin/api/s3"
	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

var lifecycleFields = []formField{
	{"id", "ID", "Name"},
	{"prefix", "Prefix", "Prefix"},
	{"greater", "ObjectSizeGreaterThan", "Larger than"},
	{"less", "ObjectSizeLessThan", "Smaller than"},
	{"date", "Expiration/Date", "Expire objects on"},
	{"days", "Expiration/Days", "Expire objects after"},
	{"old_days", "NoncurrentVersionExpiration/NoncurrentDays", "Delete old versions after"},
	{"old_kept", "NoncurrentVersionExpiration/NewerNoncurrentVersions", "Old versions to keep"},
	{"upload_days", "AbortIncompleteMultipartUpload/DaysAfterInitiation", "Abort incomplete uploads after"},
	{"upload_days", "UploadDays", "Abort incomplete uploads after"},
}

func lifecycleRuleName(r meta.ExpiryRule) string { return r.ID }

// lifecycleRule adds methods for the templates to a rule.
type lifecycleRule struct{ meta.ExpiryRule }

// Conditions describes the tags and sizes by which the rule selects objects, or returns "".
func (r lifecycleRule) Conditions() string {
	var all []string
	for _, tag := range r.Tags {
		all = append(all, "have the tag "+tag.Key+"="+tag.Value)
	}
	if r.MinBytes > 0 {
		all = append(all, "are larger than "+site.Pluralize(r.MinBytes-1, "byte", "bytes"))
	}
	if r.BelowBytes > 0 {
		all = append(all, "are smaller than "+site.Pluralize(r.BelowBytes, "byte", "bytes"))
	}
	return strings.Join(all, " and ")
}

// Day returns the date on which the rule expires objects, or "".
func (r lifecycleRule) Day() string { return s3.NewLifecycleFields(r.ExpiryRule).Date }

// Actions describes what the rule does, with one sentence for each action.
func (r lifecycleRule) Actions() (all []string) {
	days := func(n int64) string { return site.Pluralize(n, "day", "days") }
	if r.Days > 0 {
		all = append(all, "Objects expire "+days(r.Days)+" after they were written.")
	}
	if r.Date > 0 {
		all = append(all, "Objects expire on "+r.Day()+" (UTC), and newer ones at the first midnight after they were written.")
	}
	if r.OldDays == 0 && r.OldKept > 0 {
		all = append(all, "Old versions are deleted, except for the newest "+site.FormatCount(r.OldKept)+".")
	}
	if r.OldDays > 0 {
		text := "Old versions are deleted " + days(r.OldDays) + " after they were replaced"
		if r.OldKept > 0 {
			text += ", except for the newest " + site.FormatCount(r.OldKept)
		}
		all = append(all, text+".")
	}
	if r.Markers {
		all = append(all, "Expired delete markers are removed.")
	}
	if r.UploadDays > 0 {
		all = append(all, "Incomplete uploads are aborted after "+days(r.UploadDays)+".")
	}
	return all
}

// lifecyclePage is the form for one lifecycle rule.
type lifecyclePage struct {
	bucket

	Stored       lifecycleRule
	Fields       s3.LifecycleFields // the stored rule, with the user's edits
	Confirmation *ruleConfirmation  // nil: the page asks for none
}

// Terms are those of the form that deletes the rule.
func (p lifecyclePage) Terms() forms.Terms { return ruleTerms(p.Stored.ExpiryRule) }

// Shown returns the hidden inputs that carry the stored rule.
func (p lifecyclePage) Shown(v *forms.Visit) template.HTML {
	stored := s3.NewLifecycleFields(p.Stored.ExpiryRule)
	inputs := site.ShownTick("markers", stored.Markers) + site.ShownTick("disabled", stored.Disabled)
	for _, f := range lifecycleTexts(&stored) {
		inputs += v.Shown("save", f.name, withoutLineBreaks(*f.text))
	}
	return inputs
}

// TagRows returns the rule's tags, and empty rows for two more.
func (p lifecyclePage) TagRows() []meta.Tag {
	rows := slices.Concat(p.Fields.Tags, make([]meta.Tag, 2))
	return rows[:min(len(rows), meta.RuleTagsMax)]
}

// ruleConfirmation asks whether to save a rule that deletes existing data.
type ruleConfirmation struct {
	ruleEffect

	Rule  lifecycleRule
	Token string // the value of the field "confirm" that saves this rule, and no other
}

func (d *Dashboard) showLifecycleRule(v *forms.Visit) error {
	b, err := d.s.Objects.Bucket(v.R.Context(), v.Caller, v.Params.ByName("name"))
	if err != nil {
		return err
	}
	rule, _, err := findRule(v, b.Rules, lifecycleRuleName)
	page := lifecyclePage{bucket: d.describeBucket(b), Stored: lifecycleRule{rule}, Fields: s3.NewLifecycleFields(rule)}
	switch {
	case v.Wrong != "" && v.Field("do") == "save":
		page.Fields = editedLifecycleFields(v, rule)
	case v.Wrong == "" && err != nil:
		return err
	}
	return v.Show("lifecycle", "Lifecycle rule", page)
}

// lifecycleText is a text field of the form, and its place in a rule.
type lifecycleText struct {
	name, label string
	text        *string
}

// lifecycleTexts returns the text fields of f. It pads f.Tags to the number of tags that a rule can have.
func lifecycleTexts(f *s3.LifecycleFields) []lifecycleText {
	all := []lifecycleText{
		{"id", "“Name”", &f.ID},
		{"prefix", "“Prefix”", &f.Prefix},
		{"greater", "“Larger than”", &f.Greater},
		{"less", "“Smaller than”", &f.Less},
		{"date", "“Expire objects on”", &f.Date},
		{"days", "“Expire objects after”", &f.Days},
		{"old_days", "“Delete old versions after”", &f.OldDays},
		{"old_kept", "“Old versions to keep”", &f.OldKept},
		{"upload_days", "“Abort incomplete uploads after”", &f.UploadDays},
	}

	f.Tags = slices.Concat(f.Tags, make([]meta.Tag, meta.RuleTagsMax-len(f.Tags)))
	for i := range f.Tags {
		number := strconv.Itoa(i)
		all = append(all, lifecycleText{"tag_key" + number, "A tag key", &f.Tags[i].Key}, lifecycleText{"tag_value" + number, "A tag value", &f.Tags[i].Value})
	}
	return all
}

// editedLifecycleFields returns the fields of the rule `old` with the form's edits.
func editedLifecycleFields(v *forms.Visit, old meta.ExpiryRule) s3.LifecycleFields {
	f := s3.NewLifecycleFields(old)
	for _, field := range lifecycleTexts(&f) {
		*field.text = editedText(v, field.name, field.label, *field.text)
	}

	for _, number := range []*string{&f.Greater, &f.Less, &f.Date, &f.Days, &f.OldDays, &f.OldKept, &f.UploadDays} {
		*number = strings.TrimSpace(*number)
	}
	f.Tags = slices.DeleteFunc(f.Tags, func(tag meta.Tag) bool { return tag == meta.Tag{} })
	if len(f.Tags) == 0 {
		f.Tags = nil
	}

	f.Markers = v.Edits().Tick("markers", f.Markers)
	f.Disabled = v.Edits().Tick("disabled", f.Disabled)
	return f
}

// lifecycleEdit is a bucket's rule before and after the form's edits.
type lifecycleEdit struct {
	bucket    meta.Bucket
	old, rule meta.ExpiryRule
	fields    s3.LifecycleFields
	all       []meta.ExpiryRule // the bucket's rules once this one is saved
}

func (d *Dashboard) readLifecycleEdit(v *forms.Visit) (e lifecycleEdit, err error) {
	if e.bucket, err = d.s.Objects.Bucket(v.R.Context(), v.Caller, v.Params.ByName("name")); err != nil {
		return e, err
	}
	old, at, err := findRule(v, e.bucket.Rules, lifecycleRuleName)
	if err != nil {
		return e, err
	}

	e.old, e.fields = old, editedLifecycleFields(v, old)
	if err := v.Edits().Err(); err != nil {
		return e, err
	}
	if e.rule, err = e.fields.Parse(old); err != nil {
		return e, explainLifecycleError(err)
	}
	e.all = withRule(e.bucket.Rules, at, e.rule)
	return e, explainLifecycleError(s3.CheckRuleIDs(e.all))
}

// token identifies what the edited rule does. It omits the ID, which may be generated anew for each submission.
func (e lifecycleEdit) token() string {
	e.rule.ID = ""
	return hashOf(e.rule)
}

// twin returns a stored rule that differs from the edited one at most in its ID.
func (e lifecycleEdit) twin() (rule meta.ExpiryRule, found bool) {
	for _, stored := range e.bucket.Rules {
		if (lifecycleEdit{rule: stored}).token() == e.token() {
			return stored, true
		}
	}
	return rule, false
}

func (d *Dashboard) saveLifecycleRule(v *forms.Visit) error {
	if err := checkXMLText(v, lifecycleFields); err != nil {
		return err
	}
	e, err := d.readLifecycleEdit(v)
	if err != nil {
		return err
	}
	if hashOf(e.fields) == hashOf(s3.NewLifecycleFields(e.old)) {
		v.Next = settingsPath(e.bucket.Name)
		return v.Unchanged("The lifecycle rule " + e.old.ID + " was not changed")
	}
	if twin, found := e.twin(); found && v.Field("rule") == "" && e.fields.ID == "" {
		v.Next = settingsPath(e.bucket.Name)
		return v.Unchanged("The lifecycle rule " + twin.ID + " does the same already, so none was added")
	}

	if token := e.token(); v.Field("confirm") != token {
		effect, err := d.predictRuleEffect(v, e.bucket, e.rule)
		if err != nil {
			return err
		}
		if effect.DeletesData() {
			page := lifecyclePage{d.describeBucket(e.bucket), lifecycleRule{e.old}, e.fields, &ruleConfirmation{effect, lifecycleRule{e.rule}, token}}
			return v.Show("lifecycle", "Confirm the lifecycle rule", page)
		}

		if e, err = d.readLifecycleEdit(v); err != nil { // the other rules may have changed during the scan
			return err
		}
		if e.token() != token {
			return &storage.Error{Op: "dashboard.saveLifecycleRule", Kind: storage.KindConflict}
		}
	}
	return d.writeLifecycleRules(v, e.bucket, e.all, "Saved the lifecycle rule "+e.rule.ID)
}

func (d *Dashboard) deleteLifecycleRule(v *forms.Visit) error {
	b, err := d.s.Objects.Bucket(v.R.Context(), v.Caller, v.Params.ByName("name"))
	if err != nil {
		return err
	}
	rule, at, err := findRuleToDelete(v, b.Rules, lifecycleRuleName)
	if err != nil {
		return err
	}
	return d.writeLifecycleRules(v, b, withoutRule(b.Rules, at), "Deleted the lifecycle rule "+rule.ID)
}

func (d *Dashboard) writeLifecycleRules(v *forms.Visit, b meta.Bucket, rules []meta.ExpiryRule, outcome string) error {
	if err := d.s.Objects.ReplaceRules(v.R.Context(), v.Caller, b.Name, b.Rules, rules); err != nil {
		return explainLifecycleError(err)
	}
	v.Next = settingsPath(b.Name)
	return v.Done(outcome)
}

// explainLifecycleError rewords an error about the XML of a rule in the terms of the form.
func explainLifecycleError(err error) error {
	e, ok := errors.AsType[*storage.Error](err)
	switch {
	case !ok:
		return err
	case e.Field == "Rule":
		return invalidFormError("The rule has no action: enter a date or a number for at least one, or select “Remove expired delete markers”", err)
	case e.Field == "Filter":
		return invalidFormError("A rule with tags or sizes cannot abort incomplete uploads or remove delete markers: add another rule for that", err)
	case e.Code == errcode.InvalidXML:
		return invalidFormError("A rule that expires objects already removes expired delete markers: clear “Remove expired delete markers”", err)
	case e.Field == "rules":
		return invalidFormError(fmt.Sprintf("A bucket can have %d lifecycle rules, with %s of names, prefixes and tags in total", meta.RulesMax, site.FormatSize(meta.RulesTextMax)), err)
	}
	return labelFieldError(err, lifecycleFields)
}
