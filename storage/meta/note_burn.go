package meta

import (
	"ringbin/storage/table"
)

// BurnNote destroys the content of a burn-after-read note, on behalf of the reader who sent this request. Only that
// reader gets the content. Applying it returns a [Burn].
type BurnNote struct {
	Hash     string `cbor:"1,keyasint"`
	Revision uint64 `cbor:"2,keyasint"` // revision of the content that the reader's node has fetched
}

// Burn is the result of BurnNote, which destroys a burn-after-read note. Note lacks the title, password, CID and
// encrypted key. Won is true if this request destroyed the note; only then may its sender read the content.
type Burn struct {
	Note Note `cbor:"1,keyasint"`
	Won  bool `cbor:"2,keyasint,omitempty"`
}

// ResealNote stores the content key of a burn-after-read note, re-encrypted after the cluster's encryption
// key has changed. The note's revision stays the same. Applying it returns the [Note] without title,
// password, CID and encrypted key.
type ResealNote struct {
	Hash     string `cbor:"1,keyasint"`
	Revision uint64 `cbor:"2,keyasint"` // revision of the content that the key decrypts
	Sealed   []byte `cbor:"3,keyasint"`
}

// burnNote picks the one reader of a burn-after-read note, and erases the note's title, password, CID and key in the
// same log entry. After that entry, no node can decrypt the content for another reader. If the note is not
// burn-after-read, or was edited, burned or has expired, burnNote changes nothing. It then returns the note instead of
// an error, so that the caller can see the reason.
func (t *tx) burnNote(h Header, c BurnNote) Burn {
	n, ok := readNote(t, c.Hash)
	refuseMissingIf(!ok || n.Forgotten(t.now.Date, t.cache.settings.PasteWizard.ExpiredKeepDays))
	if !n.burnsOnRead(c.Revision, t.now.Date) {
		return Burn{Note: n.redacted(), Won: n.Burned != 0 && n.BurnedBy == h.ID}
	}
	return Burn{Note: t.burn(n, h.ID), Won: true}
}

// burnsOnRead reports whether a reader who has fetched this revision destroys the note.
func (n Note) burnsOnRead(revision uint64, now int64) bool {
	isReadable := n.Burned == 0 && !n.Expired(now)
	return n.Burn && isReadable && n.Revision == revision
}

func (t *tx) burn(n Note, by RequestID) Note {
	t.dropRef(n.refID(), n.toRefRecord())
	n = n.redacted()
	n.Burned, n.BurnedBy = t.now.Date, by
	n.Views++
	table.Put(t, noteKey(n.Hash), n)
	return n
}

// resealNote replaces the encrypted content key of a note. It does so even if the note is taken
// down, because the operator might allow it again.
func (t *tx) resealNote(_ Header, c ResealNote) Note {
	n, ok := table.Get[Note](t, noteKey(c.Hash))
	refuseMissingIf(!ok)
	if !n.Burn || !n.HasContent() || n.Revision != c.Revision {
		refuseStaleRevision(n)
		return Note{}
	}
	n.Sealed = c.Sealed
	n.validate()
	table.Put(t, noteKey(n.Hash), n)
	return n.redacted()
}

// ForEachSealedNote calls `each` for every note that has an encrypted content key, including notes whose
// content is taken down. The caller uses it to encrypt the keys again after the encryption key has
// changed. It stops at the first error from the callback. The callback must not wait for a command
// to be applied: that could block forever while a snapshot is restored.
func (f *FSM) ForEachSealedNote(each func(Note) error) error {
	return f.view("SealedNotes", func(r table.Reader) {
		table.Scan(r, []byte{tableNotes}, func(k, v []byte) bool {
			if n := table.Decode[Note](k, v); len(n.Sealed) > 0 {
				table.AbortOnError(each(n))
			}
			return true
		})
	})
}
