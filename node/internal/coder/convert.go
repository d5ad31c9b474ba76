// Package coder changes the form of content: from replicas to shards, from shards to replicas, and from one scheme to
// another. It only adds blobs and proposes the new form. Garbage collection erases the old form later, by its own rule.
package coder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"ringbin/storage"
	"ringbin/storage/erasure"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Blobs stores and reads blobs anywhere in the cluster. A replica.Replicator implements it.
type Blobs interface {
	Open(ctx context.Context, cid storage.CID, offset, length int64) (storage.PieceReader, error)
	Shards(ctx context.Context) erasure.Source
	Put(ctx context.Context, cid storage.CID, body io.Reader) ([]storage.Receipt, error)
	PutHashed(ctx context.Context, d storage.Digest, body io.Reader) ([]storage.Receipt, error)
	RateLimited(ctx context.Context, body storage.PieceReader, count *atomic.Int64) storage.PieceReader
	RequestRepair(cid storage.CID)
}

// Receipts renews the receipts of stored blobs. A content.Service implements it.
type Receipts interface {
	CollectReceipts(ctx context.Context, cid storage.CID) []storage.Receipt
	ProtectFromCollection(ctx context.Context, cid storage.CID) (stop func())
}

// Converter changes the form of one content at a time.
type Converter struct {
	Blobs    Blobs
	Receipts Receipts
	// Propose commits a command, and returns its refusal.
	Propose func(ctx context.Context, c meta.Command) error

	read atomic.Int64
	// alter, if not nil, changes each stripe that the encoder returns. Tests plant wrong parity there.
	alter func(stripe [][]byte)
}

// BytesRead returns how many bytes the Converter has read, which is what the rate limit counts.
func (c *Converter) BytesRead() int64 { return c.read.Load() }

// Convert stores content with a scheme, and makes that its form. It reads the content in whichever form it has. After
// an error, the content has its old form or the new one.
func (c *Converter) Convert(ctx context.Context, cid storage.CID, to storage.Scheme) error {
	if to.IsCoded() {
		return c.encode(ctx, cid, to)
	}

	body, err := c.open(ctx, cid, 0, cid.Size())
	if err != nil {
		return err
	}
	defer func() { _ = body.Close() }() // it was only read

	receipts, err := c.Blobs.Put(ctx, cid, body)
	if err != nil {
		return err
	}
	return c.commit(ctx, meta.SetForm{CID: cid, Receipts: receipts}, cid)
}

func (c *Converter) open(ctx context.Context, cid storage.CID, offset, length int64) (storage.PieceReader, error) {
	body, err := c.Blobs.Open(ctx, cid, offset, length)
	if err != nil {
		return nil, err
	}
	return c.Blobs.RateLimited(ctx, body, &c.read), nil
}

// encode computes the shards twice, because a shard's name has its hash, and must be known before it is sent.
func (c *Converter) encode(ctx context.Context, cid storage.CID, scheme storage.Scheme) error {
	digests, err := c.hashShards(ctx, cid, scheme)
	if err != nil {
		return err
	}

	set := meta.SetForm{CID: cid, Scheme: scheme}
	set.Receipts, err = c.storeShards(ctx, cid, digests)
	if err != nil {
		return err
	}

	var shards []storage.CID
	for _, d := range digests {
		shards = append(shards, d.CID)
		set.Hashes = append(set.Hashes, d.CID.ShardHash()...)
		stopProtecting := c.Receipts.ProtectFromCollection(ctx, d.CID)
		defer stopProtecting()
	}

	if err := c.readBack(ctx, cid, shards); err != nil {
		return err
	}
	return c.commit(ctx, set, shards...)
}

// writeShards computes the shards of content, and writes each of them to its writer.
func (c *Converter) writeShards(ctx context.Context, cid storage.CID, scheme storage.Scheme, out func(shard int) io.Writer) error {
	e, err := erasure.NewEncoder(scheme, cid.Size(), func(offset, length int64) (storage.PieceReader, error) {
		return c.open(ctx, cid, offset, length)
	})
	if err != nil {
		return err
	}
	defer func() { _ = e.Close() }() // the content was only read

	for {
		stripe, err := e.NextStripe()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}

		if c.alter != nil {
			c.alter(stripe)
		}
		for i, piece := range stripe {
			if _, err := out(i).Write(piece); err != nil {
				return err
			}
		}
	}
}

