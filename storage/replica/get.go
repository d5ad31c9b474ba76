package replica

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"ringbin/storage"
	"ringbin/storage/blob"
	"ringbin/storage/timing"
)

// Timeouts after which a read moves on from one holder of a copy to the next.
const (
	// othersAfter is how long a read waits for a node's first answer before it tries another node that may
	// have a copy. A node that timed out is asked again if no other one has a good copy.
	othersAfter      = 250 * time.Millisecond
	firstByteTimeout = 2 * time.Second
	nextByteTimeout  = 5 * time.Second
)

// A read measures the speed of another node whenever it has waited for so long, or has got so many bytes.
const (
	rateSampleWait  = 400 * time.Millisecond
	rateSampleBytes = 8 << 20
)

// errSlowSource ends the read of a shard, so that it is computed from faster nodes.
var errSlowSource = errors.New("the node sends more slowly than others")

// OpenBlob returns length bytes of a blob from offset. A negative length means to the end. The bytes
// come from one holder at a time. If a holder fails, stalls or has a bad copy, the read continues
// at the same byte with the next holder.
//
// Each byte is checked against a CRC that covers the CID and the byte's position. The holder checks
// the CRC when it reads its disk, and this node checks the CRC again for bytes from another node.
// The reader never ends with io.EOF if bytes are missing or wrong (invariant I2). OpenBlob does not
// check the content's hash. The hash was checked when the copy was stored, and the scrub checks it
// again.
//
// The error is KindUnavailable (content_unavailable) if no holder could return the content. It is
// KindRange if the range is not within the content.
func (r *Replicator) OpenBlob(ctx context.Context, cid storage.CID, offset, length int64) (storage.PieceReader, error) {
	return r.openOn(ctx, nil, cid, offset, length)
}

// endOfRange returns the offset after a range of a blob, or KindRange.
func endOfRange(cid storage.CID, offset, length int64) (int64, error) {
	switch {
	case offset < 0 || offset > cid.Size() || length > cid.Size()-offset:
		return 0, storage.E("replica.Open", storage.KindRange, nil)
	case length < 0:
		return cid.Size(), nil
	}
	return offset + length, nil
}

// openOn is like OpenBlob, but asks the given nodes instead of the owners, unless there are none.
func (r *Replicator) openOn(ctx context.Context, nodes []storage.NodeID, cid storage.CID, offset, length int64) (storage.PieceReader, error) {
	g := &get{r: r, ctx: ctx, cid: cid, located: nodes}
	return g.open(offset, length)
}

func (g *get) open(offset, length int64) (storage.PieceReader, error) {
	end, err := endOfRange(g.cid, offset, length)
	if err != nil {
		return nil, err
	}
	g.offset, g.end = offset, end
	g.waits = timing.From(g.ctx)
	g.Pieces = storage.NewPieces(g.nextPiece)
	if offset == end {
		return g, nil
	}
	// Reading the first piece finds an unreadable copy while the caller can still respond with an error.
	if err = g.openNextSource(nil); err == nil {
		err = g.LoadIfEmpty()
	}
	if err != nil {
		g.closeSource(nil)
		return nil, err
	}
	return g, nil
}

// nodesToReadFrom returns the nodes to ask for a blob, in this order: this node, then the others.
func (r *Replicator) nodesToReadFrom(cid storage.CID) []storage.NodeID {
	return append([]storage.NodeID{r.o.Owner.id}, r.peersToReadFrom(cid)...)
}

// peersToReadFrom returns the other nodes to ask for a blob. Owners that seem alive come first, then the other
// owners. Nodes that timed out recently (within lateAgain) come last.
func (r *Replicator) peersToReadFrom(cid storage.CID) []storage.NodeID {
	cur, next := r.o.Placement.Rings()
	var ids []storage.NodeID
	seen := map[storage.NodeID]bool{r.o.Owner.id: true}
	for _, ring := range []*storage.Ring{cur, next} {
		if ring == nil {
			continue
		}
		for _, o := range ring.OwnersOf(cid) {
			if !seen[o.ID] {
				seen[o.ID] = true
				ids = append(ids, o.ID)
			}
		}
	}
	return r.late.sortLateLast(r.o.Placement.SortAliveFirst(ids))
}

// get is the reader that Replicator.OpenBlob returns. It reads a range of a blob from one node, and switches to
// another node if that one fails.
type get struct {
	*storage.Pieces

	r         *Replicator
	ctx       context.Context // io.Reader has no context parameter
	cid       storage.CID
	offset    int64 // of the next byte
	end       int64
	located   []storage.NodeID // the nodes to ask instead of the owners, if any
	holders   []storage.NodeID // other nodes that were not asked yet
	listed    []storage.NodeID // all owners that have been in holders
	skipped   []storage.NodeID // other nodes that were skipped after othersAfter
	askedAll  bool             // every holder was asked one time: now firstByteTimeout applies
	rechecked bool             // this node has looked at its own copy again
	wasAbsent bool             // this node had no copy when it was asked
	from      storage.NodeID   // "": no node was asked yet
	reader    storage.PieceReader
	waits     *timing.Waits
	errs      []error

	sample    rateSample
	isLeaving bool // the next piece must come from another node
	wasSlow   bool // `from` was known to be slow when it was opened, so no better node is left
	yields    bool // the caller has another source than the blob's holders
}

