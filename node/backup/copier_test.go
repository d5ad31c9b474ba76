package backup

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"ringbin/node/feed"
	"ringbin/node/internal/blobfetch"
	"ringbin/node/resume"
	"ringbin/storage"
)

// bundlingSource is a cluster that serves bundles, unless it has a refusal.
type bundlingSource struct {
	*followRig

	refusal error
	singles atomic.Int64 // successful requests
}

func (s *bundlingSource) Blob(ctx context.Context, cid storage.CID) (io.ReadCloser, error) {
	body, err := s.followRig.Blob(ctx, cid)
	if err == nil {
		s.singles.Add(1)
	}
	return body, err
}

func (s *bundlingSource) Bundle(_ context.Context, cids []storage.CID) (feed.Bundle, error) {
	bundle := make(feed.Bundle, len(cids))
	for i, cid := range cids {
		if _, fails := s.failing[cid]; !fails {
			bundle[i] = s.blobs[cid]
		}
	}
	return bundle, s.refusal
}

func TestBundlesChangeOnlyTheNumberOfRequests(t *testing.T) {
	t.Parallel()
	const count = 10
	for _, refusal := range []error{nil, errors.New("404")} {
		withFollowRig(t, func(r *followRig) {
			source := &bundlingSource{followRig: r, refusal: refusal}
			r.s.o.Source = source
			var intact []storage.CID
			for i := range count {
				intact = append(intact, r.put(strconv.Itoa(i), strconv.Itoa(i)).Blobs[0])
			}
			lost := r.put("lost", "lost").Blobs[0]
			r.failing[lost] = storage.KindNotFound
			checkAndRemoveBlobs := func() {
				if singles := source.singles.Swap(0); refusal == nil && singles > 1 {
					r.t.Errorf("%d blobs were requested singly", singles)
				}
				for _, cid := range intact {
					if !bytes.Equal(r.files.state()[r.tg.blobName(cid)], r.blobs[cid]) {
						r.t.Errorf("refusal %v: blob %s is not stored", refusal, cid)
					}
					r.files.set(r.tg.blobName(cid), nil)
				}
			}

			r.ship()
			if missing := r.s.segments.end().missing; missing != 1 || len(r.s.unreadable) != 1 {
				r.t.Errorf("refusal %v: %d blobs are missing, and %d are tried again", refusal, missing, len(r.s.unreadable))
			}
			checkAndRemoveBlobs()

			report := r.snapshot()
			if report.Fetched != count || report.Kept != 0 || !slices.Equal(report.Missing, []storage.CID{lost}) {
				r.t.Errorf("refusal %v: %+v", refusal, report)
			}
			checkAndRemoveBlobs()
		})
	}
}

func TestSingleRequestsKeepTheSnapshotProtected(t *testing.T) {
	t.Parallel()
	withFollowRig(t, func(r *followRig) {
		const periods, blobsPerPeriod = 3, 4
		var cids []storage.CID
		for i := range periods * blobsPerPeriod {
			cid, _ := r.store(strconv.Itoa(i))
			cids = append(cids, cid)
		}
		source := &bundlingSource{followRig: r}

		r.must(r.tg.copyAbsentBlobs(r.t.Context(), new(blobfetch.Fetcher), copyJob{
			from:  source,
			blobs: blobfetch.ListOf(cids),
			lookUp: func(context.Context, storage.CID) (outcome, error) {
				time.Sleep(renewEvery / blobsPerPeriod)
				return blobAbsent, nil
			},
			record: func(storage.CID, outcome) error { return nil },
		}))
		if singles := source.singles.Load(); singles != periods {
			r.t.Errorf("%d single requests in %d periods", singles, periods)
		}
	})
}

// scriptedSource gives one response after the other, and then repeats the last.
type scriptedSource struct {
	Source

	responses []any // the content, a reader or an error
}

func (s *scriptedSource) Blob(context.Context, storage.CID) (io.ReadCloser, error) {
	next := s.responses[0]
	if len(s.responses) > 1 {
		s.responses = s.responses[1:]
	}
	switch next := next.(type) {
	case []byte:
		return io.NopCloser(bytes.NewReader(next)), nil
	case io.Reader:
		return io.NopCloser(next), nil
	case error:
		return nil, next
	}
	panic("a response has an unknown type")
}

func TestWhatASegmentCountsAsLost(t *testing.T) {
	t.Parallel()
	good := bytes.Repeat([]byte("a"), 100)
	wrong := bytes.Repeat([]byte("b"), 100)
	erased := &storage.Error{Kind: storage.KindGone}
	unreadable := &storage.Error{Kind: storage.KindNotFound}
	type result struct {
		stored, fails            bool
		missing, burned, retried int
	}

	for name, c := range map[string]struct {
		responses []any
		burnable  bool
		had       []byte
		want      result
	}{
		"intact":              {responses: []any{good}, want: result{stored: true}},
		"already stored":      {responses: []any{erased}, had: good, want: result{stored: true, retried: 1}},
		"stored in part":      {responses: []any{good}, had: good[1:], want: result{stored: true}},
		"erased":              {responses: []any{erased}, want: result{missing: 1}},
		"unreadable":          {responses: []any{unreadable}, want: result{missing: 1, retried: 1}},
		"an erased note":      {responses: []any{erased}, burnable: true, want: result{burned: 1}},
		"an unreadable note":  {responses: []any{unreadable}, burnable: true, want: result{missing: 1, retried: 1}},
		"wrong twice":         {responses: []any{wrong, good[1:], good}, want: result{stored: true}},
		"wrong three times":   {responses: []any{wrong, wrong, wrong, good}, want: result{missing: 1, retried: 1}},
		"a broken connection": {responses: []any{iotest.ErrReader(resume.ErrInterrupted)}, want: result{fails: true}},
		"any other refusal":   {responses: []any{errors.New("401")}, want: result{fails: true}},
	} {
		cid := storage.SumCID(good)
		b, stored := pruningRun()
		stored.set(b.blobName(cid), c.had)
		s := &shipper{target: b.target, unreadable: make(chan storage.CID, 2)}
		s.o.Source = &scriptedSource{responses: c.responses}
		next := segment{Entries: []feed.Entry{{Blobs: []storage.CID{cid}}}}
		if c.burnable {
			next.Entries[0].Burnable = []storage.CID{cid}
		}

		err := s.copyBlobs(t.Context(), &next)
		isStored := bytes.Equal(stored.state()[b.blobName(cid)], good)
		got := result{isStored, err != nil, len(next.Missing), len(next.Burned), len(s.unreadable)}
		if got != c.want {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
}

func TestCanceledDownloadIsNoLoss(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	b, _ := pruningRun()
	if _, err := b.copyBlob(ctx, fixedSource{}, storage.CID{}); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}
