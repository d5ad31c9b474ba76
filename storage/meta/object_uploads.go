package meta

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"

	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// A multipart upload becomes an object without any copying: the rows of its parts stay, and the object refers to the
// upload. Copies of the object refer to the same upload. When no object refers to the upload any longer, [Sweep]
// commands remove its parts in batches.

// Upload is an S3 multipart upload, or a resumable HashBin upload.
type Upload struct {
	ID      string `cbor:"1,keyasint"`
	Bucket  string `cbor:"2,keyasint"`
	Number  int64  `cbor:"3,keyasint"` // of the bucket
	Account string `cbor:"4,keyasint"`
	Key     string `cbor:"5,keyasint"`
	Begun   int64  `cbor:"6,keyasint"`
	// Expires is when the upload expires. It is 0 while the upload is complete and at least one object uses its parts.
	Expires  int64        `cbor:"7,keyasint,omitempty"`
	Revision uint64       `cbor:"8,keyasint,omitempty"` // grows with each change of its parts
	Header   ObjectHeader `cbor:"9,keyasint,omitzero"`  // header of the future object; cleared on completion

	Size    int64 `cbor:"10,keyasint,omitempty"` // of the blobs of all parts, once it is complete
	Objects int64 `cbor:"11,keyasint,omitempty"` // number of objects that have its parts

	// By is the id of the API key that began the upload. It is cleared on completion, and is empty if the upload began
	// before the cluster reached the feature level Level3.
	By string `cbor:"12,keyasint,omitempty"`
	// References is the amount that the upload, while unfinished, adds to the account's Usage.References, which quotas
	// limit. It is 0 if the upload began before the cluster reached the feature level Level3.
	References int64 `cbor:"13,keyasint,omitempty"`

	Properties ObjectProperties `cbor:"14,keyasint,omitzero"` // lock, tags and ACL of the future object; cleared on completion

	// LockedUntil is the latest retention date that any object using these parts has had. Holds is how
	// many of those objects have a legal hold.
	LockedUntil int64 `cbor:"15,keyasint,omitempty"`
	Holds       int64 `cbor:"16,keyasint,omitempty"`

	// PartBytes is the size of the parts that count toward [Bucket].PartBytes while the upload is unfinished.
	PartBytes int64 `cbor:"17,keyasint,omitempty"`
	// ExtraItems is its share of [Bucket].ExtraItems while it is unfinished.
	ExtraItems int64 `cbor:"21,keyasint,omitempty"`

	// Match is the precondition of a completion that has none of its own. It is cleared on completion.
	Match ObjectMatch `cbor:"18,keyasint,omitzero"`

	// Origin marks an import's upload, and lets its next run find it. It is cleared on completion.
	Origin string `cbor:"19,keyasint,omitempty"`

	// Encryption is that of all parts. On completion the wrapped key moves to the object, so that it changes with the object's.
	Encryption Encryption `cbor:"20,keyasint,omitzero"`

	Sums UploadSums `cbor:"30,keyasint,omitzero"`

	// Resumable is set for a HashBin upload, which has no bucket and no key. From Level8 on.
	Resumable *Resumable `cbor:"22,keyasint,omitempty"`
}

// UploadSums selects the checksum of a multipart upload's parts, and of the resulting object. The
// zero value means no checksum.
type UploadSums struct {
	Algorithm string `cbor:"1,keyasint,omitempty"`
	// Whole is true if the checksum is computed over all bytes of the object, and false if over the parts' checksums.
	Whole bool `cbor:"2,keyasint,omitempty"`
}

// Part is a part of an upload. It keeps its number when it becomes part of an object.
type Part struct {
	Number    int64          `cbor:"-"` // from 1 to [PartsMax]; part of the key of the stored record
	CID       storage.CID    `cbor:"1,keyasint"`
	ETag      string         `cbor:"2,keyasint"`
	Modified  int64          `cbor:"3,keyasint"`
	Checksum  ObjectChecksum `cbor:"4,keyasint,omitzero"`
	TakenDown bool           `cbor:"5,keyasint,omitempty"` // taken down, and its bytes are erased
	Mode      EncryptionMode `cbor:"6,keyasint,omitempty"` // that of its upload
}

