//go:build unix

package api

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"ringbin/node/fairshare"
	"ringbin/storage"
	"ringbin/testcluster/testenv"
)

const (
	// unreservedMax is how many bytes a response may hold beyond its reservation, for its buffers.
	unreservedMax = 1 << 20
	// downloadBuffer is the size of the blob store's read buffers, whose number it limits itself.
	downloadBuffer = 2 << 20
)

func liveHeap() int64 {
	runtime.GC()
	runtime.GC() // the second cycle empties every sync.Pool
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// stalledClient measures what a response would hold if its client stopped reading, at the start and at growing intervals.
type stalledClient struct {
	*httptest.ResponseRecorder

	pool               *fairshare.Pool
	before, sent, next int64
	held, reserved     int64
}

func (w *stalledClient) Write(p []byte) (int, error) {
	if w.sent += int64(len(p)); w.sent > w.next {
		w.held, w.reserved, w.next = max(w.held, liveHeap()-w.before), w.pool.Used(), 8*w.sent+64<<10
	}
	runtime.KeepAlive(p)
	return len(p), nil
}

func (w *stalledClient) WriteString(s string) (int, error) { return w.Write([]byte(s)) }

// checkResponse checks that a GET request reserves what it holds, and returns its status.
func (b *budgetDesk) checkResponse(api, path string, header ...string) int {
	var w *stalledClient
	for range 3 { // caches and the node's background work can add to one measurement
		w = &stalledClient{ResponseRecorder: httptest.NewRecorder(), pool: b.n.Service().Content.RequestMemory(), before: liveHeap()}
		b.handlers.Public.ServeHTTP(w, b.newRequest(api, "GET "+path, "", header...))
		if w.Header().Get("Accept-Ranges") == "bytes" {
			w.held -= downloadBuffer
		}
		if w.held <= w.reserved+unreservedMax {
			break
		}
	}
	result := fmt.Sprintf("%s %.70s: status %d, sent %d KiB, held %d KiB, reserved %d KiB", api, path, w.Code, w.sent>>10, w.held>>10, w.reserved>>10)
	switch {
	case w.held > w.reserved+unreservedMax, !w.pool.IsIdle(),
		w.Code == http.StatusRequestEntityTooLarge, w.Code == http.StatusInternalServerError, w.Code == http.StatusServiceUnavailable:
		b.t.Error(result)
	case w.held > 256<<10:
		b.t.Log(result)
	}
	return w.Code
}

func (b *budgetDesk) storeMany(n int, store func(number string)) {
	var all errgroup.Group
	all.SetLimit(16)
	for i := 0; i < n && !b.t.Failed(); i++ {
		all.Go(func() error {
			store(fmt.Sprintf("%04d", i))
			return nil
		})
	}
	_ = all.Wait()
}

// storeLongLists fills the lists of all APIs with text that is expensive to escape.
func (b *budgetDesk) storeLongLists() {
	long := strings.Repeat("&", 6000)
	headers := []string{"Content-Disposition", long, "X-Amz-Meta-A", long[:2000]}
	b.storeMany(1000, func(n string) {
		b.store("s3", "PUT /photos/"+n+long[:1020], "x", headers...)
		b.store("s3", "POST /photos/"+n+long[:1020]+"?uploads", "", headers...)
		b.store("hashbin", "POST /api/content?filename="+n+url.QueryEscape(long[:1020]), n+long[:100],
			"Content-Type", "application/octet-stream", "X-Retention-Days", "30", "X-Content-Hash", storage.SumCID([]byte(n+long[:100])).String())
	})
	b.storeMany(500, func(n string) {
		b.store("paste69", "POST /u", `{"url":"https://example.com/?`+n+long[:2000]+`","title":"`+long[:255]+`"}`)
		b.store("paste69", "POST /p", `{"content":"a","filename":"`+n+long[:250]+`"}`)
		b.store("pastewizard", createNote, `{"content":"a","title":"`+n+long[:250]+`"}`)
		b.store("jsonbin", "POST /v3/b", "[1]", "X-Bin-Name", long[:128], "X-Collection-Id", b.ids["/v3/c/"])
	})
	b.storeMany(9000, func(n string) { b.store("jsonbin", "POST /v3/c", "", "X-Collection-Name", n+long[:28]) })
	var rules strings.Builder
	for i := range 100 {
		fmt.Fprintf(&rules, "<Rule><ID>%030d</ID><Prefix>%d/</Prefix><Status>Enabled</Status><Expiration><Days>9</Days></Expiration></Rule>", i, i)
	}
	b.storeMany(300, func(n string) {
		b.store("s3", "PUT /bucket"+n, "")
		b.store("s3", "PUT /bucket"+n+"?lifecycle", "<LifecycleConfiguration>"+rules.String()+"</LifecycleConfiguration>")
	})
}

// TestRouteBudgetsWithLargeState reads every route of the public port while the lists are long and the items large.
//
//nolint:paralleltest // it measures the heap of the whole process
func TestRouteBudgetsWithLargeState(t *testing.T) {
	testenv.Long(t)
	if testenv.HasRaceDetector() {
		t.Skip("the memory use is not that of production")
	}
	b := newBudgetDeskWith(t, smallestNode, defaultSizes)
	b.storeLongLists()
	paste := func(size int64, unit string) string {
		return b.store("paste69", "POST /p?filename=a.txt", fillTo(size, strings.Repeat("a", 4096), unit, ""), "Content-Type", "text/plain", "Accept", budgetJSON)
	}
	note := func(size int64) string {
		return b.store("pastewizard", createNote, fillTo(size, `{"content":"`, "&", `"}`))
	}
	bin, largeNote := b.ids["/v3/b/"], note(10<<20)
	b.store("jsonbin", "PUT /v3/b/"+bin, fillTo(10<<20, `["`, "&", `"]`))
	b.ids["/p/"], b.ids["/api/items/"] = paste(4<<20, "&"), "link"
	for _, route := range allRoutes(b.n.Service()) {
		if route.Method != http.MethodGet || route.api == "admin" {
			continue
		}
		path, _, cut := strings.Cut(strings.TrimPrefix(b.target(route), b.base), "?folder=")
		if cut && route.api != "s3" {
			path += "?limit=100&hash=" + largeNote
		}
		b.checkResponse(route.api, path)
	}
	for _, read := range [][]string{
		{"s3", "/photos?metadata=true"},
		{"s3", "/photos?list-type=2&encoding-type=url"},
		{"s3", "/photos?versions&metadata=true"},
		{"s3", "/photos?uploads&encoding-type=url"},
		{"hashbin", "/api/items/collection"},
		{"jsonbin", "/v3/b/" + bin + "/latest", "X-JSON-Path", "$..*"},
		{"paste69", "/p/list?limit=100&page=5&sort=filename"},
		{"paste69", "/p/" + b.ids["/p/"], "Accept", "text/html"},
		{"paste69", "/p/" + paste(50_000, "\n"), "Accept", "text/html"},
		{"paste69", "/p/" + paste(1<<20, "\x1b"), "Accept", "application/vnd.0x45.paste+json"},
		{"pages", "/?from=" + paste(1<<20, "&"), "Accept", "text/html"},
		{"pages", "/p/" + largeNote, "Accept", "text/html"},
		{"pages", "/p/" + note(1<<20), "Accept", "text/html"},
		{"pages", "/dashboard/files?page=40&sort=filename"},
		{"pages", "/dashboard/buckets/photos?sort=size&page=9"},
	} {
		if status := b.checkResponse(read[0], read[1], read[2:]...); status != http.StatusOK {
			t.Errorf("%q: %d", read, status)
		}
	}
}
