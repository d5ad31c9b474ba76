// Package quantity parses and prints numbers, sizes and durations as people write them, such as 64MiB and 7d.
// Options, settings and the lifetimes of pastes all use it, so they accept the same input.
package quantity

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
)

const day = 24 * time.Hour

// Lengths of a month and a year in days, where there is no date to count from. Storage prices use the same month.
const (
	monthDays = 30
	yearDays  = 365
)

// ParseInt reads a whole number in decimal notation. A leading zero does not make it octal.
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

// sizeForm matches a number with a unit. The library that converts it would drop commas, and read 1,5GB as 15GB.
var sizeForm = regexp.MustCompile(`^(\d*\.?\d+) *([A-Za-z]+)$`)

// ParseSize reads a number of bytes: 64MiB is 64 * 2^20, and 64MB is 64 * 10^6. A plain number, which
// may be negative, counts bytes.
func ParseSize(text string) (int64, error) {
	text = strings.TrimSpace(text)
	if n, err := ParseInt(text); err == nil {
		return n, nil
	}
	if strings.Contains(text, ",") {
		return 0, fmt.Errorf("%q is ambiguous: write a size without commas, such as 1.5GB or 1500MB", text)
	}
	parts := sizeForm.FindStringSubmatch(text)
	n, err := humanize.ParseBytes(text)
	if parts == nil || err != nil || n > math.MaxInt64 {
		return 0, fmt.Errorf("%q is not a size such as 64MiB, 2GB or 1000000", text)
	}
	// Rounding would turn 1.000B into one byte, and 0.5B into 0, which often means "no limit".
	if number, unit := parts[1], parts[2]; n == 0 && strings.Trim(number, "0.") != "" || strings.Contains(number, ".") && strings.EqualFold(unit, "B") {
		return 0, fmt.Errorf("%q is not a whole number of bytes", text)
	}
	return int64(n), nil
}

// ParseDuration reads a duration: 90s, 1h30m, 7d, "2 weeks", 6mo or 1y. A month has 30 days and a year 365. 0 needs no
// unit. A duration in Go's form may be negative.
func ParseDuration(text string) (time.Duration, error) {
	text = strings.TrimSpace(text)
	if d, err := time.ParseDuration(text); err == nil {
		return d, nil
	}
	span, err := ParseSpan(text)
	if err != nil || span.fixedSeconds() > math.MaxInt64/int64(time.Second) {
		return 0, spanError(text, "a time such as 90s, 12h or 7d", err)
	}
	return time.Duration(span.fixedSeconds()) * time.Second, nil
}

// ParseDays reads a number of whole days: 30, 30d, "4 weeks", 6mo or 1y. A month has 30 days and a year 365. It
// refuses what [CheckRetention] refuses.
func ParseDays(text string) (int, error) {
	text = strings.TrimSpace(text)
	if n, err := strconv.Atoi(text); err == nil {
		return n, nil
	}
	span, err := ParseSpan(text)
	if ambiguous := CheckRetention(text); err == nil && ambiguous != nil {
		return 0, ambiguous
	}
	if err != nil || span.Seconds%daySeconds != 0 {
		return 0, spanError(text, "a number of days such as 30, 90d or 6mo", err)
	}
	return int(span.fixedSeconds() / daySeconds), nil
}

// spanError explains why text is not what `want` describes. The cause may be nil.
func spanError(text, want string, cause error) error {
	if errors.Is(cause, ErrAmbiguousUnit) {
		return fmt.Errorf("%q: %w", text, cause)
	}
	return fmt.Errorf("%q is not %s", text, want)
}

// FormatSize formats a number of bytes in the largest binary unit that divides it evenly. [ParseSize] parses the
// result.
func FormatSize(n int64) string {
	const step = 1 << 10
	unit := 0
	for ; n != 0 && n%step == 0 && unit < 6; unit++ {
		n /= step
	}
	return strconv.FormatInt(n, 10) + []string{"", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"}[unit]
}

// FormatShortSize is like [FormatSize], but uses a decimal unit if that needs fewer digits: 10GB, not 9765625KiB.
func FormatShortSize(n int64) string {
	const step = 1000
	binary, unit := FormatSize(n), 0
	for ; n != 0 && n%step == 0; unit++ {
		n /= step
	}
	digits := strconv.FormatInt(n, 10)
	if len(digits) >= len(strings.TrimRight(binary, "KMGTPEiB")) {
		return binary
	}
	return digits + []string{"", "kB", "MB", "GB", "TB", "PB", "EB"}[unit]
}

// FormatDuration formats a duration without trailing zero units: 1h, not 1h0m0s. [ParseDuration] parses the result.
func FormatDuration(d time.Duration) string {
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
