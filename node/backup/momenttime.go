package backup

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"ringbin/storage/quantity"
)

// The forms of a time, in upper case and with single spaces.
var (
	// dateAndClock has the date, the time of day, AM or PM, the zone, and the year where date(1) puts it.
	dateAndClock = regexp.MustCompile(`^(.+?)(?: AT |T| )(\d\d?:\d\d(?::\d\d(?:[.,]\d+)?)?)(?: ?([AP]M)\b)?(.*?)( 2\d{3})?$`)
	// dateAndZone has no negative offset, because 2026-12-30-11:00 looks like a time of day.
	dateAndZone = regexp.MustCompile(`^(.+\d) ?(Z|UTC|GMT|\+\d\d:?\d\d)$`)
	compactTime = regexp.MustCompile(`^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)`)
	// zoneOffset allows the zone's name after the offset, as Go and JavaScript print it.
	zoneOffset = regexp.MustCompile(`^(?:UTC|GMT)? ?([+-]) ?(\d\d?)(?::?([0-5]\d))?(?: [A-Z]{3,5}| [+-]\d+| \(.*\))?$`)
	weekday    = regexp.MustCompile(`^(MON|TUE|WED|THU|FRI|SAT|SUN)(?:[A-Z]*DAY)? `)
	article    = regexp.MustCompile(`(?i)^(an?|one) `)
	agoSuffix  = regexp.MustCompile(`(?i) ago$`)
)

// dateLayouts leave no doubt about which number is the month.
var dateLayouts = []string{time.DateOnly, "2006/01/02", "2 Jan 2006", "2 January 2006", "Jan 2 2006", "January 2 2006"}

// zoneHours has common abbreviations that stand for one offset in the time zone database, unlike CST, CDT, PST and IST.
var zoneHours = map[string]int{
	"Z": 0, "UTC": 0, "GMT": 0, "WET": 0, "WEST": 1, "BST": 1, "CET": 1, "CEST": 2, "EET": 2, "EEST": 3, "MSK": 3, "SAST": 2,
	"HKT": 8, "AWST": 8, "JST": 9, "KST": 9, "AEST": 10, "AEDT": 11, "NZST": 12, "NZDT": 13,
	"EDT": -4, "EST": -5, "MDT": -6, "MST": -7, "PDT": -7, "AKDT": -8, "AKST": -9, "HST": -10,
}

var errNotATime = errors.New("not a time")

// parseTime reads a time as ringbin or date(1) prints it, or one that is relative to now. The location of now is this
// machine's zone. Errors other than errNotATime continue a sentence that begins with the text.
func parseTime(text string, now time.Time) (moment, error) {
	text = strings.Join(strings.Fields(text), " ") // pages have non-breaking spaces
	text = strings.Trim(strings.TrimPrefix(text, "time="), `"`)

	if at, ok := parseUnixTime(text, now); ok {
		return unixMoment(at, text), nil
	}
	if age, ok := parseAge(text); ok {
		return moment{time: now.Add(-age), hasFraction: true}, nil
	}
	return splitTime(strings.ToUpper(text)).resolve(now)
}

// parseUnixTime reads seconds or milliseconds. It accepts only the recent past, so that 2026123014 is not misread.
func parseUnixTime(text string, now time.Time) (time.Time, bool) {
	const firstYear = 2020
	for _, unit := range []string{"s", "ms"} {
		number := strings.TrimPrefix(text, "@")
		elapsed, err := time.ParseDuration(number + unit)
		at := time.Unix(0, 0).Add(elapsed)
		if err == nil && at.Year() >= firstYear && at.Before(now.AddDate(0, 0, 1)) {
			return at, true
		}
	}
	return time.Time{}, false
}

// unixMoment returns the moment of a time that [parseUnixTime] has read from the text.
func unixMoment(at time.Time, text string) moment {
	isWholeSeconds := strings.Trim(text, "@ ") == strconv.FormatInt(at.Unix(), 10)
	return moment{time: at, hasFraction: !isWholeSeconds}
}

// parseAge reads "20 minutes ago", "an hour ago", "-20min" or "20min".
func parseAge(text string) (time.Duration, bool) {
	switch strings.ToLower(text) {
	case "now", "just now":
		return 0, true
	case "yesterday":
		return 24 * time.Hour, true
	}

	length := agoSuffix.ReplaceAllString(text, "")
	if length == text {
		length = strings.TrimPrefix(text, "-")
	}
	age, err := quantity.ParseDuration(article.ReplaceAllString(length, "1 "))
	isFuture := age < 0 || strings.HasPrefix(length, "+")
	return age, err == nil && !isFuture
}

// timeParts are the parts of an absolute time. All but the date may be empty.
type timeParts struct {
	weekday, date, clock, zone string
}

