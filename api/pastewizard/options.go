package pastewizard

import (
	"ringbin/node/service/notes"
	"ringbin/storage/meta"
)

// newNote reads the fields of a new paste.
func (in *input) newNote(contentMax int64) notes.NewNote {
	in.checkSize(contentMax)
	n := notes.NewNote{Title: in.parseTitle(), Content: in.parseContent(), Language: notes.LanguageAuto, Privacy: meta.PrivacyPublic}
	if in.sent("language") {
		n.Language = in.parseLanguage()
	}
	if in.sent("privacy") {
		n.Privacy = in.parsePrivacy()
	}
	if n.Expiry = in.parseExpiry("never"); n.Expiry.Keep {
		in.addFault("expiry") // a new paste has no earlier expiry to keep
	}
	n.Password = in.parsePassword()
	if !in.parseFlag("highlight", true) {
		n.Language = plainText
	}
	n.Burn = in.parseFlag("burn_after_read", false)
	return n
}

// noteEdit parses a request to edit a paste, and returns the paste's id ("hash") and the changes. It ignores
// fields that can be set only when a paste is created.
func (in *input) noteEdit(contentMax int64) (hash string, e notes.NoteEdit) {
	in.checkSize(contentMax)
	return in.hash(), notes.NoteEdit{
		Title: optional(in, "title", in.parseTitle), Content: optional(in, "content", in.parseContent), Language: optional(in, "language", in.parseLanguage),
		Privacy: optional(in, "privacy", in.parsePrivacy), Expiry: in.parseExpiry("keep"), Password: optional(in, "password", in.parsePassword),
		ClearPassword: in.parseFlag("clear_password", false),
	}
}

// optional returns a pointer to the result of read(), or nil if the field was not sent.
func optional[T any](in *input, name fieldName, read func() T) *T {
	if !in.sent(name) {
		return nil
	}
	return new(read())
}
