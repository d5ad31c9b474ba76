package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"ringbin/node"
	"ringbin/node/backup"
	"ringbin/storage"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/workload"
)

// busyCluster is a cluster that erases content after each snapshot that a backup takes.
type busyCluster struct {
	*testcluster.Cluster

	t          *testing.T
	key, token string
	live       storage.CID // is never deleted
	uploads    int
	burned     []string // hashes of notes
}

func (c *busyCluster) upload() storage.CID {
	c.uploads++
	text := fmt.Appendf(nil, "%0200d", c.uploads)
	if _, _, err := c.Client(0, c.key).Put(text, 30); err != nil {
		c.t.Error(err)
	}
	return storage.SumCID(text)
}

// addUpload and addNote create content, and return the function that deletes it.
func (c *busyCluster) addUpload() (remove func()) {
	cid := c.upload()
	return func() {
		if err := c.Client(0, c.key).Delete(cid); err != nil {
			c.t.Error(err)
		}
	}
}

func (c *busyCluster) addNote() (remove func()) {
	note, err := workload.CreateBurnPaste(c.Client(0, c.token), 200)
	if err != nil {
		c.t.Error(err)
		return func() {}
	}
	return func() {
		if status := readNote(c.Cluster, c.token, note.Hash); status != http.StatusOK {
			c.t.Errorf("reading a note: status %d", status)
		}
		c.burned = append(c.burned, note.Hash)
	}
}

func readNote(c *testcluster.Cluster, token, hash string) (status int) {
	a, _ := c.Client(0, token).Do(http.MethodGet, "/api/v1/raw.php?hash="+hash, nil, nil) // the status is 0 after an error
	return a.Status
}

// front returns the URL of a proxy for the cluster. Each of the first `times` snapshots has content from `add` that is
// erased before the proxy responds.
func (c *busyCluster) front(add func() (remove func()), times int) string {
	next := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: c.Addr(0)})
	next.Transport = &http.Transport{DisableKeepAlives: true}
	var mu sync.Mutex // protects times
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if !strings.HasSuffix(r.URL.Path, "/snapshot") || times == 0 {
			next.ServeHTTP(w, r)
			return
		}
		times--
		remove, snapshot := add(), httptest.NewRecorder()
		next.ServeHTTP(snapshot, r)
		remove()
		c.WaitCollected(c.live)
		w.Header().Set("X-Cluster-Id", snapshot.Header().Get("X-Cluster-Id"))
		_, _ = w.Write(snapshot.Body.Bytes())
	}))
	c.t.Cleanup(s.Close)
	return s.URL
}

// TestDeletionDuringBackup checks that content that is erased during a run is not missing, and that the restored
// cluster has no record of it that still looks readable.
//
//nolint:paralleltest // whole clusters, which look for leaked goroutines
func TestDeletionDuringBackup(t *testing.T) {
	testenv.Long(t)
	const always = -1
	for name, test := range map[string]struct {
		add   func(*busyCluster) func()
		times int
	}{
		"the grace period ends":     {(*busyCluster).addUpload, 2},
		"notes burn in every round": {(*busyCluster).addNote, always},
	} {
		t.Run(name, func(t *testing.T) {
			c := &busyCluster{Cluster: testcluster.Start(t, 1, testcluster.Options{}), t: t}
			_, c.key = c.Account(1000)
			c.token, c.live = c.Token(0), c.upload()
			c.SetGrace(time.Second)
			dir := t.TempDir()
			token, saved, restored := filepath.Join(dir, "token"), filepath.Join(dir, "backup"), filepath.Join(dir, "restored")
			if err := os.WriteFile(token, []byte(c.AdminToken()), 0o600); err != nil {
				t.Fatal(err)
			}
			front := c.front(func() func() { return test.add(c) }, test.times)
			out := ringbin(t, "", "backup", "create", saved, "--url="+front, "--admin-token-file="+token, "--output=json")
			var r backup.CreateReport
			if err := json.Unmarshal([]byte(out), &r); err != nil || r.Blobs != 1 || r.Fetched != 1 || r.Kept != 0 || len(r.Missing) > 0 {
				t.Fatalf("%s: %v", out, err)
			}
			ringbin(t, "", "backup", "verify", saved)
			ringbin(t, "", "backup", "restore", saved, "--data-dir="+restored)

			after := testcluster.Start(t, 1, testcluster.Options{Configure: func(_ int, cfg *node.Config) { cfg.DataDir = restored }})
			if _, err := after.Client(0, "").Get(c.live); err != nil {
				t.Error(err)
			}
			for _, hash := range c.burned {
				if status := readNote(after, c.token, hash); status != http.StatusGone {
					t.Errorf("a burned note has status %d", status)
				}
			}
			after.Stop(0)
			ringbin(t, "", "fsck", "--data-dir="+restored)
		})
	}
}
