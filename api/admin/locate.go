package admin

import (
	"net/http"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/internal/rest"
	"ringbin/node/service/accounts"
	"ringbin/node/service/operations"
)

// locateContent sends the owners of a CID and the state of their copies.
func (d *dialect) locateContent(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	cid, err := rest.PathCID(p)
	if err != nil {
		return err
	}
	location, err := d.s.Operations.LocateContent(r.Context(), c, cid)
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, location)
}

// locateObject does the same for an S3 object, or for one page of its parts.
func (d *dialect) locateObject(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	q := r.URL.Query()
	address := operations.ObjectAddress{Bucket: q.Get("bucket"), Key: q.Get("key"), Version: q.Get("version")}
	location, err := d.s.Operations.LocateObject(r.Context(), c, address, q.Get("cursor"))
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, location)
}
