// Package access decides what a client may do with buckets and objects. The rule is: the bucket grants, credentials
// only narrow, and any Deny wins.
//
// [Decide] is pure. Apply calls it, so its result for stored statements must never change.
package access

// Principal is who sends a request. The zero value is an anonymous client.
type Principal struct {
	Account string
	System  bool // the operator or the cluster itself, which needs no grant from a bucket
	Facts   Facts
}

// Request is what a principal wants to do.
type Request struct {
	Actions Actions // any one of them is enough
	Bucket  string
	Name    string // an object's key, or the prefix of a listing
	Version bool   // the request names a version by its id
	Extent  Extent
	// OwnUpload is set for a multipart upload that the same key began. The right to upload then covers its other steps.
	OwnUpload bool

	Delimiter  string     // of a listing
	Encryption Encryption // of an upload

	matcher matcher // set only within a decision
}

// To returns the request for an action on a name in a bucket.
func To(actions Actions, bucket, name string) Request {
	return Request{Actions: actions, Bucket: bucket, Name: name}
}

// For returns q with other actions.
func (q Request) For(actions Actions) Request {
	q.Actions = actions
	return q
}

// OfVersion returns q for the version with this id, or for the current version if id is empty.
func (q Request) OfVersion(id string) Request {
	q.Version = id != ""
	return q
}

// With returns q for an upload with this encryption.
func (q Request) With(e Encryption) Request {
	q.Encryption = e
	return q
}

// Extent says which names a [Request] is about.
type Extent uint8

// The extents of a request.
const (
	OneName    Extent = iota
	Anywhere          // some name in some bucket. Only scopes have a say: it rules out a request early
	SomeObject        // of the bucket, with Name as its prefix. It asks whether a Deny protects any of them
)

// LayerKind names a source of statements.
type LayerKind uint8

// The layers, each of which must allow a request.
const (
	ScopeLayer LayerKind = iota + 1
	BucketLayer
	KeyLayer
	SessionLayer
	ParentLayer // of an imported service account
)

// String returns the name of the layer in messages and logs.
func (k LayerKind) String() string {
	return [...]string{"", "scopes", "bucket", "key policy", "session policy", "parent policy"}[k]
}

// Layer is the statements from one source. One without a Kind is absent.
type Layer struct {
	Kind   LayerKind
	Rights []Right
	Policy Policy
}

// ignored returns the actions on which the layer has no say.
func (l *Layer) ignored(p *Principal, q *Request) Actions {
	switch {
	case l.Kind == ScopeLayer:
		return 0
	case l.Kind == BucketLayer && p.System, q.Extent == Anywhere:
		return All
	case l.Kind == BucketLayer:
		return Replace | Remove | Backdate
	}
	return ^(OnObjects | OnBuckets | Enter)
}

// allowed returns those of the request's actions that the layer allows, and the number of a statement that does so, or 0.
func (l *Layer) allowed(p *Principal, q *Request, path string) (allowed Actions, number int64) {
	wanted := q.Actions
	if q.OwnUpload && l.Kind != ScopeLayer {
		wanted |= PutObject
	}
	allowed = l.ignored(p, q)
	for i := 0; i < len(l.Rights) && wanted&^allowed != 0; i++ {
		allowed |= l.Rights[i].match(q)
	}
	for i := 0; i < len(l.Policy) && wanted&^allowed != 0; i++ {
		if s := &l.Policy[i]; !s.Deny {
			if more := s.match(p, q, path, wanted&^allowed); more != 0 {
				allowed, number = allowed|more, s.Number
			}
		}
	}
	if q.OwnUpload && wanted&allowed&PutObject != 0 {
		allowed |= AbortUpload | ListParts
	}
	return allowed & q.Actions, number
}

// Decision is the result of [Decide], with its reason.
type Decision struct {
	Allowed   bool
	Denied    bool      // by a statement, and not merely for lack of one
	Actions   Actions   // those of the request that are allowed, or that Layer has refused
	Version   bool      // as in the request
	Layer     LayerKind // that has refused; otherwise the last one
	Statement int64     // the number of the deciding statement in that layer's policy, or 0
}

// RefusedByPolicy reports whether a Deny, or the policy of a credential, has refused the request.
func (d Decision) RefusedByPolicy() bool {
	ofCredential := d.Layer == KeyLayer || d.Layer == SessionLayer || d.Layer == ParentLayer
	return d.Denied || !d.Allowed && ofCredential
}

// Decide reports whether one of the request's actions is allowed by all layers, and denied by none. Without layers,
// nothing is allowed.
func Decide(p Principal, q Request, layers []Layer) (d Decision) {
	var path string
	for i := range layers {
		l := &layers[i]
		if len(l.Policy) > 0 && path == "" {
			path = q.Bucket + "/" + q.Name
		}
		for j := range l.Policy {
			if s := &l.Policy[j]; s.Deny {
				denied := s.match(&p, &q, path, q.Actions&^l.ignored(&p, &q))
				if q.Actions &^= denied; q.Actions == 0 {
					return Decision{Denied: true, Actions: denied, Version: q.Version, Layer: l.Kind, Statement: s.Number}
				}
			}
		}
	}
	for i := range layers {
		if l := &layers[i]; l.Kind != 0 {
			allowed, number := l.allowed(&p, &q, path)
			if allowed == 0 {
				return Decision{Actions: q.Actions, Version: q.Version, Layer: l.Kind}
			}
			q.Actions = allowed // the next layer can only narrow them
			d = Decision{Allowed: true, Actions: allowed, Version: q.Version, Layer: l.Kind, Statement: number}
		}
	}
	return d
}