// Size returns the number of bytes that the part adds to its object.
func (p Part) Size() int64 { return p.Mode.PlainSize(p.CID.Size()) }

// Limits of uploads in parts.
const (
	PartsMax     = 10_000 // parts of an upload, and the highest number of a part
	DropPartsMax = 1000   // parts of one DropParts
	UploadsMax   = 1000   // unfinished uploads of an account

	uploadIDMax = 64 // bytes
)

// BeginUpload begins an upload in parts; applying it returns an [Upload].
type BeginUpload struct {
	ID         string           `cbor:"1,keyasint"` // random; refused with id_taken if there is such an upload
	Bucket     string           `cbor:"2,keyasint"`
	Key        string           `cbor:"3,keyasint"`
	Header     ObjectHeader     `cbor:"4,keyasint,omitzero"`
	Properties ObjectProperties `cbor:"5,keyasint,omitzero"`
	Match      ObjectMatch      `cbor:"6,keyasint,omitzero"` // checked now, and again on completion
	Origin     string           `cbor:"7,keyasint,omitempty"`
	Sums       UploadSums       `cbor:"30,keyasint,omitzero"`

	Encryption Encryption `cbor:"8,keyasint,omitzero"`
}

// PutPart adds a part to an upload, or replaces the part with its number. Applying it
// returns an [ObjectWritten].
type PutPart struct {
	Upload   string            `cbor:"1,keyasint"`
	Number   int64             `cbor:"2,keyasint"`
	CID      storage.CID       `cbor:"3,keyasint"`
	ETag     string            `cbor:"4,keyasint"`
	Checksum ObjectChecksum    `cbor:"5,keyasint,omitzero"`
	Receipts []storage.Receipt `cbor:"6,keyasint,omitempty"` // empty if the CID itself contains the content
	Mode     EncryptionMode    `cbor:"7,keyasint,omitempty"` // must be that of the upload
}

func (c PutPart) requiredLevel() Level { return level5If(c.Mode != Unencrypted) }

// DropParts removes up to 1000 parts from an unfinished upload. Applying it returns
// nothing.
type DropParts struct {
	Upload  string  `cbor:"1,keyasint"`
	Numbers []int64 `cbor:"2,keyasint"`
}

// CompleteUpload makes an object of all parts of an upload. The proposing node has read
// the parts and computed Parts, Size and ETag. If the parts have changed since then, the
// command is refused with upload_changed. Repeating the command for a completed upload
// returns the first answer while the object exists. A refused command changes nothing.
// Applying it returns an [ObjectWritten].
type CompleteUpload struct {
	Upload   string         `cbor:"1,keyasint"`
	Revision uint64         `cbor:"2,keyasint"`
	Parts    int64          `cbor:"3,keyasint"`
	Size     int64          `cbor:"4,keyasint"`
	ETag     string         `cbor:"5,keyasint"`
	Checksum ObjectChecksum `cbor:"6,keyasint,omitzero"`
	Match    ObjectMatch    `cbor:"7,keyasint,omitzero"`
	// Drop lists the numbers of uploaded parts to leave out of the object. Apply removes these parts.
	Drop []int64 `cbor:"8,keyasint,omitempty"`
	// Import is set exactly if the upload has an Origin.
	Import *Import `cbor:"9,keyasint,omitempty"`
	// Overhead is by how many bytes the blobs of encrypted parts exceed Size.
	Overhead int64 `cbor:"10,keyasint,omitempty"`
}

// requiredLevel returns the feature level that the cluster must have reached before the command may be proposed.
func (c CompleteUpload) requiredLevel() Level {
	return max(level3If(len(c.Drop) > 0), c.Match.requiredLevel(), c.Import.requiredLevel(), level5If(c.Overhead != 0))
}

// AbortUpload ends an unfinished upload without making an object. Applying it returns
// nothing.
type AbortUpload struct {
	Upload string `cbor:"1,keyasint"`
}

