package replica

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/progress"
	"ringbin/storage/timing"
)

// Limits and times of a put. W is the write quorum: the number of copies that a put waits for.
const (
	piecesQueued  = 4                      // pieces that an owner may lag behind: 1 MiB
	lagMax        = 2 * time.Second        // an owner that accepts no piece for so long is dropped, if W others remain
	beginTimeout  = 500 * time.Millisecond // replaces lagMax until the owner has accepted its first piece
	lagAgainMax   = 100 * time.Millisecond // replaces lagMax for an owner that was late for an upload before
	decideTimeout = 10 * time.Second       // an owner that the quorum needs may make no progress for so long
	lateTimeout   = 30 * time.Second       // the same for the remaining copies after success
	stragglersMax = 256                    // successful puts whose last copies are still being sent
)

// errDropped aborts the transfer of a blob to one node when the upload stops waiting for that node.
var errDropped = errors.New("dropped: this owner is too slow")

// Put reads a body once and streams it to all owners of its partition at the same time. While the
// ring changes, these are the owners in both rings. Only this node hashes the body. The owners
// check the checksum of each piece, and rely on this node for the hash.
//
// Put returns as soon as W owners (the write quorum) of each ring have fsynced the blob. The result
// has their receipts, which confirm the copies. Copies beyond W may still be in transfer. If one of
// them fails, repair restores it.
//
// The errors are:
//
//   - KindUnavailable (not_enough_replicas): fewer than W owners stored the blob.
//   - KindFull (insufficient_storage): the same, and every owner that failed has
//     no room.
//   - KindInvalid (hash_mismatch): the body does not match cid.
//   - An error of body itself is returned unchanged.
//
// After an error, only owners that had finished before keep the blob. A small body is read
// completely before any owner receives it. If the caller cancels while a bundle is being sent,
// owners may keep the blob, but no reference names it.
func (r *Replicator) Put(ctx context.Context, cid storage.CID, body io.Reader) ([]storage.Receipt, error) {
	return r.put(ctx, storage.NewHashCheck(cid), body, (*storage.Ring).WriteQuorum)
}

// PutHashed is like Put for a body that this node has hashed already, and does not hash it again. It
// returns KindCorrupt if the bytes have changed since then.
func (r *Replicator) PutHashed(ctx context.Context, d storage.Digest, body io.Reader) ([]storage.Receipt, error) {
	return r.put(ctx, storage.NewCRCCheck(d), body, (*storage.Ring).WriteQuorum)
}

// quorumRule returns how many of a blob's owners in a ring must store it.
type quorumRule func(*storage.Ring, storage.CID) int

func (r *Replicator) put(ctx context.Context, check *storage.Check, body io.Reader, quorum quorumRule) ([]storage.Receipt, error) {
	cid := check.CID()
	rings, err := r.rings()
	if err != nil {
		return nil, err
	}
	p := newPut(cid, rings)
	p.late, p.check, p.quorum = &r.late, check, quorum
	if cid.Size() <= storage.BundledMax {
		return r.putBundled(ctx, p, body)
	}
	p.setUpStreaming()
	sendCtx, stop := r.detachedContext(ctx)
	for _, s := range p.sends {
		observed := progress.WithIdleObserver(progress.WithObserver(sendCtx, s.progress.Load().Record), s.pace.addIdle)
		r.wg.Go(func() { s.finish(r.sendToOwner(observed, s, cid)) })
	}
	return r.awaitPutResult(ctx, sendCtx, stop, p, p.streamBody(ctx, body))
}

// detachedContext returns a context for sending copies. It does not end with the request, because the last
// copies may still be in transfer when Put returns. It ends when the Replicator is closed.
func (r *Replicator) detachedContext(ctx context.Context) (context.Context, context.CancelCauseFunc) {
	sendCtx, stop := context.WithCancelCause(context.WithoutCancel(ctx))
	unbind := context.AfterFunc(r.ctx, func() { stop(context.Cause(r.ctx)) })
	return sendCtx, func(cause error) {
		unbind()
		stop(cause)
	}
}

