//go:build !quick

package testcluster_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"ringbin/api/client"
	"ringbin/storage"
	"ringbin/testcluster"
	"ringbin/testcluster/testenv"
)

const resumedBytes = 26 << 20 // three pieces and a tail

// uplink is the way of a client's requests. It counts the bytes of their bodies, and can break them.
type uplink struct {
	next     http.RoundTripper
	cutAfter int64                               // bytes of each body; 0: never
	onRead   func(r *http.Request, offset int64) // is called with the offset in the upload; may be nil
	sent     atomic.Int64
}

func (l *uplink) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Body != nil {
		r = r.Clone(r.Context())
		r.Body = &uplinkBody{ReadCloser: r.Body, link: l, request: r}
	}
	return l.next.RoundTrip(r)
}

type uplinkBody struct {
	io.ReadCloser

	link    *uplink
	request *http.Request
	read    int64
}

func (b *uplinkBody) Read(p []byte) (int, error) {
	if b.link.cutAfter > 0 && b.read >= b.link.cutAfter {
		return 0, errors.New("the link has broken")
	}
	n, err := b.ReadCloser.Read(p)
	b.read += int64(n)
	b.link.sent.Add(int64(n))
	if b.link.onRead != nil {
		offset, _ := strconv.ParseInt(b.request.Header.Get("Upload-Offset"), 10, 64)
		b.link.onRead(b.request, offset+b.read)
	}
	return n, err
}

// resumingRig is a simulated cluster with one account.
type resumingRig struct {
	*testcluster.Cluster

	t    *testing.T
	key  string
	data []byte
	cid  storage.CID
}

func simulateResuming(t *testing.T, size int, run func(r *resumingRig)) {
	t.Helper()
	simulateResumingWith(t, testcluster.Options{}, size, run)
}

func simulateResumingWith(t *testing.T, o testcluster.Options, size int, run func(r *resumingRig)) {
	t.Helper()
	testenv.Long(t)
	testcluster.Simulate(t, simSeed(t), func(t *testing.T) {
		t.Helper()
		r := &resumingRig{Cluster: testcluster.Start(t, 3, o), t: t, data: content(1, size)}
		r.cid = storage.SumCID(r.data)
		_, r.key = r.Account(simOpening)
		r.ForgetAccount(r.key)
		run(r)
	})
}

// put uploads the content with a new client, which begins at the node `first`.
func (r *resumingRig) put(ctx context.Context, link *uplink, first int) error {
	urls := r.URLs()
	c, err := client.New(append(urls[first:], urls[:first]...), r.key, time.Minute)
	if err != nil {
		return err
	}
	link.next = r.Transport()
	_, err = c.Through(func(http.RoundTripper) http.RoundTripper { return link }).Put(ctx, bytes.NewReader(r.data), 30)
	return err
}

func (r *resumingRig) mustPut(link *uplink, sentMax int) {
	r.t.Helper()
	if err := r.put(r.t.Context(), link, 0); err != nil {
		r.t.Fatal(err)
	}
	if sent := link.sent.Load(); sent > int64(sentMax) {
		r.t.Errorf("%d bytes were sent, want at most %d", sent, sentMax)
	}
}

func (r *resumingRig) mustBeStoredAndChargedOnce(through int) {
	r.t.Helper()
	c := r.Client(through, r.key)
	if got, err := c.Get(r.cid); err != nil || !bytes.Equal(got, r.data) {
		r.t.Errorf("downloaded %d bytes: %v", len(got), err)
	}
	if balance, err := c.Balance(); err != nil || balance != simOpening-1 {
		r.t.Errorf("the balance is %d, want %d: %v", balance, simOpening-1, err)
	}
}

func TestSimUploadResumesOnBreakingLink(t *testing.T) {
	simulateResuming(t, resumedBytes, func(r *resumingRig) {
		r.SetGrace(time.Hour)
		r.mustPut(&uplink{cutAfter: 9 << 20}, resumedBytes*21/20)
		r.mustBeStoredAndChargedOnce(1)
		r.WaitCollected(r.cid)
	})
}

