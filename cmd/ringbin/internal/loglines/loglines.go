// Package loglines buffers a node's request log, so that many lines share one write.
package loglines

import (
	"context"
	"io"
	"log/slog"
	"sync"
	"time"

	"ringbin/api"
	"ringbin/node/audit"
)

// Buffered log lines are flushed after linesPause, or as soon as they reach linesMax.
const (
	linesPause = 100 * time.Millisecond
	linesMax   = 64 << 10 // bytes
)

// Lines is a writer that buffers request log lines for up to linesPause and writes them together. A busy node
// logs thousands of requests a second, and one system call for each line was 4 % of the cost of small downloads.
type Lines struct {
	mu    sync.Mutex
	to    io.Writer
	lines []byte
	later *time.Timer // set while lines wait
}

// New returns a Lines that writes to `to`.
func New(to io.Writer) *Lines { return &Lines{to: to} }

// FlushingHandler returns a handler that passes each record to h, which must write to l. The handler then flushes l
// at once, unless the record is a request log line below the warning level.
func (l *Lines) FlushingHandler(h slog.Handler) slog.Handler { return promptLines{h, l} }

// Write implements io.Writer. It buffers p for at most linesPause.
func (l *Lines) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = audit.AppendPrintable(l.lines, p)
	switch {
	case len(l.lines) >= linesMax:
		l.flush()
	case l.later == nil:
		l.later = time.AfterFunc(linesPause, l.Flush)
	}
	return len(p), nil
}

// Flush writes all buffered lines.
func (l *Lines) Flush() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.flush()
}

func (l *Lines) flush() {
	if l.later != nil {
		l.later.Stop()
		l.later = nil
	}
	if len(l.lines) == 0 {
		return
	}
	_, _ = l.to.Write(l.lines) // there is nowhere to report an error
	l.lines = l.lines[:0]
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
	if r.Level >= slog.LevelWarn || r.Message != api.RequestLine {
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
