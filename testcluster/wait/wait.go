// Package wait lets tests wait for conditions instead of fixed times. It polls, because the
// conditions concern several nodes, and no single node can signal them. All limits are
// multiplied as by [testenv.Scale].
package wait

import (
	"testing"
	"time"

	"ringbin/testcluster/testenv"
)

// PollEvery is the pause between two checks of a condition.
const PollEvery = 20 * time.Millisecond

// For returns once a condition holds. The test fails if that takes longer than d.
func For(tb testing.TB, d time.Duration, what string, holds func() bool) {
	tb.Helper()
	Until(tb, d, what, func() string {
		if holds() {
			return ""
		}
		return "it does not hold"
	})
}

// Until polls the function `missing` until it returns "". If that takes longer than d, the test
// fails with the last text that the function returned.
func Until(tb testing.TB, d time.Duration, what string, missing func() string) {
	tb.Helper()
	d = testenv.Scale(d)
	deadline := time.Now().Add(d)
	for {
		m := missing()
		switch {
		case m == "":
			return
		case time.Now().After(deadline):
			tb.Fatalf("no %s within %v: %s", what, d, m)
		}
		time.Sleep(PollEvery)
	}
}
