package meta

import (
	"ringbin/storage/table"
)

// BurnNote burns a note for the one reader who sent this request. No other reader gets
// the content. Applying it returns a [Burn].
type BurnNote struct {
	Hash     string `cbor:"1,keyasint"`
	Revision uint64 `cbor:"2,keyasint"` // revision of the content that the reader's node has fetched
}

// Burn is the result of BurnNote: the note afterwards, without title, password, CID and encrypted
// key. Won is true if this request burned the note, so that its sender may read the content.
type Burn struct {
	Note Note `cbor:"1,keyasint"`
	Won  bool `cbor:"2,keyasint,omitempty"`
}

// ResealNote replaces the encrypted content key of a burn-after-read note, after the
// cluster's encryption key has changed. The revision stays the same. Applying it
// returns the [Note] as CreateNote returns it.
type ResealNote struct {
	Hash     string `cbor:"1,keyasint"`
	Revision uint64 `cbor:"2,keyasint"` // revision of the content that the key decrypts
	Sealed   []byte `cbor:"3,keyasint"`
}

// burnNote erases title, password, CID and key in the same log entry that decides which
// reader gets the content. After that entry nobody can decrypt the content, on any
// node. If the note is not burn-after-reading, has changed or has ended, burnNote does
// not refuse the command. It returns the note, which shows the reader why.
func (t *tx) burnNote(h Header, c BurnNote) Burn {
	n, ok := noteAt(t, c.Hash)
	missingIf(!ok || n.Forgotten(t.now.Date, t.cache.settings.PasteWizard.ExpiredKeepDays))
	if n.Burned != 0 || !n.Burn || n.Revision != c.Revision || n.Expired(t.now.Date) {
		return Burn{Note: n.redacted(), Won: n.Burned != 0 && n.BurnedBy == h.ID}
	}
	t.dropRef(n.ref(), n.record())
	n = n.redacted()
	n.Burned, n.BurnedBy = t.now.Date, h.ID
	n.Views++
	table.Put(t, noteKey(n.Hash), n)
	return Burn{Note: n, Won: true}
}

// resealNote replaces the encrypted content key of a note. It does so even if the note is taken
// down, because the operator might allow it again.
func (t *tx) resealNote(_ Header, c ResealNote) Note {
	n, ok := table.Get[Note](t, noteKey(c.Hash))
	missingIf(!ok)
	if !n.Burn || !n.HasContent() || n.Revision != c.Revision {
		revisionChanged(n)
		return Note{}
	}
	n.Sealed = c.Sealed
	n.check()
	table.Put(t, noteKey(n.Hash), n)
	return n.redacted()
}

// SealedNotes calls `each` for every note that has an encrypted content key, including notes whose
// content is taken down. The caller uses it to encrypt the keys again after the encryption key has
// changed. It stops at the first error from the callback. The callback must not wait for a command
// to be applied: that could block forever while a snapshot is restored.
func (f *FSM) SealedNotes(each func(Note) error) error {
	return f.view("SealedNotes", func(r table.Reader) {
		table.Scan(r, []byte{tableNotes}, func(k, v []byte) bool {
			if n := table.Decode[Note](k, v); len(n.Sealed) > 0 {
				table.Ensure(each(n))
			}
			return true
		})
	})
}
