package erasure

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"slices"

	"ringbin/storage"
)

// attemptsMax is how many selections of blobs Prove reads before it gives up.
const attemptsMax = 64

// ErrMismatch means that the blobs cover the content, but that no selection of them matches its CID.
var ErrMismatch = errors.New("the remaining replicas and shards do not match the content's hash")

// GapError is the offset of a piece of content that its blobs cannot restore.
type GapError int64

func (e GapError) Error() string {
	return fmt.Sprintf("the remaining replicas and shards cannot restore the bytes at offset %d", int64(e))
}

// Proof records that certain blobs have reproduced a CID. A shard that no record names proves nothing by matching its
// own name: a conversion that found it wrong may have left it behind. So no byte of such blobs is used without a Proof.
type Proof struct {
	// Used has the positions of the blobs that were read, in ascending order.
	Used []int

	content storage.CID
	names   []storage.CID
	sums    []uint32 // of each piece of the content
}

var crcTable = crc32.MakeTable(crc32.Castagnoli)

// Prove restores all of some content from the named blobs, preferring the earlier ones, and hashes it. If the hash is
// wrong, it leaves out one more of the blobs that it has used, and tries again. The error is a [GapError] or [ErrMismatch].
func Prove(content storage.CID, names []storage.CID, from Remnants) (*Proof, error) {
	selections := [][]int{positionsOf(names)}
	for i := 0; i < min(len(selections), attemptsMax); i++ {
		p := &Proof{content: content, names: names}
		err := p.hash(selections[i], from)
		switch {
		case err == nil:
			return p, nil
		case errors.Is(err, ErrMismatch):
		case i == 0:
			return nil, err
		default:
			continue // leaving out more cannot close a gap
		}
		for _, culprit := range p.Used {
			rest := slices.DeleteFunc(slices.Clone(selections[i]), func(blob int) bool { return blob == culprit })
			if !slices.ContainsFunc(selections, func(known []int) bool { return slices.Equal(known, rest) }) {
				selections = append(selections, rest)
			}
		}
	}
	return nil, ErrMismatch
}

func positionsOf(names []storage.CID) []int {
	all := make([]int, len(names))
	for i := range all {
		all[i] = i
	}
	return all
}

// hash fills in the proof from a selection of the blobs.
func (p *Proof) hash(allowed []int, from Remnants) error {
	work, room := newPatchwork(p.content, p.names, allowed, from), storage.NewPiece(storage.PieceBytes)
	defer work.release()
	defer room.Release()
	check := storage.NewHashCheck(p.content)
	for offset := int64(0); offset < p.content.Size(); offset += storage.PieceBytes {
		piece := work.readPiece(room.Buffer(), offset)
		if piece == nil {
			return GapError(offset)
		}
		p.sums = append(p.sums, crc32.Checksum(piece, crcTable))
		_, _ = check.Write(piece) // never fails
	}
	if p.Used = slices.Sorted(maps.Keys(work.used)); check.Err() != nil {
		return ErrMismatch
	}
	return nil
}

// Persists reports whether the named blobs still cannot restore the piece. It is far cheaper than [Prove].
func (e GapError) Persists(content storage.CID, names []storage.CID, from Remnants) bool {
	work, room := newPatchwork(content, names, positionsOf(names), from), storage.NewPiece(storage.PieceBytes)
	defer work.release()
	defer room.Release()
	return work.readPiece(room.Buffer(), int64(e)) == nil
}

// Open restores a range of the content again, from the blobs that the proof has used. It returns only pieces that equal
// those which were hashed, and otherwise fails with a [GapError] or [ErrMismatch].
func (p *Proof) Open(from Remnants, offset, length int64) storage.PieceReader {
	r := &provenReader{
		proof: p, work: newPatchwork(p.content, p.names, p.Used, from), room: storage.NewPiece(storage.PieceBytes),
		offset: offset, end: offset + length,
	}
	r.Pieces = storage.NewPieces(r.nextPiece)
	return r
}

type provenReader struct {
	*storage.Pieces

	proof       *Proof
	work        *patchwork
	room        *storage.Piece // nil after Close
	offset, end int64
}

func (r *provenReader) nextPiece() ([]byte, error) {
	switch {
	case r.room == nil:
		return nil, io.ErrClosedPipe
	case r.offset >= r.end:
		return nil, io.EOF
	}
	number := r.offset / storage.PieceBytes
	start := number * storage.PieceBytes
	piece := r.work.readPiece(r.room.Buffer(), start)
	switch {
	case piece == nil:
		return nil, GapError(start)
	case crc32.Checksum(piece, crcTable) != r.proof.sums[number]:
		return nil, ErrMismatch
	}
	piece = piece[r.offset-start : min(int64(len(piece)), r.end-start)]
	r.offset += int64(len(piece))
	return piece, nil
}

// Close implements io.Closer. Later reads fail.
func (r *provenReader) Close() error {
	if r.room != nil {
		r.SetPiece(nil)
		r.work.release()
		r.room.Release()
		r.room = nil
	}
	return nil
}
