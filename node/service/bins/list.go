package bins

import (
	"context"

	"ringbin/node/service/accounts"
	"ringbin/node/service/lists"
	"ringbin/storage/meta"
)

// byID sorts bins by the time of their creation, with which their ids begin.
var byID = map[string]lists.SortKey{"id": func(l meta.Listed) (int64, []byte) { return 0, l.ID }}

// List returns a page of the caller's bins, newest first, and the number of bins on all pages. Pages count from 1. If
// `collection` is "", it lists the bins of all collections and those in none.
func (s *Service) List(ctx context.Context, c accounts.Caller, collection string, page, limit int) (found []meta.Bin, total int, err error) {
	if err := s.checkCollection(ctx, c, collection); err != nil {
		return nil, 0, err
	}

	order := lists.Order{Page: page, Limit: limit, Sort: "id", Reverse: true}
	scan := func(each func(meta.Listed)) error { return s.state.Applied.ListBinsIn(c.Account, collection, each) }
	return lists.SelectPage(ctx, order, byID, scan, s.state.Applied.Bin, func(b meta.Bin) int { return len(b.Name) })
}

// Versions returns up to `limit` versions of a bin of the caller's account, newest first and down to [BinBase]. It
// leaves out the newest `skip`, and those that were deleted after b was read.
func (s *Service) Versions(c accounts.Caller, b meta.Bin, skip, limit int) ([]BinVersion, error) {
	if !hasRight(c, b, meta.ScopeRead) {
		return nil, binNotFoundError("bins.Versions")
	}

	var all []BinVersion
	for n := b.Versions - int64(skip); n >= BinBase && len(all) < limit; n-- {
		v, found, err := s.state.Applied.BinVersion(b.ID, n)
		if err != nil {
			return nil, err
		}
		if found {
			all = append(all, BinVersion{Bin: v.Bin, Version: n, Found: true, cid: v.CID, blocked: v.Blocked})
		}
	}
	return all, nil
}
