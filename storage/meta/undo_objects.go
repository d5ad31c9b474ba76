package meta

import (
	"cmp"
	"maps"
	"slices"

	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// displacedObject is an object that has ceased to be current.
type displacedObject struct {
	// Was is the object. If IsVersion, it has only the fields that identify the version.
	Was Object `cbor:"1,keyasint"`
	// IsVersion is set if the bucket kept the object as an old version. It is then restored from that version or not at
	// all, so that deleting the version is final.
	IsVersion bool `cbor:"2,keyasint,omitempty"`

	// NextETag and NextModified describe the object that overwrote it. Other content under the name is newer work.
	NextETag     string `cbor:"3,keyasint,omitempty"`
	NextModified int64  `cbor:"4,keyasint,omitempty"`

	Audience audience `cbor:"5,keyasint,omitempty"` // just before it was displaced; from Level8 on
}

// remembersChangesIn reports whether the objects that the current command displaces in a bucket are kept.
func (t *tx) remembersChangesIn(b *Bucket) bool { return t.cache.settings.Undo && !b.Undo.Off }

// copiesHistory reports whether a write replays the versions of another server. Undoing that would bring back what was
// overwritten or deleted there long ago.
func (b *Bucket) copiesHistory(isImport bool) bool { return isImport && b.Versioning != VersionsNever }

// rememberOverwritten keeps `old`, which may be nil. `replaced` is the version that the write discards. What the
// operator removes stays gone, here and in all other places.
func (t *tx) rememberOverwritten(b *Bucket, old, replaced *Object, next Object) {
	if old == nil || t.actor.Account == "" || b.copiesHistory(next.Origin.ID != "") {
		return
	}
	if t.level() >= Level8 && next.repeats(*old) { // its record would hide the change before it
		return
	}
	d := displacedObject{Was: *old, IsVersion: old != replaced, NextETag: next.ETag, NextModified: next.Modified}
	t.rememberObject(b, wasOverwritten, d)
}

// rememberDeleted keeps the current version `old`, which may be nil, before it is deleted or hidden behind a marker. The
// caller must store b.
func (t *tx) rememberDeleted(b *Bucket, old *Object) {
	if old == nil {
		return
	}
	stays := b.Versioning == VersionsEnabled || b.Versioning == VersionsSuspended && !old.isNullVersion()
	t.rememberObject(b, wasDeleted, displacedObject{Was: *old, IsVersion: stays})
}

// rememberDeletion keeps the version o that a client deletes. o may be nil. The caller must store b.
func (t *tx) rememberDeletion(b *Bucket, d ObjectDeletion, o *Object) {
	switch {
	case o == nil || o.Marker || t.actor.Account == "" || b.copiesHistory(d.Import != nil):
	case d.Version == "" || b.Versioning == VersionsNever:
		t.rememberDeleted(b, o)
	default:
		t.rememberObject(b, wasErased, displacedObject{Was: *o})
	}
}

func (t *tx) rememberObject(b *Bucket, what displacement, d displacedObject) {
	if !t.remembersChangesIn(b) || d.Was.TakenDown {
		return
	}

	c := change{owner: b.Account, place: b.undoPlace(), name: d.Was.Key, what: what}
	if what == wasErased {
		c.rank = rankOrdinary - 1 - uint64(d.Was.Sequence)
	}
	if what != wasOverwritten {
		b.Undo.Emptying.extend(t.now.Date)
	}
	if t.level() >= Level8 {
		d.Audience = b.audienceOf(d.Was.Key, d.Was.Properties)
	}
	if d.IsVersion {
		d.Was = Object{ETag: d.Was.ETag, Modified: d.Was.Modified, Sequence: d.Was.Sequence, File: d.Was.File}
	}
	t.remember(c, displaced{Object: &d})
}

// version returns the version of which the record is a pointer, or nil if that was deleted.
func (d displacedObject) version(r table.Reader, b Bucket, name string) *Object {
	o, found := table.Get[Object](r, versionRowKey(r, b.Number, name, d.Was.Sequence))
	if !found || o.Marker || o.ETag != d.Was.ETag || o.Modified != d.Was.Modified {
		return nil
	}
	o.Key = name
	return &o
}

// wasCurrentAt reports whether a version that was deleted by its id had been current at an earlier time, as far as the
// remaining versions show.
func (d displacedObject) wasCurrentAt(r table.Reader, b Bucket, name string, at int64) bool {
	if d.Was.Modified >= at {
		return false
	}
	if o := currentVersion(r, b, name); o != nil && o.Sequence > d.Was.Sequence && o.Modified < at {
		return false
	}

	isSuperseded := false
	table.ScanRange(r, noncurrentVersionsPrefix(b.Number).str(name), versionKey(b.Number, name, d.Was.Sequence), func(k, v []byte) bool {
		isSuperseded = decodeNoncurrentVersion(k, v).Modified < at
		return !isSuperseded
	})
	return !isSuperseded
}

// wrote reports whether o has the content that overwrote the record. Its date says nothing, because an unchanged upload
// leaves no record.
func (d displacedObject) wrote(o Object) bool { return d.NextETag == o.ETag }

// restoredProperties returns the tags and the ACL of an object that is restored. Access does not return with the data,
// so a public ACL is dropped. The lock belonged to the old version.
func (o Object) restoredProperties(staysPrivate bool) ObjectProperties {
	p := ObjectProperties{Tags: o.Properties.Tags}
	if o.Properties.Access == AccessPrivate || staysPrivate {
		p.Access = AccessPrivate
	}
	return p
}

// isRestorationOf reports whether restoring `old` in place of o would change nothing.
func (o Object) isRestorationOf(old Object) bool {
	sameBytes := o.ETag == old.ETag && o.Size == old.Size && o.CID == old.CID && o.Encryption.Equal(old.Encryption)
	return sameBytes && o.hasPropertiesOf(old)
}

// repeats reports whether o is an unchanged upload of `old`. An upload has its own parts and its own ciphertext, so only
// the digests can show that for those. With a client's key, there are none.
func (o Object) repeats(old Object) bool {
	sameDigests := o.ETag == old.ETag && o.Size == old.Size && o.Encryption.Mode == old.Encryption.Mode
	hasOwnCID := o.Encryption.Mode == WithClusterKey
	sameBytes := sameDigests && o.Encryption.Mode != WithClientKey && (hasOwnCID || o.CID == old.CID)
	return sameBytes && o.hasPropertiesOf(old)
}

// hasPropertiesOf reports whether o has everything but the content that would return with `old`.
func (o Object) hasPropertiesOf(old Object) bool {
	sameTags := slices.Equal(o.Properties.Tags, old.Properties.Tags)
	lostPrivacy := old.Properties.Access == AccessPrivate && o.Properties.Access != AccessPrivate
	return sameTags && !lostPrivacy && o.Header.equal(old.Header)
}

func (h ObjectHeader) equal(o ObjectHeader) bool {
	fields := func(h ObjectHeader) [6]string {
		return [...]string{h.ContentType, h.CacheControl, h.ContentDisposition, h.ContentEncoding, h.ContentLanguage, h.Expires}
	}
	return fields(h) == fields(o) && maps.Equal(h.Meta, o.Meta)
}

// RecordID names a displaced record in a command.
type RecordID struct {
	Owner string `cbor:"1,keyasint"`
	Row   []byte `cbor:"2,keyasint"` // the rest of its key
}

func recordIDOf(owner string, k []byte) RecordID {
	return RecordID{Owner: owner, Row: slices.Clone(k[len(displacedPrefix(owner)):])}
}

// Item returns the kind and the name of the item, for logs. They are zero if the id is malformed.
func (id RecordID) Item() (kind PlaceKind, name string) {
	_ = table.Try(func() {
		row := splitDisplacedKey(displacedPrefix(id.Owner).raw(id.Row))
		kind, name = row.group.place.kind, row.name
	})
	return kind, name
}

// storedRecord is a displaced record with its row.
type storedRecord struct {
	displaced

	id  displacedID
	row displacedRow
}

func findRecord(r table.Reader, id RecordID) (s storedRecord, found bool) {
	s.row.key = displacedPrefix(id.Owner).raw(id.Row)
	s.row.value, found = table.Value(r, s.row.key)
	if !found {
		return storedRecord{}, false
	}
	s.id, s.displaced = splitDisplacedKey(s.row.key), s.row.decode()
	return s, true
}

// requireRecord returns a displaced record that a client wants to restore, and marks the command as a restoration.
func (t *tx) requireRecord(h Header, id RecordID) storedRecord {
	s, found := findRecord(t, id)
	refuseIf(!found || !t.cache.settings.Undo || !s.id.group.isShownTo(h.Actor.Account), storage.KindNotFound, errcode.NotRestorable)
	refuseIf(!t.client(h).InPerson, storage.KindForbidden, errcode.AccessDenied)
	t.restoring = true
	return s
}

// isShownTo reports whether an account may learn of a group's changes. A member does not see what others have deleted,
// because that may have happened before it joined.
func (g changeGroup) isShownTo(account string) bool {
	return account != "" && (account == g.owner || account == g.author.Account)
}

// requireObjectRecord is like [tx.requireRecord] for an object. The write itself checks the right to write.
func (t *tx) requireObjectRecord(h Header, id RecordID, bucket string) (storedRecord, Bucket) {
	s := t.requireRecord(h, id)
	b := t.requireBucketFor(h, bucket)
	belongs := s.id.group.owner == b.Account && s.id.group.place == b.undoPlace()
	refuseIf(!belongs || !b.Undo.offers(s.id.rowOrder), storage.KindNotFound, errcode.NotRestorable)
	t.sender.refills = t.sender.isRefilling(&b, s.id.rowOrder) // requireRecord has read the sender
	t.require(t.client(h).Decide(&b, access.To(access.GetObject, b.Name, s.id.name)), errcode.AccessDenied)
	return s, b
}

// RestoreObject writes a displaced object again, as [PutObject], [CopyObject] or [CompleteUpload] would. It keeps the
// object's encryption, whatever the bucket asks of new objects. Applying it returns an [ObjectWritten].
type RestoreObject struct {
	Record   RecordID          `cbor:"1,keyasint"`
	Bucket   string            `cbor:"2,keyasint"`
	Match    ObjectMatch       `cbor:"3,keyasint,omitzero"`
	Receipts []storage.Receipt `cbor:"4,keyasint,omitempty"` // for an object in one piece that is not an old version

	// Upload has the parts of a multipart object, from [RestorePart]. The proposer has compared them at this Revision.
	Upload   string `cbor:"5,keyasint,omitempty"`
	Revision uint64 `cbor:"6,keyasint,omitempty"`
	Overhead int64  `cbor:"7,keyasint,omitempty"` // as in [CompleteUpload]

	Private bool `cbor:"8,keyasint,omitempty"` // see [Restoration].StaysPrivate; from Level8 on
}

func (t *tx) restoreObject(h Header, c RestoreObject) ObjectWritten {
	s, b := t.requireObjectRecord(h, c.Record, c.Bucket)
	t.reopenObjectReports(b, s)

	if s.Object.IsVersion {
		version := s.Object.version(t, b, s.id.name)
		refuseIf(version == nil, storage.KindNotFound, errcode.NotRestorable)
		return t.restoreVersion(h, b, *version, c)
	}

	o := s.Object.Was
	t.resumed = &o
	if o.Upload != "" {
		t.requireUploadFor(h, c.Upload, b, s.id.name)
		return t.completeUpload(h, CompleteUpload{
			Upload: c.Upload, Revision: c.Revision, Parts: o.Parts, Size: o.Size, ETag: o.ETag, Checksum: o.Checksum, Match: c.Match, Overhead: c.Overhead,
		})
	}
	return t.putObject(h, PutObject{
		Bucket: b.Name, Key: s.id.name, CID: o.CID, ETag: o.ETag, Header: o.Header, Checksum: o.Checksum, Match: c.Match, Receipts: c.Receipts,
		Properties: o.restoredProperties(c.Private), Encryption: o.Encryption,
	})
}

// restoreVersion makes an old version current. It prefers to remove delete markers, because a copy needs quota.
func (t *tx) restoreVersion(h Header, b Bucket, o Object, c RestoreObject) ObjectWritten {
	markers := b.markersAbove(t, o)
	if len(markers) == 0 || c.Private || !t.mayUncover(h, b, o) {
		return t.copyObject(h, CopyObject{
			FromBucket: b.Name, FromKey: o.Key, FromVersion: b.VersionID(o), FromETag: o.ETag, FromModified: o.Modified, FromEncryption: o.Encryption,
			Bucket: b.Name, Key: o.Key, Match: c.Match, Properties: o.restoredProperties(c.Private), AsStored: true,
		})
	}

	t.requireBucketAccess(h, access.To(access.PutObject, b.Name, o.Key).With(o.Encryption.Mode.ForPolicies()))
	for _, marker := range markers {
		t.eraseVersion(&b, marker)
	}
	t.putBucket(b)
	return b.objectWrittenResult(o)
}

// mayUncover reports whether a client may restore a version by removing the markers above it. That keeps the version's
// date and ACL, so it would not last if a lifecycle rule has expired it, and would publish it again if it was public.
func (t *tx) mayUncover(h Header, b Bucket, o Object) bool {
	if b.isObjectExpired(o, t.now.Date) || o.Properties.Access == AccessPublic {
		return false
	}
	return t.client(h).mayEraseVersions(&b, o.Key)
}

func (c Client) mayEraseVersions(b *Bucket, name string) bool {
	q := access.Request{Actions: access.DeleteObject, Bucket: b.Name, Name: name, Version: true}
	return c.Decide(b, q).Allowed
}

// uncoveredMax is the most delete markers that one restoration removes.
const uncoveredMax = 100

// markersAbove returns the delete markers that hide a version, or nil if any newer version is not a marker.
func (b Bucket) markersAbove(r table.Reader, o Object) (markers []Object) {
	if currentVersion(r, b, o.Key) != nil {
		return nil
	}
	onlyMarkers := true
	table.ScanRange(r, noncurrentVersionsPrefix(b.Number).str(o.Key), versionKey(b.Number, o.Key, o.Sequence), func(k, v []byte) bool {
		newer := decodeNoncurrentVersion(k, v)
		markers = append(markers, *newer)
		onlyMarkers = newer.Marker && len(markers) <= uncoveredMax
		return onlyMarkers
	})
	if !onlyMarkers {
		return nil
	}
	return markers
}

// RestorePart adds a part of a displaced object to a multipart upload, which it begins if necessary. Applying it
// returns nothing.
type RestorePart struct {
	Record   RecordID          `cbor:"1,keyasint"`
	Bucket   string            `cbor:"2,keyasint"`
	Upload   string            `cbor:"3,keyasint"`
	Number   int64             `cbor:"4,keyasint"`
	Receipts []storage.Receipt `cbor:"5,keyasint,omitempty"`
	Private  bool              `cbor:"6,keyasint,omitempty"` // as in [RestoreObject]
}

func (t *tx) restorePart(h Header, c RestorePart) none {
	s, b := t.requireObjectRecord(h, c.Record, c.Bucket)
	o := s.Object.Was
	p, found := s.part(t, c.Number)
	refuseIf(o.Upload == "" || !found, storage.KindNotFound, errcode.NotRestorable)
	refuseIf(p.TakenDown, storage.KindForbidden, errcode.ContentBlocked)

	if !table.Has(t, uploadKey(c.Upload)) {
		t.beginUpload(h, BeginUpload{
			ID: c.Upload, Bucket: b.Name, Key: s.id.name, Header: o.Header, Properties: o.restoredProperties(c.Private), Encryption: o.Encryption,
			Sums: UploadSums{Algorithm: cmp.Or(o.Checksum.Algorithm, p.Checksum.Algorithm)},
		})
	}
	t.requireUploadFor(h, c.Upload, b, s.id.name)
	t.putPart(h, PutPart{Upload: c.Upload, Number: p.Number, CID: p.CID, ETag: p.ETag, Checksum: p.Checksum, Receipts: c.Receipts, Mode: p.Mode})
	return none{}
}

// requireUploadFor refuses an upload to another name than that of the displaced record.
func (t *tx) requireUploadFor(h Header, id string, b Bucket, name string) {
	u, _ := t.requireUpload(h, id, access.PutObject)
	refuseIf(u.Number != b.Number || u.Key != name, storage.KindNotFound, errcode.NoSuchUpload)
}
