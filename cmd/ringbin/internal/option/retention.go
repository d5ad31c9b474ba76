package option

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"ringbin/storage/quantity"
)

// plausibleMonthsMax is a century. A larger number, as in 1440m, can only count minutes.
const plausibleMonthsMax = 1200

var durationTerm = regexp.MustCompile(`([\d.]+)\s*([a-z]+)`)

// CheckRetention returns an error for a period with an m that could mean months, as it does in restic: 6m, 1y6m or
// 2m14d. After hours or before seconds, as in 1h30m and 5m0s, it clearly means minutes.
func CheckRetention(text string) error {
	terms := durationTerm.FindAllStringSubmatch(strings.ToLower(text), -1)
	for i, term := range terms {
		digits, unit := term[1], term[2]
		number, _ := strconv.ParseFloat(digits, 64) // 0 if it is invalid, which the parser reports

		couldBeMonths := unit == "m" && number > 0 && number <= plausibleMonthsMax
		afterHours := i > 0 && strings.HasPrefix(terms[i-1][2], "h")
		beforeSeconds := i+1 < len(terms) && strings.HasPrefix(terms[i+1][2], "s")
		if couldBeMonths && !afterHours && !beforeSeconds {
			return fmt.Errorf("the unit m in %q is ambiguous: write mo for months, or min for minutes", text)
		}
	}
	return nil
}

// RetentionVar adds a flag for a period after which data is erased. It reads what [DurationVar] reads, so the caller
// must consult [Ambiguity] before it erases anything.
func RetentionVar(f *pflag.FlagSet, p *time.Duration, name, usage string) {
	*p = 0
	f.Var(&retention{period: p}, name, usage)
}

// Ambiguity returns the error of [CheckRetention] for a flag that [RetentionVar] has added.
func Ambiguity(f *pflag.FlagSet, name string) error {
	if err := CheckRetention(f.Lookup(name).Value.String()); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

type retention struct {
	period *time.Duration
	typed  string
}

// String implements pflag.Value. The result is ambiguous only if the input was.
func (r *retention) String() string {
	short := quantity.FormatDuration(*r.period)
	if CheckRetention(r.typed) != nil || CheckRetention(short) != nil {
		return r.typed
	}
	return short
}

// Type implements pflag.Value.
func (*retention) Type() string { return "duration" }

// Set implements pflag.Value.
func (r *retention) Set(text string) error {
	period, err := quantity.ParseDuration(text)
	if err != nil {
		return err
	}
	*r.period, r.typed = period, text
	return nil
}