// rateSample is what a read has got from a node since it last measured its speed.
type rateSample struct {
	bytes  int64
	waited time.Duration
}

// measure adds a piece to the sample, and reports whether the read should leave its node for a faster one.
func (g *get) measure(bytes int, waited time.Duration) (shouldLeave bool) {
	if g.from == g.r.o.Owner.id { // a busy node's own disk seems slow, and asking the others would only add to the load
		return false
	}
	g.sample.bytes += int64(bytes)
	g.sample.waited += waited
	sample := g.sample
	if sample.waited < rateSampleWait && sample.bytes < rateSampleBytes {
		return false
	}

	g.sample = rateSample{}
	g.r.late.recordRate(g.from, sample.bytes, sample.waited)
	hasChoice := g.yields || len(g.holders)+len(g.skipped) > 0
	isNearlyDone := g.end-g.offset <= sample.bytes
	return hasChoice && !isNearlyDone && !g.wasSlow && g.r.late.isSlowSource(g.from)
}

// leaveSlowSource continues with another holder, and keeps this one as the last resort.
func (g *get) leaveSlowSource() error {
	g.isLeaving = false
	if len(g.holders)+len(g.skipped) == 0 {
		return errSlowSource
	}
	g.skipped = append(g.skipped, g.from)
	return g.openNextSource(nil)
}

// openNextSource moves the read on to the next node that has a copy, and opens that copy. `why` is the error
// of the previous node.
func (g *get) openNextSource(why error) error {
	g.closeSource(why)
	for g.chooseNextNode() {
		if g.ctx.Err() != nil {
			return fmt.Errorf("replica.Open: %w", context.Cause(g.ctx))
		}
		began := time.Now()
		reader, err := g.openOnNode(g.from)
		g.waits.RecordReplica(g.from, began)
		if err == nil {
			g.reader = reader
			g.sample, g.wasSlow = rateSample{}, g.from != g.r.o.Owner.id && g.r.late.isSlowSource(g.from)
			return nil
		}
		g.errs = append(g.errs, fmt.Errorf("%s: %w", g.from, storage.WithoutEOF(err)))
	}
	if !g.rechecked { // as a last resort, because hashing a large file takes long
		g.rechecked = true
		if g.hasCopyArrived() || g.r.o.Owner.store.Recheck(g.ctx, g.cid) {
			g.from, g.askedAll = "", false
			return g.openNextSource(nil)
		}
	}
	return unavailable(errors.Join(g.errs...))
}

// hasCopyArrived reports whether this node has got a copy during the read. It may then be the only owner.
func (g *get) hasCopyArrived() bool {
	if !g.wasAbsent {
		return false
	}
	own, held, err := g.r.o.Owner.store.Stat(g.cid)
	return err == nil && held && !own.Corrupt
}

// chooseNextNode selects the next node to ask for the blob: first this node, then the other owners. Last, it
// retries those that were skipped because they answered too slowly. It returns false if none is left.
func (g *get) chooseNextNode() bool {
	switch self := g.r.o.Owner.id; g.from {
	case "":
		g.from = self
		return true
	case self:
		g.holders = slices.DeleteFunc(slices.Clone(g.located), func(id storage.NodeID) bool { return id == self })
		g.listed = nil
	}
	if len(g.holders) == 0 && g.located == nil {
		g.listNewOwners()
	}
	if len(g.holders) == 0 {
		g.holders, g.skipped = g.skipped, nil
		g.askedAll = true
	}
	if len(g.holders) == 0 {
		return false
	}
	g.from, g.holders = g.holders[0], g.holders[1:]
	return true
}

// listNewOwners makes holders of the owners that the read does not know yet. A long read can outlast a rebalance, and
// the copies of all former owners.
func (g *get) listNewOwners() {
	isListed := func(id storage.NodeID) bool { return slices.Contains(g.listed, id) }
	g.holders = slices.DeleteFunc(g.r.peersToReadFrom(g.cid), isListed)
	g.listed = append(g.listed, g.holders...)
}

func (g *get) openOnNode(id storage.NodeID) (storage.PieceReader, error) {
	if id == g.r.o.Owner.id {
		return g.openLocal()
	}
	maySkip := !g.askedAll && len(g.holders) > 0
	within := firstByteTimeout
	if maySkip {
		within = othersAfter
	}
	reader, err := g.r.openPeer(g.ctx, id, g.cid, g.offset, g.end-g.offset, within)
	if errors.Is(err, errStalled) {
		g.r.late.add(id, false)
		if maySkip {
			g.skipped = append(g.skipped, id)
		}
	}
	if err != nil {
		return nil, err
	}
	return reader, nil
}

