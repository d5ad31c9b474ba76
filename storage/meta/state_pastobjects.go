package meta

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"ringbin/storage/table"
)

// bucketEntry is the name of an object in the bucket that has a number in the past state.
type bucketEntry struct {
	bucket int64
	name   string
}

type objectVersion struct {
	bucketEntry

	sequence int64
}

// withoutACL is the ACL that a deletion leaves of a public one, as in an undo.
var withoutACL = ObjectProperties{Access: AccessAsBucket}

// isMorePrivateThan reports whether the ACL of s opens an object less widely than that of `other`.
func (s ObjectProperties) isMorePrivateThan(other ObjectProperties) bool {
	if s.Access == AccessPublic && other.Access == AccessPublic {
		return other.AnyHost && !s.AnyHost
	}
	order := []ObjectAccess{AccessPrivate, AccessAsBucket, AccessPublic}
	return slices.Index(order, s.Access) < slices.Index(order, other.Access)
}

func (n bucketEntry) compare(other bucketEntry) int {
	return cmp.Or(cmp.Compare(n.bucket, other.bucket), cmp.Compare(n.name, other.name))
}

func (v objectVersion) compareVersions(other objectVersion) int {
	return cmp.Or(v.compare(other.bucketEntry), cmp.Compare(v.sequence, other.sequence))
}

// tighten stores an ACL, unless the stored one is as private.
func tighten[K comparable](acls map[K]ObjectProperties, id K, acl ObjectProperties) {
	if own, found := acls[id]; !found || acl.isMorePrivateThan(own) {
		acls[id] = acl
	}
}

// nameFromObjectRow returns the name in a key of tableObjects or tableVersions.
func nameFromObjectRow(k []byte) string {
	const nameStart = 1 + 8 // after the table and the number of the bucket
	if k[0] == tableVersions {
		return nameFromVersionKey(k)
	}
	return string(k[nameStart : len(k)-1])
}

// entryOfRow translates the key of a later object or version.
func (r *Restrictions) entryOfRow(k []byte) (_ bucketEntry, isCompared bool) {
	number := r.bucketOfNumber[int64(binary.BigEndian.Uint64(k[1:]))]
	return bucketEntry{number, nameFromObjectRow(k)}, r.compared[number]
}

func (o observation) observeObjects() {
	countRecords(o.is, tableBuckets, func(b Bucket) {
		if o.compared[o.bucketOfNumber[b.Number]] {
			o.observeRows(noncurrentVersionsPrefix(b.Number), bucketObjectsPrefix(b.Number))
		}
	})
}

func (o observation) observeObjectRow(k, v []byte) {
	switch id, isCompared := o.entryOfRow(k); {
	case !isCompared:
	case k[0] == tableObjects:
		later := table.Decode[Object](k, v)
		o.observeCurrent(id, later)
		o.observeMove(id, later)
	default:
		o.observeNoncurrent(id, table.Decode[Object](k, v))
	}
}

func (o observation) observeRemovedRow(k []byte) {
	if id, isCompared := o.entryOfRow(k); isCompared {
		o.observeDeletion(id)
	}
}

func (o observation) observeObjectRecord(record displacedID, d displacedObject) {
	id := o.displacedName(record)
	switch {
	case d.IsVersion: // the record has no ACL
	case record.what == wasErased:
		o.observeNoncurrent(id, d.Was)
	default:
		o.observeCurrent(id, d.Was)
		o.observeMove(id, d.Was)
	}
	if record.what == wasDeleted {
		o.observeDeletion(id)
	}
}

func (o observation) pastCurrent(id bucketEntry) (Object, bool) {
	return table.Get[Object](o.was, bucketObjectsPrefix(id.bucket).str(id.name))
}

func (o observation) pastNoncurrent(id bucketEntry, sequence int64) (_ Object, found bool) {
	if o.pastBuckets[id.bucket].Versions == 0 {
		return Object{}, false
	}
	return table.Get[Object](o.was, versionKey(id.bucket, id.name, sequence))
}

func (o observation) observeNoncurrent(id bucketEntry, later Object) {
	if later.Marker {
		return
	}
	was, found := o.pastNoncurrent(id, later.Sequence)
	if !found {
		was, found = o.pastCurrent(id)
	}
	if found && was.Sequence == later.Sequence {
		o.compareVersions(id, was, later)
	}
}

// compareVersions stores or lifts the restriction of a past version, if the later one has its content.
func (o observation) compareVersions(id bucketEntry, was, later Object) {
	if was.ETag == later.ETag {
		storeIf(later.Properties.isMorePrivateThan(was.Properties), o.versions, objectVersion{id, was.Sequence}, later.Properties.ACL())
	}
}

