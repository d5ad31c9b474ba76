package objects

import (
	"context"
	"fmt"

	"ringbin/cluster"
	"ringbin/node/internal/encryption"
	"ringbin/node/internal/secrets"
	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// cipher decides how a new object is encrypted, and finds the key of an existing one. The bytes pass through
// [Service.spoolBody] and [Service.openContent].
type cipher struct {
	state   *state.State
	sealers secrets.Source // unseal the master keys
}

// codeKeyUnreadable is the error code for a master key that this node cannot decrypt.
const codeKeyUnreadable = "master_key_unreadable"

// ClientKey is a key that a client sends with its requests (SSE-C). It is never stored.
type ClientKey struct{ key encryption.WrappingKey }

// ClientKeyBytes is the size of a [ClientKey].
const ClientKeyBytes = encryption.KeyBytes

// NewClientKey returns the key with these bytes.
func NewClientKey(key [ClientKeyBytes]byte) *ClientKey { return &ClientKey{key} }

// Format implements fmt.Formatter, so that no log line can show the key.
func (*ClientKey) Format(f fmt.State, _ rune) { _, _ = fmt.Fprint(f, "(key)") }

// Protection is the encryption that a client asks for. With the zero value, the bucket and the cluster decide.
type Protection struct {
	ClientKey *ClientKey // SSE-C
	Cluster   bool       // SSE-S3
}

// checkAgrees refuses a request for SSE-S3 that continues an upload without it.
func (p Protection) checkAgrees(u meta.Upload) error {
	if !p.Cluster || u.Encryption.Mode == meta.WithClusterKey {
		return nil
	}
	return &storage.Error{
		Op: "objects.checkAgrees", Kind: storage.KindInvalid, Code: errcode.ClientKeyUnexpected,
		Text: "The upload was created without x-amz-server-side-encryption, and cannot change that: " +
			"start a new upload with the header",
	}
}

// objectKey is the unwrapped key of an object or upload. The zero value stands for an unencrypted one.
type objectKey struct {
	record meta.Encryption
	data   *encryption.DataKey // nil also if the object needs a client's key, and the request has none
}

func (k objectKey) mode() meta.EncryptionMode { return k.record.Mode }

// storedSums returns the ETag and checksum to store for a part, or for a whole object if part is 0. Those of the
// plaintext could confirm a guess of content that only the client's key may reveal.
func (k objectKey) storedSums(part int, etag string, sum meta.ObjectChecksum) (string, meta.ObjectChecksum) {
	if k.mode() == meta.WithClientKey {
		etag = k.data.HideETag(part, etag)
	}
	return etag, k.storedChecksum(sum)
}

func (k objectKey) storedChecksum(sum meta.ObjectChecksum) meta.ObjectChecksum {
	if k.mode() != meta.WithClientKey || sum.Value == "" {
		return sum
	}
	return k.data.SealChecksum(sum)
}

// plainChecksum returns a stored checksum as clients see it. Without the client's key they see none.
func (k objectKey) plainChecksum(sum meta.ObjectChecksum) (meta.ObjectChecksum, error) {
	switch {
	case k.mode() != meta.WithClientKey:
		return sum, nil
	case k.data == nil:
		return meta.ObjectChecksum{}, nil
	}
	return k.data.OpenChecksum(sum)
}

// Encrypts reports whether the setting s3.encryption is on. It confirms with the leader that it is not.
func (s *Service) Encrypts(ctx context.Context) (bool, error) { return s.cipher.isOn(ctx) }

func (c *cipher) isOn(ctx context.Context) (bool, error) {
	if c.state.Settings().S3.Encryption.IsOn() {
		return true, nil
	}
	err := c.state.CatchUp(ctx)
	return c.state.Settings().S3.Encryption.IsOn(), err
}

// HasMasterKey reports whether the setting s3.encryption has ever been on, so that objects may use SSE-S3.
func (s *Service) HasMasterKey() bool { return s.cipher.hasMasterKey() }

func (c *cipher) hasMasterKey() bool { return len(c.state.Applied.MasterKeys()) > 0 }

// EncryptionOf returns a bucket's encryption configuration to a caller with access to at least some names in it.
func (s *Service) EncryptionOf(ctx context.Context, c accounts.Caller, bucket string) (meta.BucketEncryption, error) {
	b, err := s.Locate(ctx, c, access.GetEncryption|access.PutEncryption, bucket)
	return b.Encryption, err
}

// chooseMode returns how a new object in the bucket b is encrypted. It refuses a protection that it cannot give.
func (c *cipher) chooseMode(b meta.Bucket, p Protection) (meta.EncryptionMode, error) {
	const op = "objects.chooseMode"
	if p.ClientKey != nil {
		if b.Encryption.BlocksClientKeys {
			return 0, &storage.Error{Op: op, Kind: storage.KindForbidden, Code: errcode.ClientKeysBlocked}
		}
		return meta.WithClientKey, nil
	}

	settings := c.state.Settings().S3
	switch {
	case settings.Encryption.Requires(b), p.Cluster && settings.Encryption.IsOn():
		return meta.WithClusterKey, nil
	case settings.EncryptedVolumes: // the declaration stands in for encryption
		return meta.Unencrypted, nil
	case p.Cluster:
		return 0, EncryptionOffError()
	case b.Encryption.ByDefault:
		return 0, &storage.Error{
			Op: op, Kind: storage.KindInvalid, Code: errcode.EncryptionOff,
			Text: "The bucket encrypts new objects by default, but the setting s3.encryption is off: " +
				"ask the operator to turn it on, or delete the bucket's encryption configuration",
		}
	}
	return meta.Unencrypted, nil
}

// EncryptionOffError returns the error for a request for SSE-S3 while the setting s3.encryption is off.
func EncryptionOffError() error {
	return &storage.Error{
		Op: "objects.EncryptionOffError", Kind: storage.KindInvalid, Code: errcode.EncryptionOff,
		Text: "This server does not encrypt objects. The operator can turn that on with the setting s3.encryption, " +
			"or declare with s3.encrypted_volumes that the volumes of all nodes are encrypted",
	}
}

// newObjectKey returns the key for a new object or upload.
func (c *cipher) newObjectKey(ctx context.Context, w Write) (objectKey, error) {
	mode, err := c.chooseLatestMode(ctx, w.Bucket, w.Protection)
	if err != nil {
		return objectKey{}, err
	}
	if mode == meta.Unencrypted {
		return objectKey{}, nil
	}
	return c.wrap(encryption.NewDataKey(), mode, w.Protection.ClientKey)
}

// chooseLatestMode is like [cipher.chooseMode], but refuses a write, or chooses no encryption, only on up-to-date
// metadata.
func (c *cipher) chooseLatestMode(ctx context.Context, bucket string, p Protection) (meta.EncryptionMode, error) {
	choose := func() (meta.EncryptionMode, error) {
		b, _, err := c.state.Applied.Bucket(bucket)
		if err != nil {
			return 0, err
		}
		return c.chooseMode(b, p)
	}

	mode, refusal := choose()
	if refusal != nil {
		if err := c.state.CatchUp(ctx); err != nil {
			return 0, err
		}
		return choose()
	}
	if mode != meta.Unencrypted {
		return mode, nil
	}

	if err := c.awaitEncryptionRules(ctx); err != nil {
		return 0, err
	}
	return choose()
}

// wrap wraps a data key with the client's key, or with the newest master key.
func (c *cipher) wrap(data *encryption.DataKey, mode meta.EncryptionMode, client *ClientKey) (objectKey, error) {
	if mode == meta.WithClientKey {
		record := meta.Encryption{Mode: mode, Wrapped: client.key.Wrap(data)}
		return objectKey{record, data}, nil
	}

	newest := int64(len(c.state.Applied.MasterKeys()))
	master, err := c.masterKey(newest)
	if err != nil {
		return objectKey{}, err
	}
	record := meta.Encryption{Mode: mode, Master: newest, Wrapped: master.Wrap(data)}
	return objectKey{record, data}, nil
}

// isEncryptionRequired reports whether a plain write was refused because its bucket has begun to require encryption
// meanwhile. The metadata is then up to date.
func (c *cipher) isEncryptionRequired(ctx context.Context, refusal error) bool {
	if storage.CodeOf(refusal) != errcode.EncryptionRequired {
		return false
	}
	err := c.state.CatchUp(ctx)
	return err == nil
}

// unwrap returns the key that the bytes of an object or upload need. `client` is the key of the request, or nil.
func (c *cipher) unwrap(e meta.Encryption, client *ClientKey) (objectKey, error) {
	switch {
	case client != nil:
		return checkClientKey(e, client)
	case e.Mode == meta.WithClientKey:
		return objectKey{record: e}, KeyMissingError()
	case e.Mode != meta.WithClusterKey:
		return objectKey{record: e}, nil
	}

	master, err := c.masterKey(e.Master)
	if err != nil {
		return objectKey{}, err
	}
	data, err := master.Unwrap(e.Wrapped)
	return objectKey{e, data}, storage.Wrap("objects.unwrap", storage.KindCorrupt, err)
}

// checkClientKey is like [cipher.unwrap] for requests that need no bytes, and so no key. A key that they have must be right.
func checkClientKey(e meta.Encryption, client *ClientKey) (objectKey, error) {
	const op = "objects.checkClientKey"
	switch {
	case client == nil:
		return objectKey{record: e}, nil
	case e.Mode != meta.WithClientKey:
		return objectKey{}, &storage.Error{Op: op, Kind: storage.KindInvalid, Code: errcode.ClientKeyUnexpected}
	}

	data, err := client.key.Unwrap(e.Wrapped)
	if err != nil {
		return objectKey{}, &storage.Error{Op: op, Kind: storage.KindInvalid, Code: errcode.ClientKeyWrong}
	}
	return objectKey{e, data}, nil
}

// KeyMissingError returns the error for a request that lacks the client's key.
func KeyMissingError() error {
	return &storage.Error{
		Op: "objects.KeyMissingError", Kind: storage.KindInvalid, Code: errcode.ClientKeyMissing,
		Text: "The object is encrypted with a key that only its owner has (SSE-C): " +
			"use an S3 client, and send that key with the request",
	}
}

// masterKey unseals a master key. A failure is KindUnavailable, because the right cluster secret repairs it.
func (c *cipher) masterKey(number int64) (*encryption.WrappingKey, error) {
	const op = "objects.masterKey"
	all := c.state.Applied.MasterKeys()
	if number < 1 || number > int64(len(all)) {
		return nil, storage.E(op, storage.KindUnavailable, fmt.Errorf("there is no master key %d", number))
	}

	sealer, err := c.sealers(cluster.SealMasterKeys)
	if err != nil {
		return nil, err
	}

	key, _, err := encryption.OpenMasterKey(sealer, all[number-1])
	if err != nil {
		return nil, &storage.Error{
			Op: op, Kind: storage.KindUnavailable, Code: codeKeyUnreadable, Err: err,
			Text: "The node's cluster secret does not unlock the key for encrypted objects: " +
				"the operator must restore the previous secret",
		}
	}
	return key, nil
}
