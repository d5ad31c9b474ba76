package content

import (
	"context"
	"io"

	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// Refill stores the bytes of a blob that the metadata already refers to. It changes no metadata, so it affects neither
// balances nor quotas. The errors are KindNotFound if nothing refers to the blob, KindInvalid if the body does not match
// the CID, KindFull if no owner has room, and KindConflict if no owner could store it for another reason.
func (s *Service) Refill(ctx context.Context, c accounts.Caller, cid storage.CID, body io.Reader) error {
	const op = "content.Refill"
	if err := accounts.RequireOperator(op, c); err != nil {
		return err
	}
	if err := s.state.CatchUp(ctx); err != nil {
		return err
	}
	// Repair decides expiry by the settled date, too.
	b, _, err := s.state.Applied.Blob(cid, s.state.Applied.Times().Settled)
	if err != nil {
		return err
	}
	if !b.Alive || cid.Inline() {
		return &storage.Error{Op: op, Kind: storage.KindNotFound, Code: errcode.ContentNotFound, Text: "Nothing refers to a stored blob with this CID"}
	}
	release, err := s.acquireUploadSlot(ctx, cid.Size())
	if err != nil {
		return err
	}
	defer release()
	read := &headReader{r: body}
	switch err = bodyError(read, s.replicas.Refill(ctx, cid, read)); storage.CodeOf(err) {
	case errcode.HashMismatch:
		return &storage.Error{Op: op, Kind: storage.KindInvalid, Code: errcode.HashMismatch, Text: "The body does not match the CID in the path", Err: err}
	case errcode.NotEnoughReplicas:
		// Clients retry KindUnavailable, which would delay the blobs whose owners are up.
		return &storage.Error{Op: op, Kind: storage.KindConflict, Text: "None of the members that own this blob could store it: check the cluster's status", Err: err}
	}
	return err
}
