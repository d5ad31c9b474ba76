package simnet

import (
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// listener is a listening port.
type listener struct {
	host   *Host
	addr   address
	queue  chan *conn
	once   sync.Once
	closed chan struct{}
}

// Accept implements net.Listener.
func (ln *listener) Accept() (net.Conn, error) {
	select {
	case c := <-ln.queue:
		return c, nil
	case <-ln.closed:
	case <-ln.host.gone:
	}
	return nil, opError("accept", net.ErrClosed)
}

// Close implements net.Listener. It also closes the connections that wait for
// Accept.
func (ln *listener) Close() error {
	ln.once.Do(func() {
		close(ln.closed)
		n := ln.host.net
		n.mu.Lock()
		if n.listeners[string(ln.addr)] == ln {
			delete(n.listeners, string(ln.addr))
		}
		n.mu.Unlock()
		for {
			select {
			case c := <-ln.queue:
				_ = c.Close()
			default:
				return
			}
		}
	})
	return nil
}

// Addr implements net.Listener.
func (ln *listener) Addr() net.Addr { return ln.addr }

// conn is one end of a connection.
type conn struct {
	local, remote address
	in, out       *stream
}

var _ net.Conn = (*conn)(nil)

func (n *Network) connect(a, b *Host, from, to address) (dialed, accepted *conn) {
	there, back := newStream(n, a, b), newStream(n, b, a)
	return &conn{local: from, remote: to, in: back, out: there}, &conn{local: to, remote: from, in: there, out: back}
}

// Read implements net.Conn.
func (c *conn) Read(p []byte) (int, error) { return c.in.read(p) }

// Write implements net.Conn.
func (c *conn) Write(p []byte) (int, error) {
	n, err := c.out.write(p)
	if err != nil && err == errReset { //nolint:errorlint // always returned unwrapped
		c.in.fail(err)
	}
	return n, err
}

// Close implements net.Conn. Bytes written before it still arrive.
func (c *conn) Close() error {
	c.in.fail(opError("read", net.ErrClosed))
	c.out.closeWrite()
	return nil
}

// LocalAddr implements net.Conn.
func (c *conn) LocalAddr() net.Addr { return c.local }

// RemoteAddr implements net.Conn.
func (c *conn) RemoteAddr() net.Addr { return c.remote }

// SetDeadline implements net.Conn.
func (c *conn) SetDeadline(t time.Time) error {
	c.in.setDeadline(&c.in.readBy, t)
	c.out.setDeadline(&c.out.writeBy, t)
	return nil
}

// SetReadDeadline implements net.Conn.
func (c *conn) SetReadDeadline(t time.Time) error {
	c.in.setDeadline(&c.in.readBy, t)
	return nil
}

// SetWriteDeadline implements net.Conn.
func (c *conn) SetWriteDeadline(t time.Time) error {
	c.out.setDeadline(&c.out.writeBy, t)
	return nil
}

// stream is one direction of a connection. Bytes arrive complete and in order,
// or the connection breaks.
type stream struct {
	net      *Network
	from, to *Host

	mu              sync.Mutex // protects the fields below; never held while waiting
	segments        []segment
	buffered        int       // bytes written and not read yet
	last            time.Time // arrival time of the newest segment
	finished        bool      // the writer closed it
	broken          error     // the error for both ends
	readBy, writeBy time.Time
	changed         chan struct{} // closed and replaced at each change
}

// segment is a chunk of a stream that arrives at a given time. An empty segment marks the
// end of the stream.
type segment struct {
	b  []byte
	at time.Time
}

func newStream(n *Network, from, to *Host) *stream {
	return &stream{net: n, from: from, to: to, changed: make(chan struct{})}
}

var errReset = opError("write", syscall.ECONNRESET)

// wakeLocked wakes the goroutines that wait for a change.
func (s *stream) wakeLocked() {
	close(s.changed)
	s.changed = make(chan struct{})
}

func (s *stream) setDeadline(by *time.Time, t time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	*by = t
	s.wakeLocked()
}

// fail breaks the stream at once and drops the bytes in flight.
func (s *stream) fail(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.broken == nil {
		s.broken, s.segments, s.buffered = err, nil, 0
		s.wakeLocked()
	}
}

// closeWrite closes the stream for writing, like a TCP FIN. The reader gets io.EOF after all bytes written earlier.
func (s *stream) closeWrite() {
	delay, _, _ := s.net.randomPacketFaults()
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.finished {
		s.finished = true
		s.sendLocked(nil, delay)
	}
}

func (s *stream) sendLocked(b []byte, delay time.Duration) {
	at := time.Now().Add(delay)
	if at.Before(s.last) {
		at = s.last
	}
	if rate := s.net.Links.FaultsOf(s.from.machine, s.to.machine).BytesPerSecond; rate > 0 {
		at = at.Add(time.Duration(len(b)) * time.Second / time.Duration(rate))
	}
	s.last = at
	s.segments = append(s.segments, segment{b: b, at: at})
	s.buffered += len(b)
	s.wakeLocked()
}

func (s *stream) write(p []byte) (int, error) {
	written := 0
	for written < len(p) {
		delay, lost, reset := s.net.randomPacketFaults()
		linkDelay, linkReset := s.net.randomLinkFaults(s.from.machine, s.to.machine)
		if (reset || linkReset) && !s.to.isDown() {
			s.fail(errReset)
			return written, errReset
		}
		if lost {
			delay += resendAfter
		}
		n, err := s.sendSegment(p[written:], delay+linkDelay)
		if err != nil {
			return written, err
		}
		written += n
	}
	return written, nil
}

// sendSegment waits until the send window has room, then sends up to segmentBytes of p as one segment. It
// returns the number of bytes sent.
func (s *stream) sendSegment(p []byte, delay time.Duration) (int, error) {
	for {
		dead, ended := s.to.isVisiblyDown()
		s.mu.Lock()
		switch {
		case s.from.isDown() || s.finished:
			s.mu.Unlock()
			return 0, opError("write", net.ErrClosed)
		case s.broken != nil || dead:
			s.mu.Unlock()
			return 0, opError("write", syscall.EPIPE)
		case hasPassed(s.writeBy):
			s.mu.Unlock()
			return 0, opError("write", os.ErrDeadlineExceeded)
		case s.buffered < windowBytes:
			n := min(len(p), segmentBytes)
			s.sendLocked(append([]byte(nil), p[:n]...), delay)
			s.mu.Unlock()
			return n, nil
		}
		w := waiting{changed: s.changed, own: s.from.gone, peer: ended, until: s.writeBy}
		s.mu.Unlock()
		w.wait()
	}
}

func (s *stream) read(p []byte) (int, error) {
	for {
		dead, ended := s.from.isVisiblyDown()
		cut, mended := s.net.Links.Blocked(s.from.machine, s.to.machine)
		s.mu.Lock()
		w := waiting{changed: s.changed, own: s.to.gone, peer: ended, until: s.readBy}
		switch {
		case s.to.isDown():
			s.mu.Unlock()
			return 0, opError("read", net.ErrClosed)
		case s.broken != nil:
			err := s.broken
			s.mu.Unlock()
			return 0, err
		case hasPassed(s.readBy):
			s.mu.Unlock()
			return 0, opError("read", os.ErrDeadlineExceeded)
		case dead:
			s.mu.Unlock()
			return 0, opError("read", syscall.ECONNRESET)
		case cut:
			w.mended = mended
		case len(s.segments) > 0 && !hasPassed(s.segments[0].at):
			if at := s.segments[0].at; w.until.IsZero() || at.Before(w.until) {
				w.until = at
			}
		case len(s.segments) > 0:
			n, err := s.takeLocked(p)
			s.mu.Unlock()
			return n, err
		}
		s.mu.Unlock()
		w.wait()
	}
}

// takeLocked copies bytes from the oldest queued segment into p. An empty segment marks the end of
// the stream. It stays in the queue, so that every later read returns io.EOF too.
func (s *stream) takeLocked(p []byte) (int, error) {
	first := &s.segments[0]
	if len(first.b) == 0 {
		return 0, io.EOF
	}
	n := copy(p, first.b)
	if first.b = first.b[n:]; len(first.b) == 0 {
		s.segments = s.segments[1:]
	}
	full := s.buffered >= windowBytes
	if s.buffered -= n; full {
		s.wakeLocked()
	}
	return n, nil
}

// hasPassed reports whether the deadline t has passed. The zero time means no deadline.
func hasPassed(t time.Time) bool { return !t.IsZero() && !time.Now().Before(t) }

// waiting is the set of events that wake a blocked read or write: the stream changes, the local or
// the remote machine goes down, a cut is healed, or a deadline passes.
type waiting struct {
	changed, own, peer, mended <-chan struct{}
	until                      time.Time
}

func (w waiting) wait() {
	var late <-chan time.Time
	if !w.until.IsZero() {
		t := time.NewTimer(time.Until(w.until))
		defer t.Stop()
		late = t.C
	}
	select {
	case <-w.changed:
	case <-w.own:
	case <-w.peer:
	case <-w.mended:
	case <-late:
	}
}
