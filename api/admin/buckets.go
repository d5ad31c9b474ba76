package admin

import (
	"net/http"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/internal/rest"
	"ringbin/node/service/accounts"
	"ringbin/node/service/objects"
	"ringbin/node/service/state"
)

type bucketJSON struct {
	rest.BucketDetailsJSON

	AccountEmail string `json:"account_email"`
}

func (d *dialect) renderBucket(b objects.OwnedBucket) bucketJSON {
	return bucketJSON{rest.RenderBucketDetails(d.s, b.Bucket), b.Owner.Email}
}

func (d *dialect) listBuckets(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	all, next, err := rest.ReadPage(r, func(limit int, at string) (state.Page[objects.OwnedBucket], error) {
		return d.s.Objects.AllBuckets(r.Context(), c, r.URL.Query().Get("account"), limit, at)
	}, d.renderBucket)
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, struct {
		Buckets []bucketJSON `json:"buckets"`
		Next    *string      `json:"next_cursor"`
	}{all, next})
}

func (d *dialect) getBucket(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	b, err := d.s.Objects.AnyBucket(r.Context(), c, p.ByName("name"))
	if err != nil {
		return rest.ExplainBucketError(p.ByName("name"), err)
	}
	out := d.renderBucket(b)
	if out.BucketSettingsJSON, err = rest.RenderBucketSettings(r.Context(), d.s, c, b.Bucket); err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, out)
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
