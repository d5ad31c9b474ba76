package pattern

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"
)

const (
	// repeatMax is RE2's limit for a repeat count, and for the product of nested ones.
	repeatMax = 1000
	// growthMax limits how many bytes longer than its pattern a translation may be.
	growthMax = 128 << 10
)

// Source is a pattern in the syntax of RE2 that has not been parsed yet.
type Source struct {
	text     string
	original string // before the translation
	work     int    // bytes that the translation added
	err      error  // why the pattern was not translated
}

// Translate converts a pattern of JavaScript to RE2, with the meaning that it has with the flag u. Like JavaScript without
// that flag, it also accepts any escaped punctuation and unmatched braces. flags has any of the letters i, m and s.
//
// Stored schemas may have patterns in RE2, so one that can't be translated is left unchanged. If RE2 rejects it too,
// the methods of Source return the translation's error.
func Translate(text, flags string) Source {
	t := &translator{rest: text, dotAll: strings.Contains(flags, "s"), outMax: len(text) + growthMax, groups: []group{{}}, atom: -1}
	err := t.translate()

	s := Source{text: text, original: text, work: max(0, len(t.out)-len(text)), err: err}
	if err == nil {
		s.text = string(t.out)
	}

	if flags != "" {
		s.text = "(?" + flags + ")" + s.text
		s.original = "(?" + flags + ")" + s.original
	}
	return s
}

// translator holds the state of one translation.
type translator struct {
	rest   string
	dotAll bool
	out    []byte
	outMax int
	groups []group // the whole pattern, followed by the groups that are open

	atom    int // where the part that a quantifier would repeat starts in out; -1 if there is none
	repeats int // the largest product of nested repeat counts in that part

	hasEmptyClass bool // the pattern so far has [] or [^]
}

type group struct {
	start   int // in translator.out
	repeats int // the largest product of nested repeat counts in it
}

func (t *translator) translate() error {
	for t.rest != "" {
		if err := t.translateToken(); err != nil {
			return err
		}
		if len(t.out) > t.outMax {
			return ErrTooLarge
		}

		inner := &t.groups[len(t.groups)-1]
		inner.repeats = max(inner.repeats, t.repeats)
	}

	if len(t.groups) > 1 {
		return errors.New("a ( is not closed")
	}
	return nil
}

// consume skips a prefix of the remaining pattern, and reports whether it was there.
func (t *translator) consume(prefix string) (found bool) {
	t.rest, found = strings.CutPrefix(t.rest, prefix)
	return found
}

// consumeMatch skips a match of re, which starts with ^, and returns its submatches. It returns nil if there is none.
func (t *translator) consumeMatch(re *regexp.Regexp) []string {
	match := re.FindStringSubmatch(t.rest)
	if match != nil {
		t.rest = t.rest[len(match[0]):]
	}
	return match
}

func (t *translator) nextRune() rune {
	r, size := utf8.DecodeRuneInString(t.rest)
	t.rest = t.rest[size:]
	return r
}

// writeAtom writes something that a quantifier may follow, and writeOperator something that it may not.
func (t *translator) writeAtom(text string) {
	t.atom = len(t.out)
	t.repeats = 1
	t.out = append(t.out, text...)
}

func (t *translator) writeOperator(text string) {
	t.atom = -1
	t.out = append(t.out, text...)
}

const anyCharacter = "(?s:.)"

func (t *translator) translateToken() error {
	r := t.nextRune()
	switch {
	case r == '^', r == '$', r == '|':
		t.writeOperator(string(r))
	case r == '.' && t.dotAll:
		t.writeAtom(anyCharacter)
	case r == '.':
		t.writeAtom("[^\n\r\u2028\u2029]")
	case r == '(':
		return t.openGroup()
	case r == ')':
		return t.closeGroup()
	case r == '[':
		return t.translateClass()
	case r == ']' && t.hasEmptyClass:
		return errBracketInClass
	case r == '*', r == '+', r == '?':
		return t.translateQuantifier(string(r), func() { t.writeOperator(string(r)) })
	case r == '{':
		return t.translateCount()
	case r == '\\':
		return t.translateEscape()
	default:
		t.writeAtom(quoteRune(r))
	}
	return nil
}

var (
	groupName  = regexp.MustCompile(`^\?<[\pL_$][\pL\pN_$]*>`)
	lookaround = regexp.MustCompile(`^\?<?[=!]`)
)

// openGroup writes every group as one that does not capture, because callers only ask whether a text matches.
func (t *translator) openGroup() error {
	if strings.HasPrefix(t.rest, "?") {
		if err := t.skipGroupKind(); err != nil {
			return err
		}
	}

	t.groups = append(t.groups, group{start: len(t.out)})
	t.repeats = 1
	t.writeOperator("(?:")
	return nil
}

// skipGroupKind skips the ?: or ?<name> at the start of a group. No other kind is supported.
func (t *translator) skipGroupKind() error {
	if t.consume("?:") {
		return nil
	}
	if name := t.consumeMatch(groupName); name != nil {
		return nil
	}

	if start := lookaround.FindString(t.rest); start != "" {
		return fmt.Errorf("lookahead and lookbehind, such as (%s...), are not supported; test that part with a second pattern", start)
	}
	return fmt.Errorf("the group (%.2s is not valid in JavaScript", t.rest)
}

func (t *translator) closeGroup() error {
	last := len(t.groups) - 1
	if last == 0 {
		return errors.New("a ) has no matching (")
	}

	t.out = append(t.out, ')')
	t.atom = t.groups[last].start
	t.repeats = t.groups[last].repeats
	t.groups = t.groups[:last]
	return nil
}

