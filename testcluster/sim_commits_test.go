//go:build !quick

package testcluster_test

import (
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
)

// TestSimRequestsAwaitNoAnnouncement writes through each of seven nodes, and reads through the next. Two have no vote,
// and most may lag. Links and disks take no virtual time, so a request takes some only if it waits for a timer.
func TestSimRequestsAwaitNoAnnouncement(t *testing.T) {
	const nodes, size, announceDelay = 7, 1000, 20 * time.Millisecond
	simulateQuota(t, nodes, 10<<20, func(t *testing.T, b quotaBucket) {
		t.Helper()
		for i := range 3 * nodes {
			began := time.Now()
			if err := b.put(i%nodes, content(uint64(i), size)); err != nil {
				t.Fatal(err)
			}
			if _, err := b.s3[(i+1)%nodes].StatObject(t.Context(), "state", "app.db", minio.StatObjectOptions{}); err != nil {
				t.Fatal(err)
			}

			isWarm := i >= nodes
			if took := time.Since(began); isWarm && took >= announceDelay {
				t.Errorf("a write through node %d and a read through the next took %v", i%nodes, took)
			}
		}
	})
}
