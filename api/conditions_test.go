//go:build unix

package api

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"ringbin/storage"
)

// sendExpecting sends a request with the credentials of an API and at most one "Name: value" header, and checks the status.
func (b *budgetDesk) sendExpecting(status int, api, route, body, header string) *httptest.ResponseRecorder {
	b.t.Helper()
	method, path, _ := strings.Cut(route, " ")
	r := httptest.NewRequestWithContext(b.t.Context(), method, b.base+path, strings.NewReader(body))
	r.Header.Set("Content-Type", budgetJSON)
	r.Header.Set(b.headers[api][0], b.headers[api][1])
	if name, value, ok := strings.Cut(header, ": "); ok {
		r.Header.Set(name, value)
	}
	w := b.serveDirectly(api, r)
	if w.Code != status {
		b.t.Errorf("%s with %q: %d, want %d: %.300s", route, header, w.Code, status, w.Body)
	}
	return w
}

// TestWritesApplyTheirConditions checks that a write succeeds if its condition holds, and otherwise changes nothing.
func TestWritesApplyTheirConditions(t *testing.T) {
	t.Parallel()
	b := newBudgetDesk(t)
	b.set(`{"price_cents_per_gib_month":0}`)
	b.changeContentConditionally()
	b.changeBinConditionally()
	b.changePasteConditionally()
	b.tagObjectsConditionally()
}

func (b *budgetDesk) changeContentConditionally() {
	text := strings.Repeat("a", 100)
	cid := storage.SumCID([]byte(text)).String()
	path, own := "/api/content/"+cid, `"`+cid+`"`
	b.sendExpecting(http.StatusCreated, "hashbin", "POST /api/content?retention_months=1", text, "Content-Type: text/plain")
	for _, failing := range []string{`If-Match: "other"`, "If-None-Match: *", "If-None-Match: W/" + own} {
		b.sendExpecting(http.StatusPreconditionFailed, "hashbin", "DELETE "+path, "", failing)
		b.sendExpecting(http.StatusPreconditionFailed, "hashbin", "POST "+path+"/extend", `{"days":30}`, failing)
		b.sendExpecting(http.StatusPreconditionFailed, "hashbin", "PUT "+path+"/renewal", `{"days":30}`, failing)
		b.sendExpecting(http.StatusPreconditionFailed, "admin", "DELETE /api/admin/content/"+cid, `{"reason":"a"}`, failing)
	}
	b.sendExpecting(http.StatusOK, "hashbin", "GET "+path, "", "")
	b.sendExpecting(http.StatusOK, "hashbin", "POST "+path+"/extend", `{"days":30}`, `If-None-Match: "other"`)
	b.sendExpecting(http.StatusOK, "hashbin", "PUT "+path+"/renewal", `{"days":30}`, `If-None-Match: "other"`)
	b.sendExpecting(http.StatusOK, "hashbin", "DELETE "+path, "", `If-Match: "other", `+own)
	b.sendExpecting(http.StatusNotFound, "hashbin", "DELETE "+path, "", "If-Match: *")
}

func (b *budgetDesk) changeBinConditionally() {
	path := "/v3/b/" + b.ids["/v3/b/"]
	old := b.sendExpecting(http.StatusOK, "jsonbin", "GET "+path, "", "").Header().Get("ETag")
	b.sendExpecting(http.StatusOK, "jsonbin", "PUT "+path, "[1]", `If-None-Match: "900"`)
	now := b.sendExpecting(http.StatusOK, "jsonbin", "PUT "+path, "[2]", "If-None-Match: "+old).Header().Get("ETag")
	for _, failing := range []string{"*", now, old + ", W/" + now} {
		b.sendExpecting(http.StatusPreconditionFailed, "jsonbin", "PUT "+path, "[3]", "If-None-Match: "+failing)
		b.sendExpecting(http.StatusPreconditionFailed, "jsonbin", "DELETE "+path, "", "If-None-Match: "+failing)
	}
	b.sendExpecting(http.StatusPreconditionFailed, "jsonbin", "PUT "+path, "[3]", unmodifiedSince(-time.Hour))
	b.sendExpecting(http.StatusNotModified, "jsonbin", "GET "+path, "", "If-None-Match: "+now)
	b.sendExpecting(http.StatusOK, "jsonbin", "PUT "+path, "[3]", unmodifiedSince(time.Hour))
	b.sendExpecting(http.StatusOK, "jsonbin", "DELETE "+path, "", "If-None-Match: "+old)
}

