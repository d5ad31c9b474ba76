package dashboard

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"ringbin/api/s3"
	"ringbin/api/site/forms"
	"ringbin/node/origin"
	"ringbin/storage/meta"
)

var corsFields = []formField{
	{"id", "ID", "Name"},
	{"origins", "AllowedOrigin", "Allowed origins"},
	{"methods", "AllowedMethod", "Allowed methods"},
	{"headers", "AllowedHeader", "Allowed request headers"},
	{"exposed", "ExposeHeader", "Exposed response headers"},
	{"max_age", "MaxAgeSeconds", "Preflight cache time"},
}

// corsPage is the form for one CORS rule.
type corsPage struct {
	Bucket       string
	Stored, Rule s3.CORSRule // Rule has the user's edits
}

// corsRuleName stands in for an id, which CORS rules need not have.
func corsRuleName(r s3.CORSRule) string { return r.ID + "\n" + strings.Join(r.Origins, "\n") }

// Terms are those of the form that deletes the rule.
func (p corsPage) Terms() forms.Terms { return ruleTerms(p.Stored) }

// StoredID returns the rule's name as its field shows it.
func (p corsPage) StoredID() string { return withoutLineBreaks(p.Stored.ID) }

// MethodOptions returns a checkbox for each method that a rule can allow.
func (p corsPage) MethodOptions() (all []forms.Option) {
	for _, m := range s3.CORSMethods {
		all = append(all, forms.Option{Value: m, Label: m, Chosen: slices.Contains(p.Rule.Methods, m)})
	}
	return all
}

// readCORSRules returns the bucket's CORS rules and the document that stores them.
func (d *Dashboard) readCORSRules(v *forms.Visit) (rules []s3.CORSRule, text []byte, err error) {
	text, err = d.s.Objects.Text(v.R.Context(), v.Caller, v.Params.ByName("name"), meta.TextCORS)
	if err == nil {
		rules, err = s3.DecodeCORS(text)
	}
	return rules, text, err
}

func (d *Dashboard) writeCORSRules(v *forms.Visit, old []byte, rules []s3.CORSRule, outcome string) (err error) {
	var text []byte
	if len(rules) > 0 {
		if text, err = s3.EncodeCORS(rules); err != nil {
			return labelFieldError(err, corsFields)
		}
	}
	name := v.Params.ByName("name")
	if err := d.s.Objects.ReplaceText(v.R.Context(), v.Caller, name, meta.TextCORS, old, text); err != nil {
		return err
	}
	v.Next = settingsPath(name)
	return v.Done(outcome)
}

func (d *Dashboard) showCORSRule(v *forms.Visit) error {
	rules, _, err := d.readCORSRules(v)
	if err != nil {
		return err
	}
	stored, _, err := findRule(v, rules, corsRuleName)
	rule := stored
	switch {
	case v.Wrong != "" && v.Field("do") == "save":
		rule = editedCORSRule(v, rule)
	case v.Wrong == "" && err != nil:
		return err
	}
	return v.Show("cors", "CORS rule", corsPage{v.Params.ByName("name"), stored, rule})
}

func (d *Dashboard) saveCORSRule(v *forms.Visit) error {
	if err := checkXMLText(v, corsFields); err != nil {
		return err
	}
	rules, stored, err := d.readCORSRules(v)
	if err != nil {
		return err
	}
	old, at, err := findRule(v, rules, corsRuleName)
	if err != nil {
		return err
	}
	rule := editedCORSRule(v, old)
	if err := v.Edits().Err(); err != nil {
		return err
	}
	for _, entry := range rule.Origins {
		if !slices.Contains(old.Origins, entry) && !origin.IsWellFormed(entry) {
			return invalidFormError(fmt.Sprintf("“Allowed origins” contains %.100q, which no browser sends. Enter only the scheme and host, such as https://app.example", entry), nil)
		}
	}
	switch {
	case len(rule.Origins) == 0:
		return invalidFormError("“Allowed origins” must contain at least one origin, such as https://app.example", nil)
	case len(rule.Methods) == 0:
		return invalidFormError("“Allowed methods” must include at least one method", nil)
	case hashOf(rule) == hashOf(old):
		v.Next = settingsPath(v.Params.ByName("name"))
		return v.Unchanged("The CORS rule was not changed")
	case v.Field("rule") == "" && slices.ContainsFunc(rules, func(r s3.CORSRule) bool { return hashOf(r) == hashOf(rule) }):
		v.Next = settingsPath(v.Params.ByName("name"))
		return v.Unchanged("The bucket has this CORS rule already, so none was added")
	}
	return d.writeCORSRules(v, stored, withRule(rules, at, rule), "Saved the CORS rule for "+strings.Join(rule.Origins, ", "))
}

// jsonPunctuation matches what surrounds an entry that was copied from a JSON list. An IPv6 address keeps its bracket.
var jsonPunctuation = regexp.MustCompile(`^\]$|^\[?["'“”]*|["'“”]+\]?$`)

func (d *Dashboard) deleteCORSRule(v *forms.Visit) error {
	rules, stored, err := d.readCORSRules(v)
	if err != nil {
		return err
	}
	rule, at, err := findRuleToDelete(v, rules, corsRuleName)
	if err != nil {
		return err
	}
	return d.writeCORSRules(v, stored, withoutRule(rules, at), "Deleted the CORS rule for "+strings.Join(rule.Origins, ", "))
}

// editedCORSRule returns the rule in the form. The fields that the user has not edited are exactly those of `old`.
func editedCORSRule(v *forms.Visit, old s3.CORSRule) s3.CORSRule {
	r := s3.CORSRule{
		ID:      editedText(v, "id", "“Name”", old.ID),
		Origins: editedList(v, "origins", "“Allowed origins”", old.Origins),
		Methods: v.Edits().Ticks("methods", old.Methods),
		Headers: editedList(v, "headers", "“Allowed request headers”", old.Headers),
		Exposed: editedList(v, "exposed", "“Exposed response headers”", old.Exposed),
		MaxAge:  strings.TrimSpace(editedText(v, "max_age", "“Preflight cache time”", old.MaxAge)),
	}
	if !slices.Equal(r.Origins, old.Origins) {
		for i, entry := range r.Origins {
			r.Origins[i] = origin.Normalize(entry)
		}
	}
	set := func(methods []string) []string { return slices.Compact(slices.Sorted(slices.Values(methods))) }
	if slices.Equal(set(r.Methods), set(old.Methods)) {
		r.Methods = old.Methods
	}
	return r
}

// editedList returns the entries of a text area that was prefilled with `stored`, which it returns if nothing was edited.
func editedList(v *forms.Visit, name, label string, stored []string) []string {
	if !v.Edits().Has(name, label, strings.Join(stored, "\n")) {
		return stored
	}

	split := func(text string) []string {
		return strings.FieldsFunc(text, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
	}
	entered := split(v.Field(name))
	if slices.Equal(entered, split(strings.Join(stored, "\n"))) {
		return stored
	}
	for i, entry := range entered {
		entered[i] = jsonPunctuation.ReplaceAllString(entry, "")
	}
	return slices.DeleteFunc(entered, func(entry string) bool { return entry == "" })
}
