package objects

import (
	"context"

	"ringbin/node/internal/encryption"
	"ringbin/node/service/accounts"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Clients rename an object, and change its metadata, by copying it. Most of them know neither its ACL nor its encryption,
// so a copy keeps both protections unless the request asks for others.

// propertiesOfCopy returns the lock, tags and ACL that a copy of `source` gets.
func (s *Service) propertiesOfCopy(from Source, source meta.Object, to Write) (meta.ObjectProperties, error) {
	p := to.Properties
	if to.KeepTags {
		p.Tags = source.Properties.Tags
	}
	asksForACL := p.Access != meta.AccessAsBucket && !to.KeepACL
	if asksForACL {
		return p, nil
	}

	isPrivate, err := s.isSourcePrivate(from, source, to)
	if isPrivate {
		p.Access, p.AnyHost = meta.AccessPrivate, false
	}
	return p, err
}

// isSourcePrivate reports whether the source of a copy has a private ACL. An old version that is copied to its own name
// also counts if the current one has, because the owner has made that decision later.
func (s *Service) isSourcePrivate(from Source, source meta.Object, to Write) (bool, error) {
	if source.Properties.Access == meta.AccessPrivate {
		return true, nil
	}
	if from.Version == "" || !from.hasNameOf(to) {
		return false, nil
	}
	current, err := s.state.Applied.Object(to.Bucket, to.Key, "", s.state.ClusterTime())
	return current.Object.Properties.Access == meta.AccessPrivate, err
}

func (from Source) hasNameOf(to Write) bool { return from.Bucket == to.Bucket && from.Key == to.Key }

// asksToDecrypt reports whether a copy can have no purpose but to store its source anew without SSE-S3.
func asksToDecrypt(from Source, to Write, replaceHeader bool, setting meta.EncryptionSetting) bool {
	changesNothingElse := from.hasNameOf(to) && from.Version == "" && !replaceHeader
	return changesNothingElse && !to.Protection.Cluster && !setting.IsOn()
}

// keyForCopy returns the key of a copy. SSE-S3 stays also while s3.encryption is off, because the master keys do.
func (c *cipher) keyForCopy(ctx context.Context, source objectKey, to Write) (objectKey, error) {
	keepsClusterKey := source.mode() == meta.WithClusterKey && to.Protection.ClientKey == nil && !to.decrypts
	if keepsClusterKey {
		return c.wrap(source.data, meta.WithClusterKey, nil)
	}
	return c.newObjectKey(ctx, to)
}

// protectUpload gives an upload the private ACL and the SSE-S3 of the source of one of its parts, and reports whether
// it lacked either.
func (s *Service) protectUpload(ctx context.Context, c accounts.Caller, u meta.Upload, source meta.Object) (changed bool, err error) {
	lacksACL := source.Properties.Access == meta.AccessPrivate && u.Properties.Access == meta.AccessAsBucket
	lacksEncryption := source.Encryption.Mode == meta.WithClusterKey && u.Encryption.Mode == meta.Unencrypted
	if !lacksACL && !lacksEncryption {
		return false, nil
	}
	if s.state.Applied.Level() < meta.Level8 {
		return false, s.checkUnprotectedUpload(u, lacksEncryption)
	}

	cmd := meta.ProtectUpload{Upload: u.ID, Private: lacksACL}
	if lacksEncryption {
		key, err := s.cipher.wrap(encryption.NewDataKey(), meta.WithClusterKey, nil)
		if err != nil {
			return false, err
		}
		cmd.Encryption = key.record
	}
	err = s.state.RunCommandFor(ctx, c, cmd)
	if storage.CodeOf(err) == errcode.EncryptionRequired {
		return false, encryptedSourceError()
	}
	if err != nil {
		return false, err
	}
	return true, s.state.CatchUp(ctx)
}

// checkUnprotectedUpload refuses a part that would be decrypted or published, because its upload cannot be protected
// below Level8.
func (s *Service) checkUnprotectedUpload(u meta.Upload, lacksEncryption bool) error {
	if lacksEncryption {
		return encryptedSourceError()
	}

	b, _, err := s.state.Applied.Bucket(u.Bucket)
	if err != nil || !b.Public {
		return err
	}
	return storage.Invalid("objects.checkUnprotectedUpload", errcode.InvalidParameter, "x-amz-acl",
		"required to copy a private object into a public bucket until all nodes are upgraded: start a new upload with private or public-read")
}

func encryptedSourceError() error {
	return &storage.Error{
		Op: "objects.encryptedSourceError", Kind: storage.KindInvalid, Code: CodeUploadUnencrypted,
		Text: "The source is encrypted, but the upload is not: abort it, and start a new upload with x-amz-server-side-encryption",
	}
}
