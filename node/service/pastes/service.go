// Package pastes manages the pastes and short links of Paste69. It decides who may
// make, read, change and delete them, and how long they are kept.
package pastes

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"io"

	"ringbin/node/service/accounts"
	"ringbin/node/service/content"
	"ringbin/node/service/counters"
	"ringbin/node/service/lists"
	"ringbin/node/service/spool"
	"ringbin/node/service/state"
	"ringbin/storage/blob"
	"ringbin/storage/errcode"
)

// Service manages pastes and short links.
type Service struct {
	state    *state.State
	accounts *accounts.Service
	content  *content.Service
	counts   *counters.Counts
	store    *blob.Store
}

// New returns a Service. It uses store, this node's blob store, only for statistics.
func New(st *state.State, a *accounts.Service, c *content.Service, n *counters.Counts, store *blob.Store) *Service {
	return &Service{state: st, accounts: a, content: c, counts: n, store: store}
}

// Keep wraps a body in a reader that keeps the bytes in this node's spool, so that they can be read
// twice. The caller closes the reader.
func (s *Service) Keep(ctx context.Context, body io.Reader) *spool.TwiceRead {
	return s.content.Keep(ctx, body)
}

// ListOrder selects a page of a list and its order.
type ListOrder = lists.Order

// deleteKeySymbols is the length of a delete key in characters. That gives 190 random bits.
const deleteKeySymbols = 32

// owned has the fields of a paste or short link that decide who may change it.
type owned struct {
	account   string // empty: it has no owner
	deleteKey [32]byte
	private   bool
}

// ownedBy reports whether the caller's account is the owner, and the caller's key or login may see
// the account's data.
func (p owned) ownedBy(c accounts.Caller) bool {
	return p.account != "" && p.account == c.Account && c.May(accounts.See)
}

func (p owned) matchesDeleteKey(deleteKey string) bool {
	hash := sha256.Sum256([]byte(deleteKey))
	return subtle.ConstantTimeCompare(hash[:], p.deleteKey[:]) == 1
}

// checkMayManage returns nil if the caller may manage a paste or short link. The caller needs the right delete key,
// or must be the owner with credentials that allow the action. Other callers get an error, which is
// not_found if the paste is private.
func (p owned) checkMayManage(op string, c accounts.Caller, deleteKey string, permission accounts.Permission) error {
	switch {
	case deleteKey != "" && p.matchesDeleteKey(deleteKey):
		return nil
	case p.account != "" && p.account == c.Account:
		return accounts.RequirePermission(op, c, permission)
	case p.private:
		return state.NotFoundError(op)
	case deleteKey != "":
		return accounts.UnauthenticatedError(op, errcode.DeleteKeyInvalid)
	case c.Account != "":
		return accounts.NotAuthorizedError(op)
	}
	return accounts.UnauthenticatedError(op, errcode.AuthMissing)
}

// KeyInfo describes a key to its owner.
type KeyInfo struct {
	Name, Email      string
	EmailVerified    bool
	Created          int64 // Unix milliseconds
	MaxUpload        int64 // bytes
	MinDays, MaxDays int64 // retention of the largest and of the smallest pastes
}

// KeyInfo returns a description of the caller's key and of the limits that apply to it.
// It returns KindUnauthenticated (auth_missing) if the caller has no account, and
// KindNotFound (not_found) if the account or the key does not exist.
func (s *Service) KeyInfo(_ context.Context, c accounts.Caller) (KeyInfo, error) {
	const op = "pastes.KeyInfo"
	if err := accounts.RequireAccount(op, c); err != nil {
		return KeyInfo{}, err
	}
	a, err := s.accounts.ByID(c.Account)
	if err != nil {
		return KeyInfo{}, err
	}
	k, found, err := s.state.Applied.Key(c.Key)
	if err != nil {
		return KeyInfo{}, err
	}
	if !found || k.Account != c.Account {
		return KeyInfo{}, state.NotFoundError(op)
	}

	info := KeyInfo{Name: k.Name, Email: a.Email, EmailVerified: a.Email != "", Created: k.Created, MaxUpload: s.UploadLimit(c)}
	if a.Email == "" {
		info.Email = a.UnverifiedEmail
	}
	info.MinDays, info.MaxDays = retentionBoundsDays(s.state.Settings().Paste69, true)
	return info, nil
}
