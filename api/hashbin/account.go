package hashbin

import (
	"net/http"
	"strconv"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/internal/rest"
	"ringbin/api/web"
	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// authMethod is the value of "auth_method" that the original HashBin service returns for an API
// key. Logins on the web pages report it too, because they begin with a key.
const authMethod = "apikey"

func (d *dialect) getSession(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	a, err := d.s.Accounts.Account(r.Context(), c)
	if err != nil {
		return err
	}
	type user struct {
		ID    string `json:"id"`
		Email string `json:"email"`
		Name  string `json:"name"`
	}
	return rest.RespondJSON(w, http.StatusOK, struct {
		Authenticated bool   `json:"authenticated"`
		User          user   `json:"user"`
		UserID        string `json:"user_id"`
		AuthMethod    string `json:"auth_method"`
	}{true, user{a.ID, a.Email, a.Name}, a.ID, authMethod})
}

type keyJSON struct {
	ID       string  `json:"id"`
	Name     string  `json:"name"`
	Created  string  `json:"created"`
	Expires  string  `json:"expires"`
	LastUsed *string `json:"lastUsed"`
}

func (d *dialect) listKeys(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	keys, err := d.s.Accounts.Keys(r.Context(), c, accounts.APIHashBin)
	if err != nil {
		return err
	}
	out := struct {
		Keys []keyJSON `json:"keys"`
	}{Keys: make([]keyJSON, 0, len(keys))}
	for _, k := range keys {
		out.Keys = append(out.Keys, keyJSON{k.ID, k.Name, rest.FormatTime(k.Created), rest.FormatTime(k.Expires), rest.FormatTimeOrNull(k.LastUsed)})
	}
	return rest.RespondJSON(w, http.StatusOK, out)
}

func (d *dialect) createKey(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return err
	}
	// This route creates only full-access keys. A client that asks for fewer rights must not get one.
	const otherRoute = "POST /api/auth/credentials creates other kinds, such as hashbin-upload"
	if rest.ValueOr(in.StringMember("api"), accounts.APIHashBin) != accounts.APIHashBin {
		return storage.Invalid("hashbin.createKey", errcode.InvalidParameter, "api", "hashbin; "+otherRoute)
	}
	for _, limit := range []string{"scopes", "caveats"} {
		if in.Has(limit) {
			return storage.Invalid("hashbin.createKey", errcode.InvalidParameter, limit, "not supported, because this key has full access; "+otherRoute)
		}
	}
	made, err := rest.CreateKey(d.s, r, c, c.Account, in, accounts.NewKey{API: accounts.APIHashBin})
	if err != nil {
		return err
	}
	// The response repeats some values under the names that the original HashBin service uses.
	return rest.RespondJSON(w, http.StatusOK, struct {
		rest.NewKeyJSON

		KeyID     string  `json:"key_id"`
		APIKey    string  `json:"api_key"`
		CreatedAt string  `json:"created_at"`
		ExpiresAt *string `json:"expires_at"`
	}{made, made.ID, made.Key, made.Created, made.Expires})
}

func (d *dialect) revokeKey(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	k, err := d.s.Accounts.RevokeKey(r.Context(), c, c.Account, p.ByName("id"))
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, struct {
		ID      string `json:"id"`
		Revoked bool   `json:"revoked"`
	}{k.ID, true})
}

func (d *dialect) getBalance(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	b, err := d.s.Accounts.Balance(r.Context(), c)
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, struct {
		Cents     int64  `json:"balance_cents"`
		Formatted string `json:"balance_formatted"`
		Deposited int64  `json:"total_deposited_cents"`
		Spent     int64  `json:"total_spent_cents"`
	}{b.Cents, formatCents(b.Cents), b.Deposited, b.Spent})
}

type entryJSON struct {
	ID           string `json:"id"`
	Type         string `json:"type"`
	AmountCents  int64  `json:"amount_cents"`
	BalanceAfter int64  `json:"balance_after_cents"`
	CID          string `json:"cid,omitempty"`
	CreatedAt    string `json:"created_at"`
}

