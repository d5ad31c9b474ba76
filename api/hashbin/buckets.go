package hashbin

import (
	"net/http"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/internal/rest"
	"ringbin/api/web"
	"ringbin/node/service/accounts"
	"ringbin/node/service/objects"
	"ringbin/storage"
	"ringbin/storage/meta"
)

// listBuckets includes the details only on request, because released responses gain no fields.
func (d *dialect) listBuckets(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	details := r.URL.Query().Get("details")
	if details != "" && details != "true" && details != "false" {
		return storage.Invalid("hashbin.listBuckets", web.CodeInvalidParameter, "details", "true or false")
	}
	all, err := d.s.Objects.BucketSummaries(r.Context(), c)
	switch {
	case err != nil:
		return err
	case details == "true":
		return respondBuckets(w, all, func(b meta.Bucket) rest.BucketDetailsJSON { return rest.RenderBucketDetails(d.s, b) })
	}
	return respondBuckets(w, all, rest.RenderBucket)
}

func respondBuckets[J any](w http.ResponseWriter, all []meta.Bucket, render func(meta.Bucket) J) error {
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
	b, err := d.s.Objects.Bucket(r.Context(), c, p.ByName("name"))
	if err != nil {
		return rest.ExplainBucketError(p.ByName("name"), err)
	}
	out := rest.RenderBucketDetails(d.s, b)
	out.BucketSettingsJSON = rest.RenderBucketSettings(b)
	return rest.RespondJSON(w, http.StatusOK, out)
}

func (d *dialect) setBucketQuota(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	return rest.SetBucketQuota(d.s, w, r, c, p.ByName("name"))
}

func (d *dialect) deleteBucket(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	return rest.DeleteBucket(d.s, w, r, c, p.ByName("name"))
}
