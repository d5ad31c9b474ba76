package meta

import (
	"slices"

	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
)

// ImportedKey marks an S3 key that came from MinIO, from Level6 on. Such a key has only what its policy names, and none
// of the rights that ringbin otherwise implies.
type ImportedKey struct {
	// Inherited is the policy of a service account's user, which restricts the key besides its own. If that user has a
	// key too, it is the [Key].CreatedWith, and passes on its changes and its revocation.
	Inherited   *KeyPolicy `cbor:"1,keyasint,omitempty"`
	NoTemporary bool       `cbor:"2,keyasint,omitempty"` // it cannot obtain temporary credentials
}

// ParentPolicy returns the inherited statements, or nil. k may be nil.
func (k *ImportedKey) ParentPolicy() access.Policy {
	if k == nil {
		return nil
	}
	return k.Inherited.Parsed()
}

// ImportS3Key creates a key, or replaces the one that an earlier import has made. Only the operator may send it.
// Applying it returns nothing.
type ImportS3Key struct {
	Key      CreateS3Key `cbor:"1,keyasint"`
	Imported ImportedKey `cbor:"2,keyasint"`
	Parent   string      `cbor:"3,keyasint,omitempty"`
	Expires  int64       `cbor:"4,keyasint,omitempty"`
	// Suspend only makes an imported key of this id expire now. Unlike a revocation, the next import can undo that.
	Suspend bool `cbor:"5,keyasint,omitempty"`
}

// RotateImportedKey gives an imported key another secret, and keeps its rights. No import brings the old secret back.
// Only the operator may send it. Applying it returns nothing.
type RotateImportedKey struct {
	Account string   `cbor:"1,keyasint"`
	ID      string   `cbor:"2,keyasint"`
	Hash    [32]byte `cbor:"3,keyasint"`
	Sealed  []byte   `cbor:"4,keyasint"`
}

// IsImportOf reports whether an import has created the key for this account, and it is not revoked.
func (k Key) IsImportOf(account string) bool {
	return k.Imported != nil && k.Account == account && k.Revoked == 0
}

func (k Key) isRevokedImportOf(account string) bool {
	return k.Imported != nil && k.Account == account && k.Revoked != 0
}

// isRotationOf reports whether k is the same imported key as `earlier`, after [RotateImportedKey]. A key that was revoked and
// imported again has another date.
func (k Key) isRotationOf(earlier Key) bool {
	isSameKey := k.IsImportOf(earlier.Account) && earlier.Imported != nil && k.Created == earlier.Created
	return isSameKey && k.Hash != earlier.Hash && slices.Contains(k.RevokedImports, earlier.Hash)
}

// revokedImportsMax is the length of [Key].RevokedImports.
const revokedImportsMax = 16

// revokedImportsOf returns the hashes of the secrets that an import into the account must not give this id again.
func (k Key) revokedImportsOf(account string) [][32]byte {
	if k.Account != account {
		return nil
	}
	if !k.isRevokedImportOf(account) {
		return k.RevokedImports
	}
	return k.revokedImportsWithOwn()
}

func (k Key) revokedImportsWithOwn() [][32]byte {
	all := append(slices.Clone(k.RevokedImports), k.Hash)
	return all[max(0, len(all)-revokedImportsMax):]
}

// Conflict returns the code with which the command is refused, or "". The keys with its id and with that of its parent
// are zero if there are none. An import never undoes a revocation, whose reason may be a leak of the same secret.
func (c ImportS3Key) Conflict(old, parent Key) string {
	switch {
	case c.Suspend:
	case slices.Contains(old.revokedImportsOf(c.Key.Account), c.Key.Hash):
		return errcode.KeyRevoked
	case old.ID != "" && old.Revoked == 0 && !old.IsImportOf(c.Key.Account):
		return errcode.KeyNotImported
	case parent.isRevokedImportOf(c.Key.Account):
		return errcode.ParentRevoked
	}
	return ""
}

func (t *tx) importS3Key(h Header, c ImportS3Key) none {
	requireOperator(h)
	k, _ := keys.Get(t, c.Key.ID)
	parent, _ := keys.Get(t, c.Parent)
	if code := c.Conflict(k, parent); code != "" {
		refuse(storage.KindConflict, code, nil)
	}
	if c.Suspend {
		t.suspendImportedKey(k, c.Key.Account)
		return none{}
	}
	if !k.IsImportOf(c.Key.Account) {
		k = t.createS3Key(h, c.Key)
	} else if k.Hash != c.Key.Hash {
		k = t.replaceSecret(k, c.Key.Hash, c.Key.Sealed)
	}
	k.Policy, k.Imported, k.Expires, k.CreatedWith = c.Key.Policy, &c.Imported, c.Expires, ""
	k.checkPolicy()
	if c.Imported.Inherited != nil {
		Key{Policy: c.Imported.Inherited}.checkPolicy()
		if parent.IsImportOf(k.Account) && parent.Imported.Inherited == nil && parent.ID != k.ID {
			k.CreatedWith = parent.ID
		}
	}
	keys.put(t, k)
	t.passOnPolicy(k)
	return none{}
}

// withSecret returns a key with another secret, and without its temporary credentials.
func (t *tx) withSecret(k Key, hash [32]byte, sealed []byte) Key {
	t.requireRowAbsent(key(tableKeyHashes).raw(hash[:]))
	k.Hash, k.Sealed = hash, sealed
	k.Index = t.newKeyIndex()
	return k
}

func (t *tx) rotateImportedKey(h Header, c RotateImportedKey) none {
	requireOperator(h)
	refuseInvalidIf(len(c.Sealed) == 0, "sealed", "not empty")
	k, found := keys.Get(t, c.ID)
	refuseMissingIf(!found || k.Account != c.Account)
	switch {
	case k.Imported == nil:
		refuse(storage.KindConflict, errcode.KeyNotImported, nil)
	case k.Revoked != 0, slices.Contains(k.RevokedImports, c.Hash):
		refuse(storage.KindConflict, errcode.KeyRevoked, nil)
	case k.Hash == c.Hash: // a repeated request
		return none{}
	}

	k.RevokedImports = k.revokedImportsWithOwn()
	keys.put(t, t.replaceSecret(k, c.Hash, c.Sealed))
	return none{}
}

func (t *tx) suspendImportedKey(k Key, account string) {
	if !k.IsImportOf(account) {
		return
	}
	for _, k := range append(t.childrenOf(k), k) {
		k.Expires = min(k.revokedOrExpiresAt(), t.nowInWholeSeconds())
		keys.put(t, k)
	}
}

// childrenOf returns the unrevoked service accounts of an imported user.
func (t *tx) childrenOf(k Key) (children []Key) {
	if k.Imported == nil {
		return nil
	}
	for _, child := range keys.ListByIndex(t, createdKeysPrefix(k.ID)) {
		if child.IsImportOf(k.Account) {
			children = append(children, child)
		}
	}
	return children
}

func (t *tx) passOnPolicy(k Key) {
	for _, child := range t.childrenOf(k) {
		child.Imported = &ImportedKey{Inherited: k.Policy, NoTemporary: child.Imported.NoTemporary}
		keys.put(t, child)
	}
}
