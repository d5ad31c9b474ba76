//go:build !quick

package node_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/node/feed"
	"ringbin/storage/meta"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

func TestBackupsFromCronHoldLevel(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	testcluster.Simulate(t, 1, func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, testcluster.Options{Configure: func(_ int, c *node.Config) { c.Level = new(meta.Level7) }})
		request := func(method, path string) {
			t.Helper()
			if a, err := c.Operator((c.WaitLeader()+1)%3).Do(method, path, nil, nil); err != nil || a.Status != http.StatusOK {
				t.Fatalf("%s: %d %s, %v", path, a.Status, a.Body, err)
			}
		}
		wantHeld := func(by string) {
			t.Helper()
			time.Sleep(20 * time.Second)
			for i := range 3 {
				if s := c.Status(i); s.Level != 7 || len(s.Behind) != 1 || !strings.Contains(s.Behind[0], by) {
					t.Fatalf("node %d is at level %d, held back by %q, want %q", i, s.Level, s.Behind, by)
				}
			}
		}

		request(http.MethodPost, "/api/admin/backup/finished?target=nas:/nightly")
		request(http.MethodPost, "/api/admin/backup/finished?target=laptop:/once")
		follower := feed.Progress{Name: "pc:/continuous", Log: "1"}
		if err := reportThrough(t, c, 0, follower); err != nil {
			t.Fatal(err)
		}
		request(http.MethodPost, "/api/admin/backup/finished?target="+follower.Name)
		request(http.MethodDelete, "/api/admin/cluster/followers?name="+follower.Name)
		request(http.MethodDelete, "/api/admin/cluster/followers?name=laptop:/once")
		for i := range 3 {
			c.Stop(i)
			c.Reconfigure(i, upgraded)
			c.Restart(i)
		}
		wantHeld(`"ringbin backup unfollow nas:/nightly"`)

		request(http.MethodPost, "/api/admin/backup/finished?target=nas:/nightly")
		wantHeld("backup nas:/nightly (until ")

		request(http.MethodPost, fmt.Sprint("/api/admin/backup/finished?target=nas:/nightly&level=", meta.LevelNewest))
		waitLevel(c, meta.LevelNewest)
	})
}
