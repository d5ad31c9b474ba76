package objects

import (
	"context"

	"ringbin/node/audit"
	"ringbin/node/service/accounts"
	"ringbin/storage/access"
	"ringbin/storage/meta"
)

// newObjectProperties returns the lock, tags and ACL to store with an object that is written.
func newObjectProperties(w Write) meta.ObjectProperties {
	t := w.Properties
	t.AnyHost = t.AnyHost && t.Access == meta.AccessPublic
	return t
}

// Locate returns a bucket of any account, if the caller has one of the actions on it.
func (s *Service) Locate(ctx context.Context, c accounts.Caller, actions access.Actions, name string) (meta.Bucket, error) {
	const op = "objects.Locate"
	q := access.To(actions, name, "")
	if err := s.authorizer.authorizeAnonymousRead(ctx, op, c, q); err != nil {
		return meta.Bucket{}, err
	}
	b, _, err := s.state.Applied.Bucket(name)
	if err != nil {
		return meta.Bucket{}, err
	}
	return b, s.authorizer.checkAccess(op, c, b, q)
}

// Owner returns the account that owns a bucket, if the caller has any right in the bucket.
func (s *Service) Owner(ctx context.Context, c accounts.Caller, bucket string) (account string, err error) {
	b, err := s.Locate(ctx, c, access.Enter, bucket)
	if err != nil {
		return "", err
	}
	return b.Account, nil
}

// Policy is a bucket policy with its parsed form. The zero value stands for none.
type Policy struct {
	Text       []byte
	Grants     []meta.Grant
	Statements access.Policy // those that grants cannot express
}

// ReplacePolicy replaces the policy of a bucket, for its owner or the operator. Unless `old` is nil, the bucket must still
// have that text, as in [Service.ReplaceText]. It returns KindInvalid (invalid_grants) for accounts that do not exist.
func (s *Service) ReplacePolicy(ctx context.Context, c accounts.Caller, bucket string, p Policy, old *[]byte) error {
	cmd := meta.SetBucketText{Bucket: bucket, Kind: meta.TextPolicy, Text: p.Text, Grants: p.Grants, Policy: p.Statements}
	if old != nil {
		cmd.IfText = condition(*old)
	}

	before, err := s.bucketForAudit(ctx, bucket)
	if err != nil {
		return err
	}
	if c.Operator {
		err = s.state.RunCommandFor(ctx, c, cmd)
	} else {
		err = s.writeText(ctx, c, cmd)
	}
	if err == nil {
		audit.From(ctx).AddFormerPrincipals(before, cmd)
	}
	return err
}

// bucketForAudit returns the latest state of a bucket if the request has an audit log, and otherwise the zero value.
func (s *Service) bucketForAudit(ctx context.Context, name string) (meta.Bucket, error) {
	if !audit.From(ctx).WantsTargets() {
		return meta.Bucket{}, nil
	}
	if err := s.state.CatchUp(ctx); err != nil {
		return meta.Bucket{}, err
	}
	b, _, err := s.state.Applied.Bucket(name)
	return b, err
}

// PolicyOf returns a bucket and the text of its policy, for its owner or the operator.
func (s *Service) PolicyOf(ctx context.Context, c accounts.Caller, bucket string) (meta.Bucket, []byte, error) {
	var b OwnedBucket
	var err error
	if c.Operator {
		b, err = s.AnyBucket(ctx, c, bucket)
	} else {
		b.Bucket, err = s.BucketFor(ctx, c, access.GetPolicy, bucket)
	}
	if err != nil {
		return meta.Bucket{}, nil, err
	}
	text, err := s.state.Applied.BucketText(b.Bucket, meta.TextPolicy)
	return b.Bucket, text, err
}

// SetPublicBlock blocks all public access to a bucket, or lifts that block.
func (s *Service) SetPublicBlock(ctx context.Context, c accounts.Caller, bucket string, block meta.PublicBlock) error {
	return s.Configure(ctx, c, meta.UpdateBucket{Name: bucket, Block: &block})
}
