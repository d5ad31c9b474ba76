package testcluster_test

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"ringbin/node/service/operations"
	"ringbin/storage"
	"ringbin/testcluster"
)

// listLost returns the sorted CIDs that "ringbin cluster lost" lists through a node. All must be known to be lost.
func (c *codedRig) listLost(i int) (cids []storage.CID) {
	c.t.Helper()
	for query := ""; ; {
		var page struct {
			Lost []operations.LostContent `json:"lost"`
			Next string                   `json:"next_cursor"`
		}
		call(c.t, c.Operator(i), http.MethodGet, "/api/admin/cluster/lost"+query, "", &page)
		for _, l := range page.Lost {
			if cids = append(cids, l.CID); len(l.Unanswered) > 0 {
				c.t.Errorf("%s may be on %q", l.CID, l.Unanswered)
			}
		}
		if page.Next == "" {
			return slices.SortedFunc(slices.Values(cids), storage.CID.Compare)
		}
		query = "?cursor=" + url.QueryEscape(page.Next)
	}
}

// TestSimLostCodedContentIsListedAndRefilled destroys three drives. That costs some content three shards, and other
// content fewer.
func TestSimLostCodedContentIsListedAndRefilled(t *testing.T) {
	withCoded(t, 3, storage.Scheme42, testcluster.Options{}, func(c *codedRig) {
		c.waitSpread()
		pulled := c.pullThreeShards()
		var want []storage.CID
		for _, cid := range slices.SortedFunc(slices.Values(c.cids), storage.CID.Compare) {
			if !slices.ContainsFunc(pulled, func(p place) bool {
				return !slices.ContainsFunc(c.BlobsOnDrive(p.node, p.drive), func(name storage.CID) bool { return name.IsShardOf(cid) })
			}) {
				want = append(want, cid)
			}
		}
		for i := range c.Len() {
			if got := c.listLost(i); !slices.Equal(got, want) {
				c.t.Fatalf("node %d lists %v, want %v", i, got, want)
			}
		}
		for _, cid := range want {
			call(c.t, c.Operator(0), http.MethodPut, "/api/admin/cluster/lost/"+cid.String(), string(c.contents[cid]), &struct{}{})
		}
		c.readEverywhere()
		if got := c.listLost(1); len(got) > 0 {
			c.t.Errorf("lost after the refill: %v", got)
		}
		for _, p := range pulled {
			c.ReplaceDrive(p.node, p.drive)
		}
		c.waitSpread()
		c.passGracePeriods(2)
		c.readEverywhere()
	})
}

// removeDrive asks for the removal of a drive, and returns the response.
func (c *codedRig) removeDrive(p place, force bool) (status int, body string) {
	c.t.Helper()
	request := fmt.Sprintf(`{"path":%q,"force":%t}`, c.DrivePath(p.node, p.drive), force)
	a, err := c.Operator(0).Do(http.MethodPost, "/api/admin/cluster/nodes/"+string(c.ID(p.node))+"/remove-drive", nil, strings.NewReader(request))
	if err != nil {
		c.t.Fatal(err)
	}
	return a.Status, string(a.Body)
}

// readWithoutEachPairOfDrives hides each pair of working drives in turn, and reads all content.
func (c *codedRig) readWithoutEachPairOfDrives() {
	c.t.Helper()
	places := slices.DeleteFunc(c.places(), func(p place) bool { return c.DriveStatus(p.node, p.drive).State != storage.DriveOK })
	for n, a := range places {
		for _, b := range places[:n] {
			c.PullDrive(a.node, a.drive)
			c.PullDrive(b.node, b.drive)
			c.readAll(a.node)
			for _, p := range []place{a, b} {
				c.ReturnDrive(p.node, p.drive)
				c.Node(p.node).ProbeDrives(c.t.Context())
			}
			c.waitSpread()
		}
	}
}

// takeOver gives a node that is down the drives at some of its mount points, and starts it.
func (c *codedRig) takeOver(i int, drives ...int) {
	c.t.Helper()
	for _, d := range drives {
		if err := c.TakeOverDrive(i, d); err != nil {
			c.t.Fatal(err)
		}
		c.ListDrive(i, d)
	}
	c.Restart(i)
	c.WaitReady()
	c.WaitConverged()
	// The drives may bring shards that the node does not own. They keep their siblings from spreading until they are
	// erased, and the restart saves the wait for the next attempt.
	c.passGracePeriods(2)
	c.restart(i)
}

func TestSimSiblingsStayApartWhenDrivesChange(t *testing.T) {
	withCoded(t, 3, storage.Scheme42, testcluster.Options{}, func(c *codedRig) {
		c.Kill(2) // a new node adopts its drives
		c.Wipe(2)
		c.takeOver(2, 0, 1, 2)
		c.waitSpread()

		c.Stop(1) // it adopts a drive of node 0, which gets an empty one
		c.takeOver(1, c.MountAnotherDrive(1, c.ReplaceDrive(0, 0)))
		c.waitSpread()

		c.BreakDrive(0, 1)
		c.Node(0).ProbeDrives(c.t.Context())
		c.WaitDrive(0, 1, outOfService...)
		c.WaitFor("the removal of a dead drive without force", func() bool {
			status, _ := c.removeDrive(place{0, 1}, false)
			return status == http.StatusOK
		})
		c.waitSpread()

		if status, body := c.removeDrive(place{2, 0}, false); status != http.StatusOK {
			c.t.Fatal(status, body)
		}
		c.WaitDrive(2, 0, storage.DriveRemoved)
		if status, body := c.removeDrive(place{2, 1}, false); status != http.StatusConflict || !strings.Contains(body, "up to 2 shards") {
			c.t.Errorf("removing a second drive of three: %d %s", status, body)
		}
		c.waitSpread()
		c.readWithoutEachPairOfDrives()
	})
}

