package client

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"ringbin/node/resume"
	"ringbin/storage"
)

const (
	downloadSize = 100_000
	breakAfter   = 4000
)

func randomContent(seed byte) []byte {
	content := make([]byte, downloadSize)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(content) // never fails
	return content
}

// serving responds as a node does. An empty etag is not sent.
func serving(content []byte, etag string) transport {
	return func(r *http.Request) (*http.Response, error) {
		w := httptest.NewRecorder()
		if etag != "" {
			w.Header().Set("ETag", etag)
		}
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(content))
		return w.Result(), nil
	}
}

// edited changes the responses of a server.
func (t transport) edited(edit func(*http.Request, *http.Response)) transport {
	return func(r *http.Request) (*http.Response, error) {
		resp, err := t(r)
		if err == nil {
			edit(r, resp)
		}
		return resp, err
	}
}

// breaking ends each response with an error after so many bytes.
func (t transport) breaking(after int64, end error) transport {
	return t.edited(func(_ *http.Request, resp *http.Response) {
		resp.Body = io.NopCloser(io.MultiReader(io.LimitReader(resp.Body, after), iotest.ErrReader(end)))
	})
}

// stalling sends nothing after so many bytes of each response.
func (t transport) stalling(after int64) transport {
	return t.edited(func(r *http.Request, resp *http.Response) {
		resp.Body = io.NopCloser(io.MultiReader(io.LimitReader(resp.Body, after), silence{r.Context()}))
	})
}

// withRange replaces the range that a server sees, or removes it.
func (t transport) withRange(other string) transport {
	return func(r *http.Request) (*http.Response, error) {
		r = r.Clone(r.Context())
		r.Header.Set("Range", other)
		return t(r)
	}
}

type silence struct{ ctx context.Context }

func (s silence) Read([]byte) (int, error) {
	<-s.ctx.Done()
	return 0, context.Cause(s.ctx)
}

func hanging(r *http.Request) (*http.Response, error) {
	httptrace.ContextClientTrace(r.Context()).WroteRequest(httptrace.WroteRequestInfo{})
	<-r.Context().Done()
	return nil, context.Cause(r.Context())
}

func refusing(status int, body string) transport {
	return func(*http.Request) (*http.Response, error) {
		return &http.Response{StatusCode: status, Body: io.NopCloser(strings.NewReader(body))}, nil
	}
}

func unreachable(*http.Request) (*http.Response, error) { return nil, io.EOF }

// once responds as `first` does, and from then on as `later`.
func once(first, later transport) transport {
	return func(r *http.Request) (*http.Response, error) {
		current := first
		first = later
		return current(r)
	}
}

// clientOf returns a client with a short timeout for the given nodes.
func clientOf(t *testing.T, nodes ...transport) *Client {
	t.Helper()
	var urls []string
	byHost := map[string]transport{}
	for i, n := range nodes {
		host := fmt.Sprintf("n%d.example", i)
		urls, byHost[host] = append(urls, "http://"+host), n
	}
	c := newClient(t, urls...)
	c.Timeout = 10 * time.Second
	c.http.Transport = transport(func(r *http.Request) (*http.Response, error) { return byHost[r.Host](r) })
	return c
}

