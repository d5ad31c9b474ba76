package client

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"ringbin/storage"
)

// tusNode is a node with one resumable upload.
type tusNode struct {
	size int64
	// onChunk is called after a chunk was written. The node keeps the chunk if it returns nil.
	onChunk func(r *http.Request, number int) error

	mu        sync.Mutex
	offset    int64
	receiving bool
	chunks    []int64
}

func (n *tusNode) set(offset int64, receiving bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.offset, n.receiving = offset, receiving
}

func (n *tusNode) serve(r *http.Request) (*http.Response, error) {
	if r.Method == http.MethodPatch {
		n.chunks = append(n.chunks, r.ContentLength)
		n.set(n.offset, true)
		markWritten(r)
		if err := n.onChunk(r, len(n.chunks)); err != nil {
			return nil, err
		}
		n.set(n.offset+r.ContentLength, false)
	}

	n.mu.Lock()
	defer n.mu.Unlock()
	isFinished, isList := n.offset == n.size, r.URL.Query().Has("limit")
	body := fmt.Sprintf(`{"id":"u","offset":%d,"receiving":%t}`, n.offset, n.receiving)
	switch {
	case isList && isFinished:
		body = `{"items":[]}`
	case isList:
		body = `{"items":[` + body + `]}`
	case isFinished:
		body = `{"id":"u","result":{}}`
	}
	return refusing(http.StatusOK, body)(r)
}

func markWritten(r *http.Request) {
	httptrace.ContextClientTrace(r.Context()).WroteRequest(httptrace.WroteRequestInfo{})
}

// respondAfter returns nil after d, unless the client gives up first.
func respondAfter(r *http.Request, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-r.Context().Done():
		return context.Cause(r.Context())
	}
}

func zeros(size int) Upload {
	content := make([]byte, size)
	return Upload{CID: storage.SumCID(content), Content: bytes.NewReader(content), Days: 30}
}

func TestResumableUploadOnBadLink(t *testing.T) {
	t.Parallel()
	const never = 24 * time.Hour
	u := zeros(resumableFrom)
	for name, tt := range map[string]struct {
		onChunk   func(n *tusNode, r *http.Request, number int) error
		within    time.Duration
		chunksMax int
		want      error
	}{
		"good link": {func(*tusNode, *http.Request, int) error { return nil }, 0, 1, nil},
		"lost response": {func(n *tusNode, r *http.Request, _ int) error {
			n.set(n.size, false)
			return respondAfter(r, never)
		}, attemptIdleFloor, 1, nil},
		"slow finish": {func(_ *tusNode, r *http.Request, _ int) error { return respondAfter(r, 30*time.Second) }, 30 * time.Second, 1, nil},
		"stall beyond the timeout": {func(_ *tusNode, r *http.Request, number int) error {
			switch number {
			case 1:
				return io.ErrUnexpectedEOF
			case 2:
				return respondAfter(r, never)
			}
			return nil
		}, time.Minute, 12, nil},
		"only small chunks pass": {func(_ *tusNode, r *http.Request, _ int) error {
			if r.ContentLength > 200_000 {
				return io.ErrUnexpectedEOF
			}
			return nil
		}, time.Minute, 200, nil},
		"chunks grow again": {func(_ *tusNode, _ *http.Request, number int) error {
			if number <= 5 {
				return io.ErrUnexpectedEOF
			}
			return nil
		}, time.Minute, 35, nil},
		"nothing passes": {func(n *tusNode, r *http.Request, _ int) error {
			n.set(0, false)
			return respondAfter(r, never)
		}, time.Minute, 3, ErrTimeout},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				n := &tusNode{size: u.CID.Size()}
				n.onChunk = func(r *http.Request, number int) error { return tt.onChunk(n, r, number) }
				began := time.Now()

				_, err := clientOf(t, n.serve, n.serve).Send(t.Context(), u)

				if took := time.Since(began); !errors.Is(err, tt.want) || took > tt.within || len(n.chunks) > tt.chunksMax {
					t.Errorf("after %v and %d chunks: %v", took, len(n.chunks), err)
				}
			})
		})
	}
}

func TestOverdueResponseIsRetriedWithMorePatience(t *testing.T) {
	t.Parallel()
	u := zeros(8 << 20)
	for name, tt := range map[string]struct {
		takes  []time.Duration // for each attempt
		within time.Duration
	}{
		"lost response": {[]time.Duration{24 * time.Hour, 0}, 30 * time.Second},
		"slow node":     {[]time.Duration{10 * time.Minute, 10 * time.Minute, 10 * time.Minute}, 13 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				var keys []string
				node := func(r *http.Request) (*http.Response, error) {
					if r.Method == http.MethodPost {
						keys = append(keys, r.Header.Get("Idempotency-Key"))
						markWritten(r)
						if err := respondAfter(r, tt.takes[len(keys)-1]); err != nil {
							return nil, err
						}
					}
					return refusing(http.StatusOK, "{}")(r)
				}
				began := time.Now()

				_, err := clientOf(t, node, node).Send(t.Context(), u)

				if took := time.Since(began); err != nil || took > tt.within || len(keys) != len(tt.takes) || keys[0] != keys[1] {
					t.Errorf("after %v, with the keys %q: %v", took, keys, err)
				}
			})
		})
	}
}
