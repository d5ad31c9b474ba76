package admin

import (
	"net/http"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/internal/rest"
	"ringbin/api/web"
	"ringbin/node/feed"
	"ringbin/node/service/accounts"
)

func (d *dialect) beginHandover(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return err
	}
	to, force := rest.ValueOr(in.StringMember("to"), ""), rest.ValueOr(in.BoolMember("force"), false)
	if err := in.Err(); err != nil {
		return err
	}
	status, err := d.s.Operations.BeginHandover(r.Context(), c, to, force)
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, status)
}

func (d *dialect) cancelHandover(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return err
	}
	force := rest.ValueOr(in.BoolMember("force"), false)
	if err := in.Err(); err != nil {
		return err
	}
	if err := d.s.Operations.CancelHandover(r.Context(), c, force); err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, map[string]bool{"deleted": true})
}

func (d *dialect) completeHandover(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return err
	}
	t := feed.Takeover{
		Log: rest.ValueOr(in.StringMember("log"), ""), Applied: uint64(max(rest.ValueOr(in.IntMember("index"), 0), 0)),
		Successor: rest.ValueOr(in.StringMember("cluster_id"), ""), Copy: rest.ValueOr(in.StringMember("copy"), ""), Forced: rest.ValueOr(in.BoolMember("forced"), false),
	}
	if err := in.Err(); err != nil {
		return err
	}
	if err := d.s.Operations.CompleteHandover(r.Context(), c, t); err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, map[string]bool{"recorded": true})
}
