package web

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"ringbin/testcluster/testenv"
)

// lingering serves h as a node does.
func lingering(l *Linger, h http.HandlerFunc) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r = r.WithContext(r.Context())
		sent := EnforceMinRate(w, r)
		h(sent, r)
		sent.ExtendFlushDeadline()
		l.DrainAfterResponse(sent)
	})
}

func refuse(w http.ResponseWriter, _ *http.Request) {
	_ = WriteJSON(w, http.StatusPaymentRequired, "no")
}

func accept(w http.ResponseWriter, _ *http.Request) { _ = WriteJSON(w, http.StatusCreated, "yes") }

func refuseAfter(n int64) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.CopyN(io.Discard, r.Body, n)
		refuse(w, r)
	}
}

// chunked is a body sent in chunks of 64 KiB.
func chunked(body string) string {
	var b strings.Builder
	for chunk := range slices.Chunk([]byte(body), 64<<10) {
		fmt.Fprintf(&b, "%x\r\n%s\r\n", len(chunk), chunk)
	}
	return b.String() + "0\r\n\r\n"
}

// Most clients send the whole request before they read. They get an early
// answer all the same. Afterwards the connection can take another request, or
// it is closed.
func TestEarlyResponseArrives(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const large = 8 << 20
	body := strings.Repeat("x", large)
	length := fmt.Sprintf("Content-Length: %d\r\n", large)
	for _, tt := range []struct {
		name    string
		handler http.HandlerFunc
		head    string // behind the request line
		body    string
		status  int
		stays   bool // the connection
	}{
		{"nothing is read", refuse, "HTTP/1.1\r\nHost: a\r\n" + length, body, 402, false},
		{"a part is read", refuseAfter(3 << 20), "HTTP/1.1\r\nHost: a\r\n" + length, body, 402, false},
		{"the last MiB is left", refuseAfter(large - 1<<20), "HTTP/1.1\r\nHost: a\r\n" + length, body, 402, false},
		{"little is left", refuseAfter(large - 1000), "HTTP/1.1\r\nHost: a\r\n" + length, body, 402, true},
		{"a small body", refuse, "HTTP/1.1\r\nHost: a\r\nContent-Length: 1000\r\n", body[:1000], 402, true},
		{"all is read", refuseAfter(large + 1), "HTTP/1.1\r\nHost: a\r\n" + length, body, 402, true},
		{"accepted unread", accept, "HTTP/1.1\r\nHost: a\r\n" + length, body, 201, false},
		{"chunks", refuse, "HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n", chunked(body), 402, false},
		{"chunks, a part is read", refuseAfter(3 << 20), "HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n", chunked(body), 402, false},
		{"chunks, accepted unread", accept, "HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n", chunked(body), 201, false},
		{"chunks, accepted before the last one", func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.CopyN(io.Discard, r.Body, large)
			accept(w, r)
		}, "HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n", chunked(body), 201, true},
		{"HTTP/1.0", refuse, "HTTP/1.0\r\n" + length, body, 402, false},
		{"the handler closes the body", func(w http.ResponseWriter, r *http.Request) {
			_ = r.Body.Close()
			refuse(w, r)
		}, "HTTP/1.1\r\nHost: a\r\n" + length, body, 402, false},
		{"it does not wait for 100-continue", func(w http.ResponseWriter, r *http.Request) {
			time.Sleep(continueWithin + 50*time.Millisecond)
			refuse(w, r)
		}, "HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\n" + length, body, 402, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			s := httptest.NewServer(lingering(NewLinger(t.Context()), tt.handler))
			defer s.Close()
			conn, err := (&net.Dialer{}).DialContext(t.Context(), "tcp", s.Listener.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = conn.Close() }()
			_ = conn.SetDeadline(time.Now().Add(time.Minute))
			if _, err := io.WriteString(conn, "POST / "+tt.head+"\r\n"+tt.body); err != nil {
				t.Fatalf("the server does not take the request: %v", err)
			}
			in := bufio.NewReader(conn)
			if got := readStatus(t, in); got != tt.status {
				t.Fatalf("%d, want %d", got, tt.status)
			}
			_, _ = io.WriteString(conn, "GET / HTTP/1.1\r\nHost: a\r\n\r\n")
			if _, err := in.ReadByte(); (err == nil) != tt.stays {
				t.Errorf("the connection stays: %v; want %v (%v)", err == nil, tt.stays, err)
			}
		})
	}
}

