package client

import "net/http"

// Through returns a copy of c that sends every attempt through the transport that wrap returns. The
// function wrap gets the transport of c. Call TrustCA first, because TrustCA does not work on the copy.
func (c *Client) Through(wrap func(http.RoundTripper) http.RoundTripper) *Client {
	clone := c.Clone()
	clone.http = &http.Client{CheckRedirect: keepKeyAtHost, Transport: wrap(c.http.Transport)}
	return clone
}
