package meta

import (
	"bytes"
	"slices"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// MasterKey wraps the data keys of objects that are encrypted [WithClusterKey]. Master keys are numbered from 1, and
// new objects use the last. No command removes or replaces one, because nothing records which objects need it.
type MasterKey struct {
	Number int64  `cbor:"1,keyasint"`
	Sealed []byte `cbor:"2,keyasint"` // under a cluster secret
}

// MasterKeysMax limits the master keys of a cluster. Each rotation of the cluster secret adds one.
const MasterKeysMax = 1000

// PutMasterKey adds the next master key, or stores an existing one sealed under another secret. It is refused with
// master_key_changed if another node was faster. Applying it returns nothing.
type PutMasterKey struct {
	Key MasterKey `cbor:"1,keyasint"`
	Was []byte    `cbor:"2,keyasint,omitempty"` // Sealed of the existing key; empty: the key is new
}

func (t *tx) putMasterKey(_ Header, c PutMasterKey) none {
	all, n := slices.Clone(t.cache.masterKeys), c.Key.Number
	refuseInvalidIf(n < 1 || n > MasterKeysMax || len(c.Key.Sealed) == 0 || len(c.Key.Sealed) > wrappedKeyMax, "key", "a sealed key with a number from 1 to 1000")
	if len(c.Was) == 0 {
		refuseIf(n != int64(len(all))+1, storage.KindConflict, errcode.MasterKeyChanged)
		all = append(all, c.Key)
	} else {
		refuseIf(n > int64(len(all)) || !bytes.Equal(all[n-1].Sealed, c.Was), storage.KindConflict, errcode.MasterKeyChanged)
		all[n-1] = c.Key
	}
	table.Put(t, singletonKey(singleMasterKeys), all)
	t.reloadCache()
	return none{}
}

// MasterKeys returns all master keys in the order of their numbers. The caller must not change them.
func (f *FSM) MasterKeys() []MasterKey { return f.state.Load().masterKeys }
