//go:build !quick

package testcluster_test

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"golang.org/x/sync/errgroup"

	"ringbin/cluster"
	"ringbin/node"
	nodehealth "ringbin/node/health"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

// TestReplacementNeedsOneSnapshot has the proportions of 100 million objects: the transfer of a snapshot outlasts many times
// the trailing entries. It is harsher in that the other nodes take two more snapshots meanwhile.
func TestReplacementNeedsOneSnapshot(t *testing.T) {
	testenv.Long(t)
	testcluster.Parallel(t)
	const objects, trailing, failoverMax = 600, 20, 2 * time.Second
	transfers := &logLines{text: "Installed remote snapshot"}
	c := testcluster.Start(t, 3, testcluster.Options{Log: transfers, Configure: func(_ int, cfg *node.Config) {
		cfg.Raft = cluster.Tuning{SnapshotThreshold: 16, SnapshotInterval: time.Second, TrailingLogs: trailing}
	}})
	leader := c.WaitLeader()
	replaced := (leader + 1) % 3
	s3 := newBucketKey(t, c).client(t, c, leader, "")
	put := func(i int) error { // its record has 5 KB
		body := fmt.Sprintf("%100d", i)
		_, err := s3.PutObject(t.Context(), "big", fmt.Sprint(i%objects), strings.NewReader(body), 100, "", "", minio.PutObjectOptions{ContentDisposition: strings.Repeat("x", 5000)})
		return err
	}
	err := s3.MakeBucket(t.Context(), "big", minio.MakeBucketOptions{})
	for i := 0; err == nil && i < objects; i++ {
		err = put(i)
	}
	if err != nil {
		t.Fatal(err)
	}
	writing, stop := context.WithCancel(t.Context())
	var writer errgroup.Group
	var longest time.Duration
	defer func() { stop(); _ = writer.Wait() }() // after a failure
	writer.Go(func() (err error) {
		for i := objects; err == nil && writing.Err() == nil; i++ {
			began := time.Now()
			err = put(i)
			longest = max(longest, time.Since(began))
		}
		return err
	})
	awaitSnapshot := func() {
		before := snapshotIndex(c, leader)
		c.WaitFor("another snapshot", func() bool { return snapshotIndex(c, leader) > before })
	}
	awaitSnapshot()
	c.WaitFor("a truncated log", func() bool {
		first, _ := filepath.Glob(filepath.Join(c.DataDir(leader), "raft", "archive", "*00000000001-*")) // the pattern is valid
		return first == nil
	})
	c.Kill(replaced)
	c.Wipe(replaced)
	for from := range 3 {
		c.SetLinkFaults(from, replaced, testcluster.LinkFaults{BytesPerSecond: 64 << 10})
	}
	c.Restart(replaced)
	c.WaitFor("the progress in the health report", func() bool {
		return slices.ContainsFunc(c.Node(leader).Service().Health().Reasons, func(r nodehealth.Reason) bool {
			return r.Code == nodehealth.CodeMemberBehind && strings.Contains(r.Text, "has received")
		})
	})
	awaitSnapshot()
	awaitSnapshot()
	c.SetLinkFaultsOf(replaced, testcluster.LinkFaults{})
	c.WaitReady()
	if stop(); writer.Wait() != nil || longest > testenv.Scale(failoverMax) {
		t.Errorf("the longest write took %v: %v", longest, writer.Wait())
	}
	if c.WaitConverged(); transfers.Load() != 1 {
		t.Errorf("the new node needed %d snapshots", transfers.Load())
	}
	t.Logf("%d snapshot installed; the longest write took %v", transfers.Load(), longest)
}
