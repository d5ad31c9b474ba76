package client_test

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"testing"

	"ringbin/storage"
)

// TestPutThroughObstacles uploads large content to a node behind a proxy that stands for other servers and links.
func TestPutThroughObstacles(t *testing.T) {
	t.Parallel()
	nodeURL, key, stop := startNode(t.Context())
	t.Cleanup(stop)
	target, err := url.Parse(nodeURL)
	if err != nil {
		t.Fatal(err)
	}
	refuse := func(method, path string, status int, body string) func(http.ResponseWriter, *http.Request) bool {
		return func(w http.ResponseWriter, r *http.Request) bool {
			if r.Method != method || path != "" && r.URL.Path != path {
				return false
			}
			http.Error(w, body, status)
			return true
		}
	}

	var areErased atomic.Bool
	for i, c := range []struct {
		name       string
		intercept  func(http.ResponseWriter, *http.Request) (done bool)
		wantSingle bool
	}{
		{"an older node", refuse(http.MethodGet, "/api/uploads", http.StatusNotFound, `{"error":"x","code":"endpoint_not_found"}`), true},
		{"an unfinished upgrade", refuse(http.MethodGet, "/api/uploads", http.StatusServiceUnavailable, `{"error":"x","code":"upgrade_unfinished"}`), true},
		{"a proxy without PATCH", refuse(http.MethodPatch, "", http.StatusMethodNotAllowed, "<html>"), true},
		{"no space for pieces", refuse(http.MethodPatch, "", http.StatusInsufficientStorage, `{"error":"x","code":"insufficient_storage"}`), true},
		{"pieces that are not erased yet", func(w http.ResponseWriter, r *http.Request) bool {
			isWhole := r.URL.Path == "/api/content" && r.ContentLength > 0
			if r.Method != http.MethodPatch && (!isWhole || areErased.Swap(true)) {
				return false
			}
			w.Header().Set("Retry-After", "120")
			w.Header().Set("X-Outcome", "none")
			http.Error(w, `{"error":"x","code":"insufficient_storage","details":{"outcome":"none"}}`, http.StatusInsufficientStorage)
			return true
		}, true},
		{"a buffering proxy behind a breaking link", func(_ http.ResponseWriter, r *http.Request) bool {
			if r.ContentLength > 5<<20 {
				_, _ = io.CopyN(io.Discard, r.Body, 5<<20)
				panic(http.ErrAbortHandler)
			}
			return false
		}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			var usedSingle atomic.Bool
			forward := httputil.NewSingleHostReverseProxy(target)
			proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/api/content" && r.ContentLength > 0 {
					usedSingle.Store(true)
				}
				if !c.intercept(w, r) {
					forward.ServeHTTP(w, r)
				}
			}))
			defer proxy.Close()

			content := bytes.Repeat([]byte{byte(i)}, 16<<20)
			through := connect(t, key, proxy.URL)
			cid, err := through.Put(t.Context(), bytes.NewReader(content), 30)
			if err != nil || cid != storage.SumCID(content) || usedSingle.Load() != c.wantSingle {
				t.Fatalf("Put: %v; in a single request: %t", err, usedSingle.Load())
			}

			var unfinished struct{ Items []struct{ ID string } }
			err = connect(t, key, nodeURL).Call(t.Context(), http.MethodGet, "/api/uploads?cid="+cid.String(), nil, &unfinished)
			if err != nil || len(unfinished.Items) > 0 {
				t.Errorf("unfinished uploads: %v, %v", unfinished.Items, err)
			}
		})
	}
}
