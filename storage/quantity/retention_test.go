package quantity

import (
	"errors"
	"testing"
	"time"
)

func TestRetention(t *testing.T) {
	t.Parallel()
	const ambiguous = -1
	for text, want := range map[string]time.Duration{
		"6m": ambiguous, " 6 m": ambiguous, "+6m": ambiguous, "1.5m": ambiguous, "120m": ambiguous, "1y6m": ambiguous,
		"2y5m7d3h": ambiguous, "1m3h": ambiguous, "7d1m": ambiguous, "1 year and 6m": ambiguous, "1440m": ambiguous,

		"6min": 6 * time.Minute, "360s": 6 * time.Minute, "6m0s": 6 * time.Minute, "1h30m": 90 * time.Minute, "1H30M": 90 * time.Minute,
		"6mo": 180 * day, "1y6mo": 545 * day, "720h0m0s": 30 * day, "5ms": 5 * time.Millisecond, "0": 0, "0m": 0, "61s": 61 * time.Second,
	} {
		got, err := ParseRetention(text)
		if errors.Is(err, ErrBareM) {
			got = ambiguous
		} else if again, formatErr := ParseRetention(FormatRetention(got)); err != nil || formatErr != nil || again != got {
			t.Errorf("%q: %v; formatted, it is read as %v: %v", text, err, again, formatErr)
		}
		if got != want {
			t.Errorf("%q is read as %v, want %v", text, got, want)
		}
	}

	for _, text := range []string{"6m", "1440m"} {
		if _, err := ParseDays(text); !errors.Is(err, ErrBareM) {
			t.Errorf("%q as days: %v", text, err)
		}
	}
}
