package meta

import (
	"slices"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// A client can choose the secret of an S3 key, and the reason for a revocation may be a leak. So no key gets a secret
// that was revoked or replaced. The record of a key bars its own secret. From Level8 on, the hash moves to
// tableRevokedSecrets when it leaves that record, and stays there for ever.

func revokedSecretKey(hash [32]byte) []byte { return key(tableRevokedSecrets).raw(hash[:]) }

// revokedSecrets returns the hashes that the record of a key bars.
func (k Key) revokedSecrets() [][32]byte {
	if k.API == APIS3 && k.Revoked != 0 {
		return append(slices.Clone(k.RevokedImports), k.Hash)
	}
	return k.RevokedImports
}

// isSecretRevoked reports whether the state bars a hash. `holder` is the record of the id that it covers, or zero.
func isSecretRevoked(r table.Reader, holder Key, hash [32]byte) bool {
	return slices.Contains(holder.revokedSecrets(), hash) || table.Has(r, revokedSecretKey(hash))
}

func (t *tx) barSecrets(hashes ...[32]byte) {
	if t.level() < Level8 {
		return
	}
	for _, hash := range hashes {
		t.Set(revokedSecretKey(hash), nil)
	}
}

// requireSecretNotRevoked must precede each write that gives a key a secret which a client has chosen.
func (t *tx) requireSecretNotRevoked(id string, hash [32]byte) {
	if t.level() < Level8 {
		return
	}
	holder, _ := keys.Get(t, id)
	refuseIf(isSecretRevoked(t, holder, hash), storage.KindConflict, errcode.KeyRevoked)
}

// replaceSecret returns a key with another secret, and bars the old one.
func (t *tx) replaceSecret(k Key, hash [32]byte, sealed []byte) Key {
	t.requireSecretNotRevoked(k.ID, hash)
	t.barSecrets(k.Hash)
	t.barSecrets(k.RevokedImports...) // that list drops its oldest entries
	return t.withSecret(k, hash, sealed)
}

// keepRevokedSecrets bars the secrets that the later state bars, which includes those of keys that the past state lacks.
// Apply does not read the table below Level8, so it may have rows at any level.
func (a *amendment) keepRevokedSecrets() {
	table.Scan(a.later, []byte{tableRevokedSecrets}, func(k, _ []byte) bool {
		a.Set(slices.Clone(k), nil)
		return true
	})
	countRecords(a.later, tableKeys, func(k Key) {
		for _, hash := range k.revokedSecrets() {
			a.Set(revokedSecretKey(hash), nil)
		}
	})
}

// IsSecretRevoked reports whether a secret was revoked or replaced: in the key with this id, or in any S3 key that the
// account has a record of. `hashes` returns the values of [Key].Hash that the secret can have under an id.
func (f *FSM) IsSecretRevoked(account, id string, hashes func(id string) [][32]byte) (revoked bool, err error) {
	err = f.viewSnapshot("IsSecretRevoked", func(r table.Reader) {
		named, _ := keys.Get(r, id)
		named.ID = id
		holders := append(keys.ListByIndex(r, accountKeysPrefix(account, APIS3)), named)

		revoked = slices.ContainsFunc(holders, func(k Key) bool {
			return slices.ContainsFunc(hashes(k.ID), func(hash [32]byte) bool { return isSecretRevoked(r, k, hash) })
		})
	})
	return revoked, err
}
