package transfer

import (
	"time"

	"ringbin/storage"
)

// Kind is the type of an exported or imported item, such as a paste or a short link.
type Kind string

// The kinds of items that have an id of their own.
const (
	Paste      Kind = "paste"
	Link       Kind = "link"
	Note       Kind = "note"
	Schema     Kind = "schema"
	Collection Kind = "collection"
	Bin        Kind = "bin"
)

// Kinds lists all kinds in dependency order: an item refers only to items of earlier kinds.
var Kinds = []Kind{Paste, Link, Note, Schema, Collection, Bin}

// Item describes one exported record: a paste, short link, note, schema, collection, or one version of a JSON bin. The
// API and the files of an export both use its JSON form, so fields may be added but never changed or removed.
type Item struct {
	Kind    Kind        `json:"kind"`
	ID      string      `json:"id"`
	Version int64       `json:"version,omitempty"` // of a bin; 0: its base
	Name    string      `json:"name,omitempty"`    // a file name, a title, or the name in JSONBin
	Created time.Time   `json:"created,omitzero"`
	Expires time.Time   `json:"expires,omitzero"`
	Privacy string      `json:"privacy,omitempty"` // Public, Unlisted or Private
	CID     storage.CID `json:"cid,omitzero"`      // of the content
	Uses    int64       `json:"uses,omitempty"`    // views or clicks; an import does not keep them

	Extension   string `json:"extension,omitempty"`         // of a paste
	Charset     string `json:"charset,omitempty"`           // of a paste that is text, but not valid UTF-8
	Destination string `json:"target,omitempty"`            // of a link
	DeleteKey   string `json:"delete_key_sha256,omitempty"` // of a paste or link, in hexadecimal

	Code     string `json:"code,omitempty"` // the short code of a note
	Language string `json:"language,omitempty"`
	Burn     bool   `json:"burn_after_read,omitempty"`
	Password string `json:"password_argon2id,omitempty"`

	Collection string `json:"collection,omitempty"` // of a bin
	Schema     string `json:"schema,omitempty"`     // of a collection
	XL         bool   `json:"xl,omitempty"`

	// Withheld is the reason why the content can't be exported; "": it can.
	Withheld string `json:"withheld,omitempty"`
}

// The values of Item.Privacy. Only notes can be unlisted. An import treats a missing value as Private.
const (
	Public   = "public"
	Unlisted = "unlisted"
	Private  = "private"
)

// PrivacyOf returns Private or Public.
func PrivacyOf(private bool) string {
	if private {
		return Private
	}
	return Public
}

// HasContent reports whether items of this kind have content. Links and collections have only metadata.
func (k Kind) HasContent() bool { return k != Link && k != Collection }

// Same reports whether i and o have the same content and, for short links, the same target URL. The content of
// burn-after-read notes is not compared, because it is never exported.
func (i Item) Same(o Item) bool {
	return i.Destination == o.Destination && (i.CID == o.CID || i.Burn && o.Burn)
}

// timeFromMillis returns the time for Unix milliseconds, and the zero time for 0.
func timeFromMillis(millis int64) time.Time {
	if millis == 0 {
		return time.Time{}
	}
	return time.UnixMilli(millis).UTC()
}

// timeToMillis is the reverse of timeFromMillis.
func timeToMillis(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMilli()
}
