package client

import (
	"context"
	"io"
	"net/http"
	"net/http/httptrace"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"ringbin/storage"
)

func TestExtendWaitsWhileTheNodeCopies(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newClient(t, "http://node.example")
		c.http.Transport = transport(func(r *http.Request) (*http.Response, error) {
			resp := &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader("{}")), Request: r}
			if r.URL.Path == "/livez" {
				return resp, nil
			}
			httptrace.ContextClientTrace(r.Context()).WroteRequest(httptrace.WroteRequestInfo{})
			select {
			case <-time.After(3 * patience):
				return resp, nil
			case <-r.Context().Done():
				return nil, context.Cause(r.Context())
			}
		})
		if _, err := c.Extend(t.Context(), storage.SumCID(make([]byte, 8<<20)), Extension{Days: 30}); err != nil {
			t.Error(err)
		}
	})
}

func TestConditionsCannotBeIgnored(t *testing.T) {
	t.Parallel()
	c := newClient(t, "http://node.example")
	c.http.Transport = transport(func(r *http.Request) (*http.Response, error) {
		sent, err := io.ReadAll(r.Body)
		status, body := http.StatusOK, "{}"
		if !strings.Contains(string(sent), `"days"`) {
			status, body = http.StatusBadRequest, `{"error":"Invalid","code":"invalid_parameter","details":{"days":"required"}}`
		}
		return &http.Response{StatusCode: status, Body: io.NopCloser(strings.NewReader(body)), Request: r}, err
	})

	if _, err := c.Extend(t.Context(), storage.SumCID(nil), Extension{Days: 30}); err != nil {
		t.Error(err)
	}
	_, err := c.Extend(t.Context(), storage.SumCID(nil), Extension{Days: 30, MaxCostCents: new(int64(1))})
	if statusOf(err) != http.StatusBadRequest {
		t.Errorf("with a condition: %v", err)
	}
}
