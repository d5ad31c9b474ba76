// Package audit records who sent a request and what it touched, and writes the audit log.
//
// The services fill in the [Trail] in a request's context. The HTTP layer adds it to the request's log line, and
// writes that line to a [Log] if the node has one.
package audit

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// Stdout is the path that selects standard output.
const Stdout = "-"

// Limits of a Log.
const (
	queueMax     = 16 << 20               // bytes that wait to be written; further lines are dropped
	bufferKept   = 1 << 20                // a larger buffer is freed after its lines were written
	writePause   = 100 * time.Millisecond // between two writes, so that many lines share one
	reportEvery  = time.Minute            // between two messages about the same problem
	stalledAfter = time.Second            // how long a request waits for space in the queue
	closeWithin  = 3 * time.Second        // for the last write
)

// Log appends lines to a file or to standard output. While the file fails or hangs, lines stay in a bounded
// queue and requests continue. It reopens the file when the path names another one, so rotation needs no signal.
type Log struct {
	path   string
	logger *slog.Logger

	mu         sync.Mutex
	queue      []byte
	writing    int           // bytes that the writer has taken from the queue, but not yet written
	waiting    int           // lines in the queue or with the writer
	stalled    bool          // the last write failed, or the current one hangs
	written    chan struct{} // closed and replaced after each write
	dropLogged time.Time     // when dropped lines were last reported

	dropped, failures atomic.Uint64

	wake, stop, done chan struct{}

	// Only the writer uses the fields below.
	out        io.Writer
	file       *os.File    // nil for standard output
	opened     os.FileInfo // of file
	failLogged time.Time   // when a failed write was last reported; zero while writes succeed
}

// New returns a Log for a path, or nil if the path is empty. It touches no file until [Log.Open].
// Problems are reported to logger.
func New(path string, stdout io.Writer, logger *slog.Logger) *Log {
	if path == "" {
		return nil
	}
	return &Log{path: path, out: stdout, logger: logger, wake: make(chan struct{}, 1), stop: make(chan struct{}), written: make(chan struct{})}
}

// Open opens the file and starts writing. It does nothing if l is nil or already open.
func (l *Log) Open() error {
	if l == nil || l.done != nil {
		return nil
	}
	if l.path == Stdout {
		signal.Ignore(syscall.SIGPIPE) // otherwise the process would exit when the reader of a pipe does
	} else if err := l.openFile(); err != nil {
		return fmt.Errorf("audit-log: %w: name a file in a directory that the node can write to, or - for standard output", err)
	}
	l.start()
	return nil
}

func (l *Log) start() {
	l.done = make(chan struct{})
	go l.run()
}

