package meta

import (
	"maps"
	"slices"
)

// Moving a file out of a public folder withdraws access, and so does a private ACL under its new name. Neither shows in
// the rows of the name that a past state knows, so a moved object remembers its last public name.

// PublicName is a name under which anonymous clients could read an object, until it was moved.
type PublicName struct {
	Key   string `cbor:"1,keyasint"`
	Until int64  `cbor:"2,keyasint"`
}

// laterPlace is where a later history has put an object of the past state.
type laterPlace struct {
	name string
	acl  ObjectProperties
}

// observeMove stores or lifts the restriction of the past object that a later one was.
func (o observation) observeMove(id bucketEntry, later Object) {
	if later.WasPublic.Key == "" || later.WasPublic.Until < o.past.Now() {
		return
	}
	origin := bucketEntry{id.bucket, later.WasPublic.Key}
	if first, wasMoved := o.origins[origin]; wasMoved {
		origin = first
	}
	was, found := o.pastCurrent(origin)
	if !found {
		return
	}
	o.origins[id] = origin

	b := o.pastBuckets[id.bucket]
	if b.audienceOf(id.name, later.Properties) < b.audienceOf(origin.name, was.Properties) {
		o.moved[origin] = laterPlace{id.name, later.Properties.ACL()}
	} else if was.ETag == later.ETag {
		delete(o.moved, origin)
	}
}

// keepMoves gives objects the ACL of their later name. It repeats a move only where a policy publishes the old name,
// because no ACL overrides that.
func (a *amendment) keepMoves() {
	for _, origin := range slices.SortedFunc(maps.Keys(a.restrictions.moved), bucketEntry.compare) {
		later := a.restrictions.moved[origin]
		b := buckets.MustGet(a, a.restrictions.pastBuckets[origin.bucket].Name)
		a.restrictVersion(objectVersion{origin, currentVersion(a, b, origin.name).Sequence}, later.acl)

		o := currentVersion(a, b, origin.name)
		if b.audienceOf(later.name, o.Properties) >= b.audienceOf(origin.name, o.Properties) {
			continue
		}
		for currentVersion(a, b, later.name) != nil {
			later.name += "~"
		}
		if b.Transfer != nil && o.Upload != "" {
			a.moveParts(b, o)
		}
		a.moveObject(b, *o, later.name)
		a.changedObject(objectChange{b.Name, "moved here from a public name"}, later.name, "")
	}
}
