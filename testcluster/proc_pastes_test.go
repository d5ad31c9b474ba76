//go:build !quick

package testcluster_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// Sizes and limits of the click tests.
const (
	burstClicks     = 5_000
	burstClicksLong = 200_000 // with RINGBIN_CHAOS
	clickers        = 32
	statsWait       = 20 * time.Second // time until every click must be counted; long, because other tests use the machine too
)

// pasteUser is a user with a Paste69 key and a cluster of processes.
type pasteUser struct {
	t    *testing.T
	p    *processes.Cluster
	key  string
	http *http.Client
}

func newPasteUser(t *testing.T, p *processes.Cluster) *pasteUser {
	t.Helper()
	u := &pasteUser{t: t, p: p, key: p.PasteKey(), http: &http.Client{
		Timeout:       testenv.Scale(30 * time.Second),
		Transport:     &http.Transport{MaxIdleConnsPerHost: clickers},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
	t.Cleanup(u.http.CloseIdleConnections)
	return u
}

// do sends a request through one node and returns status, Location and body.
func (u *pasteUser) do(ctx context.Context, i int, method, path, body string, header ...string) (status int, location string, answer []byte, err error) {
	req, err := http.NewRequestWithContext(ctx, method, "http://"+u.p.Addr(i)+path, strings.NewReader(body))
	if err != nil {
		return 0, "", nil, err
	}
	for j := 0; j+1 < len(header); j += 2 {
		req.Header.Set(header[j], header[j+1])
	}
	resp, err := u.http.Do(req)
	if err != nil {
		return 0, "", nil, err
	}
	answer, err = io.ReadAll(resp.Body)
	if closeErr := resp.Body.Close(); err == nil {
		err = closeErr
	}
	return resp.StatusCode, resp.Header.Get("Location"), answer, err
}

// must sends a request with the key and decodes the JSON answer. The test fails
// unless the status is 200.
func (u *pasteUser) must(i int, method, path, body string, into any) {
	u.t.Helper()
	status, _, answer, err := u.do(u.t.Context(), i, method, path, body, "Authorization", "Bearer "+u.key, "Content-Type", "application/json")
	if err == nil && status != http.StatusOK {
		err = fmt.Errorf("%d %s", status, answer)
	}
	if err == nil {
		err = json.Unmarshal(answer, into)
	}
	if err != nil {
		u.t.Fatalf("%s %s through node %d: %v", method, path, i, err)
	}
}

// pasteText is the text of the pastes.
const pasteText = "Hello from Paste69, long enough to lie on three disks and not inside of its own name.\n"

// bytes reads a paste through one node and checks its text.
func (u *pasteUser) bytes(i int, id string) {
	u.t.Helper()
	status, _, got, err := u.do(u.t.Context(), i, http.MethodGet, "/raw/"+id, "")
	if err != nil || status != http.StatusOK || string(got) != pasteText {
		u.t.Fatalf("paste through node %d: %d %q, %v", i, status, got, err)
	}
}

func (u *pasteUser) click(ctx context.Context, i int, id, target string) error {
	status, location, _, err := u.do(ctx, i, http.MethodGet, "/u/"+id, "", "User-Agent", "curl/8.0", "Referer", "https://News.example/page")
	if err == nil && (status != http.StatusTemporaryRedirect || location != target) {
		err = fmt.Errorf("click through node %d: %d to %q", i, status, location)
	}
	return err
}

// linkStats has the checked part of a short link's statistics.
type linkStats struct {
	Clicks     int64
	Total      int64                   `json:"total_views"`
	Unique     int64                   `json:"unique_views"`
	Referrers  map[string]int64        `json:"top_referrers"`
	Browsers   map[string]int64        `json:"top_browsers"`
	ViewsByDay []struct{ Value int64 } `json:"views_by_day"`
}

// counted waits until a node reports the wanted number of clicks or more.
func (u *pasteUser) counted(i int, id string, want int64) linkStats {
	u.t.Helper()
	var s linkStats
	wait.Until(u.t, statsWait, fmt.Sprintf("%d clicks through node %d", want, i), func() string {
		s = linkStats{}
		u.must(i, http.MethodGet, "/u/"+id+"/stats", "", &s)
		if s.Clicks >= want {
			return ""
		}
		return fmt.Sprintf("%+v", s)
	})
	return s
}

// clicked waits until a node reports the wanted number of clicks, all of them by
// curl. More clicks fail the test.
func (u *pasteUser) clicked(i int, id string, want int64) {
	u.t.Helper()
	started := time.Now()
	s := u.counted(i, id, want)
	u.t.Logf("%d clicks shown by node %d %s after the last one", s.Clicks, i, time.Since(started).Round(time.Millisecond))
	sum := int64(0)
	for _, d := range s.ViewsByDay {
		sum += d.Value
	}
	if s.Clicks != want || s.Total != want || sum != want || s.Referrers["news.example"] != want || s.Browsers["curl"] != want || s.Unique < 1 {
		u.t.Fatalf("after %d clicks node %d shows %+v", want, i, s)
	}
}

// TestProcessPastes uploads through one node and reads through the next. It
// clicks a short link through the third and reads the statistics through the
// first. Then nodes are killed one at a time, and everything must still work.
func TestProcessPastes(t *testing.T) {
	testenv.Long(t)
	runBesideOthers(t)
	const target = "https://example.com/a?b=c"
	p := processes.Start(t, processes.Build(t), 3, processes.Options{})
	u := newPasteUser(t, p)
	var paste, link struct{ ID string }
	u.must(0, http.MethodPost, "/p", `{"content":`+quoted(pasteText)+`,"expires_in":"1 day"}`, &paste)
	u.bytes(1, paste.ID)
	u.must(1, http.MethodPost, "/u", `{"url":"`+target+`","title":"Example"}`, &link)
	clicks := int64(0)
	for range 5 {
		if err := u.click(t.Context(), 2, link.ID, target); err != nil {
			t.Fatal(err)
		}
		clicks++
	}
	u.clicked(0, link.ID, clicks)
	for killed := range 3 {
		a, b := (killed+1)%3, (killed+2)%3
		p.Kill(killed)
		p.WaitFor("a leader beside the killed node", func() bool { return p.Ready(a) && p.Ready(b) })
		u.bytes(a, paste.ID)
		u.bytes(b, paste.ID)
		if err := u.click(t.Context(), a, link.ID, target); err != nil {
			t.Fatal(err)
		}
		clicks++
		u.clicked(b, link.ID, clicks)
		p.Start(killed)
		p.WaitReady()
		u.bytes(killed, paste.ID)
	}
	p.Check()
}

func quoted(s string) string {
	b, err := json.Marshal(s)
	if err != nil {
		panic(err) // strings can always be encoded
	}
	return string(b)
}

// TestProcessClickBurst clicks a short link as fast as possible through all
// nodes. It checks that clicks do not cost a log entry each.
func TestProcessClickBurst(t *testing.T) {
	testenv.Long(t)
	n := int64(burstClicks)
	if long() {
		n = burstClicksLong
	}
	const target = "https://example.com/"
	p := processes.Start(t, processes.Build(t), 3, processes.Options{})
	u := newPasteUser(t, p)
	var link struct{ ID string }
	u.must(0, http.MethodPost, "/u", `{"url":"`+target+`"}`, &link)
	before := applied(t, p)
	started := time.Now()
	g, ctx := errgroup.WithContext(t.Context())
	for c := range int64(clickers) {
		g.Go(func() error {
			for k := c; k < n; k += clickers {
				if err := u.click(ctx, int(k%3), link.ID, target); err != nil {
					return err
				}
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		t.Fatal(err)
	}
	took := time.Since(started)
	u.clicked(1, link.ID, n)
	spent := applied(t, p) - before
	t.Logf("%d clicks in %s: %d log entries, everything else of that time included", n, took.Round(time.Millisecond), spent)
	all := time.Since(started) // with the time until the clicks were counted, in which nodes write entries of their own
	if maximum := uint64(all/time.Second+3)*6 + 60; spent > maximum {
		t.Errorf("%d log entries in %s: clicks cost entries", spent, all)
	}
	stopProcesses(p)
}

// applied returns the highest index that any node has applied.
func applied(t *testing.T, p *processes.Cluster) (index uint64) {
	t.Helper()
	s, err := p.Status(0)
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range s.Nodes {
		index = max(index, n.Applied)
	}
	return index
}