// The power fails once in the middle, and once after the last byte, before the content is stored.
func TestSimUploadSurvivesItsNodes(t *testing.T) {
	simulateResuming(t, resumedBytes, func(r *resumingRig) {
		var inMiddle, atEnd sync.Once
		link := &uplink{onRead: func(_ *http.Request, offset int64) {
			if offset >= 17<<20 {
				inMiddle.Do(func() { r.PowerLoss(0) })
			}
			if offset == resumedBytes {
				atEnd.Do(func() {
					r.Restart(0)
					r.WaitReady()
					r.PowerLoss(1)
				})
			}
		}}
		r.mustPut(link, 2*resumedBytes)
		r.mustBeStoredAndChargedOnce(2)
		r.Restart(1)
	})
}

func TestSimUploadResumesAfterClientRestart(t *testing.T) {
	simulateResuming(t, resumedBytes, func(r *resumingRig) {
		ctx, stop := context.WithCancel(r.t.Context())
		defer stop()
		interrupted := &uplink{onRead: func(_ *http.Request, offset int64) {
			if offset >= 20<<20 {
				stop()
			}
		}}
		if err := r.put(ctx, interrupted, 2); err == nil {
			r.t.Fatal("the interrupted upload has succeeded")
		}
		r.mustPut(&uplink{}, 8<<20)
		r.mustBeStoredAndChargedOnce(1)
	})
}

func TestSimConcurrentChunksThroughTwoNodes(t *testing.T) {
	simulateResuming(t, resumedBytes, func(r *resumingRig) {
		var second errgroup.Group
		start := sync.OnceFunc(func() {
			second.Go(func() error { return r.put(r.t.Context(), &uplink{}, 1) })
			time.Sleep(3100 * time.Millisecond) // until the second client has stopped waiting for this request
		})
		r.mustPut(&uplink{onRead: func(*http.Request, int64) { start() }}, 3*resumedBytes)
		if err := second.Wait(); err != nil {
			r.t.Fatal(err)
		}
		r.mustBeStoredAndChargedOnce(2)
	})
}

// Short pieces are merged, so their content must be read back correctly.
func TestSimTinyChunks(t *testing.T) {
	const size = 100_000
	simulateResuming(t, size, func(r *resumingRig) {
		header := map[string]string{"Tus-Resumable": "1.0.0", "Upload-Length": strconv.Itoa(size), "X-Retention-Days": "30"}
		begun, err := r.Client(0, r.key).Do(http.MethodPost, "/api/uploads", header, nil)
		if err != nil {
			r.t.Fatal(err)
		}
		from := 0
		for i, to := range []int{3, 6, 9, 12, 15, 50_000, 50_001, 50_002, size} {
			header := map[string]string{"Tus-Resumable": "1.0.0", "Upload-Offset": strconv.Itoa(from), "Content-Type": "application/offset+octet-stream"}
			a, err := r.Client(i%3, r.key).Do(http.MethodPatch, begun.Header.Get("Location"), header, bytes.NewReader(r.data[from:to]))
			if err != nil || a.Header.Get("Upload-Offset") != strconv.Itoa(to) {
				r.t.Fatalf("the chunk up to %d: %d %s, %v", to, a.Status, a.Body, err)
			}
			from = to
		}
		r.mustBeStoredAndChargedOnce(0)
	})
}

func TestSimStoredContentIsSentOnlyIfDamaged(t *testing.T) {
	const size = 2 << 20
	simulateResuming(t, size, func(r *resumingRig) {
		r.mustPut(&uplink{}, size)
		r.WaitConverged()
		r.mustPut(&uplink{}, 0)

		for i := range r.Len() {
			r.Stop(i)
			r.WipeBlobs(i)
		}
		if err := r.TryRestart(0, 1, 2); err != nil {
			r.t.Fatal(err)
		}
		r.WaitReady()
		_, other := r.Account(simOpening)
		r.WaitFor("the wiped nodes store content again", func() bool {
			_, _, err := r.Client(0, other).Put(content(2, 100), 30)
			return err == nil
		})
		r.mustPut(&uplink{}, 3*size)
		r.mustBeStoredAndChargedOnce(0)
	})
}

func TestSimCodedContentIsReusedOnlyWithAllShards(t *testing.T) {
	const size = storage.CodedMin
	simulateResuming(t, size, func(r *resumingRig) {
		r.mustPut(&uplink{}, size)
		r.Code(storage.Scheme42)
		r.WaitCoded(storage.Scheme42)
		r.mustPut(&uplink{}, 0)

		r.Stop(2)
		r.WaitLeader()
		link := &uplink{}
		r.mustPut(link, 3*size)
		if link.sent.Load() < size {
			r.t.Error("the upload rests on shards without redundancy")
		}
		r.Restart(2)
	})
}