// TestSmallBodyIsDrainedBeforeClose uses a connection without buffers, on which an unread body fails the client's write.
func TestSmallBodyIsDrainedBeforeClose(t *testing.T) {
	t.Parallel()
	ln := &pipes{conns: make(chan net.Conn), done: make(chan struct{})}
	s := &http.Server{Handler: lingering(NewLinger(t.Context()), refuse), ReadHeaderTimeout: time.Minute}
	var wg sync.WaitGroup
	defer wg.Wait()
	defer func() { _ = s.Close() }()
	wg.Go(func() { _ = s.Serve(ln) })
	conn := ln.dial()
	wg.Go(func() { _, _ = io.Copy(io.Discard, conn) })
	if _, err := io.WriteString(conn, "POST / HTTP/1.1\r\nHost: a\r\nConnection: close\r\nContent-Length: 200000\r\n\r\n"+strings.Repeat("x", 200_000)); err != nil {
		t.Errorf("the server does not take the request: %v", err)
	}
}

func readStatus(t *testing.T, in *bufio.Reader) int {
	t.Helper()
	resp, err := http.ReadResponse(in, nil)
	if err != nil {
		t.Fatalf("no answer: %v", err)
	}
	defer func() { _ = resp.Body.Close() }()
	if _, err := io.ReadAll(resp.Body); err != nil {
		t.Fatalf("half an answer: %v", err)
	}
	return resp.StatusCode
}

// pipes is a listener of connections in memory.
type pipes struct {
	conns chan net.Conn
	done  chan struct{}
	once  sync.Once
}

func (p *pipes) Accept() (net.Conn, error) {
	select {
	case c := <-p.conns:
		return c, nil
	case <-p.done:
		return nil, net.ErrClosed
	}
}

func (p *pipes) Close() error {
	p.once.Do(func() { close(p.done) })
	return nil
}

func (*pipes) Addr() net.Addr { return &net.UnixAddr{Name: "pipe"} }

func (p *pipes) dial() net.Conn {
	client, server := net.Pipe()
	p.conns <- server
	return client
}

const hugeRequest = "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 99999999999\r\n"

// No client can keep a lingering connection for longer than the limits allow.
func TestLingeringStops(t *testing.T) {
	t.Parallel()
	trickle := func(conn net.Conn) {
		for {
			if _, err := conn.Write([]byte{'x'}); err != nil {
				return
			}
			time.Sleep(lingerPause - time.Second)
		}
	}
	silent := func(conn net.Conn) { _, _ = conn.Read(make([]byte, 1)) }
	flood := func(conn net.Conn) {
		b := make([]byte, 1<<20)
		for {
			if _, err := conn.Write(b); err != nil {
				return
			}
		}
	}
	for _, tt := range []struct {
		name    string
		slots   int
		header  string
		then    func(net.Conn) // returns when the connection is closed
		closes  time.Duration  // when the node closes; 0: it does not
		minimum time.Duration
		maximum time.Duration // net/http itself waits half a second before it closes
	}{
		{"a silent client", 1, "", silent, 0, lingerPause, lingerPause + time.Second},
		{"a slow client", 1, "", trickle, 0, lingerFor, lingerFor + lingerPause},
		{"a client that never ends", 1, "", flood, 0, 0, time.Second},
		{"no place is left", 0, "", silent, 0, 0, time.Second},
		{"the node closes", 1, "", silent, 2 * time.Second, 2 * time.Second, 3 * time.Second},
		{"a client that waits for 100-continue", 1, "Expect: 100-continue\r\n", silent, 0, 0, time.Second},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				closing, closeNode := context.WithCancel(t.Context())
				defer closeNode()
				l := NewLinger(closing)
				l.slots = make(chan struct{}, tt.slots)
				ln := &pipes{conns: make(chan net.Conn), done: make(chan struct{})}
				s := &http.Server{Handler: lingering(l, refuse), ReadHeaderTimeout: time.Second}
				var wg sync.WaitGroup
				wg.Go(func() {
					if err := s.Serve(ln); !errors.Is(err, http.ErrServerClosed) {
						t.Error(err)
					}
				})
				conn := ln.dial()
				if _, err := io.WriteString(conn, hugeRequest+tt.header+"\r\n"); err != nil {
					t.Fatal(err)
				}
				if got := readStatus(t, bufio.NewReader(conn)); got != http.StatusPaymentRequired {
					t.Fatal(got)
				}
				start := time.Now()
				if tt.closes > 0 {
					time.AfterFunc(tt.closes, closeNode)
				}
				tt.then(conn)
				if took := time.Since(start); took < tt.minimum || took > tt.maximum {
					t.Errorf("closed after %v, want %v to %v", took, tt.minimum, tt.maximum)
				}
				if err := errors.Join(conn.Close(), s.Shutdown(t.Context())); err != nil {
					t.Error(err)
				}
				wg.Wait()
				if n := len(l.slots); n != 0 {
					t.Errorf("%d places are still taken", n)
				}
			})
		})
	}
}
