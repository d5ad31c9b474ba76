package pastewizard

import (
	"ringbin/node/service/notes"
	"ringbin/storage/meta"
)

// parseNewNote reads the fields of a new paste.
func (in *input) parseNewNote(contentMax int64) notes.NewNote {
	in.checkSize(contentMax)
	n := notes.NewNote{Title: in.parseTitle(), Content: in.parseContent(), Language: notes.LanguageAuto, Privacy: meta.PrivacyPublic}
	if in.hasValue("language") {
		n.Language = in.parseLanguage()
	}
	if in.hasValue("privacy") {
		n.Privacy = in.parsePrivacy()
	}
	if n.Expiry = in.parseExpiry("never"); n.Expiry.Keep {
		in.addFault("expiry") // a new paste has no earlier expiry to keep
	}
	n.Password = in.parsePassword()
	if !in.parseBool("highlight", true) {
		n.Language = plainText
	}
	n.Burn = in.parseBool("burn_after_read", false)
	return n
}

// parseNoteEdit parses a request to edit a paste, and returns the paste's id ("hash") and the changes. It ignores
// fields that can be set only when a paste is created.
func (in *input) parseNoteEdit(contentMax int64) (hash string, e notes.NoteEdit) {
	in.checkSize(contentMax)
	return in.parseNoteID(), notes.NoteEdit{
		Title: parseIfSent(in, "title", in.parseTitle), Content: parseIfSent(in, "content", in.parseContent), Language: parseIfSent(in, "language", in.parseLanguage),
		Privacy: parseIfSent(in, "privacy", in.parsePrivacy), Expiry: in.parseExpiry("keep"), Password: parseIfSent(in, "password", in.parsePassword),
		ClearPassword: in.parseBool("clear_password", false),
	}
}

// parseIfSent returns a pointer to the result of read(), or nil if the field was not sent.
func parseIfSent[T any](in *input, name fieldName, read func() T) *T {
	if !in.hasValue(name) {
		return nil
	}
	return new(read())
}
