package meta

import (
	"errors"
	"strconv"
	"strings"

	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// Object is the record of an S3 object, or of one of its versions. Its bytes are either a single blob or the parts of a
// completed multipart [Upload].
type Object struct {
	Key      string         `cbor:"-"` // its name; part of the key of the stored record
	Size     int64          `cbor:"1,keyasint,omitempty"`
	ETag     string         `cbor:"2,keyasint"`
	Modified int64          `cbor:"3,keyasint"`
	CID      storage.CID    `cbor:"4,keyasint"`           // not used if Upload is set
	Upload   string         `cbor:"5,keyasint,omitempty"` // id of the upload that has its parts; empty: the object is one content
	Parts    int64          `cbor:"6,keyasint,omitempty"` // number of parts; 0: uploaded in one piece
	Header   ObjectHeader   `cbor:"7,keyasint,omitzero"`
	Checksum ObjectChecksum `cbor:"8,keyasint,omitzero"`
	// TakenDown is true if the operator took the content down and its bytes are erased. In a multipart object the flag is
	// set on the affected Part instead.
	TakenDown bool `cbor:"9,keyasint,omitempty"`
	// References is the extra amount that a long name and long headers add to the account's Usage.References, which
	// quotas limit. It is 0 for objects written before the cluster reached the feature level Level3.
	References int64 `cbor:"10,keyasint,omitempty"`

	Properties ObjectProperties `cbor:"11,keyasint,omitzero"`

	// Sequence is the position of this version among all writes to its bucket. It is 0 for objects written before
	// the bucket had versioning.
	Sequence int64 `cbor:"12,keyasint,omitempty"`
	Null     bool  `cbor:"13,keyasint,omitempty"` // written while versioning was suspended
	Marker   bool  `cbor:"14,keyasint,omitempty"` // a delete marker: the name was deleted; it has no content

	Origin ObjectOrigin `cbor:"15,keyasint,omitzero"`

	// Encryption makes the content a ciphertext, and Size that of its plaintext. WithClientKey, the value of Checksum is
	// sealed with the data key too.
	Encryption Encryption `cbor:"16,keyasint,omitzero"`

	// [MoveObjects] sets these. Later versions of the file inherit Earlier.
	Earlier   EarlierName `cbor:"17,keyasint,omitzero"`
	WasPublic PublicName  `cbor:"18,keyasint,omitzero"`
	MovedAway bool        `cbor:"19,keyasint,omitempty"` // a delete marker that stands for a move

	// File is the same in all versions of one file, under any name, and in the markers of its moves. It is taken from
	// [Bucket].Sequence, also without versioning. It can be 0 for a file that was begun below Level8.
	File int64 `cbor:"20,keyasint,omitempty"`
}

// ObjectHeader holds the HTTP headers and user metadata that a client stored with an object.
// The names in Meta are those of x-amz-meta-NAME without the prefix, in lower case.
type ObjectHeader struct {
	ContentType        string            `cbor:"1,keyasint,omitempty"`
	CacheControl       string            `cbor:"2,keyasint,omitempty"`
	ContentDisposition string            `cbor:"3,keyasint,omitempty"`
	ContentEncoding    string            `cbor:"4,keyasint,omitempty"`
	ContentLanguage    string            `cbor:"5,keyasint,omitempty"`
	Expires            string            `cbor:"6,keyasint,omitempty"`
	Meta               map[string]string `cbor:"7,keyasint,omitempty"`
}

// IsZero reports whether the header has no fields, for the CBOR option omitzero.
func (h ObjectHeader) IsZero() bool { return h.Bytes() == 0 }

// Bytes returns the length of all names and values in the header.
func (h ObjectHeader) Bytes() int {
	n := len(h.ContentType) + len(h.CacheControl) + len(h.ContentDisposition) + len(h.ContentEncoding) + len(h.ContentLanguage) + len(h.Expires)
	for name, value := range h.Meta {
		n += len(name) + len(value)
	}
	return n
}

// ObjectChecksum is a checksum that a client sent with an object or a part. Algorithm is crc32, crc32c,
// crc64nvme, sha1, sha256 or sha512, or "" for none. Value is in base64. A composite checksum (a checksum
// of the parts' checksums) ends with a hyphen and the number of parts.
type ObjectChecksum struct {
	Algorithm string `cbor:"1,keyasint,omitempty"`
	Value     string `cbor:"2,keyasint,omitempty"`
}

// Limits of names and headers of objects.
const (
	ObjectKeyMax    = 1024        // bytes
	ObjectHeaderMax = 8 << 10     // bytes of all fields of an [ObjectHeader]
	objectFieldMax  = 100         // bytes of an ETag, and of a checksum
	deletionsMax    = 1000        // objects of one DeleteObjects
	callKept        = 10 * 60_000 // milliseconds of running time for which the result to a client's call is stored
)

// PutObject creates or replaces an S3 object. Receipts must prove that enough storage nodes have stored its content.
// Applying it returns an [ObjectWritten].
type PutObject struct {
	Bucket     string            `cbor:"1,keyasint"`
	Key        string            `cbor:"2,keyasint"`
	CID        storage.CID       `cbor:"3,keyasint"`
	ETag       string            `cbor:"4,keyasint"`
	Header     ObjectHeader      `cbor:"5,keyasint,omitzero"`
	Checksum   ObjectChecksum    `cbor:"6,keyasint,omitzero"`
	Match      ObjectMatch       `cbor:"7,keyasint,omitzero"`
	Call       Call              `cbor:"8,keyasint,omitzero"`
	Receipts   []storage.Receipt `cbor:"9,keyasint,omitempty"` // empty if the CID itself contains the content
	Properties ObjectProperties  `cbor:"10,keyasint,omitzero"`
	Import     *Import           `cbor:"11,keyasint,omitempty"`

	Encryption Encryption `cbor:"12,keyasint,omitzero"`
}

// CopyObject creates or replaces an S3 object with the content of a source object that the client may read. Unlike
// PutObject it needs no proof that nodes have stored the content, because the source keeps it stored. Applying it
// returns an [ObjectWritten].
type CopyObject struct {
	FromBucket string `cbor:"1,keyasint"`
	FromKey    string `cbor:"2,keyasint"`
	// FromETag and FromModified identify the source object as the proposing node read it. If the source was replaced
	// since then, the command is refused with source_changed.
	FromETag     string        `cbor:"3,keyasint"`
	FromModified int64         `cbor:"4,keyasint"`
	FromVersion  string        `cbor:"11,keyasint,omitempty"` // empty: the current one
	Bucket       string        `cbor:"5,keyasint"`
	Key          string        `cbor:"6,keyasint"`
	Header       *ObjectHeader `cbor:"7,keyasint,omitempty"` // nil: copy the header of the source
	Match        ObjectMatch   `cbor:"8,keyasint,omitzero"`
	Call         Call          `cbor:"9,keyasint,omitzero"`
	// Properties are the lock, tags and ACL of the copy. From the source it inherits only a private ACL, from Level8 on.
	Properties ObjectProperties `cbor:"10,keyasint,omitzero"`
	Checksum   *ObjectChecksum  `cbor:"30,keyasint,omitempty"` // nil: copy the checksum of the source

	// FromEncryption identifies the source too. Two uploads of the same bytes can have the same ETag and time, but the
	// data key of one does not decrypt the other.
	FromEncryption Encryption `cbor:"12,keyasint,omitzero"`
	// Encryption is that of the copy. Without Content, it wraps the source's data key.
	Encryption Encryption     `cbor:"13,keyasint,omitzero"`
	Content    *CopiedContent `cbor:"14,keyasint,omitempty"` // nil: share the content of the source
	// AsStored exempts the copy from the bucket's encryption configuration, because it only gives an object another name.
	AsStored bool `cbor:"15,keyasint,omitempty"`
}

// CopiedContent is the new content of a copy whose [EncryptionMode] is not that of its source.
type CopiedContent struct {
	CID      storage.CID       `cbor:"1,keyasint"`
	ETag     string            `cbor:"2,keyasint"`
	Receipts []storage.Receipt `cbor:"3,keyasint,omitempty"`
}

// ObjectWritten is the result of a command that has written an object.
type ObjectWritten struct {
	Size     int64          `cbor:"1,keyasint,omitempty"`
	ETag     string         `cbor:"2,keyasint"`
	Modified int64          `cbor:"3,keyasint"`
	Parts    int64          `cbor:"4,keyasint,omitempty"`
	Checksum ObjectChecksum `cbor:"5,keyasint,omitzero"`
	Version  string         `cbor:"6,keyasint,omitempty"` // its id; empty if the bucket never had versions
}

// DeleteObjects deletes up to 1000 objects of a bucket. Objects that do not exist count
// as deleted. In a versioned bucket, a deletion without a Version hides the object behind a delete
// marker. Applying it returns an [ObjectsDeleted].
type DeleteObjects struct {
	Bucket  string           `cbor:"1,keyasint"`
	Objects []ObjectDeletion `cbor:"2,keyasint"`
	Call    Call             `cbor:"3,keyasint,omitzero"`
	Bypass  bool             `cbor:"4,keyasint,omitempty"` // delete versions despite a lock in governance mode
}

func (c DeleteObjects) requiredLevel() Level {
	level := level3If(c.Bypass)
	for _, d := range c.Objects {
		level = max(level, level3If(d.Version != ""), d.Match().requiredLevel(), d.Import.requiredLevel(), d.roleLevel())
	}
	return level
}

// ObjectDeletion names an object that is to be deleted.
type ObjectDeletion struct {
	Key  string `cbor:"1,keyasint"`
	ETag string `cbor:"2,keyasint,omitempty"` // the object must have this ETag; empty: any
	// Version is the id of the version to be deleted for good.
	Version string            `cbor:"3,keyasint,omitempty"`
	If      *ObjectConditions `cbor:"4,keyasint,omitempty"`
	Import  *Import           `cbor:"5,keyasint,omitempty"`
	Only    VersionRole       `cbor:"6,keyasint,omitempty"` // from Level8 on
	// KeepsHidden leaves a delete marker if deleting the version would make an older one current. From Level8 on.
	KeepsHidden bool `cbor:"7,keyasint,omitempty"`
}

// ObjectsDeleted is the result of DeleteObjects.
type ObjectsDeleted struct {
	// Refused has the error codes of objects that were not deleted, by their position in
	// the command: no_such_key, precondition_failed, append_only, access_denied, object_locked or
	// insufficient_storage (the quota has no room for a delete marker on a name that does not exist).
	Refused map[int64]string `cbor:"1,keyasint,omitempty"`
	// Versions maps an object's position in the command to the version that was deleted, or to the delete marker that
	// was created. It is empty if the bucket never had versioning.
	Versions map[int64]DeletedVersion `cbor:"2,keyasint,omitempty"`
}

// DeletedVersion identifies the version that a deletion removed, or the delete marker that it created.
type DeletedVersion struct {
	ID     string `cbor:"1,keyasint"`
	Marker bool   `cbor:"2,keyasint,omitempty"` // the version is a marker
}

func bucketObjectsPrefix(bucket int64) keyBuilder { return key(tableObjects).u64(uint64(bucket)) }

func (b Bucket) objectKey(name string) []byte { return bucketObjectsPrefix(b.Number).str(name) }

// objectWrittenResult returns the result of the command that has written o.
func (b Bucket) objectWrittenResult(o Object) ObjectWritten {
	return ObjectWritten{Size: o.Size, ETag: o.ETag, Modified: o.Modified, Parts: o.Parts, Checksum: o.Checksum, Version: b.VersionID(o)}
}

// Kinds of S3 records that can refer to content: an unversioned object, an object version, or an upload part. A
// reference names its record (refID.holder) by a string that begins with one of these bytes.
const (
	holderObject   = 'o' // an object written before its bucket had versioning
	holderNumbered = 'v'
	holderPart     = 'p'
)

// numberBase is the radix in which bucket and version numbers are written in version ids and in refID.holder. The
// latter must be text, because records store it as a string.
const numberBase = 36

// objectContentRef describes the reference from a single-part object to its content. The reference identifies the
// object by the bucket's number, the version's Sequence if any, and the object's name.
func (b Bucket) objectContentRef(name string, o Object) heldContent {
	holder := string(holderObject) + strconv.FormatInt(b.Number, numberBase)
	if o.Sequence != 0 {
		holder = string(holderNumbered) + strconv.FormatInt(b.Number, numberBase) + "." + strconv.FormatInt(o.Sequence, numberBase)
	}
	return heldContent{kind: refObject, holder: holder + "/" + name, account: b.payer(name, o.Sequence), cid: o.CID, takenDown: o.TakenDown}
}

// rowKeyFromObjectHolder returns the database key of the object version or upload part that `holder`, the refID.holder
// of an S3 reference, names. A version's key depends on whether it is current; `holder` does not.
func rowKeyFromObjectHolder(r table.Reader, holder string) (row []byte) {
	id, err := holder[min(len(holder), 1):], errors.New("no such holder")
	var number int64
	switch {
	case strings.HasPrefix(holder, string(holderObject)):
		bucket, name, _ := strings.Cut(id, "/")
		number, err = strconv.ParseInt(bucket, numberBase, 64)
		row = versionRowKey(r, number, name, 0)
	case strings.HasPrefix(holder, string(holderNumbered)):
		var sequence int64
		in, name, _ := strings.Cut(id, "/")
		bucket, version, _ := strings.Cut(in, ".")
		if number, err = strconv.ParseInt(bucket, numberBase, 64); err == nil {
			sequence, err = strconv.ParseInt(version, numberBase, 64)
		}
		row = versionRowKey(r, number, name, sequence)
	case strings.HasPrefix(holder, string(holderPart)):
		upload, part, _ := strings.Cut(id, ".")
		number, err = strconv.ParseInt(part, 10, 64)
		row = partKey(upload, number)
	}
	abortDamagedIf(err != nil, "holder "+strconv.Quote(holder))
	return row
}

// checkObjectKey refuses the command if `name` is not a valid object key.
func checkObjectKey(name string) {
	refuseInvalidIf(name == "" || len(name) > ObjectKeyMax || strings.IndexByte(name, 0) >= 0, "key", "1 to 1024 bytes without NUL")
}

// checkObject refuses the command if an object's ETag is empty, or if its ETag, checksum or header is too long.
func checkObject(etag string, h ObjectHeader, sum ObjectChecksum, mode EncryptionMode) {
	refuseInvalidIf(etag == "" || len(etag) > objectFieldMax, "etag", "1 to 100 bytes")
	if size := len(sum.Algorithm) + len(sum.Value); mode == WithClientKey {
		refuseInvalidIf(size > sealedChecksumMax, "checksum", "at most 200 bytes")
	} else {
		refuseInvalidIf(size > objectFieldMax, "checksum", "at most 100 bytes")
	}
	refuseInvalidIf(h.Bytes() > ObjectHeaderMax, "header", "at most 8192 bytes")
}

func (t *tx) putObject(h Header, c PutObject) ObjectWritten {
	b := t.requireUploadAccess(h, c.Bucket, c.Key, c.Encryption.Mode, c.Properties)
	if known, ok := t.storedS3Result(c.Call); ok {
		return known
	}
	checkObjectKey(c.Key)
	checkObject(c.ETag, c.Header, c.Checksum, c.Encryption.Mode)
	c.Encryption.Mode.checkBlobSize(c.CID)
	table.AbortOnError(b.CheckProperties(h.Actor, c.Properties))
	t.checkProperties(h, b, c.Properties, false)
	old := currentVersion(t, b, c.Key)
	seen := t.objectUnlessExpired(b, old)
	c.Match.check(seen)
	if c.Import != nil {
		t.checkImportedVersion(h, b, c.Key, old, c.Import)
		t.requireImportedLock(h, b, c.Properties.Lock)
	}
	content, known := t.requireContentAllowed(c.CID, c.Receipts)
	if seen != nil && !t.client(h).Decide(nil, access.To(access.Replace, b.Name, c.Key)).Allowed {
		refuseIf(!c.hasContentOf(*old), storage.KindForbidden, errcode.AppendOnly)
		return b.objectWrittenResult(*old) // same content: succeed, since this may be a retry after a lost answer
	}
	t.checkEncryption(b, c.Encryption)
	o := Object{
		Key: c.Key, Size: c.Encryption.Mode.PlainSize(c.CID.Size()), ETag: c.ETag, Modified: t.now.Date, CID: c.CID, Header: c.Header,
		Checksum: c.Checksum, Properties: c.Properties, Encryption: c.Encryption,
	}
	c.Import.stamp(&o)
	t.checkMayOverwrite(h, b, o.Key, false)
	t.checkNewVersionLock(b, &o)
	replaced := t.assignVersionSequence(b, old, &o, c.Import)
	t.checkObjectQuota(b, storedBytes(c.CID), &o, replaced)
	t.queueObjectEvents(b, o, EventPut)
	return t.writeObject(b, old, replaced, o, c.Call, func(was *heldContent) {
		t.addContentRef(b.objectContentRef(o.Key, o), content, known, was)
	})
}

// hasContentOf reports whether the command would store the same bytes as o, with the same protection. Each upload has
// its own ciphertext, so only the digests of the plaintext can show that. WithClientKey, there are none.
func (c PutObject) hasContentOf(o Object) bool {
	if o.Upload != "" || o.TakenDown || o.Encryption.Mode != c.Encryption.Mode {
		return false
	}
	if c.Encryption.Mode == Unencrypted {
		return o.CID == c.CID
	}
	return c.Encryption.Mode == WithClusterKey && o.CID.Size() == c.CID.Size() && o.ETag == c.ETag && o.Checksum == c.Checksum
}

// writeObject stores o as the object's current version. `old` is the previous current version, or nil. `replaced` is
// the version that o overwrites, or nil if there is none or versioning keeps it. The callback `refer` must add o's
// references to its content. It must also remove `was`, the content reference of the overwritten version, if not nil.
func (t *tx) writeObject(b Bucket, old, replaced *Object, o Object, call Call, refer func(was *heldContent)) ObjectWritten {
	if old != nil && t.level() >= Level8 {
		o.Properties = o.Properties.Replacing(old.Properties.Access, o.Origin.ID != "")
	}

	var was *heldContent
	if replaced != nil && replaced.Upload == "" && !replaced.Marker {
		was = new(b.objectContentRef(replaced.Key, *replaced))
	}
	refer(was)
	t.rememberOverwritten(&b, old, replaced, o)
	if replaced != nil && replaced.Upload != "" {
		t.releaseUpload(replaced.Upload)
	}
	if replaced != nil {
		t.chargeVersion(b, replaced, -replaced.References)
	}
	t.chargeVersion(b, &o, o.References)
	t.keepOrDropCurrentVersion(&b, old, replaced)
	t.putCurrentVersion(&b, o)
	t.putBucket(b)
	t.storeS3Result(b.Account, call, b.objectWrittenResult(o))
	return b.objectWrittenResult(o)
}

func (t *tx) copyObject(h Header, c CopyObject) ObjectWritten {
	from := t.requireBucketFor(h, c.FromBucket)
	source := readObjectVersion(t, from, c.FromKey, c.FromVersion)
	t.requireObjectReadable(h, from, c.FromKey, c.FromVersion, source)
	mode := c.Encryption.Mode
	if c.AsStored {
		mode = c.FromEncryption.Mode
	}
	b := t.requireUploadAccess(h, c.Bucket, c.Key, mode, c.Properties)
	refuseIf(b.Account != from.Account && t.client(h).System, storage.KindForbidden, errcode.AccessDenied)
	if known, ok := t.storedS3Result(c.Call); ok {
		return known
	}
	checkObjectKey(c.Key)
	table.AbortOnError(b.CheckProperties(h.Actor, c.Properties))
	t.checkProperties(h, b, c.Properties, false)
	if c.FromVersion == "" {
		source = t.objectUnlessExpired(from, source)
	}
	refuseIf(source == nil || source.Marker, storage.KindNotFound, errcode.NoSuchKey)
	// All copies that share an upload are charged to one account, so a copy for another needs a twin of it. That writes a
	// row for each part, and is offered only to teams.
	needsTwin := b.Account != from.Account && source.Upload != "" && c.Content == nil
	refuseIf(needsTwin && len(from.Members)+len(b.Members) == 0, storage.KindInvalid, errcode.OtherOwner)
	refuseIf(source.ETag != c.FromETag || source.Modified != c.FromModified || !source.Encryption.Equal(c.FromEncryption), storage.KindConflict, errcode.SourceChanged)
	if from.Transfer != nil && source.Upload != "" {
		t.moveParts(from, source)
	}
	old := currentVersion(t, b, c.Key)
	seen := t.objectUnlessExpired(b, old)
	c.Match.check(seen)
	t.requireMayChange(h, b, seen, access.Replace)
	o := t.newCopy(b, *source, c)
	t.checkMayOverwrite(h, b, o.Key, false)
	t.checkNewVersionLock(b, &o)
	replaced := t.assignVersionSequence(b, old, &o, nil)
	t.queueObjectEvents(b, o, EventCopy)
	if o.Upload != "" {
		u := t.completedUpload(o.Upload)
		t.checkObjectQuota(b, u.Size, &o, replaced)
		if needsTwin {
			o.Upload = t.retainTwin(u, b.Account)
			return t.writeObject(b, old, replaced, o, c.Call, t.dropOverwritten)
		}
		return t.writeObject(b, old, replaced, o, c.Call, func(was *heldContent) { t.retainUpload(o.Upload, was) })
	}
	content, known := readBlobRecord(t, o.CID)
	if c.Content != nil {
		content, known = t.requireContentAllowed(o.CID, c.Content.Receipts)
	}
	refuseIf(content.Blocked || o.TakenDown, storage.KindForbidden, errcode.ContentBlocked)
	t.checkObjectQuota(b, storedBytes(o.CID), &o, replaced)
	return t.writeObject(b, old, replaced, o, c.Call, func(was *heldContent) {
		t.addContentRef(b.objectContentRef(o.Key, o), content, known, was)
	})
}

// newCopy returns the record that a command makes of `source` in the bucket b.
func (t *tx) newCopy(b Bucket, source Object, c CopyObject) Object {
	o := source
	o.Key, o.Modified, o.Properties, o.Sequence, o.Null, o.Origin = c.Key, t.now.Date, t.propertiesOfCopy(c, source), 0, false, ObjectOrigin{}
	o.Earlier, o.WasPublic = EarlierName{}, PublicName{}
	if c.FromBucket != c.Bucket || c.FromKey != c.Key {
		o.File = 0
	}
	if c.Header != nil {
		o.Header = *c.Header
	}
	if c.Checksum != nil {
		o.Checksum = *c.Checksum
	}
	if !c.AsStored {
		t.checkEncryption(b, c.Encryption)
		o.Encryption = c.Encryption
	}
	if c.Content != nil {
		refuseInvalidIf(c.AsStored || c.Checksum == nil || c.Content.CID.Size() != o.Encryption.Mode.StoredSize(o.Size), "content", "the source's size, and a checksum")
		o.CID, o.ETag, o.Upload, o.Parts = c.Content.CID, c.Content.ETag, "", 0
	} else {
		refuseInvalidIf(o.Encryption.Mode != source.Encryption.Mode, "encryption", "the mode of the source")
	}
	checkObject(o.ETag, o.Header, o.Checksum, o.Encryption.Mode)
	return o
}

func (t *tx) deleteObjects(h Header, c DeleteObjects) ObjectsDeleted {
	refuseInvalidIf(len(c.Objects) > deletionsMax, "objects", "at most 1000")
	b := t.requireDeletionAccess(h, c)
	if known, ok := t.storedDeletions(c.Call); ok {
		return known
	}
	var refused map[int64]string
	var versions map[int64]DeletedVersion // only in a bucket with versions
	if b.Versioning != VersionsNever {
		versions = map[int64]DeletedVersion{}
	}
	deleter := t.client(h).Deleting(b)
	t.sender = deleter.client
	for i, d := range c.Objects {
		o := readObjectVersion(t, b, d.Key, d.Version)
		err := table.Try(func() { t.checkDeletion(h, deleter.settle(b), d, o, c.Bypass) })
		if code := storage.CodeOf(err); code != "" {
			if refused == nil {
				refused = map[int64]string{}
			}
			refused[int64(i)] = code
			continue
		}
		table.AbortOnError(err)
		t.rememberDeletion(&b, d, o)
		switch {
		case versions != nil && d.Version == "":
			checkObjectKey(d.Key)
			versions[int64(i)] = DeletedVersion{ID: b.VersionID(t.addDeleteMarker(&b, d.Key, o, d.Import)), Marker: true}
			continue
		case versions != nil:
			versions[int64(i)] = DeletedVersion{ID: d.Version, Marker: o != nil && o.Marker}
		}
		switch {
		case o == nil:
		case d.KeepsHidden:
			t.removeVersion(&b, *o)
			t.keepHidden(&b, o.Key)
		default:
			t.eraseVersion(&b, *o)
		}
	}
	t.putBucket(b)
	done := ObjectsDeleted{Refused: refused, Versions: versions}
	switch {
	case t.level() >= Level5 && len(refused) < len(c.Objects):
		t.storeCall(b.Account, c.Call, callRecord{Deleted: &done})
	case len(refused) == 0:
		t.storeS3Result(b.Account, c.Call, ObjectWritten{})
	}
	return done
}

// checkDeletion refuses one deletion of a DeleteObjects. o is the version that d names, or nil.
func (t *tx) checkDeletion(h Header, b Bucket, d ObjectDeletion, o *Object, bypass bool) {
	seen := o
	if d.Version == "" {
		seen = t.objectUnlessExpired(b, o)
	}
	t.require(t.admittedClient(h).Decide(&b, access.To(access.DeleteObject, b.Name, d.Key).OfVersion(d.Version)), errcode.AccessDenied)
	t.checkDeletionMatch(b, d, seen)
	t.checkVersionRole(b, d, o)
	if d.Import != nil {
		t.checkImportedDeletion(h, b, d, o)
	}
	t.requireMayChange(h, b, seen, access.Remove)
	if d.Version != "" && o != nil {
		t.requireNotLocked(h, b, *o, bypass)
	}
	if d.Version != "" || b.Versioning == VersionsNever {
		return
	}
	t.checkMayOverwrite(h, b, d.Key, true)
	if o == nil { // such a delete marker hides nothing and stays for ever
		t.requireRoomForItems(b, quotaCostOfText(len(d.Key)))
		t.requireWithinQuotas(t.mustGetOwner(b.Account).lastingUsage(t.level()), 0, quotaCostOfText(len(d.Key)), true)
	}
}

// metadataQuotaCost returns the extra amount that an object's name, headers and tags add to Usage.References, which
// quotas limit. The first KiB is free, and each further KiB or part of one costs 1.
func (t *tx) metadataQuotaCost(o Object) int64 {
	if t.level() < Level3 {
		return 0
	}
	names := len(o.Key) + len(o.Earlier.Key) + len(o.WasPublic.Key)
	return quotaCostOfText(names+o.Header.Bytes()+o.Properties.tagBytes()+len(o.Origin.ID)) - 1
}

// checkObjectQuota refuses an object of `size` stored bytes if it would exceed the quota of the bucket or of its
// account. It also sets o.References. `old` is the object that o replaces, or nil.
func (t *tx) checkObjectQuota(b Bucket, size int64, o, old *Object) {
	b.requireWithinQuota(o.Size, sizeOf(old))
	a := t.mustGetOwner(b.Account)
	o.References = t.metadataQuotaCost(*o)
	t.requireRoomForItems(b, itemsOf(o)-itemsOf(old))
	if old != nil {
		a.Free.References -= old.References
	}
	switch {
	case old == nil || old.TakenDown || old.Marker:
	case old.Upload != "":
		u := t.completedUpload(old.Upload)
		a.chargeMultipartCopies(u, -1)
	default:
		t.subtractReference(&a, b.objectContentRef(old.Key, *old).refID())
	}
	t.requireWithinQuotas(a, size, 1+o.References, true)
}

// ObjectState is an object and its bucket, read from one consistent view of the metadata.
type ObjectState struct {
	Bucket  Bucket        // zero if there is no such bucket
	Object  Object        // a delete marker if the name was deleted in a versioned bucket; Found is then false
	Found   bool          // the bucket has the object
	Blocked bool          // its content was taken down; only [FSM.ObjectParts] checks the parts for this
	Parts   []storage.CID // only from [FSM.ObjectParts], and not to be changed; empty if the object is one content
	// PartNumbers has the number with which each of Parts was uploaded.
	PartNumbers []uint16
}

// Object returns a version of an object, or the current one if version is "". The current
// one is not found if it has expired at the time now, in Unix milliseconds.
func (f *FSM) Object(bucket, name, version string, now int64) (s ObjectState, err error) {
	err = f.viewSnapshot("Object", func(r table.Reader) {
		s = readObjectState(r, bucket, name, version, now)
	})
	return s, err
}

// ObjectParts is like Object, and also returns the parts of the object.
func (f *FSM) ObjectParts(bucket, name, version string, now int64) (s ObjectState, err error) {
	err = f.viewSnapshot("ObjectParts", func(r table.Reader) {
		if s = readObjectState(r, bucket, name, version, now); s.Object.Upload != "" {
			p := f.completedParts(r, s.Object.Upload)
			s.Parts, s.PartNumbers, s.Blocked = p.cids, p.numbers, p.blocked
		}
	})
	return s, err
}

// ObjectToReplace is like Object for the current version, but takes the bucket from the cache, so the bucket's record can
// be older than the object's. That suffices before a write, which Apply checks again. It must not authorize a read.
func (f *FSM) ObjectToReplace(bucket, name string, now int64) (s ObjectState, err error) {
	b, found, err := f.Bucket(bucket)
	if err != nil || !found {
		return s, err
	}
	err = f.viewSnapshot("ObjectToReplace", func(r table.Reader) { s = readObjectStateIn(r, b, name, "", now) })
	return s, err
}

func readObjectState(r table.Reader, bucket, name, version string, now int64) ObjectState {
	b, found := buckets.Get(r, bucket)
	if !found {
		return ObjectState{}
	}
	return readObjectStateIn(r, b, name, version, now)
}

func readObjectStateIn(r table.Reader, b Bucket, name, version string, now int64) ObjectState {
	s := ObjectState{Bucket: b}
	o := readObjectVersion(r, s.Bucket, name, version)
	if o == nil && version == "" {
		o = newestNoncurrent(r, s.Bucket, name) // a marker, or nil
	}
	if o == nil || version == "" && s.Bucket.isObjectExpired(*o, now) {
		return s
	}
	s.Object, s.Found, s.Blocked = *o, !o.Marker, o.TakenDown
	if o.Upload == "" && s.Found && !s.Blocked {
		s.Blocked = isTakenDown(r, o.CID)
	}
	return s
}
