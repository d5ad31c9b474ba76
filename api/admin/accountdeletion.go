package admin

import (
	"net/http"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/internal/rest"
	"ringbin/api/web"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

type deletionJSON struct {
	State     string    `json:"state"`
	Requested string    `json:"requested"`
	UndoUntil string    `json:"undo_until"`
	Finished  *string   `json:"finished"`
	Locked    locksJSON `json:"locked"`
}

type locksJSON struct {
	Versions int64   `json:"versions"`
	Holds    int64   `json:"legal_holds"`
	Until    *string `json:"retained_until"`
}

func renderLocks(l meta.Locks) locksJSON {
	return locksJSON{l.Versions, l.Holds, rest.FormatTimeOrNull(l.Until)}
}

// renderDeletion returns nil for an account that is not deleted.
func renderDeletion(d meta.AccountDeletion) *deletionJSON {
	shown := &deletionJSON{"scheduled", rest.FormatTime(d.Requested), rest.FormatTime(d.UndoUntil), rest.FormatTimeOrNull(d.Finished), renderLocks(d.Locked)}
	switch {
	case d.Requested == 0:
		return nil
	case d.Finished != 0:
		shown.State = "finished"
	case d.Locked.Versions > 0:
		shown.State = "locked"
	case d.Started:
		shown.State = "removing"
	}
	return shown
}

type contentsJSON struct {
	Buckets        int64     `json:"buckets"`
	Objects        int64     `json:"objects"`
	OldVersions    int64     `json:"old_versions"`
	Locked         locksJSON `json:"locked"`
	Files          int64     `json:"files"`
	Pastes         int64     `json:"pastes"`
	Links          int64     `json:"links"`
	PasteWizard    int64     `json:"pastewizard_pastes"`
	Bins           int64     `json:"bins"`
	BinCollections int64     `json:"collections"`
	Schemas        int64     `json:"schemas"`
	Keys           int64     `json:"keys"`
	Shared         []string  `json:"shared_buckets,omitempty"`
}

// getAccount responds with an account and with what it contains, which is what deleting it removes.
func (d *dialect) getAccount(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	a, err := d.s.Accounts.Find(r.Context(), c, p.ByName("id"))
	if err != nil {
		return err
	}
	n, err := d.s.Accounts.Contents(r.Context(), c, a.ID)
	if err != nil {
		return err
	}
	reach, err := d.s.Objects.ReachOf(r.Context(), c, a.ID)
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, struct {
		accountJSON

		Contents     contentsJSON `json:"contents"`
		GraceSeconds int64        `json:"deletion_grace_seconds"`
	}{d.renderAccount(a), contentsJSON{
		n.Buckets, n.Objects, n.OldVersions, renderLocks(n.Locked), n.Uploads, n.Pastes, n.Links, n.Notes, n.Bins, n.Collections, n.SchemaDocs, n.Keys,
		reach.SharedByOwner(),
	}, d.s.Settings().DeletionGraceSeconds})
}

func (d *dialect) deleteAccount(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	if r.URL.RawQuery != "" { // such as dry_run=true, which must not be ignored
		return storage.Invalid("admin.deleteAccount", errcode.InvalidParameter, "query", "none; GET on this path shows what would be deleted")
	}
	a, err := d.s.Accounts.Delete(r.Context(), c, p.ByName("id"))
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, d.renderAccount(a))
}

func (d *dialect) restoreAccount(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	const field = "keep_remaining"
	var keepRemaining bool
	if r.ContentLength != 0 {
		in, err := web.ReadJSONObject(r)
		if err != nil {
			return err
		}
		keepRemaining = rest.ValueOr(in.BoolMember(field), false)
		if err := rest.OnlyMembers("admin.restoreAccount", in, field); err != nil {
			return err
		}
	}
	a, err := d.s.Accounts.Restore(r.Context(), c, p.ByName("id"), keepRemaining)
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, d.renderAccount(a))
}
