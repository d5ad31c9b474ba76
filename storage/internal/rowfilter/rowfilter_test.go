package rowfilter

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"sync"
	"testing"
)

func hashOf(i int) (h [HashBytes]byte) {
	sum := sha256.Sum256(binary.LittleEndian.AppendUint64(nil, uint64(i)))
	copy(h[:], sum[:])
	return h
}

func TestFilter(t *testing.T) {
	t.Parallel()
	checkFilter(t, New(keys*10/8), 97)
}

// A filter that starts with a twentieth of the memory that its keys need would exclude none of the others.
func TestGrowingFilter(t *testing.T) {
	t.Parallel()
	checkFilter(t, NewGrowing(keys/16, 2*keys), 90)
}

// A scan at startup and a ring change add digests in ascending order.
func TestGrowingFilterOfSortedKeys(t *testing.T) {
	t.Parallel()
	hashes := make([][HashBytes]byte, keys)
	for i := range hashes {
		hashes[i] = hashOf(i)
	}
	slices.SortFunc(hashes, func(a, b [HashBytes]byte) int { return slices.Compare(a[:], b[:]) })
	f := NewGrowing(16<<10, 4*keys)
	for _, hash := range hashes {
		f.Add(hash)
	}
	checkFilter(t, f, 90)
}

const keys = 100_000

type filter interface {
	Add(hash [HashBytes]byte)
	MarkComplete()
	IsDefinitelyAbsent(hash [HashBytes]byte) bool
}

func checkFilter(t *testing.T, f filter, percent int) {
	t.Helper()
	var wg sync.WaitGroup
	for part := range 4 {
		wg.Go(func() {
			for i := part; i < keys; i += 4 {
				f.Add(hashOf(i))
			}
		})
	}
	wg.Wait()
	if f.IsDefinitelyAbsent(hashOf(keys)) {
		t.Error("an incomplete filter excludes a key")
	}
	f.MarkComplete()
	excluded := 0
	for i := range keys {
		if f.IsDefinitelyAbsent(hashOf(i)) {
			t.Fatalf("key %d was added and is excluded", i)
		}
		if f.IsDefinitelyAbsent(hashOf(keys + i)) {
			excluded++
		}
	}
	if excluded < keys*percent/100 {
		t.Errorf("%d of %d missing keys are excluded, want %d %%", excluded, keys, percent)
	}
}

func TestSmallestFilter(t *testing.T) {
	t.Parallel()
	f := New(0)
	f.MarkComplete()
	if !f.IsDefinitelyAbsent(hashOf(1)) {
		t.Error("an empty filter does not exclude a key")
	}
	if f.Add(hashOf(1)); f.IsDefinitelyAbsent(hashOf(1)) {
		t.Error("the filter excludes a key that was added")
	}
}
