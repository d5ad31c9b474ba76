package meta

import (
	"ringbin/storage"
	"ringbin/storage/table"
)

// A request needs the permission for each of its effects, whatever the operation is called. An upload can publish or
// lock an object, and in a bucket with suspended versioning it can erase an old version. Apply checks these effects
// from Level4 on. The service makes the same checks, so that they also hold during a rolling upgrade.

// CheckProperties returns KindForbidden (access_denied) if p publishes or locks an object in a bucket, and the rights
// do not allow that. Both need ActionManage. A key that is restricted to a prefix cannot publish the bucket, so it
// may publish only objects that it can read.
func (r ObjectRights) CheckProperties(bucket string, p ObjectProperties) error {
	public := p.Access == AccessPublic
	var text string
	switch {
	case public && !r.Allow(ActionManage):
		text = "Making an object public requires a key with the scope write"
	case public && !r.Allow(ActionGet) && !r.Reach(bucket, ""):
		text = "A key that is restricted to a prefix requires the scopes read and write to make an object public"
	case p.Lock != (ObjectLock{}) && !r.Allow(ActionManage):
		text = "Setting a retention period or a legal hold requires a key with the scope write"
	default:
		return nil
	}
	return setRefusalOp(opCheckProperties, &storage.Error{Kind: storage.KindForbidden, Code: codeDenied, Text: text})
}

// RequestedProperties returns the lock and ACL that the command asks for, for [ObjectRights.CheckProperties]. Removing
// an object's own ACL counts as publishing it, because the bucket can be public.
func (c UpdateObject) RequestedProperties() (p ObjectProperties) {
	if c.Retention != nil {
		p.Lock.Mode, p.Lock.Until = c.Retention.Mode, c.Retention.Until
	}
	p.Lock.Hold = c.Hold != nil && *c.Hold
	if c.Access != nil && *c.Access != AccessPrivate {
		p.Access = AccessPublic
	}
	return p
}

// checkProperties refuses a command whose key may not give an object the lock or ACL in p.
func (t *tx) checkProperties(h Header, b Bucket, p ObjectProperties) {
	if t.level() >= Level4 {
		table.AbortOnError(t.objectRights(h).CheckProperties(b.Name, p))
	}
}

// NewVersion describes a client's write of an object or a delete marker.
type NewVersion struct {
	Actor  Actor
	Rights ObjectRights
	Key    string
	Marker bool
}

// check refuses the write if it hides an object or erases an old version without the permission to delete.
// Replacing the current version is checked separately, because it needs only ActionReplace.
func (v NewVersion) check(r table.Reader, b Bucket) {
	deletes := v.Rights.mayChange(ActionDelete, v.Key)
	refuseIf(v.Marker && b.Versioning != VersionsNever && !deletes, storage.KindForbidden, codeAppendOnly)
	if b.Versioning != VersionsSuspended || deletes && (v.Actor == Actor{} || b.Allows(v.Actor.Account, ActionDeleteVersions, v.Key)) {
		return
	}
	current := currentVersion(r, b, v.Key)
	if null := nullVersion(r, b, v.Key, current); null != nil && null != current && !null.Marker {
		table.AbortOnError(&storage.Error{
			Kind: storage.KindForbidden, Code: codeDenied,
			Text: "Versioning is suspended, so this write would erase the old version null. Enable versioning, or use a key that can delete versions",
		})
	}
}

// checkMayOverwrite refuses a command that writes an object or a delete marker if [NewVersion.check] does.
func (t *tx) checkMayOverwrite(h Header, b Bucket, name string, marker bool) {
	if t.level() >= Level4 && b.Versioning != VersionsNever {
		NewVersion{Actor: h.Actor, Rights: t.objectRights(h), Key: name, Marker: marker}.check(t, b)
	}
}

// CheckMayOverwrite returns KindForbidden if the write would hide an object or erase an old version, and its client
// may not delete. It returns nil if there is no such bucket.
func (f *FSM) CheckMayOverwrite(bucket string, v NewVersion) error {
	return f.viewSnapshot("CheckMayOverwrite", func(r table.Reader) {
		if b, ok := buckets.Get(r, bucket); ok {
			v.check(r, b)
		}
	})
}