// awaitPutResult returns the result of the put. In the background it waits for the remaining copies, or
// stops them after an error.
func (r *Replicator) awaitPutResult(
	ctx, sendCtx context.Context, stop context.CancelCauseFunc, p *put, feedErr error,
) ([]storage.Receipt, error) {
	began := time.Now()
	receipts, err := p.awaitQuorum(ctx, feedErr)
	timing.From(ctx).RecordReplica(p.awaitedOwner(), began)
	if err != nil {
		stop(err)
		p.abort(err)
	}
	r.wg.Go(func() {
		p.awaitStragglers(sendCtx, r.stragglers, stop)
		stop(nil)
	})
	return receipts, err
}

func (r *Replicator) rings() ([]*storage.Ring, error) {
	cur, next := r.o.Placement.Rings()
	if cur == nil {
		return nil, &storage.Error{Op: "replica.Put", Kind: storage.KindUnavailable, Code: errcode.NoLeader, Text: "the cluster has no ring yet"}
	}
	if next == nil {
		return []*storage.Ring{cur}, nil
	}
	return []*storage.Ring{cur, next}, nil
}

func (r *Replicator) sendToOwner(ctx context.Context, s *send, cid storage.CID) (storage.Receipt, error) {
	if s.to == r.o.Owner.id {
		return r.o.Owner.receiveVerified(ctx, cid, s.plainReader())
	}
	return r.o.Peers.PutBlob(ctx, s.to, cid, s.framedReader())
}

// put is one upload, whose body is sent to several owners.
type put struct {
	cid    storage.CID
	rings  []*storage.Ring
	sends  []*send
	done   chan *send // receives each send when it has a result
	got    map[storage.NodeID]storage.Receipt
	failed map[storage.NodeID]error
	latest storage.NodeID // the owner whose result arrived last

	quorum quorumRule
	late   *lateOwners
	check  *storage.Check
	framer *storage.Framer // nil unless the body is streamed

	paceSince time.Time
}

func newPut(cid storage.CID, rings []*storage.Ring) *put {
	p := &put{cid: cid, rings: rings, got: map[storage.NodeID]storage.Receipt{}, failed: map[storage.NodeID]error{}}
	for _, ring := range rings {
		for _, o := range ring.OwnersOf(cid) {
			if !slices.ContainsFunc(p.sends, func(s *send) bool { return s.to == o.ID }) {
				p.sends = append(p.sends, &send{to: o.ID, dropped: make(chan struct{})})
			}
		}
	}
	p.done = make(chan *send, len(p.sends))
	for _, s := range p.sends {
		s.done = p.done
	}
	return p
}

// setUpStreaming sets up the per-owner queues with which the method feed sends a large body in
// pieces. Small bodies are sent in bundles instead.
func (p *put) setUpStreaming() {
	p.framer, p.paceSince = storage.NewFramer(p.cid, 0), time.Now()
	for _, s := range p.sends {
		s.pieces = make(chan *storage.Piece, piecesQueued)
		s.progress.Store(new(progress.Clock))
	}
}

// streamBody reads the body and passes each piece to every owner, except those dropped as slow or failed. It
// returns nil if the body has ended and matches the CID.
func (p *put) streamBody(ctx context.Context, body io.Reader) error {
	for {
		if err := ctx.Err(); err != nil {
			return context.Cause(ctx)
		}
		if !p.isQuorumPossible() {
			return errTooFew
		}
		last, err := p.streamPiece(ctx, body)
		if err != nil {
			return err
		}
		if last {
			return p.verifyAndFinish()
		}
	}
}

// streamPiece reads one piece of the body and passes it to the owners. It computes the piece's checksum
// first and adds the piece to the content hash afterwards. So a bit flip in memory is always caught:
// an early one makes the hash wrong, and a later one makes the checksum wrong.
func (p *put) streamPiece(ctx context.Context, body io.Reader) (last bool, err error) {
	left := p.cid.Size() - p.check.Size()
	piece := storage.NewPiece(min(storage.PieceBytes, left+1)) // one byte more, to notice a body that is too long
	defer piece.Release()
	n, err := storage.ReadUntilFull(body, piece.Buffer())
	if n > 0 {
		p.framer.Frame(piece, n)
		_, _ = p.check.Write(piece.Bytes()) // never fails
		if p.check.Size() > p.cid.Size() {
			return false, storage.LengthMismatchError(p.cid.Size(), p.check.Size())
		}
		p.broadcastPiece(ctx, piece)
	}
	if errors.Is(err, io.EOF) {
		return true, nil
	}
	return false, err
}

