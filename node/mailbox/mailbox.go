// Package mailbox reads email addresses in the forms in which people copy them from mail programs and web pages.
//
// It only finds the address. Whether that is valid, or imitates another one, is for the caller to decide.
package mailbox

import (
	"net/url"
	"regexp"
	"strings"
	"unicode"
)

// decoratedForms match one address together with the text around it.
var decoratedForms = []*regexp.Regexp{
	regexp.MustCompile(`^(?P<name>"(?:[^"\\]|\\.)*"\s*|[^<>]*)<(?P<address>[^<>]+)>[,;]?$`), // Ann <ann@example.org>
	regexp.MustCompile(`^(?P<name>[^<>]*\s)?\[(?P<address>[^\[\]]+@[^\[\]]+)\][,;]?$`),      // Ann [mailto:ann@example.org]
	regexp.MustCompile(`^(?P<name>[^<>]*\s)?\((?P<address>[^()]+@[^()]+)\)[,;]?$`),          // Ann (ann@example.org)
	regexp.MustCompile(`^(?P<address>\S+)\s+\((?P<name>[^()]*)\)[,;]?$`),                    // ann@example.org (Ann)
	regexp.MustCompile(`^(?P<name>)"(?P<address>[^"]+)"$`),                                  // "ann@example.org"
}

// Address returns the bare address in a text such as "Ann <ann@example.org>" or "mailto:ann@example.org". If the text
// does not name exactly one address, it is returned without its surrounding space.
func Address(text string) string {
	text = trim(text)
	name, address := cutName(text)
	address = withoutMailto(trim(address))

	isOneAddress := strings.Count(address, "@") == 1 && !strings.ContainsFunc(address, unicode.IsSpace)
	if !isOneAddress || !isNameFor(name, address) {
		return text
	}
	return address
}

// trim also removes the invisible direction marks with which address books surround what is copied from them.
func trim(text string) string {
	return strings.TrimFunc(text, func(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Bidi_Control, r) })
}

func cutName(text string) (name, address string) {
	for _, form := range decoratedForms {
		if match := form.FindStringSubmatch(text); match != nil {
			return match[form.SubexpIndex("name")], match[form.SubexpIndex("address")]
		}
	}
	return "", text
}

func withoutMailto(address string) string {
	scheme, link, _ := strings.Cut(address, ":")
	if !strings.EqualFold(scheme, "mailto") {
		return address
	}

	recipient, _, _ := strings.Cut(link, "?")
	unescaped, err := url.PathUnescape(recipient)
	if err != nil {
		return address
	}
	return trim(unescaped)
}

// isNameFor reports whether a display name can be dropped. One that shows another address cannot, because its reader
// may have meant that one.
func isNameFor(name, address string) bool {
	name = trim(name)
	if strings.ContainsFunc(name, unicode.IsControl) {
		return false
	}
	return !addressLike.MatchString(name) || strings.EqualFold(strings.Trim(name, `"'`), address)
}

// addressLike matches a part of an address, but not a name such as "Ann @ Work".
var addressLike = regexp.MustCompile(`\S@\S`)

// The parts of an entry of a list.
const (
	accountID  = `user_\w+`
	quotedName = `"(?:[^"\\]|\\.)*"`
	// A comma belongs to an unquoted name only after a word that cannot be the name of an account or a group.
	surname   = `(?:[\p{Lu}\p{Lo}][^,;<>"@:\n]*,[ \t]*)?`
	plainName = surname + `[^\s,;<>"@:][^,;<>"@:\n]*?`
	word      = `[^\s,;]+`
	enclosed  = `(?:<[^<>]*>|\[[^\[\]]*@[^\[\]]*\]|\([^()]*@[^()]*\))`
	comment   = `\([^()@]*\)`
)

var listEntry = regexp.MustCompile(strings.Join([]string{
	accountID + `(?:[\s,;]|$)`,
	`(?:` + quotedName + `|` + plainName + `|[^\s,;<>]+@[^\s,;<>]+)?[ \t]*` + enclosed,
	word + `(?:[ \t]+` + comment + `)?`,
}, "|"))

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
