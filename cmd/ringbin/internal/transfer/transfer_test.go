package transfer

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"ringbin/api/client"
	"ringbin/node/service/transfer"
)

func TestParseIDs(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"b\r\n\r\n# mine\n https://old.example/p/a/ \nb":  "[a b] <nil>",
		"\xff\xfea\x00\r\x00\n\x00":                       "[a] <nil>",
		"https://old.example/api/v1/raw.php?hash=a&token": "[a] <nil>",
		"a\nhttps://old.example/s/XYZ123":                 "[] line 2 is a short link",
		"https://old.example/p/a/raw.txt":                 "[a.txt] <nil>",
		"two words":                                       "[] line 1 is neither",
	} {
		ids, err := ParseIDs([]byte(text))
		if got := fmt.Sprint(ids, " ", err); !strings.HasPrefix(got, want) {
			t.Errorf("%q gives %q, want %q", text, got, want)
		}
	}
}

// service is a hosted service in memory. It records the requests that it gets.
type service struct {
	respond func(w http.ResponseWriter, r *http.Request, n int) // n counts the requests for r's URL from 1

	mu    sync.Mutex
	urls  []string
	times []time.Time
}

func (s *service) RoundTrip(r *http.Request) (*http.Response, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.urls, s.times = append(s.urls, r.URL.String()), append(s.times, time.Now())
	w := httptest.NewRecorder()
	s.respond(w, r, len(slices.DeleteFunc(slices.Clone(s.urls), func(u string) bool { return u != r.URL.String() })))
	return w.Result(), nil
}

func (s *service) fetch(t *testing.T, name, dir string, perMinute int, ids ...string) (Report, error) {
	t.Helper()
	c, err := client.New([]string{"http://old.example"}, "key", 10*time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	c = c.Through(func(http.RoundTripper) http.RoundTripper { return s })
	return Fetch(t.Context(), Options{Dir: dir, Client: c, PerMinute: perMinute}, name, ids)
}

// listOf answers a list of Paste69 with pastes of 4 bytes, and one without links.
func listOf(w http.ResponseWriter, r *http.Request, total int, ids ...string) {
	if r.URL.Path == "/u/list" {
		total, ids = 0, nil
	}
	var items []string
	for _, id := range ids {
		items = append(items, fmt.Sprintf(`{"id":%q,"filename":"a.txt","size":4,"created_at":"2024-03-20T15:30:00Z"}`, id))
	}
	fmt.Fprintf(w, `{"data":{"total":%d,"items":[%s]}}`, total, strings.Join(items, ","))
}

func wantCounts(t *testing.T, r Report, err error, want ...Count) {
	t.Helper()
	if err != nil || !slices.Equal(r.Kinds, want) {
		t.Fatalf("%+v, %v; want %+v", r, err, want)
	}
}

// TestPace: no two requests are closer than the user allows, and all wait as long as a 429 asks.
func TestPace(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &service{respond: func(w http.ResponseWriter, r *http.Request, n int) {
			switch {
			case strings.HasSuffix(r.URL.Path, "/list"):
				listOf(w, r, 5, "aaa", "bbb", "ccc", "ddd", "eee")
			case r.URL.Path == "/p/bbb/raw" && n == 1:
				w.Header().Set("Retry-After", "90")
				w.WriteHeader(http.StatusTooManyRequests)
			default:
				fmt.Fprint(w, "text")
			}
		}}
		report, err := s.fetch(t, Paste69, t.TempDir(), 1200)
		wantCounts(t, report, err, Count{Kind: transfer.Paste, Copied: 5})
		refused := slices.Index(s.urls, "http://old.example/p/bbb/raw")
		for i := 1; i < len(s.times); i++ {
			if gap := s.times[i].Sub(s.times[i-1]); gap < 50*time.Millisecond || i == refused+1 && gap < 90*time.Second {
				t.Errorf("request %d comes %s after the one before: %v", i, gap, s.urls)
			}
		}
	})
}

