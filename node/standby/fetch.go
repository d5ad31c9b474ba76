package standby

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"ringbin/node/internal/resume"
	"ringbin/storage"
	"ringbin/storage/blob"
)

// fetchersMax limits the concurrent requests for content.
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
	if err := forEachParallel(ctx, fetchersMax, d.packBundles(cids), d.fetchBundle); err != nil {
		return shortfall{}, err
	}

	err := forEachParallel(ctx, fetchersMax, d.singly, d.fetchSingly)
	if storage.KindOf(err) == storage.KindFull { // concurrent downloads reserve more space than they need in the end
		d.short = shortfall{}
		err = forEachParallel(ctx, 1, s.selectAbsent(ctx, d.singly, indexed), d.fetchSingly)
	}
	return d.short, cmp.Or(err, context.Cause(ctx))
}

func forEachParallel[T any](ctx context.Context, limit int, all []T, each func(context.Context, T) error) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(limit)
	for i := 0; i < len(all) && ctx.Err() == nil; i++ {
		g.Go(func() error { return each(ctx, all[i]) })
	}
	return g.Wait()
}

// packBundles groups the small blobs, and leaves the others to be fetched singly.
func (d *download) packBundles(cids []storage.CID) (bundles [][]storage.CID) {
	var size int64
	for _, cid := range cids {
		if cid.Size() > storage.BundledMax {
			d.singly = append(d.singly, cid)
			continue
		}
		if size += cid.Size(); bundles == nil || size > storage.FetchBytesMax || len(bundles[len(bundles)-1]) == storage.BundleBlobsMax {
			bundles, size = append(bundles, nil), cid.Size()
		}
		bundles[len(bundles)-1] = append(bundles[len(bundles)-1], cid)
	}
	return bundles
}

func (d *download) note(list *[]storage.CID, cids ...storage.CID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	*list = append(*list, cids...)
}

func (d *download) fetchBundle(ctx context.Context, cids []storage.CID) error {
	bundle, err := d.from.Bundle(ctx, cids)
	if errors.Is(err, io.ErrUnexpectedEOF) { // unlike a bundle, single downloads resume
		d.note(&d.singly, cids...)
		return nil
	}
	if err != nil {
		return err
	}
	if len(bundle) != len(cids) {
		return fmt.Errorf("the primary has sent %d blobs instead of %d", len(bundle), len(cids))
	}
	var verified []storage.VerifiedBlob
	for i, cid := range cids {
		if v, err := storage.VerifyBlob(cid, bundle[i]); err == nil {
			verified = append(verified, v)
		} else {
			d.note(&d.singly, cid)
		}
	}
	for _, result := range d.store.PutAll(ctx, verified, d.mark) {
		err = cmp.Or(err, result.Err)
	}
	return err
}

func (d *download) fetchSingly(ctx context.Context, cid storage.CID) error {
	err := d.copyBlob(ctx, cid)
	switch {
	case storage.KindOf(err) == storage.KindGone:
		d.note(&d.short.erased, cid)
	case storage.KindOf(err) == storage.KindNotFound, storage.CodeOf(err) == storage.CodeHashMismatch:
		d.note(&d.short.unreadable, cid)
	default:
		return err
	}
	return nil
}

// copyBlob continues an earlier download if it can.
func (d *download) copyBlob(ctx context.Context, cid storage.CID) error {
	remote, ok := d.from.(resume.RemoteCluster)
	if !ok || !d.partials.acquire(cid) {
		return d.copyWholeBlob(ctx, cid)
	}

	open := func(offset int64) (io.ReadCloser, error) { return resume.OpenBlobFrom(ctx, remote, cid, offset) }
	_, err := d.store.PutResumable(ctx, cid, open, d.mark)
	d.partials.release(cid, err != nil)
	if storage.KindOf(err) == storage.KindFull { // the primary was not asked, and content that it has erased needs no room
		return d.copyWholeBlob(ctx, cid)
	}
	return err
}

func (d *download) copyWholeBlob(ctx context.Context, cid storage.CID) error {
	body, err := resume.OpenBlob(ctx, d.from, cid)
	if err != nil {
		return err
	}
	defer func() { _ = body.Close() }() // it was only read

	_, err = d.store.Put(ctx, cid, body, d.mark)
	return err
}
