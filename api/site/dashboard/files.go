package dashboard

import (
	"time"

	"ringbin/api/site"
	"ringbin/api/site/forms"
	"ringbin/api/web/encrypted"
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

	Editor string // path of the page that edits a note's text; "": there is none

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
	ctx, id := v.R.Context(), v.Params.ByName("id")
	switch v.Params.ByName("kind") {
	case kindPaste:
		p, err := d.s.Pastes.Paste(ctx, v.Caller, id)
		if err == nil && p.Account != v.Caller.Account {
			err = state.NotFoundError("dashboard.showItem")
		}
		if err != nil {
			return err
		}
		return v.Show("file", p.Filename, filePage{item: pasteItem(v, p)})
	case kindNote:
		n, err := d.findOwnNote(v, id)
		if err != nil {
			return err
		}
		shown := noteItem(v, n)
		page := filePage{item: shown}
		if !n.Burn && n.Title != encrypted.Name && v.Caller.May(accounts.Change) {
			page.Editor = shown.More + "/edit"
		}
		return v.Show("file", shown.Name, page)
	case kindUpload:
		return d.showUpload(v)
	}
	return state.NotFoundError("dashboard.showItem")
}

// findOwnNote finds a note of the caller's account. The note's password is not required.
func (d *Dashboard) findOwnNote(v *forms.Visit, hash string) (meta.Note, error) {
	n, err := d.s.Notes.CheckNote(v.R.Context(), notes.NoteReader{Caller: v.Caller}, hash)
	if err == nil && n.Account != v.Caller.Account {
		err = state.NotFoundError("dashboard.findOwnNote")
	}
	return n, err
}

// changeFileExpiry changes the expiry of the paste, note or upload in the path.
func (d *Dashboard) changeFileExpiry(v *forms.Visit) error {
	ctx, id := v.R.Context(), v.Params.ByName("id")
	if v.Params.ByName("kind") == kindUpload {
		return d.extendUpload(v)
	}
	if v.Params.ByName("kind") == kindPaste {
		e, err := chosenExpiry(v, func() (int64, error) {
			p, err := d.s.Pastes.Paste(ctx, v.Caller, id)
			return p.Expires, err
		})
		if err == nil && e != nil {
			_, err = d.s.Pastes.SetPasteExpiry(ctx, v.Caller, id, "", *e)
		}
		return err
	}
	e, err := chosenExpiry(v, func() (int64, error) {
		n, err := d.findOwnNote(v, id)
		return n.Expires, err
	})
	if err == nil && e != nil {
		_, err = d.s.Notes.EditNote(ctx, v.Caller, id, notes.NoteEdit{Expiry: toNoteExpiry(*e)})
	}
	return err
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
	end, err := e.End(state.TruncateToSecond(v.Now))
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
	id := v.Params.ByName("id")
	v.Next = "/dashboard/files"
	place, err := d.deleteItem(v, v.Params.ByName("kind"), id)
	if err != nil {
		return err
	}
	return d.forgetIfAsked(v, undo.Selection{Place: place, Name: id})
}

// deleteItem deletes a paste, a note or an upload, and returns where undo finds it.
func (d *Dashboard) deleteItem(v *forms.Visit, kind, id string) (undo.Place, error) {
	ctx := v.R.Context()
	switch kind {
	case kindPaste:
		return undo.Pastes, d.s.Pastes.DeletePaste(ctx, v.Caller, id, "")
	case kindNote:
		return undo.Notes, d.s.Notes.DeleteNote(ctx, v.Caller, id)
	case kindUpload:
		cid, err := storage.ParseCID(id)
		if err == nil {
			_, _, err = d.s.Content.Delete(ctx, v.Caller, cid, nil)
		}
		return undo.Uploads, err
	}
	return "", state.NotFoundError("dashboard.deleteItem")
}
