//go:build !quick

package release_test

import (
	"context"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"ringbin/api"
	"ringbin/node"
	"ringbin/node/datadir"
	"ringbin/storage/blob"
	"ringbin/storage/meta"
	"ringbin/testcluster/dialogue"
	"ringbin/testcluster/internal/simnet"
	"ringbin/testcluster/testenv"
)

// formats are the parts of a data directory that some release before the floor could not read if they changed.
type formats struct {
	identity  int // of node.json, in which every release ignores unknown fields
	archive   bool
	blobIndex bool
}

// TestWaitingNodeKeepsFormats starts one member of each release's cluster, which cannot reach the floor alone. It must
// write no newer format, so that its release can take it back.
func TestWaitingNodeKeepsFormats(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for name, f := range loadFixtures(t, "testdata/*/killed/*.json") {
		if f.Level >= meta.LevelFloor {
			continue
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			root := extractArchive(t, f.archive("data"))
			dir, _ := memberPaths(root, 0)
			before := readFormats(t, dir)
			f.runAlone(t, root)
			if after := readFormats(t, dir); after != before {
				t.Errorf("the formats were %+v, and are %+v", before, after)
			}
		})
	}
}

// runAlone runs the first member until it has given up waiting with a request.
func (f *fixture) runAlone(t *testing.T, root string) {
	t.Helper()
	began := time.Now()
	cfg := node.Config{
		HTTP: anyPort, Admin: anyPort, RPC: f.Members[0], Gossip: f.Members[0], Join: f.Members, Secret: []byte(f.Secret),
		Network: memberNetwork{simnet.New(testenv.Rand(t)).Start(0)}, Clock: func() time.Time { return f.Time.Add(time.Since(began)) },
		FreeFloorBytes: -1, CacheBytes: 1 << 20, Version: "test", Logger: slog.New(slog.DiscardHandler),
		RaftMultiplier: testenv.RaftMultiplierFor(len(f.Members)),
	}
	cfg.DataDir, cfg.Drives = memberPaths(root, 0)
	if _, err := os.Stat(cfg.Drives[0]); err != nil { // the release has no drives
		cfg.Drives = nil
	}
	n, err := node.Open(t.Context(), cfg, api.New)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		ctx, cancel := context.WithTimeout(t.Context(), testenv.Scale(exitWait))
		defer cancel()
		if err := n.Close(ctx); err != nil {
			t.Error(err)
		}
	}()

	a := attachNode(n).Send(t, dialogue.Request{Method: http.MethodGet, Target: "/api/balance"})
	if a.Status != http.StatusServiceUnavailable {
		t.Errorf("the waiting node responds with %d %s", a.Status, a.Body)
	}
}

func readFormats(t *testing.T, dir string) formats {
	t.Helper()
	store, err := blob.Open(filepath.Join(dir, datadir.Blobs), blob.Options{ReadOnly: true, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	hasIndex := store.IndexStatus().Enabled
	if err := store.Close(); err != nil {
		t.Fatal(err)
	}

	id := datadir.PeekIdentity(dir)
	return formats{identity: id.Format, archive: countFiles(t, logSegments(dir)) > 0, blobIndex: hasIndex}
}
