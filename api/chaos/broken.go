package chaos

import (
	"cmp"
	"errors"
	"io"
	"net/http"
	"strconv"
)

const (
	// assumedLength stands for the length of a request that declares none.
	assumedLength = 64 << 10
	// swallowedMax is how much of a stalled request the relay discards, as the buffers of a network would. A server
	// notices that a client has hung up only by reading.
	swallowedMax = 1 << 20
)

var errBroken = errors.New("the relay has broken the connection")

// withBrokenBody returns a copy of a request whose body fails before its end.
func (e *exchange) withBrokenBody(r *http.Request) *http.Request {
	length := r.ContentLength
	if length < 0 {
		length = assumedLength
	}

	broken := r.WithContext(r.Context())
	broken.Body = &brokenBody{ReadCloser: r.Body, left: int64(e.share * float64(length)), beforeFailing: func() {
		if e.isStall() && !e.stalled.Load() {
			_, _ = io.CopyN(io.Discard, r.Body, swallowedMax) // the body fails either way
		}
		e.stall(r.Context())
	}}
	return broken
}

// brokenBody passes some bytes of a request, and never reports their end.
type brokenBody struct {
	io.ReadCloser

	left          int64
	beforeFailing func()
}

func (b *brokenBody) Read(p []byte) (int, error) {
	if b.left == 0 {
		b.beforeFailing()
		return 0, io.ErrUnexpectedEOF
	}

	n, err := b.ReadCloser.Read(p[:min(int64(len(p)), b.left)])
	b.left -= int64(n)
	if errors.Is(err, io.EOF) {
		b.left = 0
		return n, nil
	}
	return n, err
}

// brokenResponse passes a share of a response's body. It holds the headers back until the body begins, so a response
// without a body is lost.
type brokenResponse struct {
	http.ResponseWriter

	share  float64
	status int
	began  bool
	left   int64 // bytes that may still pass, once the body has begun
	broken bool
}

func isInterim(status int) bool { return status < http.StatusOK }

func (b *brokenResponse) WriteHeader(status int) {
	if isInterim(status) {
		b.ResponseWriter.WriteHeader(status)
		return
	}
	b.status = status
}

func (b *brokenResponse) Write(p []byte) (int, error) {
	if b.broken {
		return 0, errBroken
	}
	if len(p) == 0 {
		return 0, nil
	}
	if !b.began {
		b.begin(len(p))
	}

	n, err := b.ResponseWriter.Write(p[:min(int64(len(p)), b.left)])
	b.left -= int64(n)
	if err != nil || n == len(p) {
		return n, err
	}

	b.broken = true
	return n, errors.Join(errBroken, b.FlushError())
}

// begin sends the headers. A body of unknown length breaks within its first write.
func (b *brokenResponse) begin(firstWrite int) {
	length, err := strconv.ParseInt(b.Header().Get("Content-Length"), 10, 64)
	if err != nil {
		length = int64(firstWrite)
	}

	b.began = true
	b.left = int64(b.share * float64(length))
	b.ResponseWriter.WriteHeader(cmp.Or(b.status, http.StatusOK))
}

// FlushError keeps an [http.ResponseController] from sending the headers early.
func (b *brokenResponse) FlushError() error {
	if !b.began {
		return nil
	}
	return http.NewResponseController(b.ResponseWriter).Flush()
}

// Unwrap lets a node set its deadlines.
func (b *brokenResponse) Unwrap() http.ResponseWriter { return b.ResponseWriter }
