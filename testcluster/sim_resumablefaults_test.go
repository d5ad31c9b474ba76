//go:build !quick

package testcluster_test

import (
	"bytes"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"ringbin/api/client"
	"ringbin/storage"
	"ringbin/testcluster"
)

func withOneDrive(size int64) testcluster.Options {
	return testcluster.Options{Drives: func(int) []int64 { return []int64{size} }}
}

// begin begins an upload of the content without announcing its CID, and returns its path.
func (r *resumingRig) begin() string {
	r.t.Helper()
	header := map[string]string{"Tus-Resumable": "1.0.0", "Upload-Length": strconv.Itoa(len(r.data)), "X-Retention-Days": "30"}
	a, err := r.Client(0, r.key).Do(http.MethodPost, "/api/uploads", header, nil)
	if err != nil || a.Status != http.StatusCreated {
		r.t.Fatalf("begin: %d %s, %v", a.Status, a.Body, err)
	}
	return a.Header.Get("Location")
}

func (r *resumingRig) mustPatch(path string, from, to, status int) {
	r.t.Helper()
	header := map[string]string{"Tus-Resumable": "1.0.0", "Upload-Offset": strconv.Itoa(from), "Content-Type": "application/offset+octet-stream"}
	a, err := r.Client(0, r.key).Do(http.MethodPatch, path, header, bytes.NewReader(r.data[from:to]))
	if err != nil || a.Status != status {
		r.t.Fatalf("the chunk up to %d: %d %s, %v", to, a.Status, a.Body, err)
	}
}

func (r *resumingRig) mustHaveNoUnfinishedUpload() {
	r.t.Helper()
	a, err := r.Client(0, r.key).Do(http.MethodGet, "/api/uploads", nil, nil)
	if err != nil || !strings.Contains(string(a.Body), `"items":[]`) {
		r.t.Errorf("unfinished uploads: %s, %v", a.Body, err)
	}
}

// rotAllBlobs damages all copies of the only blob.
func (r *resumingRig) rotAllBlobs() {
	r.t.Helper()
	for i := range r.Len() {
		r.WaitFor("the copy on the drive", func() bool { return len(r.BlobsOnDrive(i, 0)) == 1 })
	}
	for i := range r.Len() {
		r.CorruptDrive(i, 0, r.BlobsOnDrive(i, 0)...)
	}
}

// Without an announced CID, only the checks of the read keep a damaged piece from becoming content.
func TestSimRottenPieceEndsItsUpload(t *testing.T) {
	const size = 3 << 20
	simulateResumingWith(t, withOneDrive(1<<30), size, func(r *resumingRig) {
		path := r.begin()
		r.mustPatch(path, 0, 2<<20, http.StatusNoContent)
		r.rotAllBlobs()

		r.mustPatch(path, 2<<20, size, http.StatusNotFound)
		r.mustHaveNoUnfinishedUpload()
		r.mustPut(&uplink{}, size)
		r.mustBeStoredAndChargedOnce(1)
	})
}

func TestSimRottenContentIsNotReused(t *testing.T) {
	const size = 2 << 20
	simulateResumingWith(t, withOneDrive(1<<30), size, func(r *resumingRig) {
		r.mustPut(&uplink{}, size)
		r.rotAllBlobs()
		r.mustPut(&uplink{}, size)
		r.mustBeStoredAndChargedOnce(1)
	})
}

func TestSimUploadFitsOnDrivesOnlyOnce(t *testing.T) {
	simulateResumingWith(t, withOneDrive(42<<20), resumedBytes, func(r *resumingRig) {
		header := map[string]string{"Tus-Resumable": "1.0.0", "Upload-Length": strconv.Itoa(resumedBytes), "X-Retention-Days": "30"}
		a, err := r.Client(0, r.key).Do(http.MethodPost, "/api/uploads", header, nil)
		if err != nil || a.Status != http.StatusInsufficientStorage || !strings.Contains(string(a.Body), "twice") {
			r.t.Errorf("begin: %d %s, %v", a.Status, a.Body, err)
		}

		r.mustPut(&uplink{}, resumedBytes)
		r.mustBeStoredAndChargedOnce(1)
		r.mustHaveNoUnfinishedUpload()
	})
}

// With one owner down, the quorum needs the owner that can hold the content only once.
func TestSimUploadFallsBackWithOneOwnerDown(t *testing.T) {
	o := testcluster.Options{Drives: func(i int) []int64 { return []int64{[]int64{1 << 30, 42 << 20, 1 << 30}[i]} }}
	for name, stopsAt := range map[string]int64{"before": 0, "during": 20 << 20} {
		t.Run(name, func(t *testing.T) {
			simulateResumingWith(t, o, resumedBytes, func(r *resumingRig) {
				stop := sync.OnceFunc(func() {
					r.Stop(2)
					r.WaitLeader()
				})
				if stopsAt == 0 {
					stop()
				}
				r.mustPut(&uplink{onRead: func(_ *http.Request, offset int64) {
					if offset >= stopsAt {
						stop()
					}
				}}, 3*resumedBytes)
				r.mustBeStoredAndChargedOnce(1)
				r.mustHaveNoUnfinishedUpload()
				r.Restart(2)
			})
		})
	}
}

