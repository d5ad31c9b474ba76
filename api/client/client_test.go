package client

import (
	"context"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"ringbin/storage/errcode"
)

const patience = time.Minute // far above the time of any test, so that a needless retry shows

func newClient(t *testing.T, urls ...string) *Client {
	t.Helper()
	c, err := New(urls, "key", patience)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// deadURL returns the URL of a port on which nothing listens. It is the port of a client's connection,
// which stays open until the test ends. So no other server gets the port.
func deadURL(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	conn, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return "http://" + conn.LocalAddr().String()
}

// TestFaultsOfTheClientAreFinal: the client does not send a request again if its own content or key
// is at fault.
func TestFaultsOfTheClientAreFinal(t *testing.T) {
	t.Parallel()
	errDisk := errors.New("input/output error")
	for _, c := range []struct {
		name, key string
		body      io.Reader
		opening   error
		want      string
	}{
		{name: "unreadable", body: io.MultiReader(strings.NewReader("begin"), iotest.ErrReader(errDisk)), want: "input/output error"},
		{name: "shorter than announced", body: strings.NewReader("short"), want: "the content changed while it was sent"},
		{name: "longer than announced", body: strings.NewReader(strings.Repeat("x", 200)), want: "the content changed while it was sent"},
		{name: "gone", opening: errDisk, want: "input/output error"},
		{name: "a key of two lines", key: "a\nb", body: strings.NewReader(""), want: "the key has line breaks or control characters"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				_, _ = io.Copy(io.Discard, r.Body)
			}))
			defer server.Close()
			client, tries := newClient(t, server.URL), 0
			if c.key != "" {
				client.Key = c.key
			}
			resp, err := client.Do(t.Context(), Request{Method: http.MethodPost, Path: "/", Body: func() (io.ReadCloser, int64, error) {
				tries++
				return io.NopCloser(c.body), 100, c.opening
			}})
			if err == nil {
				_ = resp.Body.Close()
			}
			if err == nil || err.Error() != c.want || tries != 1 {
				t.Errorf("%d tries: %v, want %q", tries, err, c.want)
			}
		})
	}
}

// TestWaiting: a client that goes on trying reports why, one time: after three seconds if no node can be reached,
// and else after two. A response is reported in preference to a refused connection. It does not go on if all nodes ask for a longer pause than its timeout.
func TestWaiting(t *testing.T) {
	t.Parallel()
	const dead, busy, full = "http://dead.example", "http://busy.example", "http://full.example"
	for _, tt := range []struct {
		name string
		urls []string
		told time.Duration // when the client reports; -1: never
		ends time.Duration
		last string
	}{
		{"no node", []string{dead, dead}, startingMax, patience, "refused"},
		{"one that is busy", []string{dead, busy}, silentMax, patience, "503"},
		{"a busy one before dead ones", []string{busy, dead, dead}, silentMax, patience, "503"},
		{"a full one and a busy one", []string{busy, full}, silentMax, patience, "503"},
		{"full ones", []string{full, full}, -1, 0, "503"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c, began, told := newClient(t, tt.urls...), time.Now(), 0
				c.http.Transport = transport(func(r *http.Request) (*http.Response, error) {
					resp := &http.Response{Status: "503 busy", StatusCode: http.StatusServiceUnavailable, Header: http.Header{"Retry-After": {"1"}}, Body: http.NoBody, Request: r}
					switch "http://" + r.Host {
					case dead:
						return nil, errors.New("refused")
					case full:
						resp.Header.Set("Retry-After", "120")
					}
					return resp, nil
				})
				c.Waiting = func(last error, left time.Duration) {
					told++
					at := time.Since(began)
					if at > tt.told || at < tt.told-time.Second || left != (patience-at).Round(time.Second) || !strings.Contains(last.Error(), tt.last) {
						t.Errorf("told after %s, with %s left: %v", at, left, last)
					}
				}
				err := c.Call(t.Context(), http.MethodGet, "/", nil, nil)
				if took := time.Since(began); took != tt.ends || errors.Is(err, ErrTimeout) != (took > 0) || !strings.Contains(err.Error(), tt.last) {
					t.Errorf("ended after %s: %v", took, err)
				}
				if tells := tt.told >= 0; told > 1 || tells != (told == 1) {
					t.Errorf("told %d times", told)
				}
			})
		})
	}
}

// TestOnce: a write without an Idempotency-Key is repeated only if no node can have done it.
func TestOnce(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name    string
		outcome string
		cut     bool
		want    int32 // requests until the first success, or the only one
	}{
		{name: "nothing was done", outcome: "none", want: 2},
		{name: "unknown", outcome: "unknown", want: 1},
		{name: "no answer", cut: true, want: 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			var requests atomic.Int32
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				if requests.Add(1) > 1 {
					return
				}
				if c.cut {
					panic(http.ErrAbortHandler)
				}
				w.Header().Set("X-Outcome", c.outcome)
				w.WriteHeader(http.StatusServiceUnavailable)
			}))
			defer server.Close()
			resp, err := newClient(t, deadURL(t), server.URL).Do(t.Context(), Request{Method: http.MethodPost, Path: "/", Once: true})
			if err == nil {
				_ = resp.Body.Close()
			}
			if requests.Load() != c.want || (err == nil) != (c.want > 1) || Unclear(err) != (c.want == 1) {
				t.Errorf("%d requests, want %d: %v", requests.Load(), c.want, err)
			}
		})
	}
}