// TestSimDeadDriveWithIrreplaceableShardsNeedsForce also checks that repair rebuilds the discarded shards once it can.
func TestSimDeadDriveWithIrreplaceableShardsNeedsForce(t *testing.T) {
	withCoded(t, 3, storage.Scheme42, testcluster.Options{}, func(c *codedRig) {
		pulled := c.pullThreeShards()
		c.passGracePeriods(1)
		if status, body := c.removeDrive(pulled[0], false); status != http.StatusConflict || !strings.Contains(body, "irreplaceable shards") {
			c.t.Errorf("without force: %d %s", status, body)
		}
		if status, body := c.removeDrive(pulled[0], true); status != http.StatusOK {
			c.t.Errorf("with force: %d %s", status, body)
		}
		for _, p := range pulled[1:] {
			c.ReturnDrive(p.node, p.drive)
		}
		c.waitSpread()
		c.readEverywhere()
	})
}

func TestSimReclaimCountsOnlyShardsOfDeletedContent(t *testing.T) {
	withCoded(t, 3, storage.Scheme42, testcluster.Options{}, func(c *codedRig) {
		c.waitSpread()
		shard := c.Shards(c.cids[0])[0]
		p := c.placesOf(shard)[0]
		if err := c.Client(0, c.key).Delete(c.cids[0]); err != nil {
			c.t.Fatal(err)
		}
		var r storage.DriveReclaim
		request := fmt.Sprintf(`{"path":%q}`, c.DrivePath(p.node, p.drive))
		call(c.t, c.Operator(0), http.MethodPost, "/api/admin/cluster/nodes/"+string(c.ID(p.node))+"/reclaim-drive", request, &r)
		files := int64(len(c.BlobsOnDrive(p.node, p.drive)))
		if files < 2 || r.Blobs != files || r.Bytes != files*shard.Size() || r.UnneededBlobs != 1 || r.UnneededBytes != shard.Size() {
			c.t.Errorf("of %d shards: %+v", files, r)
		}
	})
}

// TestSimClientsCannotNameShards sends every spelling of a shard's name to each route that takes a CID.
func TestSimClientsCannotNameShards(t *testing.T) {
	withCoded(t, 3, storage.Scheme42, testcluster.Options{}, func(c *codedRig) {
		c.waitSpread()
		shard, stored := c.Shards(c.cids[0])[0], c.storedBytes()
		data := c.contents[c.cids[0]][:shard.Size()]
		names := []string{base64.RawURLEncoding.EncodeToString(shard.AppendKey(nil)), shard.String(), strings.TrimSuffix(shard.String(), ".shard")}
		for _, limit := range []int64{5 << 30, storage.ContentMax} {
			c.Configure(fmt.Sprintf(`{"max_upload_bytes":%d}`, limit))
			for _, name := range names {
				c.sendToEveryRoute(name, data)
			}
		}
		for _, name := range names { // last, because a takedown would hide what the other routes do
			if _, err := c.Operator(0).Do(http.MethodDelete, "/api/admin/content/"+name, nil, strings.NewReader(`{"reason":"test"}`)); err != nil {
				c.t.Fatal(err)
			}
		}
		c.passGracePeriods(3)
		for i := range c.Len() {
			c.wantFetched(i, 0) // so repair has not covered up any damage
		}
		if got := c.storedBytes(); got != stored {
			c.t.Errorf("the nodes stored %d bytes, and now store %d", stored, got)
		}
		c.readEverywhere()
	})
}

// sendToEveryRoute fails the test if a node accepts a name as the CID of `data`, or responds with that data.
func (c *codedRig) sendToEveryRoute(name string, data []byte) {
	c.t.Helper()
	upload := map[string]string{"X-Content-Hash": name, "X-Retention-Days": "30", "Content-Type": "application/octet-stream", "Idempotency-Key": "k"}
	json := map[string]string{"Content-Type": "application/json"}
	form := map[string]string{"Content-Type": "application/x-www-form-urlencoded"}
	for i := range c.Len() {
		user, operator := c.Client(i, c.key), c.Operator(i)
		for _, q := range []struct {
			from         *testcluster.Client
			method, path string
			header       map[string]string
			body         []byte
		}{
			{user, http.MethodGet, "/" + name, nil, nil},
			{user, http.MethodGet, "/api/content/" + name, map[string]string{"Range": "bytes=0-999"}, nil},
			{user, http.MethodGet, "/api/content/" + name + "/metadata", nil, nil},
			{user, http.MethodPost, "/api/content", upload, data},
			{user, http.MethodPost, "/api/content/" + name + "/extend", json, []byte(`{"days":30}`)},
			{user, http.MethodDelete, "/api/content/" + name, nil, nil},
			{c.Client(i, ""), http.MethodPost, "/report", form, []byte("reason=spam&link=/" + name)},
			{operator, http.MethodGet, "/api/admin/backup/blobs/" + name, nil, nil},
			{operator, http.MethodPut, "/api/admin/cluster/lost/" + name, nil, data},
		} {
			a, err := q.from.Do(q.method, q.path, q.header, bytes.NewReader(q.body))
			refused := a.Status >= http.StatusBadRequest && a.Status < http.StatusInternalServerError
			if err != nil || !refused || bytes.Contains(a.Body, data[:100]) {
				c.t.Errorf("%s %s through node %d: %v, %d %.200q", q.method, q.path, i, err, a.Status, a.Body)
			}
		}
	}
}
