// Package resume continues a download after its connection or its source has failed.
package resume

import (
	"context"
	"errors"
	"io"
	"time"

	"ringbin/node/internal/periodic"
)

// The pause between attempts doubles from firstPause to pauseMax.
const (
	firstPause = 50 * time.Millisecond
	pauseMax   = 5 * time.Second
)

// ErrInterrupted means that the connection to a source has failed for too long. It says nothing about the content.
var ErrInterrupted = errors.New("the download was interrupted")

// Policy says which failures are retried, and for how long. An operation fails once it has used up both Tries and
// Patience. Both count from the last byte that arrived, so a download that makes progress never fails.
type Policy struct {
	IsTemporary func(error) bool
	Tries       int
	Patience    time.Duration
	OnRetry     func(cause error) // may be nil
}

// Do calls `attempt` until it succeeds or the policy gives up, and returns its last error.
func (p Policy) Do(ctx context.Context, attempt func() error) error {
	var failures streak
	for {
		err := attempt()
		if err == nil {
			return nil
		}
		if err := p.pauseAfter(ctx, &failures, err); err != nil {
			return err
		}
	}
}

// streak is a series of failures without progress.
type streak struct {
	count int
	since time.Time
	pause time.Duration
}

// pauseAfter records a failure and waits for the next attempt. It returns an error if there is to be none.
func (p Policy) pauseAfter(ctx context.Context, s *streak, cause error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if s.count == 0 {
		s.since = time.Now()
	}
	s.count++
	exhausted := s.count >= p.Tries && time.Since(s.since) >= p.Patience
	if exhausted || !p.IsTemporary(cause) {
		return cause
	}

	if p.OnRetry != nil {
		p.OnRetry(cause)
	}
	s.pause = min(max(2*s.pause, firstPause), pauseMax)
	return periodic.Sleep(ctx, s.pause)
}

// Source opens content from an offset to its end. The content must be the same in each call. A body that breaks off
// must return an error other than io.EOF.
type Source func(ctx context.Context, offset int64) (io.ReadCloser, error)

// Open opens a source at an offset. After a temporary failure, the reader opens it again at the first byte that it
// lacks. Its errors are those of the source, unchanged. Close may be called during a Read, which it interrupts.
func (p Policy) Open(ctx context.Context, source Source, offset int64) (io.ReadCloser, error) {
	ctx, cancel := context.WithCancel(ctx)
	r := &reader{policy: p, source: source, ctx: ctx, cancel: cancel, offset: offset, inUse: make(chan struct{}, 1)}
	if err := r.connect(); err != nil {
		cancel()
		return nil, err
	}
	return r, nil
}

type reader struct {
	policy Policy
	source Source
	ctx    context.Context
	cancel context.CancelFunc

	// inUse has an element during Read and Close, and protects the fields below. A mutex would stop virtual time.
	inUse    chan struct{}
	body     io.ReadCloser // nil after a failure
	offset   int64
	failures streak
	err      error // final
}

func (r *reader) connect() error {
	for {
		body, err := r.source(r.ctx, r.offset)
		if err == nil {
			r.body = body
			return nil
		}
		if err := r.policy.pauseAfter(r.ctx, &r.failures, err); err != nil {
			return err
		}
	}
}

func (r *reader) disconnect() {
	if r.body != nil {
		_ = r.body.Close() // it was only read
		r.body = nil
	}
}

// Read implements io.Reader.
func (r *reader) Read(p []byte) (int, error) {
	r.inUse <- struct{}{}
	defer func() { <-r.inUse }()

	for r.err == nil {
		if r.body == nil {
			r.err = r.connect()
			continue
		}

		n, err := r.body.Read(p)
		if n > 0 {
			r.offset += int64(n)
			r.failures = streak{}
		}
		if err == nil || err == io.EOF { // an error that wraps io.EOF is a broken connection
			return n, err
		}

		r.disconnect()
		r.err = r.policy.pauseAfter(r.ctx, &r.failures, err)
		if n > 0 {
			return n, nil
		}
	}
	return 0, r.err
}

// Close implements io.Closer.
func (r *reader) Close() error {
	r.cancel()
	r.inUse <- struct{}{}
	defer func() { <-r.inUse }()

	r.disconnect()
	r.err = io.ErrClosedPipe
	return nil
}
