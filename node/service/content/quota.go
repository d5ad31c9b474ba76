package content

import (
	"context"
	"sync"

	"ringbin/node/fairshare"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Claim says which account's quota a piece of free (unpaid) content counts against.
type Claim struct {
	Account  string       // empty: the content is anonymous
	Replaces *storage.CID // old content that the same command releases; nil: none
	Freed    int64        // bytes of other content that the new content replaces
	Bucket   string       // the bucket whose quota it also counts toward, if any
	// Anonymous is set if the client has no API key. The content then counts against the daily upload
	// limit of the client's IP address.
	Anonymous bool
	Mode      meta.EncryptionMode // of an S3 object or part
}

// tenant returns the client whose daily upload limit the content counts against. Only anonymous
// uploads have such a limit; for others it returns the zero Tenant.
func (c Claim) tenant(ctx context.Context) fairshare.Tenant {
	if !c.Anonymous {
		return fairshare.Tenant{}
	}
	return fairshare.TenantFromContext(ctx)
}

// toMetaClaim converts c into the metadata's form of a quota check, for new content of `size` bytes. `pending` is the
// total size of the account's other uploads in progress.
func (c Claim) toMetaClaim(size, pending int64) meta.Claim {
	return meta.Claim{
		Account: c.Account, Bucket: c.Bucket, Size: size, Free: true, Replaces: c.Replaces, Freed: c.Freed, Pending: pending, AnonymousWriter: c.Anonymous && c.Account != "",
		Mode: c.Mode,
	}
}

// CheckLimits returns an error if the limits do not allow size more bytes of content that is
// stored free of charge. Callers use it before they read a body. size is negative if it
// is not known yet. CheckLimits returns KindFull (insufficient_storage) if the account's
// quota is used up. It returns KindRateLimited (rate_limited) if the daily allowance of
// the client's address is used up.
func (s *Service) CheckLimits(ctx context.Context, c Claim, size int64) error {
	size = max(size, 0)
	if err := s.limits.CheckBytes(c.tenant(ctx), size); err != nil {
		return err
	}
	return s.checkQuota(ctx, c.toMetaClaim(size, s.pending.forAccount(c.Account)))
}

// reserveQuota reserves quota for content that is about to be sent to its owner nodes. It returns the
// errors of CheckLimits. Until release is called, other uploads of the account through this node
// count the content as stored. So simultaneous uploads can't exceed a quota together.
func (s *Service) reserveQuota(ctx context.Context, c Claim, size int64) (release func(), err error) {
	if err := s.limits.TakeBytes(c.tenant(ctx), size); err != nil {
		return nil, err
	}
	before, release := s.pending.add(c.Account, size)
	if err := s.checkQuota(ctx, c.toMetaClaim(size, before)); err != nil {
		release()
		s.limits.GiveBackBytes(c.tenant(ctx), size)
		return nil, err
	}
	return release, nil
}

// refundUploadAllowance is called when content could not be sent to the nodes that store it. It credits the bytes back
// to the client's daily upload limit, unless the client has disconnected: those nodes may then have the bytes after
// all.
func (s *Service) refundUploadAllowance(ctx context.Context, c Claim, size int64) {
	if ctx.Err() == nil {
		s.limits.GiveBackBytes(c.tenant(ctx), size)
	}
}

// checkQuota checks the quota in advance. It returns the error that the state machine would return
// on Apply.
func (s *Service) checkQuota(ctx context.Context, c meta.Claim) error {
	err := s.state.Applied.CheckQuota(c)
	if storage.KindOf(err) != storage.KindFull {
		return err
	}
	// There may be a deletion that this node has not applied yet.
	if err := s.state.CatchUp(ctx); err != nil {
		return err
	}
	sweepDue(ctx, s.state.Log, s.state.Applied)
	return s.predictQuotaError(c)
}

// pendingBytes counts, for each account, the bytes of the uploads in progress on this node. Quota
// checks include these bytes, so that simultaneous uploads can't exceed a quota together. The map
// has at most one entry for each upload in progress.
type pendingBytes struct {
	mu    sync.Mutex // protects bytes
	bytes map[string]int64
}

// add adds size to the account's pending bytes, and returns the previous total. The first call of
// release subtracts size again; further calls do nothing.
func (p *pendingBytes) add(account string, size int64) (before int64, release func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	before = p.bytes[account]
	p.bytes[account] = before + size
	return before, sync.OnceFunc(func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.bytes[account] -= size; p.bytes[account] == 0 {
			delete(p.bytes, account)
		}
	})
}

