package api

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7/pkg/signer"

	"ringbin/api/s3"
	"ringbin/node"
	"ringbin/testcluster/testenv"
)

// TestRequestsWaitForTheInitOptions sends requests as soon as the node is live, as Compose and Testcontainers do.
func TestRequestsWaitForTheInitOptions(t *testing.T) {
	t.Parallel()
	const anyPort = "127.0.0.1:0"
	first := node.InitConfig{AccessKey: "first", Secret: "the-first-secret", Buckets: []string{"files"}}
	cfg := node.Config{DataDir: t.TempDir(), HTTP: anyPort, RPC: anyPort, Gossip: anyPort, FreeFloorBytes: -1, Init: first}
	cfg.RaftMultiplier = testenv.RaftMultiplierFor(1)
	var handlers node.Handlers
	n, err := node.Open(t.Context(), cfg, func(s *node.Service) node.Handlers {
		handlers = New(s)
		return handlers
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := n.Close(context.WithoutCancel(t.Context())); err != nil {
			t.Error(err)
		}
	})
	send := func(r *http.Request) int {
		w := httptest.NewRecorder()
		handlers.Public.ServeHTTP(w, r)
		return w.Code
	}
	paste := make(chan int)
	go func() { paste <- send(httptest.NewRequest(http.MethodPut, "/a.txt", strings.NewReader("text"))) }()
	upload := httptest.NewRequest(http.MethodPut, "/files/a", strings.NewReader("a"))
	upload.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
	if status := send(signer.SignV4(*upload, first.AccessKey, first.Secret, "", s3.Region)); status != http.StatusOK && status != http.StatusServiceUnavailable {
		t.Errorf("the first key gets %d", status)
	}
	if status := <-paste; status != http.StatusUnauthorized && status != http.StatusServiceUnavailable {
		t.Errorf("an anonymous paste gets %d from a private server", status)
	}
}
