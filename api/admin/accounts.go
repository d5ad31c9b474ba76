package admin

import (
	"net/http"
	"strings"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/internal/rest"
	"ringbin/api/web"
	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

type accountJSON struct {
	ID           string `json:"id"`
	Email        string `json:"email"`
	Name         string `json:"name"`
	BalanceCents int64  `json:"balance_cents"`
	Disabled     bool   `json:"disabled"`
	Role         string `json:"role"`   // in PasteWizard
	Number       *int64 `json:"number"` // in PasteWizard; null: none is assigned yet
	Created      string `json:"created"`

	UsedBytes int64            `json:"used_bytes"`
	Quotas    []rest.QuotaJSON `json:"quotas"`   // those in effect
	Deletion  *deletionJSON    `json:"deletion"` // null: not deleted

	UnverifiedEmail string `json:"unverified_email,omitempty"`
}

// Roles that an account can have in the PasteWizard API.
const (
	roleUser  = "user"
	roleAdmin = "admin"
)

func (d *dialect) renderAccount(a meta.Account) accountJSON {
	shown := accountJSON{
		ID: a.ID, Email: a.Email, Name: a.Name, BalanceCents: a.BalanceCents, Disabled: a.Disabled, Role: roleUser, Created: rest.FormatTime(a.Created),
		Number: web.OrNull(a.Number), UsedBytes: a.UsedBytes, Quotas: rest.RenderQuotas(d.s.Settings().Quotas(a)), Deletion: renderDeletion(d.s.Accounts.Deletion(a)),
		UnverifiedEmail: a.UnverifiedEmail,
	}
	if a.Admin {
		shown.Role = roleAdmin
	}
	return shown
}

// forAccount requires the operator's token for a route with an account in its path.
func (d *dialect) forAccount(h rest.CallerHandler) web.Handler {
	return d.requireOperator(d.resolveAccount(h))
}

// resolveAccount lets the path name an account by its email address: the handler gets the account's id in the
// parameter "id".
func (d *dialect) resolveAccount(h rest.CallerHandler) rest.CallerHandler {
	return func(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
		name := p.ByName("id")
		if strings.Contains(name, "@") {
			id, err := d.s.Accounts.FindID(r.Context(), c, name)
			if err != nil {
				return err
			}
			return h(w, r, append(httprouter.Params{{Key: "id", Value: id}}, p...), c)
		}
		err := h(w, r, p, c)
		if storage.KindOf(err) == storage.KindNotFound { // say so if it is the account that is missing
			if _, missing := d.s.Accounts.FindID(r.Context(), c, name); storage.KindOf(missing) == storage.KindNotFound {
				return missing
			}
		}
		return err
	}
}

func (d *dialect) createAccount(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	const op = "admin.createAccount"
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return err
	}
	email, name, balance := in.StringMember("email"), in.StringMember("name"), in.IntMember("balance_cents")
	var a accounts.NewAccount
	if a.Email, err = requiredMember(op, in, email, "email"); err != nil {
		return err
	}
	if a.Name, err = requiredMember(op, in, name, "name"); err != nil {
		return err
	}
	a.BalanceCents = rest.ValueOr(balance, 0)
	idem, err := rest.ParseIdempotency(r, in.CanonicalJSON())
	if err != nil {
		return err
	}
	made, again, err := d.s.Accounts.CreateAccount(r.Context(), c, a, idem)
	if err != nil {
		return err
	}
	rest.MarkReplayed(w, again)
	return rest.RespondJSON(w, http.StatusCreated, d.renderAccount(made))
}

func (d *dialect) listAccounts(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	all, next, err := rest.ReadPage(r, func(limit int, at string) (state.Page[meta.Account], error) {
		return d.s.Accounts.Accounts(r.Context(), c, r.URL.Query().Get("email"), limit, at)
	}, d.renderAccount)
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, struct {
		Accounts []accountJSON `json:"accounts"`
		Next     *string       `json:"next_cursor"`
	}{all, next})
}

func (d *dialect) updateAccount(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return err
	}
	const op = "admin.updateAccount"
	patch := accounts.AccountPatch{Disabled: in.BoolMember("disabled"), Name: in.StringMember("name"), Email: in.StringMember("email"), QuotaBytes: in.IntMember("quota_bytes")}
	role := in.StringMember("role")
	if err := in.Err(); err != nil {
		return err
	}
	if role != nil {
		if *role != roleUser && *role != roleAdmin {
			return storage.Invalid(op, errcode.InvalidParameter, "role", "one of: user, admin")
		}
		patch.Admin = new(*role == roleAdmin)
	}
	if patch == (accounts.AccountPatch{}) {
		return storage.Invalid(op, errcode.InvalidParameter, "disabled", "any of disabled, name, email, quota_bytes, role is required")
	}
	a, err := d.s.Accounts.UpdateAccount(r.Context(), c, p.ByName("id"), patch)
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, d.renderAccount(a))
}

func (d *dialect) createKeyFor(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return err
	}
	made, err := rest.CreateKey(d.s, r, c, p.ByName("id"), in, accounts.NewKey{
		API: rest.ValueOr(in.StringMember("api"), accounts.APIHashBin), Scopes: rest.ValueOr(in.StringListMember("scopes"), nil), RatePerMinute: in.IntMember("rate_limit_per_minute"),
		AccessKey: rest.ValueOr(in.StringMember("access_key"), ""), Secret: rest.ValueOr(in.StringMember("secret"), ""), Buckets: rest.ValueOr(in.StringListMember("buckets"), nil),
	})
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, made)
}

func (d *dialect) listCredentialsOf(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	return rest.ListCredentials(d.s, w, r, c, p.ByName("id"))
}

func (d *dialect) revokeCredentialOf(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	return rest.RevokeCredential(d.s, w, r, c, p.ByName("id"), p.ByName("credential"))
}

func (d *dialect) grantScopesOf(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	return rest.GrantScopes(d.s, w, r, c, p.ByName("id"), p.ByName("credential"))
}
