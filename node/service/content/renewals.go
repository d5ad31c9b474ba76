package content

import (
	"context"
	"slices"

	"ringbin/node/internal/ids"
	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// renewBatch is how many renewals one command tries.
const renewBatch = 200

// Unreadable maps referenced content that cannot be read now to the nodes that may have it, but did not respond.
type Unreadable map[storage.CID][]storage.NodeID

// isLost reports whether all nodes have responded that they cannot restore the content.
func (u Unreadable) isLost(cid storage.CID) bool {
	silent, unreadable := u[cid]
	return unreadable && len(silent) == 0
}

// FindUnreadable asks the nodes about up to [storage.CopyStatusMax] contents.
func (r Retention) FindUnreadable(ctx context.Context, cids []storage.CID) (Unreadable, error) {
	stored := slices.DeleteFunc(slices.Clone(cids), storage.CID.Inline)
	if len(stored) == 0 {
		return Unreadable{}, nil
	}
	return r.s.findLost(ctx, stored)
}

// RenewDue charges a batch of the renewals that are due at a settled date, and pauses those of lost content. If it fails,
// the uploads are still served.
func (r Retention) RenewDue(ctx context.Context, settled int64) (more bool, err error) {
	due, err := r.s.state.Applied.DueRenewals(settled, renewBatch)
	if err != nil || len(due) == 0 {
		return false, err
	}
	unreadable, err := r.FindUnreadable(ctx, due)
	if err != nil {
		return false, err
	}

	// An owner may have changed a renewal during the search, and the command would then reach unchecked content.
	stillDue, err := r.s.state.Applied.DueRenewals(settled, len(due))
	if err != nil || !slices.Equal(due, stillDue) {
		return false, err
	}

	var cmd meta.RenewDue
	for _, cid := range due {
		cmd.EntryIDs = append(cmd.EntryIDs, ids.NewLedgerEntryID(r.s.state.Now()))
		if unreadable.isLost(cid) {
			cmd.Lost = append(cmd.Lost, cid)
		}
	}
	tried, err := state.Submit[int](ctx, r.s.state, state.Nobody{}, cmd)
	return tried == renewBatch, err
}

// RetryRenewal tries a renewal again that could not be charged when it was due. It charges nothing for lost content.
func (r Retention) RetryRenewal(ctx context.Context, account string, cid storage.CID, lost bool) error {
	cmd := meta.RetryRenewal{Account: account, CID: cid, EntryID: ids.NewLedgerEntryID(r.s.state.Now()), Lost: lost}
	_, _, err := proposeForStoredContent[any](ctx, r.s, state.Nobody{}, r.unconfirmed(cid), nil, func(receipts []storage.Receipt) meta.Command {
		cmd.Receipts = receipts
		return cmd
	})
	return err
}

// checkNotLost refuses to charge for an extension of lost content, and has the upload kept until a copy returns. An
// upload that has expired and is not kept needs receipts instead.
func (r Retention) checkNotLost(ctx context.Context, c accounts.Caller, cid storage.CID, idem *meta.Idempotency) error {
	ref, found, err := r.s.state.Applied.ExtendableUpload(c.Account, cid, r.s.state.Now())
	if err != nil || !found || ref.Expired && !ref.IsKeptByRenewal() {
		return err
	}
	if replayed, err := r.s.hasIdempotentResult(idem); err != nil || replayed {
		return err
	}

	unreadable, err := r.FindUnreadable(ctx, []storage.CID{cid})
	if err != nil || !unreadable.isLost(cid) {
		return err
	}

	const kept = "Your upload is kept for free until a copy returns. "
	if ref.IsKeptByRenewal() {
		return lostContentError(kept)
	}
	if r.s.state.Applied.Level() < meta.Level8 {
		return lostContentError("Until the cluster's upgrade is finished, only a renewal keeps your upload past its expiry. ")
	}
	if err := r.s.state.RunCommandFor(ctx, c, meta.KeepLostUpload{Account: c.Account, CID: cid}); err != nil {
		return err
	}
	return lostContentError(kept)
}

// lostContentError has a reason, which tells clients that a retry will not help. `fate` says what happens to the upload.
func lostContentError(fate string) error {
	return &storage.Error{
		Op: "content.Extend", Kind: storage.KindUnavailable, Code: errcode.NotEnoughReplicas, Details: map[string]any{"reason": errcode.ContentLost},
		Text: "No node has this content, so nothing was charged. " + fate + "Upload it again, or ask the operator to restore it",
	}
}
