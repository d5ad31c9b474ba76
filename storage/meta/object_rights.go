package meta

import (
	"slices"
	"strings"

	"ringbin/storage"
)

// Actions is a bit set of the actions of an S3 client. Its values are stored in each [Grant].
type Actions uint32

// ObjectActs is the former name of [Actions].
//
// Deprecated: Use [Actions].
type ObjectActs = Actions

// The actions of S3 clients. The first group is granted by the scopes of the client's key.
const (
	ActionGet     Actions = 1 << iota // read objects
	ActionList                        // list buckets, objects and uploads
	ActionAdd                         // create objects and buckets
	ActionReplace                     // replace objects
	ActionDelete                      // delete objects
	ActionLocks                       // replace and delete backup programs' lock files, in folders named "locks"
	ActionManage                      // delete buckets and change their settings; publish and lock objects
	ActionBypass                      // bypass object locks in governance mode

	// The actions below appear only in bucket policies. When the scopes of an API key are checked, the same requests
	// need ActionGet, ActionDelete, ActionList or ActionAdd instead.

	ActionGetVersions    // read versions by their ids
	ActionDeleteVersions // delete versions by their ids
	ActionListVersions   // list versions
	ActionListUploads    // list unfinished uploads
	ActionListParts      // list the parts of uploads that another API key began
	ActionAbort          // abort uploads that another API key began
	ActionLocate         // ask whether the bucket exists. Every other grant includes it

	// The actions below are parts of ActionManage that a key can have without it; see [ObjectRights.MissingScopes].

	ActionRetain  // set retention periods and legal holds
	ActionPublish // make objects public

	ActionBackdate // give imported versions the Last-Modified and the ETag that they had at their source

	// ActionsOnObjects are the actions that a bucket policy can allow on a single object. All other actions
	// of a policy apply to the bucket as a whole.
	ActionsOnObjects = ActionGet | ActionAdd | ActionReplace | ActionDelete | ActionGetVersions | ActionDeleteVersions | ActionListParts | ActionAbort
)

// s3Scopes lists the scopes that an S3 API key can have, each with the actions that it allows.
var s3Scopes = []struct {
	name    string
	actions Actions
}{
	{S3Read, ActionGet | ActionList},
	{S3Write, ActionAdd | ActionReplace | ActionDelete | ActionManage},
	{S3Append, ActionGet | ActionList | ActionAdd | ActionLocks},
	{S3Get, ActionGet},
	{S3List, ActionList},
	{S3Put, ActionAdd | ActionReplace},
	{S3Delete, ActionDelete},
	{S3Bypass, ActionBypass},
	{S3Lock, ActionRetain},
	{S3Publish, ActionPublish},
	{S3Backdate, ActionBackdate},
}

// ActionsForScope returns the actions that a scope of an S3 API key allows, or 0 if the scope is unknown.
func ActionsForScope(scope string) Actions {
	for _, s := range s3Scopes {
		if s.name == scope {
			return s.actions
		}
	}
	return 0
}

// ScopesFor returns the names of the S3 key scopes that allow at least one of the actions in `actions`.
func ScopesFor(actions Actions) (names []string) {
	for _, s := range s3Scopes {
		if s.actions&actions != 0 {
			names = append(names, s.name)
		}
	}
	return names
}

// ObjectRights is what a client may do with the buckets of its account.
type ObjectRights struct {
	Acts    Actions
	Buckets []string // see [Key].Buckets
}

// OwnerRights are the rights of web sessions, and of commands without a key. They lack ActionBypass,
// which only a key can have.
var OwnerRights = ObjectRights{Acts: ActionGet | ActionList | ActionAdd | ActionReplace | ActionDelete | ActionLocks | ActionManage}

// ObjectRights returns the actions that an S3 key's scopes allow, and the buckets to which it is restricted. An old key
// can have more; see [FSM.KeyRights].
func (k Key) ObjectRights() ObjectRights {
	r := ObjectRights{Buckets: k.Buckets}
	for _, s := range k.Scopes {
		r.Acts |= ActionsForScope(s)
	}
	return r
}

