package meta

import (
	"cmp"

	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
)

// BucketUndo is what undo keeps in a bucket's record. It is stored from Level7 on.
//
// Deleting a version by its id is final, but it is also the only way to empty a versioned bucket. So such versions are
// recorded, and offered only if the bucket itself was deleted after that burst of deletions, and has been restored.
type BucketUndo struct {
	Off bool `cbor:"1,keyasint,omitempty"` // the owner wants deletions and overwrites to be final
	// Scope identifies the bucket's displaced records, or is 0 if its Number does. A restored bucket takes that of the
	// deleted one, and a new scope makes all records unreachable.
	Scope    int64 `cbor:"2,keyasint,omitempty"`
	Emptying Burst `cbor:"3,keyasint,omitzero"` // the latest deletions
	Emptied  Burst `cbor:"4,keyasint,omitzero"` // the deletions that preceded the bucket's own, if it was restored
	// Returned is when the bucket was restored with Deny statements, or 0. From Level8 on.
	Returned int64 `cbor:"5,keyasint,omitempty"`
	// DeletedAs is the name under which a restored bucket was deleted. From Level8 on.
	DeletedAs string `cbor:"6,keyasint,omitempty"`
}

// IsRestorationOf reports whether undo has made the bucket from a deleted one of this name. Below Level8, that is known
// only of a bucket that has kept its name.
func (b Bucket) IsRestorationOf(name string) bool {
	hasInheritedRecords := b.Undo.Scope != 0 && b.Undo.Scope < b.Number
	return hasInheritedRecords && cmp.Or(b.Undo.DeletedAs, b.Name) == name
}

// Burst is a series of deletions without a long pause. Its times are in Unix milliseconds, and inclusive.
type Burst struct {
	Since int64 `cbor:"1,keyasint,omitempty"`
	Until int64 `cbor:"2,keyasint,omitempty"`
	Count int64 `cbor:"3,keyasint,omitempty"`
}

const (
	burstPauseMax = 2 * 60_000  // milliseconds between two deletions of a burst; longer than a failover and its retries
	emptiedAgoMax = 60 * 60_000 // milliseconds between a burst and the deletion of the bucket that it has emptied
)

func (b *Burst) extend(now int64) {
	if now-b.Until > burstPauseMax {
		*b = Burst{Since: now}
	}
	b.Since = min(b.Since, now)
	b.Until = max(b.Until, now)
	b.Count++
}

// offers reports whether a row of the bucket is listed and can be restored.
func (u BucketUndo) offers(row rowOrder) bool {
	if u.Off {
		return false
	}
	return row.what != wasErased || u.Emptied.Since <= row.time && row.time <= u.Emptied.Until
}

func (b Bucket) undoPlace() place { return place{InBucket, cmp.Or(b.Undo.Scope, b.Number)} }

// abandonChanges makes a bucket's displaced records unreachable. Sweeps drop them in time. The caller must store b.
func (t *tx) abandonChanges(b *Bucket) {
	if t.level() >= Level7 {
		b.Undo = BucketUndo{Off: b.Undo.Off, Scope: t.incrementCounter(singleBucketNumber)}
	}
}

// SetBucketUndo turns undo on or off for a bucket. Turning it off also makes the earlier changes final. An S3 key
// may not send it. Applying it returns nothing.
type SetBucketUndo struct {
	Name string `cbor:"1,keyasint"`
	Off  bool   `cbor:"2,keyasint,omitempty"`
}

func (t *tx) setBucketUndo(h Header, c SetBucketUndo) none {
	b := t.requireManagedBucket(h, c.Name, access.PutExtension)
	refuseIf(!t.client(h).InPerson, storage.KindForbidden, errcode.AccessDenied)

	b.Undo.Off = c.Off
	if c.Off {
		t.abandonChanges(&b)
	}
	t.putBucket(b)
	return none{}
}

// displacedBucket has what returns with a deleted bucket: its records, and the settings that protect them. Access does
// not return, and neither do the rules that would delete or announce objects.
type displacedBucket struct {
	Scope   int64 `cbor:"1,keyasint"`
	Emptied Burst `cbor:"2,keyasint,omitzero"`

	Versioning Versioning       `cbor:"3,keyasint,omitempty"`
	Sequence   int64            `cbor:"4,keyasint,omitempty"` // so that no new version looks like a recorded one
	Locks      bool             `cbor:"5,keyasint,omitempty"`
	Encryption BucketEncryption `cbor:"6,keyasint,omitzero"`
	Block      PublicBlock      `cbor:"7,keyasint,omitempty"`
	QuotaBytes int64            `cbor:"8,keyasint,omitempty"` // the owner's; see [keptQuota] for the operator's

	// The fields below are set from Level8 on.

	Denies       *access.Document `cbor:"9,keyasint,omitempty"`
	DisablesACLs bool             `cbor:"10,keyasint,omitempty"`
	KnowsDenies  bool             `cbor:"11,keyasint,omitempty"` // distinguishes a bucket without a Deny from an older record
}

// rememberBucket must be called while the bucket still has its policy.
func (t *tx) rememberBucket(b Bucket) {
	if !t.remembersChangesIn(&b) || t.actor.Account != b.Account {
		return
	}

	d := displacedBucket{
		Scope: b.undoPlace().scope, Versioning: b.Versioning, Sequence: b.Sequence, Locks: b.Lock.On, Encryption: b.Encryption, Block: b.Block,
	}
	if t.now.Date-b.Undo.Emptying.Until <= emptiedAgoMax {
		d.Emptied = b.Undo.Emptying
	}
	if !b.QuotaByOperator {
		d.QuotaBytes = b.QuotaBytes
	}
	if t.level() >= Level8 {
		d.Denies, d.DisablesACLs = deniesOf(t, b), b.Ownership == OwnershipEnforced
		d.KnowsDenies = true
	}
	t.remember(change{owner: b.Account, place: place{kind: InBuckets}, name: b.Name, what: wasDeleted}, displaced{Bucket: &d})
}

// RestoreBucket creates an empty, private bucket that has the restrictions and the displaced records of a deleted one.
// Applying it returns the [Bucket].
type RestoreBucket struct {
	Record RecordID `cbor:"1,keyasint"`
	Name   string   `cbor:"2,keyasint"`
	// Denies has the Deny statements of the deleted bucket, rewritten for Name. From Level8 on.
	Denies *access.Document `cbor:"3,keyasint,omitempty"`
}

func (t *tx) restoreBucket(h Header, c RestoreBucket) Bucket {
	s := t.requireRecord(h, c.Record)
	refuseIf(s.Bucket == nil, storage.KindNotFound, errcode.NotRestorable)
	old := s.Bucket

	b := t.createBucket(h, CreateBucket{Name: c.Name, Account: s.id.group.owner})
	b.Undo = BucketUndo{Scope: old.Scope, Emptied: old.Emptied}
	if t.level() >= Level8 {
		b.Undo.DeletedAs = s.id.name
	}
	b.Versioning = old.Versioning
	b.Sequence = old.Sequence
	b.Lock.On = old.Locks
	b.Encryption = old.Encryption
	b.Block = old.Block
	if old.DisablesACLs {
		b.Ownership = OwnershipEnforced
	}
	if !b.QuotaByOperator {
		b.QuotaBytes, b.QuotaLimitsItems = old.QuotaBytes, old.QuotaBytes != 0
	}
	t.putBucket(b)

	t.forget(s.id.group.owner, s.row)
	return t.restoreDenies(h, b, old.Denies, c.Denies)
}
