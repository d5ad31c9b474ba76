package accounts

import (
	"context"

	"ringbin/node/internal/secrets"
	"ringbin/node/service/state"
	"ringbin/storage/clock"
	"ringbin/storage/meta"
)

// Credential is a secret that works for an account: a key of any API, or a login.
// Times are in Unix milliseconds.
type Credential struct {
	ID        string
	Account   string
	Kind      KeyKind
	Name      string   // "" for logins
	Scopes    []string // of tokens of PasteWizard, access keys of JSONBin and keys of S3
	Buckets   []string // of keys of S3, see [NewKey]
	HasPolicy bool
	Imported  bool
	Token     int64 // number of a token of PasteWizard; 0 for others
	Created   int64
	Expires   int64 // 0: never
	// LastUsed is when the credential was last used, or 0 if never. Only the date (UTC) is exact: the
	// time may be that of an earlier use on the same day.
	LastUsed int64
	// CreatedWith is the id of the key that created this key, directly or through a login session. For a login, it is
	// the key that the user logged in with. It is empty if the operator created the key, or if the creator is unknown.
	CreatedWith string
	// Collection is the id of the collection to which a JSONBin access key is restricted, if any.
	Collection string
}

// createdMax limits how many of the keys that a credential created are listed, or revoked with it, in one request.
const createdMax = 100

func (s *Service) credentialOf(k meta.Key) Credential {
	c := Credential{
		ID: k.ID, Account: k.Account, Kind: keyKindOf(k), Name: k.Name, Token: k.Number, Created: k.Created, Expires: k.Expires,
		LastUsed: max(k.LastUsed, s.counts.LastUse(k.ID)), CreatedWith: k.CreatedWith, Buckets: k.Buckets, HasPolicy: k.Policy != nil,
		Imported: k.Imported != nil, Collection: k.Collection,
	}
	if c.Kind == KindToken || c.Kind == KindAccessKey || c.Kind == KindS3Key {
		c.Scopes = k.Scopes
	}
	return c
}

func (s *Service) loginOf(l meta.Session) Credential {
	return Credential{
		ID: l.ID(), Account: l.Account, Kind: KindLogin, Created: l.Created, Expires: l.Expires,
		LastUsed: max(l.Created, l.LastUsed, s.counts.LastUse(l.ID())), CreatedWith: l.Key,
	}
}

// Credentials lists an account's keys of all APIs, each followed by the logins opened with it. It
// returns KindUnauthenticated (auth_invalid) if the caller does not manage the account's keys. It
// returns KindNotFound (not_found) if there is no such account.
func (s *Service) Credentials(ctx context.Context, c Caller, account string, limit int, cursor string) (state.Page[Credential], error) {
	if err := requireKeyManager("accounts.Credentials", c, account); err != nil {
		return state.Page[Credential]{}, err
	}
	return state.ReadPage(ctx, s.state, limit, func(limit int) ([]Credential, string, error) {
		if _, err := s.ByID(account); err != nil {
			return nil, "", err
		}
		found, next, err := s.state.Applied.Credentials(account, cursor, limit, s.state.Now())
		all := make([]Credential, len(found))
		for i, f := range found {
			if f.Login != nil {
				all[i] = s.loginOf(*f.Login)
			} else {
				all[i] = s.credentialOf(f.Key)
			}
		}
		return all, next, err
	})
}

// Revocation is the result of [Service.RevokeCredential].
type Revocation struct {
	ID string
	// Created lists the keys and tokens that the credential had created and that were still valid
	// when it was revoked. That includes those created indirectly: in a login session opened with
	// the credential, or by another key in this list. It has at most createdMax items.
	Created []Credential
	// CreatedRevoked reports whether the keys and tokens in Created were revoked, too.
	CreatedRevoked bool
	// More is true if Created is incomplete: the credential created further keys or tokens that are still
	// valid. If those in Created were revoked, repeating the request revokes the next batch.
	More bool
	// ServiceAccounts has the ids of an imported user's service accounts, which are always revoked with its key.
	ServiceAccounts []string
	// Review lists the buckets whose members, policies and rules the credential may have changed. These stay in effect.
	Review []BucketToReview
	// KeysToReview has the ids of the S3 keys with a policy, if the credential could change those.
	KeysToReview []string
}