func uploadKey(id string) []byte { return key(tableUploads).str(id) }

func uploadPartsPrefix(upload string) keyBuilder { return key(tableParts).str(upload) }

func partKey(upload string, number int64) []byte {
	return uploadPartsPrefix(upload).u64(uint64(number))
}

// listKey returns the key of the upload's row in the list of its bucket, or for a resumable upload of its account.
func (u Upload) listKey() []byte {
	if u.Resumable != nil {
		return resumablesPrefix(u.Account, u.Resumable.IsFinished()).str(u.ID)
	}
	return key(tableUploadsOf).u64(uint64(u.Number)).str(u.Key).str(u.ID)
}

// uploadIDFromPartKey returns the id of the upload to which a row of tableParts belongs.
func uploadIDFromPartKey(k []byte) string { return string(k[1 : len(k)-8-1]) }

// uploadIDFromListKey returns the id of the upload to which a row of tableUploadsOf belongs.
func uploadIDFromListKey(k []byte) string { return lastKeyString(k) }

// partContentRef describes the reference from an upload part to its content. The reference identifies the part by the
// upload's id and the part's number.
func (u Upload) partContentRef(p Part) heldContent {
	return heldContent{
		kind: refObject, holder: fmt.Sprintf("%c%s.%d", holderPart, u.ID, p.Number), account: u.Account, cid: p.CID, takenDown: p.TakenDown,
		graceless: u.Resumable != nil,
	}
}

func (t *tx) putUpload(u Upload) { table.Put(t, uploadKey(u.ID), u) }

// requireUnfinishedUpload returns a multipart upload in progress, with its bucket. It refuses the command unless
// the client is allowed at least one of the actions in `actions`.
func (t *tx) requireUnfinishedUpload(h Header, id string, actions access.Actions) (Upload, Bucket) {
	u, b := t.requireUpload(h, id, actions)
	refuseIf(u.Expires == 0, storage.KindNotFound, errcode.NoSuchUpload)
	return u, b
}

// requireUpload returns a multipart upload that is in progress or completed, with its bucket. It refuses
// the command unless the client is allowed at least one of the actions in `actions`.
func (t *tx) requireUpload(h Header, id string, actions access.Actions) (Upload, Bucket) {
	u, ok := table.Get[Upload](t, uploadKey(id))
	refuseIf(!ok || u.Expires != 0 && u.Expires <= t.now.Date, storage.KindNotFound, errcode.NoSuchUpload)
	b, ok := buckets.Get(t, u.Bucket)
	refuseIf(!ok || b.Number != u.Number, storage.KindNotFound, errcode.NoSuchUpload) // the bucket was deleted
	h.requireFactsFor(b.Policy)
	q := u.Request(actions, h.Actor.Key)
	t.require(t.admittedClient(h).Decide(&b, q), errcode.AccessDenied)
	if !u.OpenTo(h.Actor.Key) {
		t.require(t.client(h).Decide(nil, q.For(access.Replace)), errcode.AppendOnly)
	}
	t.requireOwnerNotDeleted(b.Account)
	if u.Expires != 0 && b.Transfer != nil {
		t.moveUpload(&u, b.Account)
	}
	return u, b
}

// OpenTo reports whether the append-only API key with this id may change the upload. That is so if the key began the
// upload, or if the upload records no key. It is also so in a folder named "locks", where append-only keys may replace
// objects. Other keys need no such check: they may change all uploads of their account.
func (u Upload) OpenTo(key string) bool { return u.By == "" || u.By == key || access.IsLockFile(u.Key) }

func (u Upload) wasBegunBy(key string) bool { return u.By != "" && u.By == key }

// Request returns the request of the API key with this id for a step of the upload.
func (u Upload) Request(actions access.Actions, key string) access.Request {
	return access.Request{Actions: actions, Bucket: u.Bucket, Name: u.Key, OwnUpload: u.wasBegunBy(key), Encryption: u.Encryption.Mode.ForPolicies()}
}

