//go:build !quick

package release_test

import (
	"errors"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/cluster"
	"ringbin/node/datadir"
	"ringbin/storage/meta"
	"ringbin/testcluster/processes"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// transferredBucket changes its owner from Kim to Lee.
const transferredBucket = "estate"

// makeTransfer writes the archive "data" of a node that was killed during the transfer of a bucket. The node has no
// snapshot, and the beginning of its Raft log is in raft/archive.
func (f *fixture) makeTransfer(t *testing.T, raftLog string) {
	t.Helper()
	p := processes.Start(t, releasedBin, 1, processes.Options{
		Args: func(int) []string { return []string{"--raft-log", raftLog, "--ballast-bytes", "0"} },
	})
	f.Secret, f.Level = string(p.Secret()), waitForLevel(p)
	data.RunFile(t, attach(p), f.script("fill"), f.Vars)

	p.Replace(0, releasedBin) // a node compacts its log soon after a start
	p.WaitReady()
	p.WaitFor("a segment in the archive", func() bool { return countFiles(t, logSegments(p.Dir(0))) > 0 })
	p.Replace(0, releasedBin) // stopping waits for the end of the compaction
	p.WaitReady()

	attach(p).Call(t, http.MethodPost, "/api/admin/buckets/"+transferredBucket+"/transfer", p.OperatorToken(), `{"account": "lee@example.com"}`)
	killDuringMove(t, p, func() int {
		moved, _ := f.transferProgress(t, p.Addr(0))
		return moved
	}, 0)
	writeArchive(t, p.Dir(0), f.archive("data"))
	f.save(t)
	requireUnfinishedTransfer(t, extractArchive(t, f.archive("data")))

	p.Start(0)
	p.WaitReady()
	f.waitForTransfer(t, p.Addr(0))
	f.play(t, attach(p), f.script("read"))
}

func logSegments(dir string) string { return filepath.Join(dir, datadir.Raft, "archive", "*") }

// transferProgress returns the number of versions that a running transfer has moved.
func (f *fixture) transferProgress(t *testing.T, addr string) (moved int, running bool) {
	t.Helper()
	var bucket struct {
		Name     string
		Transfer *struct {
			Moved int `json:"moved_versions"`
		}
	}
	err := getJSON("http://"+addr+"/api/buckets/"+transferredBucket, f.Vars["LEEKEY"], &bucket)
	if err != nil || bucket.Name != transferredBucket {
		t.Fatalf("the new owner cannot read the bucket: %v", err)
	}
	if bucket.Transfer == nil {
		return 0, false
	}
	return bucket.Transfer.Moved, true
}

func (f *fixture) waitForTransfer(t *testing.T, addr string) {
	t.Helper()
	wait.For(t, time.Minute, "end of the transfer", func() bool {
		_, running := f.transferProgress(t, addr)
		return !running
	})
}

// requireUnfinishedTransfer replays a stopped node's whole log, which must end in the middle of the transfer.
func requireUnfinishedTransfer(t *testing.T, dir string) {
	t.Helper()
	logger := slog.New(slog.DiscardHandler)
	fsm, err := meta.Open(datadir.Meta, meta.Options{FS: vfs.NewMem(), Logger: logger})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = fsm.Close() }()

	log, err := cluster.OpenOfflineLog(filepath.Join(dir, datadir.Raft), logger)
	if err != nil {
		t.Fatal(err)
	}
	_, err = log.Replay(fsm, 0)
	if err := errors.Join(err, log.Close()); err != nil {
		t.Fatal(err)
	}

	b, _, err := fsm.Bucket(transferredBucket)
	if err != nil || b.Transfer == nil || b.Transfer.Moved == 0 {
		t.Fatalf("the log does not end in the middle of the transfer, but with %+v: %v", b.Transfer, err)
	}
	t.Logf("the transfer was interrupted after %d versions", b.Transfer.Moved)
}

// TestFixtureTransfers finishes the transfer that a release began: once with that release's metadata, and once with
// metadata that is rebuilt from its archived log.
func TestFixtureTransfers(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for name, f := range loadFixtures(t, "testdata/*/transfer/*.json") {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := extractArchive(t, f.archive("data"))
			requireUnfinishedTransfer(t, dir)
			f.finishTransfer(t, dir)
		})
		t.Run(name+"-rebuilt", func(t *testing.T) {
			t.Parallel()
			dir := extractArchive(t, f.archive("data"))
			if err := os.RemoveAll(filepath.Join(dir, datadir.Meta)); err != nil {
				t.Fatal(err)
			}
			f.finishTransfer(t, dir)
		})
	}
}

func (f *fixture) finishTransfer(t *testing.T, dir string) {
	t.Helper()
	t.Run("open", func(t *testing.T) {
		r, _ := f.open(t, dir, f.Time)
		f.waitForTransfer(t, r.Node.Addresses().HTTP)
		f.play(t, r, f.script("read"))
	})
	fsck(t, dir)
}
