package hashbin

import (
	"net/http"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/internal/rest"
	"ringbin/api/web"
	"ringbin/node/service/accounts"
	"ringbin/storage"
)

func (d *dialect) listOwnCredentials(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	return rest.ListCredentials(d.s, w, r, c, c.Account)
}

func (d *dialect) revokeOwnCredential(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	return rest.RevokeCredential(d.s, w, r, c, c.Account, p.ByName("id"))
}

// createOwnS3Key makes an S3 key for the caller's account, as the dashboard does. It refuses a
// request that specifies the access key id or the secret, because only the operator may choose them.
func (d *dialect) createOwnS3Key(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	in, err := web.ReadObject(r)
	if err != nil {
		return err
	}
	k := accounts.NewKey{API: accounts.APIS3, Scopes: rest.Or(in.Strings("scopes"), nil), Buckets: rest.Or(in.Strings("buckets"), nil)}
	for _, chosen := range []string{"access_key", "secret"} {
		if in.Has(chosen) {
			return storage.Invalid("hashbin.createOwnS3Key", web.CodeInvalidParameter, chosen, "only the operator chooses it: ask again without it")
		}
	}
	made, err := rest.MakeKey(d.s, r, c, c.Account, in, k)
	if err != nil {
		return err
	}
	return rest.Respond(w, http.StatusOK, made)
}
