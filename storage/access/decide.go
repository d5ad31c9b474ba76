// Package access decides what a client may do with buckets and objects. The rule is: the bucket grants, and credentials
// only narrow.
//
// [Decide] is pure. Apply calls it, so its result for stored statements must never change.
package access

// Principal is who sends a request. The zero value is an anonymous client.
type Principal struct {
	Account string
	System  bool // the operator or the cluster itself, which needs no grant from a bucket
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

// Extent says which names a [Request] is about.
type Extent uint8

// The extents of a request.
const (
	OneName  Extent = iota
	Anywhere        // some name in some bucket. It rules out a request early, and never permits one
)

// LayerKind names a source of statements.
type LayerKind uint8

// The layers, each of which must allow a request.
const (
	ScopeLayer LayerKind = iota + 1
	BucketLayer
)

// Layer is the statements from one source.
type Layer struct {
	Kind   LayerKind
	Rights []Right
}

// ignored returns the actions on which the layer has no say.
func (l *Layer) ignored(p Principal) Actions {
	switch {
	case l.Kind == ScopeLayer:
		return 0
	case p.System:
		return All
	}
	return Replace | Remove | Backdate
}

// Decision is the result of [Decide], with its reason.
type Decision struct {
	Allowed bool
	Actions Actions   // those of the request that are allowed, or that Layer has refused
	Layer   LayerKind // that has refused; otherwise the last one
}

// Decide reports whether all layers allow one of the request's actions. Without layers, nothing is allowed.
func Decide(p Principal, q Request, layers []Layer) Decision {
	var d Decision
	for i := range layers {
		l := &layers[i]
		allowed := l.ignored(p)
		for j := range l.Rights {
			allowed |= l.Rights[j].match(&q)
		}
		if q.OwnUpload && l.Kind != ScopeLayer && allowed&PutObject != 0 {
			allowed |= AbortUpload | ListParts
		}
		if q.Actions&allowed == 0 {
			return Decision{Actions: q.Actions, Layer: l.Kind}
		}
		q.Actions &= allowed
		d = Decision{Allowed: true, Actions: q.Actions, Layer: l.Kind}
	}
	return d
}
