// Package client forwards to [ringbin/api/client].
//
// Deprecated: Import ringbin/api/client, which has the same API.
package client

import (
	"net/http"
	"time"

	"ringbin/api/client"
)

// Client is [client.Client].
type Client = client.Client

// Error is [client.Error].
type Error = client.Error

// Request is [client.Request].
type Request = client.Request

// CodeHTTPSOnly is [client.CodeHTTPSOnly].
const CodeHTTPSOnly = client.CodeHTTPSOnly

// The errors of [ringbin/api/client].
var (
	ErrChanged = client.ErrChanged
	ErrTimeout = client.ErrTimeout
)

// New calls [client.New].
func New(urls []string, key string, timeout time.Duration) (*Client, error) {
	return client.New(urls, key, timeout)
}

// ReadError calls [client.ReadError].
func ReadError(resp *http.Response) *Error { return client.ReadError(resp) }

// Unclear calls [client.Unclear].
func Unclear(err error) bool { return client.Unclear(err) }
