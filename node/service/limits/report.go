package limits

import (
	"context"
	"errors"
	"time"

	"ringbin/storage"
)

// Rate is the state of a rate limit. Responses contain these numbers in headers, so that clients can slow down in time.
// The zero Rate means that no limit applies.
type Rate struct {
	Limit     int64 // 0 if a request was refused by a limit of unknown size
	Remaining int64
	Reset     time.Duration // until the whole limit is available again
}

type rateKey struct{}

// WithRate returns a context for one request. Each limit that counts the request stores its state in *rate, unless an
// earlier one has fewer requests left. Only one goroutine at a time may pass the context to this package.
func WithRate(ctx context.Context, rate *Rate) context.Context {
	return context.WithValue(ctx, rateKey{}, rate)
}

// report implements [WithRate].
func report(ctx context.Context, r Rate) {
	if r.Limit == 0 {
		return
	}
	tightest, ok := ctx.Value(rateKey{}).(*Rate)
	if ok && (tightest.Limit == 0 || r.Remaining <= tightest.Remaining) {
		*tightest = r
	}
}

// Exceeded returns the state of the limit that has refused a request with err. That may be another limit than r, such as
// one on concurrent requests or wrong passwords, which only its error describes.
func (r Rate) Exceeded(err error) Rate {
	e, ok := errors.AsType[*storage.Error](err)
	if !ok {
		return r
	}

	if r.Limit == 0 || r.Remaining > 0 {
		limit, _ := e.Details["limit"].(int64)
		r = Rate{Limit: limit}
	}
	r.Reset = max(r.Reset, e.RetryAfter, time.Second)
	return r
}
