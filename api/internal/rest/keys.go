package rest

import (
	"net/http"
	"time"

	"ringbin/api/web"
	"ringbin/api/web/fields"
	"ringbin/api/web/policy"
	"ringbin/node"
	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
)

// NewKeyJSON describes a new key, including its secret.
type NewKeyJSON struct {
	ID      string  `json:"id"`
	Key     string  `json:"key"`
	Name    string  `json:"name"`
	Created string  `json:"created"`
	Expires *string `json:"expires"` // null: never, which is possible only for keys of other APIs
}

// CreateKey creates a key for an account. It reads the new key's name, lifetime and collection from the request's
// body, `in`. The caller sets the new key's other properties in k.
func CreateKey(s *node.Service, r *http.Request, c accounts.Caller, account string, in *web.Object, k accounts.NewKey) (NewKeyJSON, error) {
	name, days, until := in.StringMember("name"), in.IntMember("expiresInDays"), in.StringMember("expires_at")
	k.Collection = ValueOr(in.StringMember("collection"), "")
	if err := in.Err(); err != nil {
		return NewKeyJSON{}, err
	}
	if days == nil && until != nil {
		n, err := daysUntil(*until)
		if err != nil {
			return NewKeyJSON{}, err
		}
		days = &n
	}
	switch {
	case name != nil:
		k.Name = *name
	case k.API != accounts.APIJSONBin && k.API != accounts.APIPasteWizard: // these two have a default name
		return NewKeyJSON{}, storage.Invalid("rest.CreateKey", errcode.InvalidParameter, "name", "required: 1 to 100 characters")
	}
	if days != nil {
		n := int(min(*days, 1<<30))
		k.ExpiresInDays = &n
	}
	k, err := withPolicy(k, in)
	if err != nil {
		return NewKeyJSON{}, err
	}
	key, secret, err := s.Accounts.CreateKey(r.Context(), c, account, k)
	if err != nil {
		return NewKeyJSON{}, policy.Describe(err)
	}
	return NewKeyJSON{key.ID, secret, key.Name, FormatTime(key.Created), FormatTimeOrNull(key.Expires)}, nil
}

// daysUntil converts a key's expiry time to a lifetime in days, rounded down. Clients of the
// original HashBin service send such a time, at most five years ahead.
func daysUntil(text string) (int64, error) {
	const leapDays = 2 // the most leap days in five years
	at, err := fields.ParseTime(text)
	days := int64(time.Until(at) / (24 * time.Hour))
	if err != nil || days < 1 || days > accounts.KeyDaysMax+leapDays {
		return 0, storage.Invalid("rest.daysUntil", errcode.InvalidParameter, "expires_at", "a time like 2027-03-14T00:00:00Z, from one day to five years ahead")
	}
	return min(days, accounts.KeyDaysMax), nil
}

type credentialJSON struct {
	ID        string           `json:"id"`
	Kind      accounts.KeyKind `json:"kind"`
	Name      string           `json:"name"`
	Scopes    []string         `json:"scopes"`
	Buckets   []string         `json:"buckets,omitempty"` // the buckets that an S3 key is restricted to, if any
	HasPolicy bool             `json:"has_policy,omitempty"`
	Imported  bool             `json:"imported,omitempty"`
	TokenID   *int64           `json:"token_id"` // the numeric id, if the key is a PasteWizard token
	Created   string           `json:"created"`
	Expires   *string          `json:"expires"`   // null: never
	LastUsed  *string          `json:"last_used"` // a day; null: never
	// CreatedWith is the id of the key that was used to create this key or to start this login. It
	// is null if the operator created the key, or if the origin is unknown.
	CreatedWith *string `json:"created_with"`
	Collection  string  `json:"collection,omitempty"` // the collection that a JSONBin access key is restricted to, if any
}

func renderCredential(c accounts.Credential) credentialJSON {
	shown := credentialJSON{
		ID: c.ID, Kind: c.Kind, Name: c.Name, Scopes: c.Scopes, Buckets: c.Buckets, TokenID: web.OrNull(c.Token), Created: FormatTime(c.Created),
		Expires: FormatTimeOrNull(c.Expires), CreatedWith: web.OrNull(c.CreatedWith), HasPolicy: c.HasPolicy, Imported: c.Imported,
		Collection: c.Collection,
	}
	if shown.Scopes == nil {
		shown.Scopes = []string{}
	}
	if c.LastUsed != 0 {
		shown.LastUsed = new(time.UnixMilli(c.LastUsed).UTC().Format(time.DateOnly))
	}
	return shown
}

// ListCredentials responds with one page of an account's keys and logins.
func ListCredentials(s *node.Service, w http.ResponseWriter, r *http.Request, c accounts.Caller, account string) error {
	all, next, err := ReadPage(r, func(limit int, at string) (state.Page[accounts.Credential], error) {
		return s.Accounts.Credentials(r.Context(), c, account, limit, at)
	}, renderCredential)
	if err != nil {
		return err
	}
	return RespondJSON(w, http.StatusOK, struct {
		Credentials []credentialJSON `json:"credentials"`
		Next        *string          `json:"next_cursor"`
	}{all, next})
}

// GrantScopes adds the scopes in the request's body to an S3 key of an account, and responds with the key.
func GrantScopes(s *node.Service, w http.ResponseWriter, r *http.Request, c accounts.Caller, account, id string) error {
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return err
	}
	scopes := ValueOr(in.StringListMember("scopes"), nil)
	if err := in.Err(); err != nil {
		return err
	}
	k, err := s.Accounts.GrantScopes(r.Context(), c, account, id, scopes)
	if err != nil {
		return err
	}
	return RespondJSON(w, http.StatusOK, renderCredential(k))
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

type reviewJSON struct {
	Name     string   `json:"name"`
	Settings []string `json:"settings"`
}

// RevokeCredential revokes a key or login of an account. With the query parameter with_created=true,
// it also revokes the keys that were created with it.
func RevokeCredential(s *node.Service, w http.ResponseWriter, r *http.Request, c accounts.Caller, account, id string) error {
	withCreated := false
	switch value := r.URL.Query().Get("with_created"); value {
	case "", "false":
	case "true":
		withCreated = true
	default:
		return storage.Invalid("rest.RevokeCredential", errcode.InvalidParameter, "with_created", "true or false")
	}
	res, err := s.Accounts.RevokeCredential(r.Context(), c, account, id, withCreated)
	if err != nil {
		return err
	}
	out := struct {
		ID      string           `json:"id"`
		Revoked bool             `json:"revoked"`
		Created []createdKeyJSON `json:"created_keys"`
		More    bool             `json:"more_created_keys"`

		ServiceAccounts []string     `json:"revoked_service_accounts,omitempty"`
		Review          []reviewJSON `json:"buckets_to_review,omitempty"`
		KeysToReview    []string     `json:"keys_to_review,omitempty"`
	}{ID: res.ID, Revoked: true, Created: make([]createdKeyJSON, 0, len(res.Created)), More: res.More, ServiceAccounts: res.ServiceAccounts}
	for _, k := range res.Created {
		out.Created = append(out.Created, createdKeyJSON{k.ID, k.Account, k.Kind, k.Name, res.CreatedRevoked})
	}
	out.KeysToReview = res.KeysToReview
	for _, b := range res.Review {
		out.Review = append(out.Review, reviewJSON(b))
	}
	return RespondJSON(w, http.StatusOK, out)
}