// openLocal opens this node's own copy.
func (g *get) openLocal() (storage.PieceReader, error) {
	s, ctx := newStallReader(g.ctx)
	s.timer = time.AfterFunc(nextByteTimeout, func() { s.cancel(errStalled) })
	r, err := g.r.o.Owner.store.Open(ctx, g.cid, g.offset, g.end-g.offset)
	s.timer.Stop()
	if err != nil {
		s.cancel(nil)
		g.wasAbsent = storage.KindOf(err) == storage.KindNotFound
		if g.ctx.Err() == nil {
			g.r.RequestRepair(g.cid)
		}
		return nil, err
	}
	if r.InMemory() {
		s.cancel(nil)
		return r, nil
	}
	s.r = r
	return &ownReader{s, r}, nil
}

// ownReader reads this node's own copy, with a timeout.
type ownReader struct {
	*stallReader
	own *blob.Reader
}

// Next implements storage.PieceReader.
func (o *ownReader) Next() ([]byte, error) {
	o.timer.Reset(nextByteTimeout)
	defer o.timer.Stop()
	return o.own.Next()
}

// peerReader checks the framed stream that another node sends.
type peerReader struct {
	*storage.Unframer
	framed io.Closer
}

// openPeer opens a copy on another node. The error wraps errStalled if the node does not answer
// within the given time.
func (r *Replicator) openPeer(ctx context.Context, id storage.NodeID, cid storage.CID, offset, length int64, within time.Duration) (*peerReader, error) {
	return openFramed(ctx, cid, offset, length, within, func(ctx context.Context) (io.ReadCloser, error) {
		return r.o.Peers.OpenBlob(ctx, id, cid, offset, length)
	})
}

// openFramed is openPeer for any request that returns the range as a framed stream.
func openFramed(
	ctx context.Context, cid storage.CID, offset, length int64, within time.Duration, request func(context.Context) (io.ReadCloser, error),
) (*peerReader, error) {
	s, ctx := newStallReader(ctx)
	s.timer = time.AfterFunc(within, func() { s.cancel(errStalled) })
	var err error
	s.r, err = request(ctx)
	s.timer.Stop()
	if err != nil {
		if errors.Is(context.Cause(ctx), errStalled) {
			err = fmt.Errorf("%w: %w", errStalled, err)
		}
		s.cancel(nil)
		return nil, err
	}
	return &peerReader{Unframer: storage.NewUnframer(cid, offset, length, s), framed: s}, nil
}

// Close implements io.Closer.
func (p *peerReader) Close() error {
	p.Unframer.Close()
	return p.framed.Close()
}

// closeSource closes the reader of the node that is currently being read from. `why` is that node's error, or nil.
func (g *get) closeSource(why error) {
	if g.reader == nil {
		return
	}
	if why != nil {
		g.errs = append(g.errs, fmt.Errorf("%s: %w", g.from, why))
		g.r.o.Logger.Warn("switched to another replica during a read", "node", string(g.from), "blob", g.cid, "offset", g.offset, "err", why)
	}
	_ = g.reader.Close() // the reader is not used any more
	g.reader = nil
}

// nextPiece returns the next bytes of the blob. If the node being read from fails, nextPiece continues with the
// next node that has a copy.
func (g *get) nextPiece() ([]byte, error) {
	if g.offset == g.end {
		return nil, io.EOF
	}
	if g.isLeaving && g.reader != nil {
		if err := g.leaveSlowSource(); err != nil {
			return nil, err
		}
	}

	for {
		if g.reader == nil {
			return nil, io.ErrClosedPipe
		}
		began := time.Now()
		piece, err := g.reader.Next()
		g.waits.RecordReplica(g.from, began)
		if err == nil {
			piece = piece[:min(int64(len(piece)), g.end-g.offset)]
			g.offset += int64(len(piece))
			g.isLeaving = g.measure(len(piece), time.Since(began))
			return piece, nil
		}
		if errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF // the holder had fewer bytes than it should have
		}
		if g.ctx.Err() != nil {
			return nil, fmt.Errorf("replica.Read: %w", context.Cause(g.ctx))
		}
		if err := g.openNextSource(err); err != nil {
			return nil, err
		}
	}
}

// Close implements io.Closer.
func (g *get) Close() error {
	g.closeSource(nil)
	g.Pieces = storage.NewPieces(g.nextPiece) // drops the rest of the last piece, whose memory is released
	return nil
}

var errStalled = errors.New("timed out waiting for data")

// stallReader cancels a read if no byte arrives within nextByteTimeout.
type stallReader struct {
	r      io.ReadCloser
	timer  *time.Timer
	cancel context.CancelCauseFunc
	once   sync.Once
}

func newStallReader(parent context.Context) (*stallReader, context.Context) {
	ctx, cancel := context.WithCancelCause(parent)
	return &stallReader{cancel: cancel}, ctx
}

// Read implements io.Reader. The timer runs only during a read from the holder, so a slow caller
// does not trigger it.
func (s *stallReader) Read(p []byte) (int, error) {
	s.timer.Reset(nextByteTimeout)
	n, err := s.r.Read(p)
	s.timer.Stop()
	return n, err
}

// Close implements io.Closer.
func (s *stallReader) Close() error {
	s.once.Do(func() {
		s.timer.Stop()
		s.cancel(nil)
	})
	return s.r.Close()
}
