package dashboard

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"

	"ringbin/api/s3"
	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/meta"
)

// A form changes one lifecycle or CORS rule, and the others are written back as they are stored at that moment. It
// names its rule by a fingerprint of the content, so it fails if an S3 client has changed that rule in the meantime.

// settingsPage shows the configuration of a bucket.
type settingsPage struct {
	bucket

	People    []objects.Participant
	Space     freeSpace
	Lifecycle []ruleRow[lifecycleRule]
	CORS      []ruleRow[s3.CORSRule]
	Origins   []string // the operator's cors_origins, which apply to a bucket without CORS rules

	Encrypts  bool // the setting s3.encryption is on
	Encrypted bool // all new objects are encrypted
}

// ruleRow is a rule with the fingerprint by which forms name it.
type ruleRow[T any] struct {
	Rule        T
	Fingerprint string
}

func settingsPath(bucket string) string { return bucketPath(bucket) + "/settings" }

func (d *Dashboard) showSettings(v *forms.Visit) error {
	b, err := d.s.Objects.Bucket(v.R.Context(), v.Caller, v.Params.ByName("name"))
	cors, _, corsErr := d.readCORSRules(v)
	if err = cmp.Or(err, corsErr); access.DecisionOf(err).Denied && v.Wrong == "" { // the way out of a lock-out
		return site.Redirect(v.W, http.StatusSeeOther, v.Path(bucketPath(v.Params.ByName("name"))+"/policy"))
	}
	if err != nil {
		return err
	}
	page := settingsPage{bucket: d.describeBucket(b), CORS: withFingerprints(cors), Origins: d.s.Settings().CORSOrigins}
	setting := d.s.Settings().S3.Encryption
	page.Encrypts, page.Encrypted = setting.IsOn(), setting.Requires(b)
	if page.People, err = objects.People(v.R.Context(), d.s.Objects, v.Caller, b.Name); err != nil {
		return err
	}
	if page.Space, err = d.bucketFreeSpace(v, b); err != nil {
		return err
	}
	for _, row := range withFingerprints(b.Rules) {
		page.Lifecycle = append(page.Lifecycle, ruleRow[lifecycleRule]{lifecycleRule{row.Rule}, row.Fingerprint})
	}
	return v.Show("settings", b.Name+" settings", page)
}

// fingerprint returns a short hash of all fields of a rule.
func fingerprint[T any](rule T) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%#v", rule))
	return fmt.Sprintf("%x", sum[:12])
}

// withFingerprints pairs each rule with its fingerprint. Identical rules, which CORS allows, get different ones.
func withFingerprints[T any](rules []T) []ruleRow[T] {
	rows, seen := make([]ruleRow[T], len(rules)), map[string]int{}
	for i, r := range rules {
		hash := fingerprint(r)
		rows[i] = ruleRow[T]{r, fmt.Sprintf("%s-%d", hash, seen[hash])}
		seen[hash]++
	}
	return rows
}

// findRule returns the rule that the parameter "rule" names, and its position. Without the parameter, it returns an
// empty rule and the position after the last.
func findRule[T any](v *forms.Visit, rules []T) (rule T, at int, err error) {
	if v.Field("rule") == "" {
		return rule, len(rules), nil
	}
	at = slices.IndexFunc(withFingerprints(rules), func(r ruleRow[T]) bool { return r.Fingerprint == v.Field("rule") })
	if at < 0 {
		return rule, 0, &storage.Error{
			Op: "dashboard.findRule", Kind: storage.KindConflict,
			Text: "This rule was changed or deleted after you opened the page, so nothing was saved. Open the bucket's settings to see its current rules",
		}
	}
	return rules[at], at, nil
}

// withoutRule returns a copy of the rules without the one at a position from [findRule].
func withoutRule[T any](rules []T, at int) []T {
	return slices.Concat(rules[:at], rules[min(at+1, len(rules)):])
}

// withRule returns a copy of the rules that has `rule` at a position from [findRule].
func withRule[T any](rules []T, at int, rule T) []T {
	return slices.Insert(withoutRule(rules, at), at, rule)
}

// editedText returns the value of a one-line field that was prefilled with `stored`. Browsers strip line breaks from
// such a field, which must not count as an edit.
func editedText(v *forms.Visit, name, stored string) string {
	if v.Field(name) == strings.NewReplacer("\r", "", "\n", "").Replace(stored) {
		return stored
	}
	return v.Field(name)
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
	if e.Code == "upload_days" { // the service names only the valid values, where the S3 API has a verb
		want = "must be " + want
	}
	return invalidFormError("“"+all[i].label+"” "+want, err)
}

func invalidFormError(text string, cause error) error {
	return &storage.Error{Op: "dashboard.invalidFormError", Kind: storage.KindInvalid, Text: text, Err: cause}
}

// DefaultLockMode returns the mode in which new versions are locked by default, or "".
func (p settingsPage) DefaultLockMode() string {
	return map[meta.LockMode]string{meta.LockGovernance: "governance", meta.LockCompliance: "compliance"}[p.Lock.Mode]
}
