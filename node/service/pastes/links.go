package pastes

import (
	"context"
	"crypto/sha256"
	"strings"

	"ringbin/node/fairshare"
	"ringbin/node/internal/ids"
	"ringbin/node/service/accounts"
	"ringbin/node/service/content"
	"ringbin/node/service/lists"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// linkIDSymbols is the length of a short link's id in characters, unless its owner chose it.
const linkIDSymbols = 6

// Length limits of an "ending", which is a custom id that the owner chose for a short link.
const (
	customIDMin = 3
	customIDMax = 64
)

// IsCustomID reports whether id is valid as the custom id of a short link, the last part of the link's URL.
func IsCustomID(id string) bool {
	return len(id) >= customIDMin && len(id) <= customIDMax && ids.IsAlphanumeric(strings.NewReplacer("-", "", "_", "").Replace(id))
}

// NewLink describes a short link to be made.
type NewLink struct {
	Destination, Title string
	CustomID           string // the id that the owner chose; "": a random id
	Expiry             Expiry
	Reserved           func(id string) bool // reports ids that must not be used; may be nil
}

// CreateLink makes a short link for the caller's account and returns it with its delete key, which
// can't be shown again. It returns KindUnauthenticated (auth_missing) if the caller has no account.
// It returns KindInvalid if the expiry is not valid (expiry_invalid) or not in the future
// (expiry_not_future). A custom id (l.CustomID) goes to the first caller who asks for it. Later
// callers get KindConflict (ending_taken), even after the link is gone.
func (s *Service) CreateLink(ctx context.Context, c accounts.Caller, l NewLink) (meta.Link, string, error) {
	const op = "pastes.CreateLink"
	if err := accounts.RequireAccount(op, c); err != nil {
		return meta.Link{}, "", err
	}
	if err := accounts.RequirePermission(op, c, accounts.Change); err != nil {
		return meta.Link{}, "", err
	}
	now := state.TruncateToSecond(s.state.Now())
	expires, err := linkExpiry(l.Expiry, now)
	if err != nil {
		return meta.Link{}, "", err
	}
	deleteKey := ids.Random(deleteKeySymbols)
	state.KeepDeleteKey(ctx, deleteKey)
	create := func(id string) (meta.Link, error) {
		made, err := state.Submit[meta.Link](ctx, s.state, c, meta.CreateLink{
			ID: id, Account: c.Account, Destination: l.Destination, Title: l.Title, Created: now, Expires: expires,
			DeleteKey: sha256.Sum256([]byte(deleteKey)), Chosen: l.CustomID != "",
		})
		return made, content.ExplainQuotaError(err)
	}
	var made meta.Link
	if l.CustomID == "" {
		made, err = ids.CreateWithRandomID(op, linkIDSymbols, l.Reserved, create)
	} else {
		made, err = createWithCustomID(op, l, create)
	}
	if err != nil {
		return meta.Link{}, "", err
	}
	s.counts.LinksMade.Add(1)
	return made, deleteKey, nil
}

// createWithCustomID creates a link under the custom id in l.CustomID.
func createWithCustomID(op string, l NewLink, create func(id string) (meta.Link, error)) (made meta.Link, err error) {
	if !IsCustomID(l.CustomID) {
		return made, &storage.Error{
			Op: op, Kind: storage.KindInvalid, Code: errcode.InvalidParameter, Field: "ending",
			Text: "An ending has 3 to 64 letters, digits, hyphens and underscores",
		}
	}
	taken := &storage.Error{Op: op, Kind: storage.KindConflict, Code: errcode.EndingTaken, Text: "This ending is taken, or was: choose another one"}
	if l.Reserved != nil && l.Reserved(l.CustomID) {
		return made, taken
	}
	if made, err = create(l.CustomID); storage.CodeOf(err) == errcode.IDTaken {
		return made, taken
	}
	return made, err
}

// Link returns a short link so that a visitor can follow it. It returns KindNotFound
// (not_found) if there is no such link, or if the link is hidden because it was
// reported.
func (s *Service) Link(ctx context.Context, id string) (meta.Link, error) {
	const op = "pastes.Link"
	return s.findLink(ctx, op, id, func(owned) error { return s.requireNotHidden(op, meta.ItemLink, id) })
}

func (s *Service) findLink(ctx context.Context, op, id string, allowed func(owned) error) (meta.Link, error) {
	if !IsCustomID(id) {
		return meta.Link{}, state.NotFoundError(op)
	}
	return findUnexpired(ctx, s, op, id, s.state.Applied.Link, func(l meta.Link) error { return allowed(linkOwnership(l)) })
}

func linkOwnership(l meta.Link) owned { return owned{account: l.Account, deleteKey: l.DeleteKey} }

// OwnLink returns a short link if the caller owns it, and an error otherwise.
func (s *Service) OwnLink(ctx context.Context, c accounts.Caller, id string) (meta.Link, error) {
	return s.findManagedLink(ctx, "pastes.OwnLink", c, id, "", accounts.See)
}

// FindManagedLink returns a short link that the caller may change.
func (s *Service) FindManagedLink(ctx context.Context, c accounts.Caller, id, deleteKey string) (meta.Link, error) {
	return s.findManagedLink(ctx, "pastes.FindManagedLink", c, id, deleteKey, accounts.Change)
}

// findManagedLink finds a short link that the caller may change, as its owner or with
// its delete key.
func (s *Service) findManagedLink(ctx context.Context, op string, c accounts.Caller, id, deleteKey string, permission accounts.Permission) (meta.Link, error) {
	return s.findLink(ctx, op, id, func(l owned) error { return l.checkMayManage(op, c, deleteKey, permission) })
}

// CheckLinkKey returns a short link if the delete key is right. It changes nothing.
// CheckLinkKey returns KindNotFound (not_found) if there is no such link, and
// KindUnauthenticated (delete_key_invalid) if the delete key is wrong.
func (s *Service) CheckLinkKey(ctx context.Context, id, deleteKey string) (meta.Link, error) {
	return s.findManagedLink(ctx, "pastes.CheckLinkKey", accounts.Caller{}, id, deleteKey, accounts.Change)
}

// SetLinkExpiry changes when a short link expires. A link may also never expire.
func (s *Service) SetLinkExpiry(ctx context.Context, c accounts.Caller, id, deleteKey string, e Expiry) (meta.Link, error) {
	const op = "pastes.SetLinkExpiry"
	if _, err := s.findManagedLink(ctx, op, c, id, deleteKey, accounts.Change); err != nil {
		return meta.Link{}, err
	}
	if !e.isSet() {
		return meta.Link{}, invalidExpiryError(op)
	}
	expires, err := linkExpiry(e, state.TruncateToSecond(s.state.Now()))
	if err != nil {
		return meta.Link{}, err
	}
	return state.Submit[meta.Link](ctx, s.state, c, meta.SetLinkExpiry{ID: id, Expires: expires})
}

// UpdateLink changes a short link's destination and title; a nil argument leaves its field unchanged. It returns
// KindConflict (link_reported) while an abuse report about the link awaits the operator's decision.
func (s *Service) UpdateLink(ctx context.Context, c accounts.Caller, id, deleteKey string, destination, title *string) (meta.Link, error) {
	const op = "pastes.UpdateLink"
	if _, err := s.findManagedLink(ctx, op, c, id, deleteKey, accounts.Change); err != nil {
		return meta.Link{}, err
	}
	l, err := state.Submit[meta.Link](ctx, s.state, c, meta.UpdateLink{ID: id, Destination: destination, Title: title})
	if storage.CodeOf(err) == errcode.LinkReported {
		err = &storage.Error{Op: op, Kind: storage.KindConflict, Code: errcode.LinkReported, Text: "This link has been reported and cannot be changed until the operator has reviewed it"}
	}
	return l, content.ExplainQuotaError(err)
}

// DeleteLink deletes a short link. The caller must own it or have its delete key.
func (s *Service) DeleteLink(ctx context.Context, c accounts.Caller, id, deleteKey string) error {
	if _, err := s.findManagedLink(ctx, "pastes.DeleteLink", c, id, deleteKey, accounts.Change); err != nil {
		return err
	}
	return s.state.RunCommandFor(ctx, c, meta.DeleteLink{ID: id})
}

// Links returns a page of the caller's short links, and the number of links on all
// pages.
func (s *Service) Links(ctx context.Context, c accounts.Caller, o ListOrder) (page []meta.Link, total int, err error) {
	if err := accounts.RequireViewPermission("pastes.Links", c); err != nil {
		return nil, 0, err
	}
	if err := s.state.CatchUp(ctx); err != nil {
		return nil, 0, err
	}
	now := s.state.Now()
	return lists.SelectPage(ctx, o, lists.Links, func(each func(meta.Listed)) error { return s.state.Applied.ListLinks(c.Account, now, each) },
		func(id string) (meta.Link, bool, error) { return s.state.Applied.Link(id, now) }, func(l meta.Link) int { return len(l.Destination) + len(l.Title) })
}

// LinkStats is a short link with the numbers of its clicks.
type LinkStats struct {
	Link meta.Link
	Days []meta.LinkDay // in the order of time; days without clicks are left out
}

// LinkStats returns a short link's clicks per day, for the days in the interval [from, to]. The caller must own the
// link. Days are counted from 1970-01-01 in UTC.
func (s *Service) LinkStats(ctx context.Context, c accounts.Caller, id string, from, to int32) (LinkStats, error) {
	l, err := s.OwnLink(ctx, c, id)
	if err != nil {
		return LinkStats{}, err
	}
	const countMemory = 128 // bytes of a name's count in its day and in a ranking
	days, err := fairshare.Load(ctx, "pastes.LinkStats", func(m *fairshare.Meter) ([]meta.LinkDay, error) {
		return s.state.Applied.LinkClicksWithin(id, from, to, func(nameBytes int) bool { return m.Add(int64(countMemory + nameBytes)) })
	})
	return LinkStats{Link: l, Days: days}, err
}
