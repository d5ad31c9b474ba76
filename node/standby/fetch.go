package standby

import (
	"context"
	"io"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"ringbin/node/internal/blobfetch"
	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/errcode"
)

// fetchersMax limits the concurrent requests for single blobs.
const fetchersMax = 8

// thoroughness is what it takes for a stored blob to count as present.
type thoroughness int

const (
	indexed  thoroughness = iota // touches no drive
	existing                     // its file exists
	hashed
)

// selectAbsent returns those of the blobs of which the store has no good copy.
func (s *site) selectAbsent(ctx context.Context, cids []storage.CID, how thoroughness) []storage.CID {
	return slices.DeleteFunc(slices.Clone(cids), func(cid storage.CID) bool {
		stat := s.store.Stat
		switch how {
		case hashed:
			intact, _ := s.store.Verify(ctx, cid) // a copy that cannot be read is fetched again
			return intact
		case existing:
			stat = s.store.CheckCopy
		case indexed:
		}
		info, found, err := stat(cid)
		return err == nil && found && !info.Corrupt
	})
}

// shortfall is the content that the primary has not sent.
type shortfall struct{ erased, unreadable []storage.CID }

// download copies blobs from the primary into the store.
type download struct {
	from     Source
	store    *blob.Store
	mark     blob.Mark
	partials *partials

	mu     sync.Mutex // protects the fields below
	singly []storage.CID
	short  shortfall
}

// fetch stores blobs durably, except for those that it returns.
func (s *site) fetch(ctx context.Context, from Source, cids []storage.CID, mark blob.Mark) (shortfall, error) {
	d := &download{from: from, store: s.store, mark: mark, partials: &s.partials}
	fetcher := blobfetch.Fetcher{RequireBundles: true}
	if err := fetcher.Fetch(ctx, from, d, blobfetch.ListOf(cids)); err != nil {
		return shortfall{}, err
	}

	err := d.fetchEach(ctx, d.singly, fetchersMax)
	if storage.KindOf(err) == storage.KindFull { // concurrent downloads reserve more space than they need in the end
		d.short = shortfall{}
		err = d.fetchEach(ctx, s.selectAbsent(ctx, d.singly, indexed), 1)
	}
	if err != nil {
		return d.short, err
	}
	return d.short, context.Cause(ctx)
}

// Store implements blobfetch.Target.
func (d *download) Store(ctx context.Context, blobs []storage.VerifiedBlob) error {
	for _, result := range d.store.PutAll(ctx, blobs, d.mark) {
		if result.Err != nil {
			return result.Err
		}
	}
	return nil
}

// Download implements blobfetch.Target. The blobs wait until all bundles are stored, so that their reservations take
// no space from those.
func (d *download) Download(_ context.Context, cids ...storage.CID) error {
	d.note(&d.singly, cids...)
	return nil
}

func (d *download) fetchEach(ctx context.Context, cids []storage.CID, concurrency int) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(concurrency)
	for _, cid := range cids {
		if ctx.Err() != nil {
			break
		}
		g.Go(func() error { return d.fetchSingly(ctx, cid) })
	}
	return g.Wait()
}

func (d *download) note(list *[]storage.CID, cids ...storage.CID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	*list = append(*list, cids...)
}

func (d *download) fetchSingly(ctx context.Context, cid storage.CID) error {
	err := d.copyBlob(ctx, cid)
	switch {
	case blobfetch.IsErased(err):
		d.note(&d.short.erased, cid)
	case blobfetch.IsUnreadable(err), storage.CodeOf(err) == errcode.HashMismatch:
		d.note(&d.short.unreadable, cid)
	default:
		return err
	}
	return nil
}

// remoteCluster is a primary behind a network, which can send the rest of a blob.
type remoteCluster interface {
	BlobFrom(ctx context.Context, cid storage.CID, offset int64) (io.ReadCloser, error)
}

// copyBlob continues an earlier download if it can.
func (d *download) copyBlob(ctx context.Context, cid storage.CID) error {
	remote, ok := d.from.(remoteCluster)
	if !ok {
		return d.copyWholeBlob(ctx, cid)
	}
	acquired := d.partials.acquire(cid)
	if !acquired {
		return d.copyWholeBlob(ctx, cid)
	}

	open := func(offset int64) (io.ReadCloser, error) { return remote.BlobFrom(ctx, cid, offset) }
	_, err := d.store.PutResumable(ctx, cid, open, d.mark)
	d.partials.release(cid, err != nil)
	if storage.KindOf(err) == storage.KindFull { // the primary was not asked, and content that it has erased needs no room
		return d.copyWholeBlob(ctx, cid)
	}
	return err
}

func (d *download) copyWholeBlob(ctx context.Context, cid storage.CID) error {
	body, err := d.from.Blob(ctx, cid)
	if err != nil {
		return err
	}
	defer func() { _ = body.Close() }() // it was only read

	_, err = d.store.Put(ctx, cid, body, d.mark)
	return err
}
