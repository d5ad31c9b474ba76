package s3

import (
	"strings"
	"testing"
	"time"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

func TestRefusalsNameTheirLimit(t *testing.T) {
	t.Parallel()
	limit := func(n int64) map[string]any { return map[string]any{"limit": n, "scope": "key"} }
	for want, e := range map[string]*storage.Error{
		"TooManyBuckets: The account has reached its limit of 1000 buckets":       {Kind: storage.KindInvalid, Code: errcode.TooManyBuckets},
		"AccessDenied: The account has reached its limit of 1000 unfinished":      {Kind: storage.KindForbidden, Code: errcode.TooManyUploads},
		"AccessDenied: The account has reached its limit of 10000 items":          {Kind: storage.KindForbidden, Code: errcode.OwnedLimitReached, Details: limit(10_000)},
		"SlowDown: Too many requests: this key has used its allowance of 60. Try": {Kind: storage.KindRateLimited, Code: errcode.RateLimited, Details: limit(60), RetryAfter: time.Second},
		"EntityTooLarge: The body is larger than the limit of 500 bytes":          {Kind: storage.KindTooLarge, Code: errcode.PayloadTooLarge, Details: map[string]any{"max_bytes": 500}},
		"InvalidRetentionPeriod: The default retention must be between 1 and 30":  {Kind: storage.KindInvalid, Code: errcode.RetentionDays, Details: map[string]any{"days": 30}},
		"SlowDown: The server has reached its limit of 100000 unconfirmed key":    {Kind: storage.KindRateLimited, Code: errcode.RateLimited, Details: map[string]any{"max_pending_links": 100_000}},
		"InvalidRequest: The request was refused: newer code":                     {Kind: storage.KindInvalid, Code: "newer_code"},
	} {
		if r := errorResponseFor(e); !strings.HasPrefix(r.code+": "+r.text, want) {
			t.Errorf("%s: %s, want %s", r.code, r.text, want)
		}
	}
}
