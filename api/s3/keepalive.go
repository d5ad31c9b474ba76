package s3

import (
	"context"
	"encoding/xml"
	"io"
	"net/http"
	"sync"
	"time"

	"ringbin/api/web"
	"ringbin/node/service/objects"
)

// silenceMax is how long a copy sends nothing. SDKs and proxies wait 30 or 60 seconds for the next byte.
const silenceMax = 20 * time.Second

// keepAlive returns the context for a copy. If the copy is slow, its response begins early with status 200, and
// continues with white space, as at Amazon. The caller must not use c.w until it has called stop, which is idempotent.
func (c *call) keepAlive(every time.Duration) (ctx context.Context, stop func()) {
	ctx, forecast := objects.WithCopyForecast(c.r.Context())
	ticks, done := time.NewTicker(every), make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		defer ticks.Stop()
		for {
			select {
			case <-done:
				return
			case <-ticks.C:
				if known := forecast(); known != nil {
					c.sendWhiteSpace(*known)
				}
			}
		}
	})
	return ctx, sync.OnceFunc(func() {
		close(done)
		wg.Wait()
	})
}

func (c *call) sendWhiteSpace(known objects.CopyForecast) {
	text := " "
	if _, begun := c.w.(begunResponse); !begun {
		c.setEncryptionHeaders(known.Encryption)
		c.setSourceVersionHeader(known.SourceVersion)
		h := c.w.Header()
		h.Set("Content-Type", "application/xml")
		h.Set("X-Accel-Buffering", "no")
		h.Set("Cache-Control", "no-transform") // a compressing proxy would hold the white space back
		c.w.WriteHeader(http.StatusOK)
		c.w, text = begunResponse{c.w}, xml.Header
	}
	// If the connection is broken, the request's context cancels the copy.
	_, _ = io.WriteString(c.w, text)
	_ = http.NewResponseController(c.w).Flush()
}

// begunResponse has sent status 200 and the XML declaration. Only the document tells the client whether it is an error.
type begunResponse struct{ http.ResponseWriter }

// WriteHeader records the real status for logs and metrics.
func (w begunResponse) WriteHeader(status int) { web.ResponseOf(w).RecordStatus(status) }

// Write implements http.ResponseWriter.
func (w begunResponse) Write(p []byte) (int, error) {
	web.ResponseOf(w).RestartPace()
	return w.ResponseWriter.Write(p)
}

// Unwrap is for http.ResponseController.
func (w begunResponse) Unwrap() http.ResponseWriter { return w.ResponseWriter }
