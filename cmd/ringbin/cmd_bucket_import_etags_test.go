package main

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"ringbin/cmd/internal/exitcode"
)

func TestBucketImportOfAListingWithoutETags(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	m := startMigration(t)
	m.from.must("s3", "PUT /mail", "")
	m.from.must("s3", "PUT /mail/a", "first")
	m.from.putInParts("/mail/parts", []int{1, 2})

	// Without the times, only an ETag can show that an object of the same size has changed.
	m.source.on(`^GET /mail/?\?`, rewriting(`<ETag>[^<]*</ETag>|<LastModified>[^<]*</LastModified>`, ""))
	m.run(exitcode.OK)
	same(t, "the ETag of a multipart object", m.to.versions("mail")[1].ETag, m.from.versions("mail")[1].ETag)

	m.target.take("")
	m.run(exitcode.OK)
	same(t, "uploads of a second run", len(m.target.take(`^(PUT|POST) /mail/\w`)), 0)

	m.from.must("s3", "PUT /mail/a", "later")
	m.run(exitcode.OK)
	same(t, "the changed object", m.to.ask("s3", "GET /mail/a", "").Body, "later")
	m.run(exitcode.OK, "--verify")

	m.from.must("s3", "PUT /mail/b", "intact")
	m.source.on(`^GET /mail`, rewriting(`<ETag>[^<]*</ETag>|(in)tact`, "$1$1$1"))
	_, message := m.run(exitcode.Failed)
	contains(t, message, "do not match its ETag")
}

func TestBucketImportOfASourceWithoutAnyETags(t *testing.T) { //nolint:paralleltest // whole clusters, which look for leaked goroutines
	m := startMigration(t)
	m.from.must("s3", "PUT /mail", "")
	m.from.must("s3", "PUT /mail/a", "first")
	m.source.on(`^(GET|HEAD) /mail`, func(w http.ResponseWriter, r *http.Request, pass func() *httptest.ResponseRecorder) {
		recorded := pass()
		recorded.Header().Del("Etag")
		if r.Method == http.MethodHead {
			relay(w, recorded)
			return
		}
		rewriting(`<ETag>[^<]*</ETag>`, "")(w, r, func() *httptest.ResponseRecorder { return recorded })
	})

	m.run(exitcode.OK)
	_, message := m.run(exitcode.OK)
	contains(t, message, "compared only by their size and time")

	m.from.must("s3", "PUT /mail/a", "later")
	m.run(exitcode.OK)
	same(t, "the changed object", m.to.ask("s3", "GET /mail/a", "").Body, "later")
	m.run(exitcode.OK, "--verify")
}
