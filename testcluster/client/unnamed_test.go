package client

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"ringbin/api/chaos"
	"ringbin/storage"
)

func TestOtherUploadExcusesOnlyItsOwnContent(t *testing.T) {
	t.Parallel()
	journalled, other := strings.Repeat("a", 100), strings.Repeat("b", 100)
	const formType = "multipart/form-data; boundary=X"
	form := func(content string) string {
		return "--X\r\nContent-Disposition: form-data; name=content\r\n\r\n" + content + "\r\n--X--\r\n"
	}

	for name, tt := range map[string]struct {
		contentType, body string
		excusedCents      int64
	}{
		"other content":              {"text/plain", other, 0},
		"other content in a form":    {formType, form(other), 0},
		"the same content":           {"text/plain", journalled, 1},
		"the same content in a form": {formType, form(journalled), 1},
	} {
		cid := storage.SumCID([]byte(journalled))
		j := newJournal()
		j.recordAccount("ann", "key", 0)
		j.recordAttempt("key", "first", cid, 30)
		j.accounts["key"].uploads["first"].acked = &Upload{CostCents: 1}

		node := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			w.WriteHeader(http.StatusServiceUnavailable)
		})
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/api/content", strings.NewReader(tt.body))
		r.Header.Set("Content-Type", tt.contentType)
		r.Header.Set("Authorization", "Bearer key")
		j.WatchOtherClients(node).ServeHTTP(httptest.NewRecorder(), r)

		charge := chaos.Entry{Type: "upload_payment", Amount: -1, CID: cid.String()}
		if got := -j.movedByOthers("key", []chaos.Entry{charge, charge}); got != tt.excusedCents {
			t.Errorf("%s: %d cents of a double charge are excused, want %d", name, got, tt.excusedCents)
		}
	}
}
