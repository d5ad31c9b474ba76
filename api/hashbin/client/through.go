package client

import "net/http"

// Through returns a client whose requests pass a transport of the caller, each attempt anew. wrap
// gets the transport of c. TrustCA works only before.
func (c *Client) Through(wrap func(http.RoundTripper) http.RoundTripper) *Client {
	clone := c.Clone()
	clone.http = &http.Client{Transport: wrap(c.http.Transport)}
	return clone
}
