package bins

import (
	"context"
	"io"

	"ringbin/node/internal/ids"
	"ringbin/node/service/accounts"
	"ringbin/node/service/content"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// IncomingXL is an upload of an extra-large (XL) bin, whose JSON document is streamed to disk instead of
// held in memory. After BeginXL, call Read and then Commit. Always call Close.
type IncomingXL struct {
	s        *Service
	caller   accounts.Caller
	claim    content.Claim
	received *content.Received
}

// BeginXL starts the upload of an extra-large (XL) bin, and makes all checks that do not need
// its record. It returns KindFull (insufficient_storage) if the quota of the caller's account
// is used up. It returns KindUnavailable (no_leader) if there is no leader.
func (s *Service) BeginXL(ctx context.Context, c accounts.Caller) (*IncomingXL, error) {
	const op = "bins.BeginXL"
	if err := accounts.RequireMasterKey(op, c); err != nil {
		return nil, err
	}
	claim := content.Claim{Account: c.Account}
	if err := s.content.CheckLimits(ctx, claim, -1); err != nil && !s.state.IsRepeated(ctx) {
		return nil, err
	}
	if err := s.content.CheckLeader(); err != nil {
		return nil, err
	}
	return &IncomingXL{s: s, caller: c, claim: claim}, nil
}

// Read copies the bin's JSON document, at most limit bytes, from record to this node's disk. It discards
// the data of any earlier Read. An error from record that has a [storage.Kind] is returned unchanged.
// Read returns KindFull (insufficient_storage) if the disk has too little free space.
func (in *IncomingXL) Read(ctx context.Context, record io.Reader, limit int64) error {
	in.Close()
	received, err := in.s.content.Receive(ctx, record, limit, -1, 0)
	if err == nil {
		in.received = received
	}
	return err
}

// Size returns the length of the record in bytes. Read must have succeeded.
func (in *IncomingXL) Size() int64 { return in.received.CID.Size() }

// CID returns the CID of the record. Read must have succeeded.
func (in *IncomingXL) CID() storage.CID { return in.received.CID }

// Commit sends the uploaded document to the nodes that will store it, and creates the bin. Before it
// sends anything, it checks that the account's quota has room.
func (in *IncomingXL) Commit(ctx context.Context, name string, private bool) (meta.Bin, error) {
	s := in.s
	b, err := ids.CreateWithRandomBits(func(random meta.RandomID) (meta.Bin, error) {
		return content.Commit[meta.Bin](ctx, s.content, in.caller, in.claim, in.received, func(cid storage.CID, r []storage.Receipt) meta.Command {
			return meta.CreateBin{Account: in.caller.Account, CID: cid, Name: name, Private: private, XL: true, Random: random, Receipts: r}
		})
	})
	return b, in.caller.KeyError(err)
}

// Close removes the record from this node's disk.
func (in *IncomingXL) Close() {
	if in.received != nil {
		in.received.Close()
		in.received = nil
	}
}

// XLBin returns an up-to-date extra-large (XL) bin of any account, like BinVersion. It returns KindInvalid
// (xl_bin_not_found) if there is no such XL bin, because JSONBin's API does not answer 404 in that case.
func (s *Service) XLBin(ctx context.Context, id string) (BinVersion, error) {
	return s.binVersion(ctx, id, BinBase, true, xlBinNotFoundError("bins.XLBin"))
}

// XLRecord returns the record of an extra-large (XL) bin as a stream. The caller closes it.
// XLRecord returns KindForbidden (content_blocked) if the record was taken down.
func (s *Service) XLRecord(ctx context.Context, v BinVersion) (*content.Content, error) {
	if err := v.checkReadable("bins.XLRecord"); err != nil {
		return nil, err
	}
	return s.content.Open(ctx, v.cid, "application/json"), nil
}

// DeleteXL deletes an extra-large (XL) bin of the caller's account and returns it as it was.
// It returns KindInvalid (xl_bin_not_found) if the account has no such XL bin.
func (s *Service) DeleteXL(ctx context.Context, c accounts.Caller, id string) (meta.Bin, error) {
	const op = "bins.DeleteXL"
	if err := accounts.RequireMasterKey(op, c); err != nil {
		return meta.Bin{}, err
	}
	v, err := s.XLBin(ctx, id)
	if err == nil && !c.OwnsBin(v.Bin) {
		err = xlBinNotFoundError(op)
	}
	if err != nil {
		return meta.Bin{}, err
	}
	b, err := accounts.SubmitWithKey[meta.Bin](ctx, s.state, c, meta.DeleteBin{ID: id})
	if storage.CodeOf(err) == errcode.BinNotFound { // another request has just deleted it
		err = xlBinNotFoundError(op)
	}
	return b, err
}

func xlBinNotFoundError(op string) error {
	return &storage.Error{Op: op, Kind: storage.KindInvalid, Code: errcode.XLBinNotFound}
}

// OwnerOf returns the account that owns a bin of any size, or "". The result may be outdated,
// because it comes from this node's metadata. Use it only for the request log.
func (s *Service) OwnerOf(id string) string {
	b, found, err := s.state.Applied.Bin(id)
	if err != nil || !found {
		return ""
	}
	return b.Account
}
