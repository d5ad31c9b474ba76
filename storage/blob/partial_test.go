package blob

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/iotest"

	"github.com/cockroachdb/pebble/v2/vfs"

	"ringbin/storage"
)

var errBrokenOff = errors.New("the download broke off")

// partialRig has a store in which the download of a blob has failed after three quarters.
type partialRig struct {
	t       *testing.T
	fs      *vfs.MemFS
	drives  []string
	store   *Store
	content []byte
	offsets []int64 // that were requested since then
}

func withPartial(t *testing.T, firstSent func(content []byte) []byte, test func(r *partialRig)) {
	t.Helper()
	for name, drives := range map[string][]string{"database": nil, "drives": testDrives} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := &partialRig{t: t, fs: vfs.NewCrashableMem(), drives: drives, content: content(1, resumableChunks*int(defaultLayout.chunk)+7)}
			addDrives(t, r.fs, drives...)
			r.open(r.fs, true)
			_, err := r.store.PutResumable(t.Context(), storage.SumCID(r.content), func(int64) (io.ReadCloser, error) {
				sent := firstSent(r.content)[:len(r.content)/4*3]
				return io.NopCloser(io.MultiReader(bytes.NewReader(sent), iotest.ErrReader(errBrokenOff))), nil
			}, Mark{})
			if !errors.Is(err, errBrokenOff) {
				t.Fatalf("got %v, want the error of the download", err)
			}
			test(r)
		})
	}
}

func (r *partialRig) open(fs vfs.FS, keep bool) {
	r.store = openTest(r.t, Options{FS: fs, CacheBytes: 1 << 20, Node: testNode, Drives: r.drives, KeepPartial: keep})
	attach(r.t, r.store)
}

// afterCrash returns the file system with a share of its unsynced blocks and names.
func (r *partialRig) afterCrash(percent int) vfs.FS {
	return r.fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: rand.New(rand.NewPCG(1, uint64(percent)))})
}

func (r *partialRig) finish() {
	r.t.Helper()
	cid := storage.SumCID(r.content)
	_, err := r.store.PutResumable(r.t.Context(), cid, func(offset int64) (io.ReadCloser, error) {
		r.offsets = append(r.offsets, offset)
		return io.NopCloser(bytes.NewReader(r.content[offset:])), nil
	}, Mark{})
	if err != nil {
		r.t.Fatal(err)
	}
	if intact, err := r.store.Verify(r.t.Context(), cid); !intact {
		r.t.Fatalf("the copy is not intact: %v", err)
	}
	mustStageNothing(r.t, r.store)
}

func (r *partialRig) prune(wanted bool) int64 {
	r.t.Helper()
	kept, err := r.store.PrunePartials(func(storage.CID) bool { return wanted })
	if err != nil {
		r.t.Fatal(err)
	}
	return kept
}

func TestPartialSurvivesCrash(t *testing.T) {
	t.Parallel()
	withPartial(t, slices.Clone, func(r *partialRig) {
		for _, percent := range []int{100, 99, 80, 0} {
			r.open(r.afterCrash(percent), true)
			r.finish()
		}
		if len(r.offsets) != 4 || r.offsets[0] < int64(len(r.content)/2) {
			r.t.Errorf("requests at %v: want one for each crash, and the first in the second half", r.offsets)
		}
	})
}

func TestPartialFromDamagedSourceIsReplaced(t *testing.T) {
	t.Parallel()
	withPartial(t, func(b []byte) []byte { return make([]byte, len(b)) }, func(r *partialRig) {
		r.finish()
		if len(r.offsets) != 2 || r.offsets[1] != 0 {
			r.t.Errorf("requests at %v: want one for the rest, and one for all", r.offsets)
		}
	})
}

func TestPartialIsRemovedWhenUnwanted(t *testing.T) {
	t.Parallel()
	withPartial(t, slices.Clone, func(r *partialRig) {
		for name, tt := range map[string]struct{ keepOption, wanted, stored, stays bool }{
			"wanted":             {keepOption: true, wanted: true, stays: true},
			"unwanted":           {keepOption: true},
			"stored another way": {keepOption: true, wanted: true, stored: true},
			"an ordinary start":  {wanted: true},
		} {
			r.open(r.afterCrash(100), tt.keepOption)
			if tt.stored {
				put(r.t, r.store, r.content, Mark{})
			}
			r.prune(tt.wanted)
			if kept := r.prune(true); kept > 0 != tt.stays {
				r.t.Errorf("%s: %d bytes are kept", name, kept)
			}
		}
	})
}