var errTooFew = errors.New("too few owners are left")

// verifyAndFinish compares the body's hash with the CID. If they match, it sends the end of the stream to all
// owners. Otherwise the caller must call abort.
func (p *put) verifyAndFinish() error {
	if err := p.check.Err(); err != nil {
		return err
	}
	for _, s := range p.sends {
		s.trailer = p.framer.Trailer() // confirms to the owners that the hash matched
		close(s.pieces)
	}
	return nil
}

// broadcastPiece queues a piece of the body for every owner, except those dropped as slow or failed.
func (p *put) broadcastPiece(ctx context.Context, piece *storage.Piece) {
	began := time.Now()
	p.agePace()
	for _, s := range p.sends {
		if s.isDropped() {
			continue
		}
		piece.Retain()
		if !p.enqueuePiece(ctx, s, piece, began) {
			piece.Release()
		}
	}
	p.collectResults()
}

// enqueuePiece adds a piece of the body to one node's send queue, and reports whether it did. While the queue is full, it
// decides whether to drop the node. Repair later restores that node's copy.
func (p *put) enqueuePiece(ctx context.Context, s *send, piece *storage.Piece, began time.Time) bool {
	select {
	case s.pieces <- piece:
		return true
	default:
	}

	waited := time.Now()
	defer func() { s.pace.addHeldUp(time.Since(waited)) }()
	defer timing.From(ctx).RecordReplica(s.to, waited)
	check := time.NewTicker(paceCheckEvery)
	defer check.Stop()
	for p.dropIfTooSlow(s, 0, began); !s.isDropped(); {
		select {
		case s.pieces <- piece:
			return true
		case other := <-p.done:
			p.recordResult(other)
		case <-check.C:
			p.dropIfTooSlow(s, time.Since(waited), began)
		case <-ctx.Done():
			return false
		}
	}
	return false
}

// dropIfTooSlow aborts the transfer to a node that hangs or is outpaced, provided that a write quorum remains. After
// decideTimeout without progress it aborts the transfer in any case, so that the upload can't hang.
func (p *put) dropIfTooSlow(s *send, waiting time.Duration, began time.Time) {
	patience := lagMax
	switch {
	case p.late.isSlowForUploads(s.to):
		patience = lagAgainMax
	case !s.begun.Load():
		patience = beginTimeout
	}

	hangs := waiting >= patience && p.isQuorumPossibleWithout(s.to) || s.idleTime(began) >= decideTimeout
	if !hangs && !p.isOutpaced(s, waiting) {
		return
	}

	s.abort(errDropped)
	p.failed[s.to] = errDropped
	if hangs {
		p.late.add(s.to, true)
	}
	if s.begun.Load() { // otherwise it is probably down
		p.late.addDrop(s.to)
	}
}

// collectResults records all results that have arrived. It does not wait.
func (p *put) collectResults() {
	for {
		select {
		case s := <-p.done:
			p.recordResult(s)
		default:
			return
		}
	}
}

func (p *put) recordResult(s *send) {
	p.latest = s.to
	if s.err != nil {
		p.failed[s.to] = s.err
		s.abort(s.err)
		return
	}
	p.got[s.to] = s.receipt
	delete(p.failed, s.to)
	if p.framer != nil {
		p.late.recordReply(s.to)
	}
}

// isQuorumPossible reports whether a write quorum of each ring can still succeed.
func (p *put) isQuorumPossible() bool { return p.isQuorumPossibleWithout("") }

func (p *put) isQuorumPossibleWithout(id storage.NodeID) bool {
	return p.formsQuorum(func(owner storage.NodeID) bool {
		_, failed := p.failed[owner]
		return !failed && owner != id
	})
}

