package admission

import (
	"context"
	"errors"
	"net"
	"sync"

	"github.com/hashicorp/memberlist"
)

// streamBytesMax is how many bytes memberlist may read from one stream. The limit is needed because memberlist
// buffers a stream before it checks the sender's key. Real streams need only about 300 bytes per node.
const streamBytesMax = 1 << 20

// Streams is a memberlist transport that limits the number of incoming streams with a Limiter. memberlist
// itself accepts any number of streams, and waits 10 s for each. A stream holds its Limiter slot until it
// closes, because memberlist does not report when the sender has authenticated.
type Streams struct {
	memberlist.NodeAwareTransport
	limiter *Limiter
	passed  chan net.Conn
	ctx     context.Context // the lifetime of the streams
	cancel  context.CancelFunc
	wg      sync.WaitGroup
}

// LimitStreams wraps t to limit its incoming streams. Streams from the addresses in hosts get priority.
// The caller must call Shutdown.
func LimitStreams(t memberlist.NodeAwareTransport, hosts *Hosts) *Streams {
	s := &Streams{NodeAwareTransport: t, limiter: NewLimiter(hosts), passed: make(chan net.Conn)}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.wg.Go(s.forwardAdmitted)
	return s
}

// StreamCh implements memberlist.Transport.
func (s *Streams) StreamCh() <-chan net.Conn { return s.passed }

// Shutdown implements memberlist.Transport. It shuts down the wrapped transport, and then closes all streams.
// The order matters: the wrapped transport may block until s has received its last stream.
func (s *Streams) Shutdown() error {
	err := s.NodeAwareTransport.Shutdown()
	s.cancel()
	s.wg.Wait()
	return err
}

func (s *Streams) forwardAdmitted() {
	for {
		select {
		case raw := <-s.NodeAwareTransport.StreamCh():
			c := s.limiter.Admit(s.ctx, raw)
			select {
			case s.passed <- &stream{Conn: c, left: streamBytesMax}:
			case <-c.Context().Done(): // memberlist has stopped
			}
		case <-s.ctx.Done():
			return
		}
	}
}

var errStreamTooLong = errors.New("a gossip stream is too long")

// stream is a connection with a read limit. The field `left` counts the bytes that may still be read.
type stream struct {
	*Conn
	left int
}

// Read implements net.Conn.
func (s *stream) Read(p []byte) (int, error) {
	if s.left == 0 {
		return 0, errStreamTooLong
	}
	n, err := s.Conn.Read(p[:min(len(p), s.left)])
	s.left -= n
	return n, err
}
