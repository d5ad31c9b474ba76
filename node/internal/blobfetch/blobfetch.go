// Package blobfetch copies blobs from a cluster to a backup or a standby. It requests small blobs in bundles, which
// saves a round trip for each, and all others singly.
//
// A bundle never proves that content is lost. A blob that it lacks, or has with wrong bytes, is requested singly, and
// only that response tells erased from unreadable content.
package blobfetch

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"ringbin/node/feed"
	"ringbin/storage"
)

const (
	bundlesMax = 8 // in memory at a time

	// lingerMax is how long a blob waits for others to fill its bundle, because the cluster may erase it meanwhile.
	lingerMax = 250 * time.Millisecond
	// pauseAfterFailure is how long blobs are requested singly after the request for a bundle has failed.
	pauseAfterFailure = 10 * time.Minute
)

// Cluster opens blobs. It returns KindGone for content that it has erased, and KindNotFound for content that it cannot read.
type Cluster interface {
	Blob(ctx context.Context, cid storage.CID) (io.ReadCloser, error)
}

// bundler is a cluster that may serve bundles.
type bundler interface {
	Bundle(ctx context.Context, cids []storage.CID) (feed.Bundle, error)
}

// Target receives each listed blob through exactly one of its methods. They are called from several goroutines.
type Target interface {
	// Store writes the intact blobs of a bundle.
	Store(ctx context.Context, blobs []storage.VerifiedBlob) error
	// Download takes the blobs that need a request each. The target streams and verifies them, because only it knows
	// where an earlier download has stopped.
	Download(ctx context.Context, cids ...storage.CID) error
}

// List passes blobs to `add` until that fails. It may do so from several goroutines, but not after it has returned.
type List func(ctx context.Context, add func(context.Context, storage.CID) error) error

// ListOf returns the List of a slice.
func ListOf(cids []storage.CID) List {
	return func(ctx context.Context, add func(context.Context, storage.CID) error) error {
		for _, cid := range cids {
			if err := add(ctx, cid); err != nil {
				return err
			}
		}
		return nil
	}
}

// IsErased reports whether a single request has failed because the cluster has erased the content.
func IsErased(err error) bool { return storage.KindOf(err) == storage.KindGone }

// IsUnreadable reports whether a single request has failed because the cluster cannot read the content.
func IsUnreadable(err error) bool { return storage.KindOf(err) == storage.KindNotFound }

// Fetcher copies blobs from one cluster. The zero value works with every cluster: if bundles fail, as they do behind a
// proxy that blocks them, it falls back to single requests.
type Fetcher struct {
	// RequireBundles makes the failure of a bundle an error, unless only its transfer broke off.
	RequireBundles bool

	mu          sync.Mutex // protects pausedUntil
	pausedUntil time.Time
}

// Fetch passes all listed blobs to the target. It stops at the first error.
func (f *Fetcher) Fetch(ctx context.Context, from Cluster, to Target, list List) error {
	source, hasBundles := from.(bundler)
	small := make(chan storage.CID)
	add := func(ctx context.Context, cid storage.CID) error {
		if !hasBundles || cid.Size() > storage.BundledMax || f.isPaused() {
			return to.Download(ctx, cid)
		}
		select {
		case small <- cid:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}

	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(1 + bundlesMax) // one is for the list
	g.Go(func() error {
		defer close(small)
		return list(ctx, add)
	})
	pack(small, func(cids []storage.CID) {
		g.Go(func() error { return f.fetchBundle(ctx, source, to, cids) })
	})
	return g.Wait()
}

// pack groups blobs within the limits of a bundle, until the channel is closed.
func pack(small <-chan storage.CID, send func([]storage.CID)) {
	var (
		cids    []storage.CID
		size    int64
		overdue <-chan time.Time
	)
	flush := func() {
		if len(cids) > 0 {
			send(cids)
		}
		cids = nil
		size = 0
		overdue = nil
	}

	for {
		select {
		case <-overdue:
			flush()
		case cid, open := <-small:
			if !open {
				flush()
				return
			}

			fits := len(cids) < storage.BundleBlobsMax && size+cid.Size() <= storage.FetchBytesMax
			if !fits {
				flush()
			}
			if len(cids) == 0 {
				overdue = time.After(lingerMax)
			}
			cids = append(cids, cid)
			size += cid.Size()
		}
	}
}

func (f *Fetcher) fetchBundle(ctx context.Context, from bundler, to Target, cids []storage.CID) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}

	bundle, err := requestBundle(ctx, from, cids)
	switch {
	case err == nil:
		return deliver(ctx, to, cids, bundle)
	case errors.Is(err, io.ErrUnexpectedEOF): // unlike a bundle, single downloads resume
		return to.Download(ctx, cids...)
	case f.RequireBundles, ctx.Err() != nil:
		return err
	}

	f.pause()
	return to.Download(ctx, cids...)
}

func requestBundle(ctx context.Context, from bundler, cids []storage.CID) (feed.Bundle, error) {
	bundle, err := from.Bundle(ctx, cids)
	if err != nil {
		return nil, err
	}
	if len(bundle) != len(cids) {
		return nil, fmt.Errorf("the primary has sent %d blobs instead of %d", len(bundle), len(cids))
	}
	return bundle, nil
}

// deliver has the target store the intact blobs of a bundle, and download the others.
func deliver(ctx context.Context, to Target, cids []storage.CID, bundle feed.Bundle) error {
	var intact []storage.VerifiedBlob
	var others []storage.CID
	for i, cid := range cids {
		blob, err := storage.VerifyBlob(cid, bundle[i])
		if err != nil {
			others = append(others, cid)
			continue
		}
		intact = append(intact, blob)
	}

	if err := to.Store(ctx, intact); err != nil {
		return err
	}
	return to.Download(ctx, others...)
}

func (f *Fetcher) pause() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.pausedUntil = time.Now().Add(pauseAfterFailure)
}

func (f *Fetcher) isPaused() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return time.Now().Before(f.pausedUntil)
}
