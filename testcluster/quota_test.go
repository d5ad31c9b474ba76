//go:build !quick

package testcluster_test

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"ringbin/node/health"
	"ringbin/storage/meta"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// TestSimOneAddressFillsNoDisk lets a client without a key store pastes for an hour,
// or for a day in "make sim", through all nodes and as fast as it may. Settings are
// those of a new cluster for a volume of 200 MB. Uploads that are paid for must go on
// all the time.
func TestSimOneAddressFillsNoDisk(t *testing.T) {
	testenv.Long(t)
	hours := 1
	if os.Getenv("RINGBIN_CHAOS_TIME") != "" {
		hours = 24
	}
	testcluster.Simulate(t, 1, func(t *testing.T) {
		t.Helper()
		const size, paidEvery = 100_000, 10 * time.Minute
		s := meta.NewClusterSettings(200_000_000)
		c := testcluster.Start(t, 3, testcluster.Options{})
		body := fmt.Sprintf(`{"anonymous_daily_bytes":%d,"anonymous_quota_bytes":%d}`, s.AnonymousDailyBytes, s.AnonymousQuotaBytes)
		c.Configure(body)
		_, key := c.Account(10_000)
		begin, paid := time.Now(), 0
		var stored, refused int64
		for n := uint64(0); time.Since(begin) < time.Duration(hours)*time.Hour; n++ {
			if time.Since(begin) >= time.Duration(paid)*paidEvery {
				if _, _, err := c.Client(paid%3, key).Put(content(1_000_000+uint64(paid), size), 30); err != nil {
					t.Errorf("paid upload after %v: %v", time.Since(begin), err)
				}
				paid++
			}
			wait := paidEvery
			for i := range 3 {
				header := map[string]string{"Content-Type": "application/octet-stream"}
				a, err := c.Client(i, "").Do(http.MethodPost, "/p", header, bytes.NewReader(content(3*n+uint64(i), size)))
				switch {
				case err != nil:
					t.Fatal(err)
				case a.Status == http.StatusOK:
					stored += size
					wait = 0
				case a.Status == http.StatusTooManyRequests:
					refused++
					seconds, _ := strconv.Atoi(a.Header.Get("Retry-After"))
					wait = min(wait, time.Duration(seconds)*time.Second)
				default:
					t.Fatalf("a paste: %d %s", a.Status, a.Body)
				}
			}
			time.Sleep(wait)
		}
		t.Logf("in %d hours one address stored %d bytes, %.2f daily allowances of %d, and was refused %d times; %d paid uploads",
			hours, stored, float64(stored)/float64(s.AnonymousDailyBytes), s.AnonymousDailyBytes, refused, paid)
		if limit := 3 * (s.AnonymousDailyBytes + s.AnonymousDailyBytes*int64(hours)/24 + size); stored > limit {
			t.Errorf("one address stored %d bytes, the limit is %d", stored, limit)
		}
	})
}

// TestNewClusterHasQuotas checks that a new cluster stores the quotas that fit its
// members' volumes, and that health reports missing ones as advice.
func TestNewClusterHasQuotas(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c := testcluster.Start(t, 3, testcluster.Options{})
	s := c.Node(0).Service().Settings()
	if s.AnonymousQuotaBytes == 0 || s.FreeQuotaBytes == 0 || s.AnonymousDailyBytes == 0 {
		t.Errorf("the quotas are %d, %d and %d", s.AnonymousQuotaBytes, s.FreeQuotaBytes, s.AnonymousDailyBytes)
	}
	reported := func(codes []string, h health.Health) bool {
		return len(codes) == 1 && codes[0] == "unlimited" && h.Ready && h.Status == "ok" && strings.Contains(h.Reasons[0].Text, "ringbin settings set free_quota_bytes=")
	}
	well := func(codes []string, _ health.Health) bool { return len(codes) == 0 }
	untilHealth(t, c, 1, "being well", well)
	c.Configure(`{"free_quota_bytes":0}`)
	untilHealth(t, c, 1, "a missing quota", reported)
	c.Configure(`{"unlimited_ok":true}`)
	untilHealth(t, c, 1, "no quota on purpose", well)
}
