package objects

import (
	"context"
	"slices"

	"ringbin/node/errcode"
	"ringbin/node/service/accounts"
	"ringbin/storage/meta"
)

// authorizeAnonymousRead prepares a read that may be anonymous. It checks the rights of the caller's key, if there
// is one, and brings this node's metadata up to date.
func (s *Service) authorizeAnonymousRead(ctx context.Context, op string, c accounts.Caller, actions meta.Actions, bucket, prefix string) error {
	if c.Account == "" {
		return s.state.CatchUp(ctx)
	}
	return s.authorizeRead(ctx, op, c, actions, bucket, prefix)
}

// checkBucketPermission returns an error unless the bucket lets the caller's account do at least one of `actions` on
// the given name. Anonymous callers get access_denied even if the bucket does not exist.
func checkBucketPermission(op string, c accounts.Caller, b meta.Bucket, actions meta.Actions, name string) error {
	switch {
	case b.Name == "" && c.Account != "":
		return missingError(op, errcode.NoSuchBucket)
	case !b.Allows(c.Account, actions, name):
		return accessDeniedError(op)
	}
	return nil
}

// newObjectProperties returns the lock, tags and ACL to store with an object that is written to b. Nodes of older
// releases (below Level3) can't store these. While the cluster has such nodes, an ACL that equals the bucket's is
// left out, since it is redundant.
func (s *Service) newObjectProperties(w Write, b meta.Bucket) meta.ObjectProperties {
	t := w.Traits
	if s.state.Applied.Level() < meta.Level3 && (t.Access == meta.AccessPublic) == b.Public {
		t.Access = meta.AccessAsBucket
	}
	t.AnyHost = t.AnyHost && t.Access == meta.AccessPublic && s.anyHostFlag()
	return t
}

// findAccessibleBucket returns the named bucket if the caller's account has any right in it. The caller's key
// must also allow one of the actions in `actions`.
func (s *Service) findAccessibleBucket(ctx context.Context, op string, c accounts.Caller, actions meta.Actions, name string) (b meta.Bucket, err error) {
	if c.Account != "" {
		err = s.requireActionsInBucket(op, c, actions, name)
	}
	if err == nil {
		err = s.state.CatchUp(ctx)
	}
	if err != nil {
		return b, err
	}
	b, found, err := s.state.Applied.Bucket(name)
	switch {
	case err != nil:
	case !found && c.Account != "":
		err = missingError(op, errcode.NoSuchBucket)
	case !s.bucketWithEffectiveGrants(c.Account, b).IsSharedWith(c.Account):
		err = accessDeniedError(op)
	}
	return b, err
}

// Owner returns the account that owns a bucket, if the caller has any right in the bucket.
func (s *Service) Owner(ctx context.Context, c accounts.Caller, bucket string) (account string, err error) {
	b, err := s.findAccessibleBucket(ctx, "objects.Owner", c, ^meta.Actions(0), bucket)
	if err != nil {
		return "", err
	}
	return b.Account, nil
}

// HasPublicGrant reports whether any of the grants is for everybody.
func HasPublicGrant(grants []meta.Grant) bool {
	return slices.ContainsFunc(grants, func(g meta.Grant) bool { return g.Account == "" })
}

// SetPolicy replaces the policy of a bucket. `text` is the policy document, and `grants` is its parsed form. If both
// are empty, the policy is removed. SetPolicy returns KindInvalid (invalid_grants) for too many grants, and for
// accounts that do not exist.
func (s *Service) SetPolicy(ctx context.Context, c accounts.Caller, bucket string, text []byte, grants []meta.Grant) error {
	if err := s.requireActionsOnPrefix("objects.SetPolicy", c, meta.ActionManage, bucket, ""); err != nil {
		return err
	}
	grants = slices.Clone(grants)
	for i := range grants {
		grants[i].AnyHost = grants[i].AnyHost && s.anyHostFlag()
	}
	return s.state.RunCommandFor(ctx, c, meta.SetBucketText{Bucket: bucket, Kind: meta.TextPolicy, Text: text, Grants: grants})
}

// SetPublicBlock blocks all public access to a bucket, or lifts that block.
func (s *Service) SetPublicBlock(ctx context.Context, c accounts.Caller, bucket string, block meta.PublicBlock) error {
	if err := s.requireActionsOnPrefix("objects.SetPublicBlock", c, meta.ActionManage, bucket, ""); err != nil {
		return err
	}
	return s.state.RunCommandFor(ctx, c, meta.UpdateBucket{Name: bucket, Block: &block})
}
