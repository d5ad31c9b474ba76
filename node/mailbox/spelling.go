package mailbox

import (
	"regexp"
	"strings"
	"unicode"

	"golang.org/x/net/idna"
	"golang.org/x/text/unicode/norm"

	"ringbin/node/origin"
)

// asciiDomain matches a host name or an address literal.
var asciiDomain = regexp.MustCompile(`^(?:[\w-]+(?:\.[\w-]+)*|\[[\w.:]+\])$`)

// normalizeDomain returns an international domain in Unicode, and any other as it is.
func normalizeDomain(domain string) (string, bool) {
	if asciiDomain.MatchString(domain) && !strings.Contains(strings.ToLower(domain), "xn--") {
		return domain, true
	}

	ascii, ok := origin.HostToASCII(idna.Lookup, domain)
	if !ok || !asciiDomain.MatchString(ascii) {
		return "", false
	}
	readable, err := idna.Lookup.ToUnicode(ascii)
	if err != nil {
		return "", false
	}

	if undecorate(readable) != readable { // reading it again would give another domain
		return ascii, true
	}
	return readable, true
}

// composeLetters returns the NFC form of a text, unless that would turn a sign such as Kelvin's into ASCII.
func composeLetters(text string) string {
	becomesASCII := func(r rune) bool { return r > unicode.MaxASCII && len(norm.NFC.String(string(r))) == 1 }
	if strings.ContainsFunc(text, becomesASCII) {
		return text
	}
	return norm.NFC.String(text)
}

// WithASCIIDomain returns a bare address with an international domain in Punycode, and any other text as it is.
func WithASCIIDomain(address string) string {
	local, domain, _ := strings.Cut(address, "@")
	if domain == "" || asciiDomain.MatchString(domain) {
		return address
	}

	ascii, ok := origin.HostToASCII(idna.Lookup, domain)
	if !ok {
		return address
	}
	return local + "@" + ascii
}

// spellings returns an address, and the equivalent forms under which versions before 2.0.0 may have stored it.
func spellings(address string) []string {
	ascii := WithASCIIDomain(address)
	if composeLetters(address) != norm.NFC.String(address) { // decomposing would give the address of another mailbox
		return []string{address, ascii}
	}
	return []string{address, ascii, norm.NFD.String(address), norm.NFD.String(ascii)}
}
