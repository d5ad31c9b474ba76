//go:build !quick

package testcluster_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// Together, the bodies exceed the client's share of the memory. Those that wait must leave room for the one whose turn it is.
// In virtual time, a patch reaches its time limit only if it is blocked.
func TestSimLargePatchesLeaveMemoryForEachOther(t *testing.T) {
	testenv.Long(t)
	const writers = 5
	testcluster.Simulate(t, 1, func(t *testing.T) { //nolint:thelper // the body of a test
		c := testcluster.Start(t, 1, testcluster.Options{Configure: func(_ int, cfg *node.Config) { cfg.MemoryBytes = 128 << 20 }})
		header := map[string]string{"X-Master-Key": c.Key(testcluster.JSONBin).Secret, "Content-Type": "application/json"}
		text := strings.Repeat("x", 4<<20)
		var made struct{ Metadata struct{ ID string } }
		a, err := c.Client(0, "").Do(http.MethodPost, "/v3/b", header, strings.NewReader(`{"text":"`+text+`"}`))
		if err != nil || a.Status != http.StatusOK || a.JSON(&made) != nil {
			t.Fatalf("%v %d %.200s", err, a.Status, a.Body)
		}

		c.Sim().SlowDisk(0, time.Millisecond) // so that the patches overlap
		var group sync.WaitGroup
		for w := range writers {
			group.Go(func() {
				patch := fmt.Sprintf(`{"part":"%s","writer%d":true}`, text[:len(text)/4], w)
				a, err := c.Client(0, "").Do(http.MethodPatch, "/v3/b/"+made.Metadata.ID, header, strings.NewReader(patch))
				if err != nil || a.Status != http.StatusOK {
					t.Errorf("writer %d: %v %d %.200s", w, err, a.Status, a.Body)
				}
			})
		}
		group.Wait()
	})
}