func (d *dialect) getBalanceHistory(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	entries, next, err := rest.ReadPage(r, func(limit int, at string) (state.Page[meta.HistoryEntry], error) {
		return d.s.Accounts.History(r.Context(), c, limit, at)
	}, func(e meta.HistoryEntry) entryJSON {
		j := entryJSON{ID: e.ID, Type: e.Type, AmountCents: e.AmountCents, BalanceAfter: e.BalanceAfterCents, CreatedAt: rest.FormatTime(e.Created)}
		if e.CID != nil {
			j.CID = e.CID.String()
		}
		return j
	})
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, struct {
		Entries []entryJSON `json:"entries"`
		Next    *string     `json:"next_cursor"`
	}{entries, next})
}

// priceQuery has the parameters of a price calculation. Those that were not sent are nil.
type priceQuery struct{ size, months, days *int64 }

func (d *dialect) servePriceFromBody(w http.ResponseWriter, r *http.Request, _ httprouter.Params) error {
	in, err := web.ReadJSONObject(r)
	if err != nil {
		return err
	}
	q := priceQuery{in.IntMember("size_bytes"), in.IntMember("retention_months"), in.IntMember("retention_days")}
	if err := in.Err(); err != nil {
		return err
	}
	return d.respondWithPrice(w, q)
}

func (d *dialect) servePriceFromQuery(w http.ResponseWriter, r *http.Request, _ httprouter.Params) error {
	query := r.URL.Query()
	var faults []web.Fault
	integer := func(name string) *int64 {
		if !query.Has(name) {
			return nil
		}
		n, err := strconv.ParseInt(query.Get(name), 10, 64)
		if err != nil {
			faults = append(faults, web.Fault{Field: name, Want: "must be an integer"})
			return nil
		}
		return &n
	}
	q := priceQuery{integer("size_bytes"), integer("retention_months"), integer("retention_days")}
	if err := web.InvalidFieldsError("hashbin.respondWithPrice", errcode.InvalidParameter, faults...); err != nil {
		return err
	}
	return d.respondWithPrice(w, q)
}

func (d *dialect) respondWithPrice(w http.ResponseWriter, q priceQuery) error {
	const op = "hashbin.respondWithPrice"
	if q.size == nil || *q.size < 0 || *q.size > storage.ContentMax {
		return storage.Invalid(op, errcode.InvalidParameter, "size_bytes", "integer from 0 to 2^48-1")
	}
	days, err := retentionDays(op, q)
	if err != nil {
		return err
	}
	cost := d.s.Content.Quote(*q.size, days)
	return rest.RespondJSON(w, http.StatusOK, struct {
		Size      int64  `json:"size_bytes"`
		Months    int    `json:"retention_months"`
		Days      int    `json:"retention_days"`
		Cost      int64  `json:"cost_cents"`
		Formatted string `json:"cost_formatted"`
	}{*q.size, days / daysOfMonth, days, cost, formatCents(cost)})
}

// A month has 30 days. monthsMax is the number of whole months in retentionMax.
const (
	daysOfMonth = 30
	monthsMax   = 1216
)

// retentionDays returns the retention period, in days, that a price query specifies in either days or months.
func retentionDays(op string, q priceQuery) (int, error) {
	switch {
	case q.months != nil && q.days != nil:
		return 0, storage.Invalid(op, errcode.InvalidParameter, "retention_days", "cannot be combined with retention_months")
	case q.days != nil:
		if *q.days < 1 || *q.days%daysOfMonth != 0 || *q.days > monthsMax*daysOfMonth {
			return 0, storage.Invalid(op, errcode.InvalidParameter, "retention_days", "a positive multiple of 30, at most 36480")
		}
		return int(*q.days), nil
	case q.months == nil || *q.months < 1 || *q.months > monthsMax:
		return 0, storage.Invalid(op, errcode.InvalidParameter, "retention_months", "integer from 1 to 1216")
	}
	return int(*q.months) * daysOfMonth, nil
}
