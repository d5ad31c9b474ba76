package admin

import (
	"encoding/json"
	"net/http"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/internal/rest"
	"ringbin/api/web"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

func (d *dialect) getSettings(w http.ResponseWriter, _ *http.Request, _ httprouter.Params, _ accounts.Caller) error {
	return d.writeSettings(w, d.s.Settings())
}

func (d *dialect) writeSettings(w http.ResponseWriter, s meta.Settings) error {
	if s.CORSOrigins == nil {
		s.CORSOrigins = []string{}
	}
	return rest.RespondJSON(w, http.StatusOK, s)
}

func (d *dialect) readPatch(r *http.Request) (meta.SettingsPatch, error) {
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return meta.SettingsPatch{}, err
	}
	return readSettingsPatch(in, d.s.Settings())
}

func (d *dialect) setSettings(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	patch, err := d.readPatch(r)
	if err != nil {
		return err
	}
	s, err := d.s.Operations.SetSettings(r.Context(), c, patch)
	if err != nil {
		return err
	}
	return d.writeSettings(w, s)
}

func (d *dialect) planSettings(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	patch, err := d.readPatch(r)
	if err != nil {
		return err
	}
	web.RecordOf(r).Unchanged = true
	plan, err := d.s.Operations.PlanSettings(r.Context(), c, patch)
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, plan)
}

func (d *dialect) getDefaultSettings(w http.ResponseWriter, _ *http.Request, _ httprouter.Params, _ accounts.Caller) error {
	return d.writeSettings(w, d.s.Operations.DefaultSettings())
}

func (d *dialect) resetSettings(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return err
	}
	var names []string
	if members := in.Members(); json.Unmarshal(members["names"], &names) != nil || len(names) == 0 || len(members) > 1 {
		return storage.Invalid("admin.resetSettings", errcode.InvalidParameter, "names", `must be the only member, and list the settings to reset, such as ["quota_bytes"]`)
	}
	s, err := d.s.Operations.ResetSettings(r.Context(), c, names)
	if err != nil {
		return err
	}
	return d.writeSettings(w, s)
}
