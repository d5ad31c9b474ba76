// Package pattern runs users' regular expressions, in JavaScript's syntax, with limits on memory and time. Without limits,
// a pattern of a few bytes can use gigabytes of memory, and a slightly longer one can run for hours.
package pattern

import (
	"errors"
	"io"
	"regexp"
	"regexp/syntax"
	"strconv"
	"strings"
	"unicode/utf8"

	"ringbin/api/web/rawjson"
)

// stepsAtOnce is how much work (text length times pattern size) Match may do without checking for a timeout.
const stepsAtOnce = 64 << 10

// onePassMax is the size of the largest pattern for which package regexp may build a one-pass matcher. That takes
// quadratic memory: 8 MiB for a pattern of 1 KiB. It builds none if the pattern starts with a group.
const onePassMax = 64

// ErrTooLarge is the error for a pattern that compiles to too many instructions.
var ErrTooLarge = errors.New("the regular expression is too large")

// Pattern is a compiled regular expression.
type Pattern struct {
	*regexp.Regexp
	size int
}

// EstimateSize estimates how many instructions a pattern compiles to, without compiling it. The estimate
// itself takes up to 5 KiB of memory for each byte of the pattern. sizeMax is the limit that Compile will get,
// and the result may exceed it.
func (s Source) EstimateSize(sizeMax int) (int, error) {
	_, size, err := s.choose(sizeMax)
	return size, err
}

// choose returns the text to compile, and its size. That is the original if only the translation exceeds sizeMax,
// because stored schemas must keep loading. For example, RE2 takes the count in a{0999999} for literal text.
func (s Source) choose(sizeMax int) (text string, size int, err error) {
	size, err = s.measure(s.text)
	fits := err == nil && size <= sizeMax
	if fits || s.original == s.text {
		return s.text, size, err
	}

	originalSize, originalErr := s.measure(s.original)
	if originalErr == nil && originalSize <= sizeMax {
		return s.original, originalSize, nil
	}
	return s.text, size, err
}

func (s Source) measure(text string) (int, error) {
	tree, err := syntax.Parse(text, syntax.Perl)
	switch {
	case err == nil:
		instructions, runes := expandedSize(tree)
		return instructions + runes/runesPerInstruction, nil
	case s.err != nil:
		return 0, s.err
	}
	return 0, ErrTooLarge // a translation is valid, so it has exceeded a limit of the parser
}

// Memory returns about how many bytes it takes to compile and run patterns of an estimated size.
func Memory(size int) int64 {
	const bytesPerInstruction = 160
	return bytesPerInstruction * int64(size)
}

// ParseCost estimates the work of parsing a pattern that is not proportional to its length, in characters that the
// parser visits. It copies a table for each Unicode class, and visits every character of a range if case is ignored.
func (s Source) ParseCost() int {
	const classCost, addedByteCost, lastFolded = 8 << 10, 2, 0x1e943
	cost := addedByteCost*s.work + classCost*(strings.Count(s.text, `\p`)+strings.Count(s.text, `\P`))
	if !ignoresCase.MatchString(s.text) {
		return cost
	}

	for part := range strings.SplitSeq(s.text, "-") { // all but the first may start with the end of a range
		last, _ := utf8.DecodeRuneInString(part)
		if hex, ok := strings.CutPrefix(part, `\x{`); ok {
			hex, _, _ = strings.Cut(hex, "}")
			n, _ := strconv.ParseInt(hex, 16, 32) // the parser rejects a malformed number
			last = rune(n)
		}
		if part != "" {
			cost += int(min(last, lastFolded))
		}
	}
	return cost
}

var ignoresCase = regexp.MustCompile(`\(\?[msU]*i`)

// runesPerInstruction is how many entries in the table of a class take about the memory of one instruction.
const runesPerInstruction = 16

// expandedSize estimates the instructions of a compiled pattern, and the entries in the tables of its classes.
// The compiler copies the instructions of a repeated part, but the copies share their tables.
func expandedSize(re *syntax.Regexp) (instructions, runes int) {
	if re.Op == syntax.OpCharClass {
		return 1, len(re.Rune)
	}

	instructions = 1 + len(re.Rune)
	for _, sub := range re.Sub {
		i, r := expandedSize(sub)
		instructions += i
		runes += r
	}
	return instructions * copiesOf(re), runes
}

// copiesOf returns how often the compiler copies the operand of re.
func copiesOf(re *syntax.Regexp) int {
	if re.Op == syntax.OpRepeat {
		return max(re.Min+1, re.Max, 1)
	}
	return 1
}

// Compile compiles a pattern. It returns ErrTooLarge if EstimateSize exceeds sizeMax.
func (s Source) Compile(sizeMax int) (*Pattern, error) {
	text, size, err := s.choose(sizeMax)
	if err != nil {
		return nil, err
	}
	if size > sizeMax {
		return nil, ErrTooLarge
	}

	if size > onePassMax {
		text = "()" + text
	}
	re, err := regexp.Compile(text)
	if err != nil {
		return nil, err
	}
	return &Pattern{re, size}, nil
}

// Match reports whether text matches the pattern. It counts its work on the meter, which checks for
// cancellation at intervals; each character costs one unit per instruction of the pattern. Once the
// meter detects cancellation, Match returns false.
func (p *Pattern) Match(text string, meter *rawjson.Meter) bool {
	if len(text) <= stepsAtOnce/p.size {
		return meter.ChargeBytes(len(text)*p.size) && p.MatchString(text)
	}
	return p.MatchReader(&reader{rest: text, cost: p.size, meter: meter}) && meter.ChargeBytes(0)
}

// reader is an io.RuneReader over a string. To abort a slow match, it returns io.EOF once the meter detects a timeout.
type reader struct {
	rest  string
	cost  int // of a character
	meter *rawjson.Meter
}

func (r *reader) ReadRune() (rune, int, error) {
	if r.rest == "" || !r.meter.ChargeBytes(r.cost) {
		return 0, 0, io.EOF
	}

	next, size := utf8.DecodeRuneInString(r.rest)
	r.rest = r.rest[size:]
	return next, size, nil
}
