package site

import (
	"fmt"
	"html/template"
	"strings"
	"time"

	"ringbin/api/site/internal/figures"
	"ringbin/storage/quantity"
)

// templateFuncs returns the functions that all templates can call. Most of them format sizes, dates, money or counts.
func templateFuncs() template.FuncMap {
	return template.FuncMap{
		"pieces":     splitText[string],
		"htmlPieces": splitText[template.HTML],
		"asset":      assetPath,
		"scripts":    scriptFiles,
		"integrity":  func(name string) string { return assets()[name].integrity },
		"size":       FormatSize,
		"count":      FormatCount,
		"plural":     Pluralize,
		"money":      FormatMoney,
		"iso":        func(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339) },
		"date": func(ms int64) template.HTML { // in an attribute, only the text stays
			return template.HTML(`<time datetime="` + time.UnixMilli(ms).UTC().Format(time.RFC3339) + `">` + FormatDate(ms) + `</time>`) //nolint:gosec // digits and letters only
		},
		"day":     func(ms int64) string { return time.UnixMilli(ms).UTC().Format("2 Jan 2006") },
		"since":   func(now, then int64) string { return formatApproximate(now-then, "just now", "%s ago") },
		"until":   func(now, then int64) string { return formatApproximate(roundToUnit(then-now), "any moment", "in %s") },
		"soon":    func(now, then int64) bool { return then != 0 && then-now < 7*24*time.Hour.Milliseconds() },
		"title":   errorTitle,
		"qr":      qrCode,
		"mark":    func() template.HTML { return Mark },
		"current": isCurrentTab,

		"shown":      ShownText,
		"shownTick":  ShownTick,
		"shownTicks": ShownTicks,

		isolateName: isolate,
	}
}

// assetPath returns the path of an asset. It contains the version, so that browsers
// can cache the asset for ever.
func assetPath(name string) string { return assetPrefix + name + "?v=" + assets()[name].version }

// FormatDate returns a time in Unix milliseconds as text, in UTC.
func FormatDate(ms int64) string { return time.UnixMilli(ms).UTC().Format("2 Jan 2006, 15:04 UTC") }

// FormatSize formats a number of bytes for display, such as "1.5 MiB".
func FormatSize(n int64) string { return figures.Size(n) }

// FormatQuota returns a quota for an input field: exact, always with a unit, and "" for none.
func FormatQuota(bytes int64) string {
	if bytes == 0 {
		return ""
	}
	return strings.TrimSuffix(quantity.FormatShortSize(bytes), "B") + "B"
}

// FormatCount formats a number with non-breaking spaces as thousands separators.
func FormatCount(n int64) string { return figures.Count(n) }

// Pluralize returns a count with its noun.
func Pluralize(n int64, one, many string) string { return figures.Plural(n, one, many) }

// FormatMoney returns an amount in cents as dollars.
func FormatMoney(cents int64) string {
	sign := ""
	if cents < 0 {
		sign, cents = "−", -cents
	}
	return fmt.Sprintf("%s$%s.%02d", sign, FormatCount(cents/100), cents%100)
}

// FormatDuration formats a duration, given in milliseconds, as approximate text such as "3 days".
func FormatDuration(ms int64) string {
	return formatApproximate(ms, Pluralize(max(1, ms/1000), "second", "seconds"), "%s")
}

// formatApproximate formats a duration as approximate text such as "3 days", and inserts it into the format string
// `form`. For less than a minute it returns the argument `now`, a text such as "just now".
func formatApproximate(ms int64, now, form string) string {
	length := time.Duration(ms) * time.Millisecond
	const day = 24 * time.Hour
	units := []struct {
		from, unit time.Duration
		one, many  string
	}{
		{2 * 365 * day, 365 * day, "year", "years"},
		{2 * day, day, "day", "days"},
		{2 * time.Hour, time.Hour, "hour", "hours"},
		{time.Minute, time.Minute, "minute", "minutes"},
	}
	for _, u := range units {
		if length >= u.from {
			return fmt.Sprintf(form, Pluralize(int64(length/u.unit), u.one, u.many))
		}
	}
	return now
}

// roundToUnit rounds a remaining time to the days or hours in which it is shown, so that what was just kept for 90 days
// does not expire "in 89 days".
func roundToUnit(ms int64) int64 {
	const day = 24 * time.Hour
	switch length := time.Duration(ms) * time.Millisecond; {
	case length >= 2*day:
		return length.Round(day).Milliseconds()
	case length >= 2*time.Hour:
		return length.Round(time.Hour).Milliseconds()
	case length >= time.Minute:
		return length.Round(time.Minute).Milliseconds()
	}
	return ms
}

// isCurrentTab reports whether a navigation link points to the current page, `route`, or to the section that contains
// it.
func isCurrentTab(route, link string) bool {
	if link == "/dashboard" || link == "/admin" || link == "/" {
		return route == link
	}
	return route == link || strings.HasPrefix(route, link+"/")
}
