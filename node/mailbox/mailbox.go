// Package mailbox reads email addresses in the forms in which people copy them from mail programs and web pages.
package mailbox

import (
	"errors"
	"mime"
	"net/mail"
	"net/url"
	"regexp"
	"strings"
	"unicode"

	"golang.org/x/net/html/charset"
)

// The errors of Parse complete the words "the address must be".
var (
	errMalformed = errors.New(`a bare address such as ann@example.org, or one such as "Lee, Ann" <ann@example.org>, with quotes around a name that has punctuation`)
	errMisleads  = errors.New("a bare address, without a display name that shows another address")
)

// addressLike matches an address within a text, but not a name such as "Ann @ Work".
var addressLike = regexp.MustCompile(`[^\s<>()"]+@[^\s<>()"]+`)

// parser reads display names in all charsets that browsers know.
var parser = mail.AddressParser{WordDecoder: &mime.WordDecoder{CharsetReader: charset.NewReaderLabel}}

// Parse returns the bare address in a text such as "Ann <ann@example.org>" or "mailto:ann@example.org".
func Parse(text string) (string, error) {
	text = cutMailto(trim(text))
	parsed, err := parser.Parse(text)
	if err != nil {
		return "", errMalformed
	}

	// Without its quotes, an address such as "a,b"@example.org would be another one.
	if parsed.Address != strings.Trim((&mail.Address{Address: parsed.Address}).String(), "<>") {
		return "", errMalformed
	}

	// The reader of a name or a comment may have meant the address that it shows.
	for _, shown := range addressLike.FindAllString(text+" "+parsed.Name, -1) {
		if !strings.EqualFold(strings.Trim(shown, "'"), strings.Trim(parsed.Address, "'")) {
			return "", errMisleads
		}
	}
	return parsed.Address, nil
}

// Address is like [Parse], but returns a text that it cannot read without its surrounding space.
func Address(text string) string {
	address, err := Parse(text)
	if err != nil {
		return trim(text)
	}
	return address
}

// trim also removes the invisible direction marks with which address books surround what is copied from them.
func trim(text string) string {
	return strings.TrimFunc(text, func(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Bidi_Control, r) })
}

// cutMailto returns the recipient of a mailto link, and any other text unchanged.
func cutMailto(text string) string {
	link, err := url.Parse(text)
	if err != nil || link.Scheme != "mailto" {
		return text
	}

	recipient, err := url.PathUnescape(link.Opaque)
	if err != nil {
		return text
	}
	return trim(recipient)
}

// listEntry matches an account's ID, an address with its display name, or a word with its comment. net/mail cannot
// split such a list, because IDs and group:NAME are no addresses.
var listEntry = regexp.MustCompile(`user_\w+(?:[\s,;]|$)` +
	`|(?:"(?:[^"\\]|\\.)*"|[^\s,;<>"@:][^,;<>"@:\n]*?|[^\s,;<>]+@[^\s,;<>]+)?[ \t]*<[^<>]*>` +
	`|[^\s,;]+(?:[ \t]+\([^()]*\))?`)

// Split returns the entries of a list that is separated by commas, semicolons or white space. A display name stays with
// its address. All other words are entries too, so that none is lost.
func Split(list string) []string {
	entries := listEntry.FindAllString(list, -1)
	for i, entry := range entries {
		entries[i] = trim(strings.TrimRight(entry, ",;"))
	}
	return entries
}

// Find calls lookUp with the text as it is, and then with its [Address]. The literal text comes first, because an account
// may have been created under one such as "<ann@example.org>".
func Find[T any](text string, lookUp func(address string) (T, bool, error)) (T, bool, error) {
	for _, literal := range []string{text, trim(text)} {
		if value, found, err := lookUp(literal); found || err != nil {
			return value, found, err
		}
	}
	return lookUp(Address(text))
}
