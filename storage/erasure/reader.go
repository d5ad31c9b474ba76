package erasure

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

// Source opens stored shards. Its readers return only bytes that passed their checksums.
type Source interface {
	// OpenShard opens a range of a shard.
	OpenShard(shard storage.CID, offset, length int64) (storage.PieceReader, error)
	// IsSlow reports whether opening a shard would probably time out. Such a shard is the last resort.
	IsSlow(shard storage.CID) bool
}

// Reader reads a range of the six shards, as if they followed each other. So content starts at offset 0, and shard i
// at i times the size of a shard. If a shard is missing or fails, even in the middle, the Reader computes its bytes
// from K others. The error is KindUnavailable (content_unavailable) if there are fewer.
type Reader struct {
	*storage.Pieces

	// SkipHashes is for a caller that hashes the result itself. Otherwise the Reader hashes each shard that it
	// computes completely, and returns KindCorrupt instead of the last piece of one that does not match its name.
	SkipHashes bool

	source      Source
	shards      []storage.CID
	offset, end int64
	failed      [storage.ShardCount]error
	retried     bool  // all shards have had a second try at this offset
	err         error // ends the read

	// A span is the part of the range that lies in one shard, or what is left of it after a failure.
	shard    int                                     // index of the span's shard
	left     int64                                   // bytes; 0: no span is open
	advanced bool                                    // the span has returned bytes
	from     [storage.ShardCount]storage.PieceReader // the span's shard, or K others
	check    *storage.Check                          // nil unless a whole shard is being computed
	buffers  buffers
}

// NewReader returns a Reader for `length` bytes from `offset` on. The argument `shards` has the names of all six shards.
func NewReader(source Source, shards []storage.CID, offset, length int64) *Reader {
	r := &Reader{source: source, shards: shards, offset: offset, end: offset + length}
	r.Pieces = storage.NewPieces(r.nextPiece)
	return r
}

func (r *Reader) nextPiece() ([]byte, error) {
	for r.offset < r.end && r.err == nil {
		if r.left == 0 {
			// Shards that have failed get another try before the read does. Their drives may have had to spin up, or
			// their nodes may have been unreachable at different times.
			if r.err = r.openSpan(); r.err != nil && !r.retried {
				r.failed, r.retried, r.err = [storage.ShardCount]error{}, true, nil
			}
			continue
		}
		piece, culprit, err := r.readSpan()
		if err != nil {
			// A shard that has returned bytes is opened again, because a peer drops a transfer that the caller has paused.
			if !r.advanced {
				r.failed[culprit] = err
			}
			r.closeSpan()
			continue
		}
		if r.err = r.verify(piece); r.err == nil {
			r.offset, r.left = r.offset+int64(len(piece)), r.left-int64(len(piece))
			r.advanced, r.retried = true, false
			return piece, nil
		}
	}
	return nil, cmp.Or(r.err, io.EOF)
}

// openSpan opens the shard that has the next byte, or K others.
func (r *Reader) openSpan() error {
	r.closeSpan()
	size, scheme := r.shards[0].Size(), r.shards[0].Scheme()
	r.shard = int(r.offset / size)
	begin := r.offset % size
	length, opened := min(r.end-r.offset, size-begin), 0
	for _, i := range r.candidates() {
		from, err := r.source.OpenShard(r.shards[i], begin, length)
		if err != nil {
			r.failed[i] = err
			continue
		}
		if i == r.shard {
			r.closeSpan()
		}
		r.from[i] = from
		if opened++; i != r.shard && opened < scheme.Data() {
			continue
		}
		r.left = length
		if whole := begin == 0 && (length == size || r.end == r.shards[0].ContentSize()); whole && i != r.shard && !r.SkipHashes {
			r.check = storage.NewHashCheck(r.shards[r.shard])
		}
		return nil
	}
	r.closeSpan()
	var errs []error
	for i, err := range r.failed {
		if err != nil {
			errs = append(errs, fmt.Errorf("shard %d: %w", i, storage.WithoutEOF(err)))
		}
	}
	return &storage.Error{Op: "erasure.openSpan", Kind: storage.KindUnavailable, Code: errcode.ContentUnavailable, Err: errors.Join(errs...)}
}

// candidates returns the shards that have not failed, in the order in which to open them: the span's own shard, then
// the others, and slow ones last.
func (r *Reader) candidates() []int {
	var fast, slow []int
	for step := range r.shards {
		switch i := (r.shard + step) % len(r.shards); {
		case r.failed[i] != nil:
		case r.source.IsSlow(r.shards[i]):
			slow = append(slow, i)
		default:
			fast = append(fast, i)
		}
	}
	return append(fast, slow...)
}

// readSpan returns the next bytes of the span. After an error, `culprit` is the shard that has failed.
func (r *Reader) readSpan() (piece []byte, culprit int, err error) {
	if own := r.from[r.shard]; own != nil {
		piece, err = own.Next()
		return piece[:min(int64(len(piece)), r.left)], r.shard, err
	}
	stripe, culprit, err := r.buffers.reconstruct(r.shards[0].Scheme(), &r.from, min(r.left, storage.PieceBytes), r.shard, 1)
	if err != nil {
		return nil, culprit, err
	}
	return stripe[r.shard], 0, nil
}

// reconstruct reads n bytes from each of K readers, and computes the same bytes of `count` other shards, from the index
// `first` on. After an error, `culprit` is the shard that has failed.
func (b *buffers) reconstruct(s storage.Scheme, from *[storage.ShardCount]storage.PieceReader, n int64, first, count int) (stripe [][]byte, culprit int, err error) {
	stripe = make([][]byte, storage.ShardCount)
	wanted := make([]bool, storage.ShardCount)
	for i, r := range from {
		switch {
		case r != nil:
			stripe[i] = b.of(i, n)
			if err := readFull(r, stripe[i]); err != nil {
				return nil, i, err
			}
		case i >= first && i < first+count:
			stripe[i], wanted[i] = b.of(i, n)[:0], true
		}
	}
	if err := codes[s].ReconstructSome(stripe, wanted); err != nil {
		panic(err) // cannot happen: the stripe has K shards of equal size
	}
	return stripe, 0, nil
}

// verify hashes a piece of a computed shard, and compares the shard with its name after the last piece.
func (r *Reader) verify(piece []byte) error {
	if r.check == nil {
		return nil
	}
	_, _ = r.check.Write(piece) // never fails
	if int64(len(piece)) < r.left {
		return nil
	}
	_, _ = r.check.Write(make([]byte, r.check.CID().Size()-r.check.Size())) // the padding
	if r.check.Err() != nil {
		return storage.E("erasure.verify", storage.KindCorrupt, fmt.Errorf("shard %d was computed from others, and does not match its name", r.shard))
	}
	return nil
}

func (r *Reader) closeSpan() {
	for i, from := range r.from {
		if from != nil {
			_ = from.Close() // it was only read
			r.from[i] = nil
		}
	}
	r.buffers.release()
	r.left, r.advanced, r.check = 0, false, nil
}

// Close implements io.Closer. Later reads fail.
func (r *Reader) Close() error {
	r.closeSpan()
	r.SetPiece(nil) // its memory is released
	r.err = io.ErrClosedPipe
	return nil
}
