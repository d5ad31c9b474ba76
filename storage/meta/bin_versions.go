package meta

import (
	"encoding/binary"

	"ringbin/storage"
	"ringbin/storage/table"
)

// ClearVersions removes all versions of a bin in one step. It changes nothing if
// the bin has none. Applying it returns a [Cleared].
type ClearVersions struct {
	ID             string `cbor:"1,keyasint"`
	PreserveLatest bool   `cbor:"2,keyasint,omitempty"` // first make the latest version the new base
	IfMatch        *Match `cbor:"3,keyasint,omitempty"`
}

// Cleared is the result of ClearVersions.
type Cleared struct {
	Bin      Bin   `cbor:"1,keyasint"`           // the bin after the change
	Versions int64 `cbor:"2,keyasint,omitempty"` // number of versions before; 0: nothing was changed
	Deleted  int64 `cbor:"3,keyasint,omitempty"` // number of versions that were deleted: all, or all but the one that became the base
}

// BinVersion is the content of a bin in one version.
type BinVersion struct {
	Bin     Bin   // the bin itself, in the same state; set even if it has no such version
	Version int64 // 0: the base
	CID     storage.CID
	Blocked bool // taken down: not served
}

// Latest is a version number that selects the newest version of a bin, or its base if
// it has no versions.
const Latest int64 = -1

// versionID identifies a version of a bin. Version numbers restart when all versions are deleted, so the id includes
// how often that had happened before ([Bin].Clearings).
type versionID struct {
	bin      string
	clearing uint64
	n        int64
}

// versionRecord is a stored version.
type versionRecord struct {
	CID       storage.CID `cbor:"1,keyasint"`
	TakenDown bool        `cbor:"2,keyasint,omitempty"` // taken down, and its bytes are erased
}

func binVersionsPrefix(bin string, clearing uint64) keyBuilder {
	return key(tableBinVersions).str(bin).u64(clearing)
}

func (v versionID) key() []byte { return binVersionsPrefix(v.bin, v.clearing).u64(uint64(v.n)) }

func (b Bin) versionID(n int64) versionID { return versionID{bin: b.ID, clearing: b.Clearings, n: n} }

// versionContent returns the content of version n of a bin. Version 0 is its
// base.
func (b Bin) versionContent(n int64, r versionRecord) heldContent {
	if n == 0 {
		return b.baseContent()
	}
	return heldContent{kind: refBin, holder: versionHolderID(b.versionID(n)), account: b.Account, cid: r.CID, takenDown: r.TakenDown}
}

// readVersionContent reads version n of a bin from the database and returns its content. Version 0 is the base.
func (b Bin) readVersionContent(r table.Reader, n int64) heldContent {
	if n == 0 {
		return b.baseContent()
	}
	rec, ok := table.Get[versionRecord](r, b.versionID(n).key())
	abortDamagedIf(!ok, "bin without its version")
	return b.versionContent(n, rec)
}

// setVersionContent sets the content of version n of a bin to cid. Version 0 is stored in b itself, so the caller must
// then store b. `content` is the blob record of cid, and `known` is false if that record is not stored yet. `old` is
// the replaced content, or nil. `class` selects the quota counters that the new content is charged to.
//
//nolint:revive // the parts of one decision; a struct of them would have no other use
func (t *tx) setVersionContent(b *Bin, n int64, cid storage.CID, taken bool, class usageClass, content blobRecord, known bool, old *heldContent) {
	r := versionRecord{CID: cid, TakenDown: taken}
	if n == 0 {
		b.Base, b.BaseTakenDown = cid, taken
	} else {
		table.Put(t, b.versionID(n).key(), r)
	}
	h := b.versionContent(n, r)
	h.class = class
	t.addContentRef(h, content, known, old)
}

func (t *tx) clearVersions(h Header, c ClearVersions) Cleared {
	b := t.requireBin(h, c.ID)
	c.IfMatch.requireRevision(b)
	if b.Versions == 0 {
		return Cleared{Bin: b}
	}
	res := Cleared{Versions: b.Versions, Deleted: b.Versions}
	if c.PreserveLatest {
		res.Deleted--
		t.makeLatestVersionBase(&b)
	}
	t.scheduleVersionRemoval(b)
	t.raiseRevision(&b)
	b.Clearings++
	b.Versions = 0
	res.Bin = b
	bins.put(t, b)
	return res
}

// makeLatestVersionBase makes a bin's latest version its base (version 0). It does not check the quota, although
// the content counts twice until the versions are removed.
func (t *tx) makeLatestVersionBase(b *Bin) {
	latest := b.readVersionContent(t, b.Versions)
	content, known := readBlobRecord(t, latest.cid)
	base := b.baseContent()
	t.setVersionContent(b, 0, latest.cid, latest.takenDown, classNone, content, known, &base)
}

// scheduleVersionRemoval schedules the removal of all versions of a bin. Later [Sweep] commands
// remove them, because there may be too many for one command.
func (t *tx) scheduleVersionRemoval(b Bin) {
	if b.Versions == 0 {
		return
	}
	t.scheduleRemoval(t.now.Settled, dueVersions, versionCleanupJobID(b.ID, b.Clearings))
}