// hashShards returns the digests of the shards, with their names as CIDs.
func (c *Converter) hashShards(ctx context.Context, cid storage.CID, scheme storage.Scheme) ([]storage.Digest, error) {
	var digesters [storage.ShardCount]*storage.Digester
	for i := range digesters {
		digesters[i] = storage.NewShardDigester(cid, scheme, i)
	}

	if err := c.writeShards(ctx, cid, scheme, func(i int) io.Writer { return digesters[i] }); err != nil {
		return nil, err
	}

	digests := make([]storage.Digest, len(digesters))
	for i := range digests {
		digests[i], _ = digesters[i].Digest() // never fails for a shard
	}
	return digests, nil
}

// storeShards sends all shards to their owners concurrently. A shard that differs from its digest is not stored.
func (c *Converter) storeShards(ctx context.Context, cid storage.CID, digests []storage.Digest) ([]storage.Receipt, error) {
	var g errgroup.Group
	pipes := make([]*io.PipeWriter, len(digests))
	receipts := make([][]storage.Receipt, len(digests))
	for i, d := range digests {
		var body *io.PipeReader
		body, pipes[i] = io.Pipe()
		g.Go(func() (err error) {
			receipts[i], err = c.Blobs.PutHashed(ctx, d, body)
			_ = body.CloseWithError(err) // fails the writer, which then fails the other shards
			return err
		})
	}

	err := c.writeShards(ctx, cid, digests[0].CID.Scheme(), func(i int) io.Writer { return pipes[i] })
	for _, pipe := range pipes {
		_ = pipe.CloseWithError(err) // never fails
	}

	storeErr := g.Wait()
	return slices.Concat(receipts...), cmp.Or(err, storeErr)
}

// readBack proves that the stored shards reproduce the CID (invariant I21): the data shards directly, and the parity
// shards by reproducing data shards. No later check could find wrong parity, because it matches its own hash.
func (c *Converter) readBack(ctx context.Context, cid storage.CID, shards []storage.CID) error {
	data := shards[:shards[0].Scheme().Data()]
	body := erasure.NewReader(onlyShards{c, ctx, data}, shards, 0, cid.Size())
	check := storage.NewHashCheck(cid)
	_, err := body.WriteTo(check)
	err = errors.Join(err, body.Close())
	if err == nil && check.Err() != nil {
		c.Blobs.RequestRepair(cid) // hashes this node's replica, which may be the cause
		return storage.E("coder.readBack", storage.KindCorrupt, errors.New("the new data shards do not reproduce the content"))
	}

	if err == nil {
		err = erasure.VerifyParity(onlyShards{c, ctx, shards}, shards)
	}
	if errors.Is(err, erasure.ErrWrongParity) {
		return storage.E("coder.readBack", storage.KindCorrupt, err)
	}
	if err != nil {
		return fmt.Errorf("reading the new shards back: %w", err)
	}
	return nil
}

// onlyShards is a source that has only some of the stored shards.
type onlyShards struct {
	c       *Converter
	ctx     context.Context // erasure.Source has no context parameter
	allowed []storage.CID
}

var errLeftOut = errors.New("not used")

func (s onlyShards) OpenShard(shard storage.CID, offset, length int64) (storage.PieceReader, error) {
	if !slices.Contains(s.allowed, shard) {
		return nil, errLeftOut
	}

	body, err := s.c.Blobs.Shards(s.ctx).OpenShard(shard, offset, length)
	if err != nil {
		return nil, err
	}
	return s.c.Blobs.RateLimited(s.ctx, body, &s.c.read), nil
}

func (onlyShards) IsSlow(storage.CID) bool { return false }

// commit proposes a new form. If its receipts have expired in the meantime, it renews them once.
func (c *Converter) commit(ctx context.Context, set meta.SetForm, blobs ...storage.CID) error {
	err := c.Propose(ctx, set)
	if storage.CodeOf(err) != errcode.NotEnoughReplicas {
		return err
	}

	set.Receipts = nil
	for _, name := range blobs {
		set.Receipts = append(set.Receipts, c.Receipts.CollectReceipts(ctx, name)...)
	}
	return c.Propose(ctx, set)
}