// RevokeCredential revokes a key of any API, or ends a login. Revoking it again
// succeeds and changes nothing, until the key's original expiry.
//
// Keys and tokens that the credential created stay valid unless withCreated is set.
// Revoking them always would lock owners out: an owner replaces a key by logging in with
// the old one, creating a new one and revoking the old one. After a leak the owner has
// to check the created keys, so the result lists them.
//
// RevokeCredential returns KindUnauthenticated (auth_invalid) if the caller does not
// manage the account's keys. It returns KindNotFound (not_found) if the account has no
// such credential.
func (s *Service) RevokeCredential(ctx context.Context, c Caller, account, id string, withCreated bool) (Revocation, error) {
	if err := requireKeyManager("accounts.RevokeCredential", c, account); err != nil {
		return Revocation{}, err
	}
	res := Revocation{ID: id, CreatedRevoked: withCreated}
	key, since := id, int64(0)
	var err error
	if hash, ok := meta.LoginHash(id); ok {
		key, since, err = s.revokeLogin(ctx, account, hash)
	} else {
		res.ServiceAccounts, err = s.revokeWithServiceAccounts(ctx, c, account, id)
	}
	if err != nil {
		return Revocation{}, err
	}
	if err := s.addReview(&res, key); err != nil {
		return Revocation{}, err
	}

	within := account
	if c.Operator {
		within = "" // an administrator's token can create tokens for all accounts
	}
	created, more, err := s.descendantKeys(key, within, since)
	if err != nil {
		return Revocation{}, err
	}
	for _, k := range created {
		res.Created = append(res.Created, s.credentialOf(k))
	}
	res.More = more
	if !withCreated || len(created) == 0 {
		return res, nil
	}
	for _, k := range created {
		// The node submits this command in its own name, since the caller's key may be
		// revoked by now.
		if err := s.state.RunCommand(ctx, meta.RevokeKey{Account: k.Account, ID: k.ID}); err != nil {
			return Revocation{}, err
		}
	}
	// Search again: one of these keys may have created another key just before it was revoked.
	left, _, err := s.descendantKeys(key, within, since)
	res.More = len(left) > 0
	return res, err
}

// revokeWithServiceAccounts revokes a key, and returns the ids of the service accounts that were revoked with it.
// A repeated request returns them again.
func (s *Service) revokeWithServiceAccounts(ctx context.Context, c Caller, account, id string) (ids []string, err error) {
	user, err := s.RevokeKey(ctx, c, account, id)
	if err != nil || user.Imported == nil {
		return nil, err
	}
	created, err := s.state.Applied.KeysCreatedWith(id)
	for _, k := range created {
		if k.Imported != nil && k.Account == account && k.Revoked == user.Revoked {
			ids = append(ids, k.ID)
		}
	}
	return ids, err
}

// revokeLogin ends a login session of an account. It returns the key that the user logged in with, and a
// time in Unix milliseconds just before the session began. Callers use both to find the keys that were
// created in the session. Ending a session that has already ended is no error.
func (s *Service) revokeLogin(ctx context.Context, account string, hash [32]byte) (key string, since int64, err error) {
	login, found, err := state.LookUp(ctx, s.state, func() (meta.Session, bool, error) { return s.state.Applied.Session(hash) })
	if err != nil || !found {
		return "", 0, err
	}
	if login.Account != account {
		return "", 0, state.NotFoundError("accounts.revokeLogin")
	}
	// Callers compare `since` with the creation times of keys, which come from the leader's clock in whole seconds.
	// The login's time may come from another node's clock, so subtract the maximum clock skew and round down.
	since = state.TruncateToSecond(login.Created - clock.SkewMax.Milliseconds())
	return login.Key, since, s.state.RunCommand(ctx, meta.CloseSession{Hash: hash})
}

// descendantKeys returns the valid keys that `key` has created, directly or through other keys. It ignores
// keys created before `since`, a time in Unix milliseconds. It returns at most createdMax keys, and `more`
// reports whether there are others. If `within` is not empty, only that account's keys are returned.
func (s *Service) descendantKeys(key, within string, since int64) (valid []meta.Key, more bool, err error) {
	if key == "" {
		return nil, false, nil
	}
	for creators := []string{key}; len(creators) > 0; creators = creators[1:] {
		keys, err := s.state.Applied.KeysCreatedWith(creators[0])
		if err != nil {
			return nil, false, err
		}
		for _, k := range keys {
			if within != "" && k.Account != within || k.Created < since {
				continue
			}
			creators = append(creators, k.ID)
			if k.Revoked != 0 || k.Expires != 0 && k.Expires <= s.state.Now() {
				continue
			}
			if len(valid) == createdMax {
				return valid, true, nil
			}
			valid = append(valid, k)
		}
	}
	return valid, false, nil
}

// EncryptKey encrypts the secret of a key. account and hash are those in the key's record. Without
// the same two values, nobody can decrypt the result.
func EncryptKey(s *secrets.Sealer, account string, hash [32]byte, secret string) []byte {
	return s.Seal([]byte(secret), keyAssociatedData(account, hash))
}

// DecryptKey decrypts the secret of a key of an account. current is false if an older
// cluster secret encrypted it. It must then be encrypted again.
func DecryptKey(s *secrets.Sealer, account string, hash [32]byte, sealed []byte) (secret string, current bool, err error) {
	b, current, err := s.Open(sealed, keyAssociatedData(account, hash))
	return string(b), current, err
}

// keyAssociatedData returns the associated data for encrypting a key's secret. It identifies the key's
// record, so an encrypted secret that is copied into another record can't be decrypted.
func keyAssociatedData(account string, hash [32]byte) []byte {
	return append([]byte(account), hash[:]...)
}
