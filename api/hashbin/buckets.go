package hashbin

import (
	"net/http"
	"slices"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/internal/rest"
	"ringbin/api/web"
	"ringbin/node/service/accounts"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// listBuckets includes the details and the buckets of other accounts only on request, because released clients expect neither.
func (d *dialect) listBuckets(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	query := r.URL.Query()
	for _, name := range []string{"details", "shared"} {
		if !slices.Contains([]string{"", "true", "false"}, query.Get(name)) {
			return storage.Invalid("hashbin.listBuckets", errcode.InvalidParameter, name, "true or false")
		}
	}
	all, err := d.s.Objects.Reachable(r.Context(), c, false)
	if err != nil {
		return err
	}
	if query.Get("shared") != "true" {
		all = slices.DeleteFunc(all, func(b objects.Reached) bool { return !b.IsOwn() })
	}
	if query.Get("details") == "true" {
		return respondBuckets(w, all, func(b objects.Reached) rest.BucketDetailsJSON { return rest.RenderReached(d.s, b) })
	}
	return respondBuckets(w, all, func(b objects.Reached) rest.BucketJSON { return rest.RenderBucket(b.Bucket) })
}

func respondBuckets[J any](w http.ResponseWriter, all []objects.Reached, render func(objects.Reached) J) error {
	shown := make([]J, len(all))
	for i, b := range all {
		shown[i] = render(b)
	}
	return rest.RespondJSON(w, http.StatusOK, map[string][]J{"buckets": shown})
}

func (d *dialect) createBucket(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return err
	}
	name := rest.ValueOr(in.StringMember("name"), "")
	if err := rest.OnlyMembers("hashbin.createBucket", in, "name"); err != nil {
		return err
	}
	b, err := d.s.Objects.CreateBucket(r.Context(), c, objects.NewBucket{Name: name})
	if err != nil {
		return rest.ExplainBucketError(name, err)
	}
	return rest.RespondJSON(w, http.StatusCreated, rest.RenderBucketDetails(d.s, b))
}

func (d *dialect) getBucket(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	b, err := d.s.Objects.Enter(r.Context(), c, p.ByName("name"))
	if err == nil && b.Role == objects.RolePolicy { // a guest may not know its size
		_, err = d.s.Objects.Bucket(r.Context(), c, b.Name)
	}
	out := rest.RenderReached(d.s, b)
	if err == nil && b.IsOwn() {
		out.BucketSettingsJSON, err = rest.RenderBucketSettings(r.Context(), d.s, c, b.Bucket)
	}
	if err != nil {
		return rest.ExplainBucketError(p.ByName("name"), err)
	}
	return rest.RespondJSON(w, http.StatusOK, out)
}

func (d *dialect) leaveBucket(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	name := p.ByName("name")
	if err := d.s.Objects.Leave(r.Context(), c, name); err != nil {
		return rest.ExplainBucketError(name, err)
	}
	left, _ := d.s.Objects.Enter(r.Context(), c, name) // it fails if no access remains
	return rest.RespondJSON(w, http.StatusOK, map[string][]string{"remaining_access": left.Ways()})
}

func (d *dialect) setBucketQuota(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	return rest.SetBucketQuota(d.s, w, r, c, p.ByName("name"))
}

func (d *dialect) setBucketVersioning(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	return rest.SetBucketVersioning(d.s, w, r, c, p.ByName("name"))
}

func (d *dialect) deleteBucket(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	return rest.DeleteBucket(d.s, w, r, c, p.ByName("name"))
}
