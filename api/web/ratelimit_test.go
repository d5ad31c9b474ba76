package web

import (
	"net/http"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"ringbin/node/service/limits"
	"ringbin/storage"
)

func TestRateLimitHeaders(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		status int
		rec    *Record
		want   http.Header
	}{
		"no limit": {http.StatusOK, &Record{}, http.Header{}},
		"counted": {
			http.StatusOK,
			&Record{Rate: limits.Rate{Limit: 60, Remaining: 3, Reset: 1500 * time.Millisecond}},
			http.Header{"Ratelimit-Limit": {"60"}, "Ratelimit-Remaining": {"3"}, "Ratelimit-Reset": {"2"}},
		},
		"refused by a limit of unknown size": {
			http.StatusTooManyRequests,
			&Record{Err: &storage.Error{RetryAfter: time.Minute}},
			http.Header{"Ratelimit-Remaining": {"0"}, "Ratelimit-Reset": {"60"}},
		},
	} {
		got := http.Header{}
		setRateLimitHeaders(got, tt.status, tt.rec)
		if d := cmp.Diff(tt.want, got); d != "" {
			t.Errorf("%s: %s", name, d)
		}
	}
}
