package web

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"
)

// Many clients send a whole request before they read a byte of the response. When
// a server answers earlier, stops reading and closes, the kernel resets the connection, and the
// client loses the response that it had already received. So the server answers, and then reads and
// drops what the client still sends. In nginx this is called a lingering close.
const (
	lingersMax     = 256             // connections that linger; further ones are closed immediately
	lingerBytesMax = 1 << 30         // read and dropped from one client
	lingerFor      = time.Minute     // for one client in total
	lingerPause    = 5 * time.Second // between two reads
	lingerBuffer   = 64 << 10        // read at a time
	restMax        = 256 << 10       // net/http reads up to this much before it answers, and keeps the connection
	continueWithin = time.Second     // how long clients wait for 100-continue before they send anyway; curl's default
)

// Linger keeps a connection open if the response was sent before the whole request had arrived. It discards the
// rest of the request, up to a limit, so that closing the connection does not make the client lose the response.
type Linger struct {
	closing context.Context // ends when the node closes
	slots   chan struct{}
}

// NewLinger returns a Linger that stops waiting for clients when the context `closing` is done.
func NewLinger(closing context.Context) *Linger {
	return &Linger{closing: closing, slots: make(chan struct{}, lingersMax)}
}

// DrainAfterResponse must be called when the handler has returned. If the response began before the client had sent its whole
// request, it flushes the response, then reads and discards the rest of the request.
func (l *Linger) DrainAfterResponse(w *Response) {
	if !w.early {
		return
	}
	// This empty write sends nothing, but it keeps net/http from sending 100 Continue when the body is read
	// below. That status would invite the client to send a body that is no longer needed.
	_, _ = w.ResponseWriter.Write(nil)
	if w.ctl.Flush() != nil {
		return // the client is gone
	}
	select {
	case l.slots <- struct{}{}:
		defer func() { <-l.slots }()
	default:
		return
	}
	w.body.discardRest(l.closing)
}

// discardRest discards the rest of the body until it ends, the client stalls, or a limit is reached. If the body has
// not ended by then, discardRest sets an expired read deadline, so that net/http closes the connection without reading
// more.
func (b *Body) discardRest(closing context.Context) {
	past := time.Unix(1, 0)
	defer context.AfterFunc(closing, func() { _ = b.ctl.SetReadDeadline(past) })()
	end := time.Now().Add(lingerFor)
	buffer := make([]byte, lingerBuffer)
	for left := int64(lingerBytesMax); left > 0; {
		now := time.Now()
		if !now.Before(end) {
			break
		}
		if err := b.ctl.SetReadDeadline(earlier(now.Add(lingerPause), end)); err != nil || closing.Err() != nil {
			break
		}
		n, err := b.body.Read(buffer)
		left -= int64(n)
		if err != nil {
			b.done.Store(errors.Is(err, io.EOF))
			break
		}
	}
	if !b.done.Load() {
		_ = b.ctl.SetReadDeadline(past)
	}
}

func earlier(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}

// hasTooMuchUnread reports whether too much of the request body is unread for net/http to drain it before responding.
// It is always false for HTTP/2, which can abandon a request's stream without closing the connection.
func (b *Body) hasTooMuchUnread(status int) bool {
	switch {
	case b.proto != 1 || b.done.Load():
		return false
	case b.read.Load() == 0 && b.expects && time.Since(b.start) < continueWithin:
		return false // the client waits for 100-continue: it has sent nothing
	case b.length >= 0 && b.closes:
		return b.length > b.read.Load() // net/http drains only connections that it reuses
	case b.length >= 0:
		return b.length-b.read.Load() > restMax
	case status < http.StatusMultipleChoices:
		// The handler succeeded, but may have left a few bytes unread, such as those after the last boundary of
		// a multipart form. Drain them, so that the connection can be reused.
		_, err := io.CopyN(io.Discard, b.body, restMax)
		b.done.Store(errors.Is(err, io.EOF))
		return err == nil
	}
	return true
}

func expectsContinue(r *http.Request) bool {
	return r.ProtoAtLeast(1, 1) && strings.EqualFold(r.Header.Get("Expect"), "100-continue")
}
