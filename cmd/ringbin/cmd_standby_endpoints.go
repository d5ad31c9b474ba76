package main

import (
	"context"
	"crypto/tls"
	"errors"
	"net/http"
	"slices"

	"ringbin/api/client"
	"ringbin/node/feed"
	"ringbin/node/standby"
	"ringbin/storage"
)

// connectToEach returns an endpoint for each URL, so that one node's silence does not delay the others.
func connectToEach(c *clientOptions, token string) ([]standby.Endpoint, error) {
	var all []standby.Endpoint
	for _, url := range c.urls {
		one, err := c.clientWithKey([]string{url}, token)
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
	batch, err := s.Source.Log(ctx, after)
	if isRejection(err) {
		return batch, &storage.Error{Op: "main.Log", Kind: storage.KindUnauthenticated, Text: errorLine(err)}
	}
	return batch, err
}

// isRejection is false for the statuses with which a proxy reports that its nodes are gone.
func isRejection(err error) bool {
	if e, responded := errors.AsType[*client.Error](err); responded {
		statuses := []int{http.StatusUnauthorized, http.StatusForbidden, http.StatusTooManyRequests}
		return slices.Contains(statuses, e.Status) || e.Code() == client.CodeHTTPSOnly
	}
	_, distrusted := errors.AsType[*tls.CertificateVerificationError](err)
	return distrusted || errors.Is(err, http.ErrSchemeMismatch)
}