func unmodifiedSince(fromNow time.Duration) string {
	return "If-Unmodified-Since: " + time.Now().Add(fromNow).UTC().Format(http.TimeFormat)
}

func (b *budgetDesk) changePasteConditionally() {
	const later = `{"expires_in":"1h"}`
	id := b.ids["/p/"]
	own := b.sendExpecting(http.StatusOK, "paste69", "GET /raw/"+id, "", "").Header()
	for _, failing := range []string{`If-Match: "other"`, "If-None-Match: *", unmodifiedSince(-time.Hour)} {
		b.sendExpecting(http.StatusPreconditionFailed, "paste69", "DELETE /p/"+id, "", failing)
		b.sendExpecting(http.StatusPreconditionFailed, "paste69", "DELETE /"+id, "", failing)
		b.sendExpecting(http.StatusPreconditionFailed, "paste69", "PUT /p/"+id+"/expire", later, failing)
	}
	b.sendExpecting(http.StatusOK, "paste69", "PUT /p/"+id+"/expire", later, "If-Unmodified-Since: "+own.Get("Last-Modified"))
	b.sendExpecting(http.StatusOK, "paste69", "DELETE /p/"+id, "", "If-Match: "+own.Get("ETag"))
}

func (b *budgetDesk) tagObjectsConditionally() {
	const tags = "<Tagging><TagSet><Tag><Key>colour</Key><Value>b</Value></Tag></TagSet></Tagging>"
	const put, hello = "PUT /photos/a?tagging", `"5d41402abc4b2a76b9719d911017c592"`
	expectTags := func(want bool) {
		b.t.Helper()
		if got := b.sendExpecting(http.StatusOK, "s3", "GET /photos/a?tagging", "", "").Body.String(); strings.Contains(got, "colour") != want {
			b.t.Errorf("tags: %s, want some: %t", got, want)
		}
	}
	b.sendExpecting(http.StatusNotFound, "s3", put, tags, "If-Match: "+hello)
	b.sendExpecting(http.StatusOK, "s3", "PUT /photos/a", "hello", "")
	b.sendExpecting(http.StatusPreconditionFailed, "s3", put, tags, `If-Match: "other"`)
	expectTags(false)
	b.sendExpecting(http.StatusOK, "s3", put, tags, "If-Match: "+hello) // a null version
	expectTags(true)
	b.sendExpecting(http.StatusOK, "s3", put, tags, "If-Match: *")

	b.sendExpecting(http.StatusOK, "s3", "PUT /photos?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>", "")
	first := b.sendExpecting(http.StatusOK, "s3", "PUT /photos/a", "hello", "").Header()
	b.sendExpecting(http.StatusOK, "s3", put, tags, "If-Match: "+hello)
	for _, failing := range []string{"If-None-Match: " + hello, "If-None-Match: *", "If-Unmodified-Since: Thu, 01 Jan 1998 00:00:00 GMT"} {
		b.sendExpecting(http.StatusPreconditionFailed, "s3", "DELETE /photos/a?tagging", "", failing)
	}
	expectTags(true)
	b.sendExpecting(http.StatusOK, "s3", "PUT /photos/a", "newer", "")
	b.sendExpecting(http.StatusPreconditionFailed, "s3", put, tags, "If-Match: "+hello)
	version := strings.Join(first["x-amz-version-id"], "") + first.Get("X-Amz-Version-Id") //nolint:staticcheck // S3's spelling
	b.sendExpecting(http.StatusOK, "s3", put+"&versionId="+version, tags, "If-Match: "+hello)
	expectTags(false)
}