// TestFaultsOfSingleItems: a list that shifts is read again, wrong bytes are not kept, and the others go on.
func TestFaultsOfSingleItems(t *testing.T) {
	t.Parallel()
	s := &service{respond: func(w http.ResponseWriter, r *http.Request, n int) {
		switch path, first := r.URL.Path, r.URL.Query().Get("page") == "1"; {
		case strings.HasSuffix(path, "/list") && n == 1 && first:
			listOf(w, r, 4, "ends", "cut")
		case strings.HasSuffix(path, "/list") && first:
			listOf(w, r, 3, "cut", "skipped")
		case strings.HasSuffix(path, "/list"):
			listOf(w, r, 3, "gone")
		case path == "/p/gone/raw":
			w.WriteHeader(http.StatusNotFound)
		case path == "/p/cut/raw", n == 1:
			fmt.Fprint(w, "te")
		default:
			fmt.Fprint(w, "text")
		}
	}}
	dir := t.TempDir()
	report, err := s.fetch(t, Paste69, dir, 0)
	wantCounts(t, report, err, Count{Kind: transfer.Paste, Copied: 1, LeftOut: 2})
	if files, _ := filepath.Glob(filepath.Join(dir, "*", "*")); !slices.Equal(files, []string{filepath.Join(dir, "pastes", "skipped-a.txt")}) {
		t.Errorf("the directory has %q", files)
	}
}

func TestNoRedirectIsFollowed(t *testing.T) {
	t.Parallel()
	s := &service{respond: func(w http.ResponseWriter, r *http.Request, _ int) {
		http.Redirect(w, r, "https://other.example/v3/c", http.StatusMovedPermanently)
	}}
	_, err := s.fetch(t, JSONBin, t.TempDir(), 0)
	if len(s.urls) != 1 || err == nil || !strings.Contains(err.Error(), "redirects to https://other.example") {
		t.Errorf("%v after %q", err, s.urls)
	}
}

// TestFetchGoesOn: an account that has few requests left each time still gets to the end.
func TestFetchGoesOn(t *testing.T) {
	t.Parallel()
	var left int
	s := &service{respond: func(w http.ResponseWriter, r *http.Request, _ int) {
		switch left--; {
		case left < 0:
			w.WriteHeader(http.StatusForbidden)
			fmt.Fprint(w, `{"message":"Requests exhausted. Buy additional requests"}`)
		case r.URL.Path == "/v3/c/uncategorized/bins":
			fmt.Fprint(w, `[{"record":"a","createdAt":"2024-01-12T12:58:01.515Z"},{"record":"b","createdAt":"2024-01-12T12:58:01.516Z"}]`)
		case strings.HasPrefix(r.URL.Path, "/v3/c"):
			fmt.Fprint(w, `[]`)
		case strings.HasSuffix(r.URL.Path, "/count"):
			fmt.Fprint(w, `{"metadata":{"versionCount":1}}`)
		default:
			fmt.Fprintf(w, `[%q]`, r.URL.Path)
		}
	}}
	const lists, perBin, oneAtATime = 3, 3, 599
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		left = lists + perBin
		if _, err := s.fetch(t, JSONBin, dir, oneAtATime); err == nil || !strings.Contains(err.Error(), "Requests exhausted") {
			t.Fatal(err)
		}
		if _, err := Import(t.Context(), ImportOptions{Options: Options{Dir: dir}}); err == nil || !strings.Contains(err.Error(), "unfinished") {
			t.Fatal(err)
		}
		index, err := os.OpenFile(filepath.Join(dir, indexFile), os.O_WRONLY|os.O_APPEND, 0)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := index.WriteString(`{"kind":"bin","name":"cut off by a crash: ` + "ü"[:1]); err != nil || index.Close() != nil {
			t.Fatal(err)
		}
		left = lists + perBin
		report, err := s.fetch(t, JSONBin, dir, oneAtATime)
		wantCounts(t, report, err, Count{Kind: transfer.Bin, Copied: 2, Unchanged: 2})
	})
}

// TestPathsStayInside: an index can't make an import read other files of the machine.
func TestPathsStayInside(t *testing.T) {
	t.Parallel()
	outer := t.TempDir()
	d, err := createExportDir(filepath.Join(outer, "export"), header{})
	if err != nil {
		t.Fatal(err)
	}
	defer d.close()
	outside := filepath.Join(outer, "empty")
	if err := os.WriteFile(outside, nil, 0o600); err != nil || os.Symlink(outside, filepath.Join(outer, "export", "link")) != nil {
		t.Fatal(err)
	}
	for _, path := range []string{"../empty", outside, "link"} {
		if err := d.verifyFile(entry{Path: path}); err == nil {
			t.Errorf("%s is read", path)
		}
	}
}
