package meta

import (
	"ringbin/storage"
	"ringbin/storage/table"
)

// Most content is used by only one upload, paste, bin or note, and so has only one reference. As an optimization, that
// reference is stored inline in the content's blobRecord, which saves a row in tableRefs and in its indexes. When a
// second reference is added, both move to tableRefs. References then stay there until the content has none left. So a
// blobRecord with an inline reference always has References == 1, and no rows in tableRefs or its indexes.

// onlyRef is a reference that is stored inline in a blobRecord, because the blob has no other. Kind is 0 if
// there is no inline reference.
type onlyRef struct {
	Kind   byte      `cbor:"1,keyasint"`
	Holder string    `cbor:"2,keyasint,omitempty"`
	Ref    refRecord `cbor:"3,keyasint"`
}

func (o onlyRef) id(cid storage.CID) refID { return refID{cid: cid, kind: o.Kind, holder: o.Holder} }

func (o onlyRef) matches(id refID) bool { return o.Kind == id.kind && o.Holder == id.holder }

// findReference looks up one of the references to the blob b. It is stored either inline in b.Only, if the blob has had
// no other, or in tableRefs.
func (b blobRecord) findReference(r table.Reader, id refID) (refRecord, bool) {
	switch {
	case b.Only.matches(id):
		return b.Only.Ref, true
	case b.Only.Kind != 0 || b.References == 0:
		return refRecord{}, false
	}
	return table.Get[refRecord](r, id.key())
}

// putReference stores a reference to the blob b: inline in b.Only if the blob has no other, and otherwise in tableRefs.
// `old` is the reference's previous value, or nil if it is new.
func (t *tx) putReference(b *blobRecord, id refID, r refRecord, old *refRecord) {
	if old == nil && b.References == 0 || b.Only.matches(id) {
		b.Only = onlyRef{Kind: id.kind, Holder: id.holder, Ref: r}
		return
	}
	if first := b.Only; first.Kind != 0 {
		b.Only = onlyRef{}
		t.putReferenceRow(first.id(id.cid), first.Ref, nil)
	}
	t.putReferenceRow(id, r, old)
}

// putReferenceRow writes a reference to tableRefs, and to the indexes that sort the references of one CID by time.
func (t *tx) putReferenceRow(id refID, r refRecord, old *refRecord) {
	if old != nil {
		t.dropIndexRows(id.contentIndexKeys(*old))
	}
	table.Put(t, id.key(), r)
	t.addIndexRows(id.contentIndexKeys(r))
}

// forEachReference calls each for every reference: first for those in tableRefs, then for
// those in records of content.
func forEachReference(r table.Reader, each func(id refID, ref refRecord)) {
	table.Scan(r, []byte{tableRefs}, func(k, v []byte) bool {
		each(splitRefID(k[1:]), table.Decode[refRecord](k, v))
		return true
	})
	table.Scan(r, []byte{tableBlobs}, func(k, v []byte) bool {
		if b := table.Decode[blobRecord](k, v); b.Only.Kind != 0 {
			each(b.Only.id(cidFromKey(k[1:])), b.Only.Ref)
		}
		return true
	})
}
