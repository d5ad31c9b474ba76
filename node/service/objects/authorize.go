package objects

import (
	"context"
	"strings"

	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// authorizer decides on this node whether a caller may make a request. Its decision is final for a read. For a write
// it only saves work, because Apply decides again.
type authorizer struct {
	state     *state.State
	accounts  *accounts.Service // records the use of keys
	hasDomain bool              // the node has an S3 domain
}

// Resource says what [Service.Admit] checks a request against.
type Resource uint8

// The resources of a request.
const (
	OnKey         Resource = iota // only the scopes of the caller's key
	OnObject                      // also the key's prefixes; and the bucket must be the caller's or shared with it
	OnSomeObjects                 // like OnObject, for any name in the bucket
	OnBucket                      // the key must cover the whole bucket, and the caller must own it
)

// Admit rejects a caller that lacks a permission, so that no work is spent on the body of its request. It
// does not replace the checks of the operation itself, which also depend on the body and on the latest state.
func (s *Service) Admit(ctx context.Context, c accounts.Caller, on Resource, q access.Request) error {
	return s.authorizer.admit(ctx, c, on, q)
}

func (a *authorizer) admit(ctx context.Context, c accounts.Caller, on Resource, q access.Request) error {
	const op = "objects.Admit"
	if err := checkCredentials(op, c, anywhere(q.Actions)); err != nil {
		return err
	}
	if on == OnKey {
		return nil
	}

	if q.Actions&access.PutObject != 0 {
		q.Encryption = access.NotChosen
	}
	if on == OnSomeObjects {
		q.Actions = access.Enter
	}
	if err := checkCredentials(op, c, q); err != nil {
		return err
	}

	return a.checkOnLatestBucket(ctx, q.Bucket, func(b meta.Bucket) error {
		refusal := a.checkAccess(op, c, b, q)
		if refusal == nil {
			return nil
		}
		if on == OnBucket || access.DecisionOf(refusal).Denied {
			return refusal
		}
		return a.checkAccess(op, c, b, q.For(access.Enter)) // the operation has its own error for a missing grant
	})
}

// checkPolicies refuses a write before any work if a policy forbids it, or its ACL, lock or tags. Apply decides the rest.
func (a *authorizer) checkPolicies(
	ctx context.Context, op string, c accounts.Caller, q access.Request, p meta.ObjectProperties,
) error {
	return a.checkOnLatestBucket(ctx, q.Bucket, func(b meta.Bucket) error {
		d := c.Client().Decide(&b, q)
		if !d.RefusedByPolicy() {
			d = c.Client().DecideProperties(&b, q, p)
		}
		return refusalError(op, c, d)
	})
}

// toUpload returns the request for a step of an upload, before its encryption is known.
func toUpload(actions access.Actions, bucket, key string) access.Request {
	return access.Request{Actions: actions, Bucket: bucket, Name: key, OwnUpload: true, Encryption: access.NotChosen}
}

// checkOnLatestBucket returns the result of a check of a bucket, which is zero if it does not exist. Only a rejection
// waits for the latest state: another node may just have created the bucket.
func (a *authorizer) checkOnLatestBucket(ctx context.Context, bucket string, check func(meta.Bucket) error) error {
	b, _, err := a.state.Applied.Bucket(bucket)
	if err != nil {
		return err
	}
	if refusal := check(b); refusal == nil {
		return nil
	}

	if err := a.state.CatchUp(ctx); err != nil {
		return err
	}
	b, _, err = a.state.Applied.Bucket(bucket)
	if err != nil {
		return err
	}
	return check(b)
}

func anywhere(actions access.Actions) access.Request {
	return access.Request{Actions: actions, Extent: access.Anywhere}
}

// checkCredentials returns access_denied or append_only unless the caller's credentials allow a request. It reads no bucket.
func checkCredentials(op string, c accounts.Caller, q access.Request) error {
	if c.Objects().Actions == 0 {
		return accessDeniedError(op)
	}
	return refusalError(op, c, c.Client().Decide(nil, q))
}

// requireCredentials is [checkCredentials] at the start of an operation. It records that the key was used.
func (a *authorizer) requireCredentials(op string, c accounts.Caller, q access.Request) error {
	refusal := checkCredentials(op, c, q)

	hasScope := refusal == nil || checkCredentials(op, c, anywhere(q.Actions)) == nil
	if hasScope {
		a.accounts.CountUse(c)
	}
	return refusal
}

// requireEach is [authorizer.requireCredentials] for each of a command's actions.
func (a *authorizer) requireEach(op string, c accounts.Caller, n Name, each []access.Actions) error {
	for _, actions := range each {
		if err := a.requireCredentials(op, c, n.request(actions)); err != nil {
			return err
		}
	}
	return nil
}

// requireManagerOrOperator checks that the caller is the operator, or has a key that may manage the bucket.
func (a *authorizer) requireManagerOrOperator(op string, c accounts.Caller, actions access.Actions, bucket string) error {
	if c.Operator {
		return nil
	}
	return a.requireCredentials(op, c, access.To(actions, bucket, ""))
}

func (n Name) request(actions access.Actions) access.Request {
	return access.To(actions, n.Bucket, n.Key).OfVersion(n.Version)
}

// authorizeRead prepares a read. It checks the caller's credentials, and then waits until this node has applied
// everything committed before the call (invariant I4).
func (a *authorizer) authorizeRead(ctx context.Context, op string, c accounts.Caller, q access.Request) error {
	if err := a.requireCredentials(op, c, q); err != nil {
		return err
	}
	return a.state.CatchUp(ctx)
}

// authorizeAnonymousRead is [authorizer.authorizeRead] for a read that may be anonymous.
func (a *authorizer) authorizeAnonymousRead(ctx context.Context, op string, c accounts.Caller, q access.Request) error {
	if c.Account == "" {
		return a.state.CatchUp(ctx)
	}
	return a.authorizeRead(ctx, op, c, q)
}

// authorizeListing checks a listing before its scan, so that the cost of a rejection does not depend on the objects.
func (a *authorizer) authorizeListing(op string, c accounts.Caller, q access.Request) error {
	b, _, err := a.state.Applied.Bucket(q.Bucket)
	if err != nil {
		return err
	}
	return a.checkAccess(op, c, b, q)
}

// onlySigned is what public access allows only to clients with a key.
const onlySigned = access.GetUnsupported | access.GetEncryption

// decide decides a request with the permissions that apply on this node. `acl` is that of the object to read, if any.
func (a *authorizer) decide(c meta.Client, b meta.Bucket, acl meta.ObjectProperties, q access.Request) access.Decision {
	if c.Account == "" {
		if q.Actions&^onlySigned == 0 {
			return access.Decision{Actions: q.Actions, Version: q.Version, Layer: access.BucketLayer}
		}
		c = c.WithoutCredentials()
		b = a.effective(b)
		if !a.hasDomain {
			acl = acl.WithoutDomain()
		}
	}
	return c.DecideRead(&b, meta.Object{Properties: acl}, q)
}

// noACL stands in for the ACL in a request that reads no object.
var noACL = meta.ObjectProperties{Access: meta.AccessPrivate}

// checkAccess returns an error unless the caller may make a request to the bucket b. Anonymous callers get access_denied
// even if the bucket does not exist.
func (a *authorizer) checkAccess(op string, c accounts.Caller, b meta.Bucket, q access.Request) error {
	if b.Name == "" && c.Account != "" {
		return missingError(op, errcode.NoSuchBucket)
	}
	return refusalError(op, c, a.decide(c.Client(), b, noACL, q))
}

// refusalError returns the error for a decision, or nil if it allows the request. Anonymous callers all get the same text.
func refusalError(op string, c accounts.Caller, d access.Decision) error {
	if d.Allowed {
		return nil
	}

	e := &storage.Error{Op: op, Kind: storage.KindForbidden, Code: errcode.AccessDenied}
	if c.Account == "" {
		e.Err = access.Refusal{Decision: d}
		return e
	}
	if d.Layer != access.ScopeLayer {
		return d.Explain(e)
	}

	hasScope := c.Client().Decide(nil, anywhere(d.Actions)).Allowed
	if !hasScope {
		return d.Explain(missingScopeError(op, c, meta.ScopesAllowing(d.Actions)))
	}

	places := strings.Join(c.Objects().Buckets, ", ")
	e.Text = "This key is restricted to " + places + ". A listing requires a prefix within these locations"
	return d.Explain(e)
}

// missingScopeError returns the error for a key that has none of the scopes.
func missingScopeError(op string, c accounts.Caller, scopes []string) *storage.Error {
	e := &storage.Error{Op: op, Kind: storage.KindForbidden, Code: errcode.AccessDenied}
	names := strings.Join(scopes, " or ")

	switch {
	case c.Objects().Allow(meta.ActionLocks):
		e.Code = errcode.AppendOnly
		e.Text = "This key can only add objects, and lacks the required scope: " + names
	case c.Objects().Actions != 0:
		e.Text = "This key lacks the required scope: " + names
	}
	return e
}

// withhold removes the parts of o's lock that a Deny hides from the client. An imported key needs an Allow.
func (o *Object) withhold(c meta.Client, b meta.Bucket, n Name) {
	hasPolicy := len(b.Policy)+len(c.KeyPolicy)+len(c.SessionPolicy) > 0
	if !hasPolicy {
		return
	}

	needsAllow := c.Imported != nil
	denies := func(a access.Actions) bool {
		d := c.Decide(&b, n.request(a))
		return d.Denied || (needsAllow && !d.Allowed)
	}

	o.Withheld = denies(access.SeeTags)
	if denies(access.GetRetention) {
		o.Withheld = true
		o.Properties.Lock = meta.ObjectLock{Hold: o.Properties.Lock.Hold}
	}
	if denies(access.GetLegalHold) {
		o.Withheld = true
		o.Properties.Lock.Hold = false
	}
}
