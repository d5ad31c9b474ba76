//go:build !quick

package testcluster_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// TestConcurrentPatchesLoseNothing lets sixteen writers set ten fields each in a bin of 29 KB, through three nodes and
// without retries.
func TestConcurrentPatchesLoseNothing(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	const writers, each, padding = 16, 10, 29_000
	r := newRetrier(t)
	write := func(request, body string) retriedWrite {
		return retriedWrite{api: testcluster.JSONBin, request: request, body: body}
	}
	bin := "/v3/b/" + r.race("create", write("POST /v3/b", `{"padding":"`+strings.Repeat("x", padding)+`"}`))
	storedBytes := func() (largest int64) {
		for i := range r.c.Len() {
			largest = max(largest, r.c.Node(i).Service().Pastes.Stats().Bytes)
		}
		return largest
	}
	before := storedBytes()

	var group sync.WaitGroup
	for w := range writers {
		group.Go(func() {
			for i := range each {
				a := r.send(w%r.c.Len(), "", write("PATCH "+bin, fmt.Sprintf(`{"points":{"w%d-%d":1}}`, w, i)))
				if a.Status != http.StatusOK {
					t.Errorf("patch %d of writer %d: %d %s", i, w, a.Status, a.Body)
				}
			}
		})
	}
	group.Wait()

	var record struct{ Points map[string]int }
	latest := r.expect(http.StatusOK, "", write("GET "+bin+"/latest?meta=false", ""))
	if err := latest.JSON(&record); err != nil || len(record.Points) != writers*each {
		t.Errorf("the bin has %d of %d points: %v", len(record.Points), writers*each, err)
	}
	// Patches that raced instead of taking turns would store more than twice as many records.
	stored, needed := storedBytes()-before, int64(writers*each*len(latest.Body))
	t.Logf("%d patches with %[1]d requests stored %d bytes on a node", writers*each, stored)
	if stored > needed*3/2 {
		t.Errorf("%d bytes were stored for records of %d", stored, needed)
	}

	r.once(testcluster.JSONBin, "PATCH "+bin, `{"winner":"one"}`, fmt.Sprintf(`If-Match: "%d"`, writers*each+1), "X-Bin-Versioning: true")
}
