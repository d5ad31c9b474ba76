package option

import (
	"testing"
	"time"

	"github.com/spf13/pflag"
)

func TestRetention(t *testing.T) {
	t.Parallel()
	const day, ambiguous = 24 * time.Hour, -1
	for text, want := range map[string]time.Duration{
		"6m": ambiguous, " 6 m": ambiguous, "+6m": ambiguous, "1.5m": ambiguous, "120m": ambiguous, "1y6m": ambiguous,
		"2y5m7d3h": ambiguous, "1m3h": ambiguous, "7d1m": ambiguous, "1 year and 6m": ambiguous,

		"6min": 6 * time.Minute, "360s": 6 * time.Minute, "6m0s": 6 * time.Minute, "1h30m": 90 * time.Minute, "1H30M": 90 * time.Minute,
		"6mo": 180 * day, "1y6mo": 545 * day, "720h0m0s": 30 * day, "1440m": day, "5ms": 5 * time.Millisecond, "0": 0, "0m": 0,
	} {
		var got time.Duration
		f := pflag.NewFlagSet("", pflag.ContinueOnError)
		RetentionVar(f, &got, "keep", "")
		if err := f.Set("keep", text); err != nil {
			t.Errorf("%q: %v", text, err)
		}
		if Ambiguity(f, "keep") != nil {
			got = ambiguous
		}
		if got != want {
			t.Errorf("%q is read as %v, want %v", text, got, want)
		}
	}
}
