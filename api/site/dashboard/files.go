package dashboard

import (
	"time"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/api/web/expiry"
	"ringbin/node/service/accounts"
	"ringbin/node/service/notes"
	"ringbin/node/service/pastes"
	"ringbin/node/service/state"
	"ringbin/node/service/undo"
	"ringbin/storage"
	"ringbin/storage/meta"
)

type filePage struct {
	item

	Editor string           // path of the page that edits a note's text; "": there is none
	Delete *site.DeleteForm // nil: there is nothing left to delete

	Encrypted bool // the link lacks the key

	// These are only for uploads.
	Offer   *retentionOffer
	Folders []uploadFolder
	Ready   site.Ready // the card with the link to share
}

// extension is an offer to keep an upload for additional days, and its price.
type extension struct {
	Days  int
	Cents int64
}

// extensionDays are the periods in days that the pages offer for keeping an upload. Uploads are
// paid by months of 30 days.
var extensionDays = []int{30, 90, 360}

func (d *Dashboard) showItem(v *forms.Visit) error {
	id := v.Params.ByName("id")
	switch v.Params.ByName("kind") {
	case kindPaste:
		p, err := d.findOwnPaste(v, id)
		if err != nil {
			return err
		}
		return d.showFilePage(v, filePage{item: pasteItem(v, p), Encrypted: site.IsEncryptedPaste(v.R.Context(), d.s.Service, p)})
	case kindNote:
		n, err := d.findOwnNote(v, id)
		if err != nil {
			return err
		}
		shown := noteItem(v, n)
		page := filePage{item: shown, Encrypted: site.IsEncryptedNote(v.R.Context(), d.s.Service, n)}
		if !n.Burn && !page.Encrypted && v.Caller.May(accounts.Change) {
			page.Editor = shown.More + "/edit"
		}
		return d.showFilePage(v, page)
	case kindUpload:
		return d.showUpload(v)
	}
	return state.NotFoundError("dashboard.showItem")
}

// showFilePage adds the delete form to the page of the paste, note or upload in the path, and shows it.
func (d *Dashboard) showFilePage(v *forms.Visit, page filePage) error {
	if hasEnded := page.Expired && page.RenewDays == 0; hasEnded {
		return v.Show("file", page.Name, page)
	}

	var err error
	if page.Delete, err = d.itemDeleteForm(v, fileInPath(v, page.Name)); err != nil {
		return err
	}
	return v.Show("file", page.Name, page)
}

var placesOfFiles = map[string]undo.Place{kindPaste: undo.Pastes, kindNote: undo.Notes, kindUpload: undo.Uploads}

func fileInPath(v *forms.Visit, name string) ownItem {
	return ownItem{place: placesOfFiles[v.Params.ByName("kind")], id: v.Params.ByName("id"), name: name}
}

// findOwnFile returns the paste, note or upload in the path.
func (d *Dashboard) findOwnFile(v *forms.Visit) (item, error) {
	id := v.Params.ByName("id")
	switch v.Params.ByName("kind") {
	case kindPaste:
		p, err := d.findOwnPaste(v, id)
		return pasteItem(v, p), err
	case kindNote:
		n, err := d.findOwnNote(v, id)
		return noteItem(v, n), err
	case kindUpload:
		if cid, err := storage.ParseCID(id); err == nil {
			r, err := d.s.Content.Retention().Upload(v.R.Context(), v.Caller, cid)
			return uploadItem(v, r), err
		}
	}
	return item{}, state.NotFoundError("dashboard.findOwnFile")
}

func (d *Dashboard) findOwnPaste(v *forms.Visit, id string) (meta.Paste, error) {
	p, err := d.s.Pastes.Paste(v.R.Context(), v.Caller, id)
	if err == nil && p.Account != v.Caller.Account {
		err = state.NotFoundError("dashboard.findOwnPaste")
	}
	return p, err
}

// findOwnNote finds a note of the caller's account. The note's password is not required.
func (d *Dashboard) findOwnNote(v *forms.Visit, hash string) (meta.Note, error) {
	n, err := d.s.Notes.CheckNote(v.R.Context(), notes.NoteReader{Caller: v.Caller}, hash)
	if err == nil && n.Account != v.Caller.Account {
		err = state.NotFoundError("dashboard.findOwnNote")
	}
	return n, err
}

