package meta

import (
	"cmp"
	"slices"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// Keys for the JSONBin API are in the same table as all other keys, with API set to
// APIJSONBin. An account has one master key, whose only scope is [ScopeMaster]. It can
// also have access keys, whose scopes limit what they may do with bins. The id of a key
// is generated when the command that creates the key is applied.
const (
	// APIJSONBin is the value of [Key].API for keys that only the JSONBin API accepts.
	APIJSONBin = "jsonbin"

	ScopeMaster = "master"
	ScopeCreate = "create"
	ScopeRead   = "read"
	ScopeUpdate = "update"
	ScopeDelete = "delete"
)

// AccessKeysMax is the default for the number of access keys that an account can have.
// It applies while the setting [JSONBinSettings].AccessKeysMax is 0.
const AccessKeysMax = 1000

// SetMasterKey gives an account a new master key and removes the former one atomically.
// Applying it returns a [Key].
type SetMasterKey struct {
	Account string   `cbor:"1,keyasint"`
	Random  RandomID `cbor:"2,keyasint"`
	Hash    [32]byte `cbor:"3,keyasint"` // SHA-256 of the key
	Name    string   `cbor:"4,keyasint,omitempty"`
}

// CreateAccessKey makes an access key; applying it returns a [Key].
type CreateAccessKey struct {
	Account string   `cbor:"1,keyasint"`
	Random  RandomID `cbor:"2,keyasint"`
	Name    string   `cbor:"3,keyasint"`
	Hash    [32]byte `cbor:"4,keyasint"` // SHA-256 of the key
	Sealed  []byte   `cbor:"5,keyasint"` // the key itself, encrypted, so that its owner can see it again
	Scopes  []string `cbor:"6,keyasint,omitempty"`

	Collection string `cbor:"7,keyasint,omitempty"` // see [Key].Collection
}

// UpdateAccessKey changes the fields that are not nil; applying it returns a [Key].
type UpdateAccessKey struct {
	Account string    `cbor:"1,keyasint"`
	ID      string    `cbor:"2,keyasint"`
	Name    *string   `cbor:"3,keyasint,omitempty"`
	Scopes  *[]string `cbor:"4,keyasint,omitempty"`
	Sealed  *[]byte   `cbor:"5,keyasint,omitempty"` // the same key, encrypted again
}

// DeleteAccessKey removes an access key; applying it returns the removed [Key].
type DeleteAccessKey struct {
	Account string `cbor:"1,keyasint"`
	ID      string `cbor:"2,keyasint"`
}

// sealedMax is the largest size of an encrypted key in bytes.
const sealedMax = 1024

var binScopes = []string{ScopeCreate, ScopeRead, ScopeUpdate, ScopeDelete}

func (k Key) isMaster() bool { return slices.Equal(k.Scopes, []string{ScopeMaster}) }

// checkScopesAndSecret refuses unknown or repeated scopes, and an encrypted key that is too
// long.
func checkScopesAndSecret(scopes []string, sealed []byte) {
	for i, s := range scopes {
		refuseInvalidIf(!slices.Contains(binScopes, s) || slices.Contains(scopes[:i], s), "scopes", "create, read, update and delete, each at most once")
	}
	refuseInvalidIf(len(sealed) > sealedMax, "sealed", "at most 1024 bytes")
}

// binKeys returns all keys that an account has for the JSONBin API, oldest first,
// including revoked ones.
func binKeys(r table.Reader, account string) []Key {
	return keys.ListByIndex(r, accountKeysPrefix(account, APIJSONBin))
}

// assignBinKeyID assigns an id to a new key for JSONBin. It refuses the key if another one has the same
// id or secret. It also returns the account's updated JSONBin record, which holds the timestamp of
// the newest id. The caller must store that record, so that the next id differs.
func (t *tx) assignBinKeyID(k Key, random RandomID) (Key, binAccount) {
	t.requireLiveAccount(k.Account)
	has := t.binAccount(k.Account)
	k.API = APIJSONBin
	k.ID, k.Created = has.newID(t.now.Date, random)
	t.requireRowAbsent(key(tableKeyHashes).raw(k.Hash[:]))
	t.requireRowAbsent(apiKeyRowKey(k.ID))
	return k, has
}

func (t *tx) setMasterKey(h Header, c SetMasterKey) Key {
	requireOwnAccount(h, c.Account)
	k, has := t.assignBinKeyID(Key{Account: c.Account, Name: c.Name, Hash: c.Hash, Scopes: []string{ScopeMaster}, CreatedWith: t.creatorKeyID(h)}, c.Random)
	for _, old := range liveKeys(t, c.Account, APIJSONBin, 0) {
		if old.isMaster() {
			keys.remove(t, old.ID)
		}
	}
	keys.put(t, k)
	t.putBinAccount(c.Account, has)
	return k
}

func (t *tx) createAccessKey(h Header, c CreateAccessKey) Key {
	requireOwnAccount(h, c.Account)
	checkScopesAndSecret(c.Scopes, c.Sealed)
	if c.Collection != "" {
		t.requireCollection(c.Account, c.Collection)
	}
	k, has := t.assignBinKeyID(Key{
		Account: c.Account, Name: c.Name, Hash: c.Hash, Scopes: c.Scopes, Sealed: c.Sealed, CreatedWith: t.creatorKeyID(h),
		Collection: c.Collection,
	}, c.Random)
	limit := cmp.Or(t.cache.settings.JSONBin.AccessKeysMax, AccessKeysMax)
	if int64(len(filterAccessKeys(liveKeys(t, c.Account, APIJSONBin, 0)))) >= limit {
		refuse(storage.KindForbidden, errcode.AccessKeyLimit, map[string]any{"limit": limit})
	}
	t.addKey(k)
	t.putBinAccount(c.Account, has)
	return k
}

// filterAccessKeys returns the keys that are neither master keys nor revoked. It filters its argument in
// place.
func filterAccessKeys(all []Key) []Key {
	return slices.DeleteFunc(all, func(k Key) bool { return k.isMaster() || k.Revoked != 0 })
}

// requireAccessKey returns the access key that a command wants to change. The command must
// come from the key's own account.
func (t *tx) requireAccessKey(h Header, account, id string) Key {
	requireOwnAccount(h, account)
	k, ok := keys.Get(t, id)
	refuseIf(!ok || !k.isAccessKeyOf(account), storage.KindNotFound, errcode.KeyNotFound)
	return k
}

// isAccessKeyOf reports whether k is a valid JSONBin key of the account, other than its master key.
func (k Key) isAccessKeyOf(account string) bool {
	isAccessKey := k.API == APIJSONBin && !k.isMaster()
	return isAccessKey && k.Account == account && k.Revoked == 0
}

func (t *tx) updateAccessKey(h Header, c UpdateAccessKey) Key {
	k := t.requireAccessKey(h, c.Account, c.ID)
	assignIfSet(&k.Name, c.Name)
	assignIfSet(&k.Scopes, c.Scopes)
	assignIfSet(&k.Sealed, c.Sealed)
	checkScopesAndSecret(k.Scopes, k.Sealed)
	keys.put(t, k)
	return k
}

func (t *tx) deleteAccessKey(h Header, c DeleteAccessKey) Key {
	k := t.requireAccessKey(h, c.Account, c.ID)
	keys.remove(t, k.ID)
	return k
}

// AccessKeys lists an account's access keys, oldest first.
func (f *FSM) AccessKeys(account string) (all []Key, err error) {
	err = f.viewSnapshot("AccessKeys", func(r table.Reader) {
		all = filterAccessKeys(binKeys(r, account))
	})
	return all, err
}

// MasterKey returns an account's master key.
func (f *FSM) MasterKey(account string) (k Key, found bool, err error) {
	err = f.viewSnapshot("MasterKey", func(r table.Reader) {
		all := binKeys(r, account)
		if i := slices.IndexFunc(all, func(k Key) bool { return k.isMaster() && k.Revoked == 0 }); i >= 0 {
			k, found = all[i], true
		}
	})
	return k, found, err
}
