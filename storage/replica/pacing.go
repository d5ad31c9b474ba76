package replica

import (
	"sync/atomic"
	"time"

	"ringbin/storage"
	"ringbin/storage/blob"
)

// A periodic pass waits listingPauseFactor times as long as its last listing took, up to listingPauseMax.
// Repair and garbage collection together thus list for at most 4 % of the time. Waiting is safe: known
// faults and deletions trigger their own work, and the passes only catch what those have missed.
const (
	listingPauseFactor = 50
	listingPauseMax    = 24 * time.Hour
)

// listingTime measures how long a pass spends listing the store.
type listingTime struct{ nanoseconds atomic.Int64 }

func (l *listingTime) reset() { l.nanoseconds.Store(0) }

func (l *listingTime) total() time.Duration { return time.Duration(l.nanoseconds.Load()) }

// listPageTimed returns the next page of the store's copies, and adds the time that this took.
func (l *listingTime) listPageTimed(store *blob.Store, after *storage.CID) ([]storage.BlobInfo, error) {
	start := time.Now()
	page, err := store.List(after, pageSize)
	l.nanoseconds.Add(int64(time.Since(start)))
	return page, err
}

// delayUntilNextPass returns the time until the next pass, which is at least `least`.
func (l *listingTime) delayUntilNextPass(least time.Duration) time.Duration {
	return max(least, min(listingPauseFactor*l.total(), listingPauseMax))
}
