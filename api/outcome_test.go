package api

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"ringbin/api/web"
	"ringbin/storage"
)

// onePath is a path of each dialect, of its pages, and of the node itself.
var onePath = map[string]string{
	"hashbin": "/api/content", "content": "/AAAAAAAA", "paste69": "/p", "jsonbin": "/v3/b", "pastewizard": "/api/v1/paste_create.php",
	"its pages": "/login", "the node": "/readyz",
}

// A client that is refused for now learns in every dialect whether its request
// had an effect, however the refusal came about.
func TestOutcomeStandsInEveryDialect(t *testing.T) {
	t.Parallel()
	n, _ := openNode(t)
	rt := newPublicHandler(n.Service())
	f, _, _ := testFront(t)
	fails := func(err error) http.Handler {
		return f.withNext(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			web.RecordOf(r).Err = err
			rt.writeError(w, r, err)
		}), rt.writeError)
	}
	full := f.withNext(http.NotFoundHandler(), rt.writeError)
	full.slots = nil // nobody gets one
	for _, tt := range []struct {
		name    string
		handler http.Handler
		outcome string
	}{
		{"overloaded", full, "none"},
		{"no leader", fails(&storage.Error{Kind: storage.KindUnavailable, Code: "no_leader"}), "none"},
		{"no room", fails(&storage.Error{Kind: storage.KindFull}), "none"},
		{"nobody knows", fails(&storage.Error{Kind: storage.KindUnknown}), "unknown"},
		{"a wrapped one", fails(storage.E("outer", storage.KindUnknown, &storage.Error{Kind: storage.KindUnavailable})), "unknown"},
		{"not found", fails(&storage.Error{Kind: storage.KindNotFound}), ""},
	} {
		for dialect, path := range onePath {
			w := httptest.NewRecorder()
			tt.handler.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodPost, path, http.NoBody))
			retried := slices.Contains([]int{http.StatusServiceUnavailable, http.StatusInsufficientStorage}, w.Code)
			if got := w.Header().Get("X-Outcome"); got != tt.outcome || retried != (tt.outcome != "") {
				t.Errorf("%s, %s: %d with X-Outcome %q, want %q", dialect, tt.name, w.Code, got, tt.outcome)
			}
			if retried && w.Header().Get("Retry-After") == "" {
				t.Errorf("%s, %s: no Retry-After", dialect, tt.name)
			}
		}
	}
}
