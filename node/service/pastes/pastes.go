package pastes

import (
	"context"
	"crypto/sha256"
	"io"

	"ringbin/node/internal/ids"
	"ringbin/node/service/accounts"
	"ringbin/node/service/content"
	"ringbin/node/service/lists"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

const pasteIDSymbols = 8

// HeadBytes is how many leading bytes of a paste are used to guess its type.
const HeadBytes = 3072

// Announcement has the size and options of a paste that are known before its content is read.
type Announcement struct {
	ContentLength int64 // size of the content itself in bytes; -1: unknown
	Private       bool
	Expiry        Expiry
}

// NewPaste describes a paste to be made. A client may send these options after the
// content.
type NewPaste struct {
	Filename, Extension, MediaType string

	Charset string // see meta.Paste

	UTF8, Private bool
	Expiry        Expiry
	Reserved      func(id string) bool // reports ids that must not be used; may be nil
}

// Incoming is a paste that is being uploaded. The caller gets one from Begin, calls Read and then
// Commit, and must always call Close.
type Incoming struct {
	s        *Service
	caller   accounts.Caller
	claim    content.Claim
	length   int64
	received *content.Received
}

// UploadLimit returns the largest size of a paste of the caller in bytes.
func (s *Service) UploadLimit(c accounts.Caller) int64 {
	if c.Account == "" {
		return s.state.Settings().Paste69.MaxUpload
	}
	return s.state.Settings().Paste69.MaxUploadKey
}

// Begin makes all checks of a paste that need no content. The zero Caller is
// anonymous.
func (s *Service) Begin(ctx context.Context, c accounts.Caller, a Announcement) (*Incoming, error) {
	if err := s.precheckPaste(c, a); err != nil {
		return nil, err
	}
	if c.Account == "" {
		if err := s.requireInitialized(ctx); err != nil {
			return nil, err
		}
	}
	claim := content.Claim{Account: c.Account, Anonymous: c.Account == ""}
	if err := s.content.CheckLimits(ctx, claim, a.ContentLength); err != nil && !s.state.IsRepeated(ctx) {
		return nil, err
	}
	if err := s.content.CheckLeader(); err != nil {
		return nil, err
	}
	return &Incoming{s: s, caller: c, claim: claim, length: a.ContentLength}, nil
}

// requireInitialized returns KindForbidden (not_initialized) if the cluster has never had an account. Until then, its
// operator has not decided whether it is private.
func (s *Service) requireInitialized(ctx context.Context) error {
	if s.state.Applied.RecordCounts().Accounts > 0 {
		return nil
	}

	notInitialized := &storage.Error{
		Op: "pastes.requireInitialized", Kind: storage.KindForbidden, Code: "not_initialized",
		Text: `This server is not set up yet, so it accepts no pastes. Its operator must run "ringbin init", or "ringbin init --public" for anonymous pastes`,
	}
	_, err := state.LookUpLatest(ctx, s.state, notInitialized, func() (meta.InitState, bool, error) {
		first, err := s.state.Applied.InitState()
		return first, !first.New, err
	})
	return err
}

// precheckPaste makes the checks that are possible before the content is read.
func (s *Service) precheckPaste(c accounts.Caller, a Announcement) error {
	const op = "pastes.precheckPaste"
	if err := accounts.RequirePermission(op, c, accounts.Change); err != nil {
		return err
	}
	withKey, settings := c.Account != "", s.state.Settings().Paste69
	switch {
	case !withKey && !settings.AnonymousUploads:
		return accounts.UnauthenticatedError(op, errcode.AnonymousDisabled)
	case !withKey && a.Private:
		return accounts.UnauthenticatedError(op, errcode.PrivateNeedsKey)
	case a.Expiry.Never:
		if err := checkMayNeverExpire(op, settings, withKey); err != nil {
			return err
		}
	case a.Expiry.isSet():
		if _, err := a.Expiry.Resolve(state.TruncateToSecond(s.state.Now())); err != nil {
			return err
		}
	}
	return content.CheckSize(op, s.UploadLimit(c), a.ContentLength)
}

// Read writes the content to this node's disk. It returns KindTooLarge
// (payload_too_large) if the content is too large.
func (in *Incoming) Read(ctx context.Context, body io.Reader) (err error) {
	in.received, err = in.s.content.Receive(ctx, body, in.s.UploadLimit(in.caller), in.length, HeadBytes)
	return err
}

// Head returns the first 3072 bytes of the content.
func (in *Incoming) Head() []byte { return in.received.Head }

// CID returns the CID of the content.
func (in *Incoming) CID() storage.CID { return in.received.CID }

// Commit stores the paste. It returns the paste and the secret key for deleting it. The paste has only a hash of
// that key, so only a retry can get it again.
func (in *Incoming) Commit(ctx context.Context, p NewPaste) (meta.Paste, string, error) {
	s, c := in.s, in.caller
	// The options may have changed since Begin, so they are checked again.
	if err := s.precheckPaste(c, Announcement{ContentLength: in.length, Private: p.Private, Expiry: p.Expiry}); err != nil {
		return meta.Paste{}, "", err
	}
	now := state.TruncateToSecond(s.state.Now())
	expires, err := pasteExpiry(s.state.Settings().Paste69, c.Account != "", in.received.CID.Size(), p.Expiry, now)
	if err != nil {
		return meta.Paste{}, "", err
	}
	deleteKey := ids.Random(deleteKeySymbols)
	state.KeepDeleteKey(ctx, deleteKey)
	cmd := meta.CreatePaste{
		Account: c.Account, CID: in.received.CID, Filename: p.Filename, Extension: p.Extension, MediaType: p.MediaType,
		UTF8: p.UTF8, Charset: p.Charset, Private: p.Private, Created: now, Expires: expires, DeleteKey: sha256.Sum256([]byte(deleteKey)),
	}
	made, err := ids.CreateWithRandomID("pastes.Commit", pasteIDSymbols, p.Reserved, func(id string) (meta.Paste, error) {
		cmd.ID = id
		return content.Commit[meta.Paste](ctx, s.content, c, in.claim, in.received, func(_ storage.CID, r []storage.Receipt) meta.Command {
			cmd.Receipts = r
			return cmd
		})
	})
	if err != nil {
		return meta.Paste{}, "", err
	}
	s.counts.PastesMade.Add(1)
	return made, deleteKey, nil
}

// Close removes the content from this node's disk.
func (in *Incoming) Close() {
	if in.received != nil {
		in.received.Close()
	}
}

// findUnexpired looks up a paste or short link that has not expired by this node's clock. It returns the
// record if the callback `allowed` returns nil. If the callback returns not_found, findUnexpired does the
// same work as for an unknown id. So the response time does not reveal that the record exists.
func findUnexpired[T any](ctx context.Context, s *Service, op, id string, lookup func(id string, now int64) (T, bool, error), allowed func(T) error) (T, error) {
	var none T
	if err := s.state.AwaitWithdrawals(ctx); err != nil {
		return none, err
	}
	var refused error
	v, found, err := state.LookUp(ctx, s.state, func() (T, bool, error) {
		v, found, err := lookup(id, s.state.Now())
		if found {
			refused = allowed(v)
		}
		return v, found && storage.KindOf(refused) != storage.KindNotFound, err
	})
	if err == nil && !found {
		err = state.NotFoundError(op)
	}
	if err == nil {
		err = refused
	}
	if err != nil {
		return none, err
	}
	return v, nil
}

func (s *Service) findPaste(ctx context.Context, op, id string, allowed func(owned) error) (meta.Paste, error) {
	if !ids.IsPlausible(s.state.Applied, id, pasteIDSymbols) {
		return meta.Paste{}, state.NotFoundError(op)
	}
	return findUnexpired(ctx, s, op, id, s.state.Applied.Paste, func(p meta.Paste) error { return allowed(pasteOwnership(p)) })
}

// OwnsPaste reports whether the caller owns the paste with this id. It reads local state, which may be stale. So use it
// only to decide whether an id means a paste or a short link, not for access control.
func (s *Service) OwnsPaste(c accounts.Caller, id string) bool {
	p, found, err := s.state.Applied.Paste(id, s.state.Now())
	return err == nil && found && pasteOwnership(p).ownedBy(c)
}

// requireNotHidden returns not_found for a paste or short link that is hidden from the public after an
// abuse report.
func (s *Service) requireNotHidden(op string, kind meta.ItemKind, id string) error {
	hidden, err := s.state.Applied.IsHidden(meta.Item{Kind: kind, ID: id})
	if err == nil && hidden {
		err = state.NotFoundError(op)
	}
	return err
}

func pasteOwnership(p meta.Paste) owned {
	return owned{account: p.Account, deleteKey: p.DeleteKey, private: p.Private}
}

// Paste returns a paste that the caller may read. It returns KindNotFound (not_found) if
// there is no such paste, if it is private and belongs to somebody else, or if it is
// hidden from other users because it was reported.
func (s *Service) Paste(ctx context.Context, c accounts.Caller, id string) (meta.Paste, error) {
	const op = "pastes.Paste"
	return s.findPaste(ctx, op, id, func(p owned) error {
		switch {
		case p.ownedBy(c):
			return nil
		case p.private:
			return state.NotFoundError(op)
		}
		return s.requireNotHidden(op, meta.ItemPaste, id)
	})
}

// Content returns the content of a paste. The content can still be read if the paste
// expires or is deleted after it was looked up.
func (s *Service) Content(ctx context.Context, p meta.Paste) (*content.Content, error) {
	return s.content.Open(ctx, p.CID, p.MediaType), nil
}

// FindManaged returns a paste that the caller may change, so that an API can check the conditions of a request.
func (s *Service) FindManaged(ctx context.Context, c accounts.Caller, id, deleteKey string) (meta.Paste, error) {
	return s.findManagedPaste(ctx, "pastes.FindManaged", c, id, deleteKey)
}

// findManagedPaste finds a paste that the caller may change, as its owner or with its
// delete key.
func (s *Service) findManagedPaste(ctx context.Context, op string, c accounts.Caller, id, deleteKey string) (meta.Paste, error) {
	return s.findPaste(ctx, op, id, func(p owned) error { return p.checkMayManage(op, c, deleteKey, accounts.Change) })
}

// CheckPasteKey returns a paste if the delete key is right. It changes nothing.
// CheckPasteKey returns KindNotFound (not_found) if there is no such paste, and
// KindUnauthenticated (delete_key_invalid) if the delete key is wrong.
func (s *Service) CheckPasteKey(ctx context.Context, id, deleteKey string) (meta.Paste, error) {
	return s.findManagedPaste(ctx, "pastes.CheckPasteKey", accounts.Caller{}, id, deleteKey)
}

// SetPasteExpiry changes when a paste expires. The new expiry may be at most the maximum retention
// from now. That maximum depends on whether the paste was made with an API key.
func (s *Service) SetPasteExpiry(ctx context.Context, c accounts.Caller, id, deleteKey string, e Expiry) (meta.Paste, error) {
	const op = "pastes.SetPasteExpiry"
	p, err := s.findManagedPaste(ctx, op, c, id, deleteKey)
	if err != nil {
		return meta.Paste{}, err
	}
	if !e.isSet() {
		return meta.Paste{}, invalidExpiryError(op)
	}
	expires, err := pasteExpiry(s.state.Settings().Paste69, p.Account != "", p.CID.Size(), e, state.TruncateToSecond(s.state.Now()))
	if err != nil {
		return meta.Paste{}, err
	}
	return state.Submit[meta.Paste](ctx, s.state, c, meta.SetPasteExpiry{ID: id, Expires: expires})
}

// DeletePaste deletes a paste. The caller must own it or have its delete key. With the key, the deletion is final.
func (s *Service) DeletePaste(ctx context.Context, c accounts.Caller, id, deleteKey string) error {
	if _, err := s.findManagedPaste(ctx, "pastes.DeletePaste", c, id, deleteKey); err != nil {
		return err
	}
	return s.state.RunCommandFor(ctx, c, meta.DeletePaste{ID: id, Final: deleteKey != ""})
}

// List returns a page of the caller's pastes, and the number of pastes on all pages.
func (s *Service) List(ctx context.Context, c accounts.Caller, o ListOrder) (page []meta.Paste, total int, err error) {
	if err := accounts.RequireViewPermission("pastes.List", c); err != nil {
		return nil, 0, err
	}
	if err := s.state.CatchUp(ctx); err != nil {
		return nil, 0, err
	}
	now := s.state.Now()
	return lists.SelectPage(ctx, o, lists.Pastes, func(each func(meta.Listed)) error { return s.state.Applied.ListPastes(c.Account, now, each) },
		func(id string) (meta.Paste, bool, error) { return s.state.Applied.Paste(id, now) }, func(p meta.Paste) int { return len(p.Filename) })
}

// Stats are the numbers on the statistics page.
type Stats struct {
	Pastes, Links int64 // in the cluster, with expired ones that are not yet removed
	Blobs, Bytes  int64 // stored on this node
}

// Stats returns the numbers of pastes, links and blobs. It is cheap, because it only reads existing counters.
func (s *Service) Stats() Stats {
	counts, store := s.state.Applied.RecordCounts(), s.store.Stats()
	return Stats{Pastes: counts.Pastes, Links: counts.Links, Blobs: store.Blobs, Bytes: store.Bytes}
}

// Knows reports whether this node's copy of the metadata may have a paste. It does not wait for the leader.
func (s *Service) Knows(id string) bool {
	_, found, err := s.state.Applied.Paste(id, s.state.Now())
	return found || err != nil
}
