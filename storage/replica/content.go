package replica

import (
	"context"
	"errors"
	"io"
	"slices"

	"ringbin/storage"
	"ringbin/storage/erasure"
)

// Open returns length bytes of content from offset, in whichever form the content has. A negative length means to the
// end. If that form fails, or is replaced during the read, the read continues at the same byte with another one, and in the
// end with salvage. The checks and errors are those of [Replicator.OpenBlob].
func (r *Replicator) Open(ctx context.Context, cid storage.CID, offset, length int64) (storage.PieceReader, error) {
	end, err := endOfRange(cid, offset, length)
	if err != nil {
		return nil, err
	}
	if r.isListedLost(cid) {
		if err := r.probeLaterShards(ctx, cid, offset, end); err != nil {
			return nil, err
		}
	}
	c := &contentReader{r: r, ctx: ctx, cid: cid, offset: offset, end: end}
	c.Pieces = storage.NewPieces(c.nextPiece)
	if offset < end {
		if err := c.LoadIfEmpty(); err != nil { // while the caller can still respond with an error
			return nil, err
		}
	}
	return c, nil
}

// ReadUnchecked returns a small range of content as this node's own replica or data shard has it, or else nil. The
// caller must authenticate the bytes (invariant I2), and use Open if that fails, which finds and repairs the damage.
func (r *Replicator) ReadUnchecked(ctx context.Context, cid storage.CID, offset, length int64) []byte {
	if form, err := r.formOf(cid); err == nil && form.Scheme.IsCoded() {
		size := form.Shards[0].Size()
		cid, offset = form.Shards[offset/size], offset%size
	}
	ctx, cancel := context.WithTimeout(ctx, othersAfter)
	defer cancel()
	return r.o.Owner.store.ReadUnchecked(ctx, cid, offset, length)
}

// probeLaterShards reads one byte from each shard that begins within a range. The first bytes of lost content are readable
// if their shard has survived, and a response that began with them would break off. Being listed as lost is not enough to
// refuse the read, because shards come back, and the range may need only those that are left.
func (r *Replicator) probeLaterShards(ctx context.Context, cid storage.CID, offset, end int64) error {
	form, err := r.formOf(cid)
	if err != nil || form.Shards == nil {
		return err
	}
	size := form.Shards[0].Size()
	for at := (offset/size + 1) * size; at < end; at += size {
		probe, err := r.Open(ctx, cid, at, 1)
		if err != nil {
			return err
		}
		_ = probe.Close() // it was only read
	}
	return nil
}

// mayBeCoded reports whether a blob is a shard, or content that could have shards.
func (r *Replicator) mayBeCoded(cid storage.CID) bool {
	return r.o.Form != nil && cid.ContentSize() >= storage.CodedMin
}

// formOf returns the form of a blob's content. It reads the metadata only if that content could have shards.
func (r *Replicator) formOf(name storage.CID) (storage.Form, error) {
	if !r.mayBeCoded(name) {
		return storage.Form{Content: name}, nil
	}
	return r.o.Form(name)
}

// salvageTries is how often a read opens salvaged content at one offset. The first try may rest on an outdated proof.
const salvageTries = 2

// contentReader reads content from one source after the other.
type contentReader struct {
	*storage.Pieces

	r           *Replicator
	ctx         context.Context // io.Reader has no context parameter
	cid         storage.CID
	offset, end int64

	from     storage.PieceReader // nil: no form is open
	scheme   storage.Scheme      // of that form
	failed   []storage.Scheme    // the forms that are known to fail at this offset
	salvaged int                 // how often salvage was opened at this offset
	errs     []error
}

func (c *contentReader) nextPiece() ([]byte, error) {
	for c.offset < c.end {
		if c.from == nil {
			if err := c.openNextForm(); err != nil {
				return nil, err
			}
		}
		piece, err := c.from.Next()
		if err == nil {
			c.offset, c.failed, c.salvaged, c.errs = c.offset+int64(len(piece)), nil, 0, nil
			return piece, nil
		}
		c.closeForm()
		if storage.KindOf(err) == storage.KindCorrupt { // bytes that were returned earlier may be wrong
			c.r.o.Logger.Error("shards that pass their checksums do not reproduce the content", "blob", c.cid, "err", err)
			c.Pieces = storage.NewPieces(func() ([]byte, error) { return nil, err })
			return nil, err
		}
		c.recordFailure(err)
	}
	return nil, io.EOF
}

// recordFailure records that the form in c.scheme has failed.
func (c *contentReader) recordFailure(err error) {
	c.failed, c.errs = append(c.failed, c.scheme), append(c.errs, err)
}

// openNextForm opens the content's current form. If that has failed, it opens what is left of another one.
func (c *contentReader) openNextForm() error {
	for c.ctx.Err() == nil {
		form, err := c.r.formOf(c.cid)
		if err != nil {
			return err
		}
		schemes := []storage.Scheme{form.Scheme, storage.Replicated}
		if form.Shards != nil {
			schemes = append(schemes, form.Shards[0].Scheme())
		}
		i := slices.IndexFunc(schemes, func(s storage.Scheme) bool { return !slices.Contains(c.failed, s) })
		if i < 0 {
			return c.openSalvage()
		}
		if c.scheme = schemes[i]; c.scheme.IsCoded() {
			c.from = erasure.NewReader(c.r.Shards(c.ctx), form.Shards, c.offset, c.end-c.offset)
			return nil
		}
		if c.from, err = c.r.OpenBlob(c.ctx, c.cid, c.offset, c.end-c.offset); err == nil {
			return nil
		}
		c.recordFailure(err)
	}
	return context.Cause(c.ctx)
}

// openSalvage is the last resort, after all recorded forms have failed.
func (c *contentReader) openSalvage() (err error) {
	if c.salvaged++; c.salvaged <= salvageTries {
		if c.from, err = c.r.openSalvaged(c.ctx, c.cid, c.offset, c.end-c.offset); err == nil || c.ctx.Err() != nil {
			return err
		}
	}
	return unavailable(errors.Join(append(c.errs, err)...))
}

func (c *contentReader) closeForm() {
	if c.from != nil {
		_ = c.from.Close() // it was only read
		c.from = nil
	}
}

// Close implements io.Closer.
func (c *contentReader) Close() error {
	c.closeForm()
	c.Pieces = storage.NewPieces(func() ([]byte, error) { return nil, io.ErrClosedPipe })
	return nil
}

// Shards returns a source that reads shards from this node and from their owners, until ctx ends.
func (r *Replicator) Shards(ctx context.Context) erasure.Source { return ownedShards{r, ctx} }

type ownedShards struct {
	r   *Replicator
	ctx context.Context // erasure.Source has no context parameter
}

func (s ownedShards) OpenShard(shard storage.CID, offset, length int64) (storage.PieceReader, error) {
	g := &get{r: s.r, ctx: s.ctx, cid: shard, yields: true}
	return g.open(offset, length)
}

// IsSlow reports whether all owners of a shard seem dead, have timed out recently, or send more slowly than others.
func (s ownedShards) IsSlow(shard storage.CID) bool {
	responds := func(id storage.NodeID) bool {
		return s.r.o.Placement.Alive(id) && !s.r.late.isLate(id) && !s.r.late.isSlowSource(id)
	}
	return !s.r.owns(shard) && !slices.ContainsFunc(s.r.peersToReadFrom(shard), responds)
}
