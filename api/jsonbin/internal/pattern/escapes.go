package pattern

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// member is a character, or a set of them such as \d.
type member struct {
	char rune
	set  string // as RE2 writes it inside a class; empty for a character
}

// String returns the member as RE2 writes it inside a class.
func (m member) String() string { return cmp.Or(m.set, quoteRune(m.char)) }

// quoteRune returns a character as RE2 writes it, both inside and outside a class.
func quoteRune(r rune) string {
	switch {
	case strings.ContainsRune(`\.+*?()|[]{}^$-:`, r):
		return `\` + string(r)
	case utf16.IsSurrogate(r):
		return fmt.Sprintf(`\x{%x}`, r)
	}
	return string(r)
}

// whiteSpace is what \s matches in JavaScript.
var whiteSpace = &unicode.RangeTable{R16: []unicode.Range16{
	{Lo: '\t', Hi: '\r', Stride: 1},
	{Lo: 0x2028, Hi: 0x2029, Stride: 1},
	{Lo: 0xfeff, Hi: 0xfeff, Stride: 1},
}}

var (
	spaces    = formatTables(false, whiteSpace, unicode.Zs)
	nonSpaces = formatTables(true, whiteSpace, unicode.Zs)
)

var (
	controlEscape  = regexp.MustCompile(`^c([A-Za-z])`)
	hexEscape      = regexp.MustCompile(`^(?:x([[:xdigit:]]{2})|u([[:xdigit:]]{4})|u\{0*([[:xdigit:]]{1,5}|10[[:xdigit:]]{4})\})`)
	surrogatePair  = regexp.MustCompile(`^u([dD][89abAB][[:xdigit:]]{2})\\u([dD][c-fC-F][[:xdigit:]]{2})`)
	propertyEscape = regexp.MustCompile(`^([pP])\{([\w=]{1,64})\}`)
	backreference  = regexp.MustCompile(`^(?:[1-9]|k<)`)
	octalEscape    = regexp.MustCompile(`^0\d`)
)

// readEscape reads what follows a backslash, except for \b and \B.
func (t *translator) readEscape() (member, error) {
	if t.rest == "" {
		return member{}, errors.New(`the pattern ends in \`)
	}

	if match := t.consumeMatch(surrogatePair); match != nil {
		return member{char: utf16.DecodeRune(parseHex(match[1]), parseHex(match[2]))}, nil
	}
	if match := t.consumeMatch(hexEscape); match != nil {
		return member{char: parseHex(cmp.Or(match[1:]...))}, nil
	}
	if match := t.consumeMatch(controlEscape); match != nil {
		return member{char: rune(match[1][0] % 32)}, nil
	}
	if match := t.consumeMatch(propertyEscape); match != nil {
		return propertySet(match[2], match[1] == "P")
	}

	if backreference.MatchString(t.rest) || octalEscape.MatchString(t.rest) {
		return member{}, fmt.Errorf(`backreferences and octal escapes, such as \%c, are not supported`, t.rest[0])
	}
	return letterEscape(t.nextRune())
}

func parseHex(digits string) rune {
	n, _ := strconv.ParseInt(digits, 16, 32) // the caller has matched at most six digits
	return rune(n)
}

// letterEscape returns the meaning of a backslash that is followed by one character.
func letterEscape(r rune) (member, error) {
	if i := strings.IndexRune("0tnvfr", r); i >= 0 {
		return member{char: rune("\x00\t\n\v\f\r"[i])}, nil
	}

	switch {
	case strings.ContainsRune("dDwW", r):
		return member{set: `\` + string(r)}, nil
	case r == 's':
		return member{set: spaces}, nil
	case r == 'S':
		return member{set: nonSpaces}, nil
	case r < utf8.RuneSelf && unicode.IsLetter(r):
		return member{}, fmt.Errorf(`the escape \%c is unknown or incomplete`, r)
	}
	return member{char: r}, nil
}

// scriptCodes has the short names of the most used scripts. Package unicode has only the long ones.
var scriptCodes = map[string]string{
	"Arab": "Arabic", "Cyrl": "Cyrillic", "Deva": "Devanagari", "Grek": "Greek", "Hang": "Hangul",
	"Hani": "Han", "Hebr": "Hebrew", "Hira": "Hiragana", "Kana": "Katakana", "Latn": "Latin",
}

// derivedProperties are properties that Unicode defines by others.
var derivedProperties = map[string][]*unicode.RangeTable{
	"Alphabetic": {unicode.L, unicode.Nl, unicode.Other_Alphabetic, unicode.Other_Lowercase, unicode.Other_Uppercase},
	"Lowercase":  {unicode.Ll, unicode.Other_Lowercase},
	"Uppercase":  {unicode.Lu, unicode.Other_Uppercase},
	"Math":       {unicode.Sm, unicode.Other_Math},
}

// propertySet returns the characters of \p{name}, or of \P{name} if negated is set.
func propertySet(name string, negated bool) (member, error) {
	kind, value, found := strings.Cut(name, "=")
	if !found {
		kind, value = "", name
	}

	category := cmp.Or(unicode.CategoryAliases[value], value)
	isCategory := (kind == "" || kind == "gc" || kind == "General_Category") && unicode.Categories[category] != nil
	script := unicode.Scripts[cmp.Or(scriptCodes[value], value)]
	isScript := (kind == "" || kind == "sc" || kind == "Script") && script != nil

	switch {
	case isCategory, name == "Any", name == "ASCII", name == "Assigned":
		if negated {
			return member{set: `\P{` + category + "}"}, nil
		}
		return member{set: `\p{` + category + "}"}, nil
	case isScript:
		return member{set: formatTables(negated, script)}, nil
	case derivedProperties[name] != nil:
		return member{set: formatTables(negated, derivedProperties[name]...)}, nil
	case unicode.Properties[name] != nil:
		return member{set: formatTables(negated, unicode.Properties[name])}, nil
	}
	return member{}, fmt.Errorf(`the Unicode property \p{%s} is not supported`, name)
}

// formatTables returns the characters of the tables, or all others if negated is set, as the members of a class.
func formatTables(negated bool, tables ...*unicode.RangeTable) string {
	var b strings.Builder
	write := func(first, last rune) {
		if first <= last {
			b.WriteString(quoteRune(first) + "-" + quoteRune(last))
		}
	}

	next := rune(0) // the first character after the ranges so far
	for _, r := range sortedRanges(tables) {
		if negated {
			write(next, r[0]-1)
		} else {
			write(r[0], r[1])
		}
		next = max(next, r[1]+1)
	}
	if negated {
		write(next, unicode.MaxRune)
	}
	return b.String()
}

// sortedRanges returns the first and the last character of each range in the tables. The ranges may overlap.
func sortedRanges(tables []*unicode.RangeTable) (all [][2]rune) {
	add := func(first, last, stride rune) {
		if stride == 1 {
			all = append(all, [2]rune{first, last})
			return
		}
		for r := first; r <= last; r += stride {
			all = append(all, [2]rune{r, r})
		}
	}

	for _, table := range tables {
		for _, r := range table.R16 {
			add(rune(r.Lo), rune(r.Hi), rune(r.Stride))
		}
		for _, r := range table.R32 {
			add(rune(r.Lo), rune(r.Hi), rune(r.Stride))
		}
	}

	slices.SortFunc(all, func(a, b [2]rune) int { return cmp.Compare(a[0], b[0]) })
	return all
}
