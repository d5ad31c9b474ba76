package main

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"ringbin/api/web/encrypted"
	"ringbin/cmd/internal/exitcode"
	"ringbin/storage"
	"ringbin/testcluster/testenv"
)

// TestLinksWithAKey: the key is used and never sent, however the link was changed, and plain text is never accepted.
func TestLinksWithAKey(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	sealed, key := encrypted.Seal("", []byte("from the author"))
	plain := []byte("from the node")
	content := map[string][]byte{"/sealed": sealed, "/plain": plain, "/empty": nil, "/" + storage.SumCID(plain).String(): plain}
	at := strings.TrimPrefix(serverOf(t, func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.RequestURI, key[:20]) {
			t.Errorf("the node gets %s", r.RequestURI)
		}
		w.Header().Set("ETag", `"`+storage.SumCID(content[r.URL.Path]).String()+`"`)
		_, _ = w.Write(content[r.URL.Path])
	}), "--url=")
	for _, form := range []string{"URL#KEY", "URL%23KEY", "URL%2523KEY", "URL#KEY&utm_source=x", "URL%23KEY?a=b", "URL?a=b#KEY", "(URL#KEY).", "<URL#KEY>\n"} {
		for path := range content {
			want, wantCode := "", exitcode.Corrupt
			if path == "/sealed" {
				want, wantCode = "from the author", exitcode.OK
			}
			code, out, problems := failing("get", strings.NewReplacer("URL", at+path, "KEY", key).Replace(form))
			if code != wantCode || out != want || strings.Contains(problems, key) {
				t.Errorf("%q for %s: exit code %d: %s%s", form, path, code, out, problems)
			}
		}
	}
	if code, _, problems := failing("get", at+"/sealed%23"+key[:30]); code != exitcode.Denied {
		t.Errorf("a truncated key: exit code %d: %s", code, problems)
	}
}

func TestRemoveRejectsPathsThatShrink(t *testing.T) {
	t.Parallel()
	url := serverOf(t, func(_ http.ResponseWriter, r *http.Request) { t.Errorf("the node gets %s", r.URL) })
	for _, arg := range []string{"old/..", "old/../", "a/b/..", "a/../b", "./", ".//", "./.", "..", "/", ""} {
		if code, _, problems := failing("rm", "-r", arg, "--key=k", url); code != exitcode.Usage {
			t.Errorf("%q: exit code %d: %s", arg, code, problems)
		}
	}
}

// TestNewerOfFileAndFolderIsDownloaded gets a folder in which two names are both a file and a folder.
func TestNewerOfFileAndFolderIsDownloaded(t *testing.T) {
	t.Parallel()
	var items []contentJSON
	for i, name := range []string{"d/a", "d/a/new", "d/b/old", "d/b"} {
		items = append(items, contentJSON{CID: storage.SumCID([]byte("text")).String(), Size: 4, Filename: name, Uploaded: time.Unix(int64(i), 0)})
	}
	url := serverOf(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/api/files" {
			_ = json.NewEncoder(w).Encode(map[string]any{"items": items, "next_cursor": nil})
			return
		}
		_, _ = w.Write([]byte("text"))
	})
	dir := t.TempDir()
	code, _, problems := failing("get", "d/", "-o", dir, "--key=k", url)
	same(t, "exit code", code, exitcode.Refused)
	contains(t, problems, "2 of 4 files failed")
	same(t, "files", readTree(t, dir), fileSet{"a/new": "text", "b": "text"})
}
