package pastewizard

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"ringbin/api/web"
	formfields "ringbin/api/web/fields"
	"ringbin/node/service/notes"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Limits of fields.
const (
	titleMax    = 255       // characters
	passwordMax = 1024      // bytes
	nameMax     = 64        // characters of a token's name
	rateMax     = 1_000_000 // requests per minute
	pageMax     = 500       // items on a page of a list
	pageDefault = 50
	cursorMax   = 1 << 10 // bytes
	numberMax   = 1 << 53 // JSON readers that use float64 keep integers exact up to here
)

// hasValue reports whether a field has a value that is neither null nor empty. Empty fields count as absent, because
// browsers also submit inputs that were left blank. Three fields count as sent even when empty: "title", so that
// an edit can clear it, and "content" and "scopes", so that an empty value is reported as an error.
func (f fields) hasValue(name fieldName) bool {
	v := f[name]
	return v.kind == valueOther || v.kind == valueText && (v.text != "" || name == "title" || name == "content" || name == "scopes")
}

// asText returns the text of a value. For a number in JSON, it returns the digits as they were
// sent.
func (v value) asText() (text string, ok bool) {
	if v.kind == valueOther && json.Unmarshal(v.raw, new(json.Number)) == nil && v.raw[0] != '"' {
		return string(v.raw), true
	}
	return v.text, v.kind != valueOther && !v.bad
}

// input reads the fields of a request one after the other. An invalid field counts as not sent, and err keeps
// the error of the first such field. Callers check err after the last field.
type input struct {
	fields
	err error
}

func (f fields) newParser() *input { return &input{fields: f} }

// fail records an error, unless there is one already.
func (in *input) fail(err error) { in.err = cmp.Or(in.err, err) }

// addFault records that a field has an invalid value.
func (in *input) addFault(name fieldName) { in.fail(invalidFieldError(string(name))) }

// addLimitFault records that a field is outside its limits. `want` describes a valid value.
func (in *input) addLimitFault(name fieldName, want string) {
	in.fail(fieldLimitError(errcode.InvalidParameter, name, want))
}

// text returns a text field; "" if it was not sent.
func (in *input) text(name fieldName) string {
	text, ok := in.fields[name].asText()
	if !ok {
		in.addFault(name)
		return ""
	}
	return text
}

// parseBool parses a boolean field: 1, true, on or yes, and 0, false, off or no. If the field was not sent, it
// returns the argument `absent`.
func (in *input) parseBool(name fieldName, absent bool) bool {
	if !in.hasValue(name) {
		return absent
	}
	v := in.fields[name]
	switch strings.ToLower(v.text + string(v.raw)) {
	case "1", "true", "on", "yes":
		return true
	case "0", "false", "off", "no":
		return false
	}
	in.addFault(name)
	return absent
}

// parseNumber reads an integer in the range [minimum, maximum]. It returns nil if the field was not sent.
func (in *input) parseNumber(name fieldName, minimum, maximum int64) *int64 {
	if !in.hasValue(name) {
		return nil
	}
	v := in.fields[name]
	n, ok := web.ParseUint(v.text+string(v.raw), maximum)
	if !ok || n < minimum {
		in.addLimitFault(name, fmt.Sprintf("a whole number from %d to %d", minimum, maximum))
		return nil
	}
	return &n
}

// parseNoteID reads the id ("hash") of a note, which is required. A malformed hash gives the same error as an unknown
// hash: KindNotFound.
func (in *input) parseNoteID() string {
	v := in.fields["hash"]
	switch {
	case v.kind == valueAbsent, v.kind == valueText && v.text == "":
		in.fail(badRequestError(missingHash))
	case !isNoteID(v.text):
		in.fail(clientError(storage.KindNotFound, noPaste))
	}
	return v.text
}

// parseTitle reads the title of a note; "" for none.
func (in *input) parseTitle() string {
	title := in.text("title")
	if utf8.RuneCountInString(title) > titleMax {
		in.fail(fieldLimitError(codeLongTitle, "title", fmt.Sprintf("at most %d characters", titleMax)))
	}
	return title
}

// parseContent reads the content of a note, which is required.
func (in *input) parseContent() []byte {
	v := in.fields["content"]
	text, ok := v.asText()
	switch {
	case ok && text == "":
		in.fail(badRequestError(contentRequired))
	case v.bad:
		in.fail(badRequestError(contentNotUTF8))
	case !ok:
		in.addFault("content")
	}
	return []byte(text)
}

// checkSize refuses content of more than contentMax bytes with KindTooLarge. Callers
// check this before all other fields.
func (in *input) checkSize(contentMax int64) {
	if int64(len(in.fields["content"].text)) > contentMax {
		in.fail(contentTooLargeError(contentMax))
	}
}

// parseLanguage reads the name of a language.
func (in *input) parseLanguage() string {
	language := in.text("language")
	if !isLanguageName(language) {
		in.addLimitFault("language", fmt.Sprintf("1 to %d letters, digits and characters of +#._-", languageMax))
	}
	return language
}

// privacies are the values of the field privacy.
var privacies = map[string]meta.Privacy{
	"public": meta.PrivacyPublic, "unlisted": meta.PrivacyUnlisted, "private": meta.PrivacyPrivate,
}

