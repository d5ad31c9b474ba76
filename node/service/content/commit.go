package content

import (
	"context"
	"io"
	"time"

	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Body is content that [Commit] can store: a [*Received], [Bytes] or [Known].
type Body interface {
	size() int64

	// store reserves quota for the content and sends it to its owners. On success, the caller calls release
	// after the commit.
	store(ctx context.Context, s *Service, c Claim) (stored *storedContent, release func(), err error)
}

// storedContent is content that a write quorum of its owner nodes has stored. No metadata record refers to it yet.
type storedContent struct {
	CID      storage.CID
	receipts []storage.Receipt
	again    bodySource

	// keepsShards is set if no client has sent the bytes, so that coded content may stay coded. An upload must not
	// rest on shards, which may have no redundancy left.
	keepsShards bool
}

// Commit takes an upload slot, stores a body on its owner nodes, and proposes the command that `with` builds to
// refer to it. T is the type of the command's result. If the quota or the daily allowance is exhausted, Commit
// returns the same errors as CheckLimits.
func Commit[T any](
	ctx context.Context, s *Service, c accounts.Caller, claim Claim, body Body, with func(storage.CID, []storage.Receipt) meta.Command,
) (T, error) {
	var none T
	releaseSlot, err := s.acquireUploadSlot(ctx, body.size())
	if err != nil {
		return none, err
	}
	defer releaseSlot()
	stored, releaseQuota, err := body.store(ctx, s, claim)
	if err != nil {
		return none, err
	}
	defer releaseQuota()
	result, _, err := proposeForStoredContent[T](ctx, s, c, stored, nil, func(r []storage.Receipt) meta.Command { return with(stored.CID, r) })
	return result, err
}

func (r *Received) size() int64 { return r.CID.Size() }

// store sends a spooled body. A repeated commit with the same claim, such as after an id collision, neither sends
// the body again nor counts it twice against the daily allowance.
func (r *Received) store(ctx context.Context, s *Service, c Claim) (_ *storedContent, _ func(), err error) {
	if r.stored == nil || r.claim != c {
		r.ReleaseQuota()
		r.claim = c
		r.stored, r.release, err = s.storeWithinQuota(ctx, c, r.CID.Size(), func() (*storedContent, error) { return s.sendToOwners(ctx, r) })
	}
	return r.stored, func() {}, err
}

// Bytes is content in memory.
type Bytes []byte

func (b Bytes) size() int64 { return int64(len(b)) }

func (b Bytes) store(ctx context.Context, s *Service, c Claim) (*storedContent, func(), error) {
	return s.storeWithinQuota(ctx, c, int64(len(b)), func() (*storedContent, error) { return s.storeRecord(ctx, b) })
}

// Known is content that the cluster probably has, such as a copied object. [Commit] asks the owner nodes first,
// and calls Open to send the bytes only if too few have them.
type Known struct {
	CID  storage.CID
	Open func(context.Context) (io.ReadCloser, error)
}

func (k Known) size() int64 { return k.CID.Size() }

func (k Known) store(ctx context.Context, s *Service, c Claim) (*storedContent, func(), error) {
	return s.storeWithinQuota(ctx, c, k.CID.Size(), func() (stored *storedContent, err error) {
		stored = &storedContent{CID: k.CID, again: k.Open, keepsShards: true}
		if !k.CID.Inline() {
			stored.receipts, err = s.renewReceipts(ctx, stored)
		}
		return stored, err
	})
}

// storeWithinQuota reserves quota for size bytes and calls send. It undoes the reservation if send fails.
func (s *Service) storeWithinQuota(
	ctx context.Context, c Claim, size int64, send func() (*storedContent, error),
) (stored *storedContent, release func(), err error) {
	if release, err = s.reserveQuota(ctx, c, size); err != nil {
		return nil, nil, err
	}
	if stored, err = send(); err != nil {
		s.refundUploadAllowance(ctx, c, size)
		release()
		return nil, nil, err
	}
	return stored, release, nil
}

// proposeForStoredContent proposes the command that refers to stored content. The command contains
// receipts, the owners' confirmations that they store the content. Apply refuses the
// command without effect if the receipts are no longer valid: the ring has changed, they
// are too old, or the content was marked for erasure. proposeForStoredContent then proposes the
// command up to twice more with new receipts, under a new request id and the same
// Idempotency-Key.
func proposeForStoredContent[T any](
	ctx context.Context, s *Service, c state.Actor, content *storedContent, idem *meta.Idempotency, with func([]storage.Receipt) meta.Command,
) (T, bool, error) {
	defer s.inUse.add(content.CID)() // if it was deleted before, making room for it must not erase it
	for try := 1; ; try++ {
		r, replayed, err := state.SubmitIdempotent[T](ctx, s.state, c, with(content.receipts), idem)
		if err == nil || try == commitTries || storage.CodeOf(err) != errcode.NotEnoughReplicas {
			return r, replayed, ExplainQuotaError(err)
		}
		if try == commitTries-1 {
			select {
			case <-time.After(ownersLag):
			case <-ctx.Done():
				return r, false, err
			}
		}
		if content.receipts, err = s.renewReceipts(ctx, content); err != nil {
			return r, false, err
		}
	}
}
