package blobfetch

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"ringbin/node/feed"
	"ringbin/storage"
)

var errRefused = errors.New("refused")

// rig is both a cluster and a target.
type rig struct {
	Cluster // only a target opens single blobs

	cids     []storage.CID
	content  map[storage.CID][]byte
	respond  func(feed.Bundle) (feed.Bundle, error)
	storeErr error

	mu                 sync.Mutex // protects the fields below
	bundles            []int      // the number of blobs in each
	stored, downloaded int
}

func newRig(count, size int) *rig {
	r := &rig{content: map[storage.CID][]byte{}}
	for i := range count {
		content := make([]byte, size)
		binary.PutVarint(content, int64(i))
		cid := storage.SumCID(content)
		r.cids = append(r.cids, cid)
		r.content[cid] = content
	}
	return r
}

func (r *rig) Bundle(_ context.Context, cids []storage.CID) (bundle feed.Bundle, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.bundles = append(r.bundles, len(cids))
	for _, cid := range cids {
		bundle = append(bundle, r.content[cid])
	}
	if r.respond != nil {
		return r.respond(bundle)
	}
	return bundle, nil
}

func (r *rig) Store(_ context.Context, blobs []storage.VerifiedBlob) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stored += len(blobs)
	return r.storeErr
}

func (r *rig) Download(_ context.Context, cids ...storage.CID) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.downloaded += len(cids)
	return nil
}

func refuse(feed.Bundle) (feed.Bundle, error) { return nil, errRefused }

func TestLimitsOfBundles(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const largestThatFit = storage.FetchBytesMax / storage.BundledMax
		for name, c := range map[string]struct {
			count, size int
			bundles     []int
		}{
			"nothing":        {0, 100, nil},
			"too many blobs": {storage.BundleBlobsMax + 1, 100, []int{1, storage.BundleBlobsMax}},
			"too many bytes": {largestThatFit + 2, storage.BundledMax, []int{2, largestThatFit}},
			"large blobs":    {2, storage.BundledMax + 1, nil},
		} {
			r := newRig(c.count, c.size)
			err := new(Fetcher).Fetch(t.Context(), r, r, ListOf(r.cids))

			slices.Sort(r.bundles)
			if err != nil || !slices.Equal(r.bundles, c.bundles) || r.stored+r.downloaded != c.count {
				t.Errorf("%s: bundles of %v, %d stored, %d downloaded: %v", name, r.bundles, r.stored, r.downloaded, err)
			}
		}
	})
}

func TestFallbackToSingleRequests(t *testing.T) {
	t.Parallel()
	omit := func(b feed.Bundle) (feed.Bundle, error) { return feed.Bundle{b[0], nil, b[2]}, nil }
	swap := func(b feed.Bundle) (feed.Bundle, error) { return feed.Bundle{b[0], b[2], b[1]}, nil }
	shorten := func(b feed.Bundle) (feed.Bundle, error) { return b[1:], nil }
	breakOff := func(feed.Bundle) (feed.Bundle, error) { return nil, io.ErrUnexpectedEOF }

	synctest.Test(t, func(t *testing.T) {
		for name, c := range map[string]struct {
			respond            func(feed.Bundle) (feed.Bundle, error)
			required, fails    bool
			stored, downloaded int
		}{
			"intact":              {stored: 3},
			"one left out":        {respond: omit, stored: 2, downloaded: 1},
			"wrong bytes":         {respond: swap, stored: 1, downloaded: 2},
			"too short":           {respond: shorten, downloaded: 3},
			"refused":             {respond: refuse, downloaded: 3},
			"required, broken":    {respond: breakOff, required: true, downloaded: 3},
			"required, too short": {respond: shorten, required: true, fails: true},
			"required, refused":   {respond: refuse, required: true, fails: true},
		} {
			r := newRig(3, 100)
			r.respond = c.respond
			f := Fetcher{RequireBundles: c.required}

			err := f.Fetch(t.Context(), r, r, ListOf(r.cids))
			if (err != nil) != c.fails || r.stored != c.stored || r.downloaded != c.downloaded {
				t.Errorf("%s: %d stored, %d downloaded: %v", name, r.stored, r.downloaded, err)
			}
		}
	})
}

func TestRefusedBundlesAreTriedAgainLater(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRig(3, 100)
		r.respond = refuse
		var f Fetcher
		for _, want := range []int{1, 1, 2} {
			err := f.Fetch(t.Context(), r, r, ListOf(r.cids))
			if err != nil || len(r.bundles) != want {
				t.Fatalf("%d bundles were requested, not %d: %v", len(r.bundles), want, err)
			}
			time.Sleep(pauseAfterFailure / 2)
		}
	})
}

func TestBlobsDoNotWaitForASlowList(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRig(4, 100)
		slow := func(ctx context.Context, add func(context.Context, storage.CID) error) error {
			return ListOf(r.cids)(ctx, func(ctx context.Context, cid storage.CID) error {
				time.Sleep(lingerMax * 2 / 3)
				return add(ctx, cid)
			})
		}

		err := new(Fetcher).Fetch(t.Context(), r, r, slow)
		if err != nil || !slices.Equal(r.bundles, []int{2, 2}) {
			t.Errorf("bundles of %v: %v", r.bundles, err)
		}
	})
}

func TestUnfinishedFetchFails(t *testing.T) {
	t.Parallel()
	r := newRig(2*bundlesMax*storage.BundleBlobsMax, 100)
	r.storeErr = errRefused
	if err := new(Fetcher).Fetch(t.Context(), r, r, ListOf(r.cids)); !errors.Is(err, errRefused) {
		t.Errorf("with a target that fails: %v", err)
	}

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := new(Fetcher).Fetch(ctx, r, r, ListOf(r.cids[:1])); !errors.Is(err, context.Canceled) {
		t.Errorf("after a cancellation: %v", err)
	}
}
