package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"ringbin/api/web/encrypted"
	"ringbin/cmd/internal/exitcode"
	"ringbin/storage"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// fileSet maps the paths below a folder to their content. The path of an empty folder ends with a slash.
type fileSet map[string]string

func (files fileSet) write(t *testing.T) (dir string) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "photos")
	for name, content := range files {
		err := os.MkdirAll(filepath.Dir(dir+"/"+name), 0o700)
		if err == nil && !strings.HasSuffix(name, "/") {
			err = os.WriteFile(dir+"/"+name, []byte(content), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func readTree(t *testing.T, dir string) fileSet {
	t.Helper()
	files := fileSet{}
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || path == dir {
			return err
		}
		name := path[len(dir)+1:]
		delete(files, filepath.Dir(name)+"/")
		if e.IsDir() {
			files[name+"/"] = ""
			return nil
		}
		b, err := os.ReadFile(path)
		files[name] = string(b)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// someFiles returns n files: empty ones, ones that their CID contains, equal ones, and odd names.
func someFiles(n int) fileSet {
	files := fileSet{"empty/": "", "-": "a dash", ".hidden": "", "a b/100% ä+#?&=;.txt": "odd", "line\nbreak\\": "odder", "large": strings.Repeat("x", serialTransferBytes)}
	for i := 0; len(files) < n; i++ {
		content := [...]string{"", fmt.Sprint(i), strings.Repeat("equal ", 20)}
		name := fmt.Sprintf("%d/%d/file %d", i%7, i%31, i)
		if files[name] = strings.Repeat(fmt.Sprint(i, " "), 40+i%500); i%10 < len(content) {
			files[name] = content[i%10]
		}
	}
	return files
}

// customer returns the options of an account with money on all nodes of a cluster.
func customer(t *testing.T, c *testcluster.Cluster, nodes int) (key, url string) {
	t.Helper()
	var urls []string
	for i := range nodes {
		urls = append(urls, "http://"+c.Addr(i))
	}
	url = "--url=" + strings.Join(urls, ",")
	operator := "--admin-token=" + c.Node(0).AdminToken()
	account := ringbin(t, "", "account", "create", "--email=a@example.com", "--balance-cents=100000", operator, url)
	return "--key=" + ringbin(t, "", "key", "create", "--account="+account, "--name=first", operator, url), url
}

// failing runs a command, and returns its exit code and both its outputs.
func failing(args ...string) (code int, out, problems string) {
	var stdout, stderr bytes.Buffer
	code = run(streams{in: strings.NewReader(""), out: &stdout, err: &stderr}, args)
	return code, stdout.String(), stderr.String()
}

// roundTrip uploads a folder, lists it, downloads it, and removes it.
func roundTrip(t *testing.T, nodes, n int) {
	t.Helper()
	key, url := customer(t, testcluster.Start(t, nodes, testcluster.Options{}), nodes)
	timed := func(args ...string) string {
		began := time.Now()
		out := ringbin(t, "", append(args, key, url)...)
		t.Logf("%s of %d files: %s", args[0], n, time.Since(began).Round(time.Millisecond))
		return out
	}
	files, out := someFiles(n), t.TempDir()
	if lines := strings.Count(timed("put", files.write(t)), "\n") + 1; lines != n {
		t.Errorf("put prints %d lines for %d files", lines, n)
	}
	var listed []contentJSON
	if err := json.Unmarshal([]byte(timed("ls", "--names", "--output=json")), &listed); err != nil || len(listed) != n {
		t.Fatalf("ls lists %d of %d files: %v", len(listed), n, err)
	}
	for _, m := range listed {
		if content, ok := files[strings.TrimPrefix(m.Filename, "photos/")]; !ok || storage.SumCID([]byte(content)).String() != m.CID {
			t.Fatalf("ls lists %q as %s", m.Filename, m.CID)
		}
	}
	timed("get", "photos", "-o", out)
	if diff := cmp.Diff(files, readTree(t, out)); diff != "" {
		t.Error(diff)
	}
	timed("rm", "-r", "photos")
	if left := timed("ls", "--output=json"); left != "[]" {
		t.Errorf("after rm: %s", left)
	}
}

func TestFolderComesOutEqual(t *testing.T) { //nolint:paralleltest // a whole node, which looks for leaked goroutines
	roundTrip(t, 1, 120)
}

func TestTenThousandFiles(t *testing.T) { //nolint:paralleltest // a whole cluster
	testenv.Long(t)
	roundTrip(t, 3, 10_000)
}

func serverOf(t *testing.T, h http.HandlerFunc) (url string) {
	t.Helper()
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return "--url=" + s.URL
}

// TestNamesStayInTheFolder gets names from a server that lead outside, by themselves or through a link.
func TestNamesStayInTheFolder(t *testing.T) {
	t.Parallel()
	around := fileSet{"out/": "", "other/": ""}.write(t)
	if err := os.Symlink("../other", around+"/out/link"); err != nil {
		t.Fatal(err)
	}
	var items []contentJSON
	for _, name := range []string{"d/../up", "d/" + around + "/whole", "d/link/through", "d/link/folder/", "d/.", "e/else", "d/good"} {
		items = append(items, contentJSON{CID: storage.SumCID([]byte("text")).String(), Size: 4, Filename: name})
	}
	url := serverOf(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/api/files" {
			_ = json.NewEncoder(w).Encode(map[string]any{"items": items, "next_cursor": nil})
			return
		}
		_, _ = io.WriteString(w, "text")
	})
	code, _, problems := failing("get", "d/", "-o", around+"/out", "--key=k", url)
	if code != exitcode.Refused || !strings.Contains(problems, "6 of 7 files failed") {
		t.Errorf("exit code %d: %s", code, problems)
	}
	if err := os.Remove(around + "/out/link"); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(fileSet{"other/": "", "out/good": "text"}, readTree(t, around)); diff != "" {
		t.Error(diff)
	}
}

// uploadServer is serverOf for an account without files. h gets only the uploads.
func uploadServer(t *testing.T, h http.HandlerFunc) (url string) {
	t.Helper()
	return serverOf(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			_, _ = io.WriteString(w, `{"items":[],"next_cursor":null}`)
			return
		}
		if r.URL.Query().Has("reuse") {
			http.Error(w, `{"error":"Content not found","code":"content_not_found"}`, http.StatusNotFound)
			return
		}
		h(w, r)
	})
}

