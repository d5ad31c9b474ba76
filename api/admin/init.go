package admin

import (
	"cmp"
	"net/http"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/internal/rest"
	"ringbin/api/web"
	"ringbin/node/service/accounts"
	"ringbin/node/service/operations"
)

type initJSON struct {
	Account    string   `json:"account"`
	Email      string   `json:"email"`
	Buckets    []string `json:"buckets"`
	URL        string   `json:"url"`
	S3Endpoint string   `json:"s3_endpoint"`
	Warnings   []string `json:"warnings"`

	Missing []operations.SetupStep `json:"missing"`
}

func (d *dialect) initCluster(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return err
	}
	text := func(name string) string { return rest.ValueOr(in.StringMember(name), "") }
	a := accounts.FirstAccount{
		Email: text("email"), Key: text("key"), AccessKey: text("access_key"), Secret: text("secret"),
		Buckets: rest.ValueOr(in.StringListMember("buckets"), nil), Public: rest.ValueOr(in.BoolMember("public"), false),
	}.Normalized()
	if err := in.Err(); err != nil {
		return err
	}
	done, err := d.s.Operations.Init(r.Context(), c, a)
	if err != nil {
		return err
	}
	out := initJSON{Account: done.Account, Email: a.Email, Buckets: append([]string{}, a.Buckets...), Warnings: append([]string{}, done.Warnings...)}
	out.Missing = append([]operations.SetupStep{}, done.Missing...)
	out.URL, out.S3Endpoint = d.clientURLs(r)
	rest.MarkReplayed(w, done.Repeated)
	return rest.RespondJSON(w, http.StatusCreated, out)
}

// clientURLs returns the addresses of the web pages and of S3, as far as this node knows them.
func (d *dialect) clientURLs(r *http.Request) (site, s3 string) {
	cfg := d.s.Config()
	site = d.s.SiteURL()
	if !d.adminPort {
		site = web.BaseURL(r, cfg.TrustedProxies, cfg.BehindTLS)
	}
	return site, cmp.Or(d.s.S3PortURL(site), site) // the public port serves S3 too
}
