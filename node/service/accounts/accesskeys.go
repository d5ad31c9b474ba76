package accounts

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"regexp"
	"slices"

	"ringbin/cluster"
	"ringbin/node/internal/ids"
	"ringbin/node/internal/secrets"
	"ringbin/node/service/explain"
	"ringbin/node/service/lists"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// binRights is a set of rights, as bits in the order of allRights.
type binRights uint8

var allRights = []string{meta.ScopeCreate, meta.ScopeRead, meta.ScopeUpdate, meta.ScopeDelete}

func rightsFromScopes(scopes []string) (r binRights) {
	for i, right := range allRights {
		if slices.Contains(scopes, right) {
			r |= 1 << i
		}
	}
	return r
}

// CanBins reports whether the caller has the given right, such as RightRead, on its account's bins.
func (c Caller) CanBins(right string) bool {
	return c.Master || c.rights&rightsFromScopes([]string{right}) != 0
}

// OwnsBin reports whether a bin belongs to the caller's account. To a key for one collection, all other bins are a stranger's.
func (c Caller) OwnsBin(b meta.Bin) bool {
	return c.Account != "" && c.Account == b.Account && c.ReachesCollection(b.Collection)
}

// RequireMasterKey returns KindUnauthenticated (auth_missing) unless the caller used a
// master key.
func RequireMasterKey(op string, c Caller) error {
	if !c.Master {
		return UnauthenticatedError(op, errcode.AuthMissing)
	}
	return nil
}

// KeyError handles a JSONBin key that became invalid while its Raft command was in flight. It replaces the command's
// authentication error with master_invalid or access_invalid, as for an unknown key. Other errors are unchanged.
func (c Caller) KeyError(err error) error {
	if c.Operator || storage.KindOf(err) != storage.KindUnauthenticated || storage.CodeOf(err) == errcode.KeyNeeded {
		return err
	}
	if c.Master {
		return UnauthenticatedError("accounts.KeyError", errcode.MasterInvalid)
	}
	return UnauthenticatedError("accounts.KeyError", errcode.AccessInvalid)
}

// The format of a JSONBin key. It looks like a bcrypt hash, but it is random: 53 characters
// of 6 bits each, 318 bits in all.
const (
	binKeyPrefix  = "$2b$10$"
	binKeyRandom  = 53
	binKeySymbols = "./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"
)

func randomBinKey() string {
	b := make([]byte, binKeyRandom)
	_, _ = rand.Read(b) // never fails: crypto/rand ends the process instead
	for i := range b {
		b[i] = binKeySymbols[b[i]&63]
	}
	return binKeyPrefix + string(b)
}

// AuthenticateBin returns the caller that the keys of a request identify. If there is a
// master key, the access key is ignored, even when the master key is wrong. A full-access key counts as a master key.
// AuthenticateBin returns KindUnauthenticated if there is no key (auth_missing), or if
// the key is not valid (master_invalid, access_invalid). It returns KindUnavailable
// (no_leader) if this node does not have the key, and can't find out whether its
// metadata is lagging.
func (s *Service) AuthenticateBin(ctx context.Context, masterKey, accessKey string) (Caller, error) {
	const op = "accounts.AuthenticateBin"
	secret, wrong := masterKey, errcode.MasterInvalid
	switch {
	case masterKey == "" && accessKey == "":
		return Caller{}, UnauthenticatedError(op, errcode.AuthMissing)
	case masterKey == "":
		secret, wrong = accessKey, errcode.AccessInvalid
	case IsFullAccessKey(masterKey):
		c, err := s.AuthenticateOwner(ctx, masterKey)
		return c, Caller{Master: true}.KeyError(err)
	}
	if err := s.waitFresh(ctx, op); err != nil {
		return Caller{}, err
	}
	hash := sha256.Sum256([]byte(secret))
	key, found, err := state.LookUp(ctx, s.state, func() (meta.Key, bool, error) {
		k, found, err := s.state.Applied.KeyByHash(hash)
		return k, found && k.API == APIJSONBin && isMaster(k) == (wrong == errcode.MasterInvalid), err
	})
	if err != nil {
		return Caller{}, err
	}
	if !found {
		return Caller{}, UnauthenticatedError(op, wrong)
	}
	account, err := s.admitKey(ctx, op, key, "")
	if err != nil {
		return Caller{}, Caller{Master: isMaster(key)}.KeyError(err)
	}
	s.counts.Use(key.ID, key.LastUsed, s.state.Now())
	return s.callerForKey(key, account, false), nil
}

