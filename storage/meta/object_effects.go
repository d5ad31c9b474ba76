package meta

import (
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// A request needs the permission for each of its effects, whatever the operation is called. An upload can publish or
// lock an object, and in a bucket with suspended versioning it can erase an old version. Apply checks these effects
// from Level4 on. Logs below that level contain commands that lack those permissions, and must still replay.

// MissingScopes returns the scopes that the rights lack to give an object in a bucket the ACL and lock in p. `existing`
// is true if the request does not write the object's content.
func (r ObjectRights) MissingScopes(bucket string, p ObjectProperties, existing bool) (missing []string) {
	publish := access.PublishNew
	if existing {
		publish = access.PublishExisting
	}
	if p.Access == AccessPublic && !r.may(publish, bucket, "") {
		if !existing || !r.Allow(ActionPublish|ActionManage) {
			missing = append(missing, S3Publish)
		}
		if existing && !r.Allow(ActionGet) {
			missing = append(missing, S3Get)
		}
	}
	if p.Lock != (ObjectLock{}) && !r.may(access.Lock, bucket, "") {
		missing = append(missing, S3Lock)
	}
	return missing
}

// RequestedProperties returns the lock and ACL that the command asks for, for [ObjectRights.MissingScopes]. Removing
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

// checkProperties refuses a command whose key may not give an object the lock or ACL in p. The texts are stored, and so
// remain those of Level4. Clients get the service's, which checks first.
func (t *tx) checkProperties(h Header, b Bucket, p ObjectProperties, existing bool) {
	if t.level() < Level4 {
		return
	}
	table.AbortOnError(t.client(h).Rights.checkScopes(b.Name, p, existing))
}

func (r ObjectRights) checkScopes(bucket string, p ObjectProperties, existing bool) error {
	var text string
	switch missing := r.MissingScopes(bucket, p, existing); {
	case len(missing) == 0:
		return nil
	case missing[0] == S3Lock:
		text = "Setting a retention period or a legal hold requires a key with the scope write"
	case r.Allow(ActionManage):
		text = "A key that is restricted to a prefix requires the scopes read and write to make an object public"
	default:
		text = "Making an object public requires a key with the scope write"
	}
	return setRefusalOp(opCheckProperties, &storage.Error{Kind: storage.KindForbidden, Code: errcode.AccessDenied, Text: text})
}

// NewVersion describes a client's write of an object or a delete marker.
type NewVersion struct {
	Client Client
	Key    string
	Marker bool
}

// check refuses the write if it hides an object or erases an old version without the permission to delete.
// Replacing the current version is checked separately. Except at Level4, a client that may overwrite an object may
// also overwrite its version null when that is not the current one.
func (v NewVersion) check(r table.Reader, b Bucket, level Level) {
	q := access.To(access.Remove, b.Name, v.Key)
	deletes := v.Client.Decide(nil, q).Allowed
	refuseIf(v.Marker && b.Versioning != VersionsNever && !deletes, storage.KindForbidden, errcode.AppendOnly)
	if b.Versioning != VersionsSuspended {
		return
	}
	erases := v.Client.Decide(&b, q.For(access.DeleteObject).OfVersion(VersionNull))
	overwrites := level != Level4 && !v.Marker && !erases.Denied && v.Client.Decide(&b, q.For(access.OverwriteNull)).Allowed
	if deletes && erases.Allowed || overwrites {
		return
	}
	current := currentVersion(r, b, v.Key)
	null := nullVersion(r, b, v.Key, current)
	if null == nil || null.Marker {
		return
	}
	requireNotDenied(erases)
	if null != current {
		table.AbortOnError(&storage.Error{
			Kind: storage.KindForbidden, Code: errcode.AccessDenied,
			Text: "Versioning is suspended, so this write would erase the old version null. Enable versioning, or use a key that can delete versions",
		})
	}
}

// checkMayOverwrite refuses a command that writes an object or a delete marker if [NewVersion.check] does.
func (t *tx) checkMayOverwrite(h Header, b Bucket, name string, marker bool) {
	if t.level() >= Level4 && b.Versioning != VersionsNever {
		NewVersion{Client: t.client(h), Key: name, Marker: marker}.check(t, b, t.level())
	}
}
