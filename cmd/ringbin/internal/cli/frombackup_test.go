package cli

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestTemporaryNodeNeedsItsPass(t *testing.T) {
	t.Parallel()
	for sent, want := range map[string]bool{"token": true, "": false, "toke": false, "tokens": false, "Token": false} {
		served := false
		h := privatePass("token").guard(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { served = true }))
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", http.NoBody)
		r.Header.Set(passHeader, sent)

		h.ServeHTTP(httptest.NewRecorder(), r)
		if served != want {
			t.Errorf("%q: served is %t", sent, served)
		}
	}
}
