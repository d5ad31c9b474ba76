package testcluster_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/node"
	nodehealth "ringbin/node/health"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
	"ringbin/testcluster/wait"
)

// sizedVolume is the machine's file system, reported as an empty volume of the given size. It reports no
// free space while the path fullWith exists.
type sizedVolume struct {
	vfs.FS
	bytes    uint64
	fullWith string
}

// GetDiskUsage implements vfs.FS.
func (v sizedVolume) GetDiskUsage(string) (vfs.DiskUsage, error) {
	if _, err := os.Stat(v.fullWith); err == nil {
		return vfs.DiskUsage{TotalBytes: v.bytes, UsedBytes: v.bytes}, nil
	}
	return vfs.DiskUsage{TotalBytes: v.bytes, AvailBytes: v.bytes}, nil
}

// Unwrap implements vfs.FS.
func (v sizedVolume) Unwrap() vfs.FS { return v.FS }

// reasonText returns the text of a reason in a node's health report, or "".
func reasonText(n *node.Node, code string) string {
	for _, r := range n.Service().Health().Reasons {
		if r.Code == code {
			return r.Text
		}
	}
	return ""
}

// TestRebuildOnAFullVolume sets a database aside that leaves no room for a new one. It stays while another owner is
// down, and health names it. Once that owner is back, the node deletes it and fetches all its replicas.
func TestRebuildOnAFullVolume(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	aside := func(dataDir string) string { return filepath.Join(dataDir, "blobs", "db.bad-1") }
	c := testcluster.Start(t, 3, testcluster.Options{Configure: func(_ int, cfg *node.Config) {
		cfg.RebuildKeep, cfg.FreeFloorBytes = time.Millisecond, 1<<20
		cfg.FS = sizedVolume{FS: vfs.Default, bytes: 1 << 40, fullWith: aside(cfg.DataDir)}
	}})
	_, key := c.Account(1_000_000)
	contents := upload(t, c, key, 10)
	c.Stop(2)
	c.Stop(1)
	c.RotManifest(2)
	c.Restart(2)
	c.WaitReady()
	dir := aside(c.DataDir(2))
	wait.For(t, repairWait, "the directory in health", func() bool {
		return strings.Contains(reasonText(c.Node(0), nodehealth.CodeRebuildFull), dir+" on n2 (")
	})
	if _, err := os.Stat(dir); err != nil {
		t.Fatalf("I13: while another owner is down: %v", err)
	}
	c.Restart(1)
	wait.For(t, 2*repairWait, "the end of the rebuild", func() bool { return c.Node(2).Service().Health().Status == "ok" })
	c.WaitConverged()
	c.Kill(0)
	c.Kill(1)
	mustReadFrom(t, c, 2, contents)
}
