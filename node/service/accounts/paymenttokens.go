package accounts

import (
	"context"
	"crypto/sha256"
	"fmt"
	"regexp"

	"ringbin/node/audit"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/audited"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// KindPaymentToken is the kind of secret that can only record and reverse deposits.
const KindPaymentToken KeyKind = "payment_token"

var (
	paymentTokenForm = secretForm{prefix: "rb_payment_", symbols: 43}
	paymentTokenName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_-]{0,63}$`)
)

// IsPaymentToken reports whether a secret has the form of a payment token.
func IsPaymentToken(secret string) bool { return paymentTokenForm.matches(secret) }

// PaymentTokens manages and checks the tokens of payment scripts.
type PaymentTokens struct{ state *state.State }

// PaymentTokens returns the payment tokens of a service's cluster.
func (s *Service) PaymentTokens() PaymentTokens { return PaymentTokens{s.state} }

// Create adds a token for the operator, and returns its secret, which is not stored.
func (p PaymentTokens) Create(ctx context.Context, c Caller, name string) (meta.PaymentToken, string, error) {
	const op = "accounts.Create"
	if err := RequireOperator(op, c); err != nil {
		return meta.PaymentToken{}, "", err
	}
	if err := checkPaymentTokenName(op, name); err != nil {
		return meta.PaymentToken{}, "", err
	}

	secret := paymentTokenForm.generate()
	token, err := state.Submit[meta.PaymentToken](ctx, p.state, c, meta.CreatePaymentToken{Name: name, Hash: sha256.Sum256([]byte(secret))})
	if err != nil {
		return meta.PaymentToken{}, "", state.Explain(err, map[string]string{
			errcode.PaymentTokenExists: "A payment token with this name exists: choose another name, or revoke it first",
			errcode.PaymentTokenLimit:  fmt.Sprintf("The cluster has reached its limit of %d payment tokens: revoke one first", meta.PaymentTokensMax),
		})
	}
	return token, secret, nil
}

// checkPaymentTokenName also rejects a secret in place of the name, because names are logged.
func checkPaymentTokenName(op, name string) error {
	if !paymentTokenName.MatchString(name) || MaskCompleteKeys(name) != name {
		return storage.Invalid(op, errcode.InvalidParameter, "name", "a name such as shop, of 1 to 64 letters, digits, hyphens and underscores")
	}
	return nil
}

// List returns the valid tokens to the operator, oldest first.
func (p PaymentTokens) List(ctx context.Context, c Caller) ([]meta.PaymentToken, error) {
	if err := RequireOperator("accounts.List", c); err != nil {
		return nil, err
	}
	if err := p.state.CatchUp(ctx); err != nil {
		return nil, err
	}
	return p.state.Applied.PaymentTokens()
}

// Revoke removes a token for the operator. No payment with it is committed afterwards.
func (p PaymentTokens) Revoke(ctx context.Context, c Caller, name string) (meta.PaymentToken, error) {
	const op = "accounts.Revoke"
	if err := RequireOperator(op, c); err != nil {
		return meta.PaymentToken{}, err
	}
	if err := checkPaymentTokenName(op, name); err != nil {
		return meta.PaymentToken{}, err
	}

	token, err := state.Submit[meta.PaymentToken](ctx, p.state, c, meta.RevokePaymentToken{Name: name})
	return token, state.Explain(err, map[string]string{
		errcode.NotFound: `There is no payment token with this name. "ringbin admin payment-token list" shows all of them`,
	})
}

// Authenticate returns a caller who can only record and reverse deposits, or KindUnauthenticated (auth_invalid).
func (p PaymentTokens) Authenticate(ctx context.Context, secret string) (Caller, error) {
	invalid := &storage.Error{
		Op: "accounts.Authenticate", Kind: storage.KindUnauthenticated, Code: errcode.AuthInvalid,
		Text: `The payment token is unknown or was revoked. The operator can create one with "ringbin admin payment-token create NAME"`,
	}
	hash := sha256.Sum256([]byte(secret))
	token, err := state.LookUpLatest(ctx, p.state, invalid, func() (meta.PaymentToken, bool, error) {
		return p.state.Applied.PaymentTokenByHash(hash)
	})
	if err != nil {
		return Caller{}, err
	}

	audit.From(ctx).Identify(paymentIdentity(token, ""))
	return Caller{payments: &token}, nil
}

// Recognize is [Service.AccountOf] for a payment token, and returns its id in the logs, or "". The result may be
// outdated, so it must never grant access.
func (p PaymentTokens) Recognize(ctx context.Context, secret string) string {
	token, found, err := p.state.Applied.PaymentTokenByHash(sha256.Sum256([]byte(secret)))
	if err != nil || !found {
		return ""
	}
	who := paymentIdentity(token, "")
	audit.From(ctx).Presume(who)
	return who.Key
}

// refuse returns the error for a payment token in a request that needs the admin token. It names the token in the
// request's log line, because such a request suggests that the token was stolen.
func (p PaymentTokens) refuse(ctx context.Context, op, secret string) error {
	token, found, err := p.state.Applied.PaymentTokenByHash(sha256.Sum256([]byte(secret)))
	if err != nil {
		return err
	}
	if found {
		audit.From(ctx).Identify(paymentIdentity(token, errcode.PaymentsOnly))
	}
	return UnauthenticatedError(op, errcode.PaymentsOnly)
}

func paymentIdentity(token meta.PaymentToken, failure string) audit.Identity {
	return audit.Identity{Account: audit.Operator, Key: audited.PaymentToken(token.Name), Failure: failure}
}

// paymentTokenHash returns the field Token of the caller's deposits and reversals.
func (c Caller) paymentTokenHash() [32]byte {
	if c.payments == nil {
		return [32]byte{}
	}
	return c.payments.Hash
}

// requirePaymentAccess returns KindUnauthenticated (auth_invalid) unless the caller may record and reverse deposits.
func requirePaymentAccess(op string, c Caller) error {
	if c.payments != nil {
		return nil
	}
	return RequireOperator(op, c)
}
