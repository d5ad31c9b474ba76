package paste69

import (
	"encoding/base64"
	"io"
	"net/http"
	"regexp"
	"strings"

	"ringbin/api/web/fields"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// Clients that were set up for other file hosts send their key in other ways. An upload must then not become anonymous,
// because it would be missing from the account and expire sooner. But a proxy's credentials use the same headers, so only
// text that has the form of a ringbin key counts.

// Lengths of the shortest words that count as keys, in bytes.
const (
	keyMin      = 20 // an S3 access key id, or a Paste69 key that was copied incompletely
	otherKeyMin = 40
)

// keyFieldMax is how many bytes of a form field are searched for a key.
const keyFieldMax = 1 << 10

// credentialName matches the names of headers, query parameters and fields that may hold a key.
var credentialName = regexp.MustCompile(`(?i)key|token|auth|secret|bearer|api|userhash|^k$`)

// findKey returns the first word of a text that has the form of a ringbin key, or "".
func findKey(text string) string {
	for word := range strings.FieldsFuncSeq(text, func(r rune) bool { return strings.ContainsRune(" \t\r\n,;:=\"'<>{}", r) }) {
		if len(word) < keyMin {
			continue
		}
		word = strings.TrimPrefix(word, "Bearer")
		kind, long := accounts.KindOfSecret(word), len(word) >= otherKeyMin
		if kind == accounts.KindS3Key {
			long = !long // an S3 secret looks like any generated password
		}
		if kind == accounts.KindPaste69Key || kind != "" && long {
			return word
		}
	}
	return ""
}

// authorizationKey returns the key in an Authorization header with any scheme or none, or "". With the scheme Basic, the
// key may be the user name or the password.
func authorizationKey(h http.Header) string {
	for _, value := range h.Values("Authorization") {
		if scheme, encoded, _ := strings.Cut(value, " "); strings.EqualFold(scheme, "basic") {
			decoded, _ := base64.RawStdEncoding.DecodeString(strings.Trim(encoded, " =")) // rejectStrayKey finds a key that is not encoded
			value = string(decoded)
		}
		if key := findKey(value); key != "" {
			return key
		}
	}
	return ""
}

// rejectStrayKey returns an error if the headers or the query of an anonymous upload have a key.
func rejectStrayKey(r *http.Request) error {
	if key := authorizationKey(r.Header); key != "" {
		return strayKeyError("Authorization", key)
	}
	for name, values := range r.Header {
		if key := findKey(strings.Join(values, " ")); key != "" && credentialName.MatchString(name) {
			return strayKeyError(name, key)
		}
	}
	return rejectKeyInQuery(r.URL.RawQuery)
}

// rejectKeyInQuery returns an error if a query or a URL-encoded form has a key.
func rejectKeyInQuery(query string) error {
	for name, value := range fields.ParseQuery(query) {
		if !credentialName.MatchString(name) {
			continue
		}
		if key := findKey(value()); key != "" {
			return strayKeyError(name, key)
		}
	}
	return nil
}

// rejectKeyInField returns an error if a field has a key. The field's value can still be read afterwards.
func rejectKeyInField(f *fields.Field) error {
	if !credentialName.MatchString(f.Name) {
		return nil
	}
	start, err := io.ReadAll(io.LimitReader(f.Value, keyFieldMax))
	if err != nil {
		return fields.ClientError(err)
	}
	f.Value = io.MultiReader(strings.NewReader(string(start)), f.Value)
	if key := findKey(string(start)); key != "" {
		return strayKeyError(f.Name, key)
	}
	return nil
}

func strayKeyError(place, key string) error {
	text := "API key required: the key in " + accounts.MaskSecrets(place) + ` was not used, so nothing was stored. Send it to /p as "Authorization: Bearer KEY"`
	if advice := accounts.WrongKindAdvice(accounts.KindPaste69Key, key); advice != "" {
		text = errorTexts.Codes[errcode.AuthInvalid] + ": " + advice
	}
	return &storage.Error{Op: "paste69.strayKeyError", Kind: storage.KindUnauthenticated, Code: errcode.AuthInvalid, Text: text}
}
