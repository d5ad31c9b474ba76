package hashbin

import (
	"net/http"
	"slices"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/internal/rest"
	"ringbin/api/web"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

func (d *dialect) listOwnCredentials(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	return rest.ListCredentials(d.s, w, r, c, c.Account)
}

func (d *dialect) revokeOwnCredential(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	return rest.RevokeCredential(d.s, w, r, c, c.Account, p.ByName("id"))
}

// createOwnCredential creates a key of any kind for the caller's account, with the rights that the dashboard offers.
func (d *dialect) createOwnCredential(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return err
	}
	made, err := rest.CreateKey(d.s, r, c, c.Account, in, accounts.NewKey{
		API: rest.ValueOr(in.StringMember("api"), accounts.APIHashBin), Scopes: rest.ValueOr(in.StringListMember("scopes"), nil),
		RatePerMinute: in.IntMember("rate_limit_per_minute"), Replace: rest.ValueOr(in.BoolMember("replace"), false),
		AccessKey: rest.ValueOr(in.StringMember("access_key"), ""), Secret: rest.ValueOr(in.StringMember("secret"), ""), Buckets: rest.ValueOr(in.StringListMember("buckets"), nil),
	})
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, made)
}

// createOwnS3Key makes an S3 key for the caller's account, as the dashboard does.
func (d *dialect) createOwnS3Key(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return err
	}
	k := accounts.NewKey{
		API: meta.APIS3, Scopes: rest.ValueOr(in.StringListMember("scopes"), nil), Buckets: rest.ValueOr(in.StringListMember("buckets"), nil),
		AccessKey: rest.ValueOr(in.StringMember("access_key"), ""), Secret: rest.ValueOr(in.StringMember("secret"), ""),
	}
	made, err := rest.CreateKey(d.s, r, c, c.Account, in, k)
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, made)
}

func (d *dialect) grantOwnScopes(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	return rest.GrantScopes(d.s, w, r, c, c.Account, p.ByName("id"))
}

// issueTemporary is AssumeRole for a full-access key, which cannot sign requests.
func (d *dialect) issueTemporary(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	const op = "hashbin.issueTemporary"
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return err
	}
	scopes := rest.ValueOr(in.StringListMember("scopes"), nil)
	if err := rest.OnlyMembers(op, in, "scopes"); err != nil {
		return err
	}
	if len(scopes) == 0 || slices.ContainsFunc(scopes, func(s string) bool { return s != meta.S3Read && s != meta.S3Write }) {
		return storage.Invalid(op, errcode.InvalidParameter, "scopes", "read, write or both")
	}
	made, err := d.s.Accounts.IssueTemporary(r.Context(), c, "transfer", accounts.TemporaryLifeMax, meta.ScopePolicy(scopes...))
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, map[string]string{"id": made.ID, "key": made.Secret, "token": made.Token, "expires": rest.FormatTime(made.Expires)})
}
