package meta

import (
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
)

// Apply decides each command again, on the keys and policies at its place in the log. So a command is refused if its
// right was revoked after it was proposed. The codes of refusals, and their order, are part of the hashed state.

// client returns the sender of a command. It reads the key once for each command.
func (t *tx) client(h Header) Client {
	c := clientOfActor(h.Actor)
	c.Rights, c.Groups = OwnerRights, t
	if c.Key == "" {
		return c
	}
	if t.sender.Key == c.Key {
		return t.sender
	}
	k, _ := keys.Get(t, c.Key)
	if k.API == APIS3 {
		c.Rights, c.KeyPolicy, c.Imported = t.keyRights(k), k.Policy.Parsed(), k.Imported
	}
	c.InPerson = k.API != APIS3 && h.Temporary == nil
	if h.Temporary != nil {
		c.SessionPolicy = h.Temporary.Policy
	}
	if h.Facts != nil {
		c.Facts = *h.Facts
	}
	for _, p := range c.credentialPolicies() {
		h.requireFactsFor(p)
	}
	t.sender = c
	return c
}

// requireFactsFor refuses a client's command that lacks the facts which a policy tests. The node then proposes it
// again. So the log has clients' addresses only where they matter.
func (h Header) requireFactsFor(p access.Policy) {
	refuseIf(h.Facts == nil && h.Actor.Key != "" && p.TestsFacts(), storage.KindForbidden, errcode.FactsNeeded)
}

// requireBucketFor returns a bucket for which a client's command can be decided.
func (t *tx) requireBucketFor(h Header, name string) Bucket {
	b := t.requireBucket(name)
	h.requireFactsFor(b.Policy)
	return b
}

// admittedClient is like client for the first check of a command on objects. Below Level3, Apply leaves the scopes in
// that check to the service.
func (t *tx) admittedClient(h Header) Client {
	if t.level() < Level3 {
		return clientOfActor(h.Actor)
	}
	return t.client(h)
}

// require refuses the command with a code, unless the decision allows it.
func (t *tx) require(d access.Decision, code string) {
	requireByPolicies(d)
	if !d.Allowed && t.level() >= Level6 {
		refuse(storage.KindForbidden, code, d.Details())
	}
	refuseIf(!d.Allowed, storage.KindForbidden, code)
}

// requireByPolicies is for the effects that scopes and grants leave to another check.
func requireByPolicies(d access.Decision) {
	if d.RefusedByPolicy() {
		refuse(storage.KindForbidden, errcode.AccessDenied, d.Details())
	}
}

// requireNotDenied is for the effects that need no Allow.
func requireNotDenied(d access.Decision) {
	if d.Denied {
		refuse(storage.KindForbidden, errcode.AccessDenied, d.Details())
	}
}

// requireUploadAccess is [tx.requireBucketAccess] for a new object with an encryption, an ACL, a lock and tags.
func (t *tx) requireUploadAccess(h Header, bucket, name string, mode EncryptionMode, p ObjectProperties) Bucket {
	q := access.To(access.PutObject, bucket, name).With(mode.ForPolicies())
	b := t.requireBucketAccess(h, q)
	requireByPolicies(t.client(h).DecideProperties(&b, q, p))
	return b
}

// requireBucketAccess returns the bucket of a request on an object, and refuses the command unless it is allowed.
func (t *tx) requireBucketAccess(h Header, q access.Request) Bucket {
	b := t.requireBucketFor(h, q.Bucket)
	t.require(t.admittedClient(h).Decide(&b, q), errcode.AccessDenied)
	t.requireOwnerNotDeleted(b.Account)
	return b
}

// requireDeletionAccess returns the bucket of a DeleteObjects. It refuses the whole command for a stranger to the bucket,
// and for names outside the key's scopes. All else is decided for each object.
func (t *tx) requireDeletionAccess(h Header, cmd DeleteObjects) Bucket {
	b, c := t.requireBucketFor(h, cmd.Bucket), t.admittedClient(h)
	t.require(c.WithoutCredentials().Decide(&b, access.To(access.Enter, b.Name, "")), errcode.AccessDenied)
	t.require(c.Decide(nil, access.Request{Actions: access.DeleteObject, Extent: access.Anywhere}), errcode.AccessDenied)
	t.requireOwnerNotDeleted(b.Account)
	for _, d := range cmd.Objects {
		t.require(Client{Rights: c.Rights}.Decide(nil, access.To(access.DeleteObject, b.Name, d.Key)), errcode.AccessDenied)
	}
	return b
}

