package dashboard

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"ringbin/api/s3"
	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/storage"
	"ringbin/storage/meta"
)

var lifecycleFields = []formField{
	{"id", "ID", "Name"},
	{"prefix", "Prefix", "Prefix"},
	{"days", "Expiration/Days", "Expire objects after"},
	{"old_days", "NoncurrentVersionExpiration/NoncurrentDays", "Delete old versions after"},
	{"old_kept", "NoncurrentVersionExpiration/NewerNoncurrentVersions", "Old versions to keep"},
	{"upload_days", "AbortIncompleteMultipartUpload/DaysAfterInitiation", "Abort incomplete uploads after"},
	{"upload_days", "UploadDays", "Abort incomplete uploads after"},
}

// lifecycleRule adds methods for the templates to a rule.
type lifecycleRule struct{ meta.ExpiryRule }

// Actions describes what the rule does, with one sentence for each action.
func (r lifecycleRule) Actions() (all []string) {
	days := func(n int64) string { return site.Pluralize(n, "day", "days") }
	if r.Days > 0 {
		all = append(all, "Objects expire "+days(r.Days)+" after they were written.")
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
	page := lifecyclePage{bucket: d.describeBucket(b), Fields: storedLifecycleFields(rule)}
	switch {
	case v.Wrong != "" && v.Field("do") == "save":
		page.Fields = editedLifecycleFields(v, rule)
	case v.Wrong == "" && err != nil:
		return err
	}
	return v.Show("lifecycle", "Lifecycle rule", page)
}

func storedLifecycleFields(r meta.ExpiryRule) s3.LifecycleFields {
	number := func(n int64) string {
		if n == 0 {
			return ""
		}
		return strconv.FormatInt(n, 10)
	}
	return s3.LifecycleFields{
		ID: r.ID, Prefix: r.Prefix, Days: number(r.Days), OldDays: number(r.OldDays), OldKept: number(r.OldKept), UploadDays: number(r.UploadDays),
		Markers: r.Markers, Disabled: r.Disabled,
	}
}

func editedLifecycleFields(v *forms.Visit, old meta.ExpiryRule) s3.LifecycleFields {
	number := func(name string) string { return strings.TrimSpace(v.Field(name)) }
	return s3.LifecycleFields{
		ID: editedText(v, "id", old.ID), Prefix: editedText(v, "prefix", old.Prefix),
		Days: number("days"), OldDays: number("old_days"), OldKept: number("old_kept"), UploadDays: number("upload_days"),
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
	if rule, err = editedLifecycleFields(v, old).Parse(); err != nil {
		return b, rule, nil, explainLifecycleError(err)
	}
	if at < len(b.Rules) {
		rule.Filter = old.Filter // tools that manage the rules compare the XML syntax too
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
	v.Next = settingsPath(name) + saved
	return explainLifecycleError(d.s.Objects.ReplaceRules(v.R.Context(), v.Caller, name, old, rules))
}

// explainLifecycleError rewords an error about the XML of a rule in the terms of the form.
func explainLifecycleError(err error) error {
	e, ok := errors.AsType[*storage.Error](err)
	switch {
	case !ok:
		return err
	case e.Field == "Rule":
		return invalidFormError("The rule has no action: enter at least one number of days, or select “Remove expired delete markers”", err)
	case e.Code == "invalid_xml":
		return invalidFormError("A rule that expires objects already removes expired delete markers: clear “Remove expired delete markers”", err)
	case e.Field == "rules":
		return invalidFormError(fmt.Sprintf("A bucket can have %d lifecycle rules, with %s of names and prefixes in total", meta.RulesMax, site.FormatSize(meta.RulesTextMax)), err)
	}
	return labelFieldError(err, lifecycleFields)
}
