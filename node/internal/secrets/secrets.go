// Package secrets encrypts the secrets that a node keeps in the replicated metadata: access keys
// that their owner can view again, and the keys of burn-after-read notes.
//
// An encrypted secret consists of a version, the epoch (key number) of the cluster secret, a nonce,
// and the ciphertext with its tag. The record that holds the secret is authenticated as associated
// data, so a secret can't be copied into another record.
package secrets

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"

	"ringbin/cluster"
	"ringbin/storage"
)

const (
	version   = 1
	epochSize = 4
	headSize  = 1 + epochSize
)

var errNotOpened = errors.New("cannot decrypt a stored secret")

// Sealer encrypts secrets of one kind with the first of its keys. It decrypts secrets
// that were encrypted with any of them.
type Sealer struct {
	keys []key
}

// Source returns the [Sealer] that encrypts and decrypts one kind of secret on this node. It returns KindUnavailable
// (no_leader) if the node has not joined a cluster yet.
type Source func(kind cluster.SealInfo) (*Sealer, error)

type key struct {
	epoch uint32
	aead  cipher.AEAD
}

// New returns a sealer with the cluster's keys, the newest first.
func New(keys []cluster.SealKey) (*Sealer, error) {
	s := &Sealer{}
	for _, k := range keys {
		aead, err := NewAEAD(k.Key)
		if err != nil {
			return nil, err
		}
		s.keys = append(s.keys, key{epoch: k.Epoch, aead: aead})
	}
	return s, nil
}

// Derive returns the sealer for one kind of secrets. The argument `clusters` has the id of this cluster, followed by
// those of the clusters that it was restored from.
//
// Master keys depend on the cluster secret alone, because nothing can replace them, and old cluster ids are forgotten.
func Derive(trust *cluster.Trust, kind cluster.SealInfo, clusters ...string) (*Sealer, error) {
	if kind == cluster.SealMasterKeys {
		clusters = []string{""}
	}
	var keys []cluster.SealKey
	for _, id := range clusters {
		of, err := trust.SealKeys(id, kind)
		if err != nil {
			return nil, err
		}
		keys = append(keys, of...)
	}
	return New(keys)
}

// NewAEAD returns an AES-GCM cipher that uses the key k.
func NewAEAD(k []byte) (cipher.AEAD, error) {
	block, err := aes.NewCipher(k)
	if err != nil {
		return nil, storage.E("secrets.NewAEAD", storage.KindInternal, err)
	}
	aead, err := cipher.NewGCM(block)
	return aead, storage.Wrap("secrets.NewAEAD", storage.KindInternal, err)
}

// Seal encrypts a secret. The argument `record` identifies the record that stores the secret, and
// is authenticated as associated data.
func (s *Sealer) Seal(secret, record []byte) []byte {
	k := s.keys[0]
	out := make([]byte, headSize+k.aead.NonceSize(), headSize+k.aead.NonceSize()+len(secret)+k.aead.Overhead())
	out[0] = version
	binary.BigEndian.PutUint32(out[1:], k.epoch)
	nonce := out[headSize:]
	_, _ = rand.Read(nonce)                        // never fails: crypto/rand ends the process instead
	return k.aead.Seal(out, nonce, secret, record) //nolint:gosec // the nonce was drawn above
}

// SecretNumber returns the number of the cluster secret that encrypted a secret, or false if its format is unknown.
func SecretNumber(sealed []byte) (uint32, bool) {
	if len(sealed) < headSize || sealed[0] != version {
		return 0, false
	}
	return binary.BigEndian.Uint32(sealed[1:]), true
}

// Open decrypts the secret of a record. The result `current` is false if an older key encrypted it;
// the caller can then re-encrypt it. Errors contain no part of the secret.
//
// It also tries keys with another number, because two cluster secrets that had the same number fit into one file
// only if the operator renumbers one.
func (s *Sealer) Open(sealed, record []byte) (secret []byte, current bool, err error) {
	epoch, known := SecretNumber(sealed)
	if !known {
		return nil, false, UndecryptableError("its format is unknown")
	}
	why := "it was encrypted under cluster secret number %d, which this node's secret file lacks"
	for i, k := range s.keys {
		if b, err := k.open(sealed[headSize:], record); err == nil {
			return b, i == 0 && k.epoch == epoch, nil
		}
		if k.epoch == epoch {
			why = "cluster secret number %d is not the one that encrypted it, or the record is damaged"
		}
	}
	return nil, false, UndecryptableError(fmt.Sprintf(why, epoch))
}

// UndecryptableError returns the error for a secret that can't be decrypted.
func UndecryptableError(why string) error {
	return storage.E("secrets.UndecryptableError", storage.KindInternal, fmt.Errorf("%w: %s", errNotOpened, why))
}

func (k key) open(sealed, record []byte) ([]byte, error) {
	if len(sealed) < k.aead.NonceSize() {
		return nil, errNotOpened
	}
	nonce, rest := sealed[:k.aead.NonceSize()], sealed[k.aead.NonceSize():]
	secret, err := k.aead.Open(nil, nonce, rest, record)
	if err != nil {
		return nil, fmt.Errorf("open: %w", err)
	}
	return secret, nil
}
