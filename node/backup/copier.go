package backup

import (
	"bytes"
	"context"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"ringbin/node/internal/blobfetch"
	"ringbin/storage"
	"ringbin/storage/progress"
)

// renewEvery is how often a backup requests a blob singly although it might fit into a bundle. A node protects the
// content of a snapshot from erasure only while such requests arrive; bundles do not count.
const renewEvery = time.Second

// copyJob describes which blobs to copy into a backup. Its functions are called from several goroutines.
type copyJob struct {
	from  Source
	blobs blobfetch.List
	// lookUp returns blobAbsent for a blob that has to be copied.
	lookUp func(context.Context, storage.CID) (outcome, error)
	// record gets the final outcome of each blob.
	record func(storage.CID, outcome) error
}

// copier is the blobfetch.Target of a copyJob.
type copier struct {
	copyJob

	to    *target
	slots *semaphore.Weighted // limits the writes of all bundles and downloads together

	mu      sync.Mutex // protects renewed
	renewed time.Time
}

// copyAbsentBlobs runs a job. It stops at the first error.
func (tg *target) copyAbsentBlobs(ctx context.Context, fetcher *blobfetch.Fetcher, job copyJob) error {
	c := &copier{copyJob: job, to: tg, slots: semaphore.NewWeighted(fetchersMax)}
	return fetcher.Fetch(ctx, job.from, c, c.listAbsent)
}

func (c *copier) listAbsent(ctx context.Context, add func(context.Context, storage.CID) error) error {
	return c.blobs(ctx, func(ctx context.Context, cid storage.CID) error {
		result, err := c.lookUp(ctx, cid)
		if err != nil {
			return err
		}
		if result != blobAbsent {
			return c.record(cid, result)
		}

		renews := c.claimRenewal()
		if renews {
			return c.download(ctx, cid)
		}
		return add(ctx, cid)
	})
}

// claimRenewal returns true to one caller in each period of renewEvery.
func (c *copier) claimRenewal() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.renewed) < renewEvery {
		return false
	}
	c.renewed = time.Now()
	return true
}

// Store implements blobfetch.Target.
func (c *copier) Store(ctx context.Context, blobs []storage.VerifiedBlob) error {
	var cids []storage.CID
	content := map[storage.CID][]byte{}
	for _, blob := range blobs {
		cids = append(cids, blob.CID())
		content[blob.CID()] = blob.Content()
	}

	return forEachOfBlobsParallel(ctx, cids, func(ctx context.Context, cid storage.CID) error {
		return c.write(ctx, cid, content[cid])
	})
}

func (c *copier) write(ctx context.Context, cid storage.CID, content []byte) error {
	if err := c.slots.Acquire(ctx, slotsFor(cid)); err != nil {
		return context.Cause(ctx)
	}
	defer c.slots.Release(slotsFor(cid))

	if err := c.to.writeFile(ctx, c.to.blobName(cid), bytes.NewReader(content), cid.Size()); err != nil {
		return err
	}
	progress.Report(ctx)
	return c.record(cid, blobFetched)
}

// Download implements blobfetch.Target.
func (c *copier) Download(ctx context.Context, cids ...storage.CID) error {
	return forEachOfBlobsParallel(ctx, cids, c.download)
}

func (c *copier) download(ctx context.Context, cid storage.CID) error {
	if err := c.slots.Acquire(ctx, slotsFor(cid)); err != nil {
		return context.Cause(ctx)
	}
	defer c.slots.Release(slotsFor(cid))

	result, err := c.to.copyBlob(ctx, c.from, cid)
	if err != nil {
		return err
	}
	if result == blobFetched {
		progress.Report(ctx)
	}
	return c.record(cid, result)
}

// inParallel lists blobs from several goroutines.
func inParallel(cids []storage.CID) blobfetch.List {
	return func(ctx context.Context, each func(context.Context, storage.CID) error) error {
		return forEachOfBlobsParallel(ctx, cids, each)
	}
}
