package accounts

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"ringbin/node/internal/statetest"
	"ringbin/node/service/state"
	"ringbin/storage/meta"
)

// TestMonths adds up more movements than a page of the history has.
func TestMonths(t *testing.T) {
	t.Parallel()
	r := newRig(t, meta.LevelNewest)
	log, ok := r.st.Log.(*statetest.Log)
	if !ok {
		t.Fatalf("the log is a %T", r.st.Log)
	}
	_, secret := r.key(APIHashBin)
	year := time.Now().UTC().Year() + 1
	start := func(m time.Month) int64 { return time.Date(year, m, 1, 0, 0, 0, 0, time.UTC).UnixMilli() }
	const perMonth = state.PageMax + 1
	for m := time.January; m <= time.March; m++ {
		log.SetClock(start(m))
		for i := range perMonth {
			if _, _, err := r.s.Deposit(t.Context(), operator, r.account, int64(m), fmt.Sprint(m, i), nil); err != nil {
				t.Fatal(err)
			}
		}
	}
	all := []meta.Month{
		{Start: start(time.March), Deposited: 3 * perMonth},
		{Start: start(time.February), Deposited: 2 * perMonth},
		{Start: start(time.January), Deposited: perMonth},
	}
	for before, want := range map[int][]meta.Month{0: all[:1], 1: all[:2], 11: all} {
		got, err := r.s.Months(t.Context(), r.with(secret), before)
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%d months before: %v, %v; want %v", before, got, err, want)
		}
	}
}
