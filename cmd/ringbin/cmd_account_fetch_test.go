package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ringbin/cmd/internal/exitcode"
	"ringbin/testcluster/testenv"
)

// hostedResponses are what only other hosts answer: ids of other forms, JSON with white space, and flags as texts.
var hostedResponses = map[string]string{
	"/u/list": `{"data":{"total":1,"items":[{"id":"x_9-Link7","url":"https://example.org/","created_at":"2021-01-02T03:04:05.678+01:00","expires_at":null}]}}`,
	"/p/list": `{"data":{"total":3,"items":[
		{"id":"V1St-GX_R8Z5","filename":"a.txt","size":4,"url":"/V1St-GX_R8Z5.txt","created_at":"2021-01-02T03:04:05Z"},
		{"id":"six666","filename":"b.txt","size":3,"url":"/six666.txt","created_at":"2021-01-02T03:04:05Z"},
		{"id":"download","filename":"c.txt","size":3,"url":"/download.txt","created_at":"2021-01-02T03:04:05Z"}]}}`,
	"/p/V1St-GX_R8Z5/raw": "nano", "/p/six666/raw": "six", "/p/download/raw": "own",

	"/p/Ab3Xy9": "<pre>a/b</pre>",
	"/api/v1/paste.php": `{"ok":true,"paste":{"title":null,"content":"a\/b","language":"php","privacy":"public","burn_after_read":"0",
		"short_url":"https:\/\/old.example\/s\/XYZ12","created_at":"2025-01-01 12:34:56","expire_at":null,"view_count":"42"}}`,

	"/v3/c":                    `[]`,
	"/v3/c/uncategorized/bins": `[{"record":"65a1c0de1f5677401f1d0001","private":false,"snippetMeta":{},"createdAt":"2024-01-12T12:58:01.515Z"}]`,
	"/v3/c/uncategorized/bins/65a1c0de1f5677401f1d0001": `[]`,
	"/v3/b/65a1c0de1f5677401f1d0001/versions/count":     `{"metaData":{"versionCount":1}}`,
	"/v3/b/65a1c0de1f5677401f1d0001":                    `{ "n": 1.0 }`,
	"/v3/b/65a1c0de1f5677401f1d0001/1":                  `{ "n": 2.0 }`,
}

func TestFetchKeepsUnshownPastesPrivate(t *testing.T) {
	t.Parallel()
	hosted := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch hash := r.URL.Query().Get("hash"); {
		case hash != "":
			fmt.Fprintf(w, `{"paste":{"content":"the text","privacy":"unlisted","burn_after_read":%t}}`, hash == "burns")
		case r.URL.Path == "/p/open", r.Header.Get("Authorization") != "":
			fmt.Fprint(w, "<pre>the text</pre>")
		case r.URL.Path == "/p/form":
			fmt.Fprint(w, `<form><input type="password"></form>`)
		case r.URL.Path == "/p/burns":
			t.Error("a request for the page can burn a paste")
		default:
			http.Error(w, "the text", http.StatusForbidden)
		}
	}))
	defer hosted.Close()

	from := &host{t: t, url: hosted.URL, keys: map[string]string{"pastewizard": "c"}}
	for hash, want := range map[string]string{"open": "unlisted", "form": "private", "refused": "private", "burns": "private"} {
		dir := t.TempDir()
		report := from.fetch("pastewizard", dir, "--ids="+fileWith(t, hash))
		index, _ := os.ReadFile(filepath.Join(dir, "items.jsonl"))
		contains(t, string(index), `"privacy":"`+want+`"`)
		same(t, hash+" is listed", strings.Contains(fmt.Sprint(report.Remarks), "becomes private"), want == "private")
	}
}

// TestImportKeepsForeignIDs: ids that ringbin would not draw work after an import.
func TestImportKeepsForeignIDs(t *testing.T) { //nolint:paralleltest // a whole cluster, which looks for leaked goroutines
	testenv.Long(t)
	to := startHost(t, 0)
	hosted := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if answer, found := hostedResponses[r.URL.Path]; found {
			fmt.Fprint(w, answer)
			return
		}
		http.NotFound(w, r)
	}))
	defer hosted.Close()
	from := &host{t: t, url: hosted.URL, keys: map[string]string{"jsonbin": "a", "paste69": "b", "pastewizard": "c"}}
	pastes, notes, bins := t.TempDir(), t.TempDir(), t.TempDir()
	from.fetch("paste69", pastes)
	from.fetch("pastewizard", notes, "--ids="+fileWith(t, "Ab3Xy9"))
	from.fetch("jsonbin", bins)
	report, _ := to.imports(exitcode.Failed, pastes)
	same(t, "pastes and links", totals(report), [3]int{3, 0, 1})
	contains(t, report.LeftOut[0].Reason, "not a path that ringbin uses itself")
	to.imports(exitcode.OK, notes)
	to.imports(exitcode.OK, bins)
	report, _ = to.imports(exitcode.OK, bins)
	same(t, "second import of the bins", totals(report), [3]int{0, 2, 0})

	for path, want := range map[string]string{
		"/V1St-GX_R8Z5.txt": "nano", "/p/six666": "six", "/u/x_9-Link7": "https://example.org/", "/s/XYZ12": "/p/Ab3Xy9", "/p/Ab3Xy9": "<!doctype html>",
		"/v3/b/65a1c0de1f5677401f1d0001/latest": `{"record":{"n":2.0},"metadata":{"id":"65a1c0de1f5677401f1d0001","private":false,"createdAt":"2024-01-12T12:58:01.515Z"}}`,
	} {
		a := to.ask("", "GET "+path, "")
		if got := a.Header.Get("Location") + a.Body; a.Status >= http.StatusBadRequest || !strings.Contains(strings.ToLower(got), strings.ToLower(want)) {
			t.Errorf("%s: %d %.200s, want %s", path, a.Status, got, want)
		}
	}
	to.must("jsonbin", "GET /v3/c/uncategorized/bins/65a1c0de1f5677401f1d0001", "")
	to.must("paste69", "DELETE /delete/six666", "")
	contains(t, to.operate("admin", "rm", "https://old.example/V1St-GX_R8Z5.txt", "--reason=spam"), "taken down")
}