// acceptUpload answers an upload as a node does that knows no names.
func acceptUpload(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	_ = json.NewEncoder(w).Encode(uploadJSON{CID: storage.SumCID(body).String(), Filename: r.URL.Query().Get("filename")})
}

// TestPutSendsSeveralAtATime uses a server that answers only once three uploads have arrived.
func TestPutSendsSeveralAtATime(t *testing.T) {
	t.Parallel()
	var arrived sync.WaitGroup
	arrived.Add(3)
	url := uploadServer(t, func(w http.ResponseWriter, r *http.Request) {
		arrived.Done()
		arrived.Wait()
		acceptUpload(w, r)
	})
	dir := fileSet{"a": "1", "b": "2", "c": "3"}.write(t)
	files := []string{dir + "/c", dir + "/a", dir + "/b"}
	got, want := ringbin(t, "", append([]string{"put", "--key=k", url}, files...)...), ringbin(t, "", append([]string{"cid"}, files...)...)
	if got != want {
		t.Errorf("got %q, want the order of the arguments: %q", got, want)
	}
}

// TestPutOfAGrowingFile appends to a file after it was hashed.
func TestPutOfAGrowingFile(t *testing.T) {
	t.Parallel()
	text := strings.Repeat("a line\n", continueBytes)
	file := fileSet{"log": text}.write(t) + "/log"
	url := uploadServer(t, func(w http.ResponseWriter, r *http.Request) {
		f, err := os.OpenFile(file, os.O_APPEND|os.O_WRONLY, 0)
		if err != nil {
			t.Error(err)
			return
		}
		_, _ = f.WriteString("one more\n")
		_ = f.Close()
		acceptUpload(w, r)
	})
	if got, want := ringbin(t, "", "put", file, "--key=k", url), storage.SumCID([]byte(text)).String(); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestPutIsRefused(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		status     int
		body, want string
		requests   int32
	}{
		{402, `{"error":"Insufficient balance","code":"insufficient_balance","details":{"required_cents":2000000000}}`, "required_cents: 2000000000. 3 of 3 files were not transferred", 1},
		{413, `{"error":"Too large","code":"payload_too_large","details":{"max_bytes":5368709120}}`, "this cluster accepts at most 5.0 GiB", 3},
		{413, `<html>413 Request Entity Too Large</html>`, "a proxy in front of the node refuses 1 B", 3},
	} {
		var requests atomic.Int32
		url := uploadServer(t, func(w http.ResponseWriter, _ *http.Request) {
			requests.Add(1)
			http.Error(w, c.body, c.status)
		})
		code, _, problems := failing("put", fileSet{"a": "1", "b": "2", "c": "3"}.write(t), "--parallel=1", "--key=k", url)
		if code != exitcode.Refused || !strings.Contains(problems, c.want) || requests.Load() != c.requests {
			t.Errorf("%s: exit code %d after %d requests: %s", c.body, code, requests.Load(), problems)
		}
	}
}

