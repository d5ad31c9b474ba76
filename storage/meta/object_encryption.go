package meta

import (
	"bytes"

	"ringbin/storage"
	"ringbin/storage/errcode"
)

// An encrypted object's content is its ciphertext, so nothing below the CID knows about encryption. Apply never sees a
// key: it stores the wrapped data key, converts sizes, and refuses a write that lacks the encryption that its bucket requires.

// EncryptionMode says whose key protects an object.
type EncryptionMode uint8

// The values of EncryptionMode.
const (
	Unencrypted    EncryptionMode = iota
	WithClientKey                 // SSE-C: the client sends its key with each request
	WithClusterKey                // SSE-S3: a [MasterKey] wraps the data key
)

// Encryption describes how an object or a multipart upload is encrypted. The zero value means that it is not. It needs Level5.
type Encryption struct {
	Mode    EncryptionMode `cbor:"1,keyasint,omitempty"`
	Master  int64          `cbor:"2,keyasint,omitempty"` // number of the master key; only WithClusterKey
	Wrapped []byte         `cbor:"3,keyasint,omitempty"` // the data key
}

// IsZero reports whether there is no encryption, for the CBOR option omitzero.
func (e Encryption) IsZero() bool {
	return e.Mode == Unencrypted && e.Master == 0 && len(e.Wrapped) == 0
}

// Equal reports whether two records have the same wrapped key.
func (e Encryption) Equal(o Encryption) bool {
	return e.Mode == o.Mode && e.Master == o.Master && bytes.Equal(e.Wrapped, o.Wrapped)
}

func (e Encryption) requiredLevel() Level { return level5If(!e.IsZero()) }

func level5If(newer bool) Level {
	if newer {
		return Level5
	}
	return LevelReleased
}

// Ciphertext is a sequence of packages in the format DARE 2.0. Each but the last has PackageBytes of plaintext.
const (
	PackageBytes    = 64 << 10
	PackageOverhead = 32
)

// Limits of the fields of an encrypted object, in bytes.
const (
	wrappedKeyMax     = 128
	sealedChecksumMax = 200
)

// StoredSize returns the size of the blob that holds `size` bytes of an object. A negative size stays unknown.
func (m EncryptionMode) StoredSize(size int64) int64 {
	if m == Unencrypted || size < 0 {
		return size
	}
	return size + (size+PackageBytes-1)/PackageBytes*PackageOverhead
}

// PlainSize is the inverse of [EncryptionMode.StoredSize].
func (m EncryptionMode) PlainSize(stored int64) int64 {
	if m == Unencrypted {
		return stored
	}
	const whole = PackageBytes + PackageOverhead
	return stored - (stored+whole-1)/whole*PackageOverhead
}

// checkBlobSize refuses a blob whose size no content has in this mode.
func (m EncryptionMode) checkBlobSize(cid storage.CID) {
	size := m.PlainSize(cid.Size())
	refuseInvalidIf(size < 0 || m.StoredSize(size) != cid.Size(), "cid", "the size of a ciphertext")
}

// EncryptionSetting is a value of the setting s3.encryption. In [Settings], "off" is stored as the empty value, which
// is also what settings from before it existed have.
type EncryptionSetting string

// The values of EncryptionSetting.
const (
	EncryptionOff       EncryptionSetting = "off"
	EncryptionRequested EncryptionSetting = "requested" // by a header, or by the bucket's default
	EncryptionAlways    EncryptionSetting = "always"
)

var encryptionChoices = []string{string(EncryptionOff), string(EncryptionRequested), string(EncryptionAlways)}

// IsOn reports whether the cluster encrypts objects with its own keys.
func (s EncryptionSetting) IsOn() bool { return s == EncryptionRequested || s == EncryptionAlways }

// IsValid reports whether an operator may choose this value.
func (s EncryptionSetting) IsValid() bool { return s.IsOn() || s == EncryptionOff }

// Requires reports whether new objects in a bucket are encrypted even if the client does not ask for it.
func (s EncryptionSetting) Requires(b Bucket) bool {
	return s == EncryptionAlways || s == EncryptionRequested && b.Encryption.ByDefault
}

// String returns the value as operators see it.
func (s EncryptionSetting) String() string {
	if s == "" {
		return string(EncryptionOff)
	}
	return string(s)
}

// MarshalText returns the same text as [EncryptionSetting.String]. The stored form does not use it.
func (s EncryptionSetting) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// BucketEncryption is a bucket's encryption configuration.
type BucketEncryption struct {
	ByDefault        bool `cbor:"1,keyasint,omitempty"` // new objects without a client's key get the cluster's
	BlocksClientKeys bool `cbor:"2,keyasint,omitempty"` // new objects cannot use SSE-C
}

// checkEncryption refuses a new object or upload whose encryption is malformed, or not what the bucket requires.
func (t *tx) checkEncryption(b Bucket, e Encryption) {
	if t.restoring { // the object returns as it was stored
		return
	}
	if e.IsZero() {
		refuseIf(t.cache.settings.S3.Encryption.Requires(b), storage.KindConflict, errcode.EncryptionRequired)
		return
	}
	known := e.Mode == WithClientKey && e.Master == 0 || e.Mode == WithClusterKey && e.Master >= 1 && e.Master <= int64(len(t.cache.masterKeys))
	refuseInvalidIf(!known || len(e.Wrapped) == 0 || len(e.Wrapped) > wrappedKeyMax, "encryption", "a mode with a wrapped key")
	refuseIf(e.Mode == WithClientKey && b.Encryption.BlocksClientKeys, storage.KindForbidden, errcode.ClientKeysBlocked)
}
