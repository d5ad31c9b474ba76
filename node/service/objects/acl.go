package objects

import (
	"context"

	"ringbin/node/service/accounts"
	"ringbin/storage/access"
	"ringbin/storage/meta"
)

// ACL is the access control list of a bucket or an object.
type ACL struct {
	Owner       string // of the bucket, which owns all of its objects
	Public      bool
	NeedsDomain bool // it is public only at the S3 domain; see [meta.Bucket.WithoutDomain]
}

// ReadACL returns the ACL of an object, or that of its bucket if n has no key.
func (s *Service) ReadACL(ctx context.Context, c accounts.Caller, n Name) (ACL, error) {
	if n.Key == "" {
		b, err := s.BucketFor(ctx, c, access.GetBucketACL, n.Bucket)
		return ACL{Owner: b.Account, Public: b.Public, NeedsDomain: !b.WithoutDomain().IsPublic(meta.Object{})}, err
	}

	n.For = access.GetACL
	found, err := s.findMetadata(ctx, "objects.ReadACL", c, n)
	if err != nil {
		return ACL{}, err
	}
	b, o := found.Bucket, found.Object
	anyHost := b.WithoutDomain().IsPublic(meta.Object{Properties: o.Properties.WithoutDomain()})
	return ACL{Owner: b.Account, Public: b.IsPublic(o), NeedsDomain: !anyHost}, nil
}
