package abuse

import (
	"context"
	"errors"
	"io"

	"ringbin/node/audit"
	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage/audited"
	"ringbin/storage/meta"
)

// Describe returns the item that a link points to for the operator, with its open reports, if it has any.
func (s *Service) Describe(ctx context.Context, c accounts.Caller, link string) (meta.Waiting, error) {
	const op = "abuse.Describe"
	if err := accounts.RequireOperator(op, c); err != nil {
		return meta.Waiting{}, err
	}
	t, err := s.resolveLink(ctx, op, link, true)
	if err != nil {
		return meta.Waiting{}, err
	}

	r, _, err := s.o.State.Applied.ReportsOf(t.Item)
	r.Item = t.Item
	return meta.Waiting{Reported: r, Details: t.ItemDetails}, err
}

// ReadReported returns up to `limit` bytes from the beginning of a reported item, even if it is hidden or has a
// password. It neither counts a view nor burns a note. An item without open reports is KindNotFound.
func (s *Service) ReadReported(ctx context.Context, c accounts.Caller, link string, limit int64) ([]byte, error) {
	w, err := s.ReportsOf(ctx, c, link)
	if err != nil {
		return nil, err
	}
	if w.Details.Blocked || w.Details.Destination != "" {
		return nil, state.NotFoundError("abuse.ReadReported")
	}

	body := s.o.Content.Open(ctx, w.Details.CID, "")
	head, err := io.ReadAll(io.LimitReader(body, limit))
	audit.From(ctx).Add(audited.Target{Action: audited.Read, Kind: audited.Content, ID: w.Details.CID.String(), Error: audit.ErrorCode(err)})
	return head, errors.Join(err, body.Close())
}
