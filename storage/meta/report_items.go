package meta

import (
	"cmp"
	"strconv"
	"strings"

	"ringbin/storage"
	"ringbin/storage/table"
)

// ItemKind is the kind of an [Item]. Its values are stored, so they must never change.
type ItemKind byte

// The kinds of items. Each comment describes the id of such an item.
const (
	ItemContent ItemKind = 'c' // content by its CID
	ItemPaste   ItemKind = 'p' // the paste's id
	ItemLink    ItemKind = 'l' // the short link's id
	ItemNote    ItemKind = 'n' // the note's hash
	ItemBin     ItemKind = 'b' // the bin's id, a slash and the number of a version; 0 is the base
	ItemXLBin   ItemKind = 'x' // the id of an extra-large (XL) bin
)

// itemKinds has all kinds of items.
var itemKinds = []ItemKind{ItemContent, ItemPaste, ItemLink, ItemNote, ItemBin, ItemXLBin}

// String returns the kind's name in the operator's API.
func (k ItemKind) String() string {
	switch k {
	case ItemContent:
		return "content"
	case ItemPaste:
		return "paste"
	case ItemLink:
		return "link"
	case ItemNote:
		return "note"
	case ItemBin, ItemXLBin:
		return "bin"
	}
	return strconv.Itoa(int(k))
}

// Item identifies one thing that a URL of this cluster shows.
type Item struct {
	Kind ItemKind `cbor:"1,keyasint"`
	ID   string   `cbor:"2,keyasint"`
}

// itemIDMax is the largest length of an item's id in bytes. A CID has up to 94.
const itemIDMax = 128

// BinItem returns the item of one version of a bin.
func BinItem(bin string, version int64) Item {
	return Item{Kind: ItemBin, ID: bin + "/" + strconv.FormatInt(version, 10)}
}

// Item returns the item that shows this version of the bin.
func (v BinVersion) Item() Item {
	if v.Bin.XL {
		return Item{Kind: ItemXLBin, ID: v.Bin.ID}
	}
	return BinItem(v.Bin.ID, v.Version)
}

// Shown describes the content or link target behind an [Item], even while it is taken down.
type Shown struct {
	Item Item

	CID    storage.CID // CID of the item's content; zero for a short link
	Target string      // target URL of a short link; empty for other items

	Name    string // file name, title, name of a bin, or content type for ItemContent; empty: none
	Account string // id of the owner's account; empty if the owner is anonymous, and for ItemContent, which can have several owners
	Created int64
	Expires int64 // 0: never
	Private bool  // only its owner can see it
	Blocked bool  // content or target is taken down
}

// Title returns a label for the item to show to the operator.
func (s Shown) Title() string {
	if s.Item.Kind == ItemContent { // its Name is only a content type
		return s.Item.ID
	}
	return cmp.Or(s.Name, s.Target, s.Item.ID)
}

// Show describes the content or link target of the item i at the time `now`, in Unix milliseconds. i
// may identify a note by its short code, and the newest version of a bin by [Latest]. The answer
// contains the item's real id. found is false if the item has expired, was burned or deleted, or if
// its bytes were erased after a takedown.
func (f *FSM) Show(i Item, now int64) (s Shown, found bool, err error) {
	err = f.viewAtOnce("Show", func(r table.Reader) {
		s, found = shownAt(r, i, now)
	})
	return s, found, err
}

func shownAt(r table.Reader, i Item, now int64) (s Shown, found bool) {
	switch i.Kind {
	case ItemContent:
		s, found = contentShown(r, i, now)
	case ItemPaste:
		var p Paste
		p, found = table.Get[Paste](r, pasteKey(i.ID))
		found = found && p.live(now)
		s = Shown{CID: p.CID, Name: p.Filename, Account: p.Account, Created: p.Created, Expires: p.Expires, Private: p.Private}
	case ItemLink:
		return linkShown(r, i, now)
	case ItemNote:
		s, found = noteShown(r, &i, now)
	case ItemBin, ItemXLBin:
		s, found = binShown(r, &i)
	}
	if !found {
		return Shown{}, false
	}
	s.Item = i
	s.Blocked = blockedAt(r, s.CID)
	return s, true
}

// contentShown finds content by its CID. Like readers, it finds the content only if it
// has an upload that has not expired.
func contentShown(r table.Reader, i Item, now int64) (Shown, bool) {
	cid, err := storage.ParseCID(i.ID)
	if err != nil {
		return Shown{}, false // no such content
	}
	b, ok := blobIn(r, cid)
	if !ok {
		return Shown{}, false
	}
	expires, uploaded := b.latestExpiry(r, cid, refUpload)
	return Shown{CID: cid, Name: b.ContentType, Expires: expires}, uploaded && expires > now
}

func linkShown(r table.Reader, i Item, now int64) (Shown, bool) {
	l, ok := links.Get(r, i.ID)
	if !ok || !l.live(now) {
		return Shown{}, false
	}
	blocked := targetBlocked(r, l.Target)
	return Shown{
		Item: i, Target: l.Target, Name: l.Title, Account: l.Account, Created: l.Created, Expires: l.Expires, Blocked: blocked,
	}, true
}

// noteShown finds a note with content. If i contains the note's short code, noteShown
// replaces the code by the hash.
func noteShown(r table.Reader, i *Item, now int64) (Shown, bool) {
	if hash, ok := text(r, noteCodeKey(i.ID)); ok {
		i.ID = hash
	}
	n, ok := table.Get[Note](r, noteKey(i.ID))
	return Shown{
		CID: n.CID, Name: n.Title, Account: n.Account, Created: n.Created, Expires: n.Expires, Private: n.Privacy == PrivacyPrivate,
	}, ok && n.HasContent() && !n.Expired(now)
}

// binShown finds one version of a bin, or an extra-large (XL) bin, and normalizes *i. It replaces
// [Latest] by the number of the newest version. A URL does not reveal whether a bin is XL, so *i
// may name a version of an XL bin; binShown then replaces it by the XL bin's item.
func binShown(r table.Reader, i *Item) (Shown, bool) {
	id, text, numbered := strings.Cut(i.ID, "/")
	if i.Kind == ItemXLBin && !numbered {
		text = "0"
	}
	version, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return Shown{}, false // no such version
	}
	v, ok := binVersionAt(r, id, version)
	if !ok {
		return Shown{}, false
	}
	*i = v.Item()
	blocked := blockedAt(r, v.CID)
	erased := v.Blocked && !blocked // a takedown erased this version, though its CID was allowed again later
	return Shown{CID: v.CID, Name: v.Bin.Name, Account: v.Bin.Account, Created: v.Bin.Created, Private: v.Bin.Private}, !erased
}