func isMaster(k meta.Key) bool { return slices.Contains(k.Scopes, meta.ScopeMaster) }

// RotateMasterKey replaces the caller's master key and returns the new one, which
// can't be shown again. The old key is invalid from then on. If name is "", the new key
// gets the name of the old one.
func (s *Service) RotateMasterKey(ctx context.Context, c Caller, name string) (string, error) {
	const op = "accounts.RotateMasterKey"
	if err := RequireMasterKey(op, c); err != nil {
		return "", err
	}
	if name == "" {
		old, _, err := s.state.Applied.MasterKey(c.Account)
		if err != nil {
			return "", err
		}
		name = cmp.Or(old.Name, meta.ScopeMaster)
	}
	name, err := ValidateText(op, "name", name, keyNameMax)
	if err != nil {
		return "", err
	}
	_, secret, err := s.setMasterKey(ctx, c, c.Account, name)
	return secret, err
}

// HasMasterKey reports whether an account has a master key. Creating a new one would revoke it.
func (s *Service) HasMasterKey(account string) (bool, error) {
	_, found, err := s.state.Applied.MasterKey(account)
	return found, err
}

// createMasterKey gives an account a master key. That revokes the existing one, which the owner must confirm.
func (s *Service) createMasterKey(ctx context.Context, c Caller, account string, k NewKey) (meta.Key, string, error) {
	const op = "accounts.createMasterKey"
	if !c.Operator && !k.Replace {
		if err := s.state.CatchUp(ctx); err != nil {
			return meta.Key{}, "", err
		}
		has, err := s.HasMasterKey(account)
		if err != nil {
			return meta.Key{}, "", err
		}
		if has {
			return meta.Key{}, "", &storage.Error{
				Op: op, Kind: storage.KindConflict, Code: errcode.Conflict,
				Text: "The account already has a JSONBin master key. To revoke it and create a new one, set replace (--replace on the command line)",
			}
		}
	}
	if k.ExpiresInDays != nil {
		return meta.Key{}, "", storage.Invalid(op, errcode.InvalidParameter, "expiresInDays", "none: a master key does not expire")
	}
	if k.Name == "" {
		k.Name = meta.ScopeMaster // an account has only one, so the name need not be unique
	}
	name, err := ValidateText(op, "name", k.Name, keyNameMax)
	if err != nil {
		return meta.Key{}, "", err
	}
	return s.setMasterKey(ctx, c, account, name)
}

// setMasterKey gives an account a new master key, which replaces the old one if
// there is one.
func (s *Service) setMasterKey(ctx context.Context, c Caller, account, name string) (meta.Key, string, error) {
	secret := randomBinKey()
	k, err := ids.CreateWithRandomBits(func(random meta.RandomID) (meta.Key, error) {
		return SubmitWithKey[meta.Key](ctx, s.state, c, meta.SetMasterKey{Account: account, Random: random, Hash: sha256.Sum256([]byte(secret)), Name: name})
	})
	if err != nil {
		return meta.Key{}, "", err
	}
	return k, secret, nil
}

// AccessKey is a JSONBin key with limited rights, in the form that is shown to its owner. Created is in
// Unix milliseconds.
type AccessKey struct {
	ID      string
	Name    string
	Key     string // the secret itself; empty where it is not shown
	Rights  []string
	Created int64

	Collection string // the id of the only collection that it reaches; "": it reaches all bins
}

// accessKeyWithoutSecret returns an access key without its secret.
func accessKeyWithoutSecret(k meta.Key) AccessKey {
	return AccessKey{ID: k.ID, Name: k.Name, Rights: k.Scopes, Created: k.Created, Collection: k.Collection}
}

// accessKeyWithSecret returns an access key with its secret.
func accessKeyWithSecret(s *secrets.Sealer, k meta.Key) (AccessKey, error) {
	shown := accessKeyWithoutSecret(k)
	var err error
	shown.Key, _, err = DecryptKey(s, k.Account, k.Hash, k.Sealed)
	return shown, err
}