// translateQuantifier checks that a quantifier may stand here, and calls write.
func (t *translator) translateQuantifier(text string, write func()) error {
	if t.atom < 0 {
		return fmt.Errorf("%.20s has nothing to repeat", text)
	}

	t.consume("?") // a lazy quantifier matches the same texts
	write()
	return nil
}

var repeatCount = regexp.MustCompile(`^(\d+)(,?)(\d*)\}`)

// translateCount translates what follows a {.
func (t *translator) translateCount() error {
	match := t.consumeMatch(repeatCount)
	if match == nil {
		t.writeAtom(`\{`)
		return nil
	}

	least, _ := strconv.Atoi(match[1]) // on overflow, Atoi returns the largest int
	most := least
	if match[3] != "" {
		most, _ = strconv.Atoi(match[3])
	} else if match[2] != "" {
		most = unbounded
	}

	if most != unbounded && most < least {
		return fmt.Errorf("the numbers in {%.20s are out of order", match[0])
	}
	return t.translateQuantifier("{"+match[0], func() { t.writeRepeat(least, most) })
}

const unbounded = -1

// writeRepeat repeats the last atom. It splits a count that RE2 would reject into steps, and stops once the translation is
// too long.
func (t *translator) writeRepeat(least, most int) {
	step := repeatMax / t.repeats
	if count := max(least, most, 1); count <= step {
		t.repeats *= count
		t.writeOperator(formatCount(least, most))
		return
	}

	atom := string(t.out[t.atom:])
	t.out = t.out[:t.atom]
	t.repeats *= step
	for left := least; left > 0 && len(t.out) <= t.outMax; left -= step {
		t.writeOperator(atom + formatCount(min(left, step), min(left, step)))
	}

	if most == unbounded {
		t.writeOperator(atom + "*")
		return
	}

	// x{0,2500} becomes (x{0,999}|x{1000}(x{0,999}|x{1000}x{0,500})). The shorter x{0,1000}x{0,1000}x{0,500} could
	// match a text in many ways, and the matcher would follow all of them.
	left := most - least
	depth := 0
	for left > step && len(t.out) <= t.outMax {
		t.writeOperator("(?:" + atom + formatCount(0, step-1) + "|" + atom + formatCount(step, step))
		left -= step
		depth++
	}
	t.writeOperator(atom + formatCount(0, left) + strings.Repeat(")", depth))
}

func formatCount(least, most int) string {
	if most == unbounded {
		return fmt.Sprintf("{%d,}", least)
	}
	return fmt.Sprintf("{%d,%d}", least, most)
}

// translateEscape translates what follows a backslash outside a class.
func (t *translator) translateEscape() error {
	switch {
	case t.consume("b"):
		t.writeOperator(`\b`)
	case t.consume("B"):
		t.writeOperator(`\B`)
	case t.consume("S"):
		t.writeAtom("[^" + spaces + "]") // much cheaper to parse than the complement if case is ignored
	default:
		e, err := t.readEscape()
		if err != nil {
			return err
		}
		t.writeAtom("[" + e.String() + "]")
	}
	return nil
}

// errBracketInClass is the error for a pattern such as []a] or [^][], where RE2 and POSIX take the first ] for a member.
var errBracketInClass = errors.New(`a ] at the start of a class must be written as \]`)

var posixClass = regexp.MustCompile(`^\[:\^?[a-z]+:\]`)

// translateClass translates what follows a [.
func (t *translator) translateClass() error {
	if t.consume(`\s\S]`) || t.consume(`\S\s]`) {
		t.writeAtom(anyCharacter)
		return nil
	}

	negated := t.consume("^")
	if t.consume("]") {
		return t.writeEmptyClass(negated)
	}

	t.writeAtom("[")
	if negated {
		t.out = append(t.out, '^')
	}
	for !t.consume("]") && len(t.out) <= t.outMax {
		members, err := t.readRange()
		if err != nil {
			return err
		}
		t.out = append(t.out, members...)
	}
	t.out = append(t.out, ']')
	return nil
}

func (t *translator) writeEmptyClass(negated bool) error {
	switch {
	case strings.HasPrefix(t.rest, "[]"):
		return errBracketInClass
	case negated:
		t.writeAtom(anyCharacter)
	default:
		t.writeAtom(`[^\d\D]`)
	}

	t.hasEmptyClass = true
	return nil
}

// readRange reads one member of a class, or a range, and returns its translation.
func (t *translator) readRange() (string, error) {
	first, err := t.readMember()
	beginsRange := first.set == "" && strings.HasPrefix(t.rest, "-") && !strings.HasPrefix(t.rest, "-]")
	if err != nil || !beginsRange {
		return first.String(), err
	}

	t.consume("-")
	last, err := t.readMember()
	switch {
	case err != nil:
		return "", err
	case last.set != "": // as in [.-\w]
		return first.String() + `\-` + last.set, nil
	case last.char < first.char:
		return "", fmt.Errorf("the range from %q to %q is out of order", first.char, last.char)
	}
	return first.String() + "-" + last.String(), nil
}

func (t *translator) readMember() (member, error) {
	switch {
	case t.rest == "":
		return member{}, errors.New("a [ is not closed")
	case t.rest[0] == '[' && posixClass.MatchString(t.rest):
		return member{}, errors.New("classes such as [:alpha:] are not valid in JavaScript")
	case t.consume(`\b`):
		return member{char: '\b'}, nil
	case t.consume(`\`):
		return t.readEscape()
	}
	return member{char: t.nextRune()}, nil
}
