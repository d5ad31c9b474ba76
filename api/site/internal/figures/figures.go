// Package figures formats sizes and counts for pages and charts.
package figures

import (
	"strconv"
	"strings"
)

// Size formats a number of bytes for display, such as "1.5 MiB".
func Size(n int64) string {
	if n < 1<<10 {
		return Plural(n, "byte", "bytes")
	}
	value, unit := float64(n), ""
	for _, u := range []string{"KiB", "MiB", "GiB", "TiB", "PiB"} {
		if value < 1<<10 {
			break
		}
		value, unit = value/(1<<10), u
	}
	return strings.TrimSuffix(strconv.FormatFloat(value, 'f', 1, 64), ".0") + "\u00a0" + unit
}

// Count formats a number with non-breaking spaces as thousands separators.
func Count(n int64) string {
	digits := strconv.FormatInt(n, 10)
	head := len(digits) % 3
	if n < 0 || len(digits) <= 4 {
		return digits
	}
	groups := []string{}
	if head > 0 {
		groups = append(groups, digits[:head])
	}
	for at := head; at < len(digits); at += 3 {
		groups = append(groups, digits[at:at+3])
	}
	return strings.Join(groups, "\u202f")
}

// Plural returns a count with its noun.
func Plural(n int64, one, many string) string {
	if n == 1 {
		return "1\u00a0" + one
	}
	return Count(n) + "\u00a0" + many
}
