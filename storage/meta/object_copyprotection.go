package meta

import (
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
)

// Clients rename an object, and change its metadata, by copying it. So a copy keeps the private ACL and the encryption
// of its source, unless the client asks for others.

// propertiesOfCopy returns the lock, tags and ACL of a copy. The proposer has kept a private ACL already, but the source
// may have become private since then.
func (t *tx) propertiesOfCopy(c CopyObject, source Object) ObjectProperties {
	p := c.Properties
	asksForACL := p.Access != AccessAsBucket && !c.AsStored
	if t.level() >= Level8 && source.Properties.Access == AccessPrivate && !asksForACL {
		p.Access, p.AnyHost = AccessPrivate, false
	}
	return p
}

// Replacing returns the properties of an object that replaces a current version with the ACL `old`. It inherits a private
// ACL, because saving a changed file must not publish it. An import has the ACL of its source instead. From Level8 on,
// Apply calls it, and below that level the proposer.
func (p ObjectProperties) Replacing(old ObjectAccess, isImport bool) ObjectProperties {
	choosesACL := p.Access != AccessAsBucket || isImport
	if old == AccessPrivate && !choosesACL {
		p.Access = AccessPrivate
	}
	return p
}

// ProtectUpload gives an unfinished upload the protections of an object, before a part is copied from that object. It
// never removes a protection. Applying it returns nothing.
type ProtectUpload struct {
	Upload string `cbor:"1,keyasint"`
	// Private has no effect if the upload began with an ACL.
	Private bool `cbor:"2,keyasint,omitempty"`
	// Encryption has no effect if the upload is encrypted. All parts have the same encryption, so the command is refused
	// with [errcode.EncryptionRequired] if the upload has had an unencrypted one.
	Encryption Encryption `cbor:"3,keyasint,omitzero"`
}

func (t *tx) protectUpload(h Header, c ProtectUpload) none {
	u, b := t.requireUnfinishedUpload(h, c.Upload, access.PutObject)

	if !c.Encryption.IsZero() && u.Encryption.IsZero() {
		refuseIf(u.Revision != 0, storage.KindConflict, errcode.EncryptionRequired)
		t.checkEncryption(b, c.Encryption)
		u.Encryption = c.Encryption
	}
	if c.Private && u.Properties.Access == AccessAsBucket {
		u.Properties.Access = AccessPrivate
	}
	t.putUpload(u)
	return none{}
}
