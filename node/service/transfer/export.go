// Package transfer exports and imports an account's pastes, short links, notes, JSON bins, collections
// and schemas, and keeps their ids. Files and S3 buckets are transferred through their own APIs.
//
// Exporting needs the account's key for the HashBin API, which already gives access to the same items
// through a web login. Only the operator may import, because the importer chooses the ids.
package transfer

import (
	"context"
	"encoding/hex"
	"slices"

	"ringbin/node/fairshare"
	"ringbin/node/service/accounts"
	"ringbin/node/service/content"
	"ringbin/node/service/lists"
	"ringbin/node/service/notes"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Service exports and imports an account's pastes, short links, notes, JSON bins, collections and schemas.
type Service struct {
	state    *state.State
	accounts *accounts.Service
	content  *content.Service
	notes    *notes.Service
	reserved func(id string) bool
}

// New returns a Service.
func New(st *state.State, a *accounts.Service, c *content.Service, n *notes.Service) *Service {
	return &Service{state: st, accounts: a, content: c, notes: n, reserved: func(string) bool { return false }}
}

// SetReserved sets the function that reports whether an id collides with one of the node's own URL
// paths. A paste with such an id could not be read. Call SetReserved before the first request.
func (s *Service) SetReserved(reserved func(id string) bool) { s.reserved = reserved }

// PageMax is the usual number of items in a page of an export. Each version of a JSON bin is one item. A bin's versions
// are never split across pages, so a page can be longer.
const PageMax = 500

// pageBytesMax is the size of the names and URLs after which a page ends early.
const pageBytesMax = 1 << 20

// The reasons why content can't be exported, as reported in Item.Withheld.
const (
	withheldBurn      = "burn-after-read notes cannot be exported"
	withheldTakenDown = "the operator took it down"
)

// notePrivacies has the word for each meta.Privacy.
var notePrivacies = []string{meta.PrivacyPublic: Public, meta.PrivacyUnlisted: Unlisted, meta.PrivacyPrivate: Private}

// authorizeExport checks that the caller may export its account. It then waits until this node has applied all
// committed writes.
func (s *Service) authorizeExport(ctx context.Context, op string, c accounts.Caller, kind Kind) error {
	if c.Account == "" || !c.ManagesKeys(c.Account) {
		return accounts.UnauthenticatedError(op, errcode.AuthInvalid)
	}
	if !slices.Contains(Kinds, kind) {
		return unknownKindError(op)
	}
	return s.state.CatchUp(ctx)
}

func unknownKindError(op string) error {
	return invalidParameterError(op, "kind", "one of: paste, link, note, schema, collection, bin")
}

func invalidParameterError(op, field, want string) error {
	return storage.Invalid(op, errcode.InvalidParameter, field, want)
}

// Items returns a page of the caller's items of one kind, such as pastes, sorted by id. The cursor is the last id of
// the previous page. So creating or deleting items between two requests never causes others to be skipped.
func (s *Service) Items(ctx context.Context, c accounts.Caller, kind Kind, cursor string) (page state.Page[Item], err error) {
	if err := s.authorizeExport(ctx, "transfer.Items", c, kind); err != nil {
		return page, err
	}
	var first []string
	cut := func() {
		slices.Sort(first)
		first = first[:min(len(first), PageMax+1)]
	}
	err = s.forEachID(c.Account, kind, func(id string) {
		if id > cursor {
			first = append(first, id)
		}
		if len(first) > 2*PageMax {
			cut()
		}
	})
	if err != nil {
		return page, err
	}
	cut()
	return fairshare.Load(ctx, "transfer.Items", func(m *fairshare.Meter) (state.Page[Item], error) {
		return s.readItems(c.Account, kind, first, lists.Budget(m))
	})
}

// readItems returns the page that begins with the ids in `first`.
func (s *Service) readItems(account string, kind Kind, first []string, budget meta.Budget) (page state.Page[Item], err error) {
	pageBytes := 0
	for n, id := range first {
		if n == PageMax || len(page.Items) >= PageMax || pageBytes >= pageBytesMax {
			page.Next = first[n-1]
			break
		}
		for version, more := int64(0), true; more; version++ {
			item, found, err := s.findItem(account, kind, id, version)
			textBytes := len(item.Name) + len(item.Destination)
			if err != nil || found && !budget(textBytes) {
				return page, err
			}
			if more = found; found {
				page.Items, pageBytes = append(page.Items, item), pageBytes+textBytes
			}
		}
	}
	return page, nil
}

// forEachID calls `each` with the id of every item of the given kind (paste, link, etc.) in an account, in any order.
func (s *Service) forEachID(account string, kind Kind, each func(id string)) error {
	applied, now := s.state.Applied, s.state.Now()
	listed := func(l meta.Listed) { each(string(l.ID)) }
	switch kind {
	case Paste:
		return applied.ListPastes(account, now, listed)
	case Link:
		return applied.ListLinks(account, now, listed)
	case Note:
		return applied.ListNotes(account, now, listed)
	case Schema:
		return applied.ListSchemaDocs(account, each)
	case Bin:
		return applied.ListBins(account, each)
	case Collection:
	}
	return applied.ListCollections(account, each)
}

// findItem looks up one item of an account. Items of other accounts are reported as not found.
func (s *Service) findItem(account string, kind Kind, id string, version int64) (item Item, found bool, err error) {
	if version != 0 && kind != Bin {
		return item, false, nil
	}
	item, owner, err := s.describeItem(kind, id, version)
	if err != nil || owner == "" || owner != account {
		return Item{}, false, err
	}
	item.Kind, item.ID, item.Version = kind, id, version
	if item.Withheld != "" {
		item.CID = storage.CID{} // the CID of short content contains its bytes
	}
	return item, true, nil
}

// describeItem looks up a paste, link or other record, and returns it as an Item with the fields of its kind filled in.
// The result `owner` is the record's account, or "" if there is no such record.
func (s *Service) describeItem(kind Kind, id string, version int64) (item Item, owner string, err error) {
	applied, now := s.state.Applied, s.state.Now()
	switch kind {
	case Paste:
		p, _, err := applied.Paste(id, now)
		return Item{
			Name: p.Filename, Created: timeFromMillis(p.Created), Expires: timeFromMillis(p.Expires), Privacy: PrivacyOf(p.Private), CID: p.CID, Uses: p.Views,
			Extension: p.Extension, Charset: p.Charset, DeleteKey: hex.EncodeToString(p.DeleteKey[:]),
		}, p.Account, err
	case Link:
		l, _, err := applied.Link(id, now)
		return Item{
			Name: l.Title, Created: timeFromMillis(l.Created), Expires: timeFromMillis(l.Expires), Uses: l.Clicks, Destination: l.Destination,
			DeleteKey: hex.EncodeToString(l.DeleteKey[:]),
		}, l.Account, err
	case Note:
		n, _, err := applied.Note(id)
		if !n.HasContent() || n.Expired(now) {
			return item, "", err
		}
		return Item{
			Name: n.Title, Created: timeFromMillis(n.Created), Expires: timeFromMillis(n.Expires), Privacy: notePrivacies[n.Privacy], CID: n.CID, Uses: n.Views,
			Code: n.Code, Language: n.Language, Burn: n.Burn, Password: n.Password, Withheld: reasonIf(n.Burn, withheldBurn),
		}, n.Account, err
	case Schema:
		d, _, err := applied.SchemaDoc(id)
		return Item{Name: d.Name, Created: timeFromMillis(d.Created), CID: d.CID, Withheld: reasonIf(d.TakenDown, withheldTakenDown)}, d.Account, err
	case Collection:
		c, _, err := applied.Collection(id)
		return Item{Name: c.Name, Created: timeFromMillis(c.Created), Schema: c.SchemaDoc}, c.Account, err
	case Bin:
	}
	v, found, err := applied.BinVersion(id, version)
	if !found {
		return item, "", err
	}
	b := v.Bin
	return Item{
		Name: b.Name, Created: timeFromMillis(b.Created), Privacy: PrivacyOf(b.Private), CID: v.CID, Collection: b.Collection, XL: b.XL,
		Withheld: reasonIf(v.Blocked, withheldTakenDown),
	}, b.Account, err
}

func reasonIf(applies bool, reason string) string {
	if applies {
		return reason
	}
	return ""
}

// Content opens the content of one of the caller's items for export, without counting a view. The caller must close
// the result. Content returns KindNotFound (not_found) if the account has no such item, if it is a burn-after-read
// note, or if the operator took it down.
func (s *Service) Content(ctx context.Context, c accounts.Caller, kind Kind, id string, version int64) (*content.Content, error) {
	const op = "transfer.Content"
	if err := s.authorizeExport(ctx, op, c, kind); err != nil {
		return nil, err
	}
	item, found, err := s.findItem(c.Account, kind, id, version)
	if err != nil {
		return nil, err
	}
	if !found || item.Withheld != "" || !kind.HasContent() {
		return nil, state.NotFoundError(op)
	}
	return s.content.Open(ctx, item.CID, "application/octet-stream"), nil
}

// Quotas returns the quotas of the caller's account.
func (s *Service) Quotas(ctx context.Context, c accounts.Caller) ([]meta.Quota, error) {
	a, err := s.accounts.Account(ctx, c)
	if err != nil {
		return nil, err
	}
	return s.state.Settings().Quotas(a), nil
}
