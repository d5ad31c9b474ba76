package transfer

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	"ringbin/api/client"
)

// retryPause is the pause before the second attempt at a request that failed with an internal error. It then grows.
const retryPause = 200 * time.Millisecond

// remote is a bucket at the source of an import, or in ringbin. It is safe for concurrent use.
type remote struct {
	client    atomic.Pointer[client.Client] // is only cloned; it knows the node that answered last
	bucket    string
	prefix    string // of the keys that listAll visits
	versioned bool   // requests name versions; always true for ringbin
	isSource  bool
	seaweedFS bool
}

// newRemote returns a bucket in ringbin.
func newRemote(c *client.Client, bucket string) *remote {
	r := &remote{bucket: bucket, versioned: true}
	r.client.Store(c.Clone())
	return r
}

func (r *remote) path() string { return "/" + url.PathEscape(r.bucket) }

// versionRequest returns a request for a version, or for one of its subresources.
func (r *remote) versionRequest(method string, v version, subresource string) client.Request {
	query := r.versionQuery(v)
	if subresource != "" {
		query.Set(subresource, "")
	}
	return r.keyRequest(method, v.Key, query)
}

func (r *remote) versionQuery(v version) url.Values {
	if !r.versioned {
		return url.Values{}
	}
	return url.Values{"versionId": {v.ID}}
}

func (r *remote) keyRequest(method, key string, query url.Values) client.Request {
	e := entry{Bucket: r.bucket}
	e.ID = key
	return client.Request{Method: method, Path: objectPath(e, query), Header: map[string]string{}}
}

// retry calls attempt until it has no internal error and no interrupted response. An import's writes are conditional,
// so repeating them is safe. The client itself retries while a server is unreachable or asks for a pause.
func (r *remote) retry(ctx context.Context, attempt func(*client.Client) error) error {
	for n := 1; ; n++ {
		c := r.client.Load().Clone()
		err := attempt(c)
		if err == nil {
			r.client.Store(c)
			return nil
		}

		isTemporary := httpStatusOf(err) == http.StatusInternalServerError || isWorthRetrying(err)
		if !isTemporary || n == attemptsMax {
			return r.explain(err)
		}

		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(time.Duration(n) * retryPause):
		}
	}
}

// sourceError is a failure of the source that ends the run.
type sourceError struct{ error }

// Unwrap returns the cause.
func (e sourceError) Unwrap() error { return e.error }

func (r *remote) explain(err error) error {
	if r.isSource {
		return explainSourceError(err)
	}
	return err
}

// explainSourceError marks an error as coming from the source. Whatever the source refuses affects only that item, unless it no
// longer accepts the key.
func explainSourceError(err error) error {
	err = fmt.Errorf("at the source: %w", err)
	if status := httpStatusOf(err); isWorthRetrying(err) || status != 0 && status != http.StatusUnauthorized && !errors.Is(err, client.ErrTimeout) {
		return itemError{error: err, again: isWorthRetrying(err)}
	}
	return sourceError{err}
}

// call sends a request, and returns the body and the header of the response.
func (r *remote) call(ctx context.Context, request client.Request) (text []byte, h http.Header, err error) {
	err = r.retry(ctx, func(c *client.Client) (err error) {
		text, h, err = call(ctx, c, request)
		return err
	})
	return text, h, err
}

// callXML sends a request, and decodes the response into the struct that v points to.
func (r *remote) callXML(ctx context.Context, request client.Request, v any) error {
	text, _, err := r.call(ctx, request)
	if err != nil {
		return err
	}
	return xml.Unmarshal(text, v)
}

// open sends a request, and returns the response. The caller must close its body.
func (r *remote) open(ctx context.Context, request client.Request) (resp *http.Response, err error) {
	err = r.retry(ctx, func(c *client.Client) (err error) {
		resp, err = open(ctx, c, request) //nolint:bodyclose // the caller does
		return err
	})
	return resp, err
}

// gatewayRetries makes a client treat a proxy's 502 and 504 like 503, which it retries until its timeout.
type gatewayRetries struct{ next http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (g gatewayRetries) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := g.next.RoundTrip(r)
	if err == nil && (resp.StatusCode == http.StatusBadGateway || resp.StatusCode == http.StatusGatewayTimeout) {
		resp.StatusCode = http.StatusServiceUnavailable
	}
	return resp, err
}

func withGatewayRetries(c *client.Client) *client.Client {
	return c.Through(func(next http.RoundTripper) http.RoundTripper { return gatewayRetries{next} })
}
