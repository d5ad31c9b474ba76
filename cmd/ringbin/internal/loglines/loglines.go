// Package loglines buffers a node's request log, so that many lines share one write, and a reader that stalls blocks nothing.
package loglines

import (
	"cmp"
	"context"
	"io"
	"log/slog"
	"sync"
	"time"

	"ringbin/node/audit"
)

// Limits of Lines.
const (
	linesPause   = 100 * time.Millisecond // after which buffered lines are flushed
	linesMax     = 64 << 10               // bytes that are flushed immediately
	stalledAfter = time.Second            // how long a flush waits for the reader
	queueMax     = 1 << 20                // bytes that wait for a stalled reader; further lines are dropped
)

// Lines is a writer that buffers request log lines for up to linesPause and writes them together. A busy node
// logs thousands of requests a second, and one system call for each line was 4 % of the cost of small downloads.
//
// If the reader stalls, no caller waits for it again until it has caught up.
type Lines struct {
	routine string // the message of the lines about requests
	to      io.Writer
	logger  *slog.Logger // reports dropped lines; set by FlushingHandler

	mu      sync.Mutex // protects the fields below; never held during a write
	lines   []byte
	spare   []byte        // the buffer of the last write
	later   *time.Timer   // set while lines wait
	due     chan struct{} // not nil if the lines must be written now; closed when they are
	writing chan struct{} // not nil during a write; closed after it
	stalled bool
	dropped int
}

// New returns a Lines that writes to `to`.
func New(to io.Writer) *Lines { return &Lines{to: to, logger: slog.New(slog.DiscardHandler)} }

// FlushingHandler returns a handler that passes each record to h, which must write to l. The handler then flushes l
// immediately, unless the record has the message `routine` and is below the warning level. Call it before l is used.
func (l *Lines) FlushingHandler(h slog.Handler, routine string) slog.Handler {
	l.routine = routine
	l.logger = slog.New(promptLines{h, l})
	return l.logger.Handler()
}

// FlushingWriter returns a writer that flushes l after each write.
func (l *Lines) FlushingWriter() io.Writer { return promptText{l} }

// Write implements io.Writer. It buffers p for at most linesPause, unless the reader has stalled.
func (l *Lines) Write(p []byte) (int, error) {
	l.mu.Lock()
	if l.stalled && len(l.lines) >= queueMax {
		l.dropped++
	} else {
		l.lines = audit.AppendPrintable(l.lines, p)
	}
	full := len(l.lines) >= linesMax
	if !full && l.later == nil {
		l.later = time.AfterFunc(linesPause, l.Flush)
	}
	l.mu.Unlock()
	if full {
		l.Flush()
	}
	return len(p), nil
}

// Flush writes all buffered lines, and waits for that unless the reader has stalled.
func (l *Lines) Flush() {
	written := l.beginFlush()
	if written == nil {
		return
	}
	select {
	case <-written:
	case <-time.After(stalledAfter):
		l.mu.Lock()
		defer l.mu.Unlock()
		l.stalled = l.writing != nil
	}
}

// beginFlush returns a channel that is closed when the buffered lines are written, or nil if there is no need to wait.
func (l *Lines) beginFlush() (written chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.later != nil {
		l.later.Stop()
		l.later = nil
	}
	if len(l.lines) > 0 && l.due == nil {
		l.due = make(chan struct{})
	}
	written = cmp.Or(l.due, l.writing)
	if l.due != nil && l.writing == nil {
		go l.writeWhileDue(l.takeDue()) // nothing can interrupt a write to a full pipe, so the process may exit without it
	}
	if l.stalled {
		return nil
	}
	return written
}

// takeDue returns the lines for the next write. The caller holds l.mu.
func (l *Lines) takeDue() (batch []byte) {
	batch, l.lines, l.spare = l.lines, l.spare, nil
	l.writing, l.due = l.due, nil
	return batch
}

func (l *Lines) writeWhileDue(batch []byte) {
	dropped := 0
	for batch != nil {
		_, _ = l.to.Write(batch) // there is nowhere to report an error
		l.mu.Lock()
		close(l.writing)
		l.spare, l.writing, batch = batch[:0], nil, nil
		if l.due != nil {
			batch = l.takeDue()
		} else {
			dropped, l.dropped, l.stalled = l.dropped, 0, false
		}
		l.mu.Unlock()
	}
	if dropped > 0 {
		l.logger.Error("log lines were dropped, because the reader of standard error had stalled", "lines", dropped)
	}
}

type promptText struct{ lines *Lines }

// Write implements io.Writer.
func (w promptText) Write(p []byte) (int, error) {
	defer w.lines.Flush()
	return w.lines.Write(p)
}

// promptLines flushes the lines after each warning, and after each line that is not about a request.
// So if the process dies, the lines that explain why are already in the log.
type promptLines struct {
	slog.Handler

	lines *Lines
}

// Handle implements slog.Handler.
func (h promptLines) Handle(ctx context.Context, r slog.Record) error {
	err := h.Handler.Handle(ctx, r)
	if r.Level >= slog.LevelWarn || r.Message != h.lines.routine {
		h.lines.Flush()
	}
	return err
}

// WithAttrs implements slog.Handler.
func (h promptLines) WithAttrs(attrs []slog.Attr) slog.Handler {
	return promptLines{h.Handler.WithAttrs(attrs), h.lines}
}

// WithGroup implements slog.Handler.
func (h promptLines) WithGroup(name string) slog.Handler {
	return promptLines{h.Handler.WithGroup(name), h.lines}
}
