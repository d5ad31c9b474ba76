package serve

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/http/httptrace"
	"slices"
	"sync/atomic"

	"ringbin/api/client"
	"ringbin/cmd/ringbin/internal/cli"
	"ringbin/node/feed"
	"ringbin/node/standby"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// connectToEach returns an endpoint for each URL, so that one node's silence does not delay the others.
func connectToEach(c *cli.ClientOptions, token string) ([]standby.Endpoint, error) {
	var all []standby.Endpoint
	for _, url := range c.URLs {
		one, err := c.ClientWithKey([]string{url}, token)
		if err != nil {
			return nil, err
		}
		one.Waiting = nil // a site that is off is no news

		source, err := client.NewSource(func() (*client.Client, error) { return one.Clone(), nil })
		if err != nil {
			return nil, err
		}
		all = append(all, standby.Endpoint{Source: endpointSource{source}, URL: one.URL()})
	}
	return all, nil
}

// endpointSource tells a server that cannot be asked from one that is gone.
type endpointSource struct{ *client.Source }

// Log implements feed.Source.
func (s endpointSource) Log(ctx context.Context, after feed.Position) (feed.Batch, error) {
	var responded atomic.Bool
	trace := &httptrace.ClientTrace{GotFirstResponseByte: func() { responded.Store(true) }}
	batch, err := s.Source.Log(httptrace.WithClientTrace(ctx, trace), after)

	switch {
	case err == nil, isFromProxyWithoutNodes(err):
		return batch, err
	case isRejection(err):
		return batch, &storage.Error{Op: "serve.Log", Kind: storage.KindUnauthenticated, Text: cli.ErrorLine(err)}
	case responded.Load(), isTLSAlert(err):
		return batch, &storage.Error{Op: "serve.Log", Kind: storage.KindInvalid, Text: cli.ErrorLine(err)}
	}
	return batch, err
}

// isFromProxyWithoutNodes recognizes the statuses of gateways. A node that sends one of them adds an error code.
func isFromProxyWithoutNodes(err error) bool {
	e, responded := errors.AsType[*client.Error](err)
	return responded && e.Status >= http.StatusBadGateway && e.Code() == ""
}

// isTLSAlert reports whether the server has aborted the handshake, for example because it wants a client certificate.
func isTLSAlert(err error) bool {
	e, ok := errors.AsType[*net.OpError](err)
	return ok && e.Op == "remote error"
}

// isRejection reports whether a server and this machine do not accept each other's credentials.
func isRejection(err error) bool {
	if e, responded := errors.AsType[*client.Error](err); responded {
		statuses := []int{http.StatusUnauthorized, http.StatusForbidden, http.StatusTooManyRequests}
		return slices.Contains(statuses, e.Status) || e.Code() == errcode.HTTPSOnly
	}

	_, distrusted := errors.AsType[*tls.CertificateVerificationError](err)
	return distrusted || errors.Is(err, http.ErrSchemeMismatch)
}
