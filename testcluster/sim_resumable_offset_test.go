//go:build !quick

package testcluster_test

import (
	"context"
	"io"
	"net/http"
	"strconv"
	"testing"
	"time"
)

// TestSimImpatientClientLearnsTheOffset kills the node that receives a chunk. The others cannot know that it has failed.
func TestSimImpatientClientLearnsTheOffset(t *testing.T) {
	simulateResuming(t, resumedBytes, func(r *resumingRig) {
		header := map[string]string{"Tus-Resumable": "1.0.0", "Upload-Length": strconv.Itoa(resumedBytes), "X-Retention-Days": "30"}
		begun, err := r.Client(0, r.key).Do(http.MethodPost, "/api/uploads", header, nil)
		if err != nil {
			r.t.Fatal(err)
		}
		send := func(ctx context.Context, node int, method string, body io.Reader) error {
			req, err := http.NewRequestWithContext(ctx, method, r.URLs()[node]+begun.Header.Get("Location"), body)
			if err != nil {
				return err
			}
			req.Header = http.Header{
				"Authorization": {"Bearer " + r.key}, "Tus-Resumable": {"1.0.0"}, "Upload-Offset": {"0"}, "Content-Type": {"application/offset+octet-stream"},
			}
			resp, err := r.Transport().RoundTrip(req)
			if err != nil {
				return err
			}
			return resp.Body.Close()
		}

		chunk, feed := io.Pipe()
		broken := make(chan error, 1)
		go func() { broken <- send(r.t.Context(), 0, http.MethodPatch, chunk) }()
		if _, err := feed.Write(r.data[:17<<20]); err != nil {
			r.t.Fatal(err)
		}
		r.PowerLoss(0)
		feed.CloseWithError(io.ErrUnexpectedEOF)
		if err := <-broken; err == nil {
			r.t.Fatal("the chunk has got a response")
		}
		r.Restart(0)
		r.WaitReady()

		r.WaitFor("prompt response to HEAD", func() bool {
			ctx, cancel := context.WithTimeout(r.t.Context(), time.Second)
			defer cancel()
			return send(ctx, 1, http.MethodHead, nil) == nil
		})
	})
}
