package accounts

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"ringbin/node/internal/ids"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Limits of keys.
const (
	keyNameMax     = 100 // characters
	keyDaysDefault = 365
	KeyDaysMax     = 1825                 // the longest lifetime that a client can choose
	keyExpiredKept = 90 * state.DayMillis // milliseconds for which an expired key is still listed
)

// APIJSONBinAccess is the value of [NewKey.API] for a JSONBin access key. APIJSONBin stands for the master key.
const APIJSONBinAccess = "jsonbin-access"

// NewKey describes a key to be made.
type NewKey struct {
	API           string
	Name          string
	ExpiresInDays *int // nil: the API's default, which is 365 for HashBin, and never for Paste69 and S3
	Scopes        []string
	RatePerMinute *int64 // nil: the API's default
	Replace       bool   // the owner confirms that a JSONBin master key replaces the existing one
	Collection    string // the id of a collection, for APIJSONBinCollection

	// The fields below are only for keys of S3.

	AccessKey string          // the id, which must be free in the cluster; "": a random one
	Secret    string          // "": a random one
	Buckets   []string        // limits the key to these: BUCKET or BUCKET/PREFIX; empty: all buckets of the account
	Policy    *meta.KeyPolicy // with one, the key gets no default scopes
}

// Account returns the caller's account, read from up-to-date metadata. It returns KindNotFound
// (not_found) if the caller has no account.
func (s *Service) Account(ctx context.Context, c Caller) (meta.Account, error) {
	if err := s.state.CatchUp(ctx); err != nil {
		return meta.Account{}, err
	}
	return s.ByID(c.Account)
}

// ByID returns an account from this node's metadata, which may be outdated. It returns
// KindNotFound (not_found) if there is no such account.
func (s *Service) ByID(id string) (meta.Account, error) {
	a, found, err := s.state.Applied.Account(id)
	if err != nil {
		return meta.Account{}, err
	}
	if !found {
		return meta.Account{}, state.NotFoundError("accounts.ByID")
	}
	return a, nil
}

// Keys returns the caller's keys for one HTTP API, newest first. It leaves out revoked
// keys, and keys that expired more than 90 days ago. [Service.Credentials] lists the
// keys for all APIs.
func (s *Service) Keys(ctx context.Context, c Caller, api string) ([]meta.Key, error) {
	if err := requireKeyManager("accounts.Keys", c, c.Account); err != nil {
		return nil, err
	}
	if err := s.state.CatchUp(ctx); err != nil {
		return nil, err
	}
	all, err := s.state.Applied.Keys(c.Account, api)
	if err != nil {
		return nil, err
	}
	now := s.state.Now()
	keys := make([]meta.Key, 0, len(all))
	for _, k := range all {
		if k.Revoked == 0 && (k.Expires == 0 || k.Expires+keyExpiredKept > now) {
			k.LastUsed = max(k.LastUsed, s.counts.LastUse(k.ID))
			keys = append(keys, k)
		}
	}
	return keys, nil
}

// CreateKey makes a key for an account. The caller must be allowed to manage the
// account's keys. The secret is not stored and can't be shown again.
func (s *Service) CreateKey(ctx context.Context, c Caller, account string, k NewKey) (key meta.Key, secret string, err error) {
	const op = "accounts.CreateKey"
	if err := requireKeyManager(op, c, account); err != nil {
		return meta.Key{}, "", err
	}
	if err := k.checkRestrictions(op); err != nil {
		return meta.Key{}, "", err
	}
	if !c.Operator {
		if err := k.checkOwnerOptions(op); err != nil {
			return meta.Key{}, "", err
		}
	}
	switch k.API {
	case APIJSONBin:
		return s.createMasterKey(ctx, c, account, k)
	case APIJSONBinAccess, APIJSONBinCollection:
		return s.createOwnAccessKey(ctx, c.asLogin(), k)
	case APIPasteWizard:
		return s.createTokenKey(ctx, c.asLogin(), account, k)
	case meta.APIS3:
		return s.createS3Key(ctx, c, account, k)
	}
	days, err := k.lifetimeDays(op)
	if err != nil {
		return meta.Key{}, "", err
	}
	name, err := ValidateText(op, "name", k.Name, keyNameMax)
	if err != nil {
		return meta.Key{}, "", err
	}
	form, ok := secretForms[k.API]
	if !ok {
		return meta.Key{}, "", storage.Invalid(op, errcode.InvalidParameter, "api", "one of: hashbin, hashbin-upload, paste69, jsonbin, jsonbin-access, jsonbin-collection, pastewizard, s3")
	}
	var rate int64
	if k.RatePerMinute != nil {
		rate = *k.RatePerMinute
	}
	secret = form.generate()
	v, err := state.Submit[meta.Key](ctx, s.state, c, meta.CreateKey{
		ID: ids.New("key"), Account: account, API: k.API, Name: name, Hash: sha256.Sum256([]byte(secret)),
		Days: days, Scopes: k.Scopes, RatePerMinute: rate,
	})
	if err != nil {
		return meta.Key{}, "", err
	}
	return v, secret, nil
}

