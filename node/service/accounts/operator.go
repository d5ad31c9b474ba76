package accounts

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"
	"time"

	"ringbin/cluster"
	"ringbin/node/audit"
	"ringbin/node/internal/ids"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Limits of accounts.
const (
	emailMax       = 254 // bytes
	accountNameMax = 100 // characters
	referenceMax   = 255 // characters of a deposit's reference
)

// NewAccount describes an account to be made.
type NewAccount struct {
	Email, Name  string
	BalanceCents int64
}

// AccountPatch is a change of an account. Fields that are nil stay as they are.
type AccountPatch struct {
	Disabled    *bool
	Name, Email *string
	QuotaBytes  *int64
	Admin       *bool // whether the account is an administrator of PasteWizard
}

// CreateAccount makes an account with an opening balance of 0 or more cents. The bool
// reports that an earlier request with the same Idempotency-Key made the account.
func (s *Service) CreateAccount(ctx context.Context, c Caller, a NewAccount, idem *state.Idempotency) (meta.Account, bool, error) {
	const op = "accounts.CreateAccount"
	if err := RequireOperator(op, c); err != nil {
		return meta.Account{}, false, err
	}
	email, err := s.readEmail(op, a.Email)
	if err != nil {
		return meta.Account{}, false, err
	}
	name, err := ValidateText(op, "name", a.Name, accountNameMax)
	if err != nil {
		return meta.Account{}, false, err
	}
	if a.BalanceCents < 0 || a.BalanceCents > meta.BalanceMax {
		return meta.Account{}, false, storage.Invalid(op, errcode.InvalidParameter, "balance_cents", "integer from 0 to 2^53-1")
	}
	return state.SubmitExclusive[meta.Account](ctx, s.state, c, meta.CreateAccount{
		ID: ids.New("user"), Email: email, Name: name, BalanceCents: a.BalanceCents, EntryID: ids.NewLedgerEntryID(s.state.Now()), Numbered: true,
	}, idem)
}

// Accounts lists accounts in the order of their ids. If email is not empty, it
// returns only the account with that address.
func (s *Service) Accounts(ctx context.Context, c Caller, email string, limit int, cursor string) (state.Page[meta.Account], error) {
	const op = "accounts.Accounts"
	if err := RequireOperator(op, c); err != nil {
		return state.Page[meta.Account]{}, err
	}
	return state.ReadPage(ctx, s.state, limit, func(limit int) ([]meta.Account, string, error) {
		if email == "" {
			return s.state.Applied.Accounts(cursor, limit)
		}
		a, found, err := s.accountByEmail(email)
		if err != nil || !found {
			return nil, "", err
		}
		return []meta.Account{a}, "", nil
	})
}

// Find returns the account with an id or an email address, for the operator. It also finds the record that remains of
// a deleted account, by its id.
func (s *Service) Find(ctx context.Context, c Caller, idOrEmail string) (meta.Account, error) {
	const op = "accounts.Find"
	if err := RequireOperator(op, c); err != nil {
		return meta.Account{}, err
	}
	return s.find(ctx, op, idOrEmail)
}

func (s *Service) find(ctx context.Context, op, idOrEmail string) (meta.Account, error) {
	lookUp, what := s.state.Applied.Account, "id"
	if strings.Contains(idOrEmail, "@") {
		lookUp, what = s.accountByEmail, "email address"
	}
	missing := &storage.Error{
		Op: op, Kind: storage.KindNotFound, Code: errcode.NotFound,
		Text: fmt.Sprintf(`There is no account with the %s %.254q. "ringbin account list" shows all accounts`, what, idOrEmail),
	}
	return state.LookUpLatest(ctx, s.state, missing, func() (meta.Account, bool, error) { return lookUp(idOrEmail) })
}

