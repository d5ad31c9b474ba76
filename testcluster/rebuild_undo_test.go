//go:build !quick

package testcluster_test

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node"
	"ringbin/node/datadir"
	"ringbin/node/service/undo"
	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// TestUndoAfterReplacedDatabase: repair ignores deleted content, whose only replica is in the database that goes away.
func TestUndoAfterReplacedDatabase(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	undoWithReplacedDatabase(t, true)
}

// TestUndoWhileDatabaseIsReplaced: deleted content is not copied until the old database is about to go.
func TestUndoWhileDatabaseIsReplaced(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	undoWithReplacedDatabase(t, false)
}

func undoWithReplacedDatabase(t *testing.T, awaitRemoval bool) {
	t.Helper()
	c := testcluster.Start(t, 1, testcluster.Options{Configure: func(_ int, cfg *node.Config) {
		if awaitRemoval {
			cfg.RebuildKeep = time.Millisecond
		}
	}})
	_, key := c.Account(1_000_000)
	contents := [][]byte{content(1, 500), content(2, 30_000), content(3, 900_000)}
	for _, b := range contents {
		if _, err := c.PutUntil(t.Context(), 0, key, b, 30); err != nil {
			t.Fatal(err)
		}
		a, err := c.Client(0, key).Do(http.MethodDelete, "/api/content/"+storage.SumCID(b).String(), nil, nil)
		if err != nil || a.Status >= http.StatusMultipleChoices {
			t.Fatal(err, string(a.Body))
		}
	}

	c.Stop(0)
	if err := blob.ReplaceDatabase(vfs.Default, filepath.Join(c.DataDir(0), datadir.Blobs)); err != nil {
		t.Fatal(err)
	}
	c.Restart(0)
	c.WaitReady()
	wait.For(t, repairWait, "the end of the old database", func() bool {
		c.Account(1) // RebuildKeep counts running time, which advances only with the log
		_, err := os.Stat(filepath.Join(c.DataDir(0), datadir.Blobs, "db"))
		return !awaitRemoval || errors.Is(err, os.ErrNotExist)
	})

	r := undoUntilDone(c.Client(0, key), undo.Request{Selection: undo.Selection{Place: undo.Uploads, Since: time.Now().Add(-time.Hour)}})
	if r.err != nil || r.Restored != int64(len(contents)) {
		t.Fatalf("%+v: %v", r.Tally, r.err)
	}
	mustReadFrom(t, c, 0, contents)
}
