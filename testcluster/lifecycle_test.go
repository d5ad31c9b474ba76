package testcluster_test

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"ringbin/cluster"
	"ringbin/node"
	"ringbin/node/offline"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// logKinds are the kinds of Raft log, production's default first.
var logKinds = []cluster.LogKind{cluster.LogBolt, cluster.LogPebble}

// snapshotIndex returns the log index of a node's newest Raft snapshot. Both kinds of log name theirs TERM-INDEX-SUFFIX.
func snapshotIndex(c *testcluster.Cluster, i int) (newest uint64) {
	names, _ := filepath.Glob(filepath.Join(c.DataDir(i), "raft", "snapshots", "*")) // the pattern is valid
	for _, name := range names {
		var term, index uint64
		if _, err := fmt.Sscanf(filepath.Base(name), "%d-%d-", &term, &index); err == nil && filepath.Ext(name) != ".tmp" {
			newest = max(newest, index)
		}
	}
	return newest
}

// TestLifecycle takes one member through the rare events of its life, on real files and with each kind of Raft log.
// It is away until the others have truncated their logs, catches up by a snapshot, passes fsck and restarts. After a
// second absence it becomes the only survivor, and the cluster is recovered from it.
func TestLifecycle(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	for _, kind := range logKinds {
		t.Run(string(kind), func(t *testing.T) {
			testcluster.Parallel(t)
			const member, trailing = 2, 10
			installed := &logLines{text: "Installed remote snapshot"}
			c := testcluster.Start(t, 3, testcluster.Options{Log: installed, Configure: func(i int, cfg *node.Config) {
				cfg.RaftLog = kind
				if i != member { // the member takes no snapshot of its own, which could hide a gap
					cfg.Raft = cluster.Tuning{SnapshotThreshold: 10, SnapshotInterval: 100 * time.Millisecond, TrailingLogs: trailing, RetainedBytes: -1}
				}
			}})
			_, key := c.Account(100_000)
			uploads := uint64(0)
			upload := func(through int) {
				t.Helper()
				uploads++
				if _, err := c.PutUntil(t.Context(), through, key, content(uploads, 1000), 30); err != nil {
					t.Fatal(err)
				}
			}
			catchUpBySnapshot := func() {
				t.Helper()
				c.WaitConverged()
				c.Stop(member)
				end, before := fsck(t, c.DataDir(member)).Log.Last, installed.Load()
				c.WaitFor("the others to truncate their logs", func() bool {
					upload(0)
					return min(snapshotIndex(c, 0), snapshotIndex(c, 1)) > end+3*trailing
				})
				for i := range member { // a leader that keeps running still holds an append with the truncated entries
					c.Stop(i)
					c.Restart(i)
				}
				c.Restart(member)
				c.WaitReady()
				upload(member)
				c.WaitConverged()
				if installed.Load() == before {
					t.Fatal("the member needed no snapshot")
				}
			}

			catchUpBySnapshot()
			c.Stop(member)
			if r := fsck(t, c.DataDir(member)); len(r.Problems) > 0 {
				t.Errorf("fsck: %q", r.Problems)
			}
			c.Restart(member)
			c.WaitReady()

			catchUpBySnapshot()
			c.Lose(0)
			c.Lose(1)
			c.Kill(member)
			r, err := offline.Recover(t.Context(), offline.RecoverOptions{DataDir: c.DataDir(member), Do: true})
			if err != nil || r.Lost != 0 || r.Blobs != int64(uploads) {
				t.Fatalf("recovery of %d uploads: %+v, %v", uploads, r, err)
			}
			c.Restart(member)
			c.WaitReady()
			upload(member)
		})
	}
}
