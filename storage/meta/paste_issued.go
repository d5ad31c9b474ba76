package meta

import (
	"strings"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// Limits of pastes, short links and notes.
const (
	issuedMax = 64      // bytes of an id
	ownedMax  = 100_000 // pastes of one account; also its short links, and its notes. Includes expired ones that are not removed yet
)

// requireIDNeverIssued refuses an id that a paste, short link or note has or ever had.
func (t *tx) requireIDNeverIssued(id string) {
	refuseInvalidIf(id == "" || len(id) > issuedMax || strings.ContainsRune(id, 0), "id", "1 to 64 bytes without a zero")
	refuseIf(table.Has(t, key(tableIssued).str(id)), storage.KindConflict, errcode.IDTaken)
}

// markIDIssued marks an id as used, for ever.
func (t *tx) markIDIssued(id string) { t.Set(key(tableIssued).str(id), nil) }

func requireBelowItemLimit(owned int64) {
	if owned < ownedMax {
		return
	}
	refuse(storage.KindInvalid, errcode.OwnedLimitReached, map[string]any{"limit": int64(ownedMax)})
}

// logIndexForNewRecord returns the log index to store in a new paste or short link. Lists use it to order items
// that were created in the same second.
func (t *tx) logIndexForNewRecord() uint64 {
	if t.level() < Level2 {
		return 0
	}
	return t.index
}
