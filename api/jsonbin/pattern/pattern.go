// Package pattern runs regular expressions from users at a limited cost. A pattern of a few bytes
// can need gigabytes of memory, and a slightly longer one hours of time.
package pattern

import (
	"errors"
	"io"
	"regexp"
	"regexp/syntax"
	"unicode/utf8"

	"ringbin/api/web/rawjson"
)

// stepsAtOnce is how many steps Match takes before it checks the time again.
const stepsAtOnce = 64 << 10

// ErrTooLarge is the error for a pattern that compiles to too many instructions.
var ErrTooLarge = errors.New("the regular expression is too large")

// Pattern is a compiled regular expression with the syntax of RE2.
type Pattern struct {
	*regexp.Regexp
	size int
}

// Size estimates how many instructions a pattern compiles to, without compiling it. The estimate
// itself takes up to 5 KiB of memory for each byte of the pattern.
func Size(text string) (int, error) {
	tree, err := syntax.Parse(text, syntax.Perl)
	if err != nil {
		return 0, err
	}
	return expandedSize(tree), nil
}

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

// Compile compiles a pattern. It returns ErrTooLarge if Size exceeds sizeMax.
func Compile(text string, sizeMax int) (*Pattern, error) {
	size, err := Size(text)
	if err != nil {
		return nil, err
	}
	if size > sizeMax {
		return nil, ErrTooLarge
	}
	re, err := regexp.Compile(text)
	if err != nil {
		return nil, err
	}
	return &Pattern{re, size}, nil
}

// Match reports whether a text matches. It charges the work to the meter, which counts in bytes: each character
// costs as many bytes as the pattern has instructions. It returns false as soon as the meter stops the evaluation.
func (p *Pattern) Match(text string, meter *rawjson.Meter) bool {
	if len(text) <= stepsAtOnce/p.size {
		return meter.Spend(len(text)*p.size) && p.MatchString(text)
	}
	return p.MatchReader(&reader{rest: text, cost: p.size, meter: meter}) && meter.Spend(0)
}

// reader is an io.RuneReader over a text. It returns io.EOF early if the meter stops the evaluation.
type reader struct {
	rest  string
	cost  int // of a character
	meter *rawjson.Meter
}

func (r *reader) ReadRune() (rune, int, error) {
	if r.rest == "" || !r.meter.Spend(r.cost) {
		return 0, 0, io.EOF
	}
	next, size := utf8.DecodeRuneInString(r.rest)
	r.rest = r.rest[size:]
	return next, size, nil
}
