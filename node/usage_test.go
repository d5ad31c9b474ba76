package node_test

import (
	"context"
	"slices"
	"strconv"
	"testing"
	"time"

	"ringbin/node/service/accounts"
	"ringbin/node/service/requestlog"
	"ringbin/storage"
	"ringbin/storage/apilog"
	"ringbin/testcluster/testenv"
)

// usedOn reads the whole log of the requests on the bins of a caller on one day, and checks that it
// is in the order of time. Requests of the test have numbers as their routes.
func (r *binRig) usedOn(i int, c accounts.Caller, day int64) (numbers []int, missing []string) {
	r.t.Helper()
	u, err := r.s(i).Requests.Usage(r.t.Context(), c, day)
	if storage.KindOf(err) == storage.KindNotFound {
		return nil, nil
	}
	if err != nil {
		r.t.Fatal(err)
	}
	before := int64(0)
	for f, ok := u.Next(r.t.Context()); ok; f, ok = u.Next(r.t.Context()) {
		if f.Time < before {
			r.t.Errorf("request %s comes %d ms too late", f.Route, before-f.Time)
		}
		before = f.Time
		numbers = append(numbers, must(strconv.Atoi(f.Route))(r.t))
	}
	return numbers, u.Missing()
}

// TestUsageOfAllNodes checks that every node merges the logs of all nodes by time, and names a node
// that does not answer.
func TestUsageOfAllNodes(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newBinRig(t, 3)
	c := r.caller(0)
	other, _ := r.newAccount("b@example.com")
	day := apilog.EpochDay(r.s(0).Now())
	const requests = 2*apilog.LimitMax + 9
	server := func(n int) int { // node 1 serves so many that its log has several pages
		if n < 9 {
			return n % 3
		}
		return 1
	}
	for n := range requests {
		r.s(server(n)).Requests.AddUse(requestlog.Use{Owner: c.Account, Caller: c, Bin: "x", Method: "GET", Route: strconv.Itoa(n), Status: 200})
	}
	r.s(0).Requests.AddUse(requestlog.Use{Owner: other, Bin: "y", Method: "GET", Route: "-1", Status: 200})
	for i := range 3 {
		var got []int
		var missing []string
		for len(got) < requests && t.Context().Err() == nil { // the log is written in the background
			got, missing = r.usedOn(i, c, day)
		}
		ofOne := slices.DeleteFunc(slices.Clone(got), func(n int) bool { return n < 0 || server(n) != 1 })
		slices.Sort(got)
		if len(slices.Compact(got)) != requests || got[0] != 0 || !slices.IsSorted(ofOne) || len(missing) > 0 {
			t.Fatalf("through node %d: %v, missing %v", i, got, missing)
		}
		days := must(r.s(i).Requests.UsageDays(t.Context(), c))(t)
		if !slices.Equal(days, []int64{day}) {
			t.Errorf("days %v, want %d", days, day)
		}
	}
	for _, none := range []int64{0, day - 1, day + 1, 1 << 40} {
		if got, _ := r.usedOn(0, c, none); len(got) > 0 {
			t.Errorf("day %d has %v", none, got)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), testenv.Scale(30*time.Second))
	defer cancel()
	if err := r.nodes[1].Close(ctx); err != nil {
		t.Fatal(err)
	}
	if got, missing := r.usedOn(0, c, day); len(got) != 6 || !slices.Equal(missing, []string{"n1"}) {
		t.Errorf("without n1: %v, missing %v", got, missing)
	}
}
