package inflight

import (
	"context"
	"errors"
	"math"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

const photoBytes = 4 << 20

// countAdmitted returns how many files of one size a window admits concurrently.
func countAdmitted(t *testing.T, w *Window, size int64) (files int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()

	for ; ; files++ {
		release, err := w.Acquire(ctx, size)
		if err != nil {
			return files
		}
		defer release()
	}
}

// measurePhotos lets a window see some concurrent transfers of the same duration and result.
func measurePhotos(w *Window, count int, took time.Duration, result error) {
	var transfers sync.WaitGroup
	for range count {
		transfers.Go(func() {
			_ = w.Measure(photoBytes, func() error {
				time.Sleep(took)
				return result
			})
		})
	}
	transfers.Wait()
}

func TestAdmittedFiles(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		filesMin, filesMax  int
		quick, failed, slow int // transfers of photos, in this order
		size                int64
		want                int
	}{
		"empty files":              {filesMin: 1, filesMax: 32, size: 0, want: 32},
		"small files":              {filesMin: 1, filesMax: 32, size: 8 << 10, want: 32},
		"first photos":             {filesMin: 1, filesMax: 32, size: photoBytes, want: 1},
		"photos on a fast link":    {filesMin: 1, filesMax: 32, quick: 100, size: photoBytes, want: 16},
		"photos after failures":    {filesMin: 1, filesMax: 32, failed: 100, size: photoBytes, want: 1},
		"the link has become slow": {filesMin: 1, filesMax: 32, quick: 100, slow: 4, size: photoBytes, want: 1},
		"small files, slow link":   {filesMin: 1, filesMax: 32, slow: 100, size: 8 << 10, want: 32},
		"streams":                  {filesMin: 1, filesMax: 32, quick: 100, size: math.MaxInt64, want: 1},
		"a minimum of files":       {filesMin: 8, filesMax: 32, size: BytesMax, want: 8},
		"a single file":            {filesMin: 8, filesMax: 1, quick: 100, size: 1, want: 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := New(c.filesMin, c.filesMax)
			measurePhotos(w, c.quick, quickMax, nil)
			measurePhotos(w, c.failed, quickMax, errors.New("refused"))
			measurePhotos(w, c.slow, 2*quickMax, nil)

			if got := countAdmitted(t, w, c.size); got != c.want {
				t.Errorf("%s: %d are admitted, want %d", name, got, c.want)
			}
		})
	}
}

func TestSmallFilesMakeNoRoomForPhotos(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := New(1, FilesDefault)
		for range 100_000 {
			_ = w.Measure(4<<10, func() error { return nil })
		}

		if got := countAdmitted(t, w, photoBytes); got != 1 {
			t.Errorf("%d photos are admitted, want 1", got)
		}
	})
}

// TestSlowLinkKeepsTransfersShort simulates a link on which each file takes as long as all that are in flight with it.
func TestSlowLinkKeepsTransfersShort(t *testing.T) {
	t.Parallel()
	const (
		fileBytes = 100 << 10
		fileTime  = 500 * time.Millisecond
	)
	synctest.Test(t, func(t *testing.T) {
		w := New(1, FilesDefault)
		link := make(chan struct{}, 1)
		var transfers sync.WaitGroup
		defer transfers.Wait()

		for range 300 {
			release, err := w.Acquire(t.Context(), fileBytes)
			if err != nil {
				t.Fatal(err)
			}
			began := time.Now()
			transfers.Go(func() {
				defer release()
				_ = w.Measure(fileBytes, func() error {
					link <- struct{}{}
					time.Sleep(fileTime)
					<-link
					return nil
				})
				if took := time.Since(began); took > 3*quickMax {
					t.Errorf("a file took %s", took)
				}
			})
		}
	})
}
