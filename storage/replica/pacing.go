package replica

import (
	"sync/atomic"
	"time"

	"ringbin/storage"
	"ringbin/storage/blob"
)

// A pass over all blobs waits a multiple of the time that the last one spent listing, so its share of a core is the same
// at any size. Waiting is safe: known faults and deletions trigger their own work.
const (
	routinePauseFactor = 1000 // for a pass that only catches what those have missed
	pendingPauseFactor = 50   // for one that is expected to find work
	urgentPauseFactor  = 5    // after a failure, or the overflow of a queue

	listingPauseMax = 14 * 24 * time.Hour
)

// listingTime measures how long a pass spends listing the store and the metadata.
type listingTime struct{ nanoseconds atomic.Int64 }

func (l *listingTime) reset() { l.nanoseconds.Store(0) }

func (l *listingTime) addSince(began time.Time) { l.nanoseconds.Add(int64(time.Since(began))) }

func (l *listingTime) total() time.Duration { return time.Duration(l.nanoseconds.Load()) }

// listPageTimed returns the next page of the store's copies, and adds the time that this took.
func (l *listingTime) listPageTimed(store *blob.Store, after *storage.CID) ([]storage.BlobInfo, error) {
	defer l.addSince(time.Now())
	return store.List(after, pageSize)
}

// pause returns the time until the next pass, which is at least `least`.
func (l *listingTime) pause(factor int, least time.Duration) time.Duration {
	return max(least, min(time.Duration(factor)*l.total(), listingPauseMax))
}

// RoutineLoad returns the share of the time in which the routine passes of repair and garbage collection list blobs.
func (r *Replicator) RoutineLoad() float64 {
	repair, collection := &r.listing, &r.collector.listing
	return repair.total().Seconds()/repair.pause(routinePauseFactor, reconcileEvery).Seconds() + collection.total().Seconds()/r.collectionPause().Seconds()
}
