//go:build !quick

package testcluster_test

import (
	"bytes"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	nodehealth "ringbin/node/health"
	"ringbin/storage"
	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
)

// tinyDiskBytes is the size of the volumes that these tests fill completely.
const tinyDiskBytes = 256 << 20

// TestCompletelyFullDisk runs nodes on volumes on which another program takes every byte that becomes free.
func TestCompletelyFullDisk(t *testing.T) {
	testenv.Long(t)
	runBesideOthers(t)
	bin := processes.Build(t)
	t.Run("one node", func(t *testing.T) { deletesOnFullDisks(t, bin, 1, "bolt") })
	t.Run("one node with the Pebble log", func(t *testing.T) { deletesOnFullDisks(t, bin, 1, "pebble") })
	t.Run("three nodes", func(t *testing.T) { deletesOnFullDisks(t, bin, 3, "bolt") })
	t.Run("one node without ballast", func(t *testing.T) { readsWithoutBallast(t, bin) })
}

// startOnTinyDisks starts n nodes, each on its own small volume.
func startOnTinyDisks(t *testing.T, bin string, n int, flags ...string) (p *processes.Cluster, disks []string) {
	t.Helper()
	for range n {
		disks = append(disks, testenv.SmallDisk(t, tinyDiskBytes))
	}
	return processes.Start(t, bin, n, processes.Options{
		DataDir: func(i int) string { return filepath.Join(disks[i], "data") },
		Args:    func(int) []string { return append([]string{"--free-floor-bytes=16MiB"}, flags...) },
	}), disks
}

// keepFull fills the volumes, and keeps taking whatever becomes free until the caller calls free.
func keepFull(t *testing.T, disks []string) (free func()) {
	t.Helper()
	var writers sync.WaitGroup
	stop, block := make(chan struct{}), make([]byte, fillStep)
	free = sync.OnceFunc(func() {
		close(stop)
		writers.Wait()
	})
	t.Cleanup(free)
	for _, dir := range disks {
		f, err := os.CreateTemp(dir, "another-program")
		if err != nil {
			t.Fatal(err)
		}
		take := func() {
			for err := error(nil); err == nil; {
				_, err = f.Write(block)
			}
		}
		take()
		writers.Go(func() {
			for {
				select {
				case <-time.After(time.Millisecond):
					take()
				case <-stop:
					_, _ = f.Close(), os.Remove(f.Name()) // the test notices if the space stays taken
					return
				}
			}
		})
	}
	return free
}

// readsEverywhere checks a download and a linearizable read on every node.
func readsEverywhere(t *testing.T, p *processes.Cluster, key string, want []byte) {
	t.Helper()
	for i := range p.Len() {
		p.WaitFor("a linearizable read", func() bool {
			_, err := p.Client(i, key).Balance()
			return err == nil
		})
		if got, err := p.Client(i, key).Get(storage.SumCID(want)); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("download from node %d: %d bytes, %v", i, len(got), err)
		}
	}
}

func setGrace(t *testing.T, p *processes.Cluster, seconds int) (status int) {
	t.Helper()
	body := strings.NewReader(fmt.Sprintf(`{"deletion_grace_seconds":%d}`, seconds))
	a, err := p.Client(0, p.OperatorToken()).Do(http.MethodPatch, "/api/admin/settings", map[string]string{"Content-Type": "application/json"}, body)
	if err != nil {
		t.Fatal(err)
	}
	return a.Status
}

// largestTable returns the size of the largest table file in a node's blob store.
func largestTable(dir string) (size int64) {
	_ = filepath.WalkDir(filepath.Join(dir, "blobs"), func(path string, d fs.DirEntry, err error) error {
		if err == nil && strings.HasSuffix(path, ".sst") {
			if info, err := d.Info(); err == nil { // the node may have removed the file
				size = max(size, info.Size())
			}
		}
		return nil
	})
	return size
}

