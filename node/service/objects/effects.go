package objects

import (
	"context"

	"ringbin/node/service/accounts"
	"ringbin/storage/meta"
)

// checkMayOverwrite returns KindForbidden if writing an object or a delete marker would hide or erase a version that
// the caller may not delete. From Level4 on it leaves the check to Apply, where no other write can intervene.
func (s *Service) checkMayOverwrite(ctx context.Context, c accounts.Caller, bucket, key string, marker bool) error {
	if s.state.Applied.Level() >= meta.Level4 {
		return nil
	}
	b, _, err := s.state.Applied.Bucket(bucket)
	if err != nil || b.Account == c.Account && c.Objects().Allow(meta.ActionDelete) {
		return err
	}
	if err := s.state.CatchUp(ctx); err != nil {
		return err
	}
	if b, _, err = s.state.Applied.Bucket(bucket); err != nil || !b.Allows(c.Account, meta.ActionAdd|meta.ActionDelete, key) {
		return err // Apply rejects the write, with a message that reveals nothing about the bucket
	}
	return s.state.Applied.CheckMayOverwrite(bucket, meta.NewVersion{Actor: c.Actor(), Rights: c.Objects(), Key: key, Marker: marker})
}

// checkDeletion checks the object name of a deletion, and the effects of the delete marker that it may write.
func (s *Service) checkDeletion(ctx context.Context, op string, c accounts.Caller, n Name) error {
	if err := checkObjectKey(op, n.Key); err != nil || n.Version != "" {
		return err
	}
	return s.checkMayOverwrite(ctx, c, n.Bucket, n.Key, true)
}
