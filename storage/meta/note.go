package meta

import (
	"cmp"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// Privacy decides who can find a note and who may read it.
type Privacy uint8

// Values of Privacy, the most open one first.
const (
	PrivacyPublic Privacy = iota
	PrivacyUnlisted
	PrivacyPrivate // only its owner can read it; for all others it does not exist
	privacyEnd
)

// Note is a paste of the PasteWizard API. Its content is removed when the note expires,
// or when it is burned: deleted by its first reader. The record stays longer, so that
// readers can learn how the note ended.
type Note struct {
	Hash     string  `cbor:"1,keyasint"` // id of the note
	Code     string  `cbor:"2,keyasint"` // second, shorter id
	Account  string  `cbor:"3,keyasint"` // id of the account that owns the note; never changes
	Title    string  `cbor:"4,keyasint,omitempty"`
	Language string  `cbor:"5,keyasint"`
	Privacy  Privacy `cbor:"6,keyasint,omitempty"`
	Burn     bool    `cbor:"7,keyasint,omitempty"` // the first reader burns it; never changes
	Password string  `cbor:"8,keyasint,omitempty"` // hash of the password; empty: the note has none

	PasswordRevision uint64 `cbor:"9,keyasint,omitempty"` // grows each time that the password changes

	CID    storage.CID `cbor:"10,keyasint"`           // zero once the content is gone; content is never empty
	Sealed []byte      `cbor:"11,keyasint,omitempty"` // encrypted content key, while a burn-after-read note has content

	Created  int64     `cbor:"12,keyasint"`
	Expires  int64     `cbor:"13,keyasint,omitempty"` // 0: never
	Revision uint64    `cbor:"14,keyasint"`           // 1 at creation, one more with each edit
	Views    int64     `cbor:"15,keyasint,omitempty"`
	Burned   int64     `cbor:"16,keyasint,omitempty"` // when it was burned; 0: it was not
	BurnedBy RequestID `cbor:"17,keyasint"`           // request that burned it

	RemovalTime int64 `cbor:"18,keyasint,omitempty"` // when the record of an expired note is removed; 0 while the note has content
}

// HasContent reports whether the note has content. An expired note keeps its content
// until a [Sweep] command removes it.
func (n Note) HasContent() bool { return n.CID != storage.CID{} }

// Expired reports whether the note has expired at the time now, in Unix milliseconds.
func (n Note) Expired(now int64) bool { return n.Expires != 0 && n.Expires <= now }

// Forgotten reports whether a note expired so long ago that it is treated as unknown, even if its record still exists.
// It is never true for a burned note (one that was deleted when it was first read).
func (n Note) Forgotten(now, keepDays int64) bool {
	return n.Burned == 0 && n.Expired(now) && n.recordRemovalTime(keepDays) <= now
}

func (n Note) recordRemovalTime(keepDays int64) int64 { return n.Expires + keepDays*dayMillis }

// redacted returns the note without title, password, CID and content key. Commands return only this form: their
// results are stored for retries, and would keep these fields after a burn-after-read note has been erased.
func (n Note) redacted() Note {
	n.Title, n.Password, n.CID, n.Sealed = "", "", storage.CID{}, nil
	return n
}

// CreateNote makes a note, if the receipts from storage nodes prove that enough of them
// have synced its content to disk. Like all commands on notes, it returns the [Note]
// without title, password, CID and encrypted key.
type CreateNote struct {
	Hash     string            `cbor:"1,keyasint"`
	Code     string            `cbor:"2,keyasint"`
	Account  string            `cbor:"3,keyasint"`
	Title    string            `cbor:"4,keyasint,omitempty"`
	Language string            `cbor:"5,keyasint"`
	Privacy  Privacy           `cbor:"6,keyasint,omitempty"`
	Burn     bool              `cbor:"7,keyasint,omitempty"`
	Password string            `cbor:"8,keyasint,omitempty"` // hash of the password; empty: the note has none
	CID      storage.CID       `cbor:"9,keyasint"`           // CID of the content, which is encrypted in a burn-after-read note
	Sealed   []byte            `cbor:"10,keyasint,omitempty"`
	Created  int64             `cbor:"11,keyasint"`
	Expires  int64             `cbor:"12,keyasint,omitempty"` // 0: never
	Receipts []storage.Receipt `cbor:"13,keyasint,omitempty"` // empty if the CID itself contains the content
	Imported bool              `cbor:"14,keyasint,omitempty"` // hash and code are from another host
}

// DeleteNote removes a note, also an expired or burned one; applying it returns the
// removed [Note].
type DeleteNote struct {
	Hash    string `cbor:"1,keyasint"`
	Account string `cbor:"2,keyasint"`           // id of the account that deletes the note
	Admin   bool   `cbor:"3,keyasint,omitempty"` // the account may delete any note
}

// Limits of a note's fields, in bytes. The node that receives a user's request enforces stricter limits.
const (
	noteTitleMax    = 4 * 255 // a character has up to 4 bytes
	noteLanguageMax = 64
	notePasswordMax = 512
)

func noteKey(hash string) []byte { return key(tableNotes).str(hash) }

func noteCodeKey(code string) []byte { return key(tableNoteCodes).str(code) }

// refID returns the id of the reference that keeps the note's content stored.
func (n Note) refID() refID { return refID{cid: n.CID, kind: refNote, holder: n.Hash} }

func (n Note) toRefRecord() refRecord {
	r := refRecord{Uploaded: n.Created, Expires: n.Expires, Account: n.Account, Graceless: n.Burn}
	r.Expires = cmp.Or(r.Expires, never)
	return r
}

// validate refuses the command if any field of the note is invalid.
func (n Note) validate() {
	refuseInvalidIf(len(n.Title) > noteTitleMax, "title", "at most 1020 bytes")
	refuseInvalidIf(n.Language == "" || len(n.Language) > noteLanguageMax, "language", "1 to 64 bytes")
	refuseInvalidIf(n.Privacy >= privacyEnd, "privacy", "public, unlisted or private")
	refuseInvalidIf(len(n.Password) > notePasswordMax, "password", "a hash of at most 512 bytes")
	refuseInvalidIf(!n.HasContent(), "content", "not empty")
	refuseInvalidIf(n.Burn != (len(n.Sealed) > 0) || len(n.Sealed) > sealedMax, "sealed", "1 to 1024 bytes, of a note that burns only")
}

func (t *tx) createNote(h Header, c CreateNote) Note {
	requireOwnAccount(h, c.Account)
	requireOperatorImport(h, c.Account, c.Imported)
	n := Note{
		Hash: c.Hash, Code: c.Code, Account: c.Account, Title: c.Title, Language: c.Language, Privacy: c.Privacy, Burn: c.Burn,
		Password: c.Password, CID: c.CID, Sealed: c.Sealed, Created: c.Created, Expires: c.Expires, Revision: 1,
	}
	if n.Password != "" {
		n.PasswordRevision = 1
	}
	n.validate()
	t.requireNoteIDsNeverIssued(n)
	t.requireFutureExpiry(n.Expires)
	a := t.requireLiveAccount(n.Account)
	b, known := t.requireContentAllowed(n.CID, c.Receipts)
	requireBelowItemLimit(a.Notes)
	t.requireWithinQuota(a, n.CID, true, nil)
	t.markIDIssued(n.Hash)
	t.markIDIssued(n.Code)
	t.putNewNote(a, n, b, known)
	return n.redacted()
}

// putNewNote is [tx.putNote] for a note that does not exist.
func (t *tx) putNewNote(a Account, n Note, b blobRecord, known bool) {
	t.counts.Notes++
	t.putNote(a, n, nil, b, known)
	t.Set(noteCodeKey(n.Code), []byte(n.Hash))
}

// requireNoteIDsNeverIssued refuses a note whose hash or code was ever used as a hash or a code.
func (t *tx) requireNoteIDsNeverIssued(n Note) {
	for _, id := range []string{n.Hash, n.Code} {
		t.requireIDNeverIssued(id)
	}
	refuseIf(n.Hash == n.Code, storage.KindConflict, errcode.IDTaken)
}

// putNote stores a note and the reference to its content. `was` is the note before the change, or nil for a
// new note. b is the blob record of the content; `known` is false if that record is not stored yet. The
// caller must have validated the note.
func (t *tx) putNote(a Account, n Note, was *Note, b blobRecord, known bool) {
	if was != nil && was.CID == n.CID {
		old := was.toRefRecord()
		t.addReference(&a, n.refID(), b, known, &old, n.toRefRecord(), Entry{})
		table.Put(t, noteKey(n.Hash), n)
		return
	}
	a.Notes++
	t.addReference(&a, n.refID(), b, known, nil, n.toRefRecord(), Entry{})
	if was != nil {
		t.dropRef(was.refID(), was.toRefRecord())
	}
	table.Put(t, noteKey(n.Hash), n)
}

// requireOwnNote returns a note that an account wants to change. It refuses unless the account is the owner
// or an admin. To other accounts, a private note is reported as not found.
func (t *tx) requireOwnNote(hash, account string, admin bool) Note {
	n, ok := readNote(t, hash)
	own := admin || n.Account == account
	switch {
	case !ok || n.Forgotten(t.now.Date, t.cache.settings.PasteWizard.ExpiredKeepDays) || !own && n.Privacy == PrivacyPrivate:
		refuseMissingIf(true)
	case !own:
		refuse(storage.KindForbidden, errcode.NotOwner, nil)
	}
	return n
}

func (t *tx) deleteNote(h Header, c DeleteNote) Note {
	requireOwnAccount(h, c.Account)
	n := t.requireOwnNote(c.Hash, c.Account, c.Admin)
	t.requireOwnerNotDeleted(n.Account)
	t.rememberNote(n)
	if n.HasContent() {
		t.dropRef(n.refID(), n.toRefRecord())
	}
	t.removeNote(n)
	return n.redacted()
}

// removeNote removes the record of a note whose content was removed before.
func (t *tx) removeNote(n Note) {
	t.counts.Notes--
	t.cancelRemoval(n.RemovalTime, dueNote, []byte(n.Hash))
	t.Del(noteCodeKey(n.Code))
	t.Del(noteKey(n.Hash))
}

// addNoteViews adds views to a note that can still be read.
func (t *tx) addNoteViews(v ViewCount) {
	n, ok := table.Get[Note](t, noteKey(v.ID))
	if !ok || !n.HasContent() || n.Expired(t.now.Date) || v.N < 1 || v.N > countMax {
		return
	}
	n.Views += v.N
	table.Put(t, noteKey(n.Hash), n)
}

// readNote returns a note in any state, unless its content is taken down.
func readNote(r table.Reader, hash string) (Note, bool) {
	n, ok := table.Get[Note](r, noteKey(hash))
	if !ok || !n.HasContent() {
		return n, ok
	}
	b, ok := readBlobRecord(r, n.CID)
	if !ok || b.Blocked {
		return Note{}, false
	}
	return n, true
}

// Note returns a note, also an expired or burned one. It finds nothing once the
// record is removed, and while the content is taken down.
func (f *FSM) Note(hash string) (n Note, found bool, err error) {
	err = f.viewSnapshot("Note", func(r table.Reader) {
		n, found = readNote(r, hash)
	})
	return n, found, err
}

// NoteByCode is like Note, but finds the note by its short code.
func (f *FSM) NoteByCode(code string) (n Note, found bool, err error) {
	err = f.viewSnapshot("NoteByCode", func(r table.Reader) {
		hash, ok := readString(r, noteCodeKey(code))
		if !ok {
			return
		}
		n, found = readNote(r, hash)
	})
	return n, found, err
}
