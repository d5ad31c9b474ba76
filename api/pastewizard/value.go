package pastewizard

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// fields holds the parameters of a request by name. All unknown names in a JSON body share the key "", so that a
// request can't fill memory by sending many of them.
type fields map[fieldName]value

// fieldName is the name of a request parameter that is listed in fieldNames, or "" for any other parameter.
type fieldName string

// fieldNames are the fields of all endpoints and of all forms on pages.
var fieldNames = []string{
	"token", "hash", "title", "content", "language", "privacy", "expiry", "password", "clear_password", "highlight", "burn_after_read",
	"user_id", "token_id", "name", "scopes", "rate_limit_per_minute", "revoked", "limit", "cursor",
	"from", "to", "endpoint", "status", "ip",
	"confirm", "reply", "key", "action", "back", "scope_read", "scope_write", "scope_admin", "link", "reason", "contact", "created_at",
}

// UnmarshalText sets n to the name if that is in fieldNames, and to "" otherwise.
func (n *fieldName) UnmarshalText(name []byte) error {
	*n = ""
	if slices.Contains(fieldNames, string(name)) {
		*n = fieldName(name)
	}
	return nil
}

// add sets a field of a form. It ignores unknown fields, and repeated ones after the first. It
// calls read only for a field that it sets.
func (f fields) add(name string, read func() string) {
	if _, again := f[fieldName(name)]; !again && slices.Contains(fieldNames, name) {
		f[fieldName(name)] = textValue(read())
	}
}

// value is the value of one field. Forms and queries have only text.
type value struct {
	kind valueKind
	text string          // for valueText
	raw  json.RawMessage // for valueOther, as it was sent; nil above rawMax
	bad  bool            // the text is not UTF-8
}

type valueKind uint8

const (
	valueAbsent valueKind = iota // not sent, or null
	valueText
	valueOther // a number, a boolean, a list or an object of JSON
)

// textValue wraps a string as a field value, and marks it as bad if it is not valid UTF-8.
func textValue(s string) value { return value{kind: valueText, text: s, bad: !utf8.ValidString(s)} }

// UnmarshalJSON sets v from JSON. It decodes a string only once, since the string may be large. It sets v.bad
// if the string has invalid characters, which encoding/json silently replaces with U+FFFD.
func (v *value) UnmarshalJSON(raw []byte) error {
	switch {
	case string(raw) == "null":
		*v = value{}
	case raw[0] == '"':
		v.kind = valueText
		err := json.Unmarshal(raw, &v.text)
		v.bad = strings.ContainsRune(v.text, utf8.RuneError) && (!utf8.Valid(raw) || !wholeCharacters.Match(raw))
		return err
	case len(raw) > rawMax:
		*v = value{kind: valueOther}
	default:
		*v = value{kind: valueOther, raw: append(json.RawMessage(nil), raw...)}
	}
	return nil
}

// rawMax limits the size in bytes of a JSON value that is not a string; larger values are discarded. The longest
// valid value of this kind, a list of token scopes, fits easily.
const rawMax = 1 << 10

// wholeCharacters matches a JSON string in which no \u escape is an unpaired UTF-16 surrogate. Such a
// surrogate is not a character.
var wholeCharacters = regexp.MustCompile(`^(?:[^\\]|\\(?:[^u]|u(?:[^dD]|[dD](?:[0-7]|[89abAB]..\\u[dD][c-fC-F]))))*$`)