func TestGetContinues(t *testing.T) {
	t.Parallel()
	content := randomContent(1)
	good := serving(content, `"a"`)
	broken := good.breaking(breakAfter, io.ErrUnexpectedEOF)
	for name, tt := range map[string]struct {
		nodes  []transport
		want   error
		status int
	}{
		"the only node breaks often":  {nodes: []transport{broken}},
		"the only node stalls often":  {nodes: []transport{good.stalling(breakAfter)}}, // for far longer than the timeout in total
		"a proxy hides the breaks":    {nodes: []transport{good.breaking(breakAfter, io.EOF)}},
		"a node dies":                 {nodes: []transport{once(broken, unreachable), unreachable, good}},
		"a node hangs":                {nodes: []transport{once(good.stalling(breakAfter), hanging), broken}},
		"a node hangs from the start": {nodes: []transport{hanging, good}},
		"no byte before the break":    {nodes: []transport{good.breaking(0, io.ErrUnexpectedEOF), good}},
		"a proxy has lost its node":   {nodes: []transport{once(broken, once(refusing(http.StatusBadGateway, ""), good))}},
		"a proxy ignores the range":   {nodes: []transport{broken, good.withRange("")}},
		"a proxy weakens the ETag":    {nodes: []transport{broken, serving(content, `W/"a"`)}},
		"a range begins too late":     {nodes: []transport{broken, good.withRange("bytes=99000-"), good}},

		"all nodes die":     {nodes: []transport{once(broken, unreachable), unreachable}, want: resume.ErrInterrupted},
		"no progress":       {nodes: []transport{once(broken, good.stalling(0))}, want: resume.ErrInterrupted},
		"deleted by now":    {nodes: []transport{broken, refusing(http.StatusNotFound, "")}, want: resume.ErrInterrupted, status: http.StatusNotFound},
		"wrong later bytes": {nodes: []transport{broken, serving(randomContent(2), `"a"`)}, want: ErrCorrupt},
		"a shorter copy":    {nodes: []transport{broken, serving(content[:breakAfter], `"a"`)}, want: ErrCorrupt},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c, began := clientOf(t, tt.nodes...), time.Now()
				var got bytes.Buffer

				err := c.Get(t.Context(), storage.SumCID(content), &got)

				if !errors.Is(err, tt.want) || statusOf(err) != tt.status || errors.Is(err, io.EOF) {
					t.Fatalf("got %v, want %v", err, tt.want)
				}
				if err == nil && !bytes.Equal(got.Bytes(), content) {
					t.Errorf("got %d other bytes", got.Len())
				}
				if took := time.Since(began); err != nil && took > 2*c.Timeout {
					t.Errorf("gave up after %s", took)
				}
			})
		})
	}
}

// Without a hash, only the headers keep a download from joining two contents.
func TestDownloadNeverJoinsContents(t *testing.T) {
	t.Parallel()
	content, other := randomContent(1), randomContent(2)
	noRanges := func(_ *http.Request, resp *http.Response) { resp.Header.Del("Accept-Ranges") }
	get := Request{Method: http.MethodGet, Path: "/"}
	for name, tt := range map[string]struct {
		request      Request
		first, later transport
		want         error
	}{
		"unchanged":           {get, serving(content, `"a"`), serving(content, `"a"`), nil},
		"another ETag":        {get, serving(content, `"a"`), serving(other, `"b"`), ErrReplaced},
		"the ETag is gone":    {get, serving(content, `"a"`), serving(other, ""), ErrReplaced},
		"another size":        {get, serving(content, `"a"`), serving(other[1:], `"a"`), ErrReplaced},
		"too short by now":    {get, serving(content, `"a"`), serving(other[:10], `"b"`), ErrReplaced},
		"no ETag":             {get, serving(content, ""), serving(other, ""), resume.ErrInterrupted},
		"a weak ETag":         {get, serving(content, `W/"a"`), serving(other, `W/"a"`), resume.ErrInterrupted},
		"no ranges":           {get, serving(content, `"a"`).edited(noRanges), serving(other, `"a"`), resume.ErrInterrupted},
		"a form":              {Request{Method: http.MethodPost, Path: "/"}, serving(content, `"a"`), serving(other, `"a"`), resume.ErrInterrupted},
		"unsafe to repeat":    {Request{Method: http.MethodGet, Path: "/", Once: true}, serving(content, `"a"`), serving(other, `"a"`), resume.ErrInterrupted},
		"a part of an object": {get, serving(content, `"a"`).withRange("bytes=0-9999"), serving(other, `"a"`), resume.ErrInterrupted},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c := clientOf(t, tt.first.breaking(breakAfter, io.ErrUnexpectedEOF), tt.later)
				resp, err := c.Download(t.Context(), Download{Request: tt.request})
				if err != nil {
					t.Fatal(err)
				}
				defer func() { _ = resp.Body.Close() }()

				got, err := io.ReadAll(resp.Body)

				if !bytes.HasPrefix(content, got) {
					t.Fatal("the download has joined two contents")
				}
				if !errors.Is(err, tt.want) || err == nil && len(got) != len(content) {
					t.Errorf("got %d bytes and %v, want %v", len(got), err, tt.want)
				}
			})
		})
	}
}
