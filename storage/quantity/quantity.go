// Package quantity parses and prints numbers, sizes and durations as people write them, such as 64MiB and 7d.
// Options, settings and the lifetimes of pastes all use it, so they accept the same input.
package quantity

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
)

const day = 24 * time.Hour

// monthDays is the length of a month in days, as used for storage prices.
const monthDays = 30

// ParseInt reads a whole number in decimal notation.
func ParseInt(text string) (int64, error) {
	n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	if err != nil {
		return 0, fmt.Errorf("%q is not a whole number", text)
	}
	return n, nil
}

// ParseBool reads true or false, in the forms of [strconv.ParseBool].
func ParseBool(text string) (bool, error) {
	on, err := strconv.ParseBool(strings.TrimSpace(text))
	if err != nil {
		return false, fmt.Errorf("%q is neither true nor false", text)
	}
	return on, nil
}

// ParseSize reads a number of bytes: 64MiB is 64 * 2^20, and 64MB is 64 * 10^6. A plain number, which
// may be negative, counts bytes.
func ParseSize(text string) (int64, error) {
	text = strings.TrimSpace(text)
	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		return n, nil
	}
	n, err := humanize.ParseBytes(text)
	if err != nil || n > math.MaxInt64 {
		return 0, fmt.Errorf("%q is not a size such as 64MiB, 2GB or 1000000", text)
	}
	return int64(n), nil
}

// ParseTime reads a duration: 90s, 1h30m, 7d or "2 weeks". 0 needs no unit. A duration in Go's form may
// be negative.
func ParseTime(text string) (time.Duration, error) {
	text = strings.TrimSpace(text)
	if d, err := time.ParseDuration(text); err == nil {
		return d, nil
	}
	e, err := ParseSpan(text)
	if err != nil || e.Months != 0 || e.Seconds > math.MaxInt64/int64(time.Second) {
		return 0, fmt.Errorf("%q is not a time such as 90s, 12h or 7d", text)
	}
	return time.Duration(e.Seconds) * time.Second, nil
}

// ParseDays reads a number of whole days: 30, 30d, "4 weeks" or "6 months". A month has 30 days.
func ParseDays(text string) (int, error) {
	text = strings.TrimSpace(text)
	if n, err := strconv.Atoi(text); err == nil {
		return n, nil
	}
	e, err := ParseSpan(text)
	perDay := int64(day / time.Second)
	if err != nil || e.Seconds%perDay != 0 {
		return 0, fmt.Errorf("%q is not a number of days such as 30, 90d or 6mo", text)
	}
	return int(e.Months*monthDays + e.Seconds/perDay), nil
}

// SizeText formats a number of bytes in the largest binary unit that divides it evenly. [ParseSize] parses the result.
func SizeText(n int64) string {
	const step = 1 << 10
	unit := 0
	for ; n != 0 && n%step == 0 && unit < 6; unit++ {
		n /= step
	}
	return strconv.FormatInt(n, 10) + []string{"", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"}[unit]
}

// TimeText formats a duration without trailing zero units: 1h, not 1h0m0s. [ParseTime] parses the result.
func TimeText(d time.Duration) string {
	switch {
	case d == 0:
		return "0"
	case d > 0 && d%day == 0:
		return strconv.FormatInt(int64(d/day), 10) + "d"
	}
	text := d.String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}
