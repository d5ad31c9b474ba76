package accounts

import (
	"context"
	"crypto/sha256"

	"ringbin/cluster"
	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

var revokedSecretTexts = map[string]string{
	errcode.KeyRevoked: "This secret was revoked or replaced, and no key can have it again. Choose another secret",
}

// CheckChosenSecret returns KindConflict (key_revoked) if a secret was revoked or replaced under this id, or under
// another id of the account. Apply sees only the hash for one id, so every path that takes a secret calls this first.
func (s *Service) CheckChosenSecret(ctx context.Context, account, id, secret string) error {
	if err := s.state.CatchUp(ctx); err != nil {
		return err
	}

	generated := sha256.Sum256([]byte(secret))
	hashes := func(id string) [][sha256.Size]byte { return [][sha256.Size]byte{hashChosenKey(id, secret), generated} }
	revoked, err := s.state.Applied.IsSecretRevoked(account, id, hashes)
	if err != nil || !revoked {
		return err
	}
	return state.Explain(&storage.Error{Op: "accounts.CheckChosenSecret", Kind: storage.KindConflict, Code: errcode.KeyRevoked}, revokedSecretTexts)
}

// checkNewSecret is [Service.CheckChosenSecret] for a key that may have the secret already, which it then keeps.
func (s *Service) checkNewSecret(ctx context.Context, account, id, secret string) error {
	k, _, err := s.state.Applied.Key(id)
	if err != nil || HasSecret(k, secret) {
		return err
	}
	return s.CheckChosenSecret(ctx, account, id, secret)
}

// HasSecret reports whether an S3 key is not revoked and has this secret. It does not need the cluster secret.
func HasSecret(k meta.Key, secret string) bool {
	return k.Revoked == 0 && (k.Hash == hashChosenKey(k.ID, secret) || k.Hash == sha256.Sum256([]byte(secret)))
}

// ResealKey encrypts the secret of an S3 key again, for the operator, so that the key works without the cluster secret
// that has encrypted it. It returns false unless the account has a valid key with this id and secret.
func (s *Service) ResealKey(ctx context.Context, c Caller, account, id, secret string) (bool, error) {
	if err := RequireOperator("accounts.ResealKey", c); err != nil {
		return false, err
	}
	k, _, err := s.state.Applied.Key(id)
	hasExpired := k.Expires != 0 && k.Expires <= s.state.ClusterTime()
	if err != nil || k.Account != account || hasExpired || !HasSecret(k, secret) {
		return false, err
	}

	sealer, err := s.sealers(cluster.SealS3Keys)
	if err != nil {
		return false, err
	}
	return true, s.state.RunCommandFor(ctx, c, meta.ResealS3Key{ID: id, Sealed: EncryptKey(sealer, account, k.Hash, secret)})
}
