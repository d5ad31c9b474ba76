package meta

import (
	"slices"
	"strings"

	"ringbin/storage"
)

// ObjectActs is a bit set of the actions of an S3 client. Its values are stored in each [Grant].
type ObjectActs uint16

// The actions of S3 clients. The first group is granted by the scopes of the client's key.
const (
	ActGet     ObjectActs = 1 << iota // read objects
	ActList                           // list buckets, objects and uploads
	ActAdd                            // create objects and buckets
	ActReplace                        // replace objects
	ActDelete                         // delete objects
	ActLocks                          // replace and delete backup programs' lock files, in folders named "locks"
	ActManage                         // delete buckets, and change their settings
	ActBypass                         // bypass object locks in governance mode

	// The actions below appear only in bucket policies. When the scopes of an API key are checked, the same requests
	// need ActGet, ActDelete, ActList or ActAdd instead.

	ActGetVersions    // read versions by their ids
	ActDeleteVersions // delete versions by their ids
	ActListVersions   // list versions
	ActListUploads    // list unfinished uploads
	ActListParts      // list the parts of uploads that another API key began
	ActAbort          // abort uploads that another API key began
	ActLocate         // ask whether the bucket exists. Every other grant includes it

	// ActsOnObjects are the actions that a bucket policy can allow on a single object. All other actions
	// of a policy apply to the bucket as a whole.
	ActsOnObjects = ActGet | ActAdd | ActReplace | ActDelete | ActGetVersions | ActDeleteVersions | ActListParts | ActAbort
)

// s3Scopes lists the scopes that an S3 API key can have, each with the actions that it allows.
var s3Scopes = []struct {
	name string
	acts ObjectActs
}{
	{S3Read, ActGet | ActList},
	{S3Write, ActAdd | ActReplace | ActDelete | ActManage},
	{S3Append, ActGet | ActList | ActAdd | ActLocks},
	{S3Get, ActGet},
	{S3List, ActList},
	{S3Put, ActAdd | ActReplace},
	{S3Delete, ActDelete},
	{S3Bypass, ActBypass},
}

// ActsOf returns the actions that a scope of an S3 API key allows, or 0 if the scope is unknown.
func ActsOf(scope string) ObjectActs {
	for _, s := range s3Scopes {
		if s.name == scope {
			return s.acts
		}
	}
	return 0
}

// ScopesFor returns the names of the S3 key scopes that allow at least one of the actions in `acts`.
func ScopesFor(acts ObjectActs) (names []string) {
	for _, s := range s3Scopes {
		if s.acts&acts != 0 {
			names = append(names, s.name)
		}
	}
	return names
}

// ObjectRights is what a client may do with the buckets of its account.
type ObjectRights struct {
	Acts    ObjectActs
	Buckets []string // see [Key].Buckets
}

// OwnerRights are the rights of web sessions, and of commands without a key. They lack ActBypass,
// which only a key can have.
var OwnerRights = ObjectRights{Acts: ActGet | ActList | ActAdd | ActReplace | ActDelete | ActLocks | ActManage}

// ObjectRights returns the actions that an S3 API key allows, and the buckets to which it is restricted.
func (k Key) ObjectRights() ObjectRights {
	r := ObjectRights{Buckets: k.Buckets}
	for _, s := range k.Scopes {
		r.Acts |= ActsOf(s)
	}
	return r
}

// Allow reports whether the rights include at least one of the actions in `acts`.
func (r ObjectRights) Allow(acts ObjectActs) bool { return r.Acts&acts != 0 }

// Reach reports whether the rights cover every object in the bucket whose name begins with prefix.
func (r ObjectRights) Reach(bucket, prefix string) bool {
	return len(r.Buckets) == 0 || slices.ContainsFunc(r.Buckets, func(place string) bool {
		name, within, _ := strings.Cut(place, "/")
		return name == bucket && strings.HasPrefix(prefix, within)
	})
}

// Enter reports whether the rights cover the bucket, either as a whole or under some prefix.
func (r ObjectRights) Enter(bucket string) bool {
	return len(r.Buckets) == 0 || slices.ContainsFunc(r.Buckets, func(place string) bool {
		name, _, _ := strings.Cut(place, "/")
		return name == bucket
	})
}

// change reports whether the client may replace or delete an object with this name. act is
// ActReplace or ActDelete.
func (r ObjectRights) change(act ObjectActs, name string) bool {
	return r.Allow(act) || r.Allow(ActLocks) && isLock(name)
}

// objectRights returns the rights of the client that sent a command.
func (t *tx) objectRights(h Header) ObjectRights {
	if h.Actor.Key == "" {
		return OwnerRights
	}
	k, _ := keys.Get(t, h.Actor.Key)
	if k.API != APIS3 {
		return OwnerRights
	}
	return k.ObjectRights()
}

// bucketFor returns the bucket in which a command acts on the objects in `names`. It refuses the
// command unless the client's account and key allow one of `acts` on each of them. If `names` is
// empty, any right in the bucket is enough.
func (t *tx) bucketFor(h Header, acts ObjectActs, bucket string, names ...string) Bucket {
	b := t.anyBucket(bucket)
	refuseIf(h.Actor != (Actor{}) && !b.IsSharedWith(h.Actor.Account), storage.KindForbidden, codeDenied)
	t.mustReach(h, acts, bucket, names...)
	for _, name := range names {
		h.mustHave(b, acts, name)
	}
	return b
}

// mustReach refuses a command if the client's key allows none of `acts`, or if any of `names` is
// outside the key's buckets and prefixes.
func (t *tx) mustReach(h Header, acts ObjectActs, bucket string, names ...string) {
	if t.level() < LevelDates {
		return
	}
	r := t.objectRights(h)
	refuseIf(!r.Allow(acts), storage.KindForbidden, codeDenied)
	for _, name := range names {
		refuseIf(!r.Reach(bucket, name), storage.KindForbidden, codeDenied)
	}
}

// Error codes for a client whose key lacks a right.
const (
	codeDenied     = "access_denied"
	codeAppendOnly = "append_only" // the key can add objects, but not make this change
)

// onlyAdds reports whether the client's key lacks ActManage, the right to change the settings of buckets.
func (t *tx) onlyAdds(h Header) bool { return !t.objectRights(h).Allow(ActManage) }

// isLock reports whether an object name is directly in a folder named "locks", where backup programs
// keep their lock files. Even append-only API keys may replace and delete such objects.
func isLock(name string) bool {
	folder := name[:strings.LastIndexByte(name, '/')+1]
	return folder == "locks/" || strings.HasSuffix(folder, "/locks/")
}

// mustKeep reports whether the object o exists and the client's API key lacks the right to replace it.
// o is nil if there is no such object.
func (t *tx) mustKeep(h Header, o *Object) bool {
	return o != nil && !t.objectRights(h).change(ActReplace, o.Key)
}

// mayReplace refuses a command that replaces an object, if the client's key may not do so.
func (t *tx) mayReplace(h Header, o *Object) {
	refuseIf(t.mustKeep(h, o), storage.KindForbidden, codeAppendOnly)
}

// mayDelete refuses a command that deletes an object, if the client's key may not do so.
func (t *tx) mayDelete(h Header, o *Object) {
	refuseIf(o != nil && !t.objectRights(h).change(ActDelete, o.Key), storage.KindForbidden, codeAppendOnly)
}

// mayBypass reports whether the client's key may bypass object locks in governance mode.
func (t *tx) mayBypass(h Header) bool { return t.objectRights(h).Allow(ActBypass) }
