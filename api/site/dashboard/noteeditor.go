package dashboard

import (
	"bytes"
	"cmp"
	"strconv"
	"strings"
	"unicode/utf8"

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
	Revision          uint64
	Stored            string
	Typed             string // what the visitor tried to save; at first, Stored
	Lost              bool   // the note has changed since the visitor opened the page, which then shows both texts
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

	const copies = 2 // for the page, or for converting line ends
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
	page := noteEditorPage{Name: cmp.Or(n.Title, "Paste "+n.Hash), Hash: n.Hash, Title: n.Title, Revision: n.Revision, Stored: string(view.Content)}
	page.Typed = v.FieldOr("save", "content", page.Stored)
	page.Lost = v.Wrong != "" && v.Field("revision") != strconv.FormatUint(n.Revision, 10)
	return v.ShowSecret("noteeditor", "Edit "+page.Name, page)
}

func (d *Dashboard) saveNote(v *forms.Visit) error {
	defer fairshare.Mark(v.R.Context())()
	view, err := d.openEditableNote(v)
	if err != nil {
		return err
	}
	defer view.Close()

	revision, err := v.IntField("revision", 0)
	if err != nil {
		return err
	}
	title, typed := v.Field("title"), v.Field("content")
	switch {
	case typed == "":
		return invalidFormError("Enter some text. A paste cannot be empty", nil)
	case !utf8.ValidString(title) || !utf8.ValidString(typed):
		return invalidFormError("The title and the text must be UTF-8", nil)
	case utf8.RuneCountInString(title) > noteTitleMax:
		return invalidFormError("The title is too long: the limit is "+strconv.Itoa(noteTitleMax)+" characters", nil)
	}

	edit := notes.NoteEdit{Title: &title, Content: editedContent(string(view.Content), typed), Revision: uint64(revision)}
	v.Next = "/p/" + view.Note.Hash
	_, err = d.s.Notes.EditNote(v.R.Context(), v.Caller, view.Note.Hash, edit)
	return err
}

var toLineFeeds = strings.NewReplacer("\r\n", "\n", "\r", "\n")

// editedContent returns the content to store, or nil if the text is unchanged. Browsers send every line end as CRLF,
// so that is kept only for a text that used it throughout.
func editedContent(stored, typed string) *[]byte {
	text := toLineFeeds.Replace(typed)
	if text == toLineFeeds.Replace(stored) {
		return nil
	}

	lines := strings.Count(stored, "\n")
	if usesCRLF := lines > 0 && strings.Count(stored, "\r\n") == lines; usesCRLF {
		text = strings.ReplaceAll(text, "\n", "\r\n")
	}
	return new([]byte(text))
}