// checkRestrictions rejects the restrictions that the kind of key lacks, because the key would allow more than its creator expects.
func (k NewKey) checkRestrictions(op string) error {
	invalid := func(field, want string) error { return storage.Invalid(op, errcode.InvalidParameter, field, want) }
	hasScopes := slices.Contains([]string{APIPasteWizard, APIJSONBinAccess, APIJSONBinCollection, meta.APIS3}, k.API)
	switch {
	case k.API != meta.APIS3 && k.Policy != nil:
		return invalid("api", "s3, for a key with a policy")
	case k.API != meta.APIS3 && (k.AccessKey != "" || k.Secret != "" || len(k.Buckets) > 0):
		return invalid("api", "s3, for a key with access_key, secret or buckets")
	case k.API != APIJSONBinCollection && k.Collection != "":
		return invalid("api", "jsonbin-collection, for a key with a collection")
	case len(k.Scopes) > 0 && !hasScopes:
		return invalid("scopes", "only keys for s3, pastewizard and jsonbin-access have scopes; a key for hashbin-upload only uploads")
	}
	return nil
}

// checkOwnerOptions rejects the options that only the operator may set.
func (k NewKey) checkOwnerOptions(op string) error {
	invalid := func(field, want string) error { return storage.Invalid(op, errcode.InvalidParameter, field, want) }
	switch {
	case k.RatePerMinute != nil:
		return invalid("rate_limit_per_minute", "only the operator can set a key's rate limit")
	case k.Replace && k.API != APIJSONBin:
		return invalid("replace", "applies only to the JSONBin master key")
	case k.API == APIPasteWizard && slices.ContainsFunc(k.Scopes, func(s string) bool { return s != meta.TokenRead && s != meta.TokenWrite }):
		return invalid("scopes", "read, write or both; only the operator can grant admin")
	}
	return nil
}

// RenameKey gives a key or token of an account another name. It returns KindUnauthenticated
// (auth_invalid) if the caller does not manage the account's keys. It returns KindNotFound
// (not_found) if the account has no such key, or if the key is revoked.
func (s *Service) RenameKey(ctx context.Context, c Caller, account, id, name string) error {
	const op = "accounts.RenameKey"
	if err := requireKeyManager(op, c, account); err != nil {
		return err
	}
	name, err := ValidateText(op, "name", name, keyNameMax)
	if err != nil {
		return err
	}
	return s.state.RunCommandFor(ctx, c, meta.RenameKey{Account: account, ID: id, Name: name})
}

// lifetimeDays returns the lifetime of the key in days; 0 means that it never expires.
func (k NewKey) lifetimeDays(op string) (int, error) {
	switch {
	case k.ExpiresInDays == nil && (k.API == APIPaste69 || k.API == meta.APIS3):
		return 0, nil
	case k.ExpiresInDays == nil:
		return keyDaysDefault, nil
	case *k.ExpiresInDays < 1 || *k.ExpiresInDays > KeyDaysMax:
		return 0, storage.Invalid(op, errcode.InvalidParameter, "expiresInDays", "integer from 1 to 1825")
	}
	return *k.ExpiresInDays, nil
}

// ValidateText trims a text and returns KindInvalid unless it then has 1 to charsMax
// characters and no control characters.
func ValidateText(op, field, text string, charsMax int) (string, error) {
	text = strings.TrimSpace(text)
	n := utf8.RuneCountInString(text)
	if n < 1 || n > charsMax || !utf8.ValidString(text) || strings.ContainsFunc(text, unicode.IsControl) {
		return "", storage.Invalid(op, errcode.InvalidParameter, field, fmt.Sprintf("1 to %d characters, no control characters", charsMax))
	}
	return text, nil
}

// RevokeKey revokes a key of an account. Revoking it again succeeds and changes nothing, as long as
// the key's expiry time has not passed.
func (s *Service) RevokeKey(ctx context.Context, c Caller, account, id string) (meta.Key, error) {
	if err := requireKeyManager("accounts.RevokeKey", c, account); err != nil {
		return meta.Key{}, err
	}
	return state.Submit[meta.Key](ctx, s.state, c, meta.RevokeKey{Account: account, ID: id})
}
