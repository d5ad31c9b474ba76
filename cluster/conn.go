package cluster

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"math"
	"net"
	"sync"

	"ringbin/storage"
)

// Buffer sizes of a Conn. A TLS record holds 16 KiB, and one system call for
// each record costs about as much as encrypting it.
const (
	recordBytes      = 16 << 10
	writeBytesMax    = 17 * recordBytes      // most bytes per write; enough for one blob chunk and its checksum
	writeBufferBytes = writeBytesMax + 8<<10 // with the overhead of the TLS records
	readBufferBytes  = 128 << 10
)

// Conn is a TLS connection between nodes that moves large amounts of data with
// few system calls. It holds no buffers while it is idle.
//
// One goroutine may write at a time, and one may read. If a second goroutine
// writes during a Write, its bytes are sent in order, but its own Write may
// return before that.
type Conn struct {
	*tls.Conn

	raw *rawConn
}

// HandshakeAsClient finishes the TLS handshake on raw, a connection that this node dialed. peer is the id of
// the node that must answer; "" accepts any member. Client closes raw when it fails.
func (i *Identity) HandshakeAsClient(ctx context.Context, raw net.Conn, peer storage.NodeID, alpn string) (*Conn, error) {
	below := &rawConn{Conn: raw}
	c := &Conn{Conn: tls.Client(below, i.ClientTLS(peer, alpn)), raw: below}
	if err := c.HandshakeContext(ctx); err != nil {
		return nil, errors.Join(err, raw.Close())
	}
	i.hosts.Add(raw.RemoteAddr().String())
	return c, nil
}

// newServerConn returns the server side of a TLS connection, before its handshake.
func newServerConn(raw net.Conn, c *tls.Config) *Conn {
	below := &rawConn{Conn: raw}
	return &Conn{Conn: tls.Server(below, c), raw: below}
}

// Write implements net.Conn.
func (c *Conn) Write(p []byte) (int, error) {
	written := 0
	for {
		part := p[written:min(len(p), written+writeBytesMax)]
		n, err := c.write(part)
		if written += n; err != nil || written == len(p) {
			return written, err
		}
	}
}

// write sends p in one system call, even if p takes several TLS records.
func (c *Conn) write(p []byte) (int, error) {
	if len(p) <= recordBytes || !c.raw.startBuffering() {
		return c.Conn.Write(p) // unwrapped, because net/http inspects the error
	}
	n, err := c.Conn.Write(p)
	if failed := c.raw.flush(); err == nil && failed != nil {
		return 0, failed
	}
	return n, err // unwrapped, because net/http inspects the error
}

// ReadFrom implements io.ReaderFrom. net/http calls it to send bodies of a known length. If the body
// implements io.WriterTo, ReadFrom lets the body write its chunks to c directly. io.Copy would copy the
// chunks through a buffer, and change their boundaries.
func (c *Conn) ReadFrom(r io.Reader) (int64, error) {
	body, ok := r.(*io.LimitedReader)
	if !ok {
		body = &io.LimitedReader{R: r, N: math.MaxInt64}
	}
	parts, ok := body.R.(io.WriterTo)
	if !ok {
		return io.Copy(struct{ io.Writer }{c}, r) // unwrapped, because net/http inspects the error
	}
	n, err := parts.WriteTo(&limitedWriter{c: c, left: body.N})
	if body.N -= n; errors.Is(err, errLimit) {
		return n, nil
	}
	return n, err // unwrapped, because net/http inspects the error
}

var errLimit = errors.New("a body continues after its declared length")

// limitedWriter writes up to left bytes to c, and fails with errLimit after
// that.
type limitedWriter struct {
	c    *Conn
	left int64
}

// Write implements io.Writer.
func (w *limitedWriter) Write(p []byte) (int, error) {
	fits := p[:min(int64(len(p)), w.left)]
	n, err := w.c.Write(fits)
	if w.left -= int64(n); err == nil && len(fits) < len(p) {
		err = errLimit
	}
	return n, err
}

// rawConn is the buffered network connection underneath a TLS connection. It relies on crypto/tls to
// serialize calls of Write, and calls of Read.
type rawConn struct {
	net.Conn

	mu        sync.Mutex // protects the next four fields; unlocked while data is sent
	buffering bool
	writeBuf  *[writeBufferBytes]byte
	buffered  []byte // records that TLS has written since startBuffering; begins in writeBuf
	err       error  // error of a failed flush; later writes fail too, as part of a TLS record is missing

	unread  []byte // received but not returned yet; only Read uses this field and the next two
	readBuf *[readBufferBytes]byte
	filled  bool // the last read filled its buffer, so more data is probably waiting
}

var (
	writeBuffers = sync.Pool{New: func() any { return new([writeBufferBytes]byte) }}
	readBuffers  = sync.Pool{New: func() any { return new([readBufferBytes]byte) }}
)

// startBuffering makes Write buffer its data until flush is called. It returns false if buffering
// is already on.
func (r *rawConn) startBuffering() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.buffering {
		return false
	}
	r.writeBuf, _ = writeBuffers.Get().(*[writeBufferBytes]byte)
	r.buffered, r.buffering = r.writeBuf[:0], true
	return true
}

// Write implements net.Conn.
func (r *rawConn) Write(p []byte) (int, error) {
	r.mu.Lock()
	if r.err != nil {
		defer r.mu.Unlock()
		return 0, r.err
	}
	if r.buffering {
		defer r.mu.Unlock()
		r.buffered = append(r.buffered, p...)
		return len(p), nil
	}
	r.mu.Unlock()
	return r.Conn.Write(p)
}

// flush sends the buffered data and ends buffering.
func (r *rawConn) flush() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	writeBuf := r.writeBuf
	for len(r.buffered) > 0 && r.err == nil {
		buffered := r.buffered
		r.buffered = nil // TLS may add more while this is sent
		r.mu.Unlock()
		_, err := r.Conn.Write(buffered)
		r.mu.Lock()
		r.err = err
	}
	r.buffered, r.writeBuf, r.buffering = nil, nil, false
	writeBuffers.Put(writeBuf)
	return r.err
}

// Read implements net.Conn.
func (r *rawConn) Read(p []byte) (int, error) {
	if r.readBuf == nil {
		if !r.filled {
			n, err := r.Conn.Read(p)
			r.filled = n == len(p)
			return n, err
		}
		readBuf, _ := readBuffers.Get().(*[readBufferBytes]byte)
		n, err := r.Conn.Read(readBuf[:])
		if n == 0 {
			readBuffers.Put(readBuf)
			return 0, err
		}
		r.readBuf, r.unread, r.filled = readBuf, readBuf[:n], n == len(readBuf)
	}
	n := copy(p, r.unread)
	if r.unread = r.unread[n:]; len(r.unread) == 0 {
		readBuffers.Put(r.readBuf)
		r.readBuf = nil
	}
	return n, nil
}