// completedUpload returns a completed multipart upload. It reports the database as damaged if the upload is missing or
// no object uses its parts.
func (t *tx) completedUpload(id string) Upload {
	u, ok := table.Get[Upload](t, uploadKey(id))
	abortDamagedIf(!ok || u.Objects == 0, "object without its upload")
	return u
}

func (t *tx) beginUpload(h Header, c BeginUpload) Upload {
	b := t.requireUploadAccess(h, c.Bucket, c.Key, c.Encryption.Mode, c.Properties)
	checkObjectKey(c.Key)
	table.AbortOnError(b.CheckProperties(h.Actor, c.Properties))
	t.checkProperties(h, b, c.Properties, false)
	refuseInvalidIf(c.ID == "" || len(c.ID) > uploadIDMax || bytes.ContainsAny([]byte(c.ID), "\x00."), "id", "1 to 64 bytes without NUL and dots")
	refuseInvalidIf(c.Header.Bytes() > ObjectHeaderMax, "header", "at most 8192 bytes")
	c.Properties.checkTags()
	if c.Origin != "" {
		t.requireMayImport(h, b, &Import{Origin: c.Origin})
		t.requireImportedLock(h, b, c.Properties.Lock)
	}
	t.checkLock(b, c.Properties.Lock, c.Origin != "")
	refuseInvalidIf(len(c.Sums.Algorithm) > objectFieldMax, "sums", "at most 100 bytes")
	if c.Match != (ObjectMatch{}) {
		c.Match.checkLimits()
		c.Match.check(t.objectUnlessExpired(b, currentVersion(t, b, c.Key)))
	}
	t.checkEncryption(b, c.Encryption)
	requireBelowLimit(b.Uploads, uploadsMax)
	t.requireRowAbsent(uploadKey(c.ID))
	u := Upload{
		ID: c.ID, Bucket: b.Name, Number: b.Number, Account: b.Account, Key: c.Key, Begun: t.now.Date, Header: c.Header, Properties: c.Properties, Sums: c.Sums,
		Expires: t.now.Date + t.cache.settings.UploadDays()*dayMillis, Match: c.Match, Origin: c.Origin, Encryption: c.Encryption,
	}
	if t.level() >= Level3 {
		u.By = h.Actor.Key
		t.countUpload(&u, len(u.Key)+u.Header.Bytes()+u.Properties.tagBytes()+len(u.Origin), true)
	}
	t.requireRoomForItems(b, 1)
	b.Uploads++
	t.addUploadItems(&b, &u, u.References-1)
	t.putBucket(b)
	t.Set(u.listKey(), nil)
	t.scheduleRemoval(u.Expires, dueUpload, []byte(u.ID))
	t.putUpload(u)
	return u
}

// countUpload counts a new upload in its account. It refuses the upload if the account has
// too many unfinished ones, or no room for the bytes of its name and headers.
func (t *tx) countUpload(u *Upload, textBytes int, free bool) {
	a := t.mustGetOwner(u.Account)
	if a.Free.Uploads >= UploadsMax {
		refuse(storage.KindForbidden, errcode.TooManyUploads, map[string]any{"limit": int64(UploadsMax)})
	}
	u.References = quotaCostOfText(textBytes)
	t.requireWithinQuotas(a, 0, u.References, free)
	a.Free.Uploads++
	a.Free.References += u.References
	t.putAccount(a)
}

// unlistAndUncountUpload removes an upload from its bucket's list of unfinished uploads, and from its account's
// counters. The caller writes the upload, and updates the bucket.
func (t *tx) unlistAndUncountUpload(u *Upload) {
	if u.References > 0 {
		a := t.mustGetOwner(u.Account)
		if !u.Resumable.IsFinished() {
			a.Free.Uploads--
		}
		a.Free.References -= u.References
		u.References = 0
		t.putAccount(a)
	}
	t.Del(u.listKey())
}

