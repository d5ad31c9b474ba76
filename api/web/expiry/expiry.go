// Package expiry reads the lifetimes that clients ask for, as durations in words
// ("7 days 2 hours") or as points in time. It knows their grammar only: package
// node decides which lifetimes are allowed.
package expiry

import (
	"errors"
	"strconv"
	"strings"
	"time"

	"ringbin/api/web/fields"
	"ringbin/node/service/pastes"
	"ringbin/storage"
)

// Limits of a duration. An expiry after the year 9999 is invalid.
const (
	yearMax    = 9999
	monthsMax  = 12 * yearMax
	secondsMax = yearMax * 366 * 24 * 60 * 60

	wholeDigitsMax    = 9
	fractionDigitsMax = 3
)

// Durations below a second are counted in picoseconds. The smallest unit is the nanosecond and numbers have at
// most three decimals, so no precision is lost.
const (
	picosOfSecond = 1_000_000_000_000
	picosOfNano   = 1_000
)

// unit is the length of one unit of a duration. Only one of its fields is set: a number of calendar
// months, of seconds, or of picoseconds.
type unit struct {
	months, seconds, picos int64
}

var units = unitsOf(map[unit]string{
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
	{months: 12}:                     "y yr yrs year years",
})

func unitsOf(words map[unit]string) map[string]unit {
	byWord := map[string]unit{}
	for u, list := range words {
		for word := range strings.FieldsSeq(list) {
			byWord[word] = u
		}
	}
	return byWord
}

var errExpiry = errors.New("not a duration")

// Invalid returns the error that a client gets for an expiry that can't be read.
// err is the cause, for operators.
func Invalid(err error) error {
	return &storage.Error{Op: "paste69", Kind: storage.KindInvalid, Code: "expiry_invalid", Text: "Invalid expiration format", Err: err}
}

// ParseDuration reads a duration, such as "1h30m", or "never". It uses now only to check that the duration
// ends before the year 10000. Package node decides when the duration starts.
func ParseDuration(text string, now time.Time) (pastes.Expiry, error) {
	p := durationParser{rest: lower(text)}
	e, err := p.parse()
	if err == nil && !e.Never {
		_, err = e.End(now.UnixMilli())
	}
	if err != nil {
		return pastes.Expiry{}, Invalid(err)
	}
	return e, nil
}

// durationParser reads this grammar, in lower case:
//
//	expires_in = ws ( "never" / terms ) ws
//	terms      = term *( sep term )
//	sep        = ws [ "," ws ] [ "and" ws ]
//	term       = number ws unit
//	number     = 1*9 DIGIT [ "." 1*3 DIGIT ]
type durationParser struct {
	rest                   string
	months, seconds, picos int64
}

func (p *durationParser) parse() (pastes.Expiry, error) {
	p.skipSpace()
	if strings.TrimRight(p.rest, spaces) == "never" {
		return pastes.Expiry{Never: true}, nil
	}
	for {
		if err := p.readTerm(); err != nil {
			return pastes.Expiry{}, err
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
	if p.months == 0 && p.seconds == 0 {
		return pastes.Expiry{}, errExpiry
	}
	return pastes.Expiry{Months: p.months, Seconds: p.seconds}, nil
}

const spaces = " \t\r\n\v\f"

func (p *durationParser) skipSpace() { p.rest = strings.TrimLeft(p.rest, spaces) }

// skipSeparator skips the comma and the "and" between two terms. White space before
// them is skipped already.
func (p *durationParser) skipSeparator() {
	for _, word := range []string{",", "and"} {
		if after, found := strings.CutPrefix(p.rest, word); found {
			p.rest = after
			p.skipSpace()
		}
	}
}

// readTerm reads a number with its unit and adds it to the duration.
func (p *durationParser) readTerm() error {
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
	u, known := units[p.readWord()]
	if !known || fraction && u.months > 0 {
		return errExpiry
	}
	return p.add(u, whole, thousandths)
}

// add adds a number of units to the duration. It can't overflow: a number has at most nine
// digits, and the totals are checked after each term.
func (p *durationParser) add(u unit, whole, thousandths int64) error {
	p.months += whole * u.months
	p.seconds += whole * u.seconds
	p.picos += whole*u.picos + thousandths*(u.picos/1000+u.seconds*(picosOfSecond/1000))
	p.seconds += p.picos / picosOfSecond
	p.picos %= picosOfSecond
	if p.months > monthsMax || p.seconds > secondsMax {
		return errExpiry
	}
	return nil
}

// readDigits reads a decimal number that has at least one digit, and no more digits than `maximum`.
func (p *durationParser) readDigits(maximum int) (int64, error) {
	n, i := int64(0), 0
	for ; i < len(p.rest) && p.rest[i] >= '0' && p.rest[i] <= '9'; i++ {
		if i == maximum {
			return 0, errExpiry
		}
		n = n*10 + int64(p.rest[i]-'0')
	}
	if i == 0 {
		return 0, errExpiry
	}
	p.rest = p.rest[i:]
	return n, nil
}

// readWord consumes and returns the next run of letters. So in "1hand30m" it reads "hand", not the unit "h" and then "and".
func (p *durationParser) readWord() string {
	i := 0
	for i < len(p.rest) && p.rest[i] >= 'a' && p.rest[i] <= 'z' {
		i++
	}
	word := p.rest[:i]
	p.rest = p.rest[i:]
	return word
}

// lower converts only ASCII letters to lower case. strings.ToLower would also map the Unicode Kelvin sign to
// "k", for example, which would then be accepted in the name of a unit.
func lower(s string) string {
	return strings.Map(func(r rune) rune {
		if r >= 'A' && r <= 'Z' {
			return r + 'a' - 'A'
		}
		return r
	}, s)
}

// ParseHours parses a lifetime as scripts for 0x0.st send it. A number below 10^12 is a count of hours. Any larger
// number is the expiry time in Unix milliseconds. Other text is parsed by [ParseDuration].
func ParseHours(text string, now time.Time) (pastes.Expiry, error) {
	const millisMin = 1_000_000_000_000
	n, err := strconv.ParseUint(text, 10, 63)
	switch {
	case err != nil:
		return ParseDuration(text, now)
	case n < millisMin:
		return ParseDuration(text+"h", now)
	}
	return until(time.UnixMilli(int64(n)).Add(time.Second-time.Millisecond).UTC(), now)
}

// ParseTime reads a point in time after now, in the forms of [fields.ParseTime].
func ParseTime(text string, now time.Time) (pastes.Expiry, error) {
	at, err := fields.ParseTime(text)
	if err != nil {
		return pastes.Expiry{}, Invalid(err)
	}
	return until(at, now)
}

// until returns an Expiry that ends at the given time, truncated to a second. That time must be in the future.
func until(at, now time.Time) (pastes.Expiry, error) {
	if at.Year() > yearMax {
		return pastes.Expiry{}, Invalid(errors.New("beyond the year 9999"))
	}
	if !at.After(now) {
		return pastes.Expiry{}, &storage.Error{
			Op: "paste69", Kind: storage.KindInvalid, Code: "expiry_not_future", Text: "Expiration time must be in the future",
		}
	}
	return pastes.Expiry{At: at.Unix()}, nil
}
