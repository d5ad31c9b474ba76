// Package audited defines the targets of the audit log: what a request touched, and how. It lies below storage/meta,
// whose commands declare their targets, and below node/audit, which collects and writes them.
package audited

// Action is what a request did to a [Target]. It is empty if the request only named the target.
type Action string

// The actions.
const (
	Read   Action = "read"
	Create Action = "create"
	Write  Action = "write"
	Copy   Action = "copy"
	Update Action = "update"
	Delete Action = "delete"
	Revoke Action = "revoke"
)

// Kind is the type of a [Target].
type Kind string

// The kinds of target.
const (
	Bucket     Kind = "bucket"
	Object     Kind = "object"
	Content    Kind = "content"
	Paste      Kind = "paste"
	Link       Kind = "link"
	Note       Kind = "note"
	Bin        Kind = "bin"
	Collection Kind = "collection"
	Schema     Kind = "schema"
	Key        Kind = "key"
	Login      Kind = "login"
	Account    Kind = "account"
	Group      Kind = "group"
	Setting    Kind = "setting"
	Member     Kind = "member"
	Follower   Kind = "follower"
	Handover   Kind = "handover"
	Webhook    Kind = "event_target"
)

// Name names a bucket, an object or a version of an object.
type Name struct{ Bucket, Key, Version string }

// Target is something that a request touched.
type Target struct {
	Action Action
	Kind   Kind
	Name          // of a bucket or an object
	ID     string // of any other kind
	Source Name   // of a copy
	Marker bool   // the version is a delete marker
	Error  string // the code with which the action failed

	Setting   string // which of a bucket's settings, or of an object's, was changed
	Principal string // whose access was changed: an account, group:NAME, or * for all clients
	Access    string // what the principal has now: read, write, owner, member, policy or none
}

// PaymentToken returns the key id under which the payment token with a name is logged.
func PaymentToken(name string) string { return "payment_token:" + name }

// Values of Target.Access, besides the roles of members.
const (
	AccessNone   = "none"
	AccessOwner  = "owner"
	AccessMember = "member" // of a group
	AccessPolicy = "policy" // whatever the bucket policy allows
)