// observeCurrent also compares different versions, because clients make an object private by uploading it again, or by
// copying it onto itself.
func (o observation) observeCurrent(id bucketEntry, later Object) {
	was, found := o.pastCurrent(id)
	if !found || was.Sequence != later.Sequence {
		if same, exists := o.pastNoncurrent(id, later.Sequence); exists {
			o.compareVersions(id, same, later)
		}
	}
	if isUncovered := later.Sequence < was.Sequence; isUncovered { // by the deletion of the newer version
		return
	}

	restricts := later.Properties.isMorePrivateThan(was.Properties)
	switch {
	case !o.undoableNames[id]:
	case restricts && later.Properties.Access == AccessPrivate: // undo drops a public ACL anyway
		o.closed[id] = map[string]bool{}
	case o.closed[id] != nil && later.Properties.Access != AccessPrivate:
		o.closed[id][later.ETag] = true
	}

	switch {
	case !found:
	case was.ETag == later.ETag:
		storeIf(restricts, o.names, id, later.Properties.ACL())
		o.compareVersions(id, was, later)
	case restricts:
		tighten(o.names, id, later.Properties.ACL())
	}
}

func (o observation) observeDeletion(id bucketEntry) {
	if was, _ := o.pastCurrent(id); was.Properties.Access == AccessPublic {
		tighten(o.names, id, withoutACL)
	}
}

// observeMissingObjects notices the objects and versions with a public ACL that the later state lacks.
func (o observation) observeMissingObjects() {
	successors := map[int64]Bucket{}
	countRecords(o.is, tableBuckets, func(b Bucket) {
		number := o.bucketOfNumber[b.Number]
		if _, isTaken := successors[number]; !isTaken || b.identity() == o.pastBuckets[number].identity() {
			successors[number] = b
		}
	})

	for number := range o.pastBuckets {
		publishes, isKnown := o.publishes[number]
		if o.compared[number] && (publishes || !isKnown) {
			o.publishes[number] = o.observeMissingFrom(number, successors[number])
		}
	}
}

// observeMissingFrom compares a past bucket with the later one, which is zero if there is none.
func (o observation) observeMissingFrom(number int64, later Bucket) (publishes bool) {
	visit := func(k, v []byte) bool {
		was := table.Decode[Object](k, v)
		if was.Properties.Access != AccessPublic {
			return true
		}
		publishes = true

		id, isCurrent := bucketEntry{number, nameFromObjectRow(k)}, k[0] == tableObjects
		current := currentVersion(o.is, later, id.name)
		isStillCurrent := current != nil && (current.Sequence == was.Sequence || isCurrent && current.ETag == was.ETag)
		switch {
		case isStillCurrent:
		case isCurrent && current == nil:
			tighten(o.names, id, withoutACL)
		case !table.Has(o.is, versionKey(later.Number, id.name, was.Sequence)):
			tighten(o.versions, objectVersion{id, was.Sequence}, withoutACL)
		}
		return true
	}
	table.Scan(o.was, bucketObjectsPrefix(number), visit)
	table.Scan(o.was, noncurrentVersionsPrefix(number), visit)
	return publishes
}

func (a *amendment) keepObjects() {
	acls := maps.Clone(a.restrictions.versions)
	for id, acl := range a.restrictions.names {
		if current := currentVersion(a, Bucket{Number: id.bucket}, id.name); current != nil {
			tighten(acls, objectVersion{id, current.Sequence}, acl)
		}
	}

	for _, version := range slices.SortedFunc(maps.Keys(acls), objectVersion.compareVersions) {
		a.restrictVersion(version, acls[version])
	}
}

// restrictVersion gives a version an ACL, unless its own is as private.
func (a *amendment) restrictVersion(version objectVersion, acl ObjectProperties) {
	row := versionRowKey(a, version.bucket, version.name, version.sequence)
	o, found := table.Get[Object](a, row)
	if !found || !acl.isMorePrivateThan(o.Properties) {
		return
	}
	o.Properties.Access, o.Properties.AnyHost = acl.Access, acl.AnyHost
	table.Put(a, row, o)

	b := a.restrictions.pastBuckets[version.bucket]
	text := [...]string{AccessAsBucket: "without its public ACL", AccessPublic: "public only at the S3 domain", AccessPrivate: "private"}[acl.Access]
	a.changedObject(objectChange{b.Name, text}, version.name, b.VersionID(o))
}

// objectsListedMax is how many objects with the same change are listed by name in each bucket.
const objectsListedMax = 20

type objectChange struct{ bucket, text string }

// objectChanges counts the objects with the same change. `summary` is the position of the line for the unlisted ones.
type objectChanges struct{ count, summary int }

// changedObject lists an object, or counts it if enough like it are listed.
func (a *amendment) changedObject(c objectChange, name, versionID string) {
	all := a.objectChanges[c]
	all.count++
	switch unlisted := all.count - objectsListedMax; {
	case unlisted <= 0 && versionID == "":
		a.changedInBucket("object", c.bucket+"/"+name, c.bucket, c.text)
	case unlisted <= 0:
		a.changedInBucket("object", c.bucket+"/"+name, c.bucket, c.text+" (version "+versionID+")")
	case unlisted == 1:
		all.summary = len(a.found)
		a.changedInBucket("bucket", c.bucket, c.bucket, "1 more object: "+c.text)
	default:
		a.found[all.summary].Text = fmt.Sprintf("%d more objects, each: %s", unlisted, c.text)
	}
	a.objectChanges[c] = all
}
