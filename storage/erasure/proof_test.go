package erasure

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"testing"

	"ringbin/storage"
)

// heap implements Remnants. Its content has three chunks in each shard of either scheme, and both schemes pad it.
type heap struct {
	content []byte
	coded   map[storage.Scheme]*memory

	names []storage.CID
	blobs [][]byte
	holes [][]int64 // by blob: the numbers of its unreadable chunks
}

func newHeap(t *testing.T) *heap {
	t.Helper()
	h := &heap{content: testContent(storage.CodedMin + 100_001), coded: map[storage.Scheme]*memory{}}
	for _, s := range schemes {
		h.coded[s] = encode(t, s, h.content)
	}
	return h
}

func (h *heap) add(name storage.CID, b []byte, holes ...int64) {
	h.names, h.blobs, h.holes = append(h.names, name), append(h.blobs, slices.Clone(b)), append(h.holes, holes)
}

func (h *heap) addReplica(holes ...int64) { h.add(storage.SumCID(h.content), h.content, holes...) }

func (h *heap) addShard(s storage.Scheme, i int, holes ...int64) {
	h.add(h.coded[s].names[i], h.coded[s].shards[i], holes...)
}

func (h *heap) addShards(s storage.Scheme, indexes ...int) {
	for _, i := range indexes {
		h.addShard(s, i)
	}
}

func (h *heap) BytesAt(blob int, offset int64) []byte {
	chunk := offset / storage.PieceBytes
	if slices.Contains(h.holes[blob], chunk) {
		return nil
	}
	return h.blobs[blob][offset:min(int64(len(h.blobs[blob])), (chunk+1)*storage.PieceBytes)]
}

func (h *heap) prove() (*Proof, error) { return Prove(storage.SumCID(h.content), h.names, h) }

func (h *heap) read(p *Proof, offset, length int64) ([]byte, error) {
	r := p.Open(h, offset, length)
	got, err := io.ReadAll(r)
	return got, errors.Join(err, r.Close())
}

func TestProveRestoresContent(t *testing.T) {
	t.Parallel()
	const s42, s33 = storage.Scheme42, storage.Scheme33
	for name, fill := range map[string]func(h *heap){
		"only parity":              func(h *heap) { h.addShards(s33, 3, 4, 5) },
		"one scheme of two":        func(h *heap) { h.addShards(s42, 0, 4, 5); h.addShards(s33, 1, 3, 5) },
		"data shards of the other": func(h *heap) { h.addShards(s42, 3, 5); h.addShards(s33, 0, 1) },
		"each scheme needs the other": func(h *heap) {
			h.addShards(s42, 3, 4, 5)
			h.addShard(s33, 0)
		},
		"replicas with different damage": func(h *heap) { h.addReplica(0, 3); h.addReplica(1, 8) },
		"a replica and a parity shard":   func(h *heap) { h.addReplica(4); h.addShard(s42, 5) },
		"damage in every shard": func(h *heap) {
			for i := range storage.ShardCount {
				h.addShard(s42, i, int64(i%3))
			}
		},
		"a wrong data shard":   func(h *heap) { h.addShards(s42, 0, 1, 2, 3, 4); h.blobs[2][5]++ },
		"a wrong parity shard": func(h *heap) { h.addShards(s42, 1, 2, 3, 4, 5); h.blobs[3][5]++ },
		"two wrong shards":     func(h *heap) { h.addShards(s42, 0, 1, 2, 3, 4, 5); h.blobs[0][5]++; h.blobs[4][9]++ },
		"a wrong replica":      func(h *heap) { h.addReplica(); h.addShards(s33, 0, 2, 4); h.blobs[0][1<<20]++ },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newHeap(t)
			fill(h)
			p, err := h.prove()
			if err != nil {
				t.Fatal(err)
			}
			size := int64(len(h.content))
			for _, r := range [][2]int64{{0, size}, {size - 1, 1}, {size/4 - 10, 300_000}, {7, 0}} {
				if got, err := h.read(p, r[0], r[1]); err != nil || !bytes.Equal(got, h.content[r[0]:][:r[1]]) {
					t.Errorf("range %v: %d bytes, %v", r, len(got), err)
				}
			}
		})
	}
}

func TestProveFindsAGap(t *testing.T) {
	t.Parallel()
	h := newHeap(t)
	for i := range 3 {
		h.addShard(storage.Scheme42, i, 1)
	}
	h.addShards(storage.Scheme42, 3, 4, 5)
	_, err := h.prove()
	gap, _ := errors.AsType[GapError](err)
	if gap != storage.PieceBytes || !gap.Persists(storage.SumCID(h.content), h.names, h) {
		t.Fatalf("with three bad pieces in one stripe: %v", err)
	}
	if h.holes[2] = nil; gap.Persists(storage.SumCID(h.content), h.names, h) {
		t.Error("the gap persists with two")
	}
}

func TestWrongBytesAreNeverReturned(t *testing.T) {
	t.Parallel()
	h := newHeap(t)
	h.addShards(storage.Scheme42, 1, 2, 3, 4)
	p, err := h.prove()
	if err != nil {
		t.Fatal(err)
	}
	h.blobs[3][storage.PieceBytes+5]++
	if got, err := h.read(p, 0, 1<<20); !errors.Is(err, ErrMismatch) || !bytes.Equal(got, h.content[:storage.PieceBytes]) {
		t.Errorf("after a change of the parity: %d bytes, %v", len(got), err)
	}
	if _, err := h.prove(); !errors.Is(err, ErrMismatch) {
		t.Errorf("a proof with wrong parity: %v", err)
	}
}