// TestInterruptedUploadMayBeStored presses Ctrl-C while the node has the whole request.
func TestInterruptedUploadMayBeStored(t *testing.T) {
	t.Parallel()
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	url := uploadServer(t, func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		interrupt()
		<-r.Context().Done()
	})

	var problems strings.Builder
	args := []string{"put", fileSet{"a": "1", "b": "2"}.write(t), "--key=k", url}
	code := execute(ctx, streams{in: strings.NewReader(""), out: io.Discard, err: &problems}, args)
	if code != exitcode.Interrupted || !strings.Contains(problems.String(), "may have been made") {
		t.Errorf("exit code %d: %s", code, &problems)
	}
}

// TestRemovingAnUploadThatHasJustFinished must fail, because the content is now stored and charged.
func TestRemovingAnUploadThatHasJustFinished(t *testing.T) {
	t.Parallel()
	url := serverOf(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodDelete {
			http.Error(w, `{"error":"The upload is finished and paid for","code":"conflict"}`, http.StatusConflict)
			return
		}
		_, _ = io.WriteString(w, `{"items":[{"id":"a","filename":"film.mkv","offset":1}],"next_cursor":null}`)
	})
	code, _, problems := failing("rm", "--unfinished", "film.mkv", "--key=hb_live_"+strings.Repeat("a", 32), url)
	if code == exitcode.OK || !strings.Contains(problems, "film.mkv: The upload is finished") {
		t.Errorf("exit code %d: %s", code, problems)
	}
}

// TestKeyOfAPasteIsNoName gives the link of an encrypted paste without its scheme.
func TestKeyOfAPasteIsNoName(t *testing.T) {
	t.Parallel()
	_, key := encrypted.Seal("", nil)
	url := serverOf(t, func(_ http.ResponseWriter, r *http.Request) { t.Errorf("the node gets %s", r.URL) })
	if code, _, problems := failing("get", "paste.example/abc#"+key, "--key=k", url); code != exitcode.Usage || strings.Contains(problems, key) {
		t.Errorf("exit code %d: %s", code, problems)
	}
}

// TestPutGivesANameOnce uploads files and folders from different places that end in the same name.
func TestPutGivesANameOnce(t *testing.T) {
	t.Parallel()
	first, second := fileSet{"a": "first"}.write(t), fileSet{"a": "second"}.write(t)
	url := uploadServer(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		name := r.URL.Query().Get("filename")
		if name != "" && string(body) != "first" {
			t.Errorf("%s takes the name %s", body, name)
		}
		_ = json.NewEncoder(w).Encode(uploadJSON{CID: storage.SumCID(body).String(), Filename: name})
	})
	for below, want := range map[string][2]int{"/a": {exitcode.OK, 3}, "": {exitcode.Usage, 2}} {
		code, out, problems := failing("put", first+below, second+below, first+below, "--key=k", url)
		if [2]int{code, strings.Count(out, "\n")} != want || !strings.Contains(problems, second) {
			t.Errorf("%q: exit code %d: %s%s", below, code, out, problems)
		}
	}
}

func TestRemoveAPasteOnTwoHosts(t *testing.T) {
	t.Parallel()
	var removed atomic.Int32
	link := func() string {
		return strings.TrimPrefix(serverOf(t, func(_ http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodDelete { // the other requests check the operands
				removed.Add(1)
			}
		}), "--url=") + "/delete/abc/key"
	}
	old := link()
	if ringbin(t, "", "rm", old, link(), old); removed.Load() != 2 {
		t.Errorf("%d removals, want one for each host", removed.Load())
	}
}
