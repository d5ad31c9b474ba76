package operations

import (
	"context"
	"sync/atomic"
	"time"

	"ringbin/node/internal/localview"
	"ringbin/storage"
)

// Limits of counting the cluster's content.
const (
	storedPage = 1000        // records read at a time; a cluster with no more than these is counted for every request
	storedWait = time.Second // a request then takes the previous count
	storedRest = 100         // the next count waits this many times as long as the last one took
)

// StoredStatus is the content that the cluster keeps. Each content counts once, however many replicas, shards or
// references it has. Inline, deleted and expired content is left out.
type StoredStatus struct {
	ContentTally

	CountedAt time.Time `json:"counted_at"`
}

// storedCounter counts the cluster's content in this node's metadata. The members' own figures cannot give that total:
// a member may be down, and keeps its old blobs for a grace period after a rebalance or a conversion.
type storedCounter struct {
	view *localview.View

	now      func() int64 // decides what has expired, in Unix milliseconds
	requests chan chan struct{}
	last     atomic.Pointer[StoredStatus]
}

func newStoredCounter(v *localview.View, now func() int64) *storedCounter {
	return &storedCounter{view: v, now: now, requests: make(chan chan struct{})}
}

// total asks for a new count, and returns the latest one that has finished, or nil.
func (c *storedCounter) total(ctx context.Context) *StoredStatus {
	ctx, cancel := context.WithTimeout(ctx, storedWait)
	defer cancel()

	done := make(chan struct{})
	select {
	case c.requests <- done:
	case <-ctx.Done():
	}
	select {
	case <-done:
	case <-ctx.Done():
	}
	return c.last.Load()
}

// run counts on request until ctx ends. A count outlives its request, so that a large cluster gets a result too.
func (c *storedCounter) run(ctx context.Context) {
	var restUntil time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case done := <-c.requests:
			began := time.Now()
			isCheap := c.view.FSM.RecordCounts().Blobs <= storedPage
			if isCheap || !began.Before(restUntil) {
				c.count(ctx)
				restUntil = time.Now().Add(storedRest * time.Since(began))
			}
			close(done)
		}
	}
}

// count replaces the last count, unless it fails.
func (c *storedCounter) count(ctx context.Context) {
	now := c.now()
	stored := StoredStatus{CountedAt: time.UnixMilli(now).UTC().Truncate(time.Second)}

	var after *storage.CID
	for ctx.Err() == nil {
		page, err := c.view.FSM.Blobs(after, storedPage, now)
		if err != nil {
			c.view.Logger.Warn("cannot count the cluster's content", "err", err)
			return
		}

		for _, b := range page {
			stored.Contents++
			stored.Bytes += b.CID.Size()
		}

		if len(page) < storedPage {
			c.last.Store(&stored)
			return
		}
		after = &page[len(page)-1].CID
	}
}