// hasQuorum reports whether a write quorum of nodes has confirmed storing the blob. During a ring change, both
// the current and the next ring need a quorum (invariant I12).
func (p *put) hasQuorum() bool {
	return p.formsQuorum(func(owner storage.NodeID) bool {
		_, ok := p.got[owner]
		return ok
	})
}

// formsQuorum reports whether the blob's owners for which `counts` returns true form a write quorum in each ring.
func (p *put) formsQuorum(counts func(storage.NodeID) bool) bool {
	for _, ring := range p.rings {
		n := ring.CountOwners(p.cid, func(o storage.RingNode) bool { return counts(o.ID) })
		if n < p.quorum(ring, p.cid) {
			return false
		}
	}
	return true
}

// awaitQuorum waits until a write quorum of nodes has confirmed storing the blob (in both rings during a ring change),
// and returns all confirmations so far. It fails as soon as a quorum is impossible, or if no owner
// makes progress for decideTimeout.
func (p *put) awaitQuorum(ctx context.Context, feedErr error) ([]storage.Receipt, error) {
	if feedErr != nil && !errors.Is(feedErr, errTooFew) {
		return nil, feedErr
	}
	began, timer := time.Now(), time.NewTimer(decideTimeout)
	defer timer.Stop()
	for {
		p.collectResults()
		if feedErr == nil && p.hasQuorum() {
			return slices.Collect(maps.Values(p.got)), nil
		}
		if feedErr != nil || !p.isQuorumPossible() {
			return nil, p.noQuorumError()
		}
		select {
		case s := <-p.done:
			p.recordResult(s)
		case <-timer.C:
			idle := p.idleTime(began)
			if idle >= decideTimeout {
				return nil, p.noQuorumError()
			}
			timer.Reset(decideTimeout - idle)
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// awaitedOwner returns the owner that has kept awaitQuorum waiting: the one whose result decided the put, or else one
// without a result.
func (p *put) awaitedOwner() storage.NodeID {
	if p.hasQuorum() || !p.isQuorumPossible() {
		return p.latest
	}
	for _, s := range p.sends {
		if _, confirmed := p.got[s.to]; !confirmed && p.failed[s.to] == nil {
			return s.to
		}
	}
	return p.latest
}

// idleTime returns for how long, since start, no owner without a result has made progress.
func (p *put) idleTime(start time.Time) time.Duration {
	idle := time.Since(start)
	for _, s := range p.sends {
		if _, confirmed := p.got[s.to]; !confirmed && p.failed[s.to] == nil {
			idle = min(idle, s.idleTime(start))
		}
	}
	return idle
}

// noQuorumError returns the error for a put that too few owners have confirmed. It is KindFull if every
// owner that failed has no room, otherwise KindUnavailable.
func (p *put) noQuorumError() error {
	full := 0
	var reasons []error
	for id, err := range p.failed {
		if storage.KindOf(err) == storage.KindFull {
			full++
		}
		reasons = append(reasons, fmt.Errorf("%s: %w", id, err))
	}
	details := map[string]any{"wanted": int64(p.quorum(p.rings[len(p.rings)-1], p.cid)), "got": int64(len(p.got))}
	if full > 0 && full == len(p.failed) {
		return &storage.Error{Op: "replica.Put", Kind: storage.KindFull, Code: errcode.InsufficientStorage, Details: details, Err: errors.Join(reasons...)}
	}
	return &storage.Error{Op: "replica.Put", Kind: storage.KindUnavailable, Code: errcode.NotEnoughReplicas, Details: details, Err: errors.Join(reasons...)}
}

// abort ends the body with an error for every owner, so that no owner considers it complete.
func (p *put) abort(err error) {
	for _, s := range p.sends {
		s.abort(err)
	}
}

// awaitStragglers waits for the transfers that are still running after the upload has returned. It cancels them after
// lateTimeout without progress, because a hung node would never finish. It cancels them at once if the semaphore `slots` is
// full, which bounds the number of waiting uploads.
func (p *put) awaitStragglers(ctx context.Context, slots chan struct{}, stop context.CancelCauseFunc) {
	settled := func() bool { return len(p.got)+len(p.failed) == len(p.sends) }
	if p.collectResults(); settled() {
		return
	}
	select {
	case slots <- struct{}{}:
		defer func() { <-slots }()
	default:
		stop(errDropped)
	}
	began, late := time.Now(), time.NewTimer(lateTimeout)
	defer late.Stop()
	for !settled() {
		select {
		case s := <-p.done:
			p.recordResult(s)
		case <-late.C:
			if idle := p.idleTime(began); idle < lateTimeout {
				late.Reset(lateTimeout - idle)
			} else {
				stop(errDropped)
			}
		case <-ctx.Done():
			p.abort(context.Cause(ctx))
			p.recordResult(<-p.done)
		}
	}
}

// send is the transfer of one body to one owner.
type send struct {
	to      storage.NodeID
	pieces  chan *storage.Piece
	trailer []byte      // trailer of the framed stream; set before the channel `pieces` is closed
	begun   atomic.Bool // the owner has accepted a piece
	dropped chan struct{}
	why     error // set before dropped is closed
	done    chan<- *send
	receipt storage.Receipt
	err     error

	// progress is what the owner reports. Accepted pieces prove none, because queues and socket buffers can hold
	// minutes of a slow link. Small blobs share the clock of their owner's queue, and have none before they are queued.
	progress atomic.Pointer[progress.Clock]
	pace     pace
}

// idleTime returns for how long, since start, the owner has made no progress.
func (s *send) idleTime(start time.Time) time.Duration {
	clock := s.progress.Load()
	if clock == nil {
		return 0
	}
	return clock.Idle(start)
}

// nextPiece waits for the next piece, which the caller must release. It returns io.EOF only after the whole
// body's hash has matched the CID. If the put has dropped this owner, nextPiece returns the reason.
func (s *send) nextPiece() (*storage.Piece, error) {
	select {
	case <-s.dropped:
		return nil, s.why
	default:
	}
	select {
	case piece, more := <-s.pieces:
		if !more {
			return nil, io.EOF
		}
		s.begun.Store(true)
		return piece, nil
	case <-s.dropped:
		return nil, s.why
	}
}

// plainReader returns the content without framing, for the owner on this node.
func (s *send) plainReader() *storage.Pieces {
	b := &sendBody{s: s, view: func(p *storage.Piece) ([]byte, error) { return p.Bytes(), p.VerifyCRC() }}
	return storage.NewPieces(func() ([]byte, error) {
		began := time.Now()
		defer func() { s.pace.addIdle(time.Since(began)) }()
		return b.next()
	})
}

// framedReader returns the content as a framed stream, for an owner on another node.
func (s *send) framedReader() *storage.Pieces {
	b := &sendBody{s: s, view: func(p *storage.Piece) ([]byte, error) { return p.Frame(), nil }, ends: true}
	return storage.NewPieces(b.next)
}

// sendBody supplies the pieces of an upload to the one goroutine that sends them to a node. It releases a
// piece only after that goroutine has finished with it. So a buffer that is still being written to a
// connection is never reused, even if the transfer is aborted.
type sendBody struct {
	s     *send
	view  func(*storage.Piece) ([]byte, error)
	ends  bool           // whether the end of the stream follows the last piece
	piece *storage.Piece // the piece that next returned last, or nil
}

// next returns the next piece or the end of the stream, and releases the previous piece.
func (b *sendBody) next() ([]byte, error) {
	if b.piece != nil {
		b.piece.Release()
		b.piece = nil
	}
	piece, err := b.s.nextPiece()
	switch {
	case err == nil:
		b.piece = piece
		return b.view(piece)
	case errors.Is(err, io.EOF) && b.ends:
		b.ends = false
		return b.s.trailer, nil
	}
	return nil, err
}

func (s *send) isDropped() bool {
	select {
	case <-s.dropped:
		return true
	default:
		return false
	}
}

// abort aborts the transfer to this node with the error `why`. Only the goroutine that runs the upload may call it.
func (s *send) abort(why error) {
	if !s.isDropped() {
		s.why = why
		close(s.dropped)
	}
}

func (s *send) finish(receipt storage.Receipt, err error) {
	s.receipt, s.err = receipt, err
	s.done <- s
}
