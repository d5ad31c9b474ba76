//go:build !quick

package testcluster_test

import (
	"bytes"
	cryptorand "crypto/rand"
	"encoding/xml"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/storage"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// on returns a client of one node that signs its requests with the key.
func (k bucketKey) on(c *testcluster.Cluster, through int) *testcluster.Client {
	cl := c.Client(through, k.Secret)
	cl.KeyID = k.ID
	return cl
}

// put sends a PUT through one node, which must carry it out. It returns the id of the version that the answer names.
func (k bucketKey) put(t *testing.T, c *testcluster.Cluster, through int, path, body string, header map[string]string) string {
	t.Helper()
	a, err := k.on(c, through).Do(http.MethodPut, path, header, strings.NewReader(body))
	if err != nil || a.Status >= http.StatusBadRequest {
		t.Fatalf("PUT %s through node %d: %d %s, %v", path, through, a.Status, a.Body, err)
	}
	return a.Header.Get("X-Amz-Version-Id")
}

// expect returns an error unless a request through one node gets this status, and a body that is want if the status is 200.
func (k bucketKey) expect(c *testcluster.Cluster, through int, method, path string, status int, want []byte) error {
	a, err := k.on(c, through).Do(method, path, nil, nil)
	if err != nil {
		return err
	}
	if a.Status != status || status == http.StatusOK && !bytes.Equal(a.Body, want) {
		return fmt.Errorf("%s %s through node %d: %d with %d bytes, want %d with %d", method, path, through, a.Status, len(a.Body), status, len(want))
	}
	return nil
}

// withVersions turns on the versions of a bucket.
const withVersions = `<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>`

// listed is a version in a list of S3.
type listed struct {
	VersionID string `xml:"VersionId"`
	ETag      string
	IsLatest  bool
}

// versions lists the versions of a bucket that has one name, the newest first, in pages.
func (k bucketKey) versions(t *testing.T, c *testcluster.Cluster, through int, bucket string) (all []listed) {
	t.Helper()
	for after := ""; ; {
		a, err := k.on(c, through).Do(http.MethodGet, "/"+bucket+"?versions&max-keys=20"+after, nil, nil)
		var page struct {
			Version             []listed
			IsTruncated         bool
			NextKeyMarker       string
			NextVersionIDMarker string `xml:"NextVersionIdMarker"`
		}
		if err == nil {
			err = xml.Unmarshal(a.Body, &page)
		}
		if err != nil || a.Status != http.StatusOK {
			t.Fatalf("versions through node %d: %d %s, %v", through, a.Status, a.Body, err)
		}
		if all = append(all, page.Version...); !page.IsTruncated {
			return all
		}
		after = "&key-marker=" + url.QueryEscape(page.NextKeyMarker) + "&version-id-marker=" + page.NextVersionIDMarker
	}
}

// sentVersion is an upload of content that no other one has.
type sentVersion struct {
	id, etag     string // "": no node has answered
	content      string
	began, ended time.Time
}

// versionRace has clients that write one name through all nodes.
type versionRace struct {
	c        *testcluster.Cluster
	k        bucketKey
	answered atomic.Int64
	over     atomic.Bool

	mu   sync.Mutex // protects sent
	sent []sentVersion
}

// write writes the name again and again, each time through the next node.
func (r *versionRace) write(writer int) {
	for turn := writer; !r.over.Load(); turn++ {
		v := sentVersion{content: strings.Repeat(cryptorand.Text(), 10), began: time.Now()}
		a, err := r.k.on(r.c, turn%r.c.Len()).Do(http.MethodPut, "/race/state", nil, strings.NewReader(v.content))
		if v.ended = time.Now(); err == nil && a.Status == http.StatusOK {
			v.id, v.etag = a.Header.Get("X-Amz-Version-Id"), a.Header.Get("ETag")
			r.answered.Add(1)
		} else {
			time.Sleep(wait.PollEvery) // a dead node refuses at once
		}
		r.mu.Lock()
		r.sent = append(r.sent, v)
		r.mu.Unlock()
	}
}

// check compares the versions that a node lists with the answers.
func (r *versionRace) check(t *testing.T, through int) {
	t.Helper()
	all := r.k.versions(t, r.c, through, "race")
	place, etags := map[string]int{}, map[string]bool{}
	for i, v := range all {
		place[v.VersionID] = i
		if etags[v.ETag] || v.IsLatest != (i == 0) {
			t.Errorf("node %d: version %d of %d is there twice, or wrongly the latest: %+v", through, i, len(all), v)
		}
		etags[v.ETag] = true
	}
	if len(all) > len(r.sent) || len(place) != len(all) {
		t.Errorf("node %d lists %d versions with %d ids after %d uploads", through, len(all), len(place), len(r.sent))
	}
	older := len(all) // place of the newest version that was answered before the present upload began
	ended := slices.SortedFunc(slices.Values(r.sent), func(a, b sentVersion) int { return a.ended.Compare(b.ended) })
	began := slices.SortedFunc(slices.Values(r.sent), func(a, b sentVersion) int { return a.began.Compare(b.began) })
	for _, v := range began {
		if v.id == "" {
			continue
		}
		for ; len(ended) > 0 && ended[0].ended.Before(v.began); ended = ended[1:] {
			if at, there := place[ended[0].id]; there {
				older = min(older, at)
			}
		}
		at, there := place[v.id]
		if !there || all[at].ETag != v.etag {
			t.Errorf("I1: node %d does not list version %s, which was answered", through, v.id)
		} else if at >= older {
			t.Errorf("I4: node %d lists version %s at place %d, and one that was answered before it began at %d", through, v.id, at, older)
		}
	}
}

// TestEachPutIsOneVersion kills the leader while clients write one name through all nodes. Each upload that
// was answered must be one version. A version must be newer than all that were answered before it began.
func TestEachPutIsOneVersion(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	const writers, before, after = 8, 40, 80
	c := testcluster.Start(t, 3, testcluster.Options{})
	r := &versionRace{c: c, k: newBucketKey(t, c)}
	r.k.put(t, c, 0, "/race", "", nil)
	r.k.put(t, c, 0, "/race?versioning", withVersions, nil)
	var group sync.WaitGroup
	for i := range writers {
		group.Go(func() { r.write(i) })
	}
	defer group.Wait()
	defer r.over.Store(true)
	c.WaitFor("versions", func() bool { return r.answered.Load() >= before })
	leader := c.WaitLeader()
	c.Kill(leader)
	killed := r.answered.Load()
	c.WaitFor("versions under a new leader", func() bool { return r.answered.Load() >= killed+after })
	r.over.Store(true)
	group.Wait()
	c.Restart(leader)
	c.WaitReady()
	c.WaitConverged()
	for i := range c.Len() {
		r.check(t, i)
	}
	for i, v := range r.sent {
		if v.id == "" {
			continue
		}
		if err := r.k.expect(c, i%c.Len(), http.MethodGet, "/race/state?versionId="+v.id, http.StatusOK, []byte(v.content)); err != nil {
			t.Error("I1:", err)
		}
	}
	t.Logf("%d uploads, %d answered", len(r.sent), r.answered.Load())
}

// lockedVersion makes a bucket with locks, and one version in it that is locked for a number of days. It returns the path of
// the version.
func (k bucketKey) lockedVersion(t *testing.T, c *testcluster.Cluster, bucket string, days int, b []byte) string {
	t.Helper()
	k.put(t, c, 0, "/"+bucket, "", map[string]string{"X-Amz-Bucket-Object-Lock-Enabled": "true"})
	id := k.put(t, c, 0, "/"+bucket+"/locked", string(b), map[string]string{
		"X-Amz-Object-Lock-Mode":              "COMPLIANCE",
		"X-Amz-Object-Lock-Retain-Until-Date": time.Now().AddDate(0, 0, days).UTC().Format(time.RFC3339),
	})
	return "/" + bucket + "/locked?versionId=" + id
}

// TestWrongClockExpiresNoLock sets the clock of each node, also of the leader, a year ahead for longer than the cluster
// needs to believe a date. No node may then delete a version that is locked for a month. Once all
// clocks say that the month is over, the version can be deleted.
func TestWrongClockExpiresNoLock(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	const year, proof = 365 * 24 * time.Hour, time.Second
	c := testcluster.Start(t, 3, testcluster.Options{})
	c.Configure(`{"clock_proof_seconds":1}`)
	k, b := newBucketKey(t, c), content(1, 5000)
	path := k.lockedVersion(t, c, "backup", 30, b)
	leader := c.WaitLeader()
	for n := range c.Len() {
		wrong := (leader + n) % c.Len()
		c.SetClock(wrong, year)
		c.WaitFor("health report about the wrong clock", func() bool {
			codes, _ := readHealth(t, c.Node(wrong))
			_, noticed := codes["clock_skew"]
			return noticed
		})
		since := c.Node(wrong).Times().Running
		c.WaitFor("time to believe a date", func() bool {
			_, _ = k.on(c, 0).Do(http.MethodPut, "/backup/other", nil, strings.NewReader("x")) // time goes on with the log
			return c.Node(wrong).Times().Running > since+3*proof.Milliseconds()
		})
		for i := range c.Len() {
			eventuallyNil(t, "refusal to delete a locked version", func() error { // the cluster may be choosing another leader
				return k.expect(c, i, http.MethodDelete, path, http.StatusForbidden, nil)
			})
			if err := k.expect(c, i, http.MethodGet, path, http.StatusOK, b); err != nil {
				t.Errorf("the clock of node %d is wrong: %v", wrong, err)
			}
		}
		c.SetClock(wrong, 0)
		c.WaitReady()
	}
	for i := range c.Len() {
		c.SetClock(i, 40*24*time.Hour)
	}
	eventuallyNil(t, "end of the lock", func() error { return k.expect(c, 0, http.MethodDelete, path, http.StatusNoContent, nil) })
}

// TestSimTakedownSparesLockedContent takes down two objects, and allows them again after their grace. The one with a lock
// has the same bytes again. Those of the other one are gone from all disks.
func TestSimTakedownSparesLockedContent(t *testing.T) {
	testenv.Long(t)
	testcluster.Simulate(t, simSeed(t), func(t *testing.T) {
		t.Helper()
		c := testcluster.Start(t, 3, testcluster.Options{Configure: func(_ int, cfg *node.Config) { cfg.CollectEvery = collectEvery }})
		c.SetGrace(testGrace)
		k, locked, free := newBucketKey(t, c), content(1, 200_000), content(2, 200_000)
		paths := []string{k.lockedVersion(t, c, "backup", 30, locked), "/backup/free"}
		k.put(t, c, 1, paths[1], string(free), nil)
		c.WaitCollected(storage.SumCID(locked), storage.SumCID(free))
		say := func(what string) {
			for _, b := range [][]byte{locked, free} {
				call(t, c.Operator(0), http.MethodDelete, "/api/admin/content/"+storage.SumCID(b).String(), what, nil)
			}
		}
		reads := func(when string, status int, path string, want []byte) {
			t.Helper()
			for i := range c.Len() {
				eventuallyNil(t, when, func() error { return k.expect(c, i, http.MethodGet, path, status, want) })
			}
		}
		say(`{"reason":"court order 17"}`)
		for _, path := range paths {
			reads("taken down", http.StatusForbidden, path, nil)
		}
		c.WaitFor("erasure of what has no lock", func() bool { return erased(c, storage.FateCondemned) >= 3 })
		say(`{"block":false}`)
		reads("allowed again", http.StatusOK, paths[0], locked)
		reads("erased", http.StatusForbidden, paths[1], nil)
		c.WaitCollected(storage.SumCID(locked))
		if n := erased(c, storage.FateCondemned); n != 3 {
			t.Errorf("%d copies were erased, want 3", n)
		}
	})
}