// Close writes the queued lines, and reports those that it could not write. It does nothing if l is nil or not open.
func (l *Log) Close() {
	if l == nil || l.done == nil {
		return
	}
	close(l.stop)
	select {
	case <-l.done:
	case <-time.After(closeWithin): // a hanging write cannot be cancelled
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.waiting > 0 {
		l.logger.Error("audit log lines were lost at shutdown", "file", l.path, "lines", l.waiting)
	}
}

// Append queues one line. If the queue is full, it waits for a writer that is merely behind. If the writer has failed
// or hangs, Append drops the line and counts it.
func (l *Log) Append(line []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for l.writing+len(l.queue)+len(line) > queueMax {
		if !l.stalled {
			l.awaitWriteLocked()
			continue
		}
		total := l.dropped.Add(1)
		if time.Since(l.dropLogged) >= reportEvery {
			l.dropLogged = time.Now()
			l.logger.Error("dropping audit log lines, because the file fails or is too slow", "file", l.path, "dropped_total", total)
		}
		return
	}
	l.queue, l.waiting = append(l.queue, line...), l.waiting+1
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// awaitWriteLocked releases l.mu until the next write has ended. If that takes too long, the writer counts as stalled.
func (l *Log) awaitWriteLocked() {
	written := l.written
	l.mu.Unlock()
	select {
	case <-written:
	case <-time.After(stalledAfter):
	}
	l.mu.Lock()
	l.stalled = l.stalled || l.written == written
}

// Dropped returns the number of lines that did not fit into the queue.
func (l *Log) Dropped() uint64 { return l.dropped.Load() }

// Failures returns the number of failed writes.
func (l *Log) Failures() uint64 { return l.failures.Load() }

func (l *Log) run() {
	defer close(l.done)
	var batch []byte
	for stopped := false; !stopped; {
		if len(batch) == 0 {
			select {
			case <-l.wake:
			case <-l.stop:
			}
		}
		select {
		case <-time.After(writePause):
		case <-l.stop:
			stopped = true
		}
		batch = l.flush(batch)
	}
	l.closeFile()
}

// flush writes the rest of the previous batch and the queue. It returns what it could not write.
func (l *Log) flush(batch []byte) []byte {
	l.mu.Lock()
	if len(batch) == 0 {
		batch, l.queue = l.queue, batch
	} else {
		batch, l.queue = append(batch, l.queue...), l.queue[:0]
	}
	l.writing = len(batch)
	l.mu.Unlock()
	if len(batch) == 0 {
		return batch
	}
	n, err := l.write(batch)
	l.report(err)
	l.mu.Lock()
	l.writing, l.waiting = len(batch)-n, l.waiting-bytes.Count(batch[:n], []byte{'\n'})
	close(l.written)
	l.stalled, l.written = err != nil, make(chan struct{})
	l.mu.Unlock()
	switch {
	case n < len(batch):
		return batch[n:]
	case cap(batch) > bufferKept:
		return nil
	}
	return batch[:0]
}

// write appends lines to the file that the path names now, and returns how many bytes the file has kept.
func (l *Log) write(lines []byte) (int, error) {
	if l.file == nil {
		return l.out.Write(lines)
	}
	if now, err := os.Stat(l.path); err != nil || !os.SameFile(now, l.opened) {
		if err := l.openFile(); err != nil {
			return 0, err
		}
	}
	n, err := l.file.Write(lines)
	return l.removeHalfLine(lines[:n]), err
}

// removeHalfLine cuts an incomplete line off the bytes that were just written, and returns how many of them the file
// keeps. A full disk can take half a line, whose other half may go to the next file.
func (l *Log) removeHalfLine(written []byte) int {
	whole := bytes.LastIndexByte(written, '\n') + 1
	if whole == len(written) {
		return whole
	}

	info, err := l.file.Stat()
	if err != nil {
		return len(written)
	}
	if err := l.file.Truncate(info.Size() - int64(len(written)-whole)); err != nil {
		return len(written)
	}
	return whole
}

// openFile opens the path, and then closes the previous file.
func (l *Log) openFile() error {
	// O_APPEND lets logrotate truncate the file. O_NONBLOCK makes a named pipe without a reader an error.
	f, err := os.OpenFile(l.path, os.O_WRONLY|os.O_CREATE|os.O_APPEND|syscall.O_NONBLOCK, 0o600)
	if err != nil {
		return err
	}
	info, err := f.Stat()
	if err == nil && info.Mode().IsRegular() {
		if info.Mode().Perm()&0o004 != 0 {
			l.logger.Warn("every user of this machine can read the audit log: remove that permission with chmod o-r", "file", l.path)
		}
		if endsInMidLine(l.path, info.Size()) {
			_, err = f.WriteString("\n")
		}
	}
	if err != nil {
		return errors.Join(err, f.Close())
	}
	l.closeFile()
	l.file, l.opened = f, info
	return nil
}

func (l *Log) closeFile() {
	if l.file == nil {
		return
	}
	if err := l.file.Close(); err != nil {
		l.report(err)
	}
}

// endsInMidLine reports whether a file's last line is incomplete, as it can be after a power failure.
func endsInMidLine(path string, size int64) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }() // it was only read
	var last [1]byte
	_, err = f.ReadAt(last[:], size-1)
	return err == nil && last[0] != '\n'
}

// report counts and logs a failure, and logs the recovery from one.
func (l *Log) report(err error) {
	if err == nil {
		if !l.failLogged.IsZero() {
			l.logger.Warn("the audit log is writable again", "file", l.path, "dropped_total", l.Dropped())
		}
		l.failLogged = time.Time{}
		return
	}
	l.failures.Add(1)
	if time.Since(l.failLogged) >= reportEvery {
		l.failLogged = time.Now()
		l.logger.Error("cannot write the audit log: lines are queued until it is writable", "file", l.path, "err", err)
	}
}
