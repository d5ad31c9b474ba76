package meta

import (
	"strings"

	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// An import copies versions from another S3 server, and can be repeated. Each version that it writes records its
// [ObjectOrigin] in the same command, so the bucket itself says how far the import has come, whenever it was killed.
//
// Apply checks the origins again before an import replaces, hides or erases anything. So an import never touches what a
// client has written directly, and never writes a version twice or out of order, even if two imports run concurrently.

// ObjectOrigin says that an import has written a version. The zero value means that a client wrote it directly.
type ObjectOrigin struct {
	ID     string `cbor:"1,keyasint,omitempty"` // identifies the version at the source; only the importer interprets it
	Edited bool   `cbor:"2,keyasint,omitempty"` // a client has changed the version's tags, lock or ACL since then
}

// OriginExpiry is the [ObjectOrigin].ID of a delete marker with which a lifecycle rule has hidden an imported version.
const OriginExpiry = "(expiry)"

// originMax is the length of the longest [ObjectOrigin].ID. Amazon's version ids have up to 1024 bytes.
const originMax = 2048

// Import makes a command a part of an import. It needs Level5.
type Import struct {
	// Origin is the [ObjectOrigin].ID of the version that the command creates. It is empty if the command changes or erases one.
	Origin string `cbor:"1,keyasint,omitempty"`
	// IfOrigin is the precondition. For a new version it is the origin of the name's newest version, or empty if the name
	// must have none. Otherwise it is the origin of the version that the command changes or erases.
	IfOrigin string `cbor:"2,keyasint,omitempty"`
	// Null gives the new version the id "null". The bucket's versioning state does not decide that, because a history can
	// span several states.
	Null bool `cbor:"3,keyasint,omitempty"`

	// The fields below need ActionBackdate.

	Modified int64  `cbor:"4,keyasint,omitempty"` // 0: now
	ETag     string `cbor:"5,keyasint,omitempty"` // replaces the ETag of a multipart upload
}

func (in *Import) requiredLevel() Level {
	if in != nil {
		return Level5
	}
	return LevelReleased
}

// Check returns an error unless a client with these rights may send the import's fields at the date `now`. An import
// needs the right to manage the whole bucket, because its versions do not get the bucket's default retention.
func (in *Import) Check(r ObjectRights, bucket string, now int64) error {
	return table.Try(func() {
		deny := func(refused bool, text string) {
			if refused {
				table.AbortOnError(setRefusalOp(opCheckProperties, &storage.Error{Kind: storage.KindForbidden, Code: errcode.AccessDenied, Text: text}))
			}
		}
		deny(!r.may(access.PutExtension, bucket, ""), "An import requires a key with the scope write for the whole bucket")
		deny((in.Modified != 0 || in.ETag != "") && !r.may(access.Backdate, bucket, ""),
			"Setting Last-Modified or the ETag requires a key with the scope backdate, which only the operator can create")
		refuseInvalidIf(!isOriginID(in.Origin) || !isOriginID(in.IfOrigin), "origin", "at most 2048 printable ASCII characters")
		refuseInvalidIf(in.Modified < 0 || in.Modified > now+dayMillis, "modified", "a time from 1970 until tomorrow")
		// Clients take an ETag without a hyphen for the MD5 of the content.
		refuseInvalidIf(in.ETag != "" && (!strings.Contains(in.ETag, "-") || strings.Trim(in.ETag, "0123456789abcdef-") != "" || len(in.ETag) > objectFieldMax),
			"etag", "hexadecimal digits, a hyphen and the number of parts")
	})
}

// CheckImportedLock returns an error if an imported version with this lock would escape the bucket's default retention
// without ActionBackdate. Applying the default instead would irreversibly lock what is not locked at the source.
func (b Bucket) CheckImportedLock(r ObjectRights, lock ObjectLock, now int64) error {
	needsRetention := b.Lock.Mode != LockNone
	hasRetention := lock.Mode != LockNone && lock.Until > now
	if !needsRetention || hasRetention || r.may(access.Backdate, b.Name, "") {
		return nil
	}
	return setRefusalOp(opCheckProperties, &storage.Error{
		Kind: storage.KindForbidden, Code: errcode.AccessDenied,
		Text: "Importing a version without the bucket's default retention requires a key with the scope backdate: run the import with the admin token",
	})
}

func (t *tx) requireImportedLock(h Header, b Bucket, lock ObjectLock) {
	if b.isExemptAt(t.level()) {
		return
	}
	table.AbortOnError(b.CheckImportedLock(t.client(h).Rights, lock, t.now.Date))
}

func isOriginID(id string) bool {
	return len(id) <= originMax && !strings.ContainsFunc(id, func(r rune) bool { return r < ' ' || r > '~' })
}

// hasOrigin reports whether o is an imported version with this origin that no client has changed. o may be nil.
func hasOrigin(o *Object, id string) bool {
	return o != nil && id != "" && o.Origin == ObjectOrigin{ID: id}
}

func (t *tx) requireMayImport(h Header, b Bucket, in *Import) {
	t.require(clientOfActor(h.Actor).Decide(&b, access.To(access.Own, b.Name, "")), errcode.AccessDenied)
	requireByPolicies(t.client(h).Decide(&b, access.To(access.PutExtension, b.Name, "")))
	table.AbortOnError(in.Check(t.client(h).Rights, b.Name, t.now.Date))
}

// checkImportedChange refuses an import's change or erasure of the version o, unless it is the import's own.
func (t *tx) checkImportedChange(h Header, b Bucket, o *Object, in *Import) {
	t.requireMayImport(h, b, in)
	requirePrecondition(hasOrigin(o, in.IfOrigin))
}

// checkImportedVersion refuses an import's new version of a name, unless it follows the expected version, and would
// replace only an unlocked version of the import. `current` is the name's current version, or nil.
func (t *tx) checkImportedVersion(h Header, b Bucket, name string, current *Object, in *Import) {
	t.requireMayImport(h, b, in)
	refuseInvalidIf(in.Origin == "", "origin", "required for a new version")
	newest := current
	if b.Versioning == VersionsNever {
		newest = t.objectUnlessExpired(b, current) // listings omit an expired object
	} else if current == nil {
		newest = newestNoncurrent(t, b, name)
	}
	requirePrecondition(newest == nil && in.IfOrigin == "" || hasOrigin(newest, in.IfOrigin))
	if b.Versioning == VersionsNever || !in.Null {
		return
	}
	if null := nullVersion(t, b, name, current); null != nil {
		requirePrecondition(hasOrigin(null, null.Origin.ID))
		requireNotDenied(t.client(h).Decide(&b, access.To(access.DeleteObject, b.Name, name).OfVersion(VersionNull)))
		t.requireNotLocked(h, b, *null, false)
	}
}

// checkImportedDeletion checks an import's deletion, which either copies a delete marker or erases o.
func (t *tx) checkImportedDeletion(h Header, b Bucket, d ObjectDeletion, o *Object) {
	addsMarker := d.Version == "" && b.Versioning != VersionsNever
	requirePrecondition(addsMarker == (d.Import.Origin != ""))
	if addsMarker {
		t.checkImportedVersion(h, b, d.Key, o, d.Import)
	} else {
		t.checkImportedChange(h, b, o, d.Import)
	}
}

// stamp gives a new version the origin and the time of an import. `in` may be nil.
func (in *Import) stamp(o *Object) {
	if in == nil {
		return
	}
	o.Origin = ObjectOrigin{ID: in.Origin}
	if in.Modified != 0 {
		o.Modified = in.Modified
	}
}

// expiryImport returns the fields of the delete marker with which a lifecycle rule hides o, or nil if o is not an
// import's. Without an origin, the next import would take the marker for a client's deletion.
func (b Bucket) expiryImport(o *Object) *Import {
	if !hasOrigin(o, o.Origin.ID) {
		return nil
	}
	return &Import{Origin: OriginExpiry, Null: b.Versioning == VersionsSuspended}
}

// putImportRecord stores the record that an import has sent with a setting, if there is one. Because both change in one
// command, a setting that differs from the record is always a client's. The caller must store b.
func (t *tx) putImportRecord(b *Bucket, text []byte) {
	if len(text) == 0 {
		return
	}
	growth := len(text) - t.bucketTextSize(*b, TextImport)
	t.putBucketText(BucketText{Number: b.Number, Kind: TextImport, Text: text})
	t.chargeBucketConfigQuota(b, growth)
}