// AccessKeys returns the access keys of the caller's account with their secrets,
// oldest first. If one secret can't be decrypted, the whole call fails with
// KindInternal.
func (s *Service) AccessKeys(ctx context.Context, c Caller) ([]AccessKey, error) {
	if err := RequireMasterKey("accounts.AccessKeys", c); err != nil {
		return nil, err
	}
	if err := s.state.CatchUp(ctx); err != nil {
		return nil, err
	}
	keys, err := lists.Read(ctx, func() ([]meta.Key, error) { return s.state.Applied.AccessKeys(c.Account) }, func(k meta.Key) int { return len(k.Name) })
	if err != nil {
		return nil, err
	}
	sealer, err := s.sealers(cluster.SealAccessKeys)
	if err != nil {
		return nil, err
	}
	shown := make([]AccessKey, len(keys))
	for i, k := range keys {
		if shown[i], err = accessKeyWithSecret(sealer, k); err != nil {
			return nil, err
		}
	}
	return shown, nil
}

// AccessKey returns an access key of the caller's account without its secret. It returns
// KindNotFound (key_not_found) if the account has no such key.
func (s *Service) AccessKey(ctx context.Context, c Caller, id string) (AccessKey, error) {
	k, err := s.findAccessKey(ctx, "accounts.AccessKey", c, id)
	return accessKeyWithoutSecret(k), err
}

func (s *Service) findAccessKey(ctx context.Context, op string, c Caller, id string) (meta.Key, error) {
	if err := RequireMasterKey(op, c); err != nil {
		return meta.Key{}, err
	}
	missing := &storage.Error{Op: op, Kind: storage.KindNotFound, Code: errcode.KeyNotFound}
	return state.LookUpLatest(ctx, s.state, missing, func() (meta.Key, bool, error) {
		keys, err := s.state.Applied.AccessKeys(c.Account)
		i := slices.IndexFunc(keys, func(k meta.Key) bool { return k.ID == id })
		if err != nil || i < 0 {
			return meta.Key{}, false, err
		}
		return keys[i], true, nil
	})
}

// CreateAccessKey makes an access key for the caller's account. It returns KindForbidden
// (access_key_limit; Details limit) if the account has the maximum number of keys.
func (s *Service) CreateAccessKey(ctx context.Context, c Caller, name string, rights []string) (AccessKey, error) {
	return s.createAccessKey(ctx, c, name, rights, "")
}

// collectionIDForm matches the id of a collection.
var collectionIDForm = regexp.MustCompile(`^[0-9a-f]{24}$`)

// CreateCollectionKey is [Service.CreateAccessKey] for a key that reaches only the bins of one collection. It returns
// KindNotFound (collection_not_found) if the account has no collection with that id.
func (s *Service) CreateCollectionKey(ctx context.Context, c Caller, name string, rights []string, collection string) (AccessKey, error) {
	if !collectionIDForm.MatchString(collection) {
		return AccessKey{}, &storage.Error{Op: "accounts.CreateCollectionKey", Kind: storage.KindNotFound, Code: errcode.CollectionNotFound}
	}
	return s.createAccessKey(ctx, c, name, rights, collection)
}

func (s *Service) createAccessKey(ctx context.Context, c Caller, name string, rights []string, collection string) (AccessKey, error) {
	if err := RequireMasterKey("accounts.CreateAccessKey", c); err != nil {
		return AccessKey{}, err
	}
	sealer, err := s.sealers(cluster.SealAccessKeys)
	if err != nil {
		return AccessKey{}, err
	}
	secret := randomBinKey()
	hash := sha256.Sum256([]byte(secret))
	cmd := meta.CreateAccessKey{
		Account: c.Account, Name: name, Hash: hash, Sealed: EncryptKey(sealer, c.Account, hash, secret), Scopes: rights, Collection: collection,
	}
	k, err := ids.CreateWithRandomBits(func(random meta.RandomID) (meta.Key, error) {
		cmd.Random = random
		return SubmitWithKey[meta.Key](ctx, s.state, c, cmd)
	})
	if err != nil {
		return AccessKey{}, err
	}
	return accessKeyWithSecret(sealer, k)
}

