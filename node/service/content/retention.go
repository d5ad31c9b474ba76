package content

import (
	"context"

	"ringbin/node/internal/ids"
	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Retention lists uploads by expiry, and extends and renews them.
type Retention struct{ s *Service }

// Retention returns the Retention of a service's uploads.
func (s *Service) Retention() Retention { return Retention{s} }

// ByExpiry returns a page of the caller's uploads, the earliest expiry first.
func (r Retention) ByExpiry(ctx context.Context, c accounts.Caller, q meta.UploadQuery) (state.Page[meta.Reference], error) {
	if err := accounts.RequirePermission("content.ByExpiry", c, accounts.Spend); err != nil {
		return state.Page[meta.Reference]{}, err
	}
	return state.ReadPage(ctx, r.s.state, q.Limit, func(limit int) ([]meta.Reference, string, error) {
		q.Limit = limit
		return r.s.state.Applied.UploadsByExpiry(c.Account, q, r.s.state.Now())
	})
}

// Upload returns the caller's upload of cid, also if it has expired and can still be extended. It returns KindNotFound
// (not_found) if the caller has none.
func (r Retention) Upload(ctx context.Context, c accounts.Caller, cid storage.CID) (meta.Reference, error) {
	const op = "content.Upload"
	if err := accounts.RequirePermission(op, c, accounts.Spend); err != nil {
		return meta.Reference{}, err
	}
	return state.LookUpLatest(ctx, r.s.state, state.NotFoundError(op), func() (meta.Reference, bool, error) {
		return r.s.state.Applied.ExtendableUpload(c.Account, cid, r.s.state.Now())
	})
}

// Extension is a request to keep an upload longer.
type Extension struct {
	CID       storage.CID
	Days      int
	CostMax   *int64 // most cents that it may cost; nil: any
	IfExpires int64  // the expiry that the upload must have, in Unix milliseconds; 0: any
	Idem      *state.Idempotency
}

// Extend adds days to the caller's upload. If that has expired, the days begin now, and its bytes must still exist. The
// result `replayed` reports that an earlier request with the same Idempotency-Key did the work.
func (r Retention) Extend(ctx context.Context, c accounts.Caller, e Extension) (got meta.ExtendResult, replayed bool, err error) {
	const op = "content.Extend"
	if err := accounts.RequirePermission(op, c, accounts.Spend); err != nil {
		return got, false, err
	}
	if err := checkRetentionDays(op, e.Days); err != nil {
		return got, false, err
	}
	if e.CostMax != nil && *e.CostMax < 0 {
		return got, false, storage.Invalid(op, errcode.InvalidParameter, "max_cost_cents", "an integer of at least 0")
	}

	unlock, err := r.s.state.LockIdempotencyKey(c, e.Idem)
	if err != nil {
		return got, false, err
	}
	defer unlock()

	idem := e.Idem.Hashed(c, "")
	cmd := meta.Extend{
		Account: c.Account, CID: e.CID, Days: e.Days, EntryID: ids.NewLedgerEntryID(r.s.state.Now()),
		CostMax: e.CostMax, IfExpires: e.IfExpires,
	}
	if err := r.checkNotLost(ctx, c, e.CID, idem); err != nil {
		return got, false, err
	}

	got, replayed, err = proposeForStoredContent[meta.ExtendResult](ctx, r.s, c, r.unconfirmed(e.CID), idem, func(receipts []storage.Receipt) meta.Command {
		if len(receipts) > 0 {
			cmd.Receipts = &receipts
		}
		return cmd
	})
	if storage.CodeOf(err) == errcode.NotEnoughReplicas {
		if lost, searchErr := r.s.replicas.IsLost(ctx, e.CID); searchErr == nil && lost {
			return got, false, lostContentError("")
		}
		return got, false, &storage.Error{
			Op: op, Kind: storage.KindUnavailable, Code: errcode.NotEnoughReplicas, Err: err,
			Text: "The upload has expired, and too few nodes confirm its content, so nothing was charged: retry, or upload it again",
		}
	}
	return got, replayed, err
}

// unconfirmed returns content without receipts. They are collected only if Apply asks for them, as it does for an
// expired upload that has passed all other checks.
func (r Retention) unconfirmed(cid storage.CID) *storedContent {
	return &storedContent{CID: cid, again: r.s.replicaSource(cid), keepsShards: true}
}

// SetRenewal has the caller's upload renewed from the balance, for `days` each time, or revokes that if days is 0. It
// returns the upload.
func (r Retention) SetRenewal(ctx context.Context, c accounts.Caller, cid storage.CID, days int) (meta.Reference, error) {
	const op = "content.SetRenewal"
	if err := accounts.RequirePermission(op, c, accounts.Spend); err != nil {
		return meta.Reference{}, err
	}
	if days != 0 {
		if err := checkRetentionDays(op, days); err != nil {
			return meta.Reference{}, err
		}
	}

	if err := r.s.state.RunCommandFor(ctx, c, meta.SetRenewal{Account: c.Account, CID: cid, Days: days}); err != nil {
		return meta.Reference{}, err
	}

	// This node has applied the command. A read barrier could fail, and would then report it as having no effect.
	ref, found, err := r.s.state.Applied.ExtendableUpload(c.Account, cid, r.s.state.Now())
	if err == nil && !found {
		return ref, state.NotFoundError(op)
	}
	return ref, err
}
