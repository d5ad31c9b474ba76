package meta

import (
	"slices"

	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/table"
)

// ObjectMatch is the precondition of a conditional write or delete. The zero value is no condition.
type ObjectMatch struct {
	Absent bool              `cbor:"1,keyasint,omitempty"` // there must be no object of that name
	ETag   string            `cbor:"2,keyasint,omitempty"` // the object must have this ETag
	If     *ObjectConditions `cbor:"3,keyasint,omitempty"`
}

// ObjectConditions are the preconditions that need Level5. All of them must hold. A missing object meets all but Exists
// and ETags. Times are in Unix milliseconds and are compared in whole seconds, because HTTP dates have no fractions.
type ObjectConditions struct {
	Exists          bool     `cbor:"1,keyasint,omitempty"`
	ETags           []string `cbor:"2,keyasint,omitempty"` // the object must have one of these
	NotETags        []string `cbor:"3,keyasint,omitempty"` // the object must have none of these
	Size            *int64   `cbor:"4,keyasint,omitempty"`
	Modified        *int64   `cbor:"5,keyasint,omitempty"`
	UnmodifiedSince *int64   `cbor:"6,keyasint,omitempty"`
}

// Limits of the lists in [ObjectConditions].
const (
	ConditionETagsMax = 32             // entries of a list
	ETagMax           = objectFieldMax // bytes of an entry
)

// IsZero reports whether there is no condition.
func (c ObjectConditions) IsZero() bool {
	return !c.Exists && len(c.ETags)+len(c.NotETags) == 0 && c.Size == nil && c.Modified == nil && c.UnmodifiedSince == nil
}

func (m ObjectMatch) requiredLevel() Level {
	if m.If != nil {
		return Level5
	}
	return LevelReleased
}

func (m ObjectMatch) conditions() ObjectConditions {
	if m.If == nil {
		return ObjectConditions{}
	}
	return *m.If
}

// checkLimits refuses a precondition that is too large to be stored.
func (m ObjectMatch) checkLimits() {
	for _, etags := range [][]string{{m.ETag}, m.conditions().ETags, m.conditions().NotETags} {
		long := slices.ContainsFunc(etags, func(etag string) bool { return len(etag) > ETagMax })
		refuseInvalidIf(long || len(etags) > ConditionETagsMax, "etag", "at most 32 ETags of up to 100 bytes")
	}
}

func requirePrecondition(holds bool) {
	refuseIf(!holds, storage.KindPrecondition, errcode.PreconditionFailed)
}

// check refuses a change if the object does not meet its condition. o is nil if there is no object.
func (m ObjectMatch) check(o *Object) {
	c := m.conditions()
	if o == nil {
		refuseIf(m.ETag != "" || c.Exists || len(c.ETags) > 0, storage.KindNotFound, errcode.NoSuchKey)
		return
	}
	requirePrecondition(!m.Absent && (m.ETag == "" || m.ETag == o.ETag))
	requirePrecondition((len(c.ETags) == 0 || slices.Contains(c.ETags, o.ETag)) && !slices.Contains(c.NotETags, o.ETag))
	c.checkSizeAndDates(*o)
}

func (c ObjectConditions) checkSizeAndDates(o Object) {
	const second = 1000
	requirePrecondition(c.Size == nil || *c.Size == o.Size)
	requirePrecondition(c.Modified == nil || *c.Modified/second == o.Modified/second)
	requirePrecondition(c.UnmodifiedSince == nil || *c.UnmodifiedSince/second >= o.Modified/second)
}

// Check returns nil if the object in s meets the precondition m. Otherwise it returns the error with which
// Apply would refuse the change.
func (m ObjectMatch) Check(s ObjectState) error {
	var o *Object
	if s.Found {
		o = &s.Object
	}
	return wrapReadError("CheckObject", table.Try(func() { m.check(o) }))
}

// Match returns the precondition of the deletion.
func (d ObjectDeletion) Match() ObjectMatch { return ObjectMatch{ETag: d.ETag, If: d.If} }

// checkDeletionMatch refuses a deletion if its precondition fails. o is the version that d names, or nil.
//
// It differs from the check of a write in two ways. A missing object fails Exists with precondition_failed, as Amazon
// documents. And if a delete marker hides the object, the marker must have the size and the dates, because deleting
// again would add a marker on behalf of a client whose view is outdated.
func (t *tx) checkDeletionMatch(b Bucket, d ObjectDeletion, o *Object) {
	m := d.Match()
	requirePrecondition(o != nil || !m.conditions().Exists)
	m.check(o)
	if d.If == nil || d.Version != "" || currentVersion(t, b, d.Key) != nil {
		return
	}
	if marker := newestNoncurrent(t, b, d.Key); marker != nil {
		d.If.checkSizeAndDates(*marker)
	}
}

// VersionRole is what a version must still be when a deletion by its id is applied. The id alone does not tell: any write
// takes over the id null while versioning is suspended, and removing a marker makes an old version current again.
type VersionRole byte

// The zero VersionRole accepts any version.
const (
	AsMarker     VersionRole = 'm'
	AsOldVersion VersionRole = 'o'
)

// roleLevel returns the level that the fields about the roles of versions need.
func (d ObjectDeletion) roleLevel() Level {
	if d.Only != 0 || d.KeepsHidden {
		return Level8
	}
	return LevelReleased
}

// checkVersionRole refuses a deletion whose version has another role by now. o is that version, or nil.
func (t *tx) checkVersionRole(b Bucket, d ObjectDeletion, o *Object) {
	if o == nil {
		return
	}

	switch d.Only {
	case AsMarker:
		requirePrecondition(o.Marker)
	case AsOldVersion:
		current := currentVersion(t, b, d.Key)
		requirePrecondition(current == nil || current.Sequence != o.Sequence)
	}
}