// TestSchemes: a port that speaks the other scheme is an error at once, and TrustCA makes a
// self-signed certificate valid.
func TestSchemes(t *testing.T) {
	t.Parallel()
	answer := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
	secure, plain := httptest.NewTLSServer(answer), httptest.NewServer(answer)
	defer secure.Close()
	defer plain.Close()
	err := newClient(t, strings.Replace(secure.URL, "https", "http", 1)).Call(t.Context(), http.MethodGet, "/", nil, nil)
	if e, ok := errors.AsType[*Error](err); !ok || e.Code() != errcode.HTTPSOnly || e.Node != strings.Replace(secure.URL, "https", "http", 1) {
		t.Errorf("plain HTTP to HTTPS: %v", err)
	}
	err = newClient(t, strings.Replace(plain.URL, "http", "https", 1)).Call(t.Context(), http.MethodGet, "/", nil, nil)
	if !errors.Is(err, http.ErrSchemeMismatch) {
		t.Errorf("HTTPS to plain HTTP: %v", err)
	}
	c := newClient(t, secure.URL)
	if err := c.Call(t.Context(), http.MethodGet, "/", nil, nil); err == nil || errors.Is(err, ErrTimeout) {
		t.Errorf("an unknown certificate: %v", err)
	}
	c, roots := newClient(t, secure.URL), x509.NewCertPool()
	roots.AddCert(secure.Certificate())
	if err := c.TrustCA(roots); err != nil {
		t.Fatal(err)
	}
	if err := c.Call(t.Context(), http.MethodGet, "/", nil, nil); err != nil {
		t.Errorf("a trusted certificate: %v", err)
	}
}

// slowBody yields a byte after each pause.
type slowBody struct {
	left  int
	pause time.Duration
}

func (b *slowBody) Read(p []byte) (int, error) {
	if b.left == 0 {
		return 0, io.EOF
	}
	time.Sleep(b.pause)
	b.left--
	return copy(p, "x"), nil
}

// transport answers requests without a network, so that the time of a test can be simulated.
type transport func(*http.Request) (*http.Response, error)

func (t transport) RoundTrip(r *http.Request) (*http.Response, error) { return t(r) }

// TestSlowUpload: an upload that goes on may take longer than the timeout. But it is not sent again
// after that time, and one that stalls ends.
func TestSlowUpload(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name   string
		pause  time.Duration
		status int
		want   error
	}{
		{"slow", patience / 2, http.StatusOK, nil},
		{"slow, to a busy node", patience / 2, http.StatusServiceUnavailable, ErrTimeout},
		{"stalled", 2 * patience, http.StatusOK, ErrTimeout},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				const pieces = 5
				requests := 0
				c := newClient(t, "http://node.example")
				c.http.Transport = transport(func(r *http.Request) (*http.Response, error) {
					requests++
					if _, err := io.Copy(io.Discard, r.Body); err != nil || r.Context().Err() != nil {
						return nil, errors.Join(err, context.Cause(r.Context()))
					}
					return &http.Response{StatusCode: tt.status, Body: http.NoBody, Request: r}, nil
				})
				resp, err := c.Do(t.Context(), Request{Method: http.MethodPost, Path: "/", Write: true, Body: func() (io.ReadCloser, int64, error) {
					return io.NopCloser(&slowBody{pieces, tt.pause}), pieces, nil
				}})
				if err == nil {
					_ = resp.Body.Close()
				}
				if !errors.Is(err, tt.want) || requests != 1 {
					t.Errorf("%d requests, want 1: %v, want %v", requests, err, tt.want)
				}
			})
		})
	}
}

// TestTimeoutNamesTheSilentNode: a node that holds the request explains a timeout better than one that is down.
func TestTimeoutNamesTheSilentNode(t *testing.T) {
	t.Parallel()
	dead := httptest.NewServer(nil)
	silent := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	defer silent.Close()
	dead.Close()
	c := newClient(t, dead.URL, silent.URL)
	c.Timeout = time.Second
	if err := c.Call(t.Context(), http.MethodGet, "/", nil, nil); !errors.Is(err, ErrTimeout) || !strings.Contains(err.Error(), silent.URL+" accepted") {
		t.Errorf("got %v", err)
	}
}

func TestUploadWaitsWhileTheNodeIsAlive(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		size  int64
		livez int
		want  error
	}{
		"large":        {8 << 20, http.StatusOK, nil},
		"node is gone": {8 << 20, http.StatusBadGateway, errNoResponse},
		"small":        {100, http.StatusOK, errNoResponse},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c := newClient(t, "http://node.example")
				c.http.Transport = transport(func(r *http.Request) (*http.Response, error) {
					if r.URL.Path == "/livez" {
						return &http.Response{StatusCode: tt.livez, Body: http.NoBody, Request: r}, nil
					}
					httptrace.ContextClientTrace(r.Context()).WroteRequest(httptrace.WroteRequestInfo{})
					select {
					case <-time.After(3 * patience):
						return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody, Request: r}, nil
					case <-r.Context().Done():
						return nil, context.Cause(r.Context())
					}
				})
				began := time.Now()
				resp, err := c.Do(t.Context(), Request{Method: http.MethodPost, Path: "/", Once: true, Body: func() (io.ReadCloser, int64, error) {
					return http.NoBody, tt.size, nil
				}})
				if err == nil {
					_ = resp.Body.Close()
				}
				if !errors.Is(err, tt.want) || err != nil && time.Since(began) != responseWithin {
					t.Errorf("after %v: %v, want %v", time.Since(began), err, tt.want)
				}
			})
		})
	}
}
