package dashboard

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"ringbin/api/site/forms"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// A form changes the edited fields of one lifecycle or CORS rule. Its other fields, and the other rules, are written
// back as they are stored at that moment.

// ruleRow is a rule with the reference by which forms name it.
type ruleRow[T any] struct {
	Rule T
	Ref  string
}

// hashOf returns a short hash of all fields of a value.
func hashOf[T any](value T) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%#v", value))
	return fmt.Sprintf("%x", sum[:12])
}

// ruleRefs returns the references of the rule at a position, the preferred one first. A reference to a unique name
// outlasts changes of the rule's other fields. Otherwise only the whole content tells rules apart, and CORS even allows
// identical ones.
func ruleRefs(names, contents []string, at int) []string {
	byContent := fmt.Sprintf("%s-%d", contents[at], countOf(contents[:at], contents[at]))
	if countOf(names, names[at]) > 1 {
		return []string{byContent}
	}
	return []string{names[at], byContent}
}

func countOf(all []string, text string) (n int) {
	for _, other := range all {
		if other == text {
			n++
		}
	}
	return n
}

func hashRules[T any](rules []T, nameOf func(T) string) (names, contents []string) {
	for _, r := range rules {
		names = append(names, hashOf(nameOf(r)))
		contents = append(contents, hashOf(r))
	}
	return names, contents
}

func withRefs[T any](rules []T, nameOf func(T) string) []ruleRow[T] {
	names, contents := hashRules(rules, nameOf)
	rows := make([]ruleRow[T], len(rules))
	for i, r := range rules {
		rows[i] = ruleRow[T]{r, ruleRefs(names, contents, i)[0]}
	}
	return rows
}

// findRule returns the rule that the parameter "rule" names, and its position. Without the parameter, it returns an
// empty rule and the position after the last.
func findRule[T any](v *forms.Visit, rules []T, nameOf func(T) string) (rule T, at int, err error) {
	if v.Field("rule") == "" {
		return rule, len(rules), nil
	}

	names, contents := hashRules(rules, nameOf)
	for i, r := range rules {
		if slices.Contains(ruleRefs(names, contents, i), v.Field("rule")) {
			return r, i, nil
		}
	}
	return rule, 0, &storage.Error{
		Op: "dashboard.findRule", Kind: storage.KindConflict,
		Text: "This rule was changed or deleted after you opened the page, so nothing was saved. Open the bucket's settings to see its current rules",
	}
}

// findRuleToDelete is like [findRule], but requires a rule that is as the page showed it.
func findRuleToDelete[T any](v *forms.Visit, rules []T, nameOf func(T) string) (rule T, at int, err error) {
	if v.Field("rule") == "" {
		return rule, 0, storage.Invalid("dashboard.findRuleToDelete", errcode.InvalidParameter, "rule", "one of the bucket’s rules")
	}
	if rule, at, err = findRule(v, rules, nameOf); err != nil {
		return rule, 0, err
	}
	return rule, at, v.Check(ruleTerms(rule))
}

// ruleTerms are those of the form that deletes a rule.
func ruleTerms[T any](rule T) forms.Terms {
	return forms.Terms{{Name: "rule", Statement: "The rule has the values on this page", Basis: hashOf(rule)}}
}

// withoutLineBreaks returns a text as a browser sends it back from a one-line field.
func withoutLineBreaks(text string) string {
	return strings.NewReplacer("\r", "", "\n", "").Replace(text)
}

// editedText returns the value of a one-line field if the user has edited it, and otherwise `stored`.
func editedText(v *forms.Visit, name, label, stored string) string {
	if v.Edits().Has(name, label, withoutLineBreaks(stored)) {
		return v.Field(name)
	}
	return stored
}

// withoutRule returns a copy of the rules without the one at a position from [findRule].
func withoutRule[T any](rules []T, at int) []T {
	return slices.Concat(rules[:at], rules[min(at+1, len(rules)):])
}

// withRule returns a copy of the rules that has `rule` at a position from [findRule].
func withRule[T any](rules []T, at int, rule T) []T {
	return slices.Insert(withoutRule(rules, at), at, rule)
}

// formField ties a field of a rule's form to the XML element that the S3 API names in its errors.
type formField struct{ name, element, label string }

// checkXMLText rejects characters that XML cannot represent, because S3 clients would read back a different rule.
func checkXMLText(v *forms.Visit, all []formField) error {
	invalid := func(r rune) bool { return r < ' ' && r != '\t' && r != '\n' && r != '\r' || r == 0xfffe || r == 0xffff }
	for _, f := range all {
		if text := v.Field(f.name); !utf8.ValidString(text) || strings.ContainsFunc(text, invalid) {
			return invalidFormError("“"+f.label+"” must be UTF-8 text without control characters", nil)
		}
	}
	return nil
}

// labelFieldError replaces the XML element in a validation error by the label of its field.
func labelFieldError(err error, all []formField) error {
	e, ok := errors.AsType[*storage.Error](err)
	if !ok {
		return err
	}
	want, _ := e.Details[e.Field].(string)
	i := slices.IndexFunc(all, func(f formField) bool { return f.element == e.Field })
	if want == "" || i < 0 {
		return err
	}
	if e.Code == errcode.UploadDays { // the service names only the valid values, where the S3 API has a verb
		want = "must be " + want
	}
	return invalidFormError("“"+all[i].label+"” "+want, err)
}
