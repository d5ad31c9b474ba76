package meta

import (
	"cmp"

	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// Object locks expire by the cluster's settled date: a wall-clock time that follows a clock jump only after the jump
// has lasted for days. So a wrong clock may make a lock end late, but never early.

// BucketLock says how the versions of a bucket are locked. The zero value is a bucket without locks.
type BucketLock struct {
	On   bool     `cbor:"1,keyasint,omitempty"` // versions can be locked; it cannot be switched off again
	Mode LockMode `cbor:"2,keyasint,omitempty"` // default mode for new versions whose client sets none
	Days int64    `cbor:"3,keyasint,omitempty"` // default retention period, used with Mode
	// InDays is true if the owner gave a whole number of years in days, so that it is reported in days. From Level4 on.
	InDays bool `cbor:"4,keyasint,omitempty"`
}

const lockDaysDefault = 3650

// LockDays returns the longest time, in days, for which an object version can be locked.
func (s Settings) LockDays() int64 { return cmp.Or(s.S3.LockDays, lockDaysDefault) }

// isInForce reports whether the lock is in force. `settled` is the cluster's settled date, which ignores brief clock
// jumps.
func (l ObjectLock) isInForce(settled int64) bool {
	return l.Hold || l.Mode != LockNone && l.Until > settled
}

// checkRetention refuses a lock that has only one of mode and retention date. It also refuses a date
// more than LockDays days ahead, or in the past unless the lock is imported.
func (t *tx) checkRetention(l ObjectLock, imported bool) {
	refuseInvalidIf(l.Mode > LockCompliance || (l.Mode == LockNone) != (l.Until == 0), "lock", "a mode with a date")
	if l.Until == 0 {
		return
	}
	days := t.cache.settings.LockDays()
	if l.Until <= t.now.Date && !imported || l.Until > t.now.Date+days*dayMillis {
		refuse(storage.KindInvalid, errcode.RetainUntil, map[string]any{"days": days})
	}
}

// requireObjectLock refuses the command unless object locks are enabled in the bucket.
func (b Bucket) requireObjectLock() { refuseIf(!b.Lock.On, storage.KindInvalid, errcode.NoObjectLock) }

// checkLock refuses the command if it locks a new object version in a bucket without object locks, or with an
// invalid mode or retention date.
func (t *tx) checkLock(b Bucket, l ObjectLock, imported bool) {
	if l != (ObjectLock{}) {
		b.requireObjectLock()
		t.checkRetention(l, imported)
	}
}

// checkNewVersionLock checks the tags and lock of a new version. If the client set no lock mode, it applies the
// bucket's default.
func (t *tx) checkNewVersionLock(b Bucket, o *Object) {
	o.Properties.checkTags()
	t.checkLock(b, o.Properties.Lock, o.Origin.ID != "")
	t.applyDefaultLock(b, o)
}

// applyDefaultLock skips imported versions, which keep exactly the lock that they had at their source.
func (t *tx) applyDefaultLock(b Bucket, o *Object) {
	if l := &o.Properties.Lock; l.Mode == LockNone && b.Lock.Mode != LockNone && o.Origin.ID == "" {
		l.Mode, l.Until = b.Lock.Mode, t.now.Date+b.Lock.Days*dayMillis
	}
	t.updateUploadLock(o.Upload, ObjectLock{}, o.Properties.Lock)
}

// updateUploadLock updates a multipart upload when the lock of a version that uses its parts changes from
// `was` to `now`. Parts can't be erased while any such version is locked.
func (t *tx) updateUploadLock(upload string, was, now ObjectLock) {
	if upload == "" || was == now {
		return
	}
	u, ok := table.Get[Upload](t, uploadKey(upload))
	abortDamagedIf(!ok, "version without its upload")
	u.LockedUntil = max(u.LockedUntil, now.Until)
	if now.Hold {
		u.Holds++
	}
	if was.Hold {
		u.Holds--
	}
	t.putUpload(u)
}

// isProtectedByLock reports whether an object lock forbids erasing the content of a reference.
func (t *tx) isProtectedByLock(id refID) bool {
	if id.kind != refObject {
		return false
	}
	row := rowKeyFromObjectHolder(t, id.holder)
	if id.holder[0] != holderPart {
		o, _ := table.Get[Object](t, row)
		return o.Properties.Lock.isInForce(t.now.Settled)
	}
	u, _ := table.Get[Upload](t, uploadKey(uploadIDFromPartKey(row)))
	return u.Holds > 0 || u.LockedUntil > t.now.Settled
}

// UpdateObject changes the lock, tags or ACL of a version; nil fields stay unchanged. Only the
// owner of the bucket may do so. Applying it returns an [ObjectWritten].
type UpdateObject struct {
	Bucket  string `cbor:"1,keyasint"`
	Key     string `cbor:"2,keyasint"`
	Version string `cbor:"3,keyasint,omitempty"` // empty: the current one

	Retention *ObjectLock   `cbor:"4,keyasint,omitempty"` // its mode and date
	Hold      *bool         `cbor:"5,keyasint,omitempty"`
	Tags      *[]Tag        `cbor:"6,keyasint,omitempty"`
	Access    *ObjectAccess `cbor:"7,keyasint,omitempty"`
	Bypass    bool          `cbor:"8,keyasint,omitempty"` // the client asks to shorten a lock in governance mode
	AnyHost   bool          `cbor:"9,keyasint,omitempty"` // stored with Access
	Import    *Import       `cbor:"10,keyasint,omitempty"`
	Match     ObjectMatch   `cbor:"11,keyasint,omitzero"`
}

func (t *tx) updateObject(h Header, c UpdateObject) ObjectWritten {
	var b Bucket
	for _, actions := range c.Needs() {
		b = t.requireBucketAccess(h, access.To(actions, c.Bucket, c.Key).OfVersion(c.Version))
	}
	o := readObjectVersion(t, b, c.Key, c.Version)
	if c.Version == "" {
		o = t.objectUnlessExpired(b, o)
	}
	refuseIf(o == nil && c.Version != "", storage.KindNotFound, errcode.NoSuchVersion)
	refuseIf(o == nil, storage.KindNotFound, errcode.NoSuchKey)
	refuseIf(o.Marker, storage.KindConflict, errcode.IsMarker)
	t.requireMayChange(h, b, o, access.Replace)
	c.Match.check(o)
	t.checkProperties(h, b, c.RequestedProperties(), true)
	if c.RequestedProperties().Access == AccessPublic { // publishing must not let a key read what it otherwise cannot
		requireByPolicies(t.client(h).Decide(&b, access.To(access.GetObject, b.Name, c.Key)))
	}
	if c.Import != nil {
		t.checkImportedChange(h, b, o, c.Import)
	} else if o.Origin.ID != "" {
		o.Origin.Edited = true
	}
	was := o.Properties.Lock
	if c.Retention != nil {
		b.requireObjectLock()
		t.checkRetention(*c.Retention, c.Import != nil)
		t.setRetention(h, b, o, *c.Retention, c.Bypass)
	}
	if c.Hold != nil {
		b.requireObjectLock()
		refuseIf(was.Hold && !*c.Hold && !t.mayBypassGovernance(h, b, o.Key), storage.KindForbidden, errcode.ObjectLocked)
		o.Properties.Lock.Hold = *c.Hold
	}
	if c.Tags != nil {
		o.Properties.Tags = *c.Tags
		o.Properties.checkTags()
	}
	if c.Access != nil {
		table.AbortOnError(b.CheckProperties(h.Actor, ObjectProperties{Access: *c.Access}))
		o.Properties.Access, o.Properties.AnyHost = *c.Access, c.AnyHost
	}
	t.updateUploadLock(o.Upload, was, o.Properties.Lock)
	more := t.metadataQuotaCost(*o) - o.References
	if more > 0 {
		t.requireWithinQuotas(t.mustGetOwner(b.Account), 0, more, true)
	}
	if more != 0 && t.level() >= Level6 {
		t.requireRoomForItems(b, more)
		t.countExtraItems(&b, more)
		t.putBucket(b)
	}
	t.chargeVersion(b, o, more)
	o.References += more
	table.Put(t, versionRowKey(t, b.Number, o.Key, o.Sequence), *o)
	return b.objectWrittenResult(*o)
}

// setRetention changes the mode and end date of an object version's lock. Any client that may lock can extend an active lock.
// Shortening it or changing its mode is allowed only in governance mode, and needs the right to bypass the lock.
func (t *tx) setRetention(h Header, b Bucket, o *Object, l ObjectLock, bypass bool) {
	if was := o.Properties.Lock; was.resistsChangeTo(l, t.now.Settled) {
		refuseIf(was.Mode == LockCompliance || !bypass || !t.mayBypassGovernance(h, b, o.Key), storage.KindForbidden, errcode.ObjectLocked)
	}
	o.Properties.Lock.Mode, o.Properties.Lock.Until = l.Mode, l.Until
}

// resistsChangeTo reports whether l has a retention period in force that `next` would shorten or give another mode.
func (l ObjectLock) resistsChangeTo(next ObjectLock, settled int64) bool {
	isRetained := l.Mode != LockNone && l.Until > settled
	return isRetained && (next.Mode != l.Mode || next.Until < l.Until)
}
