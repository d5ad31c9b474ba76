package replica

import (
	"fmt"
	"strings"
	"time"
)

// Hours is a daily period in local time, such as 01:00-06:00. It may span midnight. The zero value is the whole day.
type Hours struct{ From, To time.Duration }

const day = 24 * time.Hour

// ParseHours parses a period such as "22:00-06:00". The empty string is the whole day.
func ParseHours(s string) (Hours, error) {
	if s == "" {
		return Hours{}, nil
	}
	first, last, _ := strings.Cut(s, "-")
	from, fromOK := parseTimeOfDay(first)
	to, toOK := parseTimeOfDay(last)
	if !fromOK || !toOK || from == to {
		return Hours{}, fmt.Errorf("%q is not a daily period: use two different times, such as 01:00-06:00", s)
	}
	return Hours{From: from % day, To: to % day}, nil
}

func parseTimeOfDay(s string) (time.Duration, bool) {
	if s = strings.TrimSpace(s); s == "24:00" {
		return day, true
	}
	t, err := time.Parse("15:04", s)
	return timeOfDay(t), err == nil
}

func timeOfDay(t time.Time) time.Duration {
	hour, minute, second := t.Clock()
	return time.Duration(hour)*time.Hour + time.Duration(minute)*time.Minute + time.Duration(second)*time.Second
}

// String returns the period as ParseHours accepts it.
func (h Hours) String() string {
	if h.From == h.To {
		return ""
	}
	var midnight time.Time
	return midnight.Add(h.From).Format("15:04") + "-" + midnight.Add(h.To).Format("15:04")
}

// timeUntilStart returns the time from t until the period next begins, or 0 if t is within it.
func (h Hours) timeUntilStart(t time.Time) time.Duration {
	elapsed := (timeOfDay(t) - h.From + day) % day
	if h.From == h.To || elapsed < (h.To-h.From+day)%day {
		return 0
	}
	return day - elapsed
}
