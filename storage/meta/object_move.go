package meta

import (
	"slices"
	"strings"

	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// A move gives the current version of an object another name in its bucket. The object keeps its content, headers, tags,
// ACL and data key, none of which depends on the name. Its abuse reports and its displaced records follow it.
//
// Like any write to a name, a move sets the time of modification. Otherwise a lifecycle rule of the new name could expire
// the object immediately, and clients that synchronize by date would miss it.
//
// Old versions stay under the old name, behind a delete marker.

// MoveObjects moves objects within a bucket. It overwrites nothing, and checks no quota, because it stores no further
// content. If one move is refused, all are, and the error's detail "key" has its name. Applying it returns an [ObjectsMoved].
type MoveObjects struct {
	Bucket string       `cbor:"1,keyasint"`
	Moves  []ObjectMove `cbor:"2,keyasint"`
	// MayPublish lets an object reach more anonymous clients under its new name.
	MayPublish bool `cbor:"3,keyasint,omitempty"`
}

// ObjectMove is the move of one object, as [FSM.PlanMoves] has read it.
type ObjectMove struct {
	From string `cbor:"1,keyasint"`
	To   string `cbor:"2,keyasint"`

	// ETag and Modified identify the object, so that Records is complete. If ETag is empty, only Records move.
	ETag     string `cbor:"3,keyasint,omitempty"`
	Modified int64  `cbor:"4,keyasint,omitempty"`
	// Records has the [RecordID].Row of displaced records of the name From.
	Records [][]byte `cbor:"5,keyasint,omitempty"`
}

// HasObject reports whether m moves an object, and not only displaced records.
func (m ObjectMove) HasObject() bool { return m.ETag != "" }

// ObjectsMoved is the result of [MoveObjects].
type ObjectsMoved struct {
	Count MoveCount `cbor:"1,keyasint,omitzero"`
	// Skipped has the positions of the moves whose object was deleted or replaced after the proposer had read it.
	Skipped []int64 `cbor:"2,keyasint,omitempty"`
}

// MoveCount sums up the effects of moves.
type MoveCount struct {
	Files   int64 `cbor:"1,keyasint,omitempty"`
	Folders int64 `cbor:"2,keyasint,omitempty"` // placeholders, which the other fields do not count

	Public       int64 `cbor:"3,keyasint,omitempty"` // files that anonymous clients can read under the new name
	Published    int64 `cbor:"4,keyasint,omitempty"` // those of them that fewer could read under the old name
	Expiring     int64 `cbor:"5,keyasint,omitempty"` // files that a lifecycle rule expires, which did not apply before
	WithVersions int64 `cbor:"6,keyasint,omitempty"` // files whose old versions stay under the old name
}

// Add adds other to c.
func (c *MoveCount) Add(other MoveCount) {
	c.Files += other.Files
	c.Folders += other.Folders
	c.Public += other.Public
	c.Published += other.Published
	c.Expiring += other.Expiring
	c.WithVersions += other.WithVersions
}

// EarlierName is the name under which a move has left the old versions of an object.
type EarlierName struct {
	Key    string `cbor:"1,keyasint"`
	Marker int64  `cbor:"2,keyasint"` // Sequence of the delete marker above them
}

// MovesMax is the most moves in one command. Other commands wait while a node applies it.
const MovesMax = 100

func refuseNameIf(is bool, kind storage.Kind, code, name string) {
	if is {
		refuse(kind, code, map[string]any{"key": name})
	}
}

// mover has the rules of a move, which both the plan and Apply check.
type mover struct {
	r       table.Reader
	client  Client
	bucket  Bucket
	date    int64
	settled int64
}

// checkNames refuses a client that may not take an object from one name and put it under another.
func (m *mover) checkNames(o Object, to string) {
	b := &m.bucket
	checkObjectKey(to)
	refuseInvalidIf(to == o.Key, "to", "another name")

	from := access.To(access.GetObject, b.Name, o.Key)
	put := access.To(access.PutObject, b.Name, to).With(o.Encryption.Mode.ForPolicies())
	for _, d := range []access.Decision{
		m.client.DecideRead(b, o, from),
		m.client.Decide(b, from.For(access.DeleteObject)),
		m.client.Decide(nil, from.For(access.Remove)),
		m.client.Decide(b, put),
		m.client.DecideProperties(b, put, ObjectProperties{Tags: o.Properties.Tags, Access: o.Properties.Access}),
	} {
		if !d.Allowed {
			refuse(storage.KindForbidden, errcode.AccessDenied, d.Details())
		}
	}

	leavesDeny := b.Policy.DeniesOnlyFirst(b.Name+"/"+o.Key, b.Name+"/"+to)
	refuseNameIf(leavesDeny, storage.KindConflict, errcode.LeavesDeny, o.Key)
}

// check refuses the move of a current version, or returns its effects.
func (m *mover) check(o Object, to string) MoveCount {
	b := &m.bucket
	m.checkNames(o, to)
	table.AbortOnError(m.client.Rights.checkScopes(b.Name, o.Properties.ACL(), false))
	refuseNameIf(o.Properties.Lock.isInForce(m.settled), storage.KindConflict, errcode.ObjectLocked, o.Key)

	moved := o
	moved.Key, moved.Modified = to, m.date
	gainsErasure := b.Versioning != VersionsNever && b.hasRuleOnlyFor(moved, o, ExpiryRule.erasesVersions)
	refuseNameIf(gainsErasure && !m.client.mayEraseVersions(b, o.Key), storage.KindConflict, errcode.ErasesVersion, to)

	if o.isPlaceholder() && strings.HasSuffix(to, "/") { // folders of one name merge
		return MoveCount{Folders: 1}
	}
	refuseNameIf(m.isTaken(to), storage.KindConflict, errcode.NameTaken, to)

	audience := b.audienceOf(to, o.Properties)
	return MoveCount{
		Files:        1,
		Public:       countIf(audience > audienceNone),
		Published:    countIf(audience > b.audienceOf(o.Key, o.Properties)),
		Expiring:     countIf(b.hasRuleOnlyFor(moved, o, ExpiryRule.expiresObjects)),
		WithVersions: countIf(b.hasOldVersionsOf(m.r, o)),
	}
}

func (m *mover) isTaken(name string) bool {
	o := currentVersion(m.r, m.bucket, name)
	return o != nil && !m.bucket.isObjectExpired(*o, m.date)
}

func countIf(is bool) int64 {
	if is {
		return 1
	}
	return 0
}

// isPlaceholder reports whether o only makes its folder appear in listings.
func (o Object) isPlaceholder() bool { return o.Size == 0 && strings.HasSuffix(o.Key, "/") }

func (r ExpiryRule) expiresObjects() bool { return r.Days+r.Date > 0 }

func (r ExpiryRule) erasesVersions() bool { return r.OldDays+r.OldKept > 0 }

// hasRuleOnlyFor reports whether a lifecycle rule of some kind applies to o, but not to other.
func (b *Bucket) hasRuleOnlyFor(o, other Object, isOfKind func(ExpiryRule) bool) bool {
	return slices.ContainsFunc(b.Rules, func(r ExpiryRule) bool { return isOfKind(r) && r.Selects(o) && !r.Selects(other) })
}

// requireNoTransfer refuses moves while the account that is charged for an object depends on its name.
func (b *Bucket) requireNoTransfer() {
	refuseIf(b.Transfer != nil, storage.KindConflict, errcode.TransferRunning)
}

func (t *tx) moveObjects(h Header, c MoveObjects) (done ObjectsMoved) {
	refuseInvalidIf(len(c.Moves) > MovesMax, "moves", "at most 100")
	b := t.requireBucketAccess(h, access.To(access.Enter, c.Bucket, ""))
	b.requireNoTransfer()
	rules := mover{r: t, client: t.client(h), bucket: b, date: t.now.Date, settled: t.now.Settled}

	for i, m := range c.Moves {
		checkObjectKey(m.From)
		if !m.HasObject() {
			rules.checkNames(Object{Key: m.From}, m.To)
			t.moveDisplaced(b, m)
			continue
		}

		o := t.objectUnlessExpired(b, currentVersion(t, b, m.From))
		if o == nil || o.ETag != m.ETag || o.Modified != m.Modified {
			rules.checkNames(Object{Key: m.From}, m.To) // the result must not reveal an object
			done.Skipped = append(done.Skipped, int64(i))
			continue
		}

		count := rules.check(*o, m.To)
		refuseNameIf(count.Published > 0 && !c.MayPublish, storage.KindConflict, errcode.WouldPublish, m.To)
		done.Count.Add(count)

		t.moveDisplaced(b, m)
		t.moveObject(t.requireBucket(c.Bucket), *o, m.To)
	}
	return done
}

// moveObject moves a current version. The content gets its new reference before it loses the old one.
func (t *tx) moveObject(b Bucket, source Object, to string) {
	earlier := t.vacateName(&b, source)

	old := currentVersion(t, b, to)
	if mergesFolders := t.objectUnlessExpired(b, old) != nil; mergesFolders {
		t.putBucket(b)
		t.releaseVersionContent(b, source)
		return
	}

	o := source
	o.Key, o.Modified, o.Origin, o.Earlier = to, t.now.Date, ObjectOrigin{}, earlier
	if earlier.Key == to && old == nil {
		o.Earlier = t.rejoinVersions(&b, earlier)
	}
	if b.audienceOf(source.Key, source.Properties) > audienceNone {
		o.WasPublic = PublicName{Key: source.Key, Until: t.now.Date}
	}
	o.References = t.metadataQuotaCost(o)

	replaced := old // it has expired
	if b.Versioning != VersionsNever {
		replaced = nil
		o.Sequence = nextCounterValue(t, b.Sequence)
		o.Null = b.Versioning == VersionsSuspended && source.isNullVersion() && nullVersion(t, b, to, old) == nil
		if o.File == 0 && earlier.Key == "" { // it has no other versions
			o.File = o.Sequence
		}
	}

	t.queueObjectEvents(b, o, EventCopy)
	t.writeObject(b, old, replaced, o, Call{}, func(was *heldContent) { t.shareContent(b, o, was) })
	t.releaseVersionContent(b, source)
	t.moveObjectReports(b, source, o)
}

// vacateName removes the row of a current version, and returns the [Object].Earlier for its new name. The caller must
// release the version's content, and store b.
func (t *tx) vacateName(b *Bucket, o Object) EarlierName {
	t.uncountCurrentVersion(b, o)
	t.Del(b.objectKey(o.Key))
	t.queueObjectEvents(*b, o, EventDelete)
	if !b.hasOldVersionsOf(t, o) {
		t.keepHidden(b, o.Key)
		return o.Earlier
	}

	marker := t.addNumberedMarker(b, Object{Key: o.Key, MovedAway: true, Earlier: o.Earlier, File: o.File})
	return EarlierName{Key: o.Key, Marker: marker}
}

// hasOldVersionsOf reports whether the name of a current version has older ones of the same file.
func (b *Bucket) hasOldVersionsOf(r table.Reader, o Object) (has bool) {
	if b.Versions == 0 {
		return false
	}
	w := historyWalk{r: r, bucket: *b, visit: func(Object, bool) bool {
		has = true
		return false
	}}
	w.walkBranch(fileBranch{top: o, above: o}, func(Object) {})
	return has
}

// rejoinVersions removes the marker that a move has left, because the object is about to return to that name. It returns the
// object's [Object].Earlier. The caller must store b.
func (t *tx) rejoinVersions(b *Bucket, earlier EarlierName) EarlierName {
	marker := newestNoncurrent(t, *b, earlier.Key)
	if marker == nil || marker.Sequence != earlier.Marker {
		return earlier
	}
	t.removeNoncurrentVersion(b, *marker)
	t.releaseVersionContent(*b, *marker)
	t.queueObjectEvents(*b, *marker, EventDelete)
	return marker.Earlier
}

// shareContent gives o a reference to content that another version holds, and removes the reference `was` unless it is nil.
func (t *tx) shareContent(b Bucket, o Object, was *heldContent) {
	if o.Upload != "" {
		t.retainUpload(o.Upload, was)
		return
	}
	content, known := readBlobRecord(t, o.CID)
	t.addContentRef(b.objectContentRef(o.Key, o), content, known, was)
}
