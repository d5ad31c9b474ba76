package pastewizard

import (
	"ringbin/node/service/notes"
	"ringbin/storage/meta"
)

// newNote reads the fields of a new paste.
func (in *input) newNote(contentMax int64) notes.NewNote {
	in.checkSize(contentMax)
	n := notes.NewNote{Title: in.title(), Content: in.content(), Language: notes.LanguageAuto, Privacy: meta.PrivacyPublic}
	if in.sent("language") {
		n.Language = in.language()
	}
	if in.sent("privacy") {
		n.Privacy = in.privacy()
	}
	if n.Expiry = in.expiry("never"); n.Expiry.Keep {
		in.wrong("expiry") // a new paste has no earlier expiry to keep
	}
	n.Password = in.password()
	if !in.flag("highlight", true) {
		n.Language = plainText
	}
	n.Burn = in.flag("burn_after_read", false)
	return n
}

// noteEdit parses a request to edit a paste, and returns the paste's id ("hash") and the changes. It ignores
// fields that can be set only when a paste is created.
func (in *input) noteEdit(contentMax int64) (hash string, e notes.NoteEdit) {
	in.checkSize(contentMax)
	return in.hash(), notes.NoteEdit{
		Title: optional(in, "title", in.title), Content: optional(in, "content", in.content), Language: optional(in, "language", in.language),
		Privacy: optional(in, "privacy", in.privacy), Expiry: in.expiry("keep"), Password: optional(in, "password", in.password),
		ClearPassword: in.flag("clear_password", false),
	}
}

// optional returns a pointer to the result of read(), or nil if the field was not sent.
func optional[T any](in *input, name fieldName, read func() T) *T {
	if !in.sent(name) {
		return nil
	}
	return new(read())
}
