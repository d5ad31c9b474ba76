package api

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/web"
)

// slowClient takes a second for each read and each write.
type slowClient struct{ *httptest.ResponseRecorder }

func (slowClient) Read([]byte) (int, error) {
	time.Sleep(time.Second)
	return 0, io.EOF
}

func (c slowClient) Write(p []byte) (int, error) {
	time.Sleep(time.Second)
	return c.ResponseRecorder.Write(p)
}

func TestLogSeparatesTheClientsTime(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f, rt, log := testFront(t)
		rt.Handle(http.MethodGet, "/slow", web.NoBody, func(w http.ResponseWriter, _ *http.Request, _ httprouter.Params) error {
			time.Sleep(time.Second)
			_, err := w.Write([]byte("text"))
			return err
		})
		do(t, f, "/slow")
		if strings.Contains(log.String(), `"body"`) {
			t.Errorf("a fast client is blamed: %s", log)
		}

		f.next = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			time.Sleep(time.Second)
			_, _ = w.Write([]byte("text"))
		})
		client := slowClient{httptest.NewRecorder()}
		f.ServeHTTP(client, httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", client))
		if !strings.Contains(log.String(), `"took":3000000000,"body":2000000000`) {
			t.Errorf("the log lacks the client's time: %s", log)
		}
	})
}
