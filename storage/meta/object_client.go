package meta

import (
	"slices"

	"ringbin/storage/access"
)

// This file translates ownership, members, scopes, ACLs and grants into the layers of [access.Decide].

// Client is the sender of a request for a bucket, with what its credentials allow.
type Client struct { //nolint:recvcheck // callers have values, and a decision copies it only once
	access.Principal

	Key    string
	Rights ObjectRights
	Groups GroupLookup // nil: it is in none

	KeyPolicy, SessionPolicy access.Policy // nil: none
	Imported                 *ImportedKey
	// InPerson is set for a login or a full-access key. No Deny keeps these from the policy of their own bucket.
	InPerson bool

	refills bool // for the current command; see [Client.isRefilling]
}

// unrestricted are the rights of a client whose credentials are not in question.
var unrestricted = ObjectRights{Actions: ^Actions(0)}

// WithoutCredentials returns a client of c's principal that only the bucket restricts.
func (c Client) WithoutCredentials() Client {
	return Client{Principal: c.Principal, Key: c.Key, Rights: unrestricted, Groups: c.Groups}
}

// clientOfAccount returns a client for the question of what an account can reach, from wherever it connects.
func clientOfAccount(account string) Client {
	return Client{Principal: access.Principal{Account: account, Facts: access.Facts{Any: true}}, Rights: unrestricted}
}

// clientOfActor returns the client of a command, without its credentials. Anonymous clients propose no command for a
// bucket, so one without an actor is the system's.
func clientOfActor(a Actor) Client {
	return Client{Principal: access.Principal{Account: a.Account, System: a == Actor{}}, Key: a.Key, Rights: unrestricted}
}

// Decide decides a request for the bucket b. If b is nil, it decides only whether the credentials allow it.
func (c Client) Decide(b *Bucket, q access.Request) access.Decision { return c.decide(b, q, false) }

// DecideRead is like [Client.Decide] for a read of the object o, which its ACL may allow.
func (c Client) DecideRead(b *Bucket, o Object, q access.Request) access.Decision {
	return c.decide(b, q, b.IsPublic(o) && !b.Block.Has(IgnorePublicACLs))
}

func (c *Client) decide(b *Bucket, q access.Request, publicACL bool) access.Decision {
	d := c.decideByLayers(b, q, publicACL)

	// Clients read an object's ACL before they copy it. So a credential's policy that allows reading the object need not name
	// that request too, unless it came from MinIO, which refused it.
	lacksAllow := d.RefusedByPolicy() && !d.Denied
	if q.Actions != access.GetACL || !lacksAllow || c.Imported != nil {
		return d
	}
	if !c.decideByLayers(b, q.For(access.GetObject), publicACL).Allowed {
		return d
	}
	return new(c.WithoutCredentials()).decideByLayers(b, q, publicACL)
}

func (c *Client) decideByLayers(b *Bucket, q access.Request, publicACL bool) access.Decision {
	scopes := c.Rights.statements()
	var few [2]access.Right // so that a request without a policy allocates nothing
	layers := [...]access.Layer{{}, {}, {}, {Kind: access.ScopeLayer, Rights: scopes[:]}, {}}
	session, key, parent, bucket := 0, 1, 2, 4
	q.OwnUpload = q.OwnUpload && c.Imported == nil
	if inherited := c.Imported.ParentPolicy(); inherited != nil {
		layers[parent] = access.Layer{Kind: access.ParentLayer, Policy: inherited}
	}
	if c.SessionPolicy != nil {
		layers[session] = access.Layer{Kind: access.SessionLayer, Policy: c.SessionPolicy}
	}
	if c.KeyPolicy != nil {
		layers[key] = access.Layer{Kind: access.KeyLayer, Policy: c.KeyPolicy}
	}
	if c.KeyPolicy.OnlyDenies() { // it subtracts from the scopes, which such a key must have
		layers[key].Rights = allRights
	}
	if b != nil {
		layers[bucket] = access.Layer{Kind: access.BucketLayer, Rights: b.appendRights(few[:0], c, publicACL), Policy: c.bindingPolicy(b, q)}
	}
	return access.Decide(c.Principal, q, layers[:])
}

var allRights = []access.Right{{Actions: access.All, Versions: access.All}}

// bindingPolicy returns the statements of b that count for a request. A public access block never suspends a Deny.
func (c *Client) bindingPolicy(b *Bucket, q access.Request) access.Policy {
	const repair = access.GetPolicy | access.PutPolicy | access.DeletePolicy
	ownerRepairs := c.InPerson && c.Account == b.Account && q.Actions&^repair == 0
	if len(b.Policy) == 0 || ownerRepairs || c.refills {
		return nil
	}
	public, named := b.policyInEffect()
	if public {
		return b.Policy
	}
	return slices.DeleteFunc(slices.Clone(b.Policy), func(s access.Statement) bool { return s.IsPublic() || !s.Deny && !named })
}

// translation says what one of [Actions] means.
type translation struct {
	from              Actions
	actions, versions access.Actions
}

const inspecting = access.Inspect | access.Locate | access.ReadSettings | access.GetPolicy