// privacyName returns the API's word for p: "public", "unlisted" or "private".
func privacyName(p meta.Privacy) string {
	for word, of := range privacies {
		if of == p {
			return word
		}
	}
	return "private" // not reached: only the three above are stored
}

// parsePrivacy reads who may read a note.
func (in *input) parsePrivacy() meta.Privacy {
	p, ok := privacies[in.fields["privacy"].text]
	if !ok {
		in.addFault("privacy")
	}
	return p
}

const day = 24 * time.Hour

// expiries are the values of the field expiry. A month has 30 days.
var expiries = map[string]notes.NoteExpiry{
	"keep": {Keep: true}, "never": {Never: true},
	"10m": {Span: 10 * time.Minute}, "1h": {Span: time.Hour}, "1d": {Span: day}, "1w": {Span: 7 * day}, "1m": {Span: 30 * day},
}

// parseExpiry parses the field "expiry", the lifetime of a paste. The argument `absent` is the default value, such as
// "never".
func (in *input) parseExpiry(absent string) notes.NoteExpiry {
	word := in.fields["expiry"].text
	if !in.hasValue("expiry") {
		word = absent
	}
	if e, ok := expiries[word]; ok {
		return e
	}

	span, ok := parseSeconds(word)
	if !ok {
		in.addFault("expiry")
	}
	return notes.NoteExpiry{Span: span}
}

// parseSeconds parses a positive number of seconds, such as 7200s. This extension of the field expiry has no other
// units, because m already means a minute in 10m and a month in 1m.
func parseSeconds(word string) (time.Duration, bool) {
	digits, hasUnit := strings.CutSuffix(word, "s")
	seconds, err := strconv.ParseInt(digits, 10, 64)
	if !hasUnit || err != nil || seconds < 1 || seconds > int64(math.MaxInt64/time.Second) {
		return 0, false
	}
	return time.Duration(seconds) * time.Second, true
}

// parsePassword reads the password of a note; "" for none.
func (in *input) parsePassword() string {
	password := in.text("password")
	if len(password) > passwordMax {
		in.fail(fieldLimitError(codeLongPassword, "password", fmt.Sprintf("at most %d bytes", passwordMax)))
	}
	return password
}

// parseTokenID parses the required field "token_id", the numeric id of an API token.
func (in *input) parseTokenID() int64 {
	number := in.parseNumber("token_id", 1, numberMax)
	if number == nil {
		in.addFault("token_id")
		return 0
	}
	return *number
}

// parseName reads the name of a token, which is required.
func (in *input) parseName() string {
	name := in.text("name")
	if name == "" || utf8.RuneCountInString(name) > nameMax {
		in.addLimitFault("name", fmt.Sprintf("1 to %d characters", nameMax))
	}
	return name
}

// parseScopes reads the scopes of a token: a JSON list, or text with commas. At least
// one is required. The result has the order of scopeNames and no duplicates.
func (in *input) parseScopes() []string {
	v := in.fields["scopes"]
	list := strings.Split(v.text, ",")
	if v.kind == valueOther {
		list = nil
		if json.Unmarshal(v.raw, &list) != nil {
			in.addFault("scopes")
		}
	}
	var scopes []string
	for _, scope := range scopeNames {
		if slices.ContainsFunc(list, func(s string) bool { return strings.TrimSpace(s) == scope }) {
			scopes = append(scopes, scope)
		}
	}
	unknown := slices.ContainsFunc(list, func(s string) bool { return !slices.Contains(scopes, strings.TrimSpace(s)) })
	if unknown || len(scopes) == 0 {
		in.addFault("scopes")
	}
	return scopes
}

// scopeNames are all scopes, in the order that answers use.
var scopeNames = []string{meta.TokenRead, meta.TokenWrite, meta.TokenAdmin}

// parsePaging reads the page size and the cursor of a list request. The cursor of the first page is "".
func (in *input) parsePaging() (limit int, cursor string) {
	limit = pageDefault
	if n := in.parseNumber("limit", 1, pageMax); n != nil {
		limit = int(*n)
	}
	cursor = in.text("cursor")
	if len(cursor) > cursorMax {
		in.addFault("cursor")
	}
	return limit, cursor
}

// timeLayout is the format of all times. They are in UTC.
const timeLayout = time.DateTime

// formatTime converts Unix milliseconds to a date and time in UTC, as text.
func formatTime(ms int64) string { return time.UnixMilli(ms).UTC().Format(timeLayout) }

// formatTimeOrNull is like formatTime, but returns nil (JSON null) if ms is 0.
func formatTimeOrNull(ms int64) *string {
	if ms == 0 {
		return nil
	}
	s := formatTime(ms)
	return &s
}

// parseTime reads a time and returns Unix milliseconds; 0 if it was not sent.
func (in *input) parseTime(name fieldName) int64 {
	if !in.hasValue(name) {
		return 0
	}
	t, err := formfields.ParseTime(in.fields[name].text)
	if err != nil {
		in.addFault(name)
	}
	return max(t.UnixMilli(), 1) // 0 would mean that no time was sent
}

// parseAddr reads an IP address; the zero Addr if it was not sent.
func (in *input) parseAddr(name fieldName) netip.Addr {
	if !in.hasValue(name) {
		return netip.Addr{}
	}
	a, err := netip.ParseAddr(in.fields[name].text)
	if err != nil {
		in.addFault(name)
	}
	return a.Unmap().WithZone("")
}
