package meta

import "ringbin/storage/access"

// Actions is a bit set of the actions of an S3 client. Its values are stored in each [Grant].
type Actions uint32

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

	ActionUpdate // change the tags of objects, and make them private; only in bucket policies, from Level7 on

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

// Scopes returns the names of the S3 key scopes that allow at least one of the actions.
func (a Actions) Scopes() (names []string) {
	for _, s := range s3Scopes {
		if s.actions&a != 0 {
			names = append(names, s.name)
		}
	}
	return names
}

// ObjectRights is what a client may do with the buckets of its account.
type ObjectRights struct {
	Actions Actions
	Buckets []string // see [Key].Buckets
}

// OwnerRights are the rights of web sessions, and of commands without a key. They lack ActionBypass,
// which only a key can have.
var OwnerRights = ObjectRights{Actions: ActionGet | ActionList | ActionAdd | ActionReplace | ActionDelete | ActionLocks | ActionManage}

// ObjectRights returns the actions that an S3 key's scopes allow, and the buckets to which it is restricted. An old key
// can have more; see [FSM.KeyRights].
func (k Key) ObjectRights() ObjectRights {
	r := ObjectRights{Buckets: k.Buckets}
	for _, s := range k.Scopes {
		r.Actions |= ActionsForScope(s)
	}
	return r
}

// Allow reports whether the rights include at least one of the actions in `actions`.
func (r ObjectRights) Allow(actions Actions) bool { return r.Actions&actions != 0 }

// Reach reports whether the rights cover every object in the bucket whose name begins with prefix.
func (r ObjectRights) Reach(bucket, prefix string) bool { return r.may(access.Own, bucket, prefix) }

// Enter reports whether the rights cover the bucket, either as a whole or under some prefix.
func (r ObjectRights) Enter(bucket string) bool { return r.may(access.Enter, bucket, "") }

func (r ObjectRights) may(actions access.Actions, bucket, name string) bool {
	return Client{Rights: r}.Decide(nil, access.To(actions, bucket, name)).Allowed
}
