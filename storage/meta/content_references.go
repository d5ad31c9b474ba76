package meta

import (
	"math"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// Kinds of references. A reference records that an upload, a paste, a bin or a note
// uses some content, which keeps the content stored. The user of the content is called
// the holder of the reference.
const (
	refUpload byte = 'h' // an upload through HashBin; its holder is the account
	refPaste  byte = 'p' // a paste; its holder is the paste, so equal bytes have one reference for each paste
	refBin    byte = 'j' // content of JSONBin; its holder is the base or version of a bin, or a schema doc
	refNote   byte = 'w' // content of a note of PasteWizard; its holder is the note
	refObject byte = 's' // content of the S3 API; its holder is an object, or a part of an upload
)

// refKinds are all kinds of reference.
var refKinds = []byte{refUpload, refPaste, refBin, refNote, refObject}

// hasAccountField reports whether references of this kind use the field refRecord.Account to name the account
// that they are charged to.
func (id refID) hasAccountField() bool {
	return id.kind == refBin || id.kind == refNote || id.kind == refObject
}

// refID identifies a reference.
type refID struct {
	cid    storage.CID
	kind   byte
	holder string
}

// refRecord is what is stored about a reference, in addition to its refID.
type refRecord struct {
	Uploaded int64 `cbor:"1,keyasint"`
	Expires  int64 `cbor:"2,keyasint"` // never, if it does not expire

	// Account is set for refBin, refNote and refObject: the account whose quota the content uses. It is
	// stored here because the record of the bin, note or object may be removed first.
	Account string `cbor:"3,keyasint,omitempty"`

	// Graceless means that nodes may erase the content as soon as its last reference is gone, without the
	// usual grace period. Such content is encrypted and its key is already erased by then, so keeping it
	// would not help anybody restore it.
	Graceless bool `cbor:"4,keyasint,omitempty"`

	// Class selects the account's usage counters (such as free or paid) that this reference is charged to. It is set
	// only in the database; a refRecord that is derived from a paste, bin or note leaves it zero.
	Class usageClass `cbor:"5,keyasint,omitempty"`

	// Filenames is the number that identifies the upload's set of filenames, or 0 if it never had any.
	Filenames uint64 `cbor:"6,keyasint,omitempty"`
	// Unnamed is set if the account uploaded this content both with and without a filename. A client may
	// know the upload by its CID alone, so removing the last filename does not delete the upload.
	Unnamed bool `cbor:"7,keyasint,omitempty"`
	// ContentType is the type of an upload. It is empty if the upload predates Level5; see [blobRecord.contentTypeOf].
	ContentType string `cbor:"8,keyasint,omitempty"`
	// Renewal is set if the owner of an upload has it renewed from the balance. From Level7 on.
	Renewal renewal `cbor:"9,keyasint,omitzero"`
	// Ended is set if the upload has lost its renewal together with its last filename. From Level8 on.
	Ended endedRenewal `cbor:"10,keyasint,omitzero"`
}

// isServedAt reports whether an upload's reference makes its content readable at the date `now`.
func (r refRecord) isServedAt(now int64) bool {
	return r.Expires > now || r.Renewal.State == renewalScheduled
}

// extendedByDays returns a copy of an upload's reference with more days. They begin at its expiry, or `now` if that is later.
func (r refRecord) extendedByDays(now int64, days int) refRecord {
	return refRecord{
		Uploaded: r.Uploaded, Expires: max(r.Expires, now) + int64(days)*dayMillis,
		Filenames: r.Filenames, Unnamed: r.Unnamed, ContentType: r.ContentType, Renewal: scheduledRenewal(r.Renewal.Days),
	}
}

// erasableAtOnce is the deletion time (blobRecord.Unreferenced) of content that may be erased at once.
// It is 1 ms after time zero, so any grace period after deletion is already over.
const erasableAtOnce int64 = 1

// never is the expiry of references that do not expire. It is later than all
// times, so it needs no special case.
const never = int64(math.MaxInt64)

// Limits of receipts. A receipt is a node's confirmation that it has stored a copy of some content.
const (
	receiptMaxAge = 15 * 60 * 1000 // milliseconds of running time
	receiptsMax   = 4 * storage.OwnersMax
)

func uploadRef(cid storage.CID, account string) refID {
	return refID{cid: cid, kind: refUpload, holder: account}
}

func (id refID) key() []byte { return key(tableRefs).cid(id.cid).byte(id.kind).str(id.holder) }

// indexKeys returns the keys that index a reference by expiry and, for an upload, by account. Every
// reference has them, whether it is stored in tableRefs or in its content's record.
func (id refID) indexKeys(r refRecord) [][]byte {
	schedule := key(tableExpiry)
	if r.Renewal.keepsReference() {
		schedule = renewalsPrefix(r.Renewal.State)
	}

	all := [][]byte{schedule.time(r.Expires).cid(id.cid).byte(id.kind).str(id.holder)}
	if id.kind == refUpload {
		all = append(all, key(tableRefsOf).str(id.holder).byte(id.kind).timeDesc(r.Uploaded).cid(id.cid))
	}
	if r.Renewal.isWaiting() {
		all = append(all, id.waitingRenewalKey(r.Renewal))
	}
	return all
}

// contentIndexKeys returns the index rows that sort the references to one CID by time.
// Only references in tableRefs have them.
func (id refID) contentIndexKeys(r refRecord) [][]byte {
	all := [][]byte{key(tableRefsExpiring).cid(id.cid).byte(id.kind).time(r.Expires).str(id.holder)}
	if id.kind == refUpload {
		all = append(all, key(tableRefsUploaded).cid(id.cid).byte(id.kind).time(r.Uploaded).str(id.holder))
	}
	if r.Renewal.keepsReference() {
		all = append(all, key(tableRefsExpiring).cid(id.cid).byte(byte(r.Renewal.State)).time(r.Expires).str(id.holder))
	}
	return all
}

// splitExpiryKey returns the reference that a key of tableExpiry names.
func splitExpiryKey(k []byte) refID {
	if len(k) < 1+8 {
		table.AbortDamaged("key %x", k)
	}
	return splitRefID(k[1+8:])
}

// splitRefID decodes a reference's id from b, the last part of a database key.
func splitRefID(b []byte) refID {
	cid, rest := cutCID(b)
	if len(rest) < 2 || rest[len(rest)-1] != 0 {
		table.AbortDamaged("key %x", b)
	}
	return refID{cid: cid, kind: rest[0], holder: string(rest[1 : len(rest)-1])}
}

func (t *tx) findReference(id refID) (refRecord, bool) {
	b, _ := readBlobRecord(t, id.cid)
	return b.findReference(t, id)
}

func readBlobRecord(r table.Reader, cid storage.CID) (blobRecord, bool) {
	return table.Get[blobRecord](r, key(tableBlobs).cid(cid))
}

// hasLiveUpload reports whether a CID has an upload that has not expired. If it has none,
// answers to requests for the CID must not reveal that the content exists.
func (t *tx) hasLiveUpload(cid storage.CID) bool {
	b, _ := readBlobRecord(t, cid)
	_, served := b.uploadExpiry(t, cid, t.now.Date)
	return served
}

// uploadExpiry returns the latest expiry among the uploads of a CID, and whether any of them is served at the date `now`.
func (b blobRecord) uploadExpiry(r table.Reader, cid storage.CID, now int64) (expires int64, served bool) {
	expires, uploaded := b.latestExpiry(r, cid, refUpload)
	if !uploaded {
		return expires, false
	}
	return expires, expires > now || b.hasRenewal(r, cid, renewalScheduled)
}

// requireContentAllowed checks whether content may get a new reference. It refuses content that
// is taken down. It also refuses content if the receipts do not prove that enough nodes
// have synced it to disk. Receipts for replicas make those the content's form. It returns
// the record of the content; known is false if there is none.
func (t *tx) requireContentAllowed(cid storage.CID, receipts []storage.Receipt) (b blobRecord, known bool) {
	b, known = readBlobRecord(t, cid)
	refuseIf(b.Blocked, storage.KindForbidden, errcode.ContentBlocked)
	if t.level() >= Level8 && t.areShardsConfirmed(cid, receipts, b) {
		t.committed = append(t.committed, b.Shards.names(cid)...) // so that owners rebuild those that they lack
		return b, known
	}

	t.checkReceipts(cid, receipts, b)
	t.makeReplicated(cid, &b)
	return b, known
}

// checkReceipts refuses the command unless enough nodes have confirmed, each with a receipt, that they store the
// content. A write quorum of the nodes that the placement ring assigns to the CID must have done so. During a ring
// change this applies to both the current and the next ring (invariants I3, I12). Expired receipts do not count.
// Neither do receipts issued before the node applied the CID's last Condemn command, which lets it erase older copies.
// Content that is inlined in its CID needs no receipts.
func (t *tx) checkReceipts(cid storage.CID, receipts []storage.Receipt, b blobRecord) {
	if cid.Inline() {
		return
	}
	if len(receipts) > receiptsMax {
		table.AbortOnError(setRefusalOp(opCheckReceipts, invalidParameterError("receipts", "too many")))
	}
	condemned := t.lastCondemnation(b)
	good := map[storage.NodeID]bool{}
	for _, r := range receipts {
		if t.provesCopy(r, cid, condemned) {
			good[r.Node] = true
		}
	}
	enough := func(got, wanted int) {
		if got < wanted {
			details := map[string]any{"wanted": int64(wanted), "got": int64(got)}
			table.AbortOnError(setRefusalOp(opCheckReceipts, refusalError(storage.KindUnavailable, errcode.NotEnoughReplicas, details)))
		}
	}
	if t.cache.ring == nil {
		enough(0, 1)
	}
	for _, ring := range []*storage.Ring{t.cache.ring, t.cache.next} {
		if ring != nil {
			enough(ring.CountOwners(cid, func(o storage.RingNode) bool { return good[o.ID] }), ring.WriteQuorum(cid))
		}
	}
}

// lastCondemnation returns the log index of the last command that may have allowed the erasure of some content.
func (t *tx) lastCondemnation(b blobRecord) uint64 {
	floor, _ := table.Get[uint64](t, singletonKey(singleFloor))
	return max(b.Condemned, floor)
}

// provesCopy reports whether a receipt shows that a member still stores cid. `condemned` is the log index of the last
// command that may have allowed its erasure.
func (t *tx) provesCopy(r storage.Receipt, cid storage.CID, condemned uint64) bool {
	n, known := t.cache.nodes[r.Node]
	isFromMember := known && n.Incarnation == r.Incarnation
	isRecent := r.Time >= t.oldestValidReceiptTime() && r.Generation >= max(condemned, 1)
	return isFromMember && isRecent && r.CID == cid
}

func refOrNil(held bool, r refRecord) *refRecord {
	if !held {
		return nil
	}
	return &r
}

// addReference writes the reference `next` and charges the account `a` for it. b is the record of the
// content; `known` is false if the content has no record yet. `old` is the reference that is replaced,
// or nil. addReference does not validate the command; the caller has done that.
//
//nolint:revive // many parameters, but a struct to group them would have no other use
func (t *tx) addReference(a *Account, id refID, b blobRecord, known bool, old *refRecord, next refRecord, e Entry) {
	t.charge(a, e)
	if !id.cid.Inline() {
		t.committed = append(t.committed, id.cid)
	}
	if !known {
		t.counts.Blobs++
	}
	was, now := t.usageClassBeforeAndAfter(id, b, old != nil, next.Class, e.AmountCents)
	next.Class = now
	t.releaseDeletedQuota(id.cid, &b, a)
	t.putRef(&b, id, next, old)
	if old == nil {
		t.counts.References++
		a.UsedBytes += storedBytes(id.cid)
	} else {
		a.usageOfClass(was).addReferences(id.cid, -1)
	}
	a.usageOfClass(now).addReferences(id.cid, 1)
	if !b.Blocked { // content that is taken down is still treated as deleted
		b.Unreferenced, b.CondemnedAt = 0, 0
	}
	t.putQuotaAccount(*a)
	t.putBlob(id.cid, b)
}

// putRef writes a reference with its index rows. old is the reference that it
// replaces, or nil. The caller writes the blob's record.
func (t *tx) putRef(b *blobRecord, id refID, r refRecord, old *refRecord) {
	t.putReference(b, id, r, old)
	if old != nil {
		t.dropIndexRows(id.indexKeys(*old))
	} else {
		b.References++
	}
	t.addIndexRows(id.indexKeys(r))
}

// addIndexRows and dropIndexRows write and remove index rows, which have no value.
func (t *tx) addIndexRows(keys [][]byte) {
	for _, k := range keys {
		t.Add(k, nil)
	}
}

func (t *tx) dropIndexRows(keys [][]byte) {
	for _, k := range keys {
		t.DeleteKnown(k, nil)
	}
}

// dropRef removes a reference to content, and subtracts its bytes from the account's quota usage. If the reference
// belongs to a paste, dropRef also removes the paste. If it was the last reference, the grace period begins after which
// the content may be erased.
func (t *tx) dropRef(id refID, r refRecord) {
	stored := t.releaseRef(id, r)
	t.dropFilenames(id.holder, stored.Filenames)
}

// releaseRef is like dropRef, but leaves the filenames of an upload. It returns the reference as it was stored.
func (t *tx) releaseRef(id refID, r refRecord) refRecord {
	b, ok := readBlobRecord(t, id.cid)
	abortDamagedIf(!ok, "reference without its blob")
	stored, _ := b.findReference(t, id)
	r.Class = stored.Class
	if b.Only.matches(id) {
		b.Only = onlyRef{}
	} else {
		t.Del(id.key())
		t.dropIndexRows(id.contentIndexKeys(r))
	}
	t.dropIndexRows(id.indexKeys(r))
	t.counts.References--
	b.References--
	b.Deleted = t.unchargeReference(id, r, b.References == 0)
	if b.References == 0 && b.Unreferenced == 0 { // if a takedown has already set Unreferenced, keep that time
		b.Unreferenced = t.now.Running
		if r.Graceless {
			b.Unreferenced = erasableAtOnce
		}
	}
	t.putBlob(id.cid, b)
	return stored
}

// unchargeReference subtracts a reference from the usage counters of its account. `last` is true if the content has no
// other reference. The content is then charged to the account as deleted but not yet erased, and the result identifies
// the counters that were charged.
func (t *tx) unchargeReference(id refID, r refRecord, last bool) deletedBy {
	account := id.holder
	if id.hasAccountField() {
		account = r.Account
	}
	if id.kind == refPaste {
		p := t.dropPaste(id.holder)
		account = p.Account
	}
	a, ok := t.accountForQuota(account)
	if !ok {
		return deletedBy{}
	}
	a.UsedBytes -= storedBytes(id.cid)
	switch id.kind {
	case refPaste:
		a.Pastes--
	case refNote:
		a.Notes--
	}
	usage, by := a.usageOfClass(r.Class), deletedBy{}
	usage.addReferences(id.cid, -1)
	if last && r.Class != classNone {
		by = deletedBy{Account: account, Class: r.Class}
		if t.level() >= Level5 {
			by.Index = t.index
		}
		usage.countDeleted(id.cid, 1)
	}
	t.putQuotaAccount(a)
	return by
}