// requireManagedBucket returns the bucket that a command wants to change as a whole. It refuses the command unless the
// client owns all of the bucket, and has each of the actions.
func (t *tx) requireManagedBucket(h Header, name string, each ...access.Actions) Bucket {
	b, c := t.requireBucketFor(h, name), t.client(h)
	t.require(c.Decide(&b, access.To(access.Own, name, "")), errcode.AccessDenied)
	for _, actions := range each {
		t.require(c.Decide(&b, access.To(actions, name, "")), errcode.AppendOnly)
	}
	return b
}

// requireObjectReadable refuses a command that copies an object which the client can't read. o is nil if there is no
// object of this name. Below Level3, only the owner can copy.
func (t *tx) requireObjectReadable(h Header, b Bucket, name, version string, o *Object) {
	q := access.To(access.GetObject, b.Name, name).OfVersion(version)
	if t.level() < Level3 {
		q.Actions = access.Own
	}
	if o == nil {
		o = &Object{Key: name}
	}
	t.require(t.admittedClient(h).DecideRead(&b, *o, q), errcode.AccessDenied)
}

// requireMayChange refuses a command unless the client's key may replace or remove the object o, if that exists.
func (t *tx) requireMayChange(h Header, b Bucket, o *Object, change access.Actions) {
	if o != nil {
		t.require(t.client(h).Decide(nil, access.To(change, b.Name, o.Key)), errcode.AppendOnly)
	}
}

// mayBypassGovernance reports whether the client may bypass an object's lock in governance mode.
func (t *tx) mayBypassGovernance(h Header, b Bucket, name string) bool {
	return t.client(h).Decide(&b, access.Request{Actions: access.Bypass, Bucket: b.Name, Name: name, Version: true}).Allowed
}

// needs collects the actions that a command needs, each of which is a set of alternatives.
type needs []access.Actions

func (n needs) and(needed bool, actions access.Actions) needs {
	if needed {
		return append(n, actions)
	}
	return n
}

// Needs returns the actions that the command needs.
func (c UpdateBucket) Needs() []access.Actions {
	n := needs{}.and(c.Public != nil, access.PutBucketACL).
		and(c.Rules != nil, access.PutLifecycle).
		and(c.Block != nil, access.PutPublicBlock).
		and(c.Versioning != nil, access.PutVersioning).
		and(c.Lock != nil, access.PutLock).
		and(c.Ownership != nil, access.PutOwnership).
		and(c.Encryption != nil, access.PutEncryption)
	return n.and(len(n) == 0, access.Configure).and(len(c.ImportRecord) > 0, access.PutExtension)
}

// Needs returns the actions that the command needs.
func (c CreateBucket) Needs() []access.Actions {
	return needs{access.CreateBucket}.and(c.Public, access.PutBucketACL).and(c.Lock, access.PutLock).and(c.Tags != nil, access.PutBucketTags)
}

// Needs returns the actions that the command needs.
func (c UpdateObject) Needs() []access.Actions {
	n := needs{}.and(c.Retention != nil, access.PutRetention).
		and(c.Hold != nil, access.PutLegalHold).
		and(c.Access != nil, access.PutACL).
		and(c.Tags != nil && len(*c.Tags) > 0, access.PutTagging).
		and(c.Tags != nil && len(*c.Tags) == 0, access.PutTagging|access.DeleteTagging)
	return n.and(len(n) == 0, access.Update)
}

// Needs returns the actions that the command needs.
func (c SetBucketText) Needs() []access.Actions {
	_, put := TextActions(c.Kind)
	if c.Kind == TextPolicy && len(c.Text) == 0 {
		put = access.DeletePolicy
	}
	return needs{put}.and(len(c.ImportRecord) > 0, access.PutExtension)
}

// TextActions returns the actions that read and write a kind of [BucketText].
func TextActions(kind string) (get, put access.Actions) {
	switch kind {
	case TextCORS:
		return access.GetCORS, access.PutCORS
	case TextPolicy:
		return access.GetPolicy, access.PutPolicy
	case TextTags:
		return access.GetBucketTags, access.PutBucketTags
	case TextEvents:
		return access.GetEvents, access.PutEvents
	}
	return access.GetExtension, access.PutExtension
}
