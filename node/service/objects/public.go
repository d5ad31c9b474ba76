package objects

import (
	"context"

	"ringbin/storage/access"
	"ringbin/storage/meta"
)

// Effective returns b with only those public permissions that this node grants to anonymous clients.
func (s *Service) Effective(b meta.Bucket) meta.Bucket { return s.authorizer.effective(b) }

func (a *authorizer) effective(b meta.Bucket) meta.Bucket {
	if a.hasDomain {
		return b
	}
	return b.WithoutDomain()
}

// IsPublic reports whether this node allows anonymous clients anything in a bucket, by its ACL or its policy.
func (s *Service) IsPublic(b meta.Bucket) bool { return s.Effective(b).HasPublicAccess() }

// IsOpen reports whether anonymous clients can read an object of a bucket.
func (s *Service) IsOpen(b meta.Bucket, o Object) bool { return s.authorizer.isOpen(b, o) }

func (a *authorizer) isOpen(b meta.Bucket, o Object) bool {
	anonymous := meta.Client{Principal: access.Principal{Facts: access.Facts{Any: true}}}
	read := access.To(access.GetObject, b.Name, o.Key)
	return a.decide(anonymous, b, o.Properties, read).Allowed
}

// Knows reports whether this node's copy of the metadata has a bucket. It does not wait for the leader.
func (s *Service) Knows(bucket string) bool {
	if !meta.IsBucketName(bucket) {
		return false
	}
	_, found, err := s.state.Applied.Bucket(bucket)
	return err == nil && found
}

// Exists is like [Service.Knows], but also finds a bucket that was just created through another node.
func (s *Service) Exists(ctx context.Context, bucket string) bool {
	if s.Knows(bucket) {
		return true
	}
	if !meta.IsBucketName(bucket) {
		return false
	}

	if err := s.state.CatchUp(ctx); err != nil {
		return false
	}
	return s.Knows(bucket)
}
