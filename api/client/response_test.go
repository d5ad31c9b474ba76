package client

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
)

func TestBrokenResponseIsRetriedWhereSafe(t *testing.T) {
	t.Parallel()
	good := refusing(http.StatusOK, `{"id":"whole"}`)
	missing := refusing(http.StatusNotFound, `{"error":"No such content","code":"content_not_found"}`)
	failed := refusing(http.StatusInternalServerError, `{"error":"Internal error","code":"internal"}`)
	full := refusing(http.StatusInsufficientStorage, `{"error":"Full","code":"insufficient_storage"}`).edited(func(_ *http.Request, resp *http.Response) {
		resp.Header = http.Header{"X-Outcome": {"none"}, "Retry-After": {"120"}}
	})
	read, write, unsafe := Request{Method: http.MethodGet}, Request{Method: http.MethodPost, Write: true}, Request{Method: http.MethodPost, Once: true}
	faults := map[string]func(transport) transport{
		"cut":     func(node transport) transport { return node.breaking(5, io.ErrUnexpectedEOF) },
		"stalled": func(node transport) transport { return node.stalling(5) },
	}
	for name, tt := range map[string]struct {
		request       Request
		broken, later transport
		attempts      int
		code          string
		isUnclear     bool
	}{
		"read":                     {request: read, broken: good, later: good, attempts: 2},
		"write":                    {request: write, broken: good, later: good, attempts: 2},
		"refusal":                  {request: write, broken: missing, later: missing, attempts: 2, code: "content_not_found"},
		"refusal with a pause":     {request: write, broken: full, later: full, attempts: 2, code: "insufficient_storage"},
		"refusal after a success":  {request: write, broken: good, later: full, attempts: 2, code: "insufficient_storage", isUnclear: true},
		"unsafe":                   {request: unsafe, broken: good, later: good, attempts: 1, isUnclear: true},
		"unsafe, unknown outcome":  {request: unsafe, broken: failed, later: good, attempts: 1, isUnclear: true},
		"unsafe, but had no trace": {request: unsafe, broken: full, later: good, attempts: 2},
	} {
		for kind, fault := range faults {
			t.Run(name+", "+kind, func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) {
					var keys []string
					c := clientOf(t, once(fault(tt.broken), tt.later).edited(func(r *http.Request, _ *http.Response) {
						keys = append(keys, r.Header.Get("Idempotency-Key"))
					}))
					var got struct{ ID string }

					err := c.callJSON(t.Context(), tt.request, nil, &got)

					if len(keys) != tt.attempts || len(slices.Compact(slices.Clone(keys))) != 1 || (keys[0] != "") != tt.request.Write {
						t.Errorf("the attempts have the keys %q", keys)
					}
					succeeds := tt.code == "" && !tt.isUnclear
					if codeOf(err) != tt.code || Unclear(err) != tt.isUnclear || (got.ID == "whole") != succeeds {
						t.Errorf("got %q and %v", got.ID, err)
					}
				})
			})
		}
	}
}

func TestBrokenResponsesEndAtTheTimeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := clientOf(t, refusing(http.StatusOK, `{"id":"whole"}`).breaking(5, io.ErrUnexpectedEOF))
		if err := c.Call(t.Context(), http.MethodPost, "/", nil, nil); !errors.Is(err, ErrTimeout) || !Unclear(err) {
			t.Errorf("got %v", err)
		}
	})
}

func TestDoReturnsTheWholeBody(t *testing.T) {
	t.Parallel()
	large := strings.Repeat("x", responseMax+1)
	for name, tt := range map[string]struct {
		body io.Reader
		want string
	}{
		"large":                   {strings.NewReader(large), large},
		"slower than the timeout": {&slowBody{left: 10, pause: stallMax / 5}, large[:10]},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c := clientOf(t, func(r *http.Request) (*http.Response, error) {
					body := io.MultiReader(tt.body, endOf{r})
					return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(body)}, nil
				})
				resp, err := c.Do(t.Context(), Request{Method: http.MethodGet})
				if err != nil {
					t.Fatal(err)
				}
				defer func() { _ = resp.Body.Close() }()
				if got, err := io.ReadAll(resp.Body); err != nil || !bytes.Equal(got, []byte(tt.want)) {
					t.Errorf("got %d bytes and %v", len(got), err)
				}
			})
		})
	}
}

// endOf ends a body, with an error if its request was canceled.
type endOf struct{ request *http.Request }

func (e endOf) Read([]byte) (int, error) {
	if err := e.request.Context().Err(); err != nil {
		return 0, err
	}
	return 0, io.EOF
}
