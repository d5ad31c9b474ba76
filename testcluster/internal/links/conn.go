package links

import (
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// faultyConn is a connection that blocks, as TCP does, while one of its
// directions is cut. No bytes are lost or refused.
type faultyConn struct {
	net.Conn
	l        *Links
	from, to int
	lives    ends
	in, out  burst

	closeOnce sync.Once
	closed    chan struct{}

	mu            sync.Mutex // protects the deadlines
	readDeadline  time.Time
	writeDeadline time.Time
}

func (w *faultyConn) Read(p []byte) (int, error) {
	n, err := w.Conn.Read(p)
	deadline := func() time.Time { return w.readDeadline }
	if waitErr := w.waitWhileCut(w.to, w.from, deadline); waitErr != nil && n == 0 {
		return 0, waitErr
	}
	if late := w.applyFaults(w.to, w.from, &w.in, n, deadline); late != nil && n == 0 {
		return 0, late
	}
	if w.isSevered() {
		return 0, syscall.ECONNRESET
	}
	return n, err
}

func (w *faultyConn) Write(p []byte) (int, error) {
	deadline := func() time.Time { return w.writeDeadline }
	if err := w.applyFaults(w.from, w.to, &w.out, len(p), deadline); err != nil {
		return 0, err
	}
	if err := w.waitWhileCut(w.from, w.to, deadline); err != nil {
		return 0, err
	}
	return w.Conn.Write(p)
}

// isSevered reports whether [Links.Sever] was called for either end's node since the connection was made.
func (w *faultyConn) isSevered() bool {
	lives, _ := w.l.severCounts(w.from, w.to)
	return lives != w.lives
}

// waitWhileCut blocks, like a stalled connection, while the direction is cut. It fails at the deadline, on
// Close, or when [Links.Sever] is called for the node at either end.
func (w *faultyConn) waitWhileCut(from, to int, deadline func() time.Time) error {
	for {
		cut, changed := w.l.Blocked(from, to)
		if w.isSevered() {
			return syscall.ECONNRESET
		}
		if !cut {
			return nil
		}
		w.mu.Lock()
		at := deadline()
		w.mu.Unlock()
		var expired <-chan time.Time
		if !at.IsZero() {
			expired = time.After(time.Until(at))
		}
		select {
		case <-changed:
		case <-expired:
			return os.ErrDeadlineExceeded
		case <-w.closed:
			return net.ErrClosed
		}
	}
}

func (w *faultyConn) Close() error {
	w.closeOnce.Do(func() { close(w.closed) })
	return w.Conn.Close()
}

func (w *faultyConn) SetDeadline(t time.Time) error {
	w.mu.Lock()
	w.readDeadline, w.writeDeadline = t, t
	w.mu.Unlock()
	return w.Conn.SetDeadline(t)
}

func (w *faultyConn) SetReadDeadline(t time.Time) error {
	w.mu.Lock()
	w.readDeadline = t
	w.mu.Unlock()
	return w.Conn.SetReadDeadline(t)
}

func (w *faultyConn) SetWriteDeadline(t time.Time) error {
	w.mu.Lock()
	w.writeDeadline = t
	w.mu.Unlock()
	return w.Conn.SetWriteDeadline(t)
}

// burst records when one direction of a connection last carried bytes. Simulated latency is added
// only at the start of a burst of traffic, not to bytes that follow immediately.
type burst struct {
	mu   sync.Mutex // protects last
	last time.Time
}

// applyFaults applies one direction's [Faults] to a transfer of n bytes. It sleeps to simulate latency
// and limited bandwidth, or resets the connection at random.
func (w *faultyConn) applyFaults(from, to int, b *burst, n int, deadline func() time.Time) error {
	now := w.l.FaultsOf(from, to)
	if now == (Faults{}) || n == 0 {
		return nil
	}
	if now.Reset > 0 && w.l.draw() < now.Reset {
		_ = w.Close() // the returned error reports it
		return &net.OpError{Op: "write", Net: "tcp", Err: syscall.ECONNRESET}
	}
	pause := time.Duration(0)
	if now.BytesPerSecond > 0 {
		pause = time.Duration(int64(n) * int64(time.Second) / now.BytesPerSecond)
	}
	b.mu.Lock()
	if time.Since(b.last) > now.Delay/2 {
		pause += now.Delay
		if now.Jitter > 0 {
			pause += time.Duration(w.l.draw() * float64(now.Jitter))
		}
	}
	b.mu.Unlock()
	err := w.sleep(pause, deadline)
	b.mu.Lock()
	b.last = time.Now()
	b.mu.Unlock()
	return err
}

func (w *faultyConn) sleep(d time.Duration, deadline func() time.Time) error {
	if d <= 0 {
		return nil
	}
	w.mu.Lock()
	at := deadline()
	w.mu.Unlock()
	late := !at.IsZero() && time.Until(at) < d
	if late {
		d = time.Until(at)
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-w.closed:
		return net.ErrClosed
	}
	if late {
		return os.ErrDeadlineExceeded
	}
	return nil
}
