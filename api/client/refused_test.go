package client

import (
	"context"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"
)

// outcomeByHost is a transport that connects to nothing. A host's name selects the result.
type outcomeByHost struct{}

func (outcomeByHost) RoundTrip(r *http.Request) (*http.Response, error) {
	refused := &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	switch r.URL.Host {
	case "refused":
		return nil, refused
	case "refused-by-proxy":
		return nil, &net.OpError{Op: "proxyconnect", Err: refused}
	case "unreachable":
		return nil, &net.OpError{Op: "dial", Err: syscall.EHOSTUNREACH}
	case "slow":
		return nil, context.DeadlineExceeded
	}
	return &http.Response{StatusCode: http.StatusBadGateway, Body: http.NoBody}, nil
}

func TestWhenASourceIsRefusedEverywhere(t *testing.T) {
	t.Parallel()
	for hosts, want := range map[string]bool{
		"refused":          true,
		"refused refused":  true,
		"refused slow":     false,
		"slow refused":     false,
		"refused-by-proxy": false,
		"unreachable":      false,
		"bad-gateway":      false,
	} {
		var urls []string
		for host := range strings.FieldsSeq(hosts) {
			urls = append(urls, "http://"+host)
		}
		c, err := New(urls, "", time.Second)
		if err != nil {
			t.Fatal(err)
		}
		c.http.Transport = outcomeByHost{}

		s, _ := NewSource(func() (*Client, error) { return c, nil })
		if got := s.IsRefusedEverywhere(t.Context()); got != want {
			t.Errorf("%s: got %t", hosts, got)
		}
	}
}
