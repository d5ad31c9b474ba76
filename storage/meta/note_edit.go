package meta

import (
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// EditNote atomically changes the fields of a note that are not nil in the command. Applying it returns the [Note]
// without title, password, CID and encrypted key.
type EditNote struct {
	Hash     string       `cbor:"1,keyasint"`
	Account  string       `cbor:"2,keyasint"`           // id of the account that edits the note
	Admin    bool         `cbor:"3,keyasint,omitempty"` // the account may edit any note
	Revision uint64       `cbor:"4,keyasint,omitempty"` // refused if the note has another revision; 0: any revision will do
	Title    *string      `cbor:"5,keyasint,omitempty"`
	Language *string      `cbor:"6,keyasint,omitempty"`
	Privacy  *Privacy     `cbor:"7,keyasint,omitempty"`
	Expires  *int64       `cbor:"8,keyasint,omitempty"` // 0: never
	Password *string      `cbor:"9,keyasint,omitempty"` // hash of the new password; empty: remove the password
	Content  *NoteContent `cbor:"10,keyasint,omitempty"`
}

// NoteContent is new content of a note.
type NoteContent struct {
	CID      storage.CID       `cbor:"1,keyasint"`
	Sealed   []byte            `cbor:"2,keyasint,omitempty"` // encrypted key of the content, for a burn-after-read note
	Receipts []storage.Receipt `cbor:"3,keyasint,omitempty"` // empty if the CID itself contains the content
}

// requireNoteReadable refuses a note that can no longer be read. A burned note is always
// reported as burned, even if it has expired since.
func (t *tx) requireNoteReadable(n Note) {
	switch {
	case n.Burned != 0:
		refuse(storage.KindGone, errcode.NoteBurned, nil)
	case n.Expired(t.now.Date):
		refuse(storage.KindGone, errcode.NoteExpired, nil)
	}
}

func refuseStaleRevision(n Note) {
	refuse(storage.KindConflict, errcode.RevisionChanged, map[string]any{"revision": int64(n.Revision)})
}

func (t *tx) editNote(h Header, c EditNote) Note {
	requireOwnAccount(h, c.Account)
	was := t.requireOwnNote(c.Hash, c.Account, c.Admin)
	t.requireNoteReadable(was)
	if c.Revision != 0 && c.Revision != was.Revision {
		refuseStaleRevision(was)
		return Note{}
	}
	n := c.applyTo(t, was)
	n.validate()
	if n.Expires != was.Expires {
		t.requireFutureExpiry(n.Expires)
	}
	if n.CID == was.CID && n.Expires == was.Expires {
		table.Put(t, noteKey(n.Hash), n)
		return n.redacted()
	}
	t.putChangedNote(n, was, c.Content)
	return n.redacted()
}

// applyTo returns the note with the edit applied.
func (c EditNote) applyTo(t *tx, n Note) Note {
	assignIfSet(&n.Title, c.Title)
	assignIfSet(&n.Language, c.Language)
	assignIfSet(&n.Privacy, c.Privacy)
	assignIfSet(&n.Expires, c.Expires)
	if c.Password != nil && *c.Password != n.Password {
		n.Password = *c.Password
		n.PasswordRevision = nextCounterValue(t, n.PasswordRevision)
	}
	if c.Content != nil {
		n.CID, n.Sealed = c.Content.CID, c.Content.Sealed
	}
	n.Revision++
	return n
}

// putChangedNote writes a note whose content or expiry has changed.
func (t *tx) putChangedNote(n, was Note, content *NoteContent) {
	b, known := readBlobRecord(t, n.CID)
	if content != nil {
		b, known = t.requireContentAllowed(n.CID, content.Receipts)
	}
	a := t.mustGetOwner(n.Account)
	if n.CID != was.CID {
		t.requireWithinQuota(a, n.CID, true, new(was.refID()))
	}
	t.putNote(a, n, &was, b, known)
}
