package meta

import (
	"cmp"
	"encoding/binary"
	"strconv"
	"strings"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// A bucket may keep old versions of its objects. Three tables store the versions:
//
//	tableObjects   the newest version of each object, unless that is a delete marker
//	tableVersions  all older versions, and all delete markers
//	tableNulls     an index that finds an object's version with the S3 id "null" in tableVersions
//
// A listing of objects reads only tableObjects, so old versions and delete markers do not slow it down. A version id
// encodes Bucket.Number and Object.Sequence, so one read finds the version.

// Versioning says whether a bucket keeps old versions of its objects.
type Versioning uint8

const (
	// VersionsNever is the state of a bucket that never had versions.
	VersionsNever Versioning = iota
	// VersionsEnabled keeps each version until somebody deletes it by its id.
	VersionsEnabled
	// VersionsSuspended keeps old versions. Each new write replaces the version with the id "null".
	VersionsSuspended
)

// VersionNull is the id of a version that was written before versioning was enabled, or while it was suspended.
const VersionNull = "null"

// sequenceDigits is the number of base-36 digits that Object.Sequence takes at the end of a version id.
const sequenceDigits = 13

// VersionID returns the id of a version, or "" if the bucket never had versions.
func (b Bucket) VersionID(o Object) string {
	switch {
	case b.Versioning == VersionsNever:
		return ""
	case o.isNullVersion():
		return VersionNull
	}
	sequence := strconv.FormatInt(o.Sequence, numberBase)
	return strconv.FormatInt(b.Number, numberBase) + strings.Repeat("0", sequenceDigits-len(sequence)) + sequence
}

func (o Object) isNullVersion() bool { return o.Null || o.Sequence == 0 }

// IsVersionID reports whether a text can be the id of a version.
func IsVersionID(id string) bool {
	return id == VersionNull || id != "" && len(id) <= 32 && strings.Trim(id, "0123456789abcdefghijklmnopqrstuvwxyz") == ""
}

// parseVersionID extracts Object.Sequence from a version id. ok is false if the id is malformed or from another bucket.
func (b Bucket) parseVersionID(id string) (sequence int64, ok bool) {
	number, rest := id[:max(0, len(id)-sequenceDigits)], id[max(0, len(id)-sequenceDigits):]
	sequence, err := strconv.ParseInt(rest, numberBase, 64)
	return sequence, err == nil && sequence > 0 && number == strconv.FormatInt(b.Number, numberBase)
}

func noncurrentVersionsPrefix(bucket int64) keyBuilder { return key(tableVersions).u64(uint64(bucket)) }

// versionKey returns the key of a version that is not current. Newer ones sort first.
func versionKey(bucket int64, name string, sequence int64) []byte {
	return noncurrentVersionsPrefix(bucket).str(name).u64(^uint64(sequence))
}

func nullVersionKey(bucket int64, name string) []byte {
	return key(tableNulls).u64(uint64(bucket)).str(name)
}

// decodeNoncurrentVersion reads a row of tableVersions.
func decodeNoncurrentVersion(k, v []byte) *Object {
	o := table.Decode[Object](k, v)
	o.Key = nameFromVersionKey(k)
	return &o
}

// nameFromVersionKey extracts the object's name from a database key of tableVersions.
func nameFromVersionKey(k []byte) string { return string(k[1+8 : len(k)-8-1]) }

// currentVersion returns the current version of the object with this name, or nil.
func currentVersion(r table.Reader, b Bucket, name string) *Object {
	o, ok := table.Get[Object](r, b.objectKey(name))
	if !ok {
		return nil
	}
	o.Key = name
	return &o
}

// versionRowKey returns the database key of an object version: in tableObjects if it is current, else in tableVersions.
func versionRowKey(r table.Reader, bucket int64, name string, sequence int64) []byte {
	current := bucketObjectsPrefix(bucket).str(name)
	if o, ok := table.Get[Object](r, current); ok && o.Sequence == sequence {
		return current
	}
	return versionKey(bucket, name, sequence)
}

// readObjectVersion returns the version `id` of the named object, or its current version if id is "". It
// returns nil if there is none.
func readObjectVersion(r table.Reader, b Bucket, name, id string) *Object {
	current := currentVersion(r, b, name)
	if id == "" {
		return current
	}
	if id == VersionNull {
		return nullVersion(r, b, name, current)
	}
	sequence, ok := b.parseVersionID(id)
	if !ok {
		return nil
	}
	found := current
	if current == nil || current.Sequence != sequence {
		old, ok := table.Get[Object](r, versionKey(b.Number, name, sequence))
		if !ok {
			return nil
		}
		old.Key = name
		found = &old
	}
	if found.isNullVersion() {
		return nil
	}
	return found
}

// nullVersion returns the version of the named object that has the S3 version id "null", or nil if there is none.
func nullVersion(r table.Reader, b Bucket, name string, current *Object) *Object {
	if current != nil && current.isNullVersion() {
		return current
	}
	sequence, ok := table.Get[int64](r, nullVersionKey(b.Number, name))
	if !ok {
		return nil
	}
	k := versionKey(b.Number, name, sequence)
	o, ok := table.Get[Object](r, k)
	abortDamagedIf(!ok, "null version that is not there")
	o.Key = name
	return &o
}

// newestNoncurrent returns the newest noncurrent version or delete marker of the named object, or nil if there is none.
func newestNoncurrent(r table.Reader, b Bucket, name string) (newest *Object) {
	if b.Versions == 0 {
		return nil
	}
	of := noncurrentVersionsPrefix(b.Number).str(name)
	table.ScanRange(r, of, table.PrefixEnd(of), func(k, v []byte) bool {
		newest = decodeNoncurrentVersion(k, v)
		return false
	})
	return newest
}

// assignVersionSequence assigns the next sequence number to the new object version o. It returns the version that o
// overwrites, or nil if o overwrites none. `current` is the object's current version, or nil. `in` may be nil.
func (t *tx) assignVersionSequence(b Bucket, current, o *Object, in *Import) (replaced *Object) {
	next := nextCounterValue(t, b.Sequence)
	if !o.Marker && t.level() >= Level8 {
		continueFile(o, cmp.Or(current, t.resumed), next)
	}
	if b.Versioning == VersionsNever {
		return current
	}
	o.Sequence, o.Null = next, b.Versioning == VersionsSuspended
	if in != nil {
		o.Null = in.Null
	}
	if !o.Null {
		return nil
	}
	return nullVersion(t, b, o.Key, current)
}

// putCurrentVersion stores o as the object's current version; any previous one must have been removed first. It updates
// the counters in b, and the caller must store b.
func (t *tx) putCurrentVersion(b *Bucket, o Object) {
	b.Sequence = max(b.Sequence, o.Sequence, o.File)
	b.Objects++
	t.countExtraItems(b, itemsOf(&o)-1)
	b.Bytes += o.Size
	t.counts.Objects++
	table.Put(t, b.objectKey(o.Key), o)
}

// uncountCurrentVersion subtracts a current version from the counters. The caller replaces or deletes its row.
func (t *tx) uncountCurrentVersion(b *Bucket, o Object) {
	b.Objects--
	t.countExtraItems(b, 1-itemsOf(&o))
	b.Bytes -= o.Size
	t.counts.Objects--
}

// putNoncurrentVersion stores an old version or a delete marker. It updates the counters in b; the caller must store b.
func (t *tx) putNoncurrentVersion(b *Bucket, o Object) {
	b.Sequence = max(b.Sequence, o.Sequence)
	b.Versions++
	t.countExtraItems(b, itemsOf(&o)-1)
	b.OldBytes += o.Size
	table.Put(t, versionKey(b.Number, o.Key, o.Sequence), o)
	if o.isNullVersion() {
		table.Put(t, nullVersionKey(b.Number, o.Key), o.Sequence)
	}
}

// removeNoncurrentVersion removes an old version or a delete marker, and subtracts it from the bucket's counters.
func (t *tx) removeNoncurrentVersion(b *Bucket, o Object) {
	b.Versions--
	t.countExtraItems(b, 1-itemsOf(&o))
	b.OldBytes -= o.Size
	t.Del(versionKey(b.Number, o.Key, o.Sequence))
	if o.isNullVersion() {
		t.Del(nullVersionKey(b.Number, o.Key))
	}
}

// keepOrDropCurrentVersion prepares an object's existing versions for the write of a new one. It keeps `current`,
// the current version, as an old version, unless it is the one being overwritten. It discards `replaced`, the version
// being overwritten. Either may be nil. The caller must overwrite or delete the object's row in tableObjects.
func (t *tx) keepOrDropCurrentVersion(b *Bucket, current, replaced *Object) {
	if current != nil {
		t.uncountCurrentVersion(b, *current)
		if current != replaced {
			t.putNoncurrentVersion(b, *current)
		}
	}
	if replaced != nil && replaced != current {
		t.removeNoncurrentVersion(b, *replaced)
	}
}

// addDeleteMarker adds a delete marker as the newest version of the named object, and returns the marker. `current` is
// the object's current version, or nil. `in` may be nil. The caller must store b.
func (t *tx) addDeleteMarker(b *Bucket, name string, current *Object, in *Import) Object {
	m := Object{Key: name, Modified: t.now.Date, Marker: true}
	in.stamp(&m)
	m.References = quotaCostOfText(len(name) + len(m.Origin.ID))
	replaced := t.assignVersionSequence(*b, current, &m, in)
	t.keepOrDropCurrentVersion(b, current, replaced)
	if current != nil {
		t.Del(b.objectKey(name))
	}
	if replaced != nil {
		t.releaseVersionContent(*b, *replaced)
	}
	t.putNoncurrentVersion(b, m)
	t.chargeVersion(*b, &m, m.References) // no quota check: a full account must still be able to delete
	t.queueObjectEvents(*b, m, EventMarker)
	return m
}

// eraseVersion permanently deletes an object version. If it was the newest, the previous version becomes current,
// unless that is a delete marker. The caller must have checked the version's lock, and must store b.
func (t *tx) eraseVersion(b *Bucket, o Object) {
	t.removeVersion(b, o)
	if next := uncoveredVersion(t, *b, o.Key); next != nil {
		t.removeNoncurrentVersion(b, *next)
		t.putCurrentVersion(b, *next)
	}
}

// removeVersion permanently deletes an object version. The caller must deal with an [uncoveredVersion], and store b.
func (t *tx) removeVersion(b *Bucket, o Object) {
	current := currentVersion(t, *b, o.Key)
	if current != nil && current.Sequence == o.Sequence {
		t.uncountCurrentVersion(b, o)
		t.Del(b.objectKey(o.Key))
	} else {
		t.removeNoncurrentVersion(b, o)
	}
	t.releaseVersionContent(*b, o)
	t.queueObjectEvents(*b, o, EventDelete)
}

// uncoveredVersion returns the old version that has nothing above it, or nil. No command may leave one.
func uncoveredVersion(r table.Reader, b Bucket, name string) *Object {
	if b.Versions == 0 || currentVersion(r, b, name) != nil {
		return nil
	}
	if next := newestNoncurrent(r, b, name); next != nil && !next.Marker {
		return next
	}
	return nil
}

// keepHidden puts a delete marker above an [uncoveredVersion]. The caller must store b.
func (t *tx) keepHidden(b *Bucket, name string) {
	if uncoveredVersion(t, *b, name) != nil {
		t.addNumberedMarker(b, Object{Key: name})
	}
}

// addNumberedMarker makes m the newest version of a name without a current one, and returns its Sequence. It has an id even
// while versioning is suspended, because the id null would replace a version. The caller must store b.
func (t *tx) addNumberedMarker(b *Bucket, m Object) int64 {
	m.Marker, m.Modified, m.Sequence = true, t.now.Date, nextCounterValue(t, b.Sequence)
	m.References = quotaCostOfText(len(m.Key))
	t.putNoncurrentVersion(b, m)
	t.chargeVersion(*b, &m, m.References)
	t.queueObjectEvents(*b, m, EventMarker)
	return m.Sequence
}

// releaseVersionContent frees what a deleted object version used: its quota, and its reference to its content or upload
// parts.
func (t *tx) releaseVersionContent(b Bucket, o Object) {
	t.chargeVersion(b, &o, -o.References)
	switch {
	case o.Marker:
	case o.Upload != "":
		t.releaseUpload(o.Upload)
	default:
		t.dropContentRef(b.objectContentRef(o.Key, o))
	}
}

// VersionList is a request for one page of the object versions in a bucket.
type VersionList struct {
	Bucket, Prefix string
	Delimiter      string // as in [ObjectList]
	AfterKey       string // begin after all versions of this name, or after AfterVersion if that is set
	AfterVersion   string
	Limit          int   // number of versions and common prefixes together
	Now            int64 // in Unix milliseconds; as in [ObjectList]
	Detail         ListDetail
	Budget         Budget
	SkipsMax       int // as in [ObjectList]
}

// VersionPage is one page of a bucket's listing of object versions, sorted by object name and then newest first.
type VersionPage struct {
	Bucket   Bucket // zero if there is no such bucket
	Versions []ListedVersion
	Prefixes []string
	More     bool
	LastKey  string // the name of the last version, or the last common prefix
	Last     string // id of the last version; "" after a common prefix
}

// ListedVersion is one entry in a listing of object versions.
type ListedVersion struct {
	Object

	ID     string
	Latest bool // it is the newest one of its name
}

// ObjectVersions returns a page of the versions in a bucket. A common prefix costs only two seeks,
// however many names begin with it.
func (f *FSM) ObjectVersions(l VersionList) (page VersionPage, err error) {
	err = f.viewSnapshot("ObjectVersions", func(r table.Reader) {
		b, ok := buckets.Get(r, l.Bucket)
		if !ok {
			return
		}
		page.Bucket = b
		w := versionWalk{bucket: b, at: f.newListPosition(b, ObjectList{Prefix: l.Prefix, Delimiter: l.Delimiter, After: l.AfterKey, SkipsMax: l.SkipsMax})}
		l.AfterKey = w.at.after
		for i, rows := range []keyBuilder{bucketObjectsPrefix(b.Number), noncurrentVersionsPrefix(b.Number)} {
			of := rows.raw([]byte(l.Prefix))
			w.its[i] = table.Iterate(r, of, table.PrefixEnd(of))
			defer w.its[i].Close()
		}
		w.start(r, l)
		page.fill(&w, l, f.objectFilter(r, b, l.Detail, l.Budget))
	})
	return page, err
}

// versionWalk goes through the rows of tableObjects and tableVersions together.
type versionWalk struct {
	bucket Bucket
	at     listPosition
	its    [2]*table.Iterator
	last   string // name of the last version
}

// start positions both iterators at the first version of the page that l requests.
func (w *versionWalk) start(r table.Reader, l VersionList) {
	objects, versions := bucketObjectsPrefix(w.bucket.Number), noncurrentVersionsPrefix(w.bucket.Number)
	if l.AfterKey == "" {
		w.its[0].First()
		w.its[1].First()
		return
	}
	name := objects.str(l.AfterKey)
	if l.AfterVersion == "" {
		w.its[0].SeekGE(table.PrefixEnd(name))
		w.its[1].SeekGE(table.PrefixEnd(versions.str(l.AfterKey)))
		return
	}
	// The version l.AfterVersion may have been deleted since the previous page, so an older one may be current now.
	after, ok := w.bucket.parseVersionID(l.AfterVersion)
	if l.AfterVersion == VersionNull {
		var null *Object
		if null = readObjectVersion(r, w.bucket, l.AfterKey, VersionNull); null != nil {
			after, ok = null.Sequence, true
		}
	}
	if !ok { // the version's position is unknown: restart at the first version of the name
		w.its[0].SeekGE(name)
		w.its[1].SeekGE(versions.str(l.AfterKey))
		return
	}
	w.last = l.AfterKey
	if current := currentVersion(r, w.bucket, l.AfterKey); current != nil && current.Sequence >= after {
		name = table.PrefixEnd(name)
	}
	w.its[0].SeekGE(name)
	w.its[1].SeekGE(table.PrefixEnd(versionKey(w.bucket.Number, l.AfterKey, after)))
}

// next returns the version at the walk's position, and a function that advances to the following
// one. It returns nil at the end.
func (w *versionWalk) next() (o *Object, latest bool, step func()) {
	objects, versions := w.its[0], w.its[1]
	if versions.Valid() {
		o, step = decodeNoncurrentVersion(versions.Key(), versions.Value()), func() { versions.Next() }
	}
	if objects.Valid() {
		k := objects.Key()
		if name := string(k[1+8 : len(k)-1]); o == nil || name <= o.Key {
			current := table.Decode[Object](k, objects.Value())
			current.Key = name
			return &current, true, func() { objects.Next() }
		}
	}
	return o, o != nil && o.Key != w.last, step
}

// skipPrefix advances past all versions whose names begin with a prefix.
func (w *versionWalk) skipPrefix(prefix string) {
	w.its[0].SeekGE(table.PrefixEnd(bucketObjectsPrefix(w.bucket.Number).raw([]byte(prefix))))
	w.its[1].SeekGE(table.PrefixEnd(noncurrentVersionsPrefix(w.bucket.Number).raw([]byte(prefix))))
}

func (p *VersionPage) fill(w *versionWalk, l VersionList, accept func(*Object) bool) {
	for l.Limit > 0 {
		o, latest, step := w.next()
		if o == nil {
			return
		}
		folded := commonPrefix(o.Key, ObjectList{Prefix: l.Prefix, Delimiter: l.Delimiter})
		if w.at.hasListed(folded) {
			w.skipPrefix(folded)
			continue
		}
		if p.Bucket.Versioning == VersionsNever && p.Bucket.isObjectExpired(*o, l.Now) {
			if marker, ends := w.at.skipExpired(o.Key, folded); ends {
				p.LastKey, p.Last, p.More = marker, "", true
				return
			}
			step()
			continue
		}
		p.More = len(p.Versions)+len(p.Prefixes) == l.Limit || folded == "" && !accept(o) || folded != "" && !l.Budget.accepts(len(folded))
		if p.More {
			return
		}
		if folded != "" {
			p.Prefixes, p.LastKey, p.Last = append(p.Prefixes, folded), folded, ""
			w.skipPrefix(folded)
			continue
		}
		id := p.Bucket.VersionID(*o)
		if id == "" {
			id = VersionNull
		}
		p.Versions, p.LastKey, p.Last = append(p.Versions, ListedVersion{Object: *o, ID: id, Latest: latest}), o.Key, id
		w.last = o.Key
		step()
	}
}

// sequenceFromVersionKey extracts the version's sequence number from a database key of tableVersions.
func sequenceFromVersionKey(k []byte) int64 { return int64(^binary.BigEndian.Uint64(k[len(k)-8:])) }

// requireNotLocked refuses a client's deletion of a locked version, unless the client bypasses a lock in governance
// mode.
func (t *tx) requireNotLocked(h Header, b Bucket, o Object, bypass bool) {
	lock := o.Properties.Lock
	if !lock.isInForce(t.now.Settled) {
		return
	}
	refuseIf(lock.Hold || lock.Mode != LockGovernance, storage.KindForbidden, errcode.ObjectLocked)
	refuseIf(!bypass || !t.mayBypassGovernance(h, b, o.Key), storage.KindForbidden, errcode.ObjectLocked)
}