// scopeMeanings translates the actions of scopes, which treat all versions alike.
var scopeMeanings = []translation{
	{from: ActionGet, actions: access.Read | access.SeeTags | inspecting},
	{from: ActionList, actions: access.ListBuckets | access.List | access.ListParts | inspecting},
	{from: ActionAdd, actions: access.PutObject | access.AbortUpload | access.CreateBucket},
	{from: ActionReplace, actions: access.Update | access.Replace | access.OverwriteNull},
	{from: ActionDelete, actions: access.DeleteObject | access.Remove},
	{from: ActionLocks, actions: access.Update | access.DeleteObject},
	{from: ActionManage, actions: access.Configure | access.DeleteBucket | access.Lock},
	{from: ActionBypass, actions: access.Bypass},
	{from: ActionRetain, actions: access.Lock},
	{from: ActionPublish, actions: access.PublishNew},
	{from: ActionBackdate, actions: access.Backdate},
}

// grantMeanings translates the actions of a [Grant].
var grantMeanings = []translation{
	{from: ActionGet, actions: access.GetObject},
	{from: ActionGetVersions, versions: access.GetObject},
	{from: ActionList, actions: access.ListObjects},
	{from: ActionListVersions, actions: access.ListVersions},
	{from: ActionListUploads, actions: access.ListUploads},
	{from: ActionListParts, actions: access.ListParts},
	{from: ActionAdd, actions: access.PutObject},
	{from: ActionReplace, actions: access.OverwriteNull},
	{from: ActionDelete, actions: access.DeleteObject},
	{from: ActionDeleteVersions, versions: access.DeleteObject | access.Bypass},
	{from: ActionAbort, actions: access.AbortUpload},
	{from: ActionLocate, actions: access.Locate},
	{from: ActionUpdate, actions: updating, versions: updating},
}

const updating = access.PutTagging | access.DeleteTagging | access.PutACL

func (a Actions) translate(meanings []translation) (actions, versions access.Actions) {
	for _, m := range meanings {
		if a&m.from != 0 {
			actions, versions = actions|m.actions, versions|m.versions
		}
	}
	return actions, versions
}

// ScopesAllowing returns the names of the S3 key scopes that allow at least one of the actions.
func ScopesAllowing(actions access.Actions) []string {
	var needed Actions
	for _, m := range scopeMeanings {
		if m.actions&actions != 0 {
			needed |= m.from
		}
	}
	return needed.Scopes()
}

// statements returns what the rights allow on any name, on lock files, and only with a key for the whole bucket.
//
// Publishing must not let a key read what it otherwise cannot. So ActionPublish covers an existing object only with
// ActionGet, and ActionManage needs ActionGet unless the key could publish the whole bucket anyway.
func (r ObjectRights) statements() [3]access.Right {
	const publish = access.PublishNew | access.PublishExisting
	var onLocks, onBucket access.Actions
	always, _ := r.Actions.translate(scopeMeanings)
	always |= access.Enter | access.Own
	if r.Allow(ActionGet) && r.Allow(ActionManage|ActionPublish) {
		always |= publish
	}
	if r.Allow(ActionLocks) {
		onLocks = access.Replace | access.Remove | access.OverwriteNull
	}
	if r.Allow(ActionManage) {
		onBucket = publish
	}
	return [...]access.Right{
		{Actions: always, Versions: always, Within: r.Buckets},
		{Actions: onLocks, Versions: onLocks, Within: r.Buckets, Names: access.LockFiles},
		{Actions: onBucket, Versions: onBucket, Within: r.Buckets, Names: access.WholeBucket},
	}
}

// appendRights appends what ownership, membership, a public ACL and the grants allow a client. An ACL opens no version by
// its id: owners do not expect a public bucket to expose old versions.
func (b *Bucket) appendRights(rights []access.Right, c *Client, publicACL bool) []access.Right {
	if c.Account != "" && c.Account == b.Account {
		return allRights
	}
	if role := c.RoleIn(b); role != NoRole {
		rights = append(rights, role.right())
	}
	if publicACL {
		rights = append(rights, access.Right{Actions: access.GetObject | access.GetAttributes | access.GetTagging})
	}
	public, named := b.policyInEffect()
	for _, g := range b.Grants {
		forEverybody := public && g.isPublic()
		forClient := named && !g.isPublic() && g.Account == c.Account
		if forEverybody || forClient {
			rights = append(rights, g.statement())
		}
	}
	return rights
}

// policyInEffect reports whether the public access block leaves what the policy allows everybody, and named accounts.
// Amazon suspends all of a public policy. A complete block leaves its grants to named accounts, because stored policies and logs rely on that.
func (b *Bucket) policyInEffect() (public, named bool) {
	if !b.Block.Has(RestrictPublicBuckets) {
		return true, true
	}
	suspendsAll := b.Block.IsPartial() && b.HasPublicPolicy()
	return false, !suspendsAll
}

// statement returns what g allows.
func (g Grant) statement() access.Right {
	actions, versions := g.Actions.translate(grantMeanings)
	r := access.Right{Text: g.Prefix}
	r.Actions, r.Versions = access.WithImplied(actions, versions, !g.isPublic())
	if g.Pattern {
		r.Names = access.Matching
	} else if g.Exact {
		r.Names = access.Exactly
	}
	return r
}

func (c Client) credentialPolicies() [3]access.Policy {
	return [...]access.Policy{c.KeyPolicy, c.Imported.ParentPolicy(), c.SessionPolicy}
}

// TestsFacts reports whether a policy of the client's credentials depends on the [access.Facts].
func (c Client) TestsFacts() bool {
	all := c.credentialPolicies()
	return slices.ContainsFunc(all[:], access.Policy.TestsFacts)
}
