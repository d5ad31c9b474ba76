package fields

import (
	"slices"
	"strings"
)

// Every service spells its protections differently, so they are recognised by the words of an option's name, whatever
// its case and separators. The last words decide, as in English: viewPassword is a password, but password_hint is not.

// meaning is the set of roles that the words of a name have.
type meaning uint16

const (
	roleRestriction meaning = 1 << iota // a protection by itself
	roleEncryption                      // the same, even if the name also has a roleKey
	rolePassword                        // any text is a password, unless the name also has a roleSwitch
	rolePublic                          // a protection if it is switched off
	roleLimit                           // a protection together with a roleLimited
	roleLimited
	roleSwitch
	roleKey       // the option is a credential, such as private_key
	roleQualifier // changes nothing
)

var wordRoles = indexMeaningsByWord(map[meaning]string{
	roleRestriction: "burn burning destruct destruction destroy once ephemeral private privacy visibility exposure " +
		"expire expires expiry expiration ttl lifetime",
	roleEncryption: "encrypt encrypted encryption e2e e2ee",
	rolePassword:   "password passwd passphrase passcode pass pwd pw",
	rolePublic:     "public",
	roleLimit:      "max maximum limit after until one single auto",
	roleLimited: "view views viewing read reads reading download downloads click clicks visit visits hits open opens use uses " +
		"shot time age days hours minutes delete remove valid",
	roleSwitch: "is enable enabled require required protect protected protection",
	roleKey:    "key",
	roleQualifier: "x api bin paste file link url note content upload share access self first on in at date timestamp " +
		"seconds secs ms count only mode level",
})

// wordMax is the length of the longest word in wordRoles.
const wordMax = len("destruction")

// Words that make a name about something else if they precede a protection, as in no_expiry and token_expires.
var otherSubjects = strings.Fields("no not never clear has show default token session auth cookie cache")

// offValues are the values that request no protection.
var offValues = strings.Fields("0 0.0 -1 false off no n none null never keep forever unlimited disabled public unlisted [] {}")

func indexMeaningsByWord(lists map[meaning]string) map[string]meaning {
	roles := map[string]meaning{}
	for role, words := range lists {
		for word := range strings.FieldsSeq(words) {
			roles[word] = role
		}
	}
	roles["use"] |= roleSwitch // both single_use and use_password
	return roles
}

// fieldMeaning returns the meaning of the name of a field or query parameter.
func fieldMeaning(name string) meaning {
	m, before := parseName(name)
	if m != 0 && slices.Contains(otherSubjects, before) {
		return 0
	}
	return m
}

// headerMeaning returns the meaning of a header's name. All of its words must be known, because proxies add headers
// such as X-Forwarded-Encrypted, which the client cannot remove.
func headerMeaning(name string) meaning {
	m, before := parseName(name)
	if before != "" || name == "Expires" { // which is about caching
		return 0
	}
	return m
}

// parseName returns the roles of the known words at the end of a name, and the unknown word before them, if any.
func parseName(name string) (m meaning, before string) {
	if len(name) > nameMax {
		return 0, name
	}
	for {
		var word string
		name, word = cutLastWord(name)
		roles := parseWord(word)
		if roles == 0 {
			return m, word
		}
		m |= roles
	}
}

// cutLastWord returns the last word of a name in lower case. Words are separated by punctuation or by camel case.
func cutLastWord(name string) (rest, word string) {
	isLower := func(c byte) bool { return c >= 'a' && c <= 'z' || c >= '0' && c <= '9' }
	isUpper := func(c byte) bool { return c >= 'A' && c <= 'Z' }
	end := len(name)
	for end > 0 && !isLower(name[end-1]) && !isUpper(name[end-1]) {
		end--
	}
	start := end
	for start > 0 && isLower(name[start-1]) {
		start--
	}
	for start > 0 && isUpper(name[start-1]) {
		start--
	}
	return name[:start], strings.ToLower(name[start:end])
}

// parseWord returns the roles of a word, or of several without a separator, such as burnafterreading. It returns 0
// if any part is unknown.
func parseWord(word string) (m meaning) {
	for word != "" {
		n := min(len(word), wordMax)
		for n > 0 && wordRoles[word[:n]] == 0 {
			n--
		}
		if n == 0 {
			return 0
		}
		m, word = m|wordRoles[word[:n]], word[n:]
	}
	return m
}

func (m meaning) isProtection() bool {
	if m&roleKey != 0 {
		return m&roleEncryption != 0
	}
	return m&(roleRestriction|roleEncryption|rolePassword|rolePublic) != 0 || m&roleLimit != 0 && m&roleLimited != 0
}

// requestsProtection reports whether an option with this meaning and the given value requests a protection.
func (m meaning) requestsProtection(value string) bool {
	if value == "" || !m.isProtection() {
		return false
	}
	value = strings.ToLower(strings.TrimSpace(value))
	switch {
	case m&rolePublic != 0:
		return slices.Contains([]string{"0", "false", "off", "no"}, value)
	case m&rolePassword != 0 && m&roleSwitch == 0:
		return value != "false"
	}
	return !slices.Contains(offValues, value)
}
