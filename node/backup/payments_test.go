package backup

import (
	"testing"

	"ringbin/storage/meta"
)

// TestRequestForPartlyCoveredReversal checks that the request asks for what the original did, and takes only what it got.
func TestRequestForPartlyCoveredReversal(t *testing.T) {
	t.Parallel()
	for remainder, cents := range map[bool]int64{false: 700, true: 0} {
		got := requestFor(meta.Payment{Cents: -300, Entry: meta.Entry{AmountCents: 300, RequestedCents: 700, Remainder: remainder}})
		if !got.Reversal || !got.UpToBalance || got.AmountCents != cents || got.MaxCents != 300 {
			t.Errorf("remainder %t: %+v", remainder, got)
		}
	}
}