func (t *tx) putPart(h Header, c PutPart) ObjectWritten {
	u, b := t.requireUnfinishedUpload(h, c.Upload, access.PutObject)
	refuseInvalidIf(c.Number < 1 || c.Number > PartsMax, "number", "1 to 10000")
	checkObject(c.ETag, ObjectHeader{}, c.Checksum, c.Mode)
	refuseInvalidIf(c.Mode != u.Encryption.Mode, "encryption", "the mode of the upload")
	c.Mode.checkBlobSize(c.CID)
	p := Part{Number: c.Number, CID: c.CID, ETag: c.ETag, Modified: t.now.Date, Checksum: c.Checksum, Mode: c.Mode}
	content, known := t.requireContentAllowed(c.CID, c.Receipts)
	var was *heldContent
	var freed int64
	if old, ok := table.Get[Part](t, partKey(u.ID, c.Number)); ok {
		old.Number = c.Number
		was, freed = new(u.partContentRef(old)), old.Size()
	}
	b.requireWithinQuota(p.Size(), freed)
	if was == nil && c.Number > 1 { // the upload stands for its first part
		t.addUploadItems(&b, &u, 1)
	}
	t.checkContentQuota(t.mustGetOwner(u.Account), c.CID, was)
	t.countPartBytes(b, &u, p.Size()-freed)
	u.Revision++
	written := ObjectWritten{Size: p.Size(), ETag: p.ETag, Modified: p.Modified, Checksum: p.Checksum}
	t.addContentRef(u.partContentRef(p), content, known, was)
	table.Put(t, partKey(u.ID, p.Number), p)
	t.putUpload(u)
	return written
}

func (t *tx) dropParts(h Header, c DropParts) none {
	u, b := t.requireUnfinishedUpload(h, c.Upload, access.PutObject)
	refuseInvalidIf(len(c.Numbers) > DropPartsMax, "numbers", "at most 1000")
	var freed int64
	for _, n := range c.Numbers {
		freed += t.dropPart(u, n)
	}
	t.countPartBytes(b, &u, -freed)
	u.Revision++
	t.putUpload(u)
	return none{}
}

// dropPart removes a part with its reference, and returns its size. It does nothing if there is no such part.
func (t *tx) dropPart(u Upload, number int64) (size int64) {
	p, ok := table.Get[Part](t, partKey(u.ID, number))
	if !ok {
		return 0
	}
	p.Number = number
	t.dropContentRef(u.partContentRef(p))
	if u.Resumable != nil && !p.TakenDown {
		t.uncountDeletedPiece(p.CID)
	}
	t.Del(partKey(u.ID, number))
	return p.Size()
}

func (t *tx) completeUpload(h Header, c CompleteUpload) ObjectWritten {
	u, b := t.requireUpload(h, c.Upload, access.PutObject)
	old := currentVersion(t, b, u.Key)
	seen := t.objectUnlessExpired(b, old)
	in := cmp.Or(c.Import, &Import{})
	c.ETag = cmp.Or(in.ETag, c.ETag)
	if u.Expires == 0 {
		refuseIf(seen == nil || seen.Upload != u.ID || seen.ETag != c.ETag, storage.KindNotFound, errcode.NoSuchUpload)
		return b.objectWrittenResult(*seen)
	}
	t.requireLiveAccount(u.Account)
	refuseIf(u.Revision != c.Revision, storage.KindConflict, errcode.UploadChanged)
	refuseInvalidIf(c.Parts < 1 || c.Parts > PartsMax || len(c.Drop) >= PartsMax || c.Size < 0 || c.Overhead < 0, "parts", "1 to 10000")
	checkObject(c.ETag, ObjectHeader{}, c.Checksum, u.Encryption.Mode)
	cmp.Or(c.Match, u.Match).check(seen)
	refuseInvalidIf((in.Origin == "") != (u.Origin == ""), "origin", "only and always for an upload that began with one")
	if c.Import != nil {
		t.checkImportedVersion(h, b, u.Key, old, c.Import)
		t.requireImportedLock(h, b, u.Properties.Lock)
	}
	t.requireMayChange(h, b, seen, access.Replace)
	requireByPolicies(t.client(h).DecideProperties(&b, u.Request(access.PutObject, h.Actor.Key), u.Properties))
	t.checkMayOverwrite(h, b, u.Key, false)
	o := Object{
		Key: u.Key, Size: c.Size, ETag: c.ETag, Modified: t.now.Date, Upload: u.ID, Parts: c.Parts, Header: u.Header, Checksum: c.Checksum, Properties: u.Properties,
		Encryption: u.Encryption,
	}
	c.Import.stamp(&o)
	o.References = t.metadataQuotaCost(o) // no quota check: the unfinished upload already cost more than this
	replaced := t.assignVersionSequence(b, old, &o, c.Import)
	b.requireWithinQuota(c.Size, u.PartBytes+sizeOf(replaced)) // only parts from before Level5 can be refused here
	for _, n := range c.Drop {
		t.dropPart(u, n)
	}
	t.cancelRemoval(u.Expires, dueUpload, []byte(u.ID))
	t.unlistAndUncountUpload(&u)
	b.uncountUpload(u)
	u.Expires, u.Header, u.Properties, u.Size, u.Objects, u.By = 0, ObjectHeader{}, ObjectProperties{}, c.Size+c.Overhead, 1, ""
	u.PartBytes, u.ExtraItems, u.Match, u.Origin, u.Encryption = 0, 0, ObjectMatch{}, "", Encryption{Mode: u.Encryption.Mode}
	t.putUpload(u)
	t.applyDefaultLock(b, &o)
	t.queueObjectEvents(b, o, EventComplete)
	return t.writeObject(b, old, replaced, o, Call{}, func(was *heldContent) {
		if was == nil {
			return
		}
		t.dropContentRef(*was)
	})
}

