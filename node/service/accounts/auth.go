package accounts

import (
	"context"
	"crypto/sha256"
	"strings"

	"ringbin/cluster"
	"ringbin/node/audit"
	"ringbin/node/internal/ids"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/audited"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// The names of the HTTP APIs in key records, besides [meta.APIS3]. A key is valid only for its own API.
const (
	APIHashBin     = "hashbin"
	APIPaste69     = "paste69"
	APIJSONBin     = "jsonbin"
	APIPasteWizard = "pastewizard"
)

// Caller is the account or operator that a request acts for. The zero value is an
// anonymous client.
type Caller struct {
	Account  string
	Key      string // key id
	Operator bool
	Backups  bool  // the caller has the backup token, which only reads backups
	Rate     int64 // the key's own limit in requests per minute; 0: the default of the cluster settings, or no limit for tokens of PasteWizard

	payments *meta.PaymentToken // set if the caller has a payment token, which only records and reverses deposits

	// Master is true if the caller may do everything with the account's bins: it has a JSONBin master
	// key, or a login with the same rights. The field `rights` holds the limited rights of a JSONBin access key.
	Master bool
	rights binRights

	collection  string // see [Caller.Collection]
	uploadsOnly bool

	objects   *meta.ObjectRights // set for keys of S3 and HashBin, and for logins that may use buckets
	policy    *meta.KeyPolicy
	imported  *meta.ImportedKey
	minioRoot bool             // see [Service.isMinIORoot]
	groups    meta.GroupLookup // set with objects
	keyIndex  uint64           // see [meta.Key].Index; set with objects
	temporary *sessionToken    // set if the caller has temporary credentials of Key

	// Facts must be set for requests to buckets, or else conditions on them refuse the caller.
	Facts access.Facts

	// The fields below hold the permissions of PasteWizard tokens and of login sessions.
	Token   int64 // the token's number; 0: none
	Scopes  TokenScopes
	keys    bool // see ManagesKeys
	money   bool // see Spend
	session bool
}

// Actor implements state.Actor.
func (c Caller) Actor() meta.Actor { return meta.Actor{Account: c.Account, Key: c.Key} }

// IsAnonymous implements state.Actor. The backup token counts as anonymous, because it only reads.
func (c Caller) IsAnonymous() bool { return c.Account == "" && !c.Operator && c.payments == nil }

// Scope implements state.Actor. It returns the namespace of the caller's Idempotency-Key headers, so
// that different accounts can use the same header value.
func (c Caller) Scope() string {
	if c.Operator {
		return "operator"
	}
	if c.payments != nil {
		return audited.PaymentToken(c.payments.Name)
	}
	return c.Account
}

// secretForm is the format of the keys of one HTTP API: a prefix and a number of random
// alphanumeric characters. 32 characters hold 190 bits.
type secretForm struct {
	prefix  string
	symbols int
}

// secretForms has an entry for each HTTP API whose keys consist of a prefix and random
// characters. Keys of JSONBin have another format.
var secretForms = map[string]secretForm{
	APIHashBin:     {prefix: "hb_live_", symbols: 32},
	meta.APIUpload: {prefix: "hb_upload_", symbols: 32},
	APIPaste69:     {prefix: "p69_", symbols: 60},
	APIPasteWizard: {prefix: "pw_", symbols: 43},
}

func (f secretForm) generate() string { return f.prefix + ids.Random(f.symbols) }

// matches reports whether a secret has this format. Secrets of any other format are refused
// at once, which saves a request to the leader.
func (f secretForm) matches(secret string) bool {
	random, ok := strings.CutPrefix(secret, f.prefix)
	return ok && len(random) == f.symbols && ids.IsAlphanumeric(random)
}

// maskedFrom is how many key characters must follow a known key prefix before MaskSecrets hides them as a secret.
const maskedFrom = 16

// MaskSecrets replaces everything in a text that looks like a key of one of the HTTP APIs, or
// like the operator's token.
func MaskSecrets(text string) string {
	return maskKeys(text, func(secretForm) int { return maskedFrom })
}

// MaskCompleteKeys is [MaskSecrets] for the name of an item, which may well begin like a key, such as with "pw_".
func MaskCompleteKeys(name string) string {
	return maskKeys(name, func(f secretForm) int { return f.symbols })
}

func maskKeys(text string, symbolsMin func(secretForm) int) string {
	if !strings.ContainsAny(text, "_$") { // every prefix has one of these, and most texts have neither
		return text
	}
	text = maskPrefixed(text, cluster.AdminTokenPrefix, maskedFrom, ids.IsAlphanumeric)
	text = maskPrefixed(text, cluster.BackupTokenPrefix, maskedFrom, ids.IsAlphanumeric)
	text = maskPrefixed(text, paymentTokenForm.prefix, maskedFrom, ids.IsAlphanumeric)
	text = maskPrefixed(text, binKeyPrefix, maskedFrom, func(s string) bool { return strings.Trim(s, binKeySymbols) == "" })
	for _, f := range secretForms {
		text = maskPrefixed(text, f.prefix, symbolsMin(f), ids.IsAlphanumeric)
	}
	return text
}

func maskPrefixed(text, prefix string, symbolsMin int, isSymbol func(string) bool) string {
	if !strings.Contains(text, prefix) {
		return text
	}
	var masked strings.Builder
	for {
		before, after, found := strings.Cut(text, prefix)
		masked.WriteString(before)
		if !found {
			return masked.String()
		}
		n := 0
		for n < len(after) && isSymbol(after[n:n+1]) {
			n++
		}
		if n < symbolsMin { // the next prefix may follow at once
			masked.WriteString(prefix)
			text = after
			continue
		}
		masked.WriteString("[key]")
		text = after[n:]
	}
}

// UnauthenticatedError returns a KindUnauthenticated error with a code.
func UnauthenticatedError(op, code string) error {
	return &storage.Error{Op: op, Kind: storage.KindUnauthenticated, Code: code}
}

// Authenticate returns the caller that the secret of a key identifies. api is the HTTP
// API for which the key must be valid. Authenticate returns KindUnauthenticated with the
// code auth_missing, auth_invalid, auth_expired, auth_revoked or account_disabled if the
// key is not valid. It returns KindUnavailable (no_leader) if this node does not have
// the key, and can't find out whether its metadata is lagging.
func (s *Service) Authenticate(ctx context.Context, api, secret string) (Caller, error) {
	const op = "accounts.Authenticate"
	if secret == "" {
		return Caller{}, UnauthenticatedError(op, errcode.AuthMissing)
	}
	if form, ok := secretForms[api]; !ok || !form.matches(secret) {
		return Caller{}, UnauthenticatedError(op, errcode.AuthInvalid)
	}
	if err := s.waitFresh(ctx, op); err != nil {
		return Caller{}, err
	}
	hash := sha256.Sum256([]byte(secret))
	key, found, err := state.LookUp(ctx, s.state, func() (meta.Key, bool, error) { return s.state.Applied.KeyByHash(hash) })
	if err != nil {
		return Caller{}, err
	}
	if !found || key.API != api {
		return Caller{}, UnauthenticatedError(op, errcode.AuthInvalid)
	}
	account, err := s.admitKey(ctx, op, key, "")
	if err != nil {
		return Caller{}, err
	}
	s.counts.Use(key.ID, key.LastUsed, s.state.Now())
	return s.callerForKey(key, account, false), nil
}

// AccountOf returns the account that a valid key of any HTTP API belongs to, or "". It uses only this node's metadata,
// which may be outdated. So callers use the result only to apply limits by account, and never to grant access.
// It names the key in the request's log line, in case the request is rejected before an API checks the key.
func (s *Service) AccountOf(ctx context.Context, secret string) string {
	key, found, err := s.state.Applied.KeyByHash(sha256.Sum256([]byte(secret)))
	if err != nil || !found {
		return ""
	}
	_, err = s.accountOfUsableKey("accounts.AccountOf", key)
	audit.From(ctx).Presume(keyIdentity(key, err))
	if err != nil {
		return ""
	}
	return key.Account
}

// admitKey is [Service.accountOfUsableKey] for a key whose secret, or whose login `session`, came with the request.
// It names the key in the request's log line, also if the key is no longer valid.
func (s *Service) admitKey(ctx context.Context, op string, key meta.Key, session string) (meta.Account, error) {
	account, err := s.accountOfUsableKey(op, key)
	who := keyIdentity(key, err)
	who.Session, who.Administrator = session, account.Admin
	audit.From(ctx).Identify(who)
	return account, err
}

func keyIdentity(key meta.Key, rejection error) audit.Identity {
	return audit.Identity{Account: key.Account, Key: key.ID, Failure: audit.ErrorCode(rejection)}
}

// accountOfUsableKey returns the account of a key. It returns KindUnauthenticated if the key was
// revoked (auth_revoked) or has expired (auth_expired), or if the account is disabled or
// gone (account_disabled).
func (s *Service) accountOfUsableKey(op string, key meta.Key) (meta.Account, error) {
	switch {
	case key.Revoked != 0:
		return meta.Account{}, UnauthenticatedError(op, errcode.AuthRevoked)
	case key.Expires != 0 && key.Expires <= s.state.Now():
		return meta.Account{}, UnauthenticatedError(op, errcode.AuthExpired)
	}
	account, found, err := s.state.Applied.Account(key.Account)
	if err != nil {
		return meta.Account{}, err
	}
	if !found || account.Disabled {
		return meta.Account{}, UnauthenticatedError(op, errcode.AccountDisabled)
	}
	return account, nil
}

// waitFresh waits until this node's metadata is at most maxStale old. Call it before checking a key,
// because older metadata may miss that the key was revoked (invariant I4). Contact with a leader is not
// enough: a node that was paused can reach a new leader before it has that leader's log entries.
func (s *Service) waitFresh(ctx context.Context, op string) error {
	if s.state.Leaderless() {
		return state.NoLeaderError(op, nil)
	}
	return s.state.Within(ctx, s.maxStale)
}

// AuthenticateOperator checks the operator's token in constant time. It returns KindUnauthenticated if
// the token is missing (auth_missing), is the backup token (backups_only) or a payment token (payments_only),
// or is wrong (auth_invalid).
func (s *Service) AuthenticateOperator(ctx context.Context, token string) (Caller, error) {
	const op = "accounts.AuthenticateOperator"
	switch {
	case token == "":
		return Caller{}, UnauthenticatedError(op, errcode.AuthMissing)
	case s.trust.CheckBackupToken(token):
		audit.From(ctx).Identify(audit.Identity{Account: audit.Operator, Key: audit.BackupToken, Failure: errcode.BackupsOnly})
		return Caller{}, UnauthenticatedError(op, errcode.BackupsOnly)
	case IsPaymentToken(token):
		return Caller{}, s.PaymentTokens().refuse(ctx, op, token)
	case !s.trust.CheckAdminToken(token):
		return Caller{}, UnauthenticatedError(op, errcode.AuthInvalid)
	}
	audit.From(ctx).Identify(audit.Identity{Account: audit.Operator, Key: audit.AdminToken})
	return Caller{Operator: true}, nil
}

// AuthenticateBackup checks a token for a request that reads a backup: the backup token, or the
// operator's. The errors are those of AuthenticateOperator.
func (s *Service) AuthenticateBackup(ctx context.Context, token string) (Caller, error) {
	if s.trust.CheckBackupToken(token) {
		audit.From(ctx).Identify(audit.Identity{Account: audit.Operator, Key: audit.BackupToken})
		return Caller{Backups: true}, nil
	}
	return s.AuthenticateOperator(ctx, token)
}

// RequireBackupAccess returns KindUnauthenticated (auth_invalid) unless the caller may read backups.
func RequireBackupAccess(op string, c Caller) error {
	if c.Backups {
		return nil
	}
	return RequireOperator(op, c)
}

// RequireOperator returns KindUnauthenticated (auth_invalid) unless the caller is the
// operator.
func RequireOperator(op string, c Caller) error {
	if !c.Operator {
		return UnauthenticatedError(op, errcode.AuthInvalid)
	}
	return nil
}

// NotAuthorizedError returns the KindForbidden error (not_authorized) for a caller who
// lacks a right.
func NotAuthorizedError(op string) error {
	return &storage.Error{Op: op, Kind: storage.KindForbidden, Code: errcode.NotAuthorized}
}

// RequireAccount returns KindUnauthenticated (auth_missing) if the caller has no
// account.
func RequireAccount(op string, c Caller) error {
	if c.Account == "" {
		return UnauthenticatedError(op, errcode.AuthMissing)
	}
	return nil
}
