package accounts

import (
	"cmp"
	"context"
	"strings"

	"ringbin/node/service/state"
	"ringbin/storage"
	"ringbin/storage/errcode"
	"ringbin/storage/meta"
)

// KeyImport is a credential from MinIO; see [meta.ImportS3Key].
type KeyImport struct {
	meta.ImportedKey

	AccessKey, Secret, Name, Parent string
	Policy                          *meta.KeyPolicy
	Expires                         int64
	Suspend, DryRun                 bool
}

// ImportedPolicyID is the Id of the policies that an import writes. While the policy of a key has it, a public ACL
// in the key's uploads has no effect, and a request to set one fails, as at MinIO.
const ImportedPolicyID = "minio-uploads-stay-private"

// KeepsUploadsPrivate reports whether the caller is MinIO's root user, or its policy or that of its MinIO user has
// [ImportedPolicyID].
func (c Caller) KeepsUploadsPrivate() bool {
	hasID := func(p *meta.KeyPolicy) bool { return p != nil && strings.Contains(p.Text, `"`+ImportedPolicyID+`"`) }
	return c.minioRoot || hasID(c.policy) || c.imported != nil && hasID(c.imported.Inherited)
}

// isMinIORoot reports whether an S3 key stands for MinIO's root user. The first key does so too, because it stays valid
// if the node starts without the variable that names it.
func (s *Service) isMinIORoot(k meta.Key) bool {
	if s.minioRoot == "" {
		return false
	}
	isFirstKey := k.Name == firstKeyName && k.CreatedWith == ""
	return k.ID == s.minioRoot || isFirstKey
}

// UnnamedServiceAccount begins the name of a service account that has none of its own.
const UnnamedServiceAccount = "MinIO service account of "

// ImportOutcome reports what an import has done to a key.
type ImportOutcome string

// The outcomes of an import.
const (
	KeyCreated   ImportOutcome = "created"
	KeyUpdated   ImportOutcome = "updated"
	KeyUnchanged ImportOutcome = "unchanged"
	KeySuspended ImportOutcome = "suspended"
)

var importTexts = map[string]string{
	errcode.KeyNotImported: "Another key has this access key ID, and keeps its own rights. To replace it, revoke it, and import again with a new secret",
	errcode.KeyRevoked:     "This secret was revoked or replaced. To import the key again, first change its secret at the source",
	errcode.ParentRevoked:  "The key of its user was revoked after an earlier import",
}

// ImportKey creates, updates or suspends an imported key, for the operator.
func (s *Service) ImportKey(ctx context.Context, c Caller, account string, in KeyImport) (ImportOutcome, error) {
	if _, err := s.Find(ctx, c, account); err != nil {
		return "", err
	}
	cmd, err := s.importCommand(c, account, in)
	old, _, oldErr := s.state.Applied.Key(in.AccessKey)
	parent, _, parentErr := s.state.Applied.Key(in.Parent)
	if err := cmp.Or(err, oldErr, parentErr); err != nil {
		return "", err
	}
	outcome := importOutcome(cmd, old, s.state.ClusterTime())
	hasNewParent := parent.IsImportOf(account) && old.CreatedWith != parent.ID
	if code := cmd.Conflict(old, parent); code != "" {
		err = &storage.Error{Op: "accounts.ImportKey", Kind: storage.KindConflict, Code: code}
	} else if !in.Suspend {
		err = s.checkNewSecret(ctx, account, in.AccessKey, in.Secret)
	}

	if err == nil && !in.DryRun && (outcome != KeyUnchanged || hasNewParent) {
		err = s.state.RunCommandFor(ctx, c, cmd)
	}
	if err != nil || !gainsName(old, cmd) {
		return outcome, state.Explain(explainKeyPolicyError(err), importTexts)
	}

	if !in.DryRun {
		err = s.state.RunCommandFor(ctx, c, meta.RenameKey{Account: account, ID: old.ID, Name: cmd.Key.Name})
	}
	return KeyUpdated, err
}

var rotationTexts = map[string]string{
	errcode.KeyNotImported: "No import has created this key. Create another key with the same options, and revoke this one. " +
		"For the root user of the MinIO image, change MINIO_ROOT_PASSWORD",
	errcode.KeyRevoked: "This key or the new secret was revoked. A revoked key has lost its policy, so create another key, " +
		"or change its secret in MinIO and import it again",
}

// RotateImportedKey gives an imported key another secret, for the operator; see [meta.RotateImportedKey].
func (s *Service) RotateImportedKey(ctx context.Context, c Caller, account, id, secret string) error {
	if _, err := s.Find(ctx, c, account); err != nil {
		return err
	}
	if secret == "" {
		return storage.Invalid("accounts.RotateImportedKey", errcode.InvalidParameter, "secret", "required")
	}
	key, _, err := s.newS3Key(c, account, NewKey{Name: "unused", AccessKey: id, Secret: secret})
	if err != nil {
		return err
	}
	if err := s.checkNewSecret(ctx, account, id, secret); err != nil {
		return err
	}

	err = s.state.RunCommandFor(ctx, c, meta.RotateImportedKey{Account: account, ID: id, Hash: key.Hash, Sealed: key.Sealed})
	return state.Explain(err, rotationTexts)
}

// gainsName reports whether an earlier import has dropped the name of a key. A name that its owner has chosen since then stays.
func gainsName(old meta.Key, cmd meta.ImportS3Key) bool {
	return !cmd.Suspend && old.IsImportOf(cmd.Key.Account) && strings.HasPrefix(old.Name, UnnamedServiceAccount) && old.Name != cmd.Key.Name
}

func (s *Service) importCommand(c Caller, account string, in KeyImport) (cmd meta.ImportS3Key, err error) {
	if in.Suspend {
		return meta.ImportS3Key{Key: meta.CreateS3Key{ID: in.AccessKey, Account: account}, Suspend: true}, nil
	}
	if in.AccessKey == "" || in.Secret == "" || in.Policy == nil {
		return cmd, storage.Invalid("accounts.importCommand", errcode.InvalidParameter, "access_key", "required, with secret and policy")
	}
	cmd = meta.ImportS3Key{Imported: in.ImportedKey, Parent: in.Parent, Expires: in.Expires}
	if cmd.Imported.Inherited, err = policyForKey(in.Inherited, in.Parent); err == nil {
		cmd.Key, _, err = s.newS3Key(c, account, NewKey{Name: in.Name, AccessKey: in.AccessKey, Secret: in.Secret, Policy: in.Policy})
	}
	return cmd, err
}

func importOutcome(cmd meta.ImportS3Key, old meta.Key, now int64) ImportOutcome {
	same := func(a, b *meta.KeyPolicy) bool { return a == b || a != nil && b != nil && a.Text == b.Text }
	switch exists := old.IsImportOf(cmd.Key.Account); {
	case cmd.Suspend && exists && (old.Expires == 0 || old.Expires > now):
		return KeySuspended
	case cmd.Suspend:
		return KeyUnchanged
	case !exists:
		return KeyCreated
	case old.Hash != cmd.Key.Hash, old.Expires != cmd.Expires, old.Imported.NoTemporary != cmd.Imported.NoTemporary,
		!same(old.Policy, cmd.Key.Policy), !same(old.Imported.Inherited, cmd.Imported.Inherited):
		return KeyUpdated
	}
	return KeyUnchanged
}