func (t *tx) abortUpload(h Header, c AbortUpload) none {
	u, b := t.requireUnfinishedUpload(h, c.Upload, access.AbortUpload)
	b.uncountUpload(u)
	t.putBucket(b)
	t.abortUploadNow(u)
	return none{}
}

// abortUploadNow aborts an unfinished upload and removes it from its bucket's list of uploads. Later [Sweep] commands
// remove its parts. The caller must update the bucket.
func (t *tx) abortUploadNow(u Upload) {
	t.unlistAndUncountUpload(&u)
	if u.Expires <= t.now.Settled { // it has expired, and waits for the sweep already
		t.putUpload(u)
		return
	}
	t.cancelRemoval(u.Expires, dueUpload, []byte(u.ID))
	u.Expires = t.now.Settled
	t.scheduleRemoval(u.Expires, dueUpload, []byte(u.ID))
	t.putUpload(u)
}

// chargeMultipartCopies charges n copies of a multipart object to the account's quota. Each copy counts as one
// reference with the object's full size. The original object is not charged here, because its parts already are.
func (a *Account) chargeMultipartCopies(u Upload, n int64) {
	a.UsedBytes += n * u.Size
	a.Free.References += n
	a.Free.Bytes += n * u.Size
}

// adjustUploadRefCount adds n, which is 1 or -1, to the number of objects that use an upload's parts, and updates
// the account. At least one such object must be left.
func (t *tx) adjustUploadRefCount(u Upload, n int64) {
	a := t.mustGetOwner(u.Account)
	u.Objects += n
	a.chargeMultipartCopies(u, n)
	t.putAccount(a)
	t.putUpload(u)
}

// retainUpload increments the number of objects that use the parts of an upload. If `was` is not nil, it is the content
// that the new object overwrites, and retainUpload removes the reference to it.
func (t *tx) retainUpload(id string, was *heldContent) {
	u := t.completedUpload(id)
	t.adjustUploadRefCount(u, 1)
	t.dropOverwritten(was)
}

func (t *tx) dropOverwritten(was *heldContent) {
	if was != nil {
		t.dropContentRef(*was)
	}
}

// releaseUpload decrements the number of objects that use the parts of an upload. When that number reaches zero, it
// schedules the removal of the parts.
func (t *tx) releaseUpload(id string) {
	u := t.completedUpload(id)
	if u.Objects > 1 {
		t.adjustUploadRefCount(u, -1)
		return
	}
	u.Objects, u.Expires = 0, t.now.Settled
	t.scheduleRemoval(u.Expires, dueUpload, []byte(id))
	t.putUpload(u)
}

