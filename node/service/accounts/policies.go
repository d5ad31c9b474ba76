package accounts

import (
	"context"

	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/access"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// APIS3Policy asks for an S3 key with a policy. It is the name that the OpenAPI document and the commands of 1.4.0 use.
const APIS3Policy = "s3-policy"

// policyForKey returns p as it is stored in the key with this id. p may be nil.
func policyForKey(p *meta.KeyPolicy, id string) (stored *meta.KeyPolicy, err error) {
	if p != nil {
		stored = &meta.KeyPolicy{Text: p.Text, Statements: p.Statements.ForKey(id)}
		err = stored.Statements.CheckLimits(access.PolicyBytesMax)
	}
	return stored, err
}

func explainKeyPolicyError(err error) error {
	if storage.CodeOf(err) != errcode.KeyWithoutRights {
		return err
	}
	return &storage.Error{
		Op: "accounts.explainKeyPolicyError", Kind: storage.KindInvalid, Code: errcode.InvalidParameter,
		Text: "A key without scopes needs a policy with an Allow statement. For a policy that only denies, create the key with scopes, such as read,write",
	}
}

// S3Key returns a valid S3 key, and the caller that it identifies, to those who manage the keys of its account.
func (s *Service) S3Key(ctx context.Context, c Caller, id string) (meta.Key, Caller, error) {
	const op = "accounts.S3Key"
	missing := &storage.Error{Op: op, Kind: storage.KindNotFound, Code: errcode.NotFound, Text: `There is no valid S3 key with this access key ID. "ringbin key list --all" shows the IDs`}
	if !isAccessKeyID(id) {
		return meta.Key{}, Caller{}, missing
	}
	k, err := state.LookUpLatest(ctx, s.state, missing, func() (meta.Key, bool, error) {
		k, found, err := s.state.Applied.Key(id)
		return k, found && k.API == meta.APIS3 && c.ManagesKeys(k.Account), err
	})
	if err != nil {
		return meta.Key{}, Caller{}, err
	}
	account, err := s.accountOfUsableKey(op, k)
	if storage.KindOf(err) == storage.KindUnauthenticated {
		err = missing
	}
	return k, s.callerForKey(k, account, false), err
}

// SetKeyPolicy replaces the policy of an S3 key, or removes it if p is nil. The key keeps its secret and its scopes.
func (s *Service) SetKeyPolicy(ctx context.Context, c Caller, id string, p *meta.KeyPolicy) error {
	k, _, err := s.S3Key(ctx, c, id)
	if err != nil {
		return err
	}
	if p, err = policyForKey(p, id); err != nil {
		return err
	}
	return explainKeyPolicyError(s.state.RunCommandFor(ctx, c, meta.SetKeyPolicy{Account: k.Account, ID: id, Policy: p}))
}
