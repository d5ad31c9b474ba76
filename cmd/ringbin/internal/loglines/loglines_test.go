package loglines

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// countingWriter keeps what was written, and the number of writes.
type countingWriter struct {
	mu     sync.Mutex
	buf    bytes.Buffer
	writes int
}

func (w *countingWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.writes++
	return w.buf.Write(p)
}

func (w *countingWriter) messages() (messages string, writes int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	var list []string
	for line := range strings.Lines(w.buf.String()) {
		_, message, _ := strings.Cut(strings.TrimSpace(line), "msg=")
		list = append(list, message)
	}
	return strings.Join(list, ", "), w.writes
}

func TestLogLines(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var out countingWriter
		lines := New(&out)
		log := slog.New(lines.FlushingHandler(slog.NewTextHandler(lines, nil), "request"))
		check := func(when, want string, wantWrites int) {
			t.Helper()
			synctest.Wait()
			if got, writes := out.messages(); got != want || writes != wantWrites {
				t.Errorf("%s: %q in %d writes, want %q in %d", when, got, writes, want, wantWrites)
			}
		}
		log.Info("request", "id", "a")
		log.With("id", "b").Info("request")
		check("at once", "", 0)
		time.Sleep(linesPause)
		check("after the pause", "request id=a, request id=b", 1)
		log.Info("request", "id", "c")
		log.Info("d")
		check("after another line", "request id=a, request id=b, request id=c, d", 2)
		log.Warn("request")
		check("after a warning", "request id=a, request id=b, request id=c, d, request", 3)
		log.Info("request")
		lines.Flush()
		check("after a flush", "request id=a, request id=b, request id=c, d, request, request", 4)
		time.Sleep(2 * linesPause)
		log.Info("request", "k", strings.Repeat("v", linesMax))
		if _, writes := out.messages(); writes != 5 {
			t.Errorf("%d writes after a full buffer, want 5", writes)
		}
	})
}

// TestStalledReader: logging waits only once, the queue is bounded, and the log says how many lines it lacks.
func TestStalledReader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		reader, pipe := io.Pipe()
		lines := New(pipe)
		log := slog.New(lines.FlushingHandler(slog.NewTextHandler(lines, nil), "request"))
		const logged, lineBytes = 3000, 1000
		start := time.Now()
		for range logged {
			log.Warn("line", "k", strings.Repeat("v", lineBytes))
		}
		_, _ = io.WriteString(lines.FlushingWriter(), "text\n")
		if lines.Flush(); time.Since(start) != stalledAfter {
			t.Errorf("logging took %s", time.Since(start))
		}
		var out countingWriter
		go func() { _, _ = io.Copy(&out, reader) }()
		synctest.Wait()
		log.Info("last")
		_ = pipe.Close()
		synctest.Wait()
		got, _ := out.messages()
		kept := strings.Count(got, "line k=")
		if want := fmt.Sprintf(" lines=%d, last", logged+1-kept); kept < 2 || kept > queueMax/lineBytes || !strings.HasSuffix(got, want) {
			t.Errorf("%d lines were kept, and the log ends with %q, want %q", kept, got[max(0, len(got)-100):], want)
		}
	})
}
