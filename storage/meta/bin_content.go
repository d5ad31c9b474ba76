package meta

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"ringbin/storage"
	"ringbin/storage/table"
)

// heldContent describes stored content together with its holder, the record that uses it. The holder is a JSONBin
// record (a bin, a bin version or a schema) or an S3 record (an object or an upload part). The holder's reference keeps
// the bytes stored until the holder is removed, or the operator takes the content down permanently.
type heldContent struct {
	kind      byte // refBin or refObject
	holder    string
	account   string // account whose quota the content uses
	cid       storage.CID
	takenDown bool
	graceless bool       // see [refRecord]
	class     usageClass // the quota counters for a new reference; classNone means classFree here
}

// Kinds of JSONBin records that can refer to content: a bin, a bin version or a schema. A reference names its record
// (refID.holder) by one of these bytes, followed by the record's id.
const (
	holderBase    = 'b'
	holderVersion = 'v'
	holderSchema  = 's'
)

func binBaseHolderID(bin string) string { return string(holderBase) + bin }

func schemaHolderID(doc string) string { return string(holderSchema) + doc }

func versionHolderID(v versionID) string {
	return fmt.Sprintf("%c%s.%d.%d", holderVersion, v.bin, v.clearing, v.n)
}

func parseVersionHolderID(holder string) (v versionID) {
	parts := strings.Split(holder[1:], ".")
	if len(parts) != 3 {
		table.AbortDamaged("holder %q", holder)
	}
	clearing, err1 := strconv.ParseUint(parts[1], 10, 64)
	n, err2 := strconv.ParseInt(parts[2], 10, 64)
	if err := errors.Join(err1, err2); err != nil {
		table.AbortDamaged("holder %q", holder)
	}
	return versionID{bin: parts[0], clearing: clearing, n: n}
}

func (b Bin) baseContent() heldContent {
	return heldContent{kind: refBin, holder: binBaseHolderID(b.ID), account: b.Account, cid: b.Base, takenDown: b.BaseTakenDown}
}

func (d SchemaDoc) content() heldContent {
	return heldContent{kind: refBin, holder: schemaHolderID(d.ID), account: d.Account, cid: d.CID, takenDown: d.TakenDown}
}

func (h heldContent) refID() refID { return refID{cid: h.cid, kind: h.kind, holder: h.holder} }

// toRefRecord returns the stored form of the reference. The reference does not expire.
func (h heldContent) toRefRecord() refRecord {
	return refRecord{Expires: never, Account: h.account, Graceless: h.graceless, Class: h.class}
}

// checkContentQuota refuses new content that would exceed a quota of the account. The argument `old` is the
// content that it replaces, or nil.
func (t *tx) checkContentQuota(a Account, cid storage.CID, old *heldContent) {
	if old == nil || old.takenDown {
		t.requireWithinQuota(a, cid, true, nil)
		return
	}
	t.requireWithinQuota(a, cid, true, new(old.refID()))
}

// addContentRef adds a reference to the content h, and removes the reference to the replaced content `old`, if
// not nil. b is the blob record of h's CID; `known` is false if that record is not stored yet. The caller
// must have validated the content.
func (t *tx) addContentRef(h heldContent, b blobRecord, known bool, old *heldContent) {
	if old != nil && old.holder == h.holder && old.cid == h.cid && old.takenDown == h.takenDown {
		return // the holder has this content already
	}
	if !h.takenDown {
		a := t.mustGetOwner(h.account)
		t.addReference(&a, h.refID(), b, known, nil, h.toRefRecord(), Entry{})
	}
	if old != nil {
		t.dropContentRef(*old)
	}
}

// dropContentRef removes the reference that keeps the content h stored, unless a takedown has already removed it.
func (t *tx) dropContentRef(h heldContent) {
	if !h.takenDown {
		t.dropRef(h.refID(), h.toRefRecord())
	}
}

// markTakenDown records in a bin, version or schema doc that its content was taken down
// for good. The record stays, without content. The caller removes the reference.
func (t *tx) markTakenDown(holder string) {
	abortDamagedIf(holder == "", "reference without a holder")
	switch id := holder[1:]; holder[0] {
	case holderBase:
		modifyRecord(t, binKey(id), func(b *Bin) { b.BaseTakenDown = true })
	case holderSchema:
		modifyRecord(t, schemaDocKey(id), func(d *SchemaDoc) { d.TakenDown = true })
	case holderVersion:
		modifyRecord(t, parseVersionHolderID(holder).key(), func(r *versionRecord) { r.TakenDown = true })
	default:
		table.AbortDamaged("holder %q", holder)
	}
}

// modifyRecord reads the record under the key k, lets the callback modify it, and writes it back. The
// record must exist.
func modifyRecord[T any](t *tx, k []byte, by func(*T)) {
	v, ok := table.Get[T](t, k)
	abortDamagedIf(!ok, fmt.Sprintf("no record under key %x", k))
	by(&v)
	table.Put(t, k, v)
}

// contentOfHolder returns the content of a bin, bin version or schema. `holder` names that record: one byte for its
// kind, followed by its id.
func contentOfHolder(r table.Reader, holder string) (h heldContent, found bool) {
	if holder == "" {
		return h, false
	}
	switch id := holder[1:]; holder[0] {
	case holderBase:
		b, ok := table.Get[Bin](r, binKey(id))
		return b.baseContent(), ok
	case holderSchema:
		d, ok := table.Get[SchemaDoc](r, schemaDocKey(id))
		return d.content(), ok
	case holderVersion:
		rec, ok := table.Get[versionRecord](r, parseVersionHolderID(holder).key())
		return heldContent{kind: refBin, holder: holder, cid: rec.CID, takenDown: rec.TakenDown}, ok
	}
	return h, false
}

// checkReferenceExists reports a problem if the reference that keeps the content h stored is missing. It skips content
// that the operator took down, whose reference was removed.
func (c *check) checkReferenceExists(h heldContent) {
	if !h.takenDown {
		c.expectReference(h.refID(), new(h.toRefRecord()), "the reference of %q to %s", h.holder, h.cid)
	}
}

// checkBinHolder reports a problem if the bin, version or schema doc to which a reference
// belongs does not exist or has other content.
func (c *check) checkBinHolder(id refID) {
	if h, ok := contentOfHolder(c.r, id.holder); !ok || h.takenDown || h.cid != id.cid {
		c.reportProblem("%q has a reference to %s, but no record", id.holder, id.cid)
	}
}
