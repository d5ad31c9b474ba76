package dashboard

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"ringbin/api/s3"
	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/errcode"
	"ringbin/storage"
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

	Fields       s3.LifecycleFields
	Confirmation *ruleConfirmation // nil: the page asks for none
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
	rule, _, err := findRule(v, b.Rules)
	page := lifecyclePage{bucket: d.describeBucket(b), Fields: s3.NewLifecycleFields(rule)}
	switch {
	case v.Wrong != "" && v.Field("do") == "save":
		page.Fields = editedLifecycleFields(v, rule)
	case v.Wrong == "" && err != nil:
		return err
	}
	return v.Show("lifecycle", "Lifecycle rule", page)
}

func editedLifecycleFields(v *forms.Visit, old meta.ExpiryRule) s3.LifecycleFields {
	number := func(name string) string { return strings.TrimSpace(v.Field(name)) }
	var tags []meta.Tag
	for i := range meta.RuleTagsMax {
		if tag := (meta.Tag{Key: v.Field("tag_key" + strconv.Itoa(i)), Value: v.Field("tag_value" + strconv.Itoa(i))}); tag != (meta.Tag{}) {
			tags = append(tags, tag)
		}
	}
	return s3.LifecycleFields{
		ID: editedText(v, "id", old.ID), Prefix: editedText(v, "prefix", old.Prefix), Tags: tags, Greater: number("greater"), Less: number("less"),
		Date: number("date"), Days: number("days"), OldDays: number("old_days"), OldKept: number("old_kept"), UploadDays: number("upload_days"),
		Markers: v.Field("markers") != "", Disabled: v.Field("disabled") != "",
	}
}

// editedLifecycleRules returns the bucket, the rule in the form, and all rules of the bucket once that one is saved.
func (d *Dashboard) editedLifecycleRules(v *forms.Visit) (b meta.Bucket, rule meta.ExpiryRule, all []meta.ExpiryRule, err error) {
	if b, err = d.s.Objects.Bucket(v.R.Context(), v.Caller, v.Params.ByName("name")); err != nil {
		return b, rule, nil, err
	}
	old, at, err := findRule(v, b.Rules)
	if err != nil {
		return b, rule, nil, err
	}
	if rule, err = editedLifecycleFields(v, old).Parse(old); err != nil {
		return b, rule, nil, explainLifecycleError(err)
	}
	all = withRule(b.Rules, at, rule)
	return b, rule, all, explainLifecycleError(s3.CheckRuleIDs(all))
}

func (d *Dashboard) saveLifecycleRule(v *forms.Visit) error {
	if err := checkXMLText(v, lifecycleFields); err != nil {
		return err
	}
	b, rule, all, err := d.editedLifecycleRules(v)
	if err != nil {
		return err
	}
	rule.ID = "" // it may be generated anew for each submission
	if token := fingerprint(rule); v.Field("confirm") != token {
		effect, err := d.predictRuleEffect(v, b, rule)
		if err != nil {
			return err
		}
		if effect.DeletesData() {
			page := lifecyclePage{d.describeBucket(b), editedLifecycleFields(v, meta.ExpiryRule{}), &ruleConfirmation{effect, lifecycleRule{rule}, token}}
			return v.Show("lifecycle", "Confirm the lifecycle rule", page)
		}
		if b, _, all, err = d.editedLifecycleRules(v); err != nil { // the other rules may have changed during the scan
			return err
		}
	}
	return d.writeLifecycleRules(v, b.Rules, all)
}

func (d *Dashboard) deleteLifecycleRule(v *forms.Visit) error {
	b, err := d.s.Objects.Bucket(v.R.Context(), v.Caller, v.Params.ByName("name"))
	if err != nil {
		return err
	}
	_, at, err := findRule(v, b.Rules)
	if err != nil {
		return err
	}
	return d.writeLifecycleRules(v, b.Rules, withoutRule(b.Rules, at))
}

func (d *Dashboard) writeLifecycleRules(v *forms.Visit, old, rules []meta.ExpiryRule) error {
	name := v.Params.ByName("name")
	v.Next = settingsPath(name)
	return explainLifecycleError(d.s.Objects.ReplaceRules(v.R.Context(), v.Caller, name, old, rules))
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
