package replica

import (
	"context"
	"time"

	"ringbin/storage"
	"ringbin/storage/blob"
)

// scanCatalogue passes each blob of the cluster to `each`, in ascending order, until that fails.
func (r *Replicator) scanCatalogue(ctx context.Context, timing *listingTime, each func(storage.CID) error) error {
	r.scans.Add(1)
	for after := (*storage.CID)(nil); ctx.Err() == nil; {
		began := time.Now()
		page, err := r.o.Catalogue(after, pageSize)
		timing.addSince(began)
		for i := 0; err == nil && i < len(page); i++ {
			err = each(page[i])
		}
		if err != nil || len(page) < pageSize {
			return err
		}
		after = &page[len(page)-1]
	}
	return context.Cause(ctx)
}

// CatalogueScans returns how often this node has begun to list all blobs of the cluster, for repair or a ring change.
func (r *Replicator) CatalogueScans() int64 { return r.scans.Load() }

// localCopies looks up this node's copies during a scan, by advancing through the store's sorted list.
type localCopies struct {
	store  *blob.Store
	timing *listingTime
	byStat bool // each copy is looked up alone, because there are few, or because the store can't list them

	page  []storage.BlobInfo // listed, and not passed yet
	after *storage.CID       // the last CID that was listed
	ended bool
}

// find returns this node's copy of a CID, if there is one. Callers must pass CIDs in ascending order.
func (c *localCopies) find(cid storage.CID) (storage.BlobInfo, bool, error) {
	for {
		for len(c.page) > 0 && c.page[0].CID.Compare(cid) < 0 {
			c.page = c.page[1:]
		}
		switch {
		case len(c.page) > 0:
			return c.page[0], c.page[0].CID == cid, nil
		case c.byStat:
			return c.store.Stat(cid)
		case c.ended:
			return storage.BlobInfo{}, false, nil
		}
		page, err := c.timing.listPageTimed(c.store, c.after)
		if err != nil && storage.KindOf(err) == storage.KindCorrupt {
			c.byStat = true
			continue
		}
		if err != nil {
			return storage.BlobInfo{}, false, err
		}
		if c.page, c.ended = page, len(page) < pageSize; len(page) > 0 {
			c.after = new(page[len(page)-1].CID)
		}
	}
}
