package admin

import (
	"net/http"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/internal/rest"
	"ringbin/api/web"
	"ringbin/node/service/accounts"
	"ringbin/storage/meta"
)

func (d *dialect) addTeamRoutes(rt *web.Router) {
	rest.HandleMembers(rt, d.s, "/api/admin/buckets", d.requireOperator)
	rt.Handle(http.MethodPost, "/api/admin/buckets/:name/transfer", web.SmallBody, d.requireOperator(d.transferBucket))
	rt.Handle(http.MethodGet, "/api/admin/accounts/:id/access", web.NoBody, d.requireOperator(d.getAccess))
	rt.Handle(http.MethodGet, "/api/admin/groups", web.NoBody, d.requireOperator(d.listGroups))
	rt.Handle(http.MethodPost, "/api/admin/groups", web.SmallBody, d.requireOperator(d.createGroup))
	rt.Handle(http.MethodGet, "/api/admin/groups/:name", web.NoBody, d.requireOperator(d.getGroup))
	rt.Handle(http.MethodPatch, "/api/admin/groups/:name", web.SmallBody, d.requireOperator(d.changeGroup))
	rt.Handle(http.MethodDelete, "/api/admin/groups/:name", web.NoBody, d.requireOperator(d.deleteGroup))
}

func (d *dialect) transferBucket(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	const op, field = "admin.transferBucket", "account"
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return err
	}
	account, err := requiredMember(op, in, in.StringMember(field), field)
	if err == nil {
		err = rest.OnlyMembers(op, in, field)
	}
	if err == nil {
		err = d.s.Objects.Transfer(r.Context(), c, p.ByName("name"), account)
	}
	if err != nil {
		return rest.ExplainBucketError(p.ByName("name"), err)
	}
	return d.getBucket(w, r, p, c)
}

type reachedJSON struct {
	Name     string   `json:"name"`
	Role     string   `json:"role"`
	Owner    string   `json:"owner"`
	Through  []string `json:"through"`
	Imported bool     `json:"imported"`
}

type membershipJSON struct {
	Name  string  `json:"name"`
	Until *string `json:"until"` // null: the operator has added the account
}

func (d *dialect) getAccess(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	a, err := d.s.Accounts.Find(r.Context(), c, p.ByName("id"))
	if err != nil {
		return err
	}
	reach, err := d.s.Objects.ReachOf(r.Context(), c, a.ID)
	if err != nil {
		return err
	}
	out := struct {
		ID       string           `json:"account_id"`
		Disabled bool             `json:"disabled"`
		Buckets  []reachedJSON    `json:"buckets"`
		Groups   []membershipJSON `json:"groups"`
	}{a.ID, a.Disabled, []reachedJSON{}, []membershipJSON{}}
	for _, b := range reach.Buckets {
		out.Buckets = append(out.Buckets, reachedJSON{b.Name, b.Role, b.Owner.Label(), b.Ways(), d.s.Objects.WasImported(b.Bucket)})
	}
	for _, m := range reach.Groups {
		out.Groups = append(out.Groups, membershipJSON{m.Group, rest.FormatTimeOrNull(m.Until)})
	}
	return rest.RespondJSON(w, http.StatusOK, out)
}

type groupJSON struct {
	Name string  `json:"name"`
	Role *string `json:"role"` // null: the operator keeps it
}

func renderGroup(g meta.Group) groupJSON { return groupJSON{g.Name, web.OrNull(g.Role)} }

func (d *dialect) listGroups(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	all, err := d.s.Accounts.Groups(r.Context(), c)
	if err != nil {
		return err
	}
	shown := make([]groupJSON, len(all))
	for i, g := range all {
		shown[i] = renderGroup(g)
	}
	return rest.RespondJSON(w, http.StatusOK, map[string][]groupJSON{"groups": shown})
}

func (d *dialect) createGroup(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return err
	}
	g := meta.Group{Name: rest.ValueOr(in.StringMember("name"), ""), Role: rest.ValueOr(in.StringMember("role"), "")}
	if err := rest.OnlyMembers("admin.createGroup", in, "name", "role"); err != nil {
		return err
	}
	if err := d.s.Accounts.CreateGroup(r.Context(), c, g); err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusCreated, renderGroup(g))
}

func (d *dialect) getGroup(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	g, err := d.s.Accounts.FindGroup(r.Context(), c, p.ByName("name"))
	if err != nil {
		return err
	}
	out := struct {
		groupJSON

		Accounts []membershipJSON `json:"accounts"`
		Buckets  []string         `json:"buckets"`
	}{renderGroup(g.Group), []membershipJSON{}, append([]string{}, g.Buckets...)}
	for _, m := range g.Accounts {
		out.Accounts = append(out.Accounts, membershipJSON{m.Label(), rest.FormatTimeOrNull(m.Until)})
	}
	return rest.RespondJSON(w, http.StatusOK, out)
}

func (d *dialect) changeGroup(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return err
	}
	add, remove := rest.ValueOr(in.StringListMember("add"), nil), rest.ValueOr(in.StringListMember("remove"), nil)
	if err := rest.OnlyMembers("admin.changeGroup", in, "add", "remove"); err != nil {
		return err
	}
	if err := d.s.Accounts.ChangeGroup(r.Context(), c, p.ByName("name"), add, remove); err != nil {
		return err
	}
	return d.getGroup(w, r, p, c)
}

func (d *dialect) deleteGroup(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	if err := d.s.Accounts.DeleteGroup(r.Context(), c, p.ByName("name")); err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, map[string]bool{"deleted": true})
}
