package web

import (
	"context"
	"net/http"
	"net/netip"

	"ringbin/node/service/limits"
)

// Record holds facts about a request that its handler reports to the middleware. It belongs to one
// request, and only that request's goroutine writes to it.
type Record struct {
	Dialect string
	Route   string    // the pattern that matched; "" for none
	Path    string    // the path for logs; "" if no route matched or the path holds a secret
	Err     error     // the error of the handler
	Render  ErrorFunc // how the API writes errors; nil until a router has the request

	Rate limits.Rate // of the limit with the fewest requests left; package limits sets it

	PlainHTTP bool // the node has the option plain-http

	BeforeResponse func() // runs when the status is written; may be nil

	Known   bool // the request has a known key, of any API, or the operator's token
	Crowded bool // the client has many connections; unless Known is set, this one closes after the response
	Counted bool // the request was counted against the rate limit of its key or of its IP address

	Unchanged bool // the operator's request only asks, whatever its method, so the cluster's history omits it
	Idle      bool // a follower has only kept in touch, so the request is logged at the debug level alone
}

type recordKey struct{}

// WithRecord returns a context that carries a new Record.
func WithRecord(ctx context.Context) (context.Context, *Record) {
	rec := &Record{}
	return context.WithValue(limits.WithRate(ctx, &rec.Rate), recordKey{}, rec), rec
}

// RecordOf returns the request's Record, or a new one if it has none.
func RecordOf(r *http.Request) *Record {
	if rec, ok := r.Context().Value(recordKey{}).(*Record); ok {
		return rec
	}
	return &Record{}
}

// RateLimitAnonymous counts an unauthenticated request against the rate limit of its client's IP
// address. It does nothing if a rate limit has counted the request already. It returns
// KindRateLimited above the limit. APIs call it for requests whose key they have not accepted.
func RateLimitAnonymous(r *http.Request, l *limits.Service, trusted []netip.Prefix) error {
	rec := RecordOf(r)
	if rec.Counted {
		return nil
	}
	rec.Counted = true
	return l.AdmitAddr(r.Context(), ClientAddr(r, trusted))
}