// UpdateAccount changes an account on behalf of the operator. It returns KindNotFound
// (not_found) if there is no such account.
func (s *Service) UpdateAccount(ctx context.Context, c Caller, id string, p AccountPatch) (meta.Account, error) {
	const op = "accounts.UpdateAccount"
	if err := RequireOperator(op, c); err != nil {
		return meta.Account{}, err
	}
	if p.Email != nil {
		email, err := s.readChangedEmail(op, id, *p.Email)
		if err != nil {
			return meta.Account{}, err
		}
		p.Email = &email
	}
	if p.Name != nil {
		name, err := ValidateText(op, "name", *p.Name, accountNameMax)
		if err != nil {
			return meta.Account{}, err
		}
		p.Name = &name
	}
	if p.QuotaBytes != nil && *p.QuotaBytes < 0 {
		return meta.Account{}, storage.Invalid(op, errcode.InvalidParameter, "quota_bytes", "0 or more; 0 is the default")
	}
	return state.Submit[meta.Account](ctx, s.state, c, meta.UpdateAccount{
		ID: id, Disabled: p.Disabled, Name: p.Name, Email: p.Email, QuotaBytes: p.QuotaBytes, Admin: p.Admin,
	})
}

// OperatorLife is how long a login of the operator lasts.
const OperatorLife = time.Hour

// operatorLogins is the key derivation label from which [cluster.Trust] makes the keys that sign
// the operator's login cookies.
const operatorLogins cluster.SealInfo = "ringbin/accounts/operator-logins/v1"

// OpenOperatorLogin checks the operator's token and returns the value of a new login cookie. It
// returns the errors of [Service.AuthenticateOperator].
//
// The cookie is the login's expiry time and person, signed with a key that every node derives from
// the cluster's secret. So any node accepts it without a stored record. Replacing the secret
// invalidates it. A single cookie can't be revoked, which is why it lasts only for OperatorLife.
func (s *Service) OpenOperatorLogin(ctx context.Context, token string) (cookie string, err error) {
	if _, err := s.AuthenticateOperator(ctx, token); err != nil {
		return "", err
	}
	return s.newOperatorCookie("")
}

// newOperatorCookie returns a new login cookie for the operator. `person` is "" for a login with the token.
func (s *Service) newOperatorCookie(person string) (string, error) {
	keys, err := s.trust.SealKeys("", operatorLogins)
	if err != nil {
		return "", err
	}

	login := binary.BigEndian.AppendUint64(nil, uint64(s.state.Now()+OperatorLife.Milliseconds()))
	if s.state.Applied.Level() >= meta.Level8 { // an older member would reject the longer cookie
		login = append(login, person...)
	}
	return base64.RawURLEncoding.EncodeToString(append(login, computeHMAC(keys[0].Key, login)...)), nil
}

func computeHMAC(key, text []byte) []byte {
	mac := hmac.New(sha256.New, key)
	_, _ = mac.Write(text) // never fails
	return mac.Sum(nil)
}

// OperatorLogin checks the cookie of an operator's login, and names it in the request's trail. It returns the operator as a Caller,
// and the login's expiry in Unix milliseconds. It returns KindUnauthenticated
// (session_invalid) if the cookie is not valid or the login is over.
func (s *Service) OperatorLogin(ctx context.Context, cookie string) (c Caller, expires int64, err error) {
	invalid := UnauthenticatedError("accounts.OperatorLogin", "session_invalid")
	const expiryBytes = 8
	raw, malformed := base64.RawURLEncoding.DecodeString(cookie)
	if malformed != nil || len(raw) < expiryBytes+sha256.Size {
		return Caller{}, 0, invalid
	}
	keys, err := s.trust.SealKeys("", operatorLogins)
	if err != nil {
		return Caller{}, 0, err
	}

	login, signature := raw[:len(raw)-sha256.Size], raw[len(raw)-sha256.Size:]
	expires = int64(binary.BigEndian.Uint64(login))
	for _, key := range keys {
		if hmac.Equal(signature, computeHMAC(key.Key, login)) && s.isLoginValid(expires, OperatorLife) {
			audit.From(ctx).Identify(operatorIdentity(expires, string(login[expiryBytes:])))
			return Caller{Operator: true}, expires, nil
		}
	}
	return Caller{}, 0, invalid
}

// operatorIdentity names the operator's login in logs. The login has no record, so its expiry identifies it.
func operatorIdentity(expires int64, person string) audit.Identity {
	return audit.Identity{Account: audit.Operator, Key: audit.AdminSession, Session: "admin_" + strconv.FormatInt(expires, 10), Person: person}
}
