package rowfilter

import (
	"crypto/sha256"
	"encoding/binary"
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
	const keys = 100_000
	f := New(keys * 10 / 8)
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
	if excluded < keys*97/100 {
		t.Errorf("%d of %d missing keys are excluded, want 97 %%", excluded, keys)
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
