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

// Kinds of [Item] that visitors can report as abuse. The comment on each kind describes its Item.ID.
const (
	ItemContent ItemKind = 'c' // content by its CID
	ItemPaste   ItemKind = 'p' // the paste's id
	ItemLink    ItemKind = 'l' // the short link's id
	ItemNote    ItemKind = 'n' // the note's hash
	ItemBin     ItemKind = 'b' // the bin's id, a slash and the number of a version; 0 is the base
	ItemXLBin   ItemKind = 'x' // the id of an extra-large (XL) bin
	ItemObject  ItemKind = 'o' // an S3 object, see [ObjectItem]; from Level5 on
)

// itemKinds lists every valid ItemKind.
var itemKinds = []ItemKind{ItemContent, ItemPaste, ItemLink, ItemNote, ItemBin, ItemXLBin, ItemObject}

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
	case ItemObject:
		return "object"
	}
	return strconv.Itoa(int(k))
}

// Item identifies something that visitors can report as abuse: an upload, a paste, a short link, a note, a bin or
// an S3 object.
type Item struct {
	Kind ItemKind `cbor:"1,keyasint"`
	ID   string   `cbor:"2,keyasint"`
}

// itemIDMax is the maximum length of Item.ID in bytes. It leaves room for a CID, which has up to 94 bytes.
// The id of an ItemObject may be longer, and is limited by the object that it must name.
const itemIDMax = 128

// BinItem returns the [Item] that identifies one version of a bin in abuse reports.
func BinItem(bin string, version int64) Item {
	return Item{Kind: ItemBin, ID: bin + "/" + strconv.FormatInt(version, 10)}
}

// Item returns the [Item] that identifies this bin version in abuse reports.
func (v BinVersion) Item() Item {
	if v.Bin.XL {
		return Item{Kind: ItemXLBin, ID: v.Bin.ID}
	}
	return BinItem(v.Bin.ID, v.Version)
}

// ItemDetails describes the content or link target behind an [Item], even while it is taken down.
type ItemDetails struct {
	Item Item

	CID         storage.CID // CID of the item's content; zero for a short link
	Destination string      // URL behind a short link; empty for other items

	Name    string // file name, title, name of a bin, key of an object, or content type for ItemContent; empty: none
	Account string // id of the owner's account; empty if the owner is anonymous, and for ItemContent, which can have several owners
	Created int64
	Expires int64 // 0: never
	Private bool  // only its owner can see it
	Blocked bool  // content or target is taken down

	HasOwnKey bool // it is encrypted by the cluster, so other uploads of the same content have other CIDs
	HasParts  bool // CID is only its first part
}

// Title returns a label for the item to show to the operator.
func (s ItemDetails) Title() string {
	if s.Item.Kind == ItemContent { // its Name is only a content type
		return s.Item.ID
	}
	return cmp.Or(s.Name, s.Destination, s.Item.ID)
}

// DescribeItem describes the content or link target behind the item i at the time `now`, in Unix milliseconds. The id
// in i may be an alias, such as a note's short code or the bin version [Latest]; the result has the canonical id. The
// bool is false if the item has expired, was deleted or burned after reading, or was erased after a takedown.
func (f *FSM) DescribeItem(i Item, now int64) (s ItemDetails, found bool, err error) {
	err = f.viewSnapshot("DescribeItem", func(r table.Reader) {
		s, found = readItemDetails(r, i, now)
	})
	return s, found, err
}

func readItemDetails(r table.Reader, i Item, now int64) (s ItemDetails, found bool) {
	switch i.Kind {
	case ItemContent:
		s, found = contentDetails(r, i, now)
	case ItemPaste:
		var p Paste
		p, found = table.Get[Paste](r, pasteKey(i.ID))
		found = found && p.isLive(now)
		s = ItemDetails{CID: p.CID, Name: p.Filename, Account: p.Account, Created: p.Created, Expires: p.Expires, Private: p.Private}
	case ItemLink:
		return linkDetails(r, i, now)
	case ItemObject:
		return objectDetails(r, i, now)
	case ItemNote:
		s, found = noteDetails(r, &i, now)
	case ItemBin, ItemXLBin:
		s, found = binDetails(r, &i)
	}
	if !found {
		return ItemDetails{}, false
	}
	s.Item = i
	s.Blocked = isTakenDown(r, s.CID)
	return s, true
}

// contentDetails describes the content whose CID is i.ID. It returns false unless the content has an unexpired upload,
// because only then can visitors read it by its CID.
func contentDetails(r table.Reader, i Item, now int64) (ItemDetails, bool) {
	cid, err := storage.ParseCID(i.ID)
	if err != nil {
		return ItemDetails{}, false // no such content
	}
	b, ok := readBlobRecord(r, cid)
	if !ok {
		return ItemDetails{}, false
	}
	expires, served := b.uploadExpiry(r, cid, now)
	return ItemDetails{CID: cid, Name: b.contentTypeOf(b.earliestUpload(r, cid, now)), Expires: expires}, served
}

func linkDetails(r table.Reader, i Item, now int64) (ItemDetails, bool) {
	l, ok := links.Get(r, i.ID)
	if !ok || !l.isLive(now) {
		return ItemDetails{}, false
	}
	blocked := isDestinationBlocked(r, l.Destination)
	return ItemDetails{
		Item: i, Destination: l.Destination, Name: l.Title, Account: l.Account, Created: l.Created, Expires: l.Expires, Blocked: blocked,
	}, true
}

// noteDetails finds a note with content. If i contains the note's short code, noteDetails
// replaces the code by the hash.
func noteDetails(r table.Reader, i *Item, now int64) (ItemDetails, bool) {
	if hash, ok := readString(r, noteCodeKey(i.ID)); ok {
		i.ID = hash
	}
	n, ok := table.Get[Note](r, noteKey(i.ID))
	return ItemDetails{
		CID: n.CID, Name: n.Title, Account: n.Account, Created: n.Created, Expires: n.Expires, Private: n.Privacy == PrivacyPrivate,
		HasOwnKey: n.Burn,
	}, ok && n.HasContent() && !n.Expired(now)
}

// binDetails describes the bin version that *i names, and rewrites *i to its canonical form. The alias [Latest] becomes
// the newest version's number. An extra-large (XL) bin, which has no versions, gets the kind ItemXLBin; callers can't
// tell from a URL whether a bin is XL.
func binDetails(r table.Reader, i *Item) (ItemDetails, bool) {
	id, text, numbered := strings.Cut(i.ID, "/")
	if i.Kind == ItemXLBin && !numbered {
		text = "0"
	}
	version, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return ItemDetails{}, false // no such version
	}
	v, ok := readBinVersion(r, id, version)
	if !ok {
		return ItemDetails{}, false
	}
	*i = v.Item()
	blocked := isTakenDown(r, v.CID)
	erased := v.Blocked && !blocked // a takedown erased this version, though its CID was allowed again later
	return ItemDetails{CID: v.CID, Name: v.Bin.Name, Account: v.Bin.Account, Created: v.Bin.Created, Private: v.Bin.Private}, !erased
}
