// Package quantity parses sizes and durations as people write them, such as 64MiB and 7d, and
// provides flags for them. A plain number is read in the flag's own unit.
package quantity

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/pflag"

	"ringbin/api/web/expiry"
)

const day = 24 * time.Hour

// monthDays is the length of a month in days, as used for storage prices.
const monthDays = 30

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
	e, err := expiry.ParseDuration(text, time.Now())
	if err != nil || e.Never || e.Months != 0 || e.Seconds > math.MaxInt64/int64(time.Second) {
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
	e, err := expiry.ParseDuration(text, time.Now())
	perDay := int64(day / time.Second)
	if err != nil || e.Never || e.Seconds%perDay != 0 {
		return 0, fmt.Errorf("%q is not a number of days such as 30, 90d or 6mo", text)
	}
	return int(e.Months*monthDays + e.Seconds/perDay), nil
}

// SizeText formats a number of bytes in the largest binary unit that divides it evenly. [ParseSize] parses the result.
func SizeText(n int64) string {
	const step = 1 << 10
	unit := 0
	for ; n != 0 && n%step == 0 && unit < 4; unit++ {
		n /= step
	}
	return strconv.FormatInt(n, 10) + []string{"", "KiB", "MiB", "GiB", "TiB"}[unit]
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

// value is a flag of type T.
type value[T any] struct {
	p    *T
	kind string
	read func(string) (T, error)
	text func(T) string
}

// String implements pflag.Value.
func (v *value[T]) String() string { return v.text(*v.p) }

// Type implements pflag.Value. The help text shows the result after the flag's name.
func (v *value[T]) Type() string { return v.kind }

// Set implements pflag.Value.
func (v *value[T]) Set(text string) error {
	n, err := v.read(text)
	if err == nil {
		*v.p = n
	}
	return err
}

// SizeVar adds a flag for a number of bytes.
func SizeVar(f *pflag.FlagSet, p *int64, name string, standard int64, usage string) {
	*p = standard
	f.Var(&value[int64]{p, "size", ParseSize, SizeText}, name, usage)
}

// TimeVar adds a flag for a duration.
func TimeVar(f *pflag.FlagSet, p *time.Duration, name string, standard time.Duration, usage string) {
	*p = standard
	f.Var(&value[time.Duration]{p, "duration", ParseTime, TimeText}, name, usage)
}

// DaysVar adds a flag for a number of days.
func DaysVar(f *pflag.FlagSet, p *int, name string, standard int, usage string) {
	*p = standard
	f.Var(&value[int]{p, "days", ParseDays, strconv.Itoa}, name, usage)
}
