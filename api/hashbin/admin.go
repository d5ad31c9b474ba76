package hashbin

import (
	"net/http"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/web"
	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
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
}

// Roles that an account can have in the PasteWizard API.
const (
	roleUser  = "user"
	roleAdmin = "admin"
)

func renderAccount(a meta.Account) accountJSON {
	shown := accountJSON{
		ID: a.ID, Email: a.Email, Name: a.Name, BalanceCents: a.BalanceCents, Disabled: a.Disabled, Role: roleUser, Created: stamp(a.Created),
		Number: web.OrNull(a.Number),
	}
	if a.Admin {
		shown.Role = roleAdmin
	}
	return shown
}

// replayed sets the header Idempotency-Replayed if the argument `was` is true. The header shows the
// client that this answer belongs to an earlier request with the same Idempotency-Key.
func replayed(w http.ResponseWriter, was bool) {
	if was {
		w.Header().Set("Idempotency-Replayed", "true")
	}
}

// idempotency reads the Idempotency-Key. It returns nil if the request has none. Two requests with
// the same key count as the same request if method, path, query and body are equal.
func idempotency(r *http.Request, body string) (*state.Idempotency, error) {
	key, sent, ok := web.IdempotencyKey(r.Header)
	if !ok {
		return nil, storage.Invalid("hashbin.idempotency", "invalid_header", "Idempotency-Key", "1 to 255 printable ASCII characters")
	}
	if !sent {
		return nil, nil //nolint:nilnil // most requests have none
	}
	return &state.Idempotency{Key: key, Request: r.Method + " " + r.URL.EscapedPath() + "?" + r.URL.RawQuery + "\n" + body}, nil
}

// or returns the value of an optional JSON member: *v, or the fallback `another` if v is nil.
func or[T any](v *T, another T) T {
	if v == nil {
		return another
	}
	return *v
}

// required returns *v, the value of the mandatory JSON member `name`. It returns an error if the
// member is missing (v is nil), or if the body `in` is invalid.
func required(op string, in *web.Object, v *string, name string) (string, error) {
	if err := in.Err(); err != nil {
		return "", err
	}
	if v == nil {
		return "", storage.Invalid(op, "invalid_parameter", name, "required")
	}
	return *v, nil
}

func (d *dialect) createAccount(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	const op = "hashbin.createAccount"
	in, err := web.ReadObject(r)
	if err != nil {
		return err
	}
	email, name, balance := in.String("email"), in.String("name"), in.Int("balance_cents")
	var a accounts.NewAccount
	if a.Email, err = required(op, in, email, "email"); err != nil {
		return err
	}
	if a.Name, err = required(op, in, name, "name"); err != nil {
		return err
	}
	a.BalanceCents = or(balance, 0)
	idem, err := idempotency(r, in.Canonical())
	if err != nil {
		return err
	}
	made, again, err := d.s.Accounts.CreateAccount(r.Context(), c, a, idem)
	if err != nil {
		return err
	}
	replayed(w, again)
	return answer(w, http.StatusCreated, renderAccount(made))
}

func (d *dialect) listAccounts(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	all, next, err := listed(r, func(limit int, at string) (state.Page[meta.Account], error) {
		return d.s.Accounts.Accounts(r.Context(), c, r.URL.Query().Get("email"), limit, at)
	}, renderAccount)
	if err != nil {
		return err
	}
	return answer(w, http.StatusOK, struct {
		Accounts []accountJSON `json:"accounts"`
		Next     *string       `json:"next_cursor"`
	}{all, next})
}

func (d *dialect) updateAccount(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	in, err := web.ReadObject(r)
	if err != nil {
		return err
	}
	const op = "hashbin.updateAccount"
	patch := accounts.AccountPatch{Disabled: in.Bool("disabled"), Name: in.String("name"), Email: in.String("email"), QuotaBytes: in.Int("quota_bytes")}
	role := in.String("role")
	if err := in.Err(); err != nil {
		return err
	}
	if role != nil {
		if *role != roleUser && *role != roleAdmin {
			return storage.Invalid(op, "invalid_parameter", "role", "one of: user, admin")
		}
		patch.Admin = new(*role == roleAdmin)
	}
	if patch == (accounts.AccountPatch{}) {
		return storage.Invalid(op, "invalid_parameter", "disabled", "any of disabled, name, email, quota_bytes, role is required")
	}
	a, err := d.s.Accounts.UpdateAccount(r.Context(), c, p.ByName("id"), patch)
	if err != nil {
		return err
	}
	return answer(w, http.StatusOK, renderAccount(a))
}

func (d *dialect) deposit(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	const op = "hashbin.deposit"
	in, err := web.ReadObject(r)
	if err != nil {
		return err
	}
	amount, reference := in.Int("amount_cents"), in.String("reference")
	ref, err := required(op, in, reference, "reference")
	if err != nil {
		return err
	}
	if amount == nil {
		return storage.Invalid(op, "invalid_parameter", "amount_cents", "required: a positive integer")
	}
	idem, err := idempotency(r, in.Canonical())
	if err != nil {
		return err
	}
	got, again, err := d.s.Accounts.Deposit(r.Context(), c, p.ByName("id"), *amount, ref, idem)
	if err != nil {
		return err
	}
	replayed(w, again)
	return answer(w, http.StatusOK, struct {
		ID           string `json:"id"`
		AccountID    string `json:"account_id"`
		AmountCents  int64  `json:"amount_cents"`
		BalanceAfter int64  `json:"balance_after_cents"`
		Reference    string `json:"reference"`
		CreatedAt    string `json:"created_at"`
	}{got.EntryID, got.Account, got.AmountCents, got.BalanceAfterCents, got.Reference, stamp(got.Created)})
}

