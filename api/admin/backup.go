package admin

import (
	"cmp"
	"net/http"
	"strconv"
	"time"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/internal/rest"
	"ringbin/api/web"
	"ringbin/node/service/accounts"
	"ringbin/node/service/operations"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// getSnapshot streams a backup of all metadata, which ends with a checksum. If an error ends the
// stream early, snapshot closes the connection, so that the client notices.
func (d *dialect) getSnapshot(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	s, err := d.s.Operations.Snapshot(r.Context(), c)
	if err != nil {
		return err
	}
	defer s.Close()
	h := w.Header()
	h.Set("Content-Type", "application/octet-stream")
	h.Set("Cache-Control", "no-store")
	h.Set("X-Cluster-Id", s.Cluster)
	h.Set("X-Index", strconv.FormatUint(s.Index(), 10))
	if r.Method == http.MethodHead {
		return nil
	}
	if err := s.Write(w); err != nil {
		web.RecordOf(r).Err = err
		panic(http.ErrAbortHandler)
	}
	return nil
}

// finishBackup records that a backup is complete.
func (d *dialect) finishBackup(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	query := r.URL.Query()
	level, err := strconv.ParseUint(cmp.Or(query.Get("level"), "0"), 10, 64)
	if err != nil {
		return storage.Invalid("admin.finishBackup", errcode.InvalidParameter, "level", "a cluster level, such as 8")
	}

	finished := operations.FinishedBackup{Target: query.Get("target"), FoundEmpty: query.Get("found_empty") == "true", Level: meta.Level(level)}
	if err := d.s.Operations.RecordBackup(r.Context(), c, finished); err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, struct {
		Recorded bool `json:"recorded"`
	}{true})
}

// getStoredBlob sends a blob by its CID, for backups. It serves any stored content, not only uploads.
func (d *dialect) getStoredBlob(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	cid, err := rest.PathCID(p)
	if err != nil {
		return err
	}
	content, err := d.s.Operations.StoredBlob(r.Context(), c, cid)
	if err != nil {
		return err
	}
	defer func() { _ = content.Close() }() // opened for reading only
	h := w.Header()
	h.Set("Content-Type", "application/octet-stream")
	h.Set("Cache-Control", "no-store")
	return web.ServeContent(w, r, content, time.Time{})
}
