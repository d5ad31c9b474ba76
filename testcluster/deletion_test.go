//go:build !quick

package testcluster_test

import (
	"bytes"
	"context"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/node/datadir"
	"ringbin/storage"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// The grace of deletion in these tests, and the interval of garbage collection.
const (
	testGrace    = 2 * time.Second
	collectEvery = 300 * time.Millisecond
)

func startCollecting(t *testing.T) (*testcluster.Cluster, string) {
	t.Helper()
	c := testcluster.Start(t, 3, testcluster.Options{Configure: func(_ int, cfg *node.Config) { cfg.CollectEvery = collectEvery }})
	c.SetGrace(testGrace)
	_, key := c.Account(100_000)
	return c, key
}

// putAll uploads one content of each size that is not inlined, and returns their
// CIDs.
func putAll(t *testing.T, c *testcluster.Cluster, key string, seed uint64) []storage.CID {
	t.Helper()
	var contents [][]byte
	for i, size := range sizes {
		if size > storage.InlineMax {
			contents = append(contents, content(seed+uint64(i)<<8, size))
		}
	}
	return store(t, c, key, contents...)
}

func deleteAll(t *testing.T, c *testcluster.Cluster, key string, cids []storage.CID, alive ...int) {
	t.Helper()
	for i, cid := range cids {
		cl := c.Client(alive[i%len(alive)], key)
		if err := cl.Delete(cid); err != nil {
			t.Fatal(err)
		}
		a, err := cl.Do(http.MethodGet, "/api/content/"+cid.String(), nil, nil)
		if err != nil || a.Status != http.StatusNotFound {
			t.Errorf("I14: deleted, and read through the node that said so: %d, %v", a.Status, err)
		}
	}
}

// TestDeletedBytesGo deletes content, which must disappear from every disk while
// other content stays. The same content can be uploaded again at any time.
func TestDeletedBytesGo(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c, key := startCollecting(t)
	kept, gone := putAll(t, c, key, 1), putAll(t, c, key, 2)
	c.WaitConverged() // an upload is acknowledged before the last owner has its copy
	deleteAll(t, c, key, gone, 0, 1, 2)
	c.WaitCollected(kept...)
	for i := range 3 {
		if blobs, _ := c.Node(i).Erased(storage.FateCondemned); blobs != int64(len(gone)) {
			t.Errorf("node %d has erased %d condemned copies of %d", i, blobs, len(gone))
		}
	}
	again := putAll(t, c, key, 2)
	c.WaitCollected(append(kept, again...)...)
}

// TestUploadsWhileCondemned uploads content again around the time at which it is
// condemned. Either the upload is refused, or every node can read the content.
func TestUploadsWhileCondemned(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c, key := startCollecting(t)
	c.SetGrace(time.Second)
	var live []storage.CID
	for i := range 6 {
		b := content(uint64(i), 1000+i*100_000)
		for round := range 4 {
			u, err := c.PutUntil(t.Context(), i+round, key, b, 30)
			if err != nil {
				t.Fatal(err)
			}
			for n := range 3 {
				if _, err := c.Client(n, "").Get(u.CID); err != nil {
					t.Fatalf("I1: acknowledged, and not read through node %d: %v", n, err)
				}
			}
			if round == 3 {
				live = append(live, u.CID)
				continue
			}
			if err := c.Client(i%3, key).Delete(u.CID); err != nil {
				t.Fatal(err)
			}
			// The Condemn command comes a second after the deletion. The pauses vary
			// on purpose, so that some uploads are before it and some after it.
			time.Sleep(850*time.Millisecond + time.Duration(i*70)*time.Millisecond)
		}
	}
	c.WaitCollected(live...)
}

// TestAwayWhileCondemned condemns content while a node is down, until the cluster
// has forgotten that content. The node must erase its copies after its return.
func TestAwayWhileCondemned(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c, key := startCollecting(t)
	kept, gone := putAll(t, c, key, 1), putAll(t, c, key, 2)
	c.WaitConverged()
	c.Kill(2)
	deleteAll(t, c, key, gone, 0, 1)
	c.WaitCollected(kept...)
	c.WaitFor("end of the condemnation", func() bool {
		st, err := c.Node(0).Standings(gone[:1])
		return err == nil && st[0].Condemned == 0
	})
	c.Restart(2)
	c.WaitReady()
	c.WaitCollected(kept...)
}

// TestOrphansGo stores bytes for an upload that is never committed. They must be
// erased once no receipt for them counts any more.
func TestOrphansGo(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c, key := startCollecting(t)
	kept := putAll(t, c, key, 1)
	uploadWithoutCommit(t, c, 0, key, content(99, 100_000))
	c.WaitCollected(kept...)
	if erased(c, storage.FateOrphan) == 0 {
		t.Error("the upload has left no orphan")
	}
}

// uploadWithoutCommit sends node i an upload that it rejects only after the owners have stored the content.
func uploadWithoutCommit(t *testing.T, c *testcluster.Cluster, i int, key string, b []byte) {
	t.Helper()
	cid := storage.SumCID(b)
	// The field after the content has a wrong value, which is found too late.
	header := map[string]string{"Content-Type": "multipart/form-data; boundary=x"}
	body := "--x\r\nContent-Disposition: form-data; name=\"content\"; filename=\"f\"\r\n\r\n" + string(b) +
		"\r\n--x\r\nContent-Disposition: form-data; name=\"retention_months\"\r\n\r\n0\r\n--x--\r\n"
	header["X-Content-Hash"] = cid.String()
	if a, err := c.Client(i, key).Do(http.MethodPost, "/api/content", header, bytes.NewReader([]byte(body))); err != nil || a.Status < 400 {
		t.Fatalf("an upload for no time: %d %s, %v", a.Status, a.Body, err)
	}
}

// erased returns how many copies the first three nodes have erased for a reason.
func erased(c *testcluster.Cluster, why storage.Fate) (all int64) {
	for i := range 3 {
		blobs, _ := c.Node(i).Erased(why)
		all += blobs
	}
	return all
}

// TestFormerOwnersErase adds a node. Former owners must erase their copies after
// the grace, but only once all new owners have theirs.
func TestFormerOwnersErase(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c, key := startCollecting(t)
	cids := putAll(t, c, key, 1)
	for i := range uint64(40) {
		u, err := c.PutUntil(t.Context(), int(i), key, content(1000+i, 2000), 30)
		if err != nil {
			t.Fatal(err)
		}
		cids = append(cids, u.CID)
	}
	c.Grow()
	c.WaitConverged()
	c.WaitCollected(cids...)
	if erased(c, storage.FateMoved) == 0 {
		t.Error("no former owner has erased anything")
	}
}

// TestTakedownErases takes content down. It is no longer served or accepted, and
// its bytes disappear after the grace. A takedown that is revoked within the
// grace has no effect.
func TestTakedownErases(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c, key := startCollecting(t)
	kept := putAll(t, c, key, 1)
	down := putAll(t, c, key, 2)
	block := func(cid storage.CID, body string) {
		t.Helper()
		call(t, c.Operator(0), http.MethodDelete, "/api/admin/content/"+cid.String(), body, nil)
	}
	block(kept[0], `{"reason":"a mistake"}`)
	block(kept[0], `{"block":false}`)
	if _, err := c.Client(0, "").Get(kept[0]); err != nil {
		t.Errorf("taken down and allowed again: %v", err)
	}
	for _, cid := range down {
		c.Forget(key, cid)
		block(cid, `{"reason":"court order 17"}`)
	}
	c.WaitCollected(kept...)
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if _, err := c.PutUntil(ctx, 0, key, content(2+uint64(3)<<8, sizes[3]), 30); err == nil {
		t.Error("taken in again")
	}
	for i := range 3 {
		if a, err := c.Client(i, "").Do(http.MethodGet, "/api/content/"+down[0].String(), nil, nil); err != nil || a.Status != http.StatusNotFound {
			t.Errorf("served through node %d: %d, %v", i, a.Status, err)
		}
	}
}

// slowBody is a body that pauses once in the middle.
type slowBody struct {
	r     *bytes.Reader
	pause time.Duration
}

func (s *slowBody) Read(p []byte) (int, error) {
	if half := s.r.Size() / 2; int64(s.r.Len()) == half {
		time.Sleep(s.pause)
		s.pause = 0
	} else if int64(s.r.Len()) > half {
		p = p[:min(int64(len(p)), int64(s.r.Len())-half)]
	}
	return s.r.Read(p)
}

// TestSimSlowUploadRenewsItsReceipts sends a body for longer than the owners'
// receipts are valid. The node asks the owners for new receipts and commits the
// upload under the same Idempotency-Key.
func TestSimSlowUploadRenewsItsReceipts(t *testing.T) {
	testenv.Long(t)
	testcluster.Simulate(t, testenv.Seed(t), uploadSlowly)
}

func uploadSlowly(t *testing.T) { //nolint:thelper // the body of a test
	c, key := startCollecting(t)
	const grace = 3 * testGrace // new receipts are valid for a part of it
	c.SetGrace(grace)
	b := content(7, 200_000)
	cid := storage.SumCID(b)
	header := map[string]string{
		"X-Content-Hash": cid.String(), "X-Retention-Days": "30", "Content-Type": "application/octet-stream", "Idempotency-Key": "slow",
	}
	a, err := c.Client(1, key).Do(http.MethodPost, "/api/content", header, &slowBody{r: bytes.NewReader(b), pause: 3 * grace / 4})
	if err != nil || a.Status != http.StatusOK {
		t.Fatalf("slow upload: %d %s, %v", a.Status, a.Body, err)
	}
	again, err := c.Client(2, key).Do(http.MethodPost, "/api/content", header, bytes.NewReader(b))
	if err != nil || again.Status != http.StatusOK || again.Header.Get("Idempotency-Replayed") != "true" || !bytes.Equal(a.Body, again.Body) {
		t.Errorf("replayed: %d %s, %v", again.Status, again.Body, err)
	}
	c.WaitCollected(cid)
	c.ForgetAccount(key) // the journal does not have these uploads
}

// TestSlowFieldsKeepTheContent sends the fields after the content for longer than owners
// keep bytes without a reference. The node confirms the copies meanwhile.
func TestSlowFieldsKeepTheContent(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c, key := startCollecting(t)
	const grace = 3 * testGrace // so that a slow machine confirms in time
	c.SetGrace(grace)
	b := content(8, 20_000)
	cid := storage.SumCID(b)
	header := map[string]string{"Content-Type": "multipart/form-data; boundary=x", "X-Content-Hash": cid.String()}
	body := "--x\r\nContent-Disposition: form-data; name=\"content\"; filename=\"f\"\r\n\r\n" + string(b) +
		"\r\n--x\r\nContent-Disposition: form-data; name=\"other\"\r\n\r\n" + strings.Repeat("y", 40_000) + "\r\n--x--\r\n"
	a, err := c.Client(0, key).Do(http.MethodPost, "/api/content", header, &slowBody{r: bytes.NewReader([]byte(body)), pause: grace})
	if err != nil || a.Status != http.StatusCreated {
		t.Fatalf("slow fields: %d %s, %v", a.Status, a.Body, err)
	}
	if erased(c, storage.FateOrphan) > 0 {
		t.Error("a copy was erased")
	}
	c.WaitCollected(cid)
	c.ForgetAccount(key) // the journal does not have this upload
}

// TestSimReplicasStoredBeforeReplay uploads to a node that has lost its metadata and has not replayed its log,
// so its new replicas have the time 0. They look expired, but the node must erase only the one that was never committed.
func TestSimReplicasStoredBeforeReplay(t *testing.T) {
	testenv.Long(t)
	testcluster.Simulate(t, 1, func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, testcluster.Options{Journal: true, Disks: true})
		w := c.StartWorkload(1, 1)
		if err := w.Stop(); err != nil {
			t.Fatal(err)
		}
		_, key := c.Account(100_000)
		leader := c.WaitLeader()
		through, behind := (leader+1)%3, (leader+2)%3
		c.Kill(behind)
		if err := c.Disk(behind).Wipe(datadir.Meta); err != nil {
			t.Fatal(err)
		}
		c.Partition(leader, behind)
		c.Restart(behind)

		kept, deleted, orphan := content(1, 1000), content(2, 1000), content(3, 100_000)
		for _, b := range [][]byte{kept, deleted} {
			if _, err := c.PutUntil(t.Context(), through, key, b, 30); err != nil {
				t.Fatal(err)
			}
		}
		uploadWithoutCommit(t, c, through, key, orphan)
		hasUndated := func(b []byte) bool {
			held, err := c.Node(behind).Held(nil, 10_000)
			return err == nil && slices.Contains(held, storage.BlobInfo{CID: storage.SumCID(b)})
		}
		c.WaitFor("replicas with the time 0", func() bool { return hasUndated(kept) && hasUndated(deleted) && hasUndated(orphan) })
		deleteAll(t, c, key, []storage.CID{storage.SumCID(deleted)}, through)
		c.Forget(key, storage.SumCID(deleted))
		c.Heal()
		c.WaitReady()
		c.WaitConverged()

		w.Audit()
		if !hasUndated(kept) || !hasUndated(deleted) || hasUndated(orphan) {
			t.Errorf("the node has the live replica: %v, the one in its grace period: %v, the orphan: %v; want only the first two",
				hasUndated(kept), hasUndated(deleted), hasUndated(orphan))
		}
	})
}

func TestSimCollectWaitsForALeader(t *testing.T) {
	testenv.Long(t)
	testcluster.Simulate(t, 1, func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, testcluster.Options{})
		c.Isolate(0)
		c.WaitFor("a pass that fails", func() bool { return storage.CodeOf(c.Node(0).Collect(t.Context())) == "no_leader" })
		defer time.AfterFunc(20*time.Second, c.Heal).Stop()
		if err := c.Collect(0); err != nil {
			t.Fatal(err)
		}
	})
}
