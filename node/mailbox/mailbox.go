// Package mailbox reads email addresses in the forms in which people copy them from mail programs and web pages.
package mailbox

import (
	"errors"
	"mime"
	"net/mail"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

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

// textMax limits a text with an address, in bytes, because undecorating it takes quadratic time.
const textMax = 1024

// Parse returns the one form of the address in a text such as "Ann <ann@example.org>" or "mailto:ann@example.org". That
// form has nothing that copying adds, and its letters are composed. An international domain is in lower-case Unicode.
func Parse(text string) (string, error) {
	if len(text) > textMax || !utf8.ValidString(text) {
		return "", errMalformed
	}

	text = undecorate(text)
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

	local, domain, _ := strings.Cut(parsed.Address, "@")
	domain, ok := normalizeDomain(domain)
	local = strings.ReplaceAll(local, "’", "'") // word processors and phones change the apostrophe of o'neil
	address := composeLetters(local) + "@" + domain
	if !ok || undecorate(address) != address {
		return "", errMalformed
	}
	return address, nil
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

// Same reports whether two texts have the same [Address], apart from the case of A to Z.
func Same(a, b string) bool { return lowerASCII(Address(a)) == lowerASCII(Address(b)) }

func lowerASCII(text string) string {
	return strings.Map(func(r rune) rune {
		if r > unicode.MaxASCII {
			return r
		}
		return unicode.ToLower(r)
	}, text)
}

// KeepsLocalPart reports whether the [Address] of a text has the same letters before the @ as the text.
func KeepsLocalPart(text string) bool {
	before, _, _ := strings.Cut(trim(text), "@")
	after, _, _ := strings.Cut(Address(text), "@")
	return composeLetters(before) == composeLetters(after)
}

// Find calls lookUp with the text as it is, and then with each spelling of its [Address]. The literal text comes first,
// because an account may have been created under one such as "<ann@example.org>".
func Find[T any](text string, lookUp func(address string) (T, bool, error)) (value T, found bool, err error) {
	candidates := append([]string{text, strings.TrimSpace(text), trim(text)}, spellings(Address(text))...)
	for _, candidate := range slices.Compact(candidates) {
		if value, found, err = lookUp(candidate); found || err != nil {
			break
		}
	}
	return value, found, err
}
