package objects

import (
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// A write without an ACL keeps the private ACL of the object that it replaces. Below Level8, Apply does not see to that,
// so the command must have the ACL.

func (c Condition) isImport() bool { return c.Import != nil && c.Import.Origin != "" }

// keepPrivateACL returns the properties for a command that replaces `old`.
func (s *Service) keepPrivateACL(p meta.ObjectProperties, old meta.ObjectState, isImport bool) meta.ObjectProperties {
	if s.state.Applied.Level() >= meta.Level8 {
		return p
	}
	return p.Replacing(old.Object.Properties.Access, isImport)
}

// propertiesAt is [Service.keepPrivateACL] for a caller that has not read the object of that name.
func (s *Service) propertiesAt(bucket, key string, p meta.ObjectProperties, isImport bool) (meta.ObjectProperties, error) {
	if s.state.Applied.Level() >= meta.Level8 {
		return p, nil
	}
	old, err := s.state.Applied.ObjectToReplace(bucket, key, s.state.ClusterTime())
	return s.keepPrivateACL(p, old, isImport), err
}

// checkCompletionStaysPrivate refuses to publish a name that has become private since its upload began. Below Level8, no
// command can add an ACL to an upload.
func (s *Service) checkCompletionStaysPrivate(u meta.Upload) error {
	needed, err := s.propertiesAt(u.Bucket, u.Key, u.Properties, u.Origin != "")
	if err != nil || needed.Access == u.Properties.Access {
		return err
	}

	b, _, err := s.state.Applied.Bucket(u.Bucket)
	if err != nil || !b.Public {
		return err
	}
	return storage.Invalid("objects.checkCompletionStaysPrivate", errcode.InvalidParameter, "x-amz-acl",
		"required to replace a private object in a public bucket until all nodes are upgraded: start a new upload with private or public-read")
}