// Allow reports whether the rights include at least one of the actions in `actions`.
func (r ObjectRights) Allow(actions Actions) bool { return r.Acts&actions != 0 }

// Reach reports whether the rights cover every object in the bucket whose name begins with prefix.
func (r ObjectRights) Reach(bucket, prefix string) bool {
	return len(r.Buckets) == 0 || slices.ContainsFunc(r.Buckets, func(bucketScope string) bool {
		name, within, _ := strings.Cut(bucketScope, "/")
		return name == bucket && strings.HasPrefix(prefix, within)
	})
}

// Enter reports whether the rights cover the bucket, either as a whole or under some prefix.
func (r ObjectRights) Enter(bucket string) bool {
	return len(r.Buckets) == 0 || slices.ContainsFunc(r.Buckets, func(bucketScope string) bool {
		name, _, _ := strings.Cut(bucketScope, "/")
		return name == bucket
	})
}

// mayChange reports whether the client may replace or delete an object with this name. action is
// ActionReplace or ActionDelete.
func (r ObjectRights) mayChange(action Actions, name string) bool {
	return r.Allow(action) || r.Allow(ActionLocks) && isLockFile(name)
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
	return t.cache.scopeUpgrade.keyRights(k, t.level())
}

// requireBucketAccess returns the bucket in which a command acts on the objects in `names`. It refuses the
// command unless the client's account and key allow one of `actions` on each of them. If `names` is
// empty, any right in the bucket is enough.
func (t *tx) requireBucketAccess(h Header, actions Actions, bucket string, names ...string) Bucket {
	b := t.requireBucket(bucket)
	refuseIf(h.Actor != (Actor{}) && !b.IsSharedWith(h.Actor.Account), storage.KindForbidden, codeDenied)
	t.requireKeyScope(h, actions, bucket, names...)
	for _, name := range names {
		h.requireActions(b, actions, name)
	}
	t.requireOwnerNotDeleted(b.Account)
	return b
}

// requireKeyScope refuses a command if the client's key allows none of `actions`, or if any of `names` is
// outside the key's buckets and prefixes.
func (t *tx) requireKeyScope(h Header, actions Actions, bucket string, names ...string) {
	if t.level() < Level3 {
		return
	}
	r := t.objectRights(h)
	refuseIf(!r.Allow(actions), storage.KindForbidden, codeDenied)
	for _, name := range names {
		refuseIf(!r.Reach(bucket, name), storage.KindForbidden, codeDenied)
	}
}

// Error codes for a client whose key lacks a right.
const (
	codeDenied     = "access_denied"
	codeAppendOnly = "append_only" // the key can add objects, but not make this change
)

// lacksManageRight reports whether the client's key lacks ActionManage, the right to change the settings of buckets.
func (t *tx) lacksManageRight(h Header) bool { return !t.objectRights(h).Allow(ActionManage) }

// isLockFile reports whether an object name is directly in a folder named "locks", where backup programs
// keep their lock files. Even append-only API keys may replace and delete such objects.
func isLockFile(name string) bool {
	folder := name[:strings.LastIndexByte(name, '/')+1]
	return folder == "locks/" || strings.HasSuffix(folder, "/locks/")
}

// clientMayNotReplace reports whether the object o exists and the client's API key lacks the right to replace it.
// o is nil if there is no such object.
func (t *tx) clientMayNotReplace(h Header, o *Object) bool {
	return o != nil && !t.objectRights(h).mayChange(ActionReplace, o.Key)
}

// requireMayReplace refuses a command that replaces an object, if the client's key may not do so.
func (t *tx) requireMayReplace(h Header, o *Object) {
	refuseIf(t.clientMayNotReplace(h, o), storage.KindForbidden, codeAppendOnly)
}

// requireMayDelete refuses a command that deletes an object, if the client's key may not do so.
func (t *tx) requireMayDelete(h Header, o *Object) {
	refuseIf(o != nil && !t.objectRights(h).mayChange(ActionDelete, o.Key), storage.KindForbidden, codeAppendOnly)
}

// mayBypassGovernance reports whether the client's key may bypass object locks in governance mode.
func (t *tx) mayBypassGovernance(h Header) bool { return t.objectRights(h).Allow(ActionBypass) }
