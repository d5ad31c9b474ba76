package quantity

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"
)

// A retention is a period whose end destroys data. Its unit m is refused, because restic and PasteWizard read it as
// months, and a guess of minutes would destroy the data early.

// ErrBareM is the error for a retention with an m that could mean months.
var ErrBareM = errors.New("the unit m is ambiguous: write mo for months, or min for minutes")

var retentionTerm = regexp.MustCompile(`([\d.]+)\s*([a-z]+)`)

// CheckRetention returns [ErrBareM] for a period such as 6m, 1y6m or 2m14d. After hours or before seconds, as in 1h30m
// and 5m0s, an m clearly means minutes. Other faults are left to the parser.
func CheckRetention(text string) error {
	terms := retentionTerm.FindAllStringSubmatch(strings.ToLower(text), -1)
	for i, term := range terms {
		digits, word := term[1], term[2]
		isZero := strings.Trim(digits, "0.") == ""
		afterHours := i > 0 && strings.HasPrefix(terms[i-1][2], "h")
		beforeSeconds := i+1 < len(terms) && strings.HasPrefix(terms[i+1][2], "s")
		if word == "m" && !isZero && !afterHours && !beforeSeconds {
			return fmt.Errorf("%q: %w", text, ErrBareM)
		}
	}
	return nil
}

// ParseRetention is like [ParseDuration], but refuses what [CheckRetention] refuses.
func ParseRetention(text string) (time.Duration, error) {
	period, err := ParseDuration(text)
	if err != nil {
		return 0, err
	}
	if err := CheckRetention(text); err != nil {
		return 0, err
	}
	return period, nil
}

// FormatRetention is like [FormatDuration], but [ParseRetention] parses the result.
func FormatRetention(d time.Duration) string {
	text := FormatDuration(d)
	if CheckRetention(text) != nil {
		return text + "in"
	}
	return text
}
