package admin

import (
	"net/http"
	"strings"

	"github.com/julienschmidt/httprouter"

	"ringbin/api/internal/rest"
	"ringbin/api/web"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

func (d *dialect) addPaymentRoutes(rt *web.Router) {
	rt.Handle(http.MethodPost, "/api/admin/accounts/:id/deposit", web.SmallBody, d.requirePaymentToken(d.resolveAccount(d.deposit)))
	rt.Handle(http.MethodPost, "/api/admin/accounts/:id/reversal", web.SmallBody, d.requirePaymentToken(d.resolveAccount(d.reverseDeposit)))
	rt.Handle(http.MethodPost, "/api/admin/payment-tokens", web.SmallBody, d.requireOperator(d.createPaymentToken))
	rt.Handle(http.MethodGet, "/api/admin/payment-tokens", web.NoBody, d.requireOperator(d.listPaymentTokens))
	rt.Handle(http.MethodDelete, "/api/admin/payment-tokens/:name", web.NoBody, d.requireOperator(d.revokePaymentToken))
}

// requirePaymentToken requires a payment token or the operator's. The setting admin_api does not apply to a payment
// token, because a shop on another machine can reach only the public port.
func (d *dialect) requirePaymentToken(h rest.CallerHandler) web.Handler {
	asOperator := d.requireOperator(h)
	return func(w http.ResponseWriter, r *http.Request, p httprouter.Params) error {
		token := requestToken(r)
		if accounts.KindOfSecret(token) != accounts.KindPaymentToken {
			return advisePaymentToken(asOperator(w, r, p), token)
		}

		c, err := d.s.Accounts.PaymentTokens().Authenticate(r.Context(), token)
		if err != nil {
			return rest.CountFailedAuth(d.s, r, err)
		}
		return h(w, r, p, c)
	}
}

// advisePaymentToken replaces the advice to get the admin token, which a payment script should not have.
func advisePaymentToken(err error, token string) error {
	meantAdminToken := accounts.KindOfSecret(token) == accounts.KindAdminToken
	if err == nil || storage.CodeOf(err) != errcode.AuthInvalid || meantAdminToken {
		return err
	}
	return &storage.Error{
		Op: "admin.requirePaymentToken", Kind: storage.KindUnauthenticated, Code: errcode.AuthInvalid,
		Text: `Invalid token: this request takes a payment token. The operator can create one with "ringbin admin payment-token create NAME"`,
	}
}

// readDeposit ignores unknown fields from the operator, whose scripts may rely on that.
func readDeposit(r *http.Request, c accounts.Caller) (*web.Object, error) {
	if c.Operator {
		return web.ReadJSONObject(r)
	}
	return readStrictObject(r, "amount_cents", "reference")
}

func (d *dialect) deposit(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	const op = "admin.deposit"
	in, err := readDeposit(r, c)
	if err != nil {
		return err
	}
	amount, reference := in.IntMember("amount_cents"), in.StringMember("reference")
	ref, err := requiredMember(op, in, reference, "reference")
	if err != nil {
		return err
	}
	if amount == nil {
		return storage.Invalid(op, errcode.InvalidParameter, "amount_cents", "required: a positive integer")
	}
	idem, err := rest.ParseIdempotency(r, in.CanonicalJSON())
	if err != nil {
		return err
	}
	got, again, err := d.s.Accounts.Deposit(r.Context(), c, p.ByName("id"), *amount, ref, idem)
	if err != nil {
		return err
	}
	rest.MarkReplayed(w, again)
	return rest.RespondJSON(w, http.StatusOK, struct {
		ID           string `json:"id"`
		AccountID    string `json:"account_id"`
		AmountCents  int64  `json:"amount_cents"`
		BalanceAfter int64  `json:"balance_after_cents"`
		Reference    string `json:"reference"`
		CreatedAt    string `json:"created_at"`
	}{got.EntryID, got.Account, got.AmountCents, got.BalanceAfterCents, got.Reference, rest.FormatTime(got.Created)})
}

func (d *dialect) reverseDeposit(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	in, err := readStrictObject(r, "reference", "refund_id", "amount_cents", "up_to_balance", "max_cents")
	if err != nil {
		return err
	}
	reversal := accounts.NewReversal{
		Account: p.ByName("id"), AmountCents: in.IntMember("amount_cents"), UpToBalance: rest.ValueOr(in.BoolMember("up_to_balance"), false),
		RefundID: in.StringMember("refund_id"), MaxCents: in.IntMember("max_cents"),
	}
	reversal.Reference, err = requiredMember("admin.reverseDeposit", in, in.StringMember("reference"), "reference")
	if err != nil {
		return err
	}
	idem, err := rest.ParseIdempotency(r, in.CanonicalJSON())
	if err != nil {
		return err
	}

	got, again, err := d.s.Accounts.ReverseDeposit(r.Context(), c, reversal, idem)
	if err != nil {
		return err
	}
	refundID := strings.TrimSpace(rest.ValueOr(reversal.RefundID, "")) // as the ledger has it
	rest.MarkReplayed(w, again)
	return rest.RespondJSON(w, http.StatusOK, struct {
		ID           string `json:"id"`
		AccountID    string `json:"account_id"`
		AmountCents  int64  `json:"amount_cents"`
		DepositCents int64  `json:"deposit_cents"`
		BalanceAfter int64  `json:"balance_after_cents"`
		Reference    string `json:"reference"`
		RefundID     string `json:"refund_id,omitempty"`
		CreatedAt    string `json:"created_at"`
	}{got.EntryID, got.Account, got.AmountCents, got.DepositCents, got.BalanceAfterCents, got.Reference, refundID, rest.FormatTime(got.Created)})
}

type paymentTokenJSON struct {
	Name      string `json:"name"`
	CreatedAt string `json:"created_at"`
	Token     string `json:"token,omitempty"` // only when it is created
}

func renderPaymentToken(token meta.PaymentToken) paymentTokenJSON {
	return paymentTokenJSON{Name: token.Name, CreatedAt: rest.FormatTime(token.Created)}
}

func (d *dialect) createPaymentToken(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	in, err := readStrictObject(r, "name")
	if err != nil {
		return err
	}
	name, err := requiredMember("admin.createPaymentToken", in, in.StringMember("name"), "name")
	if err != nil {
		return err
	}

	token, secret, err := d.s.Accounts.PaymentTokens().Create(r.Context(), c, name)
	if err != nil {
		return err
	}
	out := renderPaymentToken(token)
	out.Token = secret
	return rest.RespondJSON(w, http.StatusCreated, out)
}

func (d *dialect) listPaymentTokens(w http.ResponseWriter, r *http.Request, _ httprouter.Params, c accounts.Caller) error {
	tokens, err := d.s.Accounts.PaymentTokens().List(r.Context(), c)
	if err != nil {
		return err
	}

	out := make([]paymentTokenJSON, len(tokens))
	for i, token := range tokens {
		out[i] = renderPaymentToken(token)
	}
	return rest.RespondJSON(w, http.StatusOK, struct {
		Tokens []paymentTokenJSON `json:"tokens"`
	}{out})
}

func (d *dialect) revokePaymentToken(w http.ResponseWriter, r *http.Request, p httprouter.Params, c accounts.Caller) error {
	token, err := d.s.Accounts.PaymentTokens().Revoke(r.Context(), c, p.ByName("name"))
	if err != nil {
		return err
	}
	return rest.RespondJSON(w, http.StatusOK, renderPaymentToken(token))
}