// changeFileExpiry changes the expiry of the paste or note in the path.
func (d *Dashboard) changeFileExpiry(v *forms.Visit) error {
	kind := v.Params.ByName("kind")
	if kind != kindPaste && kind != kindNote {
		return state.NotFoundError("dashboard.changeFileExpiry")
	}

	file, unreadable := d.findOwnFile(v) // a key may be able to change what it cannot read
	e, err := chosenExpiry(v, func() (int64, error) { return file.Expires, unreadable })
	if err != nil {
		return err
	}
	if e == nil {
		return v.Unchanged("No new expiry was selected, so nothing was changed")
	}

	expires, err := d.setFileExpiry(v, kind, *e)
	if err != nil {
		return err
	}
	if unreadable != nil {
		return v.Done("The expiry was set")
	}
	return reportExpiry(v, file.Expires, expires)
}

// setFileExpiry returns the new expiry of the paste or note in the path.
func (d *Dashboard) setFileExpiry(v *forms.Visit, kind string, e pastes.Expiry) (int64, error) {
	ctx, id := v.R.Context(), v.Params.ByName("id")
	if kind == kindPaste {
		p, err := d.s.Pastes.SetPasteExpiry(ctx, v.Caller, id, "", e)
		return p.Expires, err
	}
	n, err := d.s.Notes.EditNote(ctx, v.Caller, id, notes.NoteEdit{Expiry: toNoteExpiry(e)})
	return n.Expires, err
}

// reportExpiry sets the outcome of a change of expiry. Its times are in Unix milliseconds, or 0 for never.
func reportExpiry(v *forms.Visit, before, after int64) error {
	switch {
	case after == 0 && before == 0:
		return v.Unchanged("It already had no expiry, so nothing was changed")
	case after == 0:
		return v.Done("It is now kept until you delete it")
	}
	return v.Done("It now expires on " + site.FormatDate(after))
}

// chosenExpiry returns the new expiry that the user chose for an item, or nil if the user chose
// none. If it is earlier than the current expiry, chosenExpiry returns an error that asks for
// confirmation. The user confirms by resending the form with the same choice in the field "sooner".
// The callback `present` returns the current expiry in Unix milliseconds, or 0 for never.
func chosenExpiry(v *forms.Visit, present func() (int64, error)) (*pastes.Expiry, error) {
	chosen := v.Field("expires_in")
	if chosen == "" {
		return nil, nil
	}
	e, err := expiry.ParseRetention(chosen, time.UnixMilli(v.Now).UTC())
	if err != nil || e.Never || v.Field("sooner") == chosen {
		return &e, err
	}
	end, err := e.Resolve(state.TruncateToSecond(v.Now))
	if err != nil {
		return nil, err
	}
	expires, err := present()
	if err != nil || expires != 0 && end >= expires {
		return &e, err
	}
	was := "never"
	if expires != 0 {
		was = "on " + site.FormatDate(expires)
	}
	v.Asks = true
	return nil, &storage.Error{
		Op: "dashboard.chosenExpiry", Kind: storage.KindConflict,
		Text: "This item would expire sooner: on " + site.FormatDate(end) + " instead of " + was + ". Nothing has been changed yet",
	}
}

// toNoteExpiry converts a paste's expiry to the type that notes use. A month counts as 30 days.
func toNoteExpiry(e pastes.Expiry) notes.NoteExpiry {
	const month = 30 * 24 * time.Hour
	return notes.NoteExpiry{Never: e.Never, Span: time.Duration(e.Months)*month + time.Duration(e.Seconds)*time.Second}
}

func (d *Dashboard) deleteFile(v *forms.Visit) error {
	file, err := d.findOwnFile(v)
	if err != nil {
		return err
	}
	target := fileInPath(v, file.Name)
	accepted, err := d.acceptItemDeletion(v, target)
	if err != nil {
		return err
	}

	if err := d.removeFile(v, file.Kind, target.id); err != nil {
		return err
	}
	v.Next = "/dashboard/files"
	return d.finishItemDeletion(v, accepted, target)
}

func (d *Dashboard) removeFile(v *forms.Visit, kind, id string) error {
	ctx := v.R.Context()
	switch kind {
	case kindPaste:
		return d.s.Pastes.DeletePaste(ctx, v.Caller, id, "")
	case kindNote:
		return d.s.Notes.DeleteNote(ctx, v.Caller, id)
	}

	cid, err := storage.ParseCID(id)
	if err != nil {
		return err
	}
	_, _, err = d.s.Content.Delete(ctx, v.Caller, cid, nil)
	return err
}
