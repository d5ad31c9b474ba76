package meta

import (
	"ringbin/storage"
	"ringbin/storage/table"
)

// Most content is used by only one upload, paste, bin or note, and so has only one
// reference. That reference is stored in the record of the content, which saves a row
// in tableRefs and in its indexes. When content gets a second reference, both are
// stored in tableRefs, with index rows by content. References then stay there until the
// content has none left. So if a record contains the only reference, its References is
// 1, and the content has no rows in tableRefs and in those indexes.

// onlyRef is a content's only reference, stored in the content's record without the CID. Kind 0 means none.
type onlyRef struct {
	Kind   byte      `cbor:"1,keyasint"`
	Holder string    `cbor:"2,keyasint,omitempty"`
	Ref    refRecord `cbor:"3,keyasint"`
}

func (o onlyRef) id(cid storage.CID) refID { return refID{cid: cid, kind: o.Kind, holder: o.Holder} }

func (o onlyRef) is(id refID) bool { return o.Kind == id.kind && o.Holder == id.holder }

// reference returns the reference `id` to this record's content. A content's only reference is stored
// in the record itself; otherwise it is read from tableRefs.
func (b blobRecord) reference(r table.Reader, id refID) (refRecord, bool) {
	switch {
	case b.Only.is(id):
		return b.Only.Ref, true
	case b.Only.Kind != 0 || b.References == 0:
		return refRecord{}, false
	}
	return table.Get[refRecord](r, id.key())
}

// placeRef stores a reference in the record of its content or in tableRefs. old
// is the reference that it replaces, or nil.
func (t *tx) placeRef(b *blobRecord, id refID, r refRecord, old *refRecord) {
	if old == nil && b.References == 0 || b.Only.is(id) {
		b.Only = onlyRef{Kind: id.kind, Holder: id.holder, Ref: r}
		return
	}
	if first := b.Only; first.Kind != 0 {
		b.Only = onlyRef{}
		t.putRow(first.id(id.cid), first.Ref, nil)
	}
	t.putRow(id, r, old)
}

// putRow writes a reference to tableRefs, and to the indexes that sort the references of one CID by time.
func (t *tx) putRow(id refID, r refRecord, old *refRecord) {
	if old != nil {
		t.dropAll(id.contentIndexes(*old))
	}
	table.Put(t, id.key(), r)
	t.addAll(id.contentIndexes(r))
}

// eachReference calls each for every reference: first for those in tableRefs, then for
// those in records of content.
func eachReference(r table.Reader, each func(id refID, ref refRecord)) {
	table.Scan(r, []byte{tableRefs}, func(k, v []byte) bool {
		each(splitRefID(k[1:]), table.Decode[refRecord](k, v))
		return true
	})
	table.Scan(r, []byte{tableBlobs}, func(k, v []byte) bool {
		if b := table.Decode[blobRecord](k, v); b.Only.Kind != 0 {
			each(b.Only.id(cidIn(k[1:])), b.Only.Ref)
		}
		return true
	})
}
