package objects

import (
	"context"

	"ringbin/node/service/accounts"
	"ringbin/storage/meta"
)

// Permission is the least that a caller needs for an operation, whatever the body of the request says.
type Permission struct {
	Actions meta.Actions // the caller's key must allow at least one of them
	On      Resource
}

// Resource says what a [Permission] is checked against.
type Resource uint8

// The resources of a [Permission].
const (
	OnKey         Resource = iota // only the scopes of the caller's key
	OnObject                      // also the key's prefixes; and the bucket must be the caller's or shared with it
	OnSomeObjects                 // like OnObject, for any name in the bucket
	OnBucket                      // the key must cover the whole bucket, and the caller must own it
)

// Authorize rejects a caller that lacks a permission, so that no work is spent on the body of its request. It
// does not replace the checks of the operation itself, which also depend on the body and on the latest state.
func (s *Service) Authorize(ctx context.Context, c accounts.Caller, p Permission, bucket, key string) error {
	const op = "objects.Authorize"
	switch r := c.Objects(); {
	case !r.Allow(p.Actions):
		return s.requireActions(op, c, p.Actions)
	case p.On == OnKey:
		return nil
	case !r.Enter(bucket), p.On != OnSomeObjects && !r.Reach(bucket, key):
		return restrictedKeyError(op, r)
	}
	if s.checkBucketAccess(op, c, p.On, bucket) == nil {
		return nil
	}
	// Only a rejection must be based on the latest state: another node may just have created the bucket.
	if err := s.state.CatchUp(ctx); err != nil {
		return err
	}
	return s.checkBucketAccess(op, c, p.On, bucket)
}

func (s *Service) checkBucketAccess(op string, c accounts.Caller, on Resource, bucket string) error {
	b, found, err := s.state.Applied.Bucket(bucket)
	if err != nil || found && on != OnBucket && b.IsSharedWith(c.Account) {
		return err
	}
	return checkBucketOwner(op, c, b)
}