// versionCleanupJobID returns the id of the scheduled job (a row of tableDue) that removes a bin's deleted versions.
// `clearing` is the value that Bin.Clearings had when those versions were created.
func versionCleanupJobID(bin string, clearing uint64) []byte {
	return keyBuilder(nil).str(bin).u64(clearing)
}

func splitVersionCleanupJobID(id []byte) (bin string, clearing uint64) {
	if len(id) < 1+8 || id[len(id)-9] != 0 {
		table.AbortDamaged("versions %x", id)
	}
	return string(id[:len(id)-9]), binary.BigEndian.Uint64(id[len(id)-8:])
}

// removeDetachedVersions removes up to `limit` versions that no longer belong to their bin, and returns the
// number of removed records. After the last version it also deletes `row`, the key in tableDue that
// scheduled the removal.
func (t *tx) removeDetachedVersions(row, id []byte, limit int) int {
	bin, clearing := splitVersionCleanupJobID(id)
	prefix := binVersionsPrefix(bin, clearing)
	keys := table.Keys(t, prefix, table.PrefixEnd(prefix), limit)
	for _, k := range keys {
		t.removeDetachedVersion(k)
	}
	if len(keys) == limit {
		return limit // there may be more
	}
	t.Del(row)
	return len(keys) + 1
}

func (t *tx) removeDetachedVersion(k []byte) {
	v := splitVersionKey(k)
	r, ok := table.Get[versionRecord](t, k)
	abortDamagedIf(!ok, "version that is not there")
	t.keepPart(binPartList(v.bin, v.clearing), Part{Number: v.n, CID: r.CID, TakenDown: r.TakenDown})
	if !r.TakenDown {
		id := refID{cid: r.CID, kind: refBin, holder: versionHolderID(v)}
		ref, ok := t.findReference(id)
		abortDamagedIf(!ok, "version without its reference")
		t.dropRef(id, ref)
	}
	t.Del(k)
}

func splitVersionKey(k []byte) versionID {
	const numbers = 8 + 8
	if len(k) < 1+1+numbers || k[len(k)-numbers-1] != 0 {
		table.AbortDamaged("key %x", k)
	}
	return versionID{
		bin:      string(k[1 : len(k)-numbers-1]),
		clearing: binary.BigEndian.Uint64(k[len(k)-numbers:]),
		n:        int64(binary.BigEndian.Uint64(k[len(k)-8:])),
	}
}

// BinVersion returns version n of a bin: 0 is its base, [Latest] the newest
// version.
func (f *FSM) BinVersion(id string, n int64) (v BinVersion, found bool, err error) {
	err = f.viewSnapshot("BinVersion", func(r table.Reader) {
		v, found = readBinVersion(r, id, n)
	})
	return v, found, err
}

func readBinVersion(r table.Reader, id string, n int64) (v BinVersion, found bool) {
	b, ok := readBin(r, id)
	if !ok {
		return v, false
	}
	v.Bin = b
	if n == Latest {
		n = b.Versions
	}
	if n < 0 || n > b.Versions {
		return v, false
	}
	h := b.readVersionContent(r, n)
	v.Version, v.CID, v.Blocked = n, h.cid, h.takenDown
	if !v.Blocked {
		v.Blocked = isTakenDown(r, h.cid)
	}
	return v, true
}

// isTakenDown reports whether content is taken down. Most clusters have no takedowns, which saves the read.
func isTakenDown(r table.Reader, cid storage.CID) bool {
	if table.IsUnused(r, tableTakedowns) {
		return false
	}
	b, _ := readBlobRecord(r, cid)
	return b.Blocked
}

// checkVersions checks that the reference to the content of each version exists. Each
// version must belong to its bin, or its removal must be scheduled.
func (c *check) checkVersions() {
	forEachRecord(c, tableBinVersions, func(k []byte, r versionRecord) {
		v := splitVersionKey(k)
		if !r.TakenDown {
			id := refID{cid: r.CID, kind: refBin, holder: versionHolderID(v)}
			c.expectReference(id, nil, "the reference of %q to %s", id.holder, id.cid)
		}
		b, ok := bins.Get(c.r, v.bin)
		if ok && b.Clearings == v.clearing && v.n >= 1 && v.n <= b.Versions || c.isRemovalScheduled(dueVersions, versionCleanupJobID(v.bin, v.clearing)) {
			return
		}
		c.reportProblem("version %d of bin %s does not belong to the bin, and its removal is not scheduled", v.n, v.bin)
	})
}

// isVersionCleanupJobValid reports whether a scheduled job that removes bin versions is valid. Either the bin was
// deleted, or a ClearVersions command has deleted these versions.
func (c *check) isVersionCleanupJobValid(id []byte) bool {
	bin, clearing := splitVersionCleanupJobID(id)
	b, ok := bins.Get(c.r, bin)
	return !ok || b.Clearings > clearing
}
