//go:build unix

package api

import (
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7/pkg/signer"

	"ringbin/api/s3"
	"ringbin/api/web"
	"ringbin/testcluster/testenv"
)

// newRequest returns a request with the credentials of an API. The argument `line` is a method and a path.
func (b *budgetDesk) newRequest(api, line, body string, header ...string) *http.Request {
	method, path, _ := strings.Cut(line, " ")
	r := httptest.NewRequestWithContext(b.t.Context(), method, b.base+path, strings.NewReader(body))
	r.RemoteAddr = "127.0.0.1:1"
	for pair := range slices.Chunk(slices.Concat([]string{"Content-Type", budgetJSON, "Sec-Fetch-Site", "same-origin"}, header), 2) {
		r.Header.Set(pair[0], pair[1])
	}
	r.Header.Set(b.headers[api][0], b.headers[api][1])
	if api == "s3" {
		return signer.SignV4(*r, b.s3Key["id"], b.s3Key["key"], "", s3.Region)
	}
	return r
}

func (b *budgetDesk) serve(r *http.Request) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	b.handlers.Public.ServeHTTP(w, r)
	return w
}

var createdID = regexp.MustCompile(`(?:"(?:id|record|hash)":"|<UploadId>)([\w-]+)`)

// store sends a request that must succeed, and returns the id in its response, if any.
func (b *budgetDesk) store(api, line, body string, header ...string) (id string) {
	w := b.serve(b.newRequest(api, line, body, header...))
	text := w.Body.String()
	if w.Code >= http.StatusBadRequest {
		b.t.Errorf("%.60s with %d KiB: %d %.300s", line, len(body)>>10, w.Code, text)
	}
	if found := createdID.FindStringSubmatch(text[max(0, len(text)-64<<10):]); found != nil {
		return found[1]
	}
	return ""
}

// fillTo returns the longest text of at most size bytes that repeats a unit.
func fillTo(size int64, head, unit, tail string) string {
	return head + strings.Repeat(unit, (int(size)-len(head)-len(tail))/len(unit)) + tail
}

const createNote = "POST /api/v1/paste_create.php"

// TestDefaultMaximaFit stores the largest content in each encoding, through the routes that keep it in memory.
//
//nolint:paralleltest // it takes hundreds of megabytes
func TestDefaultMaximaFit(t *testing.T) {
	testenv.Long(t)
	b := newBudgetDeskWith(t, smallestNode, defaultSizes)
	s := b.n.Service()
	size, recordSize := s.Settings().PasteWizard.ContentMaxBytes, s.Settings().JSONBin.RecordMaxBytes
	text, record := fillTo(size, "", "x", ""), fillTo(recordSize, `["`, "<", `"]`)
	note := b.store("pastewizard", createNote, `{"burn_after_read":true,"content":"`+fillTo(3*size, "", `\u0416`, "")+`"}`)
	b.store("pastewizard", "POST /api/v1/paste_edit.php", "hash="+note+"&content="+fillTo(3*size, "", "%3C", ""), "Content-Type", budgetForm)
	b.store("pastewizard", "GET /api/v1/paste.php?hash="+note, "")
	parts := partStart + "content\r\n\r\n" + text + "\r\n--b--\r\n"
	b.store("pastewizard", createNote, parts, "Content-Type", budgetParts)
	b.store("pages", "POST /submit", partStart+"burn\r\n\r\n1\r\n"+parts, "Content-Type", budgetParts)
	bin := b.store("jsonbin", "POST /v3/b", record)
	b.store("jsonbin", "PUT /v3/b/"+bin, record)
	b.store("jsonbin", "POST /v3/xl/b", partStart+"xlbin\r\n\r\n"+record+"\r\n--b--\r\n", "Content-Type", budgetParts)
	b.store("pages", "POST /dashboard/bins", "do=create&record="+strings.ReplaceAll(record, "<", "%3C"), "Content-Type", budgetForm)

	// No route, including a future one, may lack the memory for a body at its limit. Larger limits are for streams.
	for _, route := range allRoutes(s) {
		limit := route.limit.Content()
		if limit <= web.JSONMax || limit > 32<<20 || route.api == "admin" {
			continue
		}
		for _, length := range []int64{limit, -1} {
			r := b.newRequest(route.api, route.Method+" "+strings.TrimPrefix(b.target(route), b.base), fillTo(limit, "", "x", ""), "X-Schema-Doc-Name", "a")
			r.ContentLength = length
			if w := b.serve(r); w.Code == http.StatusServiceUnavailable || strings.Contains(w.Body.String(), "--memory-limit-bytes") {
				t.Errorf("%s with Content-Length %d: %d %.300s", route, length, w.Code, w.Body)
			}
		}
	}
	if used := s.Content.RequestMemory().Used(); used != 0 {
		t.Errorf("%d bytes are still reserved", used)
	}
}

//nolint:paralleltest // it takes hundreds of megabytes
func TestRequestThatCanNeverFit(t *testing.T) {
	testenv.Long(t)
	b := newBudgetDeskWith(t, smallestNode/2, `{"jsonbin":{"record_max_bytes":67108864}}`)
	body := fillTo(20<<20, `{"content":"`, `\u0416`, `"}`)
	for api, line := range map[string]string{"pastewizard": createNote, "jsonbin": "POST /v3/b", "pages": "POST /dashboard/bins"} {
		for _, length := range []int64{int64(len(body)), -1} {
			r := b.newRequest(api, line, body)
			r.ContentLength = length
			if w := b.serve(r); w.Code != http.StatusRequestEntityTooLarge || !strings.Contains(w.Body.String(), "--memory-limit-bytes") {
				t.Errorf("%s with Content-Length %d: %d %.300s", line, length, w.Code, w.Body)
			}
		}
	}
	b.store("pastewizard", createNote, fillTo(10<<20, `{"burn_after_read":true,"content":"`, "x", `"}`))
	b.store("jsonbin", "POST /v3/b", fillTo(10<<20, `["`, "x", `"]`))
}
