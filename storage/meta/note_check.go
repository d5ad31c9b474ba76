package meta

import (
	"ringbin/storage"
	"ringbin/storage/table"
)

// checkNotes checks that the reference and the index rows of each note exist, and that
// burned notes have no content left.
func (c *check) checkNotes() {
	forEachRecord(c, tableNotes, func(_ []byte, n Note) {
		c.checkNoteContent(n)
		c.checkNoteState(n)
		c.expectRow(noteCodeKey(n.Code), []byte(n.Hash), "the code of note %s", n.Hash)
		c.expectRow(key(tableIssued).str(n.Hash), nil, "the hash of note %s among those issued", n.Hash)
		c.expectRow(key(tableIssued).str(n.Code), nil, "the code of note %s among those issued", n.Hash)
		c.checkOwnerExists(n.Account, "note "+n.Hash)
	})
	c.expectRowCount(tableNoteCodes, c.rows[tableNotes], "the index of notes by code")
}

// checkNoteContent checks that a note with content has the reference that keeps this content stored. The method
// checkNoteHolder checks the other direction, from reference to note.
func (c *check) checkNoteContent(n Note) {
	if n.HasContent() {
		c.expectReference(n.refID(), new(n.toRefRecord()), "the reference of note %s", n.Hash)
	}
}

// checkNoteState checks that a note's fields are consistent with its state: live, burned or expired.
func (c *check) checkNoteState(n Note) {
	switch {
	case n.Burned != 0 && (!n.Burn || n.HasContent() || len(n.Sealed) > 0 || n.Title != "" || n.Password != "" || n.RemovalTime != 0):
		c.reportProblem("note %s was burned, and not all of it is gone", n.Hash)
		return
	case n.Burned == 0 && n.HasContent() && (n.Burn != (len(n.Sealed) > 0) || n.RemovalTime != 0):
		c.reportProblem("note %s has content, and not the key to it, or an end", n.Hash)
		return
	case n.Burned == 0 && !n.HasContent() && (n.Expires == 0 || n.RemovalTime == 0 || len(n.Sealed) > 0):
		c.reportProblem("note %s has no content, and neither was burned nor has expired", n.Hash)
		return
	}
	c.expectScheduledRemoval(n.RemovalTime, dueNote, []byte(n.Hash), "note "+n.Hash)
}

// checkNoteHolder checks that the note which holds the reference `id` exists and has the referenced content.
func (c *check) checkNoteHolder(id refID) {
	n, ok := table.Get[Note](c.r, noteKey(id.holder))
	if !ok || n.CID != id.cid || n.CID == (storage.CID{}) {
		c.reportProblem("note %s has a reference, and not its content", id.holder)
	}
}
