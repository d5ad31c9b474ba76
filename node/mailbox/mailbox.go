// Package mailbox reads email addresses in the forms in which people copy them from mail programs and web pages.
package mailbox

import (
	"cmp"
	"errors"
	"fmt"
	"mime"
	"net/mail"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/net/html/charset"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

// The errors of Parse complete the words "the address must be".
var errMalformed = errors.New("a bare address such as ann@example.org, or one in brackets after a name, such as Ann Lee <ann@example.org>")

// ambiguousError is the error for a text that names two addresses, either of which its reader may have meant.
type ambiguousError struct{ first, second string }

func (e *ambiguousError) Error() string {
	return fmt.Sprintf("a single address, but the text names both %q and %q", e.first, e.second)
}

var (
	// addressLike matches an address within a text, but not a name such as "Ann @ Work".
	addressLike = regexp.MustCompile(`[^\s\p{Z}<>()\[\]",;]+@[^\s\p{Z}<>()\[\]",;]+`)
	// inBrackets matches an innermost pair of brackets. Those of an address literal belong to the address.
	inBrackets = regexp.MustCompile(`[<(\[]((?:@\[[\w.:]+\]|[^<>()\[\]])+)[>)\]]`)
	// labelOrComment matches what surrounds the address in "To: ann@example.org (Ann)".
	labelOrComment = regexp.MustCompile(`^[^@]*:\s|\([^()]*\)$`)
)

// nameDecoder reads display names in all charsets that browsers know.
var nameDecoder = mime.WordDecoder{CharsetReader: charset.NewReaderLabel}

// textMax limits a text with an address, in bytes, because undecorating it takes quadratic time.
const textMax = 1024

// Parse returns the one form of the address in a text such as "Ann <ann@example.org>" or "mailto:ann@example.org". That
// form has nothing that copying adds, and its letters are composed. An international domain is in lower-case Unicode.
//
// The text must name no other address, and must show where this one begins and ends: it stands alone or in brackets.
// So a typing error such as "ann lee@example.org" does not become the address of another person.
func Parse(text string) (string, error) {
	if len(text) > textMax || !utf8.ValidString(text) {
		return "", errMalformed
	}

	text = undecorate(text)
	shown, err := nameDecoder.DecodeHeader(text)
	if err != nil {
		return "", errMalformed
	}

	delimited := delimitedAddresses(text)
	if err := checkAllSame(append(addressLike.FindAllString(shown, -1), delimited...)); err != nil {
		return "", err
	}
	if len(delimited) == 0 {
		return "", errMalformed
	}
	return delimited[len(delimited)-1], nil // a display name comes first, and may differ in case
}

// delimitedAddresses returns the addresses that stand alone or in brackets.
func delimitedAddresses(text string) []string {
	parts := []string{labelOrComment.ReplaceAllString(text, " ")}
	for _, match := range inBrackets.FindAllStringSubmatch(text, -1) {
		parts = append(parts, match[1])
	}

	var addresses []string
	for _, part := range parts {
		if address, ok := parseBare(part); ok {
			addresses = append(addresses, address)
		}
	}
	return addresses
}

// checkAllSame returns an [ambiguousError] if two words are different addresses. A word may keep one of the single
// quotes that surround a longer text.
func checkAllSame(words []string) error {
	var first string
	for _, word := range words {
		address, _ := parseBare(word)
		address = strings.Trim(cmp.Or(address, word), "'")
		first = cmp.Or(first, address)
		if lowerASCII(address) != lowerASCII(first) {
			return &ambiguousError{first, address}
		}
	}
	return nil
}

// localRepairs undoes what word processors and phones do to o'neil, and Markdown to ann_lee.
var localRepairs = strings.NewReplacer("’", "'", `\_`, "_")

// parseBare returns the one form of an address that has neither a name nor brackets.
func parseBare(text string) (string, bool) {
	local, domain, _ := strings.Cut(undecorate(text), "@")
	domain, ok := normalizeDomain(domain)
	address := composeLetters(localRepairs.Replace(local)) + "@" + domain
	if !ok || undecorate(address) != address || strings.ContainsFunc(address, unicode.IsSpace) {
		return "", false
	}

	// The parser also accepts names, comments and quotes, which it removes.
	parsed, err := mail.ParseAddress(address)
	if err != nil || parsed.Address != address {
		return "", false
	}
	return address, true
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

// listEntry matches an account's ID, an address with its display name, a Markdown link, or a word with its comment.
// net/mail cannot split such a list, because IDs and group:NAME are no addresses.
var listEntry = regexp.MustCompile(`user_\w+(?:[\s,;]|$)` +
	`|(?:"(?:[^"\\]|\\.)*"|[^\s,;<>"@:][^,;<>"@:\n]*?|[^\s,;<>]+@[^\s,;<>]+)?[ \t]*(?:<(?:[^<>]|<[^<>]*>)*>|\[mailto:[^\[\]]*\](?:[\s,;]|$))` +
	`|\[[^\[\]]*\]\([^()]*\)` +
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

// KeepsLocalPart reports whether the [Address] of a text has the same letters before the @ as the text, which has only one.
func KeepsLocalPart(text string) bool {
	before, rest, _ := strings.Cut(trim(text), "@")
	after, _, _ := strings.Cut(Address(text), "@")
	return composeLetters(before) == composeLetters(after) && !strings.Contains(rest, "@")
}

// Find calls lookUp with the text as it is, and then with each spelling of its [Address]. The literal text comes first,
// because an account may have been created under one such as "<ann@example.org>". It returns KindInvalid for a text
// that names two addresses.
func Find[T any](text string, lookUp func(address string) (T, bool, error)) (value T, found bool, err error) {
	candidates := append([]string{text, strings.TrimSpace(text), trim(text)}, spellings(Address(text))...)
	for _, candidate := range slices.Compact(candidates) {
		if value, found, err = lookUp(candidate); found || err != nil {
			return value, found, err
		}
	}
	return value, false, CheckSingle(text)
}

// CheckSingle returns KindInvalid if a text names two different addresses.
func CheckSingle(text string) error {
	_, err := Parse(text)
	if _, isAmbiguous := errors.AsType[*ambiguousError](err); isAmbiguous {
		return storage.Invalid("mailbox.CheckSingle", errcode.InvalidParameter, "email", err.Error())
	}
	return nil
}
