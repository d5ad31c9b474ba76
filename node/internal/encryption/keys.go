// Package encryption encrypts the bytes of S3 objects, and wraps the keys that it uses.
//
//	cluster secret ──seals──> master key ──┐
//	                                       ├─wraps─> data key ──HMAC(part number)──> key of one blob
//	the client's key (SSE-C) ──────────────┘
//
// Each object or multipart upload has a random data key. A blob is in the format DARE 2.0 with AES-256-GCM.
package encryption

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"

	"ringbin/node/internal/secrets"
	"ringbin/storage/meta"
)

// KeyBytes is the size of all keys.
const KeyBytes = 32

const (
	saltBytes = 32
	etagBytes = 16 // as many as in an MD5
	wrapLabel = "ringbin/s3/data-key/v1"
)

// purpose separates the values that are derived from a data key. The meaning of a number never changes.
type purpose byte

const (
	forBlob     purpose = 1
	forETag     purpose = 2
	forChecksum purpose = 3
)

// ErrWrongKey means that a key is not the one that wrapped a data key, or that the record is damaged.
var ErrWrongKey = errors.New("the key does not unwrap the data key")

// WrappingKey is a master key, or a client's key.
type WrappingKey [KeyBytes]byte

// DataKey is the key of one object or multipart upload. Copies of an object share it, as they share its blobs.
type DataKey struct{ secret [KeyBytes]byte }

// NewDataKey returns a random key.
func NewDataKey() *DataKey {
	k := &DataKey{}
	_, _ = rand.Read(k.secret[:]) // never fails: crypto/rand ends the process instead
	return k
}

// must returns v. The functions that it is used with fail only for a key of another size than KeyBytes.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// cipherFor returns the cipher that wraps one data key. Each salt gives another key, so the nonce can be constant.
func (w *WrappingKey) cipherFor(salt []byte) (aead cipher.AEAD, nonce []byte) {
	aead = must(secrets.NewAEAD(must(hkdf.Key(sha256.New, w[:], salt, wrapLabel, KeyBytes))))
	return aead, make([]byte, aead.NonceSize())
}

// Wrap returns a random salt, followed by the encrypted data key.
func (w *WrappingKey) Wrap(k *DataKey) []byte {
	salt := make([]byte, saltBytes)
	_, _ = rand.Read(salt) // never fails
	aead, nonce := w.cipherFor(salt)
	return aead.Seal(salt, nonce, k.secret[:], nil)
}

// Unwrap returns a data key, or [ErrWrongKey]. That is also the check of a client's key, so no digest of it is stored.
func (w *WrappingKey) Unwrap(wrapped []byte) (*DataKey, error) {
	if len(wrapped) < saltBytes {
		return nil, ErrWrongKey
	}
	aead, nonce := w.cipherFor(wrapped[:saltBytes])
	secret, err := aead.Open(nil, nonce, wrapped[saltBytes:], nil)
	if err != nil || len(secret) != KeyBytes {
		return nil, ErrWrongKey
	}
	return &DataKey{secret: [KeyBytes]byte(secret)}, nil
}

// derive returns a value for one purpose and one part. An object that has no parts uses the number 0.
func (k *DataKey) derive(p purpose, part int, text string) []byte {
	mac := hmac.New(sha256.New, k.secret[:])
	_, _ = mac.Write(append(binary.BigEndian.AppendUint32([]byte{byte(p)}, uint32(part)), text...)) // a hash never fails
	return mac.Sum(nil)
}

// HideETag returns an ETag that reveals nothing about the content whose MD5 is `etag`. A part that is sent again keeps
// its ETag, because the client may complete the upload with the one from its first attempt.
func (k *DataKey) HideETag(part int, etag string) string {
	return hex.EncodeToString(k.derive(forETag, part, etag)[:etagBytes])
}

func (k *DataKey) checksumCipher() cipher.AEAD {
	return must(cipher.NewGCMWithRandomNonce(must(aes.NewCipher(k.derive(forChecksum, 0, "")))))
}

// SealChecksum encrypts the value of a checksum, which could confirm a guess of the content.
func (k *DataKey) SealChecksum(sum meta.ObjectChecksum) meta.ObjectChecksum {
	if sum.Value != "" {
		sealed := k.checksumCipher().Seal(nil, nil, []byte(sum.Value), []byte(sum.Algorithm)) //nolint:gosec // the cipher draws a random nonce
		sum.Value = base64.RawStdEncoding.EncodeToString(sealed)
	}
	return sum
}

// OpenChecksum reverses [DataKey.SealChecksum].
func (k *DataKey) OpenChecksum(sum meta.ObjectChecksum) (meta.ObjectChecksum, error) {
	if sum.Value == "" {
		return sum, nil
	}
	value, err := base64.RawStdEncoding.DecodeString(sum.Value)
	if err == nil {
		value, err = k.checksumCipher().Open(nil, nil, value, []byte(sum.Algorithm))
	}
	if err != nil {
		return meta.ObjectChecksum{}, damagedError(fmt.Errorf("checksum: %w", err))
	}
	return meta.ObjectChecksum{Algorithm: sum.Algorithm, Value: string(value)}, nil
}
