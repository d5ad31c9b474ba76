package dashboard

import (
	"bytes"
	"cmp"
	"net/url"
	"strconv"
	"strings"
	"unicode/utf8"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/api/web/encrypted"
	"ringbin/node/fairshare"
	"ringbin/node/service/notes"
	"ringbin/node/service/state"
	"ringbin/storage"
)

// noteTitleMax is the number of characters that PasteWizard allows in a title.
const noteTitleMax = 255

// noteEditorPage edits the title and the text of a note.
type noteEditorPage struct {
	Name, Hash, Title string
	Stored            string
	Typed             string // what the visitor tried to save; at first, Stored
	Lost              bool   // both the visitor and another request have changed the text, so the page shows both
}

// openEditableNote returns the note in the path, unless a text field would damage its content. The caller closes it.
func (d *Dashboard) openEditableNote(v *forms.Visit) (*notes.NoteView, error) {
	const op = "dashboard.openEditableNote"
	if v.Params.ByName("kind") != kindNote {
		return nil, state.NotFoundError(op)
	}
	view, err := d.s.Notes.OpenForEditing(v.R.Context(), v.Caller, v.Params.ByName("id"))
	if err != nil {
		return nil, err
	}

	isPlainText := !encrypted.IsEncrypted(view.Content) && utf8.Valid(view.Content) && !bytes.ContainsRune(view.Content, 0)
	if !isPlainText {
		view.Close()
		return nil, &storage.Error{Op: op, Kind: storage.KindConflict, Text: "This paste is encrypted or contains binary data, so it cannot be edited in the browser"}
	}

	const copies = 3 // for the page, for converting line ends, and for comparing the texts
	if _, err := fairshare.Reserve(v.R.Context(), op, copies*int64(len(view.Content)+len(v.Field("content")))); err != nil {
		view.Close()
		return nil, err
	}
	return view, nil
}

func (d *Dashboard) showNoteEditor(v *forms.Visit) error {
	view, err := d.openEditableNote(v)
	if err != nil {
		return err
	}
	defer view.Close()

	n := view.Note
	page := noteEditorPage{Name: cmp.Or(n.Title, "Paste "+n.Hash), Hash: n.Hash, Title: n.Title, Stored: string(view.Content)}
	page.Typed = v.FieldOr("save", "content", page.Stored)
	if v.Wrong != "" {
		page.Lost = isInConflict(v, "content", page.Stored)
	}
	return v.ShowSecret("noteeditor", "Edit "+page.Name, page)
}

// isInConflict reports whether both the user and another request have changed a field. It leaves the visit's edits as
// they are, which must record only a conflict that was reported.
func isInConflict(v *forms.Visit, name, current string) bool {
	shown := site.ShownPrefix + name
	if v.Fields(shown) == nil {
		return false
	}
	edits := forms.NewEdits(url.Values{name: v.Fields(name), shown: v.Fields(shown)})
	return edits.Has(name, name, current) && edits.Err() != nil
}

func (d *Dashboard) saveNote(v *forms.Visit) error {
	defer fairshare.Mark(v.R.Context())()
	view, err := d.openEditableNote(v)
	if err != nil {
		return err
	}
	defer view.Close()

	title, typed := v.Field("title"), v.Field("content")
	switch {
	case typed == "":
		return invalidFormError("Enter some text. A paste cannot be empty", nil)
	case !utf8.ValidString(title) || !utf8.ValidString(typed):
		return invalidFormError("The title and the text must be UTF-8", nil)
	case utf8.RuneCountInString(title) > noteTitleMax:
		return invalidFormError("The title is too long: the limit is "+strconv.Itoa(noteTitleMax)+" characters", nil)
	}

	// The revision is the one that the edits were compared with.
	stored, edit, edits := string(view.Content), notes.NoteEdit{Revision: view.Note.Revision}, v.Edits()
	var saved []string
	if edits.Has("title", "The title", view.Note.Title) {
		edit.Title = &title
		saved = append(saved, "the title")
	}
	if edits.Has("content", "The text", stored) {
		edit.Content = editedContent(stored, typed)
		saved = append(saved, "the text")
	}
	if err := edits.Err(); err != nil {
		return err
	}

	v.Next = "/p/" + view.Note.Hash
	if len(saved) == 0 {
		return v.Unchanged("Nothing was saved, because you changed neither the title nor the text")
	}
	if _, err := d.s.Notes.EditNote(v.R.Context(), v.Caller, view.Note.Hash, edit); err != nil {
		return err
	}
	return v.Done("Saved " + strings.Join(saved, " and "))
}

var toLineFeeds = strings.NewReplacer("\r\n", "\n", "\r", "\n")

// editedContent returns the content to store. Browsers send every line end as CRLF, so that is kept only for a text
// that used it throughout.
func editedContent(stored, typed string) *[]byte {
	text := toLineFeeds.Replace(typed)
	lines := strings.Count(stored, "\n")
	if usesCRLF := lines > 0 && strings.Count(stored, "\r\n") == lines; usesCRLF {
		text = strings.ReplaceAll(text, "\n", "\r\n")
	}
	return new([]byte(text))
}
