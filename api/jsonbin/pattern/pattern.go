// Package pattern runs user-supplied regular expressions with limits on memory and time. Without limits,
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

// Pattern is a compiled regular expression with the syntax of RE2.
type Pattern struct {
	*regexp.Regexp
	size int
}

// EstimateSize estimates how many instructions a pattern compiles to, without compiling it. The estimate
// itself takes up to 5 KiB of memory for each byte of the pattern.
func EstimateSize(text string) (int, error) {
	tree, err := syntax.Parse(text, syntax.Perl)
	if err != nil {
		return 0, err
	}
	return expandedSize(tree), nil
}

// ParseCost estimates the work of parsing a pattern that is not proportional to its length, in characters that the
// parser visits. It copies a table for each Unicode class, and visits every character of a range if case is ignored.
func ParseCost(text string) int {
	const classCost, lastFolded = 8 << 10, 0x1e943
	cost := classCost * (strings.Count(text, `\p`) + strings.Count(text, `\P`))
	if !ignoresCase.MatchString(text) {
		return cost
	}
	for part := range strings.SplitSeq(text, "-") { // all but the first may start with the end of a range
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

// expandedSize estimates the size of a compiled pattern. It counts a repeated part as often as the
// compiler repeats it.
func expandedSize(re *syntax.Regexp) int {
	n := 1 + len(re.Rune)
	for _, sub := range re.Sub {
		n += expandedSize(sub)
	}
	if re.Op == syntax.OpRepeat {
		n *= max(re.Min+1, re.Max, 1)
	}
	return n
}

// Compile compiles a pattern. It returns ErrTooLarge if EstimateSize exceeds sizeMax.
func Compile(text string, sizeMax int) (*Pattern, error) {
	size, err := EstimateSize(text)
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