func (p *pendingBytes) forAccount(account string) int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.bytes[account]
}

// Quote returns the price in cents for keeping size bytes for a number of days. It uses
// the price per GiB in the settings that this node has applied.
func (s *Service) Quote(size int64, days int) int64 {
	return meta.PriceCents(size, days, s.state.Settings().PriceCentsPerGiB)
}

// order is an upload whose size and retention are known.
type order struct {
	caller  accounts.Caller
	size    int64 // in bytes
	days    int
	pending int64 // bytes of other uploads of the account that are under way
	// held reports whether the account may have the content already. Uploading it again
	// may cost less than the full price, and uses no further quota.
	held func(meta.Account) (bool, error)
}

// checkAffordable checks the account's balance and quota before an upload is sent to its owner nodes. So
// most uploads that the state machine would refuse fail before they cost bandwidth and disk space.
func (s *Service) checkAffordable(ctx context.Context, o order) error {
	refusal, err := s.predictBalanceOrQuotaError(o)
	if err != nil || refusal == nil {
		return err
	}
	// There may be a deposit or a deletion that this node has not applied yet.
	if err := s.state.CatchUp(ctx); err != nil {
		return err
	}
	sweepDue(ctx, s.state.Log, s.state.Applied)
	refusal, err = s.predictBalanceOrQuotaError(o)
	if err != nil {
		return err
	}
	return s.mentionUnfinishedUploads(o.caller.Account, refusal)
}

// predictBalanceOrQuotaError predicts from this node's metadata whether the state machine would refuse an upload for
// lack of balance or quota. Its first result is that error, or nil.
func (s *Service) predictBalanceOrQuotaError(o order) (refusal, err error) {
	account, err := s.accounts.ByID(o.caller.Account)
	if err != nil {
		return nil, err
	}
	cost := s.Quote(o.size, o.days)
	if account.BalanceCents < cost {
		refusal = &storage.Error{
			Op: "content.predictBalanceOrQuotaError", Kind: storage.KindPayment, Code: errcode.InsufficientBalance,
			Details: map[string]any{
				"required_cents": cost, "balance_cents": account.BalanceCents, "shortfall_cents": cost - account.BalanceCents,
			},
		}
	} else if refusal = s.predictQuotaError(meta.Claim{Account: account.ID, Size: o.size, Free: cost == 0, Pending: o.pending}); refusal == nil {
		return nil, nil
	}
	if has, err := o.held(account); err != nil || has {
		return nil, err
	}
	return refusal, nil
}

// LowerLimit returns the stricter of two limits of a cost, where nil is no limit.
func LowerLimit(a, b *int64) *int64 {
	if a == nil || b != nil && *b < *a {
		return b
	}
	return a
}

// LimitCost lowers [Upload].CostMax before Commit, for an upload whose retention was not known at Begin either.
func (in *Incoming) LimitCost(cents *int64) { in.u.CostMax = LowerLimit(in.u.CostMax, cents) }

// checkCost returns KindConflict (max_cost_exceeded) if the upload would cost more than its client allows. From Level8
// on, Apply checks that again. A retry of a finished request (same Idempotency-Key) costs nothing.
func (in *Incoming) checkCost(ctx context.Context, cid storage.CID, days int, idem *meta.Idempotency) error {
	if in.u.CostMax == nil {
		return nil
	}
	s := in.s
	if replayed, err := s.hasIdempotentResult(idem); err != nil || replayed {
		return err
	}
	if s.appliesCostLimit() && in.predictCostError(cid, days) == nil {
		return nil
	}
	if err := s.state.CatchUp(ctx); err != nil {
		return err
	}
	return in.predictCostError(cid, days)
}

// appliesCostLimit reports whether Apply can check the limit of an upload's cost.
func (s *Service) appliesCostLimit() bool { return s.state.Applied.Level() >= meta.Level8 }

// predictCostError compares the upload's limit with its cost according to this node's metadata.
func (in *Incoming) predictCostError(cid storage.CID, days int) error {
	s := in.s
	now := s.state.Now()
	ref, held, err := s.state.Applied.Reference(in.caller.Account, cid, now)
	if err != nil {
		return err
	}
	if held {
		days = meta.AddedDays(now, ref.Expires, days)
	}
	return meta.CheckCostLimit(s.Quote(cid.Size(), days), in.u.CostMax)
}
