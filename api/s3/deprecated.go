package s3

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"ringbin/api/web/policy"
	"ringbin/node/service/accounts"
	"ringbin/node/service/objects"
	"ringbin/storage/meta"
)

// ParsePolicy returns the grants of a bucket policy. It refuses a policy that says more than grants can, such as a Deny.
//
// Deprecated: Use [ImportLimits.ParsePolicy].
func ParsePolicy(text []byte, bucket string) ([]meta.Grant, error) {
	p, err := policy.ForBucket(text, bucket)
	if err != nil {
		return nil, asClientError(err)
	}
	if len(p.Statements) > 0 {
		return nil, errors.New("grants cannot express a Deny, Condition or wildcard bucket")
	}
	return p.Grants, nil
}

// ParseLifecycle returns the rules of a lifecycle configuration.
//
// Deprecated: Use [ParseSetting] and [ImportLimits.CheckSetting].
func (l ImportLimits) ParseLifecycle(_ context.Context, text []byte) ([]meta.ExpiryRule, error) {
	var s Setting
	if err := settingParsers["lifecycle"](string(text), &s); err != nil {
		return nil, asClientError(err)
	}
	return s.Rules, asClientError(objects.CheckUploadDays(s.Rules, l.UploadDays))
}

// ShareFolder grants or revokes public read access to the objects of a folder.
//
// Deprecated: Use [policy.ShareFolder] or [policy.UnshareFolder], and [objects.ReplacePolicy].
func (d *Dialect) ShareFolder(r *http.Request, c accounts.Caller, bucket, folder string, shared bool) error {
	return d.editPolicy(r.Context(), c, bucket, func(b meta.Bucket, text []byte) (objects.Policy, error) {
		if shared {
			return policy.ShareFolder(b, text, folder)
		}
		return policy.UnshareFolder(b, text, folder)
	})
}

// RevokeFolders removes from a bucket's policy all that it grants in and below the given folders.
//
// Deprecated: Use [policy.RevokeFolders] and [objects.ReplacePolicy].
func (d *Dialect) RevokeFolders(r *http.Request, c accounts.Caller, bucket string, folders []string) error {
	return d.editPolicy(r.Context(), c, bucket, func(b meta.Bucket, text []byte) (objects.Policy, error) {
		return policy.RevokeFolders(b, text, folders)
	})
}

type policyEdit func(b meta.Bucket, text []byte) (objects.Policy, error)

func (d *Dialect) editPolicy(ctx context.Context, c accounts.Caller, bucket string, edit policyEdit) error {
	b, text, err := objects.PolicyOf(ctx, d.s.Objects, c, bucket)
	if err != nil {
		return err
	}
	p, err := edit(b, text)
	if err != nil {
		return err
	}
	if slices.Equal(p.Text, text) && slices.Equal(p.Grants, b.Grants) {
		return nil
	}
	return objects.ReplacePolicy(ctx, d.s.Objects, c, bucket, p, &text)
}
