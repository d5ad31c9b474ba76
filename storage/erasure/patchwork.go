package erasure

import (
	"slices"

	"ringbin/storage"
)

// Remnants reads blobs of one content that may be damaged anywhere: whole replicas, and shards of any scheme. A blob is
// identified by its position in a list of names, because several copies can have the same name.
type Remnants interface {
	// BytesAt returns bytes of a blob from an offset on, which have passed their checksum, or none if the byte at that
	// offset is unreadable. They are valid until the next call.
	BytesAt(blob int, offset int64) []byte
}

// patchwork reads content from any mixture of its blobs, and decides anew for each range where to get it. Data shards
// are plain ranges of the content, so a replica or a data shard of one scheme can stand in for a data shard of another.
// Nothing here checks the result; see [Prove].
type patchwork struct {
	size    int64 // of the content
	names   []storage.CID
	allowed []int // the blobs to use, best first
	from    Remnants

	used    map[int]bool                // the blobs that have returned bytes
	schemes []storage.Scheme            // those with a parity shard
	stripes map[storage.Scheme]*buffers // one each, because decoding with one scheme can need the other
}

func newPatchwork(content storage.CID, names []storage.CID, allowed []int, from Remnants) *patchwork {
	p := &patchwork{size: content.Size(), names: names, allowed: allowed, from: from, used: map[int]bool{}, stripes: map[storage.Scheme]*buffers{}}
	for _, blob := range allowed {
		if s := names[blob].Scheme(); isParity(names[blob]) && p.stripes[s] == nil {
			p.schemes, p.stripes[s] = append(p.schemes, s), &buffers{}
		}
	}
	return p
}

func isParity(name storage.CID) bool {
	return name.IsShard() && name.ShardIndex() >= name.Scheme().Data()
}

func (p *patchwork) release() {
	for _, b := range p.stripes {
		b.release()
	}
}

// readPiece reads the storage.PieceBytes at an offset of the content into `room`, or fewer at the content's end. It returns
// nil if any of them cannot be restored.
func (p *patchwork) readPiece(room []byte, offset int64) []byte {
	piece := room[:min(storage.PieceBytes, p.size-offset)]
	for filled := 0; filled < len(piece); {
		n := p.readSome(piece[filled:], offset+int64(filled), p.schemes)
		if n == 0 {
			return nil
		}
		filled += n
	}
	return piece
}

// readSome fills the start of b with the content at an offset, and returns how many bytes it has found. It decodes, with
// one of the given schemes, only if no blob has these bytes as they are.
func (p *patchwork) readSome(b []byte, offset int64, schemes []storage.Scheme) int {
	if offset >= p.size { // the padding of the last data shard
		clear(b)
		return len(b)
	}
	b = b[:min(int64(len(b)), p.size-offset)]
	for _, blob := range p.allowed {
		name, at := p.names[blob], offset
		if name.IsShard() {
			at -= int64(name.ShardIndex()) * name.Size()
		}
		if isParity(name) || at < 0 || at >= name.Size() {
			continue
		}
		if n := p.copyFrom(blob, b, at); n > 0 {
			return n
		}
	}
	for i, s := range schemes {
		if n := p.decodeSome(b, offset, s, slices.Delete(slices.Clone(schemes), i, i+1)); n > 0 {
			return n
		}
	}
	return 0
}

func (p *patchwork) copyFrom(blob int, b []byte, at int64) int {
	n := copy(b, p.from.BytesAt(blob, at))
	if n > 0 {
		p.used[blob] = true
	}
	return n
}

// decodeSome is like readSome, but computes the bytes from K other shards of the scheme s. It may use the `others` to
// compute those.
func (p *patchwork) decodeSome(b []byte, offset int64, s storage.Scheme, others []storage.Scheme) int {
	shardSize := s.ShardSize(p.size)
	target, at := int(offset/shardSize), offset%shardSize
	n, found := int(min(int64(len(b)), shardSize-at)), 0
	stripe := make([][]byte, storage.ShardCount)
	for i := 0; i < len(stripe) && found < s.Data(); i++ {
		if i == target {
			continue
		}
		room := p.stripes[s].of(i, storage.PieceBytes)[:n]
		var got int
		if i < s.Data() {
			got = p.readSome(room, int64(i)*shardSize+at, others)
		} else {
			got = p.readParity(room, s, i, at)
		}
		if got > 0 {
			stripe[i], n, found = room, got, found+1
		}
	}
	if found < s.Data() {
		return 0
	}
	for i := range stripe {
		stripe[i] = stripe[i][:min(len(stripe[i]), n)]
	}
	wanted := make([]bool, storage.ShardCount)
	stripe[target], wanted[target] = p.stripes[s].of(target, storage.PieceBytes)[:0], true
	if err := codes[s].ReconstructSome(stripe, wanted); err != nil {
		panic(err) // cannot happen: the stripe has K shards of equal size
	}
	return copy(b, stripe[target])
}

// readParity fills the start of b from any copy of a parity shard.
func (p *patchwork) readParity(b []byte, s storage.Scheme, index int, at int64) int {
	for _, blob := range p.allowed {
		if name := p.names[blob]; name.Scheme() != s || name.ShardIndex() != index {
			continue
		}
		if n := p.copyFrom(blob, b, at); n > 0 {
			return n
		}
	}
	return 0
}
