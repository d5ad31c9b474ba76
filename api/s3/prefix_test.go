package s3

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"ringbin/node"
	"ringbin/node/service/objects"
)

func TestSignatureUnderAPathPrefix(t *testing.T) {
	t.Parallel()
	r := newRigWith(t, func(c *node.Config) { c.PasteBaseURL = "https://example.com/bin" }).withBucket(t)
	expect := func(prefix string, want int) {
		t.Helper()
		q, w := httptest.NewRequestWithContext(t.Context(), put, prefix+"/photos/a%20b", strings.NewReader("x")), httptest.NewRecorder()
		sign(q, "KEY", testSecret, Region)
		if http.StripPrefix(prefix, r.handler).ServeHTTP(w, q); w.Code != want {
			t.Errorf("under %q: %d, want %d: %s", prefix, w.Code, want, w.Body)
		}
	}
	expect("", http.StatusOK)
	expect("/bin", http.StatusOK)
	expect("/other", http.StatusForbidden)
	_, err := r.Objects.CreateBucket(t.Context(), r.owner, objects.NewBucket{Name: "bin"})
	check(t, err)
	expect("/bin", http.StatusForbidden) // the signature could be for the object photos/a b in that bucket
}
