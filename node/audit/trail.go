package audit

import (
	"context"
	"sync"

	"ringbin/storage/audited"
)

// Identity says who sent a request. It holds no secret.
type Identity struct {
	Account   string // the account's id, or Operator; "": anonymous
	Key       string // the id that "ringbin key list" shows, or one of the operator's credentials
	Session   string // the id of the login, if the request came with its cookie
	Failure   string // why the key was rejected; "": it was not
	Via       string // ViaPresigned or ViaForm, if the sender need not hold the key
	Temporary string // the name of the temporary credentials of Key
	Person    string // the operator's name at the OpenID Connect provider

	Administrator bool // the account has that role
}

// Values of Identity.Account and Identity.Key for the operator, whose credentials have no records.
const (
	Operator     = "operator"
	AdminToken   = "admin_token"
	BackupToken  = "backup_token"
	AdminSession = "admin_session"
)

// Values of Identity.Via.
const (
	ViaPresigned = "presigned"
	ViaForm      = "form"
)

// Unverified is the Identity.Failure of an S3 request with a wrong or expired signature. Anybody can send one, because
// access key ids are not secret.
const Unverified = "signature_invalid"

// targetsMax limits the targets of one request. The largest one deletes 100,000 objects in the dashboard.
const targetsMax = 120_000

// Trail collects the facts about one request. Its methods are safe for concurrent use, and do nothing on nil.
type Trail struct {
	detailed bool // targets are wanted

	mu            sync.Mutex
	who           Identity
	authenticated bool
	hasInitiator  bool // see [Trail.Initiator]
	targets       []audited.Target
	latest        map[subject]int // index in targets
	omitted       int
	commands      []command // the first that succeeded, up to commandsMax
}

// subject identifies a target regardless of its version.
type subject struct {
	kind            audited.Kind
	bucket, key, id string
	principal       string
}

type trailKey struct{}

// WithTrail returns a context that carries a new Trail. The trail ignores targets unless `detailed` is set.
func WithTrail(ctx context.Context, detailed bool) (context.Context, *Trail) {
	t := &Trail{detailed: detailed}
	return context.WithValue(ctx, trailKey{}, t), t
}

// From returns the trail of a request's context, or nil for work that no request asked for.
func From(ctx context.Context) *Trail {
	t, _ := ctx.Value(trailKey{}).(*Trail)
	return t
}

// Identify records the credential whose secret the node has checked, also if it then rejected it.
func (t *Trail) Identify(who Identity) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.who, t.authenticated = who, true
}

// Presume records a credential that the request names, unless [Trail.Identify] has recorded one.
func (t *Trail) Presume(who Identity) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.authenticated {
		t.who = who
	}
}

// Identity returns who sent the request, as far as that is known.
func (t *Trail) Identity() Identity {
	if t == nil {
		return Identity{}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.who
}

// WantsTargets reports whether [Trail.Add] has any effect, so that callers can skip preparing its argument.
func (t *Trail) WantsTargets() bool { return t != nil && t.detailed }

// Add records a target. A change replaces the lookup before it and any failed attempt, so that each target
// appears once.
func (t *Trail) Add(target audited.Target) {
	if !t.WantsTargets() {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	about := subject{target.Kind, target.Bucket, target.Key, target.ID, target.Principal}
	if i, seen := t.latest[about]; seen {
		old := &t.targets[i]
		switch retried := old.Error != "" && old.Action == target.Action && (old.Version == target.Version || old.Action != audited.Delete); {
		case target.Action == "", target.Action == audited.Read && (old.Action != audited.Read || old.Version == target.Version):
			return
		case retried, old.Action == audited.Read && target.Action != audited.Read:
			*old = target
			return
		}
	}
	if len(t.targets) == targetsMax {
		t.omitted++
		return
	}
	if t.latest == nil {
		t.latest = map[subject]int{}
	}
	t.latest[about] = len(t.targets)
	t.targets = append(t.targets, target)
}

// HasTargets reports whether any target was recorded.
func (t *Trail) HasTargets() bool {
	if t == nil {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.targets) > 0
}

// TakeTargets removes and returns the recorded targets, and the number of those beyond the limit.
func (t *Trail) TakeTargets() (targets []audited.Target, omitted int) {
	if t == nil {
		return nil, 0
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	targets, omitted = t.targets, t.omitted
	t.targets, t.latest, t.omitted = nil, nil, 0
	return targets, omitted
}
