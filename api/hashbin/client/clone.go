package client

// Clone returns a client for another goroutine. Both share their connections.
func (c *Client) Clone() *Client {
	clone := *c
	return &clone
}