// removeUploadParts removes up to limit parts of an upload that has ended, and returns the number of
// removed records. After the last part it also removes the upload and `row`, the row of tableDue
// that scheduled the removal.
func (t *tx) removeUploadParts(row []byte, id string, limit int) int {
	u, ok := table.Get[Upload](t, uploadKey(id))
	abortDamagedIf(!ok, "end of an upload that is not there")
	prefix := uploadPartsPrefix(id)
	keys := table.Keys(t, prefix, table.PrefixEnd(prefix), limit)
	for _, k := range keys {
		p, _ := table.Get[Part](t, k)
		p.Number = int64(binary.BigEndian.Uint64(k[len(prefix):]))
		t.keepPart(uploadPartList(id), p)
		t.dropPart(u, p.Number)
	}
	if len(keys) == limit {
		return limit // there may be more
	}
	t.unlistExpiredUpload(u)
	t.Del(uploadKey(id))
	t.Del(row)
	return len(keys) + 1
}

// unlistExpiredUpload removes an expired upload from the list of its bucket. It does nothing if
// the upload is not in the list.
func (t *tx) unlistExpiredUpload(u Upload) {
	if listed := table.Has(t, u.listKey()); !listed {
		return
	}
	b, ok := buckets.Get(t, u.Bucket)
	if ok && b.Number == u.Number {
		b.uncountUpload(u)
		t.putBucket(b)
	}
	t.unlistAndUncountUpload(&u)
}

// markObjectTakenDown records in an object or a part that its content was taken down for
// good. The record stays, without content. The caller removes the reference.
func (t *tx) markObjectTakenDown(holder string) {
	row := rowKeyFromObjectHolder(t, holder)
	if holder[0] == holderPart {
		modifyRecord(t, row, func(p *Part) { p.TakenDown = true })
		return
	}
	modifyRecord(t, row, func(o *Object) { o.TakenDown = true })
}

// UploadState is an upload and a page of its parts, read from one consistent view of the metadata.
type UploadState struct {
	Upload Upload
	Found  bool   // there is such an upload, and it has not ended
	Parts  []Part // sorted by number
	More   bool   // there are further parts
}

// Upload returns an upload with up to limit parts whose numbers are greater than `after`. It finds
// completed uploads, too: their Expires is 0.
func (f *FSM) Upload(id string, after int64, limit int) (s UploadState, err error) {
	err = f.viewSnapshot("Upload", func(r table.Reader) {
		s.Upload, s.Found = table.Get[Upload](r, uploadKey(id))
		if s.Found = s.Found && (s.Upload.Expires == 0 || s.Upload.Expires > f.Now()); !s.Found {
			return
		}
		s.Parts, s.More, _ = readParts(r, id, after, limit)
	})
	return s, err
}

// readParts returns up to limit parts of an upload whose numbers are greater than `after`. `more`
// reports whether further parts follow. `blocked` reports whether a returned part was taken down.
func readParts(r table.Reader, upload string, after int64, limit int) (parts []Part, more, blocked bool) {
	// Most clusters have no takedowns. Checking that once saves a read for each part.
	takedowns := table.Keys(r, []byte{tableTakedowns}, []byte{tableTakedowns + 1}, 1)
	prefix := uploadPartsPrefix(upload)
	table.ScanRange(r, partKey(upload, after+1), table.PrefixEnd(prefix), func(k, v []byte) bool {
		if more = len(parts) == limit; more {
			return false
		}
		p := Part{Number: int64(binary.BigEndian.Uint64(k[len(prefix):]))}
		if err := table.Unmarshal(v, &p); err != nil {
			table.AbortDamaged("key %x: %w", k, err)
		}
		takenDown := p.TakenDown
		if !takenDown && len(takedowns) > 0 {
			takenDown = isTakenDown(r, p.CID)
		}
		blocked = blocked || takenDown
		parts = append(parts, p)
		return true
	})
	return parts, more, blocked
}
