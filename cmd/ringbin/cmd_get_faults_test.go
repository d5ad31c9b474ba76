package main

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"ringbin/cmd/internal/exitcode"
	"ringbin/testcluster/testenv"
)

// cutAfter returns a fault that breaks each longer response after so many bytes, and counts the breaks.
func cutAfter(size int, breaks *atomic.Int64) fault {
	return func(w http.ResponseWriter, _ *http.Request, pass func() *httptest.ResponseRecorder) {
		recorded := pass()
		if recorded.Body.Len() <= size {
			relay(w, recorded)
			return
		}
		breaks.Add(1)
		recorded.Body.Truncate(size)
		relay(w, recorded)
		_ = http.NewResponseController(w).Flush()
		panic(http.ErrAbortHandler)
	}
}

func TestDownloadsFinishOverBreakingLinks(t *testing.T) {
	testenv.Long(t)
	t.Setenv("TMPDIR", t.TempDir())
	h := startHost(t, 1000)
	content := strings.Repeat("0123456789 ", 9000) // ten breaks
	h.putFile("docs/a", content)
	h.must("s3", "PUT /mail", "")
	h.must("s3", "PUT /mail/a", content)
	paste := h.must("paste69", "POST /p", content, "Content-Type", "application/octet-stream")("raw_url")

	var breaks atomic.Int64
	link := newFaultyProxy(h)
	link.on(".", cutAfter(9500, &breaks))
	url, key := "--url="+link.url, h.user[1]
	expectFile := func(names ...string) {
		t.Helper()
		if got, err := os.ReadFile(filepath.Join(names...)); err != nil || string(got) != content {
			t.Errorf("%s has %d bytes: %v", names, len(got), err)
		}
	}

	same(t, "a file on standard output", ringbin(t, "", "get", "docs/a", url, key), content)
	same(t, "breaks", breaks.Load(), int64(10))
	same(t, "a paste", ringbin(t, "", "get", link.url+paste, url, key), content)

	dir := t.TempDir()
	ringbin(t, "", "get", "docs/", "-o", dir, url, key)
	expectFile(dir, "a")

	dir = t.TempDir()
	runTransfer(t, exitcode.OK, []string{url, key}, "export", dir)
	expectFile(dir, "files/docs/a")
	expectFile(dir, "buckets/mail/a")

	// A note has no ranges, so it comes whole from the next node, unless reading has burned it.
	both := url + "," + h.url
	note := func(option string) string {
		return strings.Replace(ringbin(t, content, "paste", option, h.user[0], key), h.url, link.url, 1)
	}
	password := "--password-file=" + fileWith(t, "open sesame")
	same(t, "a note", ringbin(t, "", "get", note(password), password, both, key), content)

	secret := note("--burn")
	code, _, _ := failing("get", h.url+"/api/v1/raw.php?hash="+path.Base(secret), both, key)
	same(t, "the exit code for the API's endpoint", code, exitcode.Usage)

	code, _, message := failing("get", secret, "-o", filepath.Join(dir, "note"), both, key)
	same(t, "the exit code for a burned note", code, exitcode.Unavailable)
	expectParts(t, message, "the data received is saved in")
}
