package admission

import (
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"
)

// fakeTransport is a transport with nothing but incoming streams. Like that of
// memberlist, its Shutdown waits until the last one is received.
type fakeTransport struct {
	memberlist.NodeAwareTransport
	streams chan net.Conn
	last    net.Conn
}

func (f *fakeTransport) StreamCh() <-chan net.Conn { return f.streams }

func (f *fakeTransport) Shutdown() error {
	f.streams <- f.last
	return nil
}

// Silent streams are closed after a second, long ones after a megabyte, and all
// at the shutdown.
func TestStreams(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := &fakeTransport{streams: make(chan net.Conn)}
		s := LimitStreams(f, new(Hosts))
		open := func() (theirs, received net.Conn) {
			theirs, accepted := connect(t, "192.0.2.1")
			f.streams <- accepted
			return theirs, <-s.StreamCh()
		}
		_, silent := open()
		begin := time.Now()
		if _, err := silent.Read(make([]byte, 1)); err == nil || time.Since(begin) != FirstByteTimeout {
			t.Errorf("silence ends after %v: %v", time.Since(begin), err)
		}

		theirs, long := open()
		go func() { _, _ = theirs.Write(make([]byte, 2*streamBytesMax)) }()
		if n, err := io.Copy(io.Discard, long); n != streamBytesMax || !errors.Is(err, errStreamTooLong) {
			t.Errorf("%d bytes are read: %v", n, err)
		}
		_ = long.Close()

		_, last := connect(t, "192.0.2.1")
		f.last = last
		_, open1 := open()
		begin = time.Now()
		if err := s.Shutdown(); err != nil {
			t.Error(err)
		}
		if _, err := open1.Read(make([]byte, 1)); err == nil || time.Since(begin) != 0 {
			t.Errorf("a stream stays open for %v after the shutdown: %v", time.Since(begin), err)
		}
	})
}
