package limits

import (
	"context"
	"time"

	"ringbin/node/fairshare"
	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// block is a batch of requests that this node has reserved from a cluster-wide limit and not used yet. Batches of a
// per-minute limit come from the one node that tracks that limit (see windows.go). Batches of a monthly quota are
// reserved with a Raft command (see AdmitBins).
type block struct {
	turn chan struct{} // a lock for the fields below, which is also held while more is reserved

	left  int64     // requests
	until time.Time // end of the minute or month
	spent int64     // the limit that was used up in this period; 0: not used up
}

func newBlock() block { return block{turn: make(chan struct{}, 1)} }

func (b *block) lock(ctx context.Context) error {
	select {
	case b.turn <- struct{}{}:
		return nil
	case <-ctx.Done():
		return state.NoLeaderError("limits.admitClusterWide", ctx.Err())
	}
}

func (b *block) unlock() { <-b.turn }

// consumeReservedRequest uses up one of the reserved requests. If none is left, it calls the argument `reserve`,
// which must set b.left and b.until. If that yields no requests, the limit is used up. Later calls
// then return false until the minute or month ends or the limit changes.
func (b *block) consumeReservedRequest(now time.Time, limit int64, reserve func() error) (admitted bool, err error) {
	if !b.until.After(now) {
		b.left, b.spent = 0, 0
	}
	if b.left == 0 && b.spent != limit {
		if err := reserve(); err != nil {
			return false, err
		}
	}
	if b.left < 1 {
		b.spent = limit
		return false, nil
	}
	b.left--
	return true, nil
}

// blocksPerNode is the number of batches (blocks) in which a node reserves its share of an account's monthly
// request quota. Reserving a block costs one Raft command. A crash loses at most one block per account.
const blocksPerNode = 100

// requestBlocks is an LRU cache of the JSONBin requests that this node has reserved from each account's monthly quota
// and not yet used. It holds bucketsMax accounts. An evicted account loses its reserved requests.
type requestBlocks = fairshare.Recent[*block]

// AdmitBins counts one authenticated JSONBin request against the limits of its account. Above the per-minute
// limit it returns KindRateLimited (rate_limited) with RetryAfter. Above the monthly quota it returns
// KindForbidden (quota_exhausted). One node tracks the per-minute limit for the whole cluster (see windows.go).
// The monthly quota is never exceeded.
func (s *Service) AdmitBins(ctx context.Context, c accounts.Caller) error {
	limits := s.state.Settings().JSONBin
	if limits.RequestsPerMinute > 0 {
		if err := s.windows.admitClusterWide(ctx, "jsonbin/"+c.Account, limits.RequestsPerMinute); err != nil {
			return err
		}
	}
	if limits.RequestsPerMonth == 0 {
		return nil
	}
	return s.chargeMonthlyRequestQuota(ctx, c, limits.RequestsPerMonth)
}

// chargeMonthlyRequestQuota uses one of the requests that this node has reserved from the account's
// monthly quota. If none is left, it reserves more.
func (s *Service) chargeMonthlyRequestQuota(ctx context.Context, c accounts.Caller, quota int64) error {
	b := s.blocks.GetOrCreate(c.Account, func() *block { return new(newBlock()) })
	if err := b.lock(ctx); err != nil {
		return err
	}
	defer b.unlock()
	now := time.UnixMilli(s.state.Now())
	if startOfNextMonth(now).Before(b.until) { // the date has gone back
		b.until = time.Time{}
	}
	admitted, err := b.consumeReservedRequest(now, quota, func() error {
		wanted := reservationSize(quota, len(s.state.Applied.Nodes()))
		got, err := accounts.SubmitWithKey[meta.RequestBlock](ctx, s.state, c, meta.ReserveRequests{Account: c.Account, Requests: wanted})
		if storage.CodeOf(err) == errcode.QuotaExhausted {
			got.Until = startOfNextMonth(now).UnixMilli()
			err = nil
		}
		if err != nil {
			return err
		}
		b.left, b.until = got.Requests, time.UnixMilli(got.Until)
		// Keep the reserved requests valid for at least a second. If this node's clock enters the next month before the
		// cluster's does, they would otherwise expire at once, and every request would reserve a new batch.
		if soon := now.Add(time.Second); b.until.Before(soon) {
			b.until = soon
		}
		return nil
	})
	if err == nil && !admitted {
		err = &storage.Error{Op: "limits.AdmitBins", Kind: storage.KindForbidden, Code: errcode.QuotaExhausted, Details: map[string]any{"quota": quota}}
	}
	return err
}

// reservationSize returns how many requests a node reserves at a time.
func reservationSize(quota int64, nodes int) int64 {
	parts := int64(blocksPerNode * max(1, nodes))
	return min(max(1, (quota+parts-1)/parts), meta.RequestsMax)
}

func startOfNextMonth(now time.Time) time.Time {
	year, month, _ := now.UTC().Date()
	return time.Date(year, month+1, 1, 0, 0, 0, 0, time.UTC)
}
