package meta

import (
	"bytes"
	"slices"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// Referenced content has exactly one form at each log index: whole replicas, or six shards (invariant I21). The form
// changes in three ways:
//
//   - [SetForm] changes it in any direction, with fresh receipts for the new form in both rings.
//   - An upload makes it replicas. It has fresh receipts for them, and must not rest on shards that may be damaged.
//     Commands without receipts, such as [CopyObject], leave the form alone. So do those with [ShardReceipts].
//   - A restore makes it replicas for all content, because a backup has no shards. It raises codingRecord.Restores.

// shardRecord describes the most recent shards of some content. It is zero if the content was never coded.
type shardRecord struct {
	Scheme storage.Scheme `cbor:"1,keyasint,omitempty"`
	Hashes []byte         `cbor:"2,keyasint,omitempty"` // storage.ShardHashBytes for each shard
	// Current is codingRecord.Restores + 1 while these shards are the content's form.
	Current uint64 `cbor:"3,keyasint,omitempty"`
	Since   int64  `cbor:"4,keyasint,omitempty"` // running time when the form last changed
}

// IsZero makes the CBOR option omitzero work although the struct is not comparable.
func (s shardRecord) IsZero() bool { return s.Scheme == storage.Replicated }

// codingRecord exists once any content has been coded.
type codingRecord struct {
	Restores uint64       `cbor:"1,keyasint,omitempty"` // since this record was created
	Coded    CodedContent `cbor:"2,keyasint"`
}

// CodedContent counts the referenced content whose form is shards.
type CodedContent struct {
	With33 CodedTally `cbor:"1,keyasint"`
	With42 CodedTally `cbor:"2,keyasint"`
}

// CodedTally is the number and size of the contents with one scheme.
type CodedTally struct {
	Contents int64 `cbor:"1,keyasint,omitempty"`
	Bytes    int64 `cbor:"2,keyasint,omitempty"` // of the content, not of its shards
}

// Contents returns the number of coded contents, with any scheme.
func (c CodedContent) Contents() int64 { return c.With33.Contents + c.With42.Contents }

// Bytes returns their size.
func (c CodedContent) Bytes() int64 { return c.With33.Bytes + c.With42.Bytes }

// plus adds content with a scheme if n is 1, and subtracts it if n is -1. Replicated content is not counted.
func (c CodedContent) plus(cid storage.CID, s storage.Scheme, n int64) CodedContent {
	tally := &c.With33
	switch s {
	case storage.Replicated:
		return c
	case storage.Scheme42:
		tally = &c.With42
	case storage.Scheme33:
	}
	tally.Contents, tally.Bytes = tally.Contents+n, tally.Bytes+n*cid.Size()
	return c
}

func readCodingRecord(r table.Reader) (codingRecord, bool) {
	return table.Get[codingRecord](r, singletonKey(singleCoding))
}

// hasCodedContent reports whether any referenced content has shards as its form.
func hasCodedContent(r table.Reader) bool {
	rec, _ := readCodingRecord(r)
	return rec.Coded.Contents() > 0
}

// scheme returns the scheme of the content's form, given codingRecord.Restores.
func (b blobRecord) scheme(restores uint64) storage.Scheme {
	if b.Shards.Current != restores+1 {
		return storage.Replicated
	}
	return b.Shards.Scheme
}

// countedScheme is like scheme, but returns Replicated for content that [CodedContent] does not count.
func (b blobRecord) countedScheme(restores uint64) storage.Scheme {
	if b.References == 0 {
		return storage.Replicated
	}
	return b.scheme(restores)
}

// names returns the names of the shards, or nil if the record is zero.
func (s shardRecord) names(cid storage.CID) (names []storage.CID) {
	for hash := range slices.Chunk(s.Hashes, storage.ShardHashBytes) {
		names = append(names, cid.Shard(s.Scheme, len(names), hash))
	}
	return names
}

func (c *cached) formOf(cid storage.CID, b blobRecord) storage.Form {
	return storage.Form{Content: cid, Scheme: b.scheme(c.restores), Shards: b.Shards.names(cid)}
}

// SetForm changes the form of referenced content. The proposer has checked that the blobs of the new form reproduce
// the CID. Applying it returns nothing.
type SetForm struct {
	CID    storage.CID    `cbor:"1,keyasint"`
	Scheme storage.Scheme `cbor:"2,keyasint,omitempty"`
	// Hashes has the [storage.CID.ShardHash] of each shard in turn. It is empty if the scheme is Replicated.
	Hashes []byte `cbor:"3,keyasint,omitempty"`
	// Receipts confirm every shard, or a write quorum of replicas.
	Receipts []storage.Receipt `cbor:"4,keyasint"`
}

func (t *tx) setForm(_ Header, c SetForm) none {
	coded := c.Scheme.IsCoded() && len(c.Hashes) == storage.ShardCount*storage.ShardHashBytes
	refuseInvalidIf(!coded && (c.Scheme != storage.Replicated || len(c.Hashes) > 0), "scheme", "0, or 3 or 4 with six hashes")
	refuseInvalidIf(c.CID.Size() < storage.CodedMin || c.CID.IsShard() || !c.CID.Storable(), "cid", "content of at least 2 MiB")
	b, _ := readBlobRecord(t, c.CID)
	refuseMissingIf(b.References == 0)
	if !coded {
		t.checkReceipts(c.CID, c.Receipts, b)
		t.makeReplicated(c.CID, &b)
		return none{}
	}
	shards := shardRecord{Scheme: c.Scheme, Hashes: c.Hashes, Current: t.cache.restores + 1}
	for _, name := range shards.names(c.CID) {
		t.checkReceipts(name, c.Receipts, b)
	}
	for _, ring := range []*storage.Ring{t.cache.ring, t.cache.next} {
		refuseIf(ring != nil && !ring.Protects(c.CID.Partition(), c.Scheme), storage.KindConflict, errcode.RingChanged)
	}
	t.changeForm(c.CID, &b, shards)
	return none{}
}

// ShardReceipts returns the receipts for a command that gives coded content a reference, and keeps its shards. The first
// of them confirms nothing. It names the content for [SummarizeEntry], because a shard's name has only a part of the CID.
func ShardReceipts(content storage.CID, ofShards []storage.Receipt) []storage.Receipt {
	return append([]storage.Receipt{{CID: content}}, ofShards...)
}

// areShardsConfirmed reports whether the content is coded, and [ShardReceipts] prove that its owners in each ring can
// reproduce it. A Condemn removes the shards from the record, and [storage.Standing.Fate] covers all other erasures.
//
// Unlike [SetForm], it does not need all shards, because no other form is given up. With a node down, the content is
// then as safe as all other coded content, and repair rebuilds what is missing once it has a reference.
func (t *tx) areShardsConfirmed(cid storage.CID, receipts []storage.Receipt, b blobRecord) bool {
	isWellFormed := len(receipts) > 0 && len(receipts) <= receiptsMax && receipts[0].CID == cid
	if !isWellFormed || !b.scheme(t.cache.restores).IsCoded() || t.cache.ring == nil {
		return false
	}

	form, condemned := t.cache.formOf(cid, b), t.lastCondemnation(b)
	hasConfirmed := func(o storage.RingNode, shard storage.CID) bool {
		return slices.ContainsFunc(receipts, func(r storage.Receipt) bool {
			return r.Node == o.ID && t.provesCopy(r, shard, condemned)
		})
	}
	if !t.cache.ring.HasEnoughOf(form, hasConfirmed) {
		return false
	}
	return t.cache.next == nil || t.cache.next.HasEnoughOf(form, hasConfirmed)
}

// makeReplicated makes replicas the form of content. The caller has checked their receipts.
func (t *tx) makeReplicated(cid storage.CID, b *blobRecord) {
	if b.scheme(t.cache.restores) != storage.Replicated {
		t.changeForm(cid, b, shardRecord{Scheme: b.Shards.Scheme, Hashes: b.Shards.Hashes})
	}
}

func (t *tx) changeForm(cid storage.CID, b *blobRecord, to shardRecord) {
	t.condemned = append(t.condemned, t.cache.formOf(cid, *b).Blobs()...)
	to.Since = t.now.Running
	b.Shards = to
	t.putBlob(cid, *b)
	t.committed = append(t.committed, t.cache.formOf(cid, *b).Blobs()...)
}

// updateCodedContent updates [CodedContent] after a change of a blob's record.
func (t *tx) updateCodedContent(cid storage.CID, old, now blobRecord) {
	was, is := old.countedScheme(t.cache.restores), now.countedScheme(t.cache.restores)
	if was == is {
		return
	}
	rec, _ := readCodingRecord(t)
	rec.Coded = rec.Coded.plus(cid, was, -1)
	rec.Coded = rec.Coded.plus(cid, is, 1)
	table.Put(t, singletonKey(singleCoding), rec)
}

// resetForms makes replicas the form of all content, without touching its records. The caller reloads the cache.
func (t *tx) resetForms() {
	if rec, ok := readCodingRecord(t); ok {
		table.Put(t, singletonKey(singleCoding), codingRecord{Restores: rec.Restores + 1})
	}
}

// requireShardPlaces refuses a new ring that would leave shards without an owner.
func (t *tx) requireShardPlaces(r *storage.Ring) {
	refuseIf(!r.HasShardPlaces() && hasCodedContent(t), storage.KindConflict, errcode.RingLacksShards)
}

// seekContent returns the content that a blob belongs to, and its record. The record is zero if there is none, and the
// content of a shard is then unknown. The iterator is over tableBlobs.
//
// A shard's name has only the start of its content's CID. Other records can have the same start, because a takedown
// accepts any CID, including a mistyped one. They can never have a reference, so the record with the strongest claim wins.
func seekContent(it *table.Iterator, name storage.CID) (cid storage.CID, b blobRecord) {
	if !name.IsShard() {
		if k := key(tableBlobs).cid(name); it.SeekGE(k) && bytes.Equal(it.Key(), k) {
			b = table.Decode[blobRecord](k, it.Value())
		}
		return name, b
	}
	prefix := key(tableBlobs).raw(name.ContentPrefix())
	for ok := it.SeekGE(prefix); ok && bytes.HasPrefix(it.Key(), prefix); ok = it.Next() {
		if other := table.Decode[blobRecord](it.Key(), it.Value()); other.claim() > b.claim() || cid.Inline() {
			cid, b = cidFromKey(it.Key()[1:]), other
		}
	}
	return cid, b
}

// claim ranks records by how strongly they ask nodes to keep shards.
func (b blobRecord) claim() int {
	switch {
	case b.References > 0:
		return 3
	case !b.Shards.IsZero():
		return 2
	case b.Unreferenced != 0:
		return 1
	}
	return 0
}

// Form returns the form of the content that a blob belongs to. Unknown content counts as replicated.
func (f *FSM) Form(name storage.CID) (form storage.Form, err error) {
	s := f.state.Load()
	err = f.view("Form", func(r table.Reader) {
		if !name.IsShard() {
			b, _ := readBlobRecord(r, name)
			form = s.formOf(name, b)
			return
		}
		it := table.Iterate(r, []byte{tableBlobs}, []byte{tableBlobs + 1})
		defer it.Close()
		form = s.formOf(seekContent(it, name))
	})
	return form, err
}

// CodedContent returns how much referenced content has shards as its form.
func (f *FSM) CodedContent() (c CodedContent, err error) {
	err = f.view("CodedContent", func(r table.Reader) {
		rec, _ := readCodingRecord(r)
		c = rec.Coded
	})
	return c, err
}

// firstCodableKey sorts before the records of all content that is large enough to be coded, and after all others.
var firstCodableKey = []byte{tableBlobs, 0, 0, 0, storage.CodedMin >> 16}

// scanLiveContent passes the stored content that is in use at the time `now` to `each`, until that returns false. It
// begins at the key `from`.
func (c *cached) scanLiveContent(r table.Reader, from []byte, now int64, each func(storage.Form) bool) {
	table.ScanRange(r, from, []byte{tableBlobs + 1}, func(k, v []byte) bool {
		cid, b := cidFromKey(k[1:]), table.Decode[blobRecord](k, v)
		return cid.Inline() || b.References == 0 || !b.isLiveAt(r, cid, now) || each(c.formOf(cid, b))
	})
}

// CodableContent is like [FSM.Blobs], but returns only content of at least [storage.CodedMin] bytes, with its form.
func (f *FSM) CodableContent(after *storage.CID, limit int, now int64) (forms []storage.Form, err error) {
	from, s := firstCodableKey, f.state.Load()
	if after != nil {
		from = key(tableBlobs).cid(*after).byte(0)
	}
	err = f.view("CodableContent", func(r table.Reader) {
		s.scanLiveContent(r, from, now, func(form storage.Form) bool {
			forms = append(forms, form)
			return len(forms) < limit
		})
	})
	return forms, err
}

// UnusedBlobs returns the blobs of content that has expired or was deleted, but that nodes may not erase yet. It examines
// `limit` records, and returns the last of them as `next` unless it has reached the end.
func (f *FSM) UnusedBlobs(after *storage.CID, limit int) (names []storage.CID, next *storage.CID, err error) {
	from, s, now := []byte{tableBlobs}, f.state.Load(), f.Now()
	if after != nil {
		from = key(tableBlobs).cid(*after).byte(0)
	}
	err = f.view("UnusedBlobs", func(r table.Reader) {
		table.ScanRange(r, from, []byte{tableBlobs + 1}, func(k, v []byte) bool {
			cid, b := cidFromKey(k[1:]), table.Decode[blobRecord](k, v)
			hasExpired := b.References > 0 && !b.isLiveAt(r, cid, now)
			if !cid.Inline() && (hasExpired || b.Unreferenced != 0) {
				names = append(names, s.formOf(cid, b).Blobs()...)
			}

			limit--
			if limit == 0 {
				next = &cid
			}
			return next == nil
		})
	})
	return names, next, err
}

// StoredBlobs is like [FSM.Blobs], but returns the blobs that nodes must store: the replicas of replicated content, and
// then the shards of coded content. That is the order of [storage.CID.Compare]. Content whose form changes during a
// listing may be omitted, but its new form is reported through Options.OnCommitted.
func (f *FSM) StoredBlobs(after *storage.CID, limit int, now int64) (names []storage.CID, err error) {
	s := f.state.Load()
	collect := func(coded bool) func(storage.Form) bool {
		return func(form storage.Form) bool {
			if form.Scheme.IsCoded() != coded {
				return true
			}
			for _, name := range form.Blobs() {
				if len(names) < limit && (after == nil || name.Compare(*after) > 0) {
					names = append(names, name)
				}
			}
			return len(names) < limit
		}
	}
	err = f.view("StoredBlobs", func(r table.Reader) {
		shardsFrom := firstCodableKey
		switch {
		case after == nil:
			s.scanLiveContent(r, []byte{tableBlobs}, now, collect(false))
		case after.IsShard():
			shardsFrom = key(tableBlobs).raw(after.ContentPrefix())
		default:
			s.scanLiveContent(r, key(tableBlobs).cid(*after), now, collect(false))
		}
		if len(names) < limit && hasCodedContent(r) {
			s.scanLiveContent(r, shardsFrom, now, collect(true))
		}
	})
	return names, err
}

// checkForms checks the records of shards, and compares them with [CodedContent] and the ring.
func (c *check) checkForms() {
	rec, _ := readCodingRecord(c.r)
	ring := readRing(c.r, singleRing)
	var found CodedContent
	forEachRecord(c, tableBlobs, func(k []byte, b blobRecord) {
		if b.Shards.IsZero() {
			return
		}
		cid, scheme := cidFromKey(k[1:]), b.countedScheme(rec.Restores)
		found = found.plus(cid, scheme, 1)
		switch {
		case !b.Shards.Scheme.IsCoded() || len(b.Shards.Hashes) != storage.ShardCount*storage.ShardHashBytes:
			c.reportProblem("%s has the scheme %d with %d bytes of hashes", cid, b.Shards.Scheme, len(b.Shards.Hashes))
		case scheme.IsCoded() && (ring == nil || len(ring.ShardOwners(cid.Partition())) == 0):
			c.reportProblem("%s is coded, and the ring has no places for its shards", cid)
		}
	})
	if found != rec.Coded {
		c.reportProblem("coded content is counted as %+v, and the records add up to %+v", rec.Coded, found)
	}
}
