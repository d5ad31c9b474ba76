package content

import (
	"context"
	"slices"

	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Reuse is [Service.Put] without a body, for content of which the caller's account has a live upload. u.CID must be set.
// It returns KindNotFound (content_not_found) if the client must send the bytes.
//
// Until it has found the account's own upload, it asks no node for the content. So neither its result nor its duration
// shows what other accounts store.
func (s *Service) Reuse(ctx context.Context, c accounts.Caller, u Upload) (r meta.UploadResult, replayed bool, err error) {
	u.ContentLength = -1
	in, err := s.Begin(ctx, c, u)
	if storage.KindOf(err) == storage.KindFull {
		// Content that the account has needs no quota. Other content may still fit, if its own pieces are what fills it.
		return r, false, bodyNeededError()
	}
	if err != nil {
		return r, false, err
	}
	defer in.Close()
	if earlier := in.Earlier(); earlier != nil {
		return *earlier, true, nil
	}

	cid := *u.CID
	// A deleted upload leaves its copies for a while, so outdated metadata would bring it back.
	own, err := state.LookUpLatest(ctx, s.state, bodyNeededError(), func() (meta.Reference, bool, error) {
		return s.state.Applied.Reference(c.Account, cid, s.state.Now())
	})
	if err != nil {
		return r, false, err
	}

	receipts, err := s.confirmAsUploaded(ctx, cid)
	if err != nil {
		return r, false, err
	}
	in.stored = &storedContent{CID: cid, receipts: receipts, again: s.replicaSource(cid)}
	in.formerType = own.ContentType
	return in.Commit(ctx, u.Days, "")
}

func bodyNeededError() error {
	return &storage.Error{
		Op: "content.Reuse", Kind: storage.KindNotFound, Code: errcode.ContentNotFound,
		Text: "The account has no intact upload of this content: repeat the request with the body, and without reuse",
	}
}

// confirmAsUploaded returns receipts which show that stored content is as safe as after an upload. For coded content that
// takes all shards, because fewer may have no redundancy left. Owners read their copies before they confirm them.
func (s *Service) confirmAsUploaded(ctx context.Context, cid storage.CID) ([]storage.Receipt, error) {
	if cid.Inline() {
		return nil, nil
	}
	form, err := s.state.Applied.Form(cid)
	if err != nil {
		return nil, err
	}
	isCoded := form.Scheme.IsCoded()
	if isCoded && s.state.Applied.Level() < meta.Level8 {
		return nil, bodyNeededError()
	}

	isSafe := func(receipts []storage.Receipt) bool {
		return s.isConfirmed(form, receipts) && confirmsEachBlob(form, receipts)
	}
	receipts := s.collectReceiptsUntil(ctx, form, isSafe)
	switch {
	case !isSafe(receipts):
		return nil, bodyNeededError()
	case isCoded:
		return meta.ShardReceipts(cid, receipts), nil
	}
	return receipts, nil
}

func confirmsEachBlob(form storage.Form, receipts []storage.Receipt) bool {
	for _, name := range form.Blobs() {
		if !slices.ContainsFunc(receipts, func(r storage.Receipt) bool { return r.CID == name }) {
			return false
		}
	}
	return true
}
