package limits

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"ringbin/cluster/peer"
	"ringbin/storage"
)

func TestTightestRateIsReported(t *testing.T) {
	t.Parallel()
	var got Rate
	ctx := WithRate(t.Context(), &got)
	tight := Rate{Limit: 100, Remaining: 2}
	for _, r := range []Rate{{Limit: 10, Remaining: 9}, tight, {Limit: 5, Remaining: 4}, {}} {
		report(ctx, r)
	}
	if got != tight {
		t.Errorf("%+v", got)
	}
}

func TestExceeded(t *testing.T) {
	t.Parallel()
	sized := &storage.Error{Details: map[string]any{"limit": int64(8)}, RetryAfter: 5 * time.Second}
	for name, tt := range map[string]struct {
		counted Rate
		err     error
		want    Rate
	}{
		"the same limit":   {Rate{8, 0, time.Minute}, sized, Rate{8, 0, time.Minute}},
		"another limit":    {Rate{100, 99, time.Minute}, sized, Rate{8, 0, 5 * time.Second}},
		"before any count": {Rate{}, sized, Rate{8, 0, 5 * time.Second}},
		"of unknown size":  {Rate{100, 99, time.Minute}, &storage.Error{}, Rate{0, 0, time.Second}},
	} {
		if got := tt.counted.Exceeded(tt.err); got != tt.want {
			t.Errorf("%s: %+v, want %+v", name, got, tt.want)
		}
	}
}

// Nodes report what the whole cluster has left, or their own share while the counter is unreachable.
func TestClusterWideRate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const limit = 16
		r := newWindowFixture(2, limit)
		time.Sleep(2 * windowLength)
		admit := func(node int) (rate Rate) {
			_ = r.nodes[node].windows.admitClusterWide(WithRate(t.Context(), &rate), "k", limit)
			return rate
		}

		for i := range int64(limit + 2) {
			if got, want := admit(int(i%2)), (Rate{limit, max(0, limit-1-i), windowLength}); got != want {
				t.Errorf("request %d: %+v, want %+v", i, got, want)
			}
		}

		time.Sleep(windowLength)
		r.nodes[1].windows.ask = func(context.Context, string, int64, int64) (peer.WindowReply, error) {
			return peer.WindowReply{}, errUnanswered
		}
		for _, remaining := range []int64{1, 0, 0} {
			if got, want := admit(1), (Rate{limit, remaining, windowLength}); got != want {
				t.Errorf("without the counter: %+v, want %+v", got, want)
			}
		}
	})
}
