package quantity

import (
	"errors"
	"math"
	"testing"
	"time"
)

func TestSize(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]int64{
		"0": 0, "-1": -1, "1048576": 1 << 20, "64MiB": 64 << 20, "64 MiB": 64 << 20, "64mib": 64 << 20, "1.5GiB": 3 << 29,
		"2GB": 2_000_000_000, "10k": 10_000, "0100": 100, "010KiB": 10 << 10, "0MB": 0, ".5KiB": 512, " 7 ": 7, "4611686018427387903": 1<<62 - 1, "9007199254740993": 1<<53 + 1,
	} {
		if got, err := ParseSize(text); err != nil || got != want {
			t.Errorf("%q: %d, %v; want %d", text, got, err, want)
		}
	}
	for _, text := range []string{"", "x", "MiB", "-1MiB", "64MiBs", "9223372036854775808", "100EiB", "1e3", "5d", "1,5GB", "1,000", "1.000", "1.000B", "0.5", "0.0001kB", "1 000", "1.000.000kB", "0x10"} {
		if got, err := ParseSize(text); err == nil {
			t.Errorf("%q is taken for %d", text, got)
		}
	}
}

func TestTime(t *testing.T) {
	t.Parallel()
	const hour = time.Hour
	for text, want := range map[string]time.Duration{
		"0": 0, "-1s": -time.Second, "90s": 90 * time.Second, "1h30m": 90 * time.Minute, "200ms": 200 * time.Millisecond,
		"7d": 7 * 24 * hour, "2 weeks": 14 * 24 * hour, "1d12h": 36 * hour, "1 day and 12 hours": 36 * hour, "336h": 336 * hour,
		"6mo": 180 * 24 * hour, "1y": 365 * 24 * hour, "1H30M": 90 * time.Minute, "5 MIN": 5 * time.Minute,
	} {
		if got, err := ParseDuration(text); err != nil || got != want {
			t.Errorf("%q: %s, %v; want %s", text, got, err, want)
		}
	}
	for _, text := range []string{"", "7", "never", "1,5h", "1.5y", "400 years", "999999999w", "-7d", "64MiB"} {
		if got, err := ParseDuration(text); err == nil {
			t.Errorf("%q is taken for %s", text, got)
		}
	}
}

func TestDays(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]int{"30": 30, "-5": -5, "90d": 90, "4 weeks": 28, "6 months": 180, "1y": 365, "1y6mo": 545, "030": 30, "48h": 2} {
		if got, err := ParseDays(text); err != nil || got != want {
			t.Errorf("%q: %d, %v; want %d", text, got, err, want)
		}
	}
	for _, text := range []string{"", "x", "1.5", "12h", "never"} {
		if got, err := ParseDays(text); err == nil {
			t.Errorf("%q is taken for %d", text, got)
		}
	}
}

func TestCapitalMIsAmbiguous(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"2M", "6 M", "1Y6M", "1440M", "1M15D"} {
		_, timeErr := ParseDuration(text)
		_, daysErr := ParseDays(text)
		if !errors.Is(timeErr, ErrAmbiguousUnit) || !errors.Is(daysErr, ErrAmbiguousUnit) {
			t.Errorf("%q: %v; %v", text, timeErr, daysErr)
		}
	}
}

// TestValuesReadBack: the text of every value, which help shows as the default, gives the same
// value again.
func TestValuesReadBack(t *testing.T) {
	t.Parallel()
	for _, n := range []int64{0, -1, 1, 1000, 1 << 10, 64 << 20, 5 << 40, math.MaxInt64} {
		if got, err := ParseSize(FormatSize(n)); err != nil || got != n {
			t.Errorf("%d becomes %q, which is %d, %v", n, FormatSize(n), got, err)
		}
	}
	for _, d := range []time.Duration{0, -time.Second, time.Millisecond, time.Minute, time.Hour, 90 * time.Minute, 25 * time.Hour, 14 * 24 * time.Hour} {
		if got, err := ParseDuration(FormatDuration(d)); err != nil || got != d {
			t.Errorf("%s becomes %q, which is %s, %v", d, FormatDuration(d), got, err)
		}
	}
}
