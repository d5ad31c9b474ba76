package backup

import (
	"testing"

	"ringbin/storage/meta"
)

// TestRequestForPartlyCoveredReversal checks that the request asks for what the original did, and not for what it got.
func TestRequestForPartlyCoveredReversal(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		entry meta.Entry
		cents int64
		id    string
	}{
		{meta.Entry{RefundID: "re_1"}, 700, "re_1"},
		{meta.Entry{RefundID: "re_1", Remainder: true}, 0, "re_1"},
		{meta.Entry{RefundID: implicitRefundID, Remainder: true}, 0, ""},
	} {
		c.entry.AmountCents, c.entry.RequestedCents = 300, 700
		got := requestFor(meta.Payment{Cents: -300, RefundID: c.entry.RefundID}, meta.PastDeposit{Reversals: []meta.Entry{c.entry}})
		if !got.Reversal || !got.UpToBalance || got.AmountCents != c.cents || got.RefundID != c.id {
			t.Errorf("%+v: %+v", c.entry, got)
		}
	}
}
