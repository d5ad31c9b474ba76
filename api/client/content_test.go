package client_test

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"ringbin/api/client"
	"ringbin/storage"
)

func connect(t *testing.T, key string, urls ...string) *client.Client {
	t.Helper()
	c, err := client.New(urls, key, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// serve returns the URL of a server that reads each request and always sends the same response.
func serve(t *testing.T, status int, body string) string {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}))
	t.Cleanup(s.Close)
	return s.URL
}

// Each upload first reaches an unavailable server, so Put must send the content twice.
func TestPutAndGetWithFailover(t *testing.T) {
	t.Parallel()
	url, key, stop := startNode(t.Context())
	defer stop()
	unavailable := serve(t, http.StatusServiceUnavailable, "")
	for _, size := range []int{0, 1, storage.InlineMax, storage.InlineMax + 1, 1 << 20} {
		c := connect(t, key, unavailable, url)
		content := bytes.Repeat([]byte{'x'}, size)
		cid, err := c.Put(t.Context(), bytes.NewReader(content), 30)
		if err != nil || cid != storage.SumCID(content) {
			t.Fatalf("Put of %d bytes: %s, %v", size, cid, err)
		}
		var got bytes.Buffer
		if err := c.Get(t.Context(), cid, &got); err != nil || !bytes.Equal(got.Bytes(), content) {
			t.Errorf("Get of %d bytes: %d bytes, %v", size, got.Len(), err)
		}
	}
	err := connect(t, key, url).Get(t.Context(), storage.SumCID(make([]byte, 1000)), io.Discard)
	if e, ok := errors.AsType[*client.Error](err); !ok || e.Status != http.StatusNotFound {
		t.Errorf("Get of unknown content: %v, want status 404", err)
	}
}

func TestGetRejectsWrongBytes(t *testing.T) {
	t.Parallel()
	content := strings.Repeat("x", 1000)
	for name, body := range map[string]string{"changed": content[1:] + "y", "too short": content[1:], "too long": content + "x"} {
		err := connect(t, "key", serve(t, http.StatusOK, body)).Get(t.Context(), storage.SumCID([]byte(content)), io.Discard)
		if !errors.Is(err, client.ErrCorrupt) {
			t.Errorf("%s: got %v, want ErrCorrupt", name, err)
		}
	}
}

func TestPutNeedsConfirmationOfItsCID(t *testing.T) {
	t.Parallel()
	for _, body := range []string{"<html>", "{}", `{"cid":"` + storage.SumCID([]byte("other")).String() + `"}`} {
		if _, err := connect(t, "key", serve(t, http.StatusOK, body)).Put(t.Context(), strings.NewReader("content"), 30); err == nil {
			t.Errorf("Put succeeded with the response %s", body)
		}
	}
}
