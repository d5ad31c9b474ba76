package objects

import (
	"context"
	"slices"

	"ringbin/node/service/accounts"
	"ringbin/storage/access"
	"ringbin/storage/meta"
)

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

// Locate returns a bucket of any account, if the caller has one of the actions on it.
func (s *Service) Locate(ctx context.Context, c accounts.Caller, actions access.Actions, name string) (meta.Bucket, error) {
	const op = "objects.Locate"
	q := access.To(actions, name, "")
	if err := s.authorizeAnonymousRead(ctx, op, c, q); err != nil {
		return meta.Bucket{}, err
	}
	b, _, err := s.state.Applied.Bucket(name)
	if err != nil {
		return meta.Bucket{}, err
	}
	return b, s.checkAccess(op, c, b, q)
}

// Owner returns the account that owns a bucket, if the caller has any right in the bucket.
func (s *Service) Owner(ctx context.Context, c accounts.Caller, bucket string) (account string, err error) {
	b, err := s.Locate(ctx, c, access.Enter, bucket)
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
	grants = slices.Clone(grants)
	for i := range grants {
		grants[i].AnyHost = grants[i].AnyHost && s.anyHostFlag()
	}
	return s.writeText(ctx, c, meta.SetBucketText{Bucket: bucket, Kind: meta.TextPolicy, Text: text, Grants: grants})
}

// SetPublicBlock blocks all public access to a bucket, or lifts that block.
func (s *Service) SetPublicBlock(ctx context.Context, c accounts.Caller, bucket string, block meta.PublicBlock) error {
	return s.Configure(ctx, c, meta.UpdateBucket{Name: bucket, Block: &block})
}
