package admin

import (
	"net/http"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/internal/rest"
	"ringbin/api/web"
	"ringbin/node/service/accounts"
	"ringbin/node/service/operations"
	"ringbin/storage"
)

// listLost sends one page of the search for lost content.
func (d *dialect) listLost(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	page, err := d.s.Operations.LostContent(r.Context(), c, r.URL.Query().Get("cursor"))
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, struct {
		Lost []operations.LostContent `json:"lost"`
		Next *string                  `json:"next_cursor"`
	}{page.Items, web.OrNull(page.Next)})
}

// refill stores the bytes of a lost blob.
func (d *dialect) refill(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	cid, err := rest.PathCID(p)
	if err != nil {
		return err
	}
	if err := d.s.Content.Refill(r.Context(), c, cid, r.Body); err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, struct {
		CID storage.CID `json:"cid"`
	}{cid})
}

// scheduleRepair makes every member start a repair pass.
func (d *dialect) scheduleRepair(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	unanswered, err := d.s.Operations.ScheduleRepair(r.Context(), c)
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, struct {
		Unanswered []string `json:"unanswered"`
	}{unanswered})
}