func (d *dialect) createKeyFor(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	in, err := web.ReadObject(r)
	if err != nil {
		return err
	}
	made, err := d.makeKey(r, c, p.ByName("id"), in, accounts.NewKey{
		API: or(in.String("api"), accounts.APIHashBin), Scopes: or(in.Strings("scopes"), nil), RatePerMinute: in.Int("rate_limit_per_minute"),
		AccessKey: or(in.String("access_key"), ""), Secret: or(in.String("secret"), ""), Buckets: or(in.Strings("buckets"), nil),
	})
	if err != nil {
		return err
	}
	return answer(w, http.StatusOK, made)
}

func (d *dialect) blockContent(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	cid, err := pathCID(p)
	if err != nil {
		return err
	}
	in, err := web.ReadObject(r)
	if err != nil {
		return err
	}
	block, reason := in.Bool("block"), in.String("reason")
	if err := in.Err(); err != nil {
		return err
	}
	res, err := d.s.Content.BlockContent(r.Context(), c, cid, "", or(block, true), or(reason, ""))
	if err != nil {
		return err
	}
	return answer(w, http.StatusOK, struct {
		CID     string `json:"cid"`
		Blocked bool   `json:"blocked"`
	}{res.CID.String(), res.Blocked})
}

func (d *dialect) takedowns(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	type entry struct {
		CID     *string `json:"cid"`
		Target  *string `json:"target"` // the URL, if the entry is about short links; null if it is about content
		Blocked bool    `json:"blocked"`
		Reason  string  `json:"reason"`
		At      string  `json:"at"`
		Index   uint64  `json:"index"`
	}
	all, next, err := listed(r, func(limit int, at string) (state.Page[meta.Takedown], error) {
		return d.s.Content.Takedowns(r.Context(), c, limit, at)
	}, func(t meta.Takedown) entry {
		e := entry{Target: web.OrNull(t.Target), Blocked: t.Block, Reason: t.Reason, At: stamp(t.Time), Index: t.Index}
		if t.Target == "" {
			e.CID = new(t.CID.String())
		}
		return e
	})
	if err != nil {
		return err
	}
	return answer(w, http.StatusOK, struct {
		Takedowns []entry `json:"takedowns"`
		Next      *string `json:"next_cursor"`
	}{all, next})
}

func (d *dialect) settings(w http.ResponseWriter, _ *http.Request, _ httprouter.Params, _ accounts.Caller) error {
	return d.writeSettings(w, d.s.Settings())
}

func (d *dialect) writeSettings(w http.ResponseWriter, s meta.Settings) error {
	if s.CORSOrigins == nil {
		s.CORSOrigins = []string{}
	}
	return answer(w, http.StatusOK, s)
}

func (d *dialect) setSettings(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	in, err := web.ReadObject(r)
	if err != nil {
		return err
	}
	patch := meta.SettingsPatch{
		MaxUploadBytes: in.Int("max_upload_bytes"), PriceCentsPerGiB: in.Int("price_cents_per_gib_month"),
		RateKeyPerMinute: in.Int("rate_limit_key_per_minute"), RateIPPerMinute: in.Int("rate_limit_ip_per_minute"),
		CORSOrigins: in.Strings("cors_origins"), AdminAPI: in.Bool("admin_api"),
		QuotaBytes: in.Int("quota_bytes"), AnonymousQuotaBytes: in.Int("anonymous_quota_bytes"),
		Copies: toInt(in.Int("copies")), VoterTarget: toInt(in.Int("voter_target")),
		DeletionGraceSeconds: in.Int("deletion_grace_seconds"), ClockProofSeconds: in.Int("clock_proof_seconds"),
		Paste69:       web.Decode[meta.Paste69Patch](in, "paste69"),
		JSONBin:       web.Decode[meta.JSONBinPatch](in, "jsonbin"),
		PasteWizard:   web.Decode[meta.PasteWizardPatch](in, "pastewizard"),
		ConcurrentKey: in.Int("concurrent_requests_key"), ConcurrentIP: in.Int("concurrent_requests_ip"),
		FreeQuotaBytes: in.Int("free_quota_bytes"), AnonymousDailyBytes: in.Int("anonymous_daily_bytes"), UnlimitedOK: in.Bool("unlimited_ok"),
		HideAfterReports: in.Int("hide_after_reports"), HashBin: web.Decode[meta.HashBinPatch](in, "hashbin"),
		S3: web.Decode[meta.S3Patch](in, "s3"), Contact: in.String("contact"),
	}
	if err := in.Err(); err != nil {
		return err
	}
	if unknown := in.Unasked(); unknown != "" {
		return storage.Invalid("hashbin.setSettings", "invalid_parameter", unknown, "is not a setting")
	}
	s, err := d.s.SetSettings(r.Context(), c, patch)
	if err != nil {
		return err
	}
	return d.writeSettings(w, s)
}

// toInt converts an optional setting from int64 to int. To avoid overflow it clamps the value to [-1,
// 1<<30]. Neither bound is a valid setting, so validation still rejects a value that was clamped.
func toInt(v *int64) *int {
	if v == nil {
		return nil
	}
	n := int(min(max(*v, -1), 1<<30))
	return &n
}

func (d *dialect) clusterStatus(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	s, err := d.s.ClusterStatus(r.Context(), c)
	if err != nil {
		return err
	}
	return answer(w, http.StatusOK, s)
}

func (d *dialect) removeNode(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	id, err := d.s.MemberID(r.Context(), c, p.ByName("id"))
	if err != nil {
		return err
	}
	if err := d.s.RemoveNode(r.Context(), c, id); err != nil {
		return err
	}
	return answer(w, http.StatusOK, struct {
		ID      string `json:"id"`
		Removed bool   `json:"removed"`
	}{string(id), true})
}
