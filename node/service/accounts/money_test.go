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

// TestMonths adds up more movements than a page of the history has, within several limits.
func TestMonths(t *testing.T) {
	t.Parallel()
	r := newRig(t, meta.Level2)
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
	all := []Month{{start(time.March), 3 * perMonth, 0}, {start(time.February), 2 * perMonth, 0}, {start(time.January), perMonth, 0}}
	for _, tt := range []struct {
		before, limit int
		want          []Month
		more          bool
	}{
		{0, 10_000, all[:1], false},
		{1, 10_000, all[:2], false},
		{11, 10_000, all, false},
		{11, 3 * perMonth, all, false},
		{0, perMonth, all[:1], false},
		{0, perMonth - 1, []Month{{start(time.March), 3 * (perMonth - 1), 0}}, true},
		{11, perMonth + 1, []Month{all[0], {start(time.February), 2, 0}}, true},
	} {
		got, more, err := r.s.Months(t.Context(), r.with(secret), tt.before, tt.limit)
		if err != nil || more != tt.more || !slices.Equal(got, tt.want) {
			t.Errorf("%d months before, %d movements: %v, %t, %v; want %v, %t", tt.before, tt.limit, got, more, err, tt.want, tt.more)
		}
	}
}
