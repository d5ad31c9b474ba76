package fields

import (
	"cmp"
	"errors"
	"regexp"
	"strings"
	"time"
)

// moment matches the formats that [ParseTime] accepts. It captures the fraction of a second separately, because the
// fraction may have more digits than a time.Time can hold.
var moment = regexp.MustCompile(
	`^([0-9]{4}-[0-9]{2}-[0-9]{2})(?:[T ]([0-9]{2}:[0-9]{2})(?:(:[0-9]{2})(?:\.([0-9]+))?)?(?:(Z)|([+ -])([0-9]{2}):?([0-9]{2}))?)?$`)

// ParseTime reads a point in time: a date, or a date and a time of day, with T or a blank between them.
// The seconds and the offset may be missing. A date stands for its first second, and a time without
// an offset is in UTC. Time also accepts a blank for the + of an offset, because decoding a URL
// query turns + into a blank. It rounds fractions up to a whole second, and returns the time in UTC.
func ParseTime(text string) (time.Time, error) {
	m := moment.FindStringSubmatch(strings.ToUpper(text)) // RFC 3339 allows lower case (5.6)
	if m == nil {
		return time.Time{}, errors.New("not a time like 2027-01-20T10:00:00Z")
	}
	clock, seconds, offset := m[2], m[3], "Z"
	clock = cmp.Or(clock, "00:00")
	seconds = cmp.Or(seconds, ":00")
	if m[6] != "" {
		offset = strings.Replace(m[6], " ", "+", 1) + m[7] + ":" + m[8]
	}
	at, err := time.Parse(time.RFC3339, m[1]+"T"+clock+seconds+offset)
	if strings.Trim(m[4], "0") != "" {
		at = at.Add(time.Second)
	}
	return at.UTC(), err
}
