package testcluster_test

import (
	"context"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/node/offline"
	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// refusedWait is the longest time in which a removed node must notice its
// removal.
const refusedWait = 30 * time.Second

// TestRecoverFromOneOfThree loses two of three nodes for good. The third becomes a cluster of its
// own with all its content, and lists the missing blobs. It must refuse the old disks of the others
// (invariant I15), and accept new nodes.
func TestRecoverFromOneOfThree(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	c := testcluster.Start(t, 3, testcluster.Options{})
	_, key := c.Account(100_000)
	var held []storage.CID
	for i := range 20 {
		b := content(uint64(i), 1000+i*40_000)
		if _, _, err := c.Client(i%3, key).Put(b, 30); err != nil {
			t.Fatal(err)
		}
		held = append(held, storage.SumCID(b))
	}
	c.WaitConverged()
	const survivor = 1
	c.Lose(0)
	c.Lose(2)
	c.Kill(survivor)
	lost := []storage.CID{held[3], held[17]}
	held = append(append(held[:3:3], held[4:17]...), held[18:]...)
	eraseOffline(t, c.DataDir(survivor), lost)
	for _, cid := range lost {
		c.Excuse(cid)
	}

	// Without Do, Recover only reports and changes nothing.
	opts := offline.RecoverOptions{DataDir: c.DataDir(survivor), LostFile: filepath.Join(t.TempDir(), "lost.txt")}
	look, err := offline.Recover(t.Context(), opts)
	if err != nil {
		t.Fatal(err)
	}
	opts.Do = true
	r, err := offline.Recover(t.Context(), opts)
	if err != nil {
		t.Fatal(err)
	}
	if look.Done || look.Index != 0 || look.LastIndex != r.LastIndex || look.Lost != r.Lost {
		t.Errorf("looked %+v, did %+v", look, r)
	}
	if !r.Done || r.Epoch != 1 || r.Index != r.LastIndex+2 || len(r.Removed) != 2 || r.Blobs != 20 || r.Lost != 2 || !r.Voter || r.Majority != 2 {
		t.Errorf("report: %+v", r)
	}
	text, err := os.ReadFile(opts.LostFile)
	if err != nil || strings.Count(string(text), "\n") != 2 {
		t.Errorf("list of lost blobs: %v %q", err, text)
	}
	for _, cid := range lost {
		if !strings.Contains(string(text), cid.String()) {
			t.Errorf("%s is not in the list", cid)
		}
	}

	c.Restart(survivor)
	c.WaitReady()
	for _, cid := range held {
		if _, err := c.Client(survivor, "").Get(cid); err != nil {
			t.Error(err)
		}
	}
	for _, cid := range lost {
		if a, err := c.Client(survivor, "").Do(http.MethodGet, "/api/content/"+cid.String(), nil, nil); err != nil || a.Status != http.StatusServiceUnavailable {
			t.Errorf("a lost blob is answered %v %d %s", err, a.Status, a.Body)
		}
	}
	if _, _, err := c.Client(survivor, key).Put(content(100, 5000), 30); err != nil {
		t.Error(err)
	}
	// Only a new upload can bring the lost blobs back.
	for i, cid := range lost {
		b := content([]uint64{3, 17}[i], int(cid.Size()))
		if _, _, err := c.Client(survivor, key).Put(b, 30); err != nil {
			t.Error(err)
		}
	}
	oldDisksAreRefused(t, c, survivor, 0, 2)
	c.WaitReady()

	// An old disk can join as a new member. It keeps its blobs.
	was, is, err := offline.ResetMembership(c.DataDir(2))
	if err != nil || was == is {
		t.Fatal(was, is, err)
	}
	c.JoinThrough(survivor, c.DataDir(2))
	c.JoinThrough(survivor, "")
	c.WaitReady()
	c.WaitConverged()
	if s := clusterStatus(t, c, survivor); s.R != 3 || len(s.Nodes) != 3 {
		t.Errorf("after two nodes joined: R %d, %d nodes", s.R, len(s.Nodes))
	}
}

// eraseOffline deletes copies of a node that is down.
func eraseOffline(t *testing.T, dir string, cids []storage.CID) {
	t.Helper()
	s, err := blob.Open(filepath.Join(dir, "blobs"), blob.Options{FreeFloorBytes: -1})
	if err != nil {
		t.Fatal(err)
	}
	for _, cid := range cids {
		if gone, err := s.Erase(cid, 1<<60); err != nil || !gone {
			t.Fatalf("erase %s: %t %v", cid, gone, err)
		}
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}

// oldDisksAreRefused starts removed nodes on their old disks. At first they reach
// only each other: they are the majority of the old cluster and can't know of
// their removal. Once they reach the new cluster, they must end.
func oldDisksAreRefused(t *testing.T, c *testcluster.Cluster, survivor int, old ...int) {
	t.Helper()
	c.Isolate(survivor)
	closing, cancel := context.WithCancel(context.Background())
	cancel()
	var nodes []*node.Node
	for _, i := range old {
		n := c.Resurrect(i)
		defer func() {
			if err := n.Close(closing); err != nil {
				t.Error(err)
			}
		}()
		nodes = append(nodes, n)
	}
	ready, stop := context.WithTimeout(t.Context(), testenv.Scale(refusedWait))
	defer stop()
	for _, n := range nodes {
		if err := n.WaitReady(ready); err != nil {
			t.Fatal(err)
		}
	}
	c.Heal()
	late, done := context.WithTimeout(t.Context(), testenv.Scale(refusedWait))
	defer done()
	for _, n := range nodes {
		select {
		case err := <-n.Failed():
			if !strings.Contains(err.Error(), "removed") {
				t.Errorf("an old disk fails with %v", err)
			}
		case <-late.Done():
			t.Errorf("node %s was removed, and goes on", n.ID())
		}
	}
}

// TestRecoverRefuses tries to recover a directory that is in use, and one without
// data.
func TestRecoverRefuses(t *testing.T) {
	testcluster.Parallel(t)
	c := testcluster.Start(t, 1, testcluster.Options{})
	if _, err := offline.Recover(t.Context(), offline.RecoverOptions{DataDir: c.DataDir(0), Do: true}); storage.CodeOf(err) != "data_dir_in_use" {
		t.Errorf("beside a running node: %v", err)
	}
	empty := t.TempDir()
	if _, err := offline.Recover(t.Context(), offline.RecoverOptions{DataDir: empty, Do: true}); storage.KindOf(err) != storage.KindNotFound {
		t.Errorf("in an empty directory: %v", err)
	}
	if f, err := os.Open(empty); err != nil {
		t.Error(err)
	} else if _, err := f.Readdirnames(1); err != io.EOF {
		t.Errorf("something was made in the empty directory: %v", err)
	}
}
