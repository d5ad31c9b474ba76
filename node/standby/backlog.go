package standby

import (
	"context"
	"maps"
	"slices"
	"time"

	"ringbin/node/datadir"
	"ringbin/node/internal/periodic"
	"ringbin/storage"
	"ringbin/storage/blob"
)

// backlogBatchesMax limits how far a full standby reads ahead to estimate the space that it needs.
const backlogBatchesMax = 1000

// backlog is the content that a full standby must store to catch up. The zero value is due for a measurement.
type backlog struct {
	demand demand
	stored int64 // bytes in the store at the time of the measurement
	pace   periodic.Pace
}

// estimateLack returns how much more space the standby needs to catch up.
func (f *follower) estimateLack(ctx context.Context) lack {
	stored := f.store.Stats().Bytes
	if f.backlog.pace.IsDue() || stored > f.backlog.stored {
		began := time.Now()
		d, err := f.measureBacklog(ctx)
		if err != nil && ctx.Err() == nil {
			f.Logger.Warn("the estimate of the missing space is incomplete", "err", err)
		}

		f.backlog.demand = d
		f.backlog.stored = stored
		f.backlog.pace.Rest(began)
	}
	return measureSpace(f.store).lackFor(f.backlog.demand)
}

func (f *follower) measureBacklog(ctx context.Context) (d demand, err error) {
	st := f.target()
	if st == nil {
		return d, nil
	}
	if f.phase.get() == phaseCopying {
		d, err = st.measureAbsent(ctx, f.store, f.copied)
		if err != nil {
			return d, err
		}
	}

	after := st.position()
	for range backlogBatchesMax {
		b, err := f.readFeed(ctx, after)
		if err != nil || len(b.Entries) == 0 {
			return d, err
		}
		blobs := blobsOf(b.Entries)
		d.addAbsent(f.store, slices.Collect(maps.Keys(blobs)))

		if b.StateHash != nil {
			break
		}
		after = b.Entries[len(b.Entries)-1].Position()
	}
	return d, nil
}

// measureAbsent adds up the live blobs after a cursor that a store does not have.
func (st *state) measureAbsent(ctx context.Context, store *blob.Store, cursor storage.CID) (d demand, err error) {
	err = st.forEachPage(ctx, &cursor, func(cids []storage.CID) error {
		d.addAbsent(store, cids)
		return nil
	})
	return d, err
}

func describeFull(r datadir.Standby, l lack) string {
	text := "waiting, because the disk or the drives are full, and " + l.describe()
	if r.State.Exists() {
		text += ". Deleting old data at the primary does not help, " +
			"because the standby keeps its last complete state until it has the newer content too"
	}
	if r.Former.Exists() {
		text += `. It also keeps a former state, which "ringbin standby reclaim" describes`
	}
	return text
}
