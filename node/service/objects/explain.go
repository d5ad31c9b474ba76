package objects

import (
	"context"
	"slices"

	"ringbin/node/fairshare"
	"ringbin/node/service/accounts"
	"ringbin/node/service/lists"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// Explain decides a request of `subject` without carrying it out. If it is allowed, the result has the decision of the
// key's policy, if any, and then that of the bucket. Otherwise it has only the refusal. An upload is taken to get the
// bucket's default encryption.
func (s *Service) Explain(ctx context.Context, subject accounts.Caller, q access.Request) ([]access.Decision, error) {
	if err := s.state.CatchUp(ctx); err != nil {
		return nil, err
	}
	found, err := s.state.Applied.Object(q.Bucket, q.Name, "", s.state.ClusterTime())
	switch {
	case err != nil:
		return nil, err
	case q.Actions&(access.ListBuckets|access.CreateBucket) != 0:
		found.Bucket = meta.Bucket{Name: q.Bucket, Account: subject.Account}
	case found.Bucket.Name == "":
		return nil, missingError("objects.Explain", errcode.NoSuchBucket)
	case q.Actions == access.PutObject:
		mode, _ := s.cipher.chooseMode(found.Bucket, Protection{}) // an error is not about access
		q.Encryption = mode.ForPolicies()
	}
	c := subject.Client()
	d := s.authorizer.decide(c, found.Bucket, found.Object.Properties, q)
	if d.Allowed && q.Actions == access.GetTagging {
		d = s.authorizer.decide(c, found.Bucket, noACL, q.For(access.SeeTags))
	}
	lacksScope := func(a access.Actions) bool { return !c.Decide(nil, q.For(a)).Allowed }
	if d.Allowed && slices.ContainsFunc(effectsOf(q, found), lacksScope) {
		d = access.Decision{Actions: q.Actions, Version: q.Version, Layer: access.ScopeLayer}
	}
	if !d.Allowed || c.KeyPolicy == nil || c.KeyPolicy.OnlyDenies() {
		return []access.Decision{d}, nil
	}

	keyPolicy := []access.Layer{{Kind: access.KeyLayer, Policy: c.KeyPolicy}}
	byKey := access.Decide(c.Principal, q, keyPolicy)
	if !byKey.Allowed { // reading an ACL comes with reading its object
		byKey = access.Decide(c.Principal, q.For(access.GetObject), keyPolicy)
	}
	return []access.Decision{byKey, d}, nil
}

// effectsOf returns what the scopes must allow besides the action of a request.
func effectsOf(q access.Request, found meta.ObjectState) (each []access.Actions) {
	if found.Found && q.Actions&(access.PutObject|access.Update) != 0 {
		each = append(each, access.Replace)
	}

	addsMarker := found.Bucket.Versioning != meta.VersionsNever && !q.Version
	if q.Actions == access.DeleteObject && (found.Found || addsMarker) {
		each = append(each, access.Remove)
	}

	if q.Actions&(access.PutRetention|access.PutLegalHold) != 0 {
		each = append(each, access.Lock)
	}
	return each
}

// ExpiringDespite returns the buckets of a key's account whose lifecycle rules may delete what the key's policy protects.
func (s *Service) ExpiringDespite(ctx context.Context, key accounts.Caller) (names []string, err error) {
	key.Facts.Any = true
	all, err := fairshare.Load(ctx, "objects.ExpiringDespite", func(m *fairshare.Meter) ([]meta.Bucket, error) {
		return s.state.Applied.BucketSummaries(key.Account, lists.Budget(m))
	})
	for _, b := range all {
		if b.HasExpiry() && key.Objects().Enter(b.Name) && key.Client().DecideErasure(b).Denied {
			names = append(names, b.Name)
		}
	}
	return names, err
}
