package meta

import (
	"bytes"

	"ringbin/storage/access"
	"ringbin/storage/table"
)

// A deleted bucket lives on in its undo record, and in the bucket that undo makes of that, under any name. All of them
// have the same place, and their restrictions count as those of the bucket in the past state.

// heirRestrictions are those of the last undo record or restored bucket that continues a bucket.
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

// addUndoableBucket notices a deleted bucket in the past state. Its scope takes the place of its number.
func (r *Restrictions) addUndoableBucket(row displacedRow) {
	id := splitDisplacedKey(row.key)
	if id.group.place.kind != InBuckets {
		return
	}
	scope := row.decode().Bucket.Scope
	r.bucketOfPlace[place{InBucket, scope}] = scope
	r.deletedBuckets[id.name] = place{InBucket, scope}
	r.bucketRecords = append(r.bucketRecords, displacedRow{bytes.Clone(row.key), bytes.Clone(row.value)})
}

func (o observation) observeBucketRecord(name string, d displacedBucket) {
	if number, known := o.bucketOfPlace[place{InBucket, d.Scope}]; known {
		o.heirs[number] = restrictionsOfRecord(name, d)
	}
}

// observeHeir notices a bucket that undo has brought back, which alone has the place of an older one. It also notices one
// that the past state has deleted, and that has lived on in another history.
func (o observation) observeHeir(later Bucket) {
	number, known := o.bucketOfPlace[later.undoPlace()]
	hasReturned := known && number < later.Number
	if !hasReturned && o.deletedBuckets[later.Name] != later.undoPlace() {
		return
	}

	record := displacedBucket{Block: later.Block, DisablesACLs: later.Ownership == OwnershipEnforced, Denies: deniesOf(o.is, later)}
	o.heirs[number] = restrictionsOfRecord(later.Name, record)
	o.ancestors[later.Number] = number
}

// pastNumber returns the number under which the past state knows a later bucket.
func (r *Restrictions) pastNumber(later int64) int64 {
	if number, isHeir := r.ancestors[later]; isHeir {
		return number
	}
	return later
}

// restrictedRecord returns the undo record of a deleted bucket with its later restrictions, and whether they add any.
func (r *Restrictions) restrictedRecord(name string, d displacedBucket, level Level) (_ displacedBucket, differs bool) {
	own := restrictionsOfRecord(name, d)
	was := own.addTo(bucketAccess{}, name)
	both := r.heirs[d.Scope].addTo(was, name)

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
