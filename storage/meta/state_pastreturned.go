package meta

import (
	"bytes"
	"reflect"
	"slices"

	"ringbin/storage/access"
	"ringbin/storage/table"
)

// A deleted bucket lives on in its undo record, and in the bucket that undo makes of that, under any name. All of them
// have the same place, and their restrictions count as those of the bucket in the past state.

// bucketID identifies a bucket in all histories. Its number alone does not, because that counter goes back with a restore.
type bucketID struct {
	name            string
	number, created int64
}

func (b Bucket) identity() bucketID { return bucketID{b.Name, b.Number, b.Created} }

// ownedPlace tells apart the places that different histories have given to different accounts. A transfer changes a
// bucket's place, so that has only one owner.
type ownedPlace struct {
	owner string
	place place
}

func (b Bucket) ownedPlace() ownedPlace { return ownedPlace{b.Account, b.undoPlace()} }

// heirRestrictions are those of an undo record or restored bucket that continues a bucket.
type heirRestrictions struct {
	name        string
	ignoresACLs bool
	block       BlockFlags
	denies      access.Document
}

func restrictionsOfRecord(name string, d displacedBucket) heirRestrictions {
	h := heirRestrictions{name: name, ignoresACLs: d.DisablesACLs, block: d.Block.flags()}
	if d.Denies != nil {
		h.denies = *d.Denies
	}
	return h
}

// deniesFor returns the Deny statements for the name that the bucket has in the past state.
func (h heirRestrictions) deniesFor(name string) writtenPolicy {
	d, err := h.denies.DeniesFor(h.name, name)
	table.AbortOnError(err)
	return writtenPolicy{text: d.Text, statements: d.Statements}
}

// addTo returns the access to a bucket of the past state with these restrictions added.
func (h heirRestrictions) addTo(to bucketAccess, name string) bucketAccess {
	to.ignoresACLs = to.ignoresACLs || h.ignoresACLs
	to.block |= h.block
	to.policy = to.policy.withDenialsOf(h.deniesFor(name))
	return to
}

// addHeirsTo is [heirRestrictions.addTo] for all that has continued the bucket with a past number.
func (r *Restrictions) addHeirsTo(to bucketAccess, number int64, name string) bucketAccess {
	for _, h := range r.heirs[number] {
		to = h.addTo(to, name)
	}
	return to
}

func (r *Restrictions) addHeir(number int64, h heirRestrictions) {
	isKnown := func(known heirRestrictions) bool { return reflect.DeepEqual(known, h) }
	if !slices.ContainsFunc(r.heirs[number], isKnown) {
		r.heirs[number] = append(r.heirs[number], h)
	}
}

// addUndoableBucket notices a deleted bucket in the past state. Its scope takes the place of its number.
func (r *Restrictions) addUndoableBucket(row displacedRow) {
	id := splitDisplacedKey(row.key)
	if id.group.place.kind != InBuckets {
		return
	}
	scope := row.decode().Bucket.Scope
	r.bucketOfPlace[ownedPlace{id.group.owner, place{InBucket, scope}}] = scope
	r.compared[scope] = r.compared[scope] || r.scope == PastScope{}
	r.bucketRecords = append(r.bucketRecords, displacedRow{bytes.Clone(row.key), bytes.Clone(row.value)})
}

func (o observation) observeBucketRecord(id displacedID, d displacedBucket) {
	if number, known := o.bucketOfPlace[ownedPlace{id.group.owner, place{InBucket, d.Scope}}]; known {
		o.addHeir(number, restrictionsOfRecord(id.name, d))
	}
}

func (o observation) observeBucket(later Bucket) {
	number := o.pastNumberOf(later)
	o.bucketOfNumber[later.Number] = number
	if number == 0 {
		delete(o.bucketOfPlace, later.ownedPlace())
		return
	}
	o.bucketOfID[later.identity()] = number
	o.bucketOfPlace[later.ownedPlace()] = number

	if later.identity() == o.pastBuckets[number].identity() {
		o.buckets[number] = o.buckets[number].followedBy(readBucketAccess(o.is, later))
		return
	}
	record := displacedBucket{Block: later.Block, DisablesACLs: later.Ownership == OwnershipEnforced, Denies: deniesOf(o.is, later)}
	o.addHeir(number, restrictionsOfRecord(later.Name, record))
}

// pastNumberOf returns the number of the past bucket that a later one is or continues, or 0. A bucket continues another
// one in the same place: undo has brought back one of them, or it has lived on in another history. It can then add
// restrictions, but never a new owner.
func (r *Restrictions) pastNumberOf(later Bucket) int64 {
	if number, known := r.bucketOfID[later.identity()]; known {
		return number
	}
	if _, reusesNumber := r.pastBuckets[later.Number]; reusesNumber && later.Undo.Scope == 0 {
		return 0
	}
	return r.bucketOfPlace[later.ownedPlace()]
}

// restrictedRecord returns the undo record of a deleted bucket with its later restrictions, and whether they add any.
func (r *Restrictions) restrictedRecord(name string, d displacedBucket, level Level) (_ displacedBucket, differs bool) {
	own := restrictionsOfRecord(name, d)
	was := own.addTo(bucketAccess{}, name)
	both := r.addHeirsTo(was, d.Scope, name)

	if both.block != was.block {
		d.Block, differs = NewPublicBlock(both.block), true
	}
	if level < Level8 {
		return d, differs
	}
	if both.ignoresACLs != was.ignoresACLs {
		d.DisablesACLs, differs = true, true
	}
	if !both.policy.equal(was.policy) {
		d.Denies, differs = &access.Document{Text: both.policy.text, Statements: both.policy.statements}, true
	}
	return d, differs
}

// keepBucketRecords restricts the deleted buckets that were brought back and restricted later.
func (a *amendment) keepBucketRecords() {
	for _, row := range a.restrictions.bucketRecords {
		d, name := row.decode(), splitDisplacedKey(row.key).name
		if restricted, differs := a.restrictions.restrictedRecord(name, *d.Bucket, a.level()); differs {
			d.Bucket = &restricted
			a.replaceDisplaced(row, d)
			a.changedInBucket("bucket", name, name, "has its later restrictions if undo brings it back")
		}
	}
}