// send uploads content under the name f.
func (r *resumingRig) send(link *uplink, cid storage.CID, data []byte) error {
	c, err := client.New(r.URLs(), r.key, time.Minute)
	if err != nil {
		return err
	}
	link.next = r.Transport()
	c = c.Through(func(http.RoundTripper) http.RoundTripper { return link })
	_, err = c.Send(r.t.Context(), client.Upload{CID: cid, Content: bytes.NewReader(data), Days: 30, Filename: "f"})
	return err
}

func TestSimVanishedUploadBeginsAgainOnce(t *testing.T) {
	simulateResuming(t, 17<<20, func(r *resumingRig) {
		deleting := func(times int64) *uplink {
			var deleted atomic.Int64
			return &uplink{onRead: func(request *http.Request, _ int64) {
				if deleted.Load() == times {
					return
				}
				if a, _ := r.Client(1, r.key).Do(http.MethodDelete, request.URL.Path, nil, nil); a.Status == http.StatusNoContent {
					deleted.Add(1)
				}
			}}
		}
		if err := r.send(deleting(2), r.cid, r.data); err == nil || !strings.Contains(err.Error(), "No such upload") {
			r.t.Errorf("the error is %v", err)
		}
		r.mustPut(deleting(1), 2*len(r.data))
		r.mustBeStoredAndChargedOnce(1)
	})
}

func TestSimRunningUploadOfTheSameNameIsKept(t *testing.T) {
	simulateResuming(t, resumedBytes, func(r *resumingRig) {
		other := content(2, 16<<20)
		sendOther := sync.OnceValue(func() error { return r.send(&uplink{}, storage.SumCID(other), other) })
		link := &uplink{onRead: func(_ *http.Request, offset int64) {
			if offset >= 20<<20 {
				_ = sendOther() // checked below
			}
		}}
		if err := errors.Join(r.send(link, r.cid, r.data), sendOther()); err != nil || link.sent.Load() > resumedBytes {
			r.t.Errorf("%d bytes were sent: %v", link.sent.Load(), err)
		}
	})
}

func TestSimTruncatedContentLeavesNoUpload(t *testing.T) {
	simulateResuming(t, resumedBytes, func(r *resumingRig) {
		if err := r.send(&uplink{}, r.cid, r.data[:10<<20]); !errors.Is(err, client.ErrChanged) {
			r.t.Errorf("the error is %v", err)
		}
		r.mustHaveNoUnfinishedUpload()
	})
}

// The pieces of content that can never be stored must not take the space that is left for other uploads.
func TestSimUploadTooLargeForDrivesStopsEarly(t *testing.T) {
	simulateResumingWith(t, withOneDrive(24<<20), resumedBytes, func(r *resumingRig) {
		var reached atomic.Int64
		link := &uplink{onRead: func(_ *http.Request, offset int64) { reached.Store(max(reached.Load(), offset)) }}
		if err := r.put(r.t.Context(), link, 0); !client.IsOverQuota(err) {
			r.t.Errorf("the error is %v", err)
		}
		if reached.Load() > 8<<20 {
			r.t.Errorf("the upload was refused only after %d bytes", reached.Load())
		}
		r.mustHaveNoUnfinishedUpload()
	})
}

// The headers of the pieces take more of the quota than the last byte.
func TestSimUploadFillsTheQuotaExactly(t *testing.T) {
	const size = 16<<20 + 1
	simulateResuming(t, size, func(r *resumingRig) {
		r.Configure(`{"quota_bytes":` + strconv.Itoa(size) + `}`)
		r.mustPut(&uplink{}, 2*size)
		r.mustBeStoredAndChargedOnce(1)
		r.mustHaveNoUnfinishedUpload()
	})
}

// The quota has room for either upload, but their pieces fill it before one is finished.
func TestSimTwoUploadsDoNotBlockEachOther(t *testing.T) {
	const size = 18 << 20
	simulateResuming(t, size, func(r *resumingRig) {
		r.Configure(`{"quota_bytes":` + strconv.Itoa(20<<20) + `}`)
		other := *r
		other.data = content(2, size)
		other.cid = storage.SumCID(other.data)

		var otherErr error
		var running sync.WaitGroup
		running.Go(func() { otherErr = other.put(r.t.Context(), &uplink{}, 0) })
		err := r.put(r.t.Context(), &uplink{}, 0)
		running.Wait()

		switch {
		case err == nil && client.IsOverQuota(otherErr):
			r.mustBeStoredAndChargedOnce(1)
		case otherErr == nil && client.IsOverQuota(err):
			other.mustBeStoredAndChargedOnce(1)
		default:
			r.t.Errorf("one upload must succeed, and the errors are %v and %v", err, otherErr)
		}
		r.mustHaveNoUnfinishedUpload()
	})
}
