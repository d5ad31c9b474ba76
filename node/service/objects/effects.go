package objects

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"ringbin/node/service/accounts"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// checkProperties returns KindForbidden (access_denied) if the caller's key may not give an object the lock or ACL in
// p; see [meta.ObjectRights.MissingScopes].
func (s *Service) checkProperties(ctx context.Context, c accounts.Caller, bucket string, p meta.ObjectProperties, existing bool) error {
	const op = "objects.checkProperties"
	if len(c.Objects().MissingScopes(bucket, p, existing)) == 0 {
		return nil
	}
	// Another node may just have granted the scope.
	k, err := state.LookUpLatest(ctx, s.state, accessDeniedError(op), func() (meta.Key, bool, error) { return s.state.Applied.Key(c.Key) })
	if err != nil {
		return err
	}
	missing := s.state.Applied.KeyRights(k).MissingScopes(bucket, p, existing)
	if len(missing) == 0 {
		return nil
	}
	b, _, err := s.state.Applied.Bucket(bucket)
	if err != nil {
		return err
	}
	denied := &storage.Error{Op: op, Kind: storage.KindForbidden, Code: errcode.AccessDenied}
	switch {
	case b.Account != c.Account:
		denied.Text = "Only the bucket's owner can lock objects or make them public"
	case slices.Contains(missing, meta.S3Get):
		denied.Text = "Making an existing object public requires a key that can read it. This key lacks these scopes: " + strings.Join(missing, ", ")
	default:
		denied.Text = fmt.Sprintf("This key lacks the scope to %s objects. To add it, run: ringbin key grant %s --scopes %s",
			strings.Join(missing, " and "), k.ID, strings.Join(missing, ","))
		refusal := meta.RecordScopeRefusal{ID: k.ID, Scopes: missing}
		if isNew, err := s.state.Applied.IsNewScopeRefusal(refusal, s.state.Now()); err == nil && isNew {
			_ = s.state.RunCommand(ctx, refusal) // the response is the same, and the next refusal tries again
		}
	}
	return denied
}

// checkDeletion checks the object name of a deletion, and whether a policy denies it.
func (s *Service) checkDeletion(ctx context.Context, op string, c accounts.Caller, n Name) error {
	if err := checkObjectKey(op, n.Key); err != nil {
		return err
	}
	return s.authorizer.checkPolicies(ctx, op, c, n.request(access.DeleteObject), noACL)
}

// deletionChecks is [Service.checkDeletion] for the many names of one request, with one decision for each.
type deletionChecks struct {
	s        *Service
	op       string
	caller   accounts.Caller
	deleter  meta.Deleter
	isLatest bool // the deleter has the bucket as it was after the request began
}

func (k *deletionChecks) check(ctx context.Context, n Name) error {
	d := k.deleter.Decide(n.Key, n.Version)
	if d.RefusedByPolicy() && !k.isLatest {
		if err := k.readLatest(ctx, n.Bucket); err != nil {
			return err
		}
		d = k.deleter.Decide(n.Key, n.Version)
	}

	isLeftToApply := d.Layer == access.BucketLayer && !d.Denied // the lack of a grant
	if !d.Allowed && !isLeftToApply {
		return refusalError(k.op, k.caller, d)
	}
	return checkObjectKey(k.op, n.Key)
}

func (k *deletionChecks) readLatest(ctx context.Context, bucket string) error {
	if err := k.s.state.CatchUp(ctx); err != nil {
		return err
	}
	b, _, err := k.s.state.Applied.Bucket(bucket)
	if err != nil {
		return err
	}

	k.deleter, k.isLatest = k.caller.Client().Deleting(named(b, bucket)), true
	return nil
}

// named returns b with its name also if it does not exist, because the credentials are decided by that name.
func named(b meta.Bucket, name string) meta.Bucket {
	b.Name = name
	return b
}
