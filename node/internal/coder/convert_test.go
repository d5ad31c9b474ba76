package coder

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"

	"ringbin/storage"
	"ringbin/storage/erasure"
	"ringbin/storage/meta"
)

// memory implements Blobs and Receipts with a map. It checks each body as a store does.
type memory struct {
	mu       sync.Mutex // protects blobs
	blobs    map[storage.CID][]byte
	full     func(storage.CID) bool
	stored   func(storage.CID, []byte) // may damage a blob
	proposed []meta.SetForm
	expired  bool // refuses receipts that were not renewed
}

type pieces struct {
	*storage.Pieces
	io.Closer
}

var errMissing = errors.New("missing")

func (m *memory) OpenShard(name storage.CID, offset, length int64) (storage.PieceReader, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	b, ok := m.blobs[name]
	if !ok {
		return nil, errMissing
	}
	b = b[offset:][:length]
	return pieces{Closer: io.NopCloser(nil), Pieces: storage.NewPieces(func() (piece []byte, err error) {
		if piece, b = b, nil; len(piece) == 0 {
			err = io.EOF
		}
		return piece, err
	})}, nil
}

func (m *memory) Open(_ context.Context, cid storage.CID, offset, length int64) (storage.PieceReader, error) {
	return m.OpenShard(cid, offset, length)
}

func (m *memory) Put(_ context.Context, name storage.CID, body io.Reader) ([]storage.Receipt, error) {
	if m.full != nil && m.full(name) {
		return nil, storage.E("test", storage.KindFull, nil)
	}
	b, err := io.ReadAll(body)
	if err == nil {
		_, err = storage.VerifyBlob(name, b)
	}
	if err != nil {
		return nil, err
	}
	if m.stored != nil {
		m.stored(name, b)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.blobs[name] = b
	return []storage.Receipt{{CID: name}}, nil
}

func (m *memory) PutHashed(ctx context.Context, d storage.Digest, body io.Reader) ([]storage.Receipt, error) {
	return m.Put(ctx, d.CID, body)
}

func (m *memory) RateLimited(_ context.Context, body storage.PieceReader, count *atomic.Int64) storage.PieceReader {
	return pieces{Closer: body, Pieces: storage.NewPieces(func() ([]byte, error) {
		piece, err := body.Next()
		count.Add(int64(len(piece)))
		return piece, err
	})}
}

func (m *memory) CollectReceipts(_ context.Context, name storage.CID) []storage.Receipt {
	return []storage.Receipt{{CID: name, Time: 1}}
}

func (m *memory) Shards(context.Context) erasure.Source                   { return m }
func (*memory) IsSlow(storage.CID) bool                                   { return false }
func (*memory) RequestRepair(storage.CID)                                 {}
func (*memory) ProtectFromCollection(context.Context, storage.CID) func() { return func() {} }

func (m *memory) propose(_ context.Context, c meta.Command) error {
	set, _ := c.(meta.SetForm)
	if m.expired && set.Receipts[0].Time == 0 {
		return &storage.Error{Kind: storage.KindUnavailable, Code: "not_enough_replicas"}
	}
	m.proposed = append(m.proposed, set)
	return nil
}

const testSize = 3 << 20

func newConverter() (*Converter, *memory, storage.CID) {
	content := make([]byte, testSize)
	_, _ = rand.NewChaCha8([32]byte{}).Read(content) // never fails
	cid := storage.SumCID(content)
	m := &memory{blobs: map[storage.CID][]byte{cid: content}}
	return &Converter{Blobs: m, Receipts: m, Propose: m.propose}, m, cid
}

func TestConvertProposesWhatItHasStored(t *testing.T) {
	t.Parallel()
	for scheme, read := range map[storage.Scheme]int64{storage.Scheme42: 4 * testSize, storage.Scheme33: 4 * testSize} {
		c, m, cid := newConverter()
		m.expired = scheme == storage.Scheme33
		if err := c.Convert(t.Context(), cid, scheme); err != nil || len(m.proposed) != 1 || c.BytesRead() != read {
			t.Fatalf("%v: %d commands after reading %d bytes: %v", scheme, len(m.proposed), c.BytesRead(), err)
		}
		set := m.proposed[0]
		var data []byte
		for i := range storage.ShardCount {
			name := cid.Shard(scheme, i, set.Hashes[i*storage.ShardHashBytes:])
			if data = append(data, m.blobs[name]...); set.Receipts[i].CID != name {
				t.Errorf("%v: no receipt for shard %d", scheme, i)
			}
		}
		if !bytes.HasPrefix(data, m.blobs[cid]) || int64(len(data)) != storage.ShardCount*scheme.ShardSize(testSize) {
			t.Errorf("%v: the command names %d bytes of shards, which do not start with the content", scheme, len(data))
		}
	}
}

// TestBadShardsAreNeverProposed plants a fault in each shard in turn (invariant I21).
func TestBadShardsAreNeverProposed(t *testing.T) {
	t.Parallel()
	for name, plant := range map[string]func(c *Converter, m *memory, shard int){
		"wrong before it is hashed": func(c *Converter, _ *memory, shard int) {
			c.alter = func(stripe [][]byte) { stripe[shard][len(stripe[shard])-1] ^= 1 }
		},
		"wrong on the disk": func(_ *Converter, m *memory, shard int) {
			m.stored = func(name storage.CID, b []byte) {
				if name.ShardIndex() == shard {
					b[0] ^= 1
				}
			}
		},
		"no room": func(_ *Converter, m *memory, shard int) {
			m.full = func(name storage.CID) bool { return name.ShardIndex() == shard }
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for _, scheme := range []storage.Scheme{storage.Scheme42, storage.Scheme33} {
				for shard := range storage.ShardCount {
					c, m, cid := newConverter()
					plant(c, m, shard)
					want := storage.KindCorrupt
					if m.full != nil {
						want = storage.KindFull
					}
					if err := c.Convert(t.Context(), cid, scheme); storage.KindOf(err) != want || len(m.proposed) > 0 {
						t.Errorf("shard %d of %v: %d commands, %v", shard, scheme, len(m.proposed), err)
					}
				}
			}
		})
	}
}

func TestWrongContentIsNeverDecoded(t *testing.T) {
	t.Parallel()
	c, m, cid := newConverter()
	m.blobs[cid][5]++
	if err := c.Convert(t.Context(), cid, storage.Replicated); err == nil || len(m.proposed) > 0 {
		t.Errorf("%d commands, %v", len(m.proposed), err)
	}
}
