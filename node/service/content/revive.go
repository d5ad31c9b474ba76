package content

import (
	"context"
	"errors"

	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// ErrLost is the cause of an error of [Retention.Revive] if every node reports that it lacks the content.
var ErrLost = errors.New("no node has the content")

// Revive proposes a command that refers to deleted content again. It asks the owners of its replicas or shards for
// receipts, and copies the content to them only if too few have it, as after a ring change. The command checks the quota.
func (r Retention) Revive(ctx context.Context, c accounts.Caller, cid storage.CID, with func([]storage.Receipt) meta.Command) error {
	if cid.Inline() {
		return r.s.state.RunCommandFor(ctx, c, with(nil))
	}
	defer r.s.inUse.add(cid)() // so that making room for another write does not erase it now

	release, err := r.s.acquireUploadSlot(ctx, cid.Size())
	if err != nil {
		return err
	}
	defer release()

	stored := r.unconfirmed(cid)
	stored.receipts, err = r.s.renewReceipts(ctx, stored)
	if err == nil {
		_, _, err = proposeForStoredContent[any](ctx, r.s, c, stored, nil, with)
	}
	return r.explainRevival(ctx, cid, err)
}

// explainRevival gives every failure to read the content the same code, so that it does not look like one of the node.
func (r Retention) explainRevival(ctx context.Context, cid storage.CID, err error) error {
	isUnreadable := storage.CodeOf(err) == errcode.NotEnoughReplicas || storage.CodeOf(err) == errcode.ContentUnavailable || storage.KindOf(err) == storage.KindCorrupt
	if !isUnreadable || ctx.Err() != nil {
		return err
	}
	if lost, searchErr := r.s.replicas.IsLost(ctx, cid); searchErr == nil && lost {
		err = ErrLost
	}
	return &storage.Error{Op: "content.Revive", Kind: storage.KindUnavailable, Code: errcode.NotEnoughReplicas, Err: err}
}
