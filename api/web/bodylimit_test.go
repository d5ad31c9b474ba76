package web

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/julienschmidt/httprouter"

	"ringbin/storage"
)

// A handler that has no limit of its own, and takes every error for a malformed body, still can't read too much.
func TestRouterEnforcesBodyLimit(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		size, declared, read int64
		status               int
	}{
		{12, 12, 12, http.StatusOK},
		{12, -1, 12, http.StatusOK},
		{13, 13, 0, http.StatusRequestEntityTooLarge},
		{1000, -1, 12, http.StatusRequestEntityTooLarge},
	} {
		var read int64
		rt := NewRouter("test", func(w http.ResponseWriter, _ *http.Request, err error) { w.WriteHeader(StatusForError(err)) }, nil)
		limit := BodyLimit{Content: func() int64 { return 10 }, Framing: 2}
		rt.Handle(http.MethodPost, "/", limit, func(_ http.ResponseWriter, r *http.Request, _ httprouter.Params) (err error) {
			if read, err = io.Copy(io.Discard, r.Body); err != nil {
				return &storage.Error{Kind: storage.KindInvalid}
			}
			return nil
		})
		w := httptest.NewRecorder()
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", strings.NewReader(strings.Repeat("a", int(tt.size))))
		r.ContentLength = tt.declared
		if rt.ServeHTTP(w, r); w.Code != tt.status || read != tt.read {
			t.Errorf("%+v: status %d after %d bytes", tt, w.Code, read)
		}
	}
}

func TestRouteNeedsBodyLimit(t *testing.T) {
	t.Parallel()
	defer func() {
		if recover() == nil {
			t.Error("a route without a limit was added")
		}
	}()
	NewRouter("test", nil, nil).Handle(http.MethodPost, "/", BodyLimit{}, nil)
}
