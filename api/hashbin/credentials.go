package hashbin

import (
	"net/http"
	"time"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/web"
	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
)

type credentialJSON struct {
	ID       string           `json:"id"`
	Kind     accounts.KeyKind `json:"kind"`
	Name     string           `json:"name"`
	Scopes   []string         `json:"scopes"`
	Buckets  []string         `json:"buckets,omitempty"` // the buckets that an S3 key is restricted to, if any
	TokenID  *int64           `json:"token_id"`          // the numeric id, if the key is a PasteWizard token
	Created  string           `json:"created"`
	Expires  *string          `json:"expires"`   // null: never
	LastUsed *string          `json:"last_used"` // a day; null: never
	// CreatedWith is the id of the key that was used to create this key or to start this login. It
	// is null if the operator created the key, or if the origin is unknown.
	CreatedWith *string `json:"created_with"`
}

func renderCredential(c accounts.Credential) credentialJSON {
	shown := credentialJSON{
		ID: c.ID, Kind: c.Kind, Name: c.Name, Scopes: c.Scopes, Buckets: c.Buckets, TokenID: web.OrNull(c.Token), Created: stamp(c.Created),
		Expires: stampOrNull(c.Expires), CreatedWith: web.OrNull(c.CreatedWith),
	}
	if shown.Scopes == nil {
		shown.Scopes = []string{}
	}
	if c.LastUsed != 0 {
		shown.LastUsed = new(time.UnixMilli(c.LastUsed).UTC().Format(time.DateOnly))
	}
	return shown
}

func (d *dialect) ownCredentials(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	return d.listCredentials(w, r, c, c.Account)
}

func (d *dialect) credentialsOf(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	return d.listCredentials(w, r, c, p.ByName("id"))
}

func (d *dialect) listCredentials(w http.ResponseWriter, r *http.Request, c accounts.Caller, account string) error {
	all, next, err := listed(r, func(limit int, at string) (state.Page[accounts.Credential], error) {
		return d.s.Accounts.Credentials(r.Context(), c, account, limit, at)
	}, renderCredential)
	if err != nil {
		return err
	}
	return answer(w, http.StatusOK, struct {
		Credentials []credentialJSON `json:"credentials"`
		Next        *string          `json:"next_cursor"`
	}{all, next})
}

func (d *dialect) revokeOwnCredential(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	return d.revokeCredential(w, r, c, c.Account, p.ByName("id"))
}

func (d *dialect) revokeCredentialOf(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	return d.revokeCredential(w, r, c, p.ByName("id"), p.ByName("credential"))
}

// createdKeyJSON appears in the response to revoking a key. It describes another key that was
// created using the revoked one. Such keys stay valid unless the request asks to revoke them, too.
type createdKeyJSON struct {
	ID        string           `json:"id"`
	AccountID string           `json:"account_id"`
	Kind      accounts.KeyKind `json:"kind"`
	Name      string           `json:"name"`
	Revoked   bool             `json:"revoked"`
}

func (d *dialect) revokeCredential(w http.ResponseWriter, r *http.Request, c accounts.Caller, account, id string) error {
	withCreated := false
	switch value := r.URL.Query().Get("with_created"); value {
	case "", "false":
	case "true":
		withCreated = true
	default:
		return storage.Invalid("hashbin.revokeCredential", "invalid_parameter", "with_created", "true or false")
	}
	res, err := d.s.Accounts.RevokeCredential(r.Context(), c, account, id, withCreated)
	if err != nil {
		return err
	}
	out := struct {
		ID      string           `json:"id"`
		Revoked bool             `json:"revoked"`
		Created []createdKeyJSON `json:"created_keys"`
		More    bool             `json:"more_created_keys"`
	}{ID: res.ID, Revoked: true, Created: make([]createdKeyJSON, 0, len(res.Created)), More: res.More}
	for _, k := range res.Created {
		out.Created = append(out.Created, createdKeyJSON{k.ID, k.Account, k.Kind, k.Name, res.CreatedRevoked})
	}
	return answer(w, http.StatusOK, out)
}

// createOwnS3Key makes an S3 key for the caller's account, as the dashboard does. It refuses a
// request that specifies the access key id or the secret, because only the operator may choose them.
func (d *dialect) createOwnS3Key(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	in, err := web.ReadObject(r)
	if err != nil {
		return err
	}
	k := accounts.NewKey{API: accounts.APIS3, Scopes: or(in.Strings("scopes"), nil), Buckets: or(in.Strings("buckets"), nil)}
	for _, chosen := range []string{"access_key", "secret"} {
		if in.Has(chosen) {
			return storage.Invalid("hashbin.createOwnS3Key", web.CodeInvalidParameter, chosen, "only the operator chooses it: ask again without it")
		}
	}
	made, err := d.makeKey(r, c, c.Account, in, k)
	if err != nil {
		return err
	}
	return answer(w, http.StatusOK, made)
}