// createOwnAccessKey creates an access key for [Service.CreateKey]. By default it can read and update bins.
func (s *Service) createOwnAccessKey(ctx context.Context, c Caller, k NewKey) (meta.Key, string, error) {
	const op = "accounts.createOwnAccessKey"
	name, err := ValidateText(op, "name", k.Name, keyNameMax)
	switch {
	case c.Operator:
		err = storage.Invalid(op, errcode.InvalidParameter, "api", "only the account's owner can create a JSONBin access key")
	case k.ExpiresInDays != nil:
		err = storage.Invalid(op, errcode.InvalidParameter, "expiresInDays", "none: an access key does not expire")
	case slices.ContainsFunc(k.Scopes, func(scope string) bool { return !slices.Contains(allRights, scope) }):
		err = storage.Invalid(op, errcode.InvalidParameter, "scopes", "any of create, read, update, delete")
	}
	if err != nil {
		return meta.Key{}, "", err
	}
	rights := []string{meta.ScopeRead, meta.ScopeUpdate}
	if len(k.Scopes) > 0 {
		rights = slices.DeleteFunc(slices.Clone(allRights), func(right string) bool { return !slices.Contains(k.Scopes, right) })
	}
	var made AccessKey
	if k.API == APIJSONBinCollection {
		made, err = s.CreateCollectionKey(ctx, c, name, rights, k.Collection)
	} else {
		made, err = s.CreateAccessKey(ctx, c, name, rights)
	}
	switch storage.CodeOf(err) {
	case errcode.AccessKeyLimit: // CreateKey has one code for all limits
		refusal, _ := errors.AsType[*storage.Error](err)
		err = &storage.Error{Op: op, Kind: storage.KindInvalid, Code: errcode.KeyLimitReached, Text: explain.Limit(refusal)}
	case errcode.CollectionNotFound:
		err = storage.Invalid(op, errcode.InvalidParameter, "collection", "the ID of one of the account's collections")
	}
	return meta.Key{ID: made.ID, Name: made.Name, Created: made.Created}, made.Key, err
}

// UpdateAccessKey changes the rights of an access key, and its name unless name is nil.
// The secret stays the same and is encrypted again with the newest cluster secret.
// UpdateAccessKey returns KindNotFound (key_not_found) if the account has no such key.
func (s *Service) UpdateAccessKey(ctx context.Context, c Caller, id string, rights []string, name *string) (AccessKey, error) {
	k, err := s.findAccessKey(ctx, "accounts.UpdateAccessKey", c, id)
	if err != nil {
		return AccessKey{}, err
	}
	sealer, err := s.sealers(cluster.SealAccessKeys)
	if err != nil {
		return AccessKey{}, err
	}
	secret, _, err := DecryptKey(sealer, k.Account, k.Hash, k.Sealed)
	if err != nil {
		return AccessKey{}, err
	}
	sealed := EncryptKey(sealer, k.Account, k.Hash, secret)
	scopes := append([]string{}, rights...) // never nil: a command with nil would not change the rights
	k, err = SubmitWithKey[meta.Key](ctx, s.state, c, meta.UpdateAccessKey{Account: c.Account, ID: id, Name: name, Scopes: &scopes, Sealed: &sealed})
	if err != nil {
		return AccessKey{}, err
	}
	return accessKeyWithSecret(sealer, k)
}

// DeleteAccessKey deletes an access key of the caller's account and returns it as it
// was, without its secret. It returns KindNotFound (key_not_found) if the account has no
// such key.
func (s *Service) DeleteAccessKey(ctx context.Context, c Caller, id string) (AccessKey, error) {
	k, err := SubmitAsMaster[meta.Key](ctx, s.state, "accounts.DeleteAccessKey", c, meta.DeleteAccessKey{Account: c.Account, ID: id})
	if err != nil {
		return AccessKey{}, err
	}
	return accessKeyWithoutSecret(k), nil
}

// SubmitWithKey is [state.Submit] for callers with a key of JSONBin. If the key became
// invalid before the command was applied, it returns the error for an unknown key:
// master_invalid or access_invalid.
func SubmitWithKey[T any](ctx context.Context, s *state.State, c Caller, cmd meta.Command) (T, error) {
	v, err := state.Submit[T](ctx, s, c, cmd)
	return v, c.KeyError(err)
}

// SubmitAsMaster is SubmitWithKey for commands that need a master key.
func SubmitAsMaster[T any](ctx context.Context, s *state.State, op string, c Caller, cmd meta.Command) (v T, err error) {
	if err := RequireMasterKey(op, c); err != nil {
		return v, err
	}
	return SubmitWithKey[T](ctx, s, c, cmd)
}

// MissingRightError returns the error for a caller who may not access a bin: KindUnauthenticated
// (key_needed) if the caller is anonymous, and KindForbidden (not_authorized) otherwise.
func MissingRightError(op string, c Caller) error {
	if c == (Caller{}) {
		return UnauthenticatedError(op, errcode.KeyNeeded)
	}
	return NotAuthorizedError(op)
}
