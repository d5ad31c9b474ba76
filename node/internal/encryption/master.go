package encryption

import (
	"crypto/rand"
	"encoding/binary"

	"ringbin/node/internal/secrets"
	"ringbin/storage/meta"
)

// NewMasterKey returns the record of a random master key.
func NewMasterKey(sealer *secrets.Sealer, number int64) meta.MasterKey {
	var key WrappingKey
	_, _ = rand.Read(key[:]) // never fails: crypto/rand ends the process instead
	return SealMasterKey(sealer, number, &key)
}

// SealMasterKey returns the record of a master key under the current cluster secret.
func SealMasterKey(sealer *secrets.Sealer, number int64, key *WrappingKey) meta.MasterKey {
	return meta.MasterKey{Number: number, Sealed: sealer.Seal(key[:], masterRecord(number))}
}

// OpenMasterKey returns the key in a record. The result `current` is false if an older cluster secret has sealed it.
func OpenMasterKey(sealer *secrets.Sealer, m meta.MasterKey) (key *WrappingKey, current bool, err error) {
	secret, current, err := sealer.Open(m.Sealed, masterRecord(m.Number))
	if err != nil {
		return nil, false, err
	}
	if len(secret) != KeyBytes {
		return nil, false, secrets.UndecryptableError("it is no master key")
	}
	return (*WrappingKey)(secret), current, nil
}

func masterRecord(number int64) []byte { return binary.BigEndian.AppendUint64(nil, uint64(number)) }
