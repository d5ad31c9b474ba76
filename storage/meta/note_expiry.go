package meta

import (
	"fmt"

	"ringbin/storage"
	"ringbin/storage/table"
)

// A note can end in three ways. "Sweep" below means a [Sweep] command in the Raft log.
//
//   - It expires, and can no longer be read. A sweep removes its content reference, CID and key, and schedules
//     the record's removal in tableDue. ExpiredKeepDays later the note is treated as unknown, and a sweep
//     removes the record.
//   - Its first reader burns it. The content reference is removed at once, and the record stays for ever.
//   - The operator takes it down. It is treated as unknown, and the record is removed with the content reference.
//
// The note's two ids, Hash and Code, are never reused.

// clearExpiredNote clears the CID and the encryption key in the record of an expired note. It is called after a [Sweep]
// command has removed the note's reference to its content.
func (t *tx) clearExpiredNote(hash string) {
	n, ok := table.Get[Note](t, noteKey(hash))
	abortDamagedIf(!ok, "reference of a note that is not there")
	b, known := readBlobRecord(t, n.CID)
	abortDamagedIf(!known, "note without its blob")
	if b.Blocked { // an expired record would reveal that the note exists
		t.removeNote(n)
		return
	}
	n.CID, n.Sealed = storage.CID{}, nil
	t.storeExpiredNote(n)
}

// storeExpiredNote writes the record of an expired note, and schedules its removal.
func (t *tx) storeExpiredNote(n Note) {
	n.RemovalTime = n.recordRemovalTime(t.cache.settings.PasteWizard.ExpiredKeepDays)
	t.scheduleRemoval(n.RemovalTime, dueNote, []byte(n.Hash))
	table.Put(t, noteKey(n.Hash), n)
}

// removeExpiredNote removes the record of an expired note. If the setting
// [PasteWizardSettings].ExpiredKeepDays was raised since the note expired, the record
// waits longer.
func (t *tx) removeExpiredNote(row []byte, hash string) {
	n, ok := table.Get[Note](t, noteKey(hash))
	abortDamagedIf(!ok, "end of a note that is not there")
	if n.Forgotten(t.now.Settled, t.cache.settings.PasteWizard.ExpiredKeepDays) {
		t.removeNote(n)
		return
	}
	t.Del(row)
	t.storeExpiredNote(n)
}

// removeTakenDownNote removes a note whose content was taken down for good. The
// caller drops its reference.
func (t *tx) removeTakenDownNote(hash string) {
	n, ok := table.Get[Note](t, noteKey(hash))
	abortDamagedIf(!ok, fmt.Sprintf("reference of note %s, which is not there", hash))
	t.removeNote(n)
}
