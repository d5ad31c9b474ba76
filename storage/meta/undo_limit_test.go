package meta

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"ringbin/storage"
	"ringbin/storage/table"
)

const smallQuota = 1 << 20

// newSmallQuotaWorld returns a cluster with undo, in which ann may store smallQuota bytes for free.
func newSmallQuotaWorld(t *testing.T) *world {
	t.Helper()
	w := newUndoWorld(t)
	w.must(w.raise(Level8))
	w.setFreeQuota(smallQuota)
	return w
}

func (w *world) setFreeQuota(size int64) {
	w.must(SetSettings{Patch: SettingsPatch{FreeQuotaBytes: &size}})
}

func (w *world) displacedBytes() (size int) {
	w.t.Helper()
	err := w.f.view("test", func(r table.Reader) {
		table.Scan(r, []byte{tableDisplaced}, func(k, v []byte) bool {
			size += len(k) + len(v)
			return true
		})
	})
	equal(w.t, "error", err, nil)
	return size
}

// overwriteWithLargeHeaders displaces about `size` bytes of headers.
func (w *world) overwriteWithLargeHeaders(size int) {
	const headerBytes = 8000
	for range size / headerBytes {
		put := w.object("churn", 1)
		put.Header.ContentDisposition = strings.Repeat("h", headerBytes)
		w.mustAs(asAnn, put)
	}
	w.deleteAs(asAnn, "churn")
	w.wait(undoSlotMillis)
}

func (w *world) countRestorable(q Selection) (n int) {
	w.t.Helper()
	page, err := w.f.Restorations(inPerson(asAnn), q, "", 10_000, w.now)
	equal(w.t, "error", err, nil)
	for _, p := range page.Restorations {
		if p.Prospect == Restorable {
			n++
		}
	}
	return n
}

func TestUndoRecordsStayWithinThreeQuotas(t *testing.T) {
	t.Parallel()
	w := newSmallQuotaWorld(t)
	w.overwriteWithLargeHeaders(5 * smallQuota)

	if size := w.displacedBytes(); size > 3*smallQuota || size < 2*smallQuota {
		t.Errorf("without any sweep, the records take %d bytes", size)
	}
	equal(t, "the list admits it", w.changePage(asAnn, inOne, 9).IncompleteUntil > 0, true)
	w.sound(t)
}

// TestDeletingAFullAccountIsUndoable uses the objects whose records are largest for what they are charged, and begins
// with a log that is at its limit.
func TestDeletingAFullAccountIsUndoable(t *testing.T) {
	t.Parallel()
	w := newSmallQuotaWorld(t)
	w.overwriteWithLargeHeaders(4 * smallQuota)

	var names []string
	for {
		put := w.object(fmt.Sprintf("f/%01022d", len(names)), 100)
		put.Checksum = ObjectChecksum{Algorithm: "sha512", Value: strings.Repeat("c", 88)}
		if refusal := w.do(asAnn, put).Err; refusal != nil {
			equal(t, "refusal", refusal.Kind, storage.KindFull)
			break
		}
		names = append(names, put.Key)
	}
	equal(t, "objects", len(names), smallQuota/referenceBytes)

	for batch := range slices.Chunk(names, 32) {
		w.deleteAs(asAnn, batch...)
	}
	w.sweepAll()
	equal(t, "restorable", w.countRestorable(Selection{Kind: InBucket, Bucket: "one", Prefix: "f/"}), len(names))
	w.sound(t)
}

func TestUndoLimitCoversWhatAnAccountOwned(t *testing.T) {
	t.Parallel()
	w := newSmallQuotaWorld(t)
	w.setFreeQuota(10 * smallQuota)
	var names []string
	for i := range 500 {
		put := w.object(fmt.Sprint(i), 1)
		put.Header.ContentDisposition = strings.Repeat("h", 8000)
		w.mustAs(asAnn, put)
		names = append(names, put.Key)
	}

	w.setFreeQuota(smallQuota)
	w.deleteAs(asAnn, names...)
	w.sweepAll()
	equal(t, "restorable", w.countRestorable(inOne), len(names))
	w.sound(t)
}

func TestDeletionIsRecordedAboveALoweredLimit(t *testing.T) {
	t.Parallel()
	w := newSmallQuotaWorld(t)
	w.overwriteWithLargeHeaders(smallQuota / 10)
	w.must(SetSettings{Patch: SettingsPatch{UndoRecordsMax: new(int64(3))}})

	w.putEmpty("one", "a")
	w.deleteAs(asAnn, "a")
	w.sweepAll()
	equal(t, "plan", w.prospects(asAnn, inOne), "a restorable")
	w.sound(t)
}

// TestEarlierNamesAreCharged keeps a record within a KiB of what its object was charged for, which the limit relies on.
func TestEarlierNamesAreCharged(t *testing.T) {
	t.Parallel()
	w := newMoveWorld(t)
	w.must(UpdateBucket{Name: "one", Versioning: new(VersionsEnabled)})
	w.publishFolder("www/")
	from, to := "www/"+strings.Repeat("a", 1000), strings.Repeat("b", 1000)
	w.putFiles(from, from)

	w.move(from, to)
	equal(t, "further items", w.current(to).References, int64(2))
	w.sound(t)
}

func TestGoldenUndoPeak(t *testing.T) {
	t.Parallel()
	goldenRecord(t, "undo-log-peak", undoLog{PeakItems: 300})
}