// deletesOnFullDisks checks that reads and deletes work on full disks, also after a crash and after a
// shutdown, and that a shorter grace period then frees the space.
func deletesOnFullDisks(t *testing.T, bin string, n int, log string) {
	t.Helper()
	const perRound, large = 40, 4 << 20
	p, disks := startOnTinyDisks(t, bin, n, "--ballast-bytes=32MiB", "--raft-log="+log)
	key := p.Account(100_000_000)
	put := func(b []byte) storage.CID {
		t.Helper()
		if _, err := p.PutUntil(t.Context(), 0, key, b, 30); err != nil {
			t.Fatal(err)
		}
		return storage.SumCID(b)
	}
	kept := content(1, 5000)
	put(kept)
	doomed := []storage.CID{put(content(2, large))}
	for i := 1; i < 3*perRound; i++ {
		doomed = append(doomed, put(content(uint64(2+i), 500)))
	}
	p.Check()
	free := keepFull(t, disks)
	waitReason(t, p, nodehealth.CodeBallast, true)
	for round, stop := range []func(int){nil, p.Kill, p.Stop} {
		if stop != nil {
			for i := range n {
				stop(i)
			}
			for i := range n {
				p.Start(i)
			}
		}
		p.WaitReady()
		for i, cid := range doomed[round*perRound:][:perRound] {
			if err := p.Client(i%n, key).Delete(cid); err != nil {
				t.Fatalf("round %d, delete %d: %v", round, i, err)
			}
		}
		readsEverywhere(t, p, key, kept)
	}
	if status := setGrace(t, p, 1); status != http.StatusOK {
		t.Fatalf("lowering the grace period: status %d", status)
	}
	for i := range n {
		p.WaitFor("erasure of the large blob", func() bool { return largestTable(p.Dir(i)) < large })
	}
	free()
	waitReason(t, p, nodehealth.CodeBallast, false)
	p.Check()
	stopProcesses(p)
}

// metadataWALHasSpace reports whether Pebble has preallocated the current WAL of a node's metadata, which it does
// when it writes the second block.
func metadataWALHasSpace(t *testing.T, dir string) bool {
	t.Helper()
	const blockBytes = 32 << 10
	logs, err := filepath.Glob(filepath.Join(dir, "meta", "*", "*.log"))
	if len(logs) == 0 {
		t.Fatalf("no WAL in %s: %v", dir, err)
	}
	info, err := os.Stat(logs[len(logs)-1])
	return err == nil && info.Size() >= 2*blockBytes
}

// readsWithoutBallast checks that a single node serves linearizable reads when its Raft log accepts no
// entries, and that it accepts writes again once there is space.
func readsWithoutBallast(t *testing.T, bin string) {
	t.Helper()
	p, disks := startOnTinyDisks(t, bin, 1, "--ballast-bytes=0")
	key, kept := p.Account(100_000_000), content(1, 5000)
	if _, err := p.PutUntil(t.Context(), 0, key, kept, 30); err != nil {
		t.Fatal(err)
	}
	grace := 100_000
	// The Raft log must fill up first: without ballast, a failed write to a WAL ends the node.
	for !metadataWALHasSpace(t, p.Dir(0)) {
		grace++
		if status := setGrace(t, p, grace); status != http.StatusOK {
			t.Fatalf("a write before the disk is full: status %d", status)
		}
	}
	free := keepFull(t, disks)
	p.WaitFor("a full Raft log", func() bool {
		for setGrace(t, p, grace+1) == http.StatusOK {
			grace++
		}
		reasons, err := p.Reasons(0)
		return err == nil && reasons[nodehealth.CodeLogFull] > 0
	})
	readsEverywhere(t, p, key, kept)
	p.WaitReady()
	a, err := p.Client(0, p.OperatorToken()).Do(http.MethodGet, "/api/admin/settings", nil, nil)
	if want := fmt.Sprintf(`"deletion_grace_seconds":%d`, grace); err != nil || !bytes.Contains(a.Body, []byte(want)) {
		t.Errorf("the last acknowledged write is %s; read %s, %v", want, a.Body, err)
	}
	free()
	p.WaitFor("a write", func() bool { return setGrace(t, p, grace) == http.StatusOK })
	waitReason(t, p, nodehealth.CodeLogFull, false)
	p.Check()
	stopProcesses(p)
}
