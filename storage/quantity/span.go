package quantity

import (
	"errors"
	"strings"
)

// Limits of a duration.
const (
	yearMax    = 9999
	monthsMax  = 12 * yearMax
	daySeconds = 24 * 60 * 60
	secondsMax = yearMax * 366 * daySeconds

	wholeDigitsMax    = 9
	fractionDigitsMax = 3
)

// Durations below a second are counted in picoseconds. The smallest unit is the nanosecond and numbers have at
// most three decimals, so no precision is lost.
const (
	picosOfSecond = 1_000_000_000_000
	picosOfNano   = 1_000
)

// unit is the length of one unit of a duration. Only one of its fields is set: a number of years,
// of months, of seconds, or of picoseconds.
type unit struct {
	years, months, seconds, picos int64
}

var units = unitsByWord(map[unit]string{
	{picos: picosOfNano}:             "ns nano nanos nanosecond nanoseconds",
	{picos: picosOfNano * 1_000}:     "us micro micros microsecond microseconds",
	{picos: picosOfNano * 1_000_000}: "ms milli millis millisecond milliseconds",
	{seconds: 1}:                     "s sec secs second seconds",
	{seconds: 60}:                    "m min mins minute minutes",
	{seconds: 60 * 60}:               "h hr hrs hour hours",
	{seconds: 24 * 60 * 60}:          "d day days",
	{seconds: 7 * 24 * 60 * 60}:      "w wk wks week weeks",
	{seconds: 14 * 24 * 60 * 60}:     "fortnight fortnights",
	{months: 1}:                      "mo mon month months",
	{years: 1}:                       "y yr yrs year years",
})

func unitsByWord(words map[unit]string) map[string]unit {
	byWord := map[string]unit{}
	for u, list := range words {
		for word := range strings.FieldsSeq(list) {
			byWord[word] = u
		}
	}
	return byWord
}

var errSpan = errors.New("not a duration")

// ErrAmbiguousUnit is the error for a capital M, which other programs read as months or as minutes. A guess
// of minutes would delete data early.
var ErrAmbiguousUnit = errors.New("the unit M is ambiguous: write mo for months, or min for minutes")

// Span is a positive duration that may contain calendar years and months.
type Span struct {
	Years, Months, Seconds int64
}

// fixedSeconds returns the length of s for uses that have no date to count from.
func (s Span) fixedSeconds() int64 {
	return (s.Years*yearDays+s.Months*monthDays)*daySeconds + s.Seconds
}

// ParseSpan reads a duration such as "1h30m" or "7 days and 2 hours". It rounds up to whole seconds.
func ParseSpan(text string) (Span, error) {
	p := spanParser{rest: text}
	return p.parse()
}

// spanParser reads this grammar, with letters in any case:
//
//	span       = ws terms ws
//	terms      = term *( sep term )
//	sep        = ws [ "," ws ] [ "and" ws ]
//	term       = number ws unit
//	number     = 1*9 DIGIT [ "." 1*3 DIGIT ]
type spanParser struct {
	rest                          string
	years, months, seconds, picos int64
	last                          unit // of the previous term
}

func (p *spanParser) parse() (Span, error) {
	p.skipSpace()
	for {
		if err := p.readTerm(); err != nil {
			return Span{}, err
		}
		p.skipSpace()
		if p.rest == "" {
			break
		}
		p.skipSeparator()
	}
	if p.picos > 0 {
		p.seconds++ // rounded up
	}
	span := Span{Years: p.years, Months: p.months, Seconds: p.seconds}
	if span == (Span{}) {
		return span, errSpan
	}
	return span, nil
}

const spaces = " \t\r\n\v\f"

func (p *spanParser) skipSpace() { p.rest = strings.TrimLeft(p.rest, spaces) }

// skipSeparator skips the comma and the "and" between two terms. White space before
// them is skipped already.
func (p *spanParser) skipSeparator() {
	for _, word := range []string{",", "and"} {
		if len(p.rest) >= len(word) && strings.EqualFold(p.rest[:len(word)], word) {
			p.rest = p.rest[len(word):]
			p.skipSpace()
		}
	}
}

// readTerm reads a number with its unit and adds it to the duration.
func (p *spanParser) readTerm() error {
	whole, err := p.readDigits(wholeDigitsMax)
	if err != nil {
		return err
	}
	thousandths, fraction := int64(0), strings.HasPrefix(p.rest, ".")
	if fraction {
		p.rest = p.rest[1:]
		before := len(p.rest)
		if thousandths, err = p.readDigits(fractionDigitsMax); err != nil {
			return err
		}
		for n := before - len(p.rest); n < fractionDigitsMax; n++ {
			thousandths *= 10
		}
	}
	p.skipSpace()
	word := p.readWord()
	if word == "M" && p.last != units["h"] { // 1H30M is clear
		return ErrAmbiguousUnit
	}
	u, known := units[strings.ToLower(word)]
	if !known || fraction && u.years+u.months > 0 {
		return errSpan
	}
	p.last = u
	return p.add(u, whole, thousandths)
}

// add adds a number of units to the duration. It can't overflow: a number has at most nine
// digits, and the totals are checked after each term.
func (p *spanParser) add(u unit, whole, thousandths int64) error {
	p.years += whole * u.years
	p.months += whole * u.months
	p.seconds += whole * u.seconds
	p.picos += whole*u.picos + thousandths*(u.picos/1000+u.seconds*(picosOfSecond/1000))
	p.seconds += p.picos / picosOfSecond
	p.picos %= picosOfSecond
	if 12*p.years+p.months > monthsMax || p.seconds > secondsMax {
		return errSpan
	}
	return nil
}

// readDigits reads a decimal number that has at least one digit, and no more digits than `maximum`.
func (p *spanParser) readDigits(maximum int) (int64, error) {
	n, i := int64(0), 0
	for ; i < len(p.rest) && p.rest[i] >= '0' && p.rest[i] <= '9'; i++ {
		if i == maximum {
			return 0, errSpan
		}
		n = n*10 + int64(p.rest[i]-'0')
	}
	if i == 0 {
		return 0, errSpan
	}
	p.rest = p.rest[i:]
	return n, nil
}

// readWord consumes and returns the next run of ASCII letters. So in "1hand30m" it reads "hand", not the unit "h" and then "and".
func (p *spanParser) readWord() string {
	i := 0
	for i < len(p.rest) && (p.rest[i] >= 'a' && p.rest[i] <= 'z' || p.rest[i] >= 'A' && p.rest[i] <= 'Z') {
		i++
	}
	word := p.rest[:i]
	p.rest = p.rest[i:]
	return word
}