func splitTime(text string) (p timeParts) {
	text = strings.NewReplacer(", ", " ", "SEPT ", "SEP ").Replace(text)
	text = compactTime.ReplaceAllString(text, "$1-$2-$3 $4:$5:$6")
	if found := weekday.FindStringSubmatch(text); found != nil {
		p.weekday = found[1]
		text = strings.TrimPrefix(text, found[0])
	}

	p.date = text
	if found := dateAndClock.FindStringSubmatch(text); found != nil {
		p.date, p.clock, p.zone = found[1]+found[5], found[2]+found[3], strings.TrimSpace(found[4])
	} else if found := dateAndZone.FindStringSubmatch(text); found != nil {
		p.date, p.zone = found[1], found[2]
	}
	return p
}

func (p timeParts) resolve(now time.Time) (moment, error) {
	local, err := p.in(now)
	if err != nil {
		return moment{}, err
	}

	zone, known := parseZone(p.zone, local)
	if !known {
		return moment{}, p.zoneError(local)
	}
	at, err := p.in(now.In(zone))
	return moment{time: at, wholeMinute: strings.Count(p.clock, ":") == 1, hasFraction: strings.ContainsAny(p.clock, ".,")}, err
}

// in returns the time in the location of now.
func (p timeParts) in(now time.Time) (time.Time, error) {
	day, isDate := parseWithLayouts(p.date, dateLayouts...)
	switch p.date {
	case "TODAY":
		day, isDate = now, true
	case "YESTERDAY":
		day, isDate = now.AddDate(0, 0, -1), true
	}
	clock, isClock := parseWithLayouts(p.clock, "", "15:04", time.TimeOnly, time.Kitchen, "3:04:05PM")
	if !isDate || !isClock || day.Unix() < 0 {
		return time.Time{}, errNotATime
	}

	if p.weekday != "" && !strings.EqualFold(p.weekday, day.Format("Mon")) {
		return time.Time{}, fmt.Errorf("contradicts itself, because %s is a %s: correct the date or the weekday", day.Format(time.DateOnly), day.Weekday())
	}
	return time.Date(day.Year(), day.Month(), day.Day(), clock.Hour(), clock.Minute(), clock.Second(), clock.Nanosecond(), now.Location()), nil
}

func parseWithLayouts(text string, layouts ...string) (time.Time, bool) {
	for _, layout := range layouts {
		if t, err := time.Parse(layout, text); err == nil {
			return t, true
		}
	}
	return time.Time{}, false
}

// parseZone reads an offset or an abbreviation. Package time would take an unknown abbreviation for UTC.
func parseZone(text string, local time.Time) (*time.Location, bool) {
	const hour, eastMax, westMax = 3600, 14, 12
	if found := zoneOffset.FindStringSubmatch(text); found != nil {
		hours, _ := strconv.Atoi(found[2])
		minutes, _ := strconv.Atoi(found[3]) // 0 if absent
		offset := hours*hour + minutes*60
		if found[1] == "-" {
			return time.FixedZone("", -offset), hours <= westMax
		}
		return time.FixedZone("", offset), hours <= eastMax
	}

	// When summer time ends, a time of day occurs under both of this machine's abbreviations.
	for _, shift := range []time.Duration{0, -time.Hour, time.Hour} {
		if name, offset := local.Add(shift).Zone(); text != "" && strings.EqualFold(name, text) {
			return time.FixedZone(name, offset), true
		}
	}
	hours, known := zoneHours[text]
	return time.FixedZone(text, hours*hour), known
}

// zoneError refuses to guess, because the browser or client that showed the time may be in another zone than this machine.
func (p timeParts) zoneError(local time.Time) error {
	withoutZone := local.Format("2006-01-02T15:04:05.999")
	if p.zone != "" {
		return fmt.Errorf("has the unknown or ambiguous time zone %q: give its offset, in the form %s+HH:MM", p.zone, withoutZone)
	}

	advice := "For this machine's, use " + local.Format(time.RFC3339Nano)
	if _, offset := local.Zone(); offset != 0 {
		advice = fmt.Sprintf("For UTC, which ringbin's commands and APIs print, use %sZ. %s", withoutZone, advice)
	}
	return errors.New("has no time zone. " + advice)
}

// ParseTime reads a time in the forms that the option --at accepts. `precision` is the length of the period that the
// text stands for: a minute for 14:03, and a second for 14:03:05.
func ParseTime(text string) (at time.Time, precision time.Duration, err error) {
	m, err := parseTime(text, time.Now())
	switch {
	case errors.Is(err, errNotATime):
		return at, 0, errors.New(`is not a time such as 20m, "today 14:03 UTC" or 2030-01-31T14:03:00Z`)
	case m.wholeMinute:
		return m.time, time.Minute, err
	case m.time.Nanosecond() == 0:
		return m.time, time.Second, err
	}
	return m.time, time.Millisecond, err
}
